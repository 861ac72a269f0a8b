//! The pages about clients: who is connected, and who was refused.

mod connections;
mod grants;
mod refusals;
mod shared;
mod traffic;

use crate::route::Route;

/// Returns the routes of the section Clients.
pub fn routes() -> Vec<Route> {
    vec![Route::view::<connections::ClientsView>(), Route::view::<refusals::RefusalsView>()]
}
