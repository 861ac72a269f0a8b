//! Shows binary keys and values without a schema in the format that their bytes fit.

use admin::records::guess::{self, Guess};
use admin::schemas::Side;
use maud::{Html, html};

use super::shown_bytes::block;
use crate::records::FoundRecord;

/// Returns the format and the text of one side of `found`; `None` if its schema is known, or if no format fits.
pub(super) fn text(found: &FoundRecord, side: Side) -> Option<(&'static str, String)> {
    let (record, decoded) = (&found.record, if side == Side::Key { &found.decoded.key } else { &found.decoded.value });
    if decoded.as_ref().is_some_and(|decoded| decoded.format.is_some()) && &*record.topic != guess::OFFSETS_TOPIC {
        return None;
    }
    let Guess { format, json } = guess::of_record(&record.topic, side, record.key.as_deref(), record.value.as_deref())?;
    Some((format, json.as_str().map_or_else(|| json.to_string(), str::to_owned)))
}

/// Returns the part that stands above the bytes of one side, with up to `len_max` bytes of text.
pub(super) fn above_bytes(found: &FoundRecord, side: Side, len_max: usize) -> Html {
    html! {
        @if let Some((format, text)) = text(found, side) {
            (block(Some(text.as_bytes()), "", len_max))
            p.note.record-schema { "Read as “" (format) "” without a schema, from these bytes:" }
        }
    }
}
