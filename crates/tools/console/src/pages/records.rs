//! The records of a topic: the list with its search, one record, the live view, events, exports, producing,
//! and the deletion of keys.

mod columns;
mod csv;
mod delete_key;
mod events;
mod export;
mod json;
mod list;
mod live;
mod params;
mod produce;
mod record_form;
mod rows;
mod schema_form;
mod shown_bytes;
mod shown_guess;
mod shown_schema;
mod single;
mod table;
mod tally;

use crate::route::Route;
pub(super) use rows::{in_brief, on_one_line, time};
pub(super) use single::read_briefly;

/// Returns the routes that read and produce records, and delete keys.
pub fn routes() -> Vec<Route> {
    vec![
        Route::view::<list::RecordList>(),
        Route::view::<table::KeyTable>(),
        Route::view::<single::SingleRecord>(),
        Route::endpoint(single::VALUE),
        Route::endpoint(events::EVENTS),
        Route::endpoint(live::LIVE),
        Route::endpoint(export::EXPORT),
        Route::endpoint(export::OF_FORM),
        Route::action::<produce::ProduceRecord>(),
        Route::action::<produce::ProduceAgain>(),
        Route::action::<delete_key::DeleteKey>(),
    ]
}
