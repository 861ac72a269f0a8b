//! The definitions of a view, an action and an endpoint. Pages, JSON and the OpenAPI description follow from them.
//!
//! [`Route::view`] and [`Route::action`] hide the type of a view or an action, so that the code which serves them is
//! compiled once.

mod action;
mod action_flow;
mod endpoint;
mod openapi;
mod outcome;
mod receipt;
mod required_permissions;
mod view;
mod visibility;

pub use action::{Action, ActionRoute, Done};
pub use endpoint::Endpoint;
pub use openapi::OpenApi;
pub use outcome::Outcome;
pub use required_permissions::without_denied_links;
pub use view::{View, ViewRoute};
pub use visibility::wait_until_visible;

/// A view, an action or another endpoint of the console.
#[derive(Clone)]
pub enum Route {
    /// A page, and the same as JSON.
    View(ViewRoute),
    /// A change, with its form and its route in the API.
    Action(ActionRoute),
    /// A route with a response of its own kind, such as a download.
    Endpoint(Endpoint),
}

impl Route {
    /// Returns the route of the view `V`.
    pub fn view<V: View>() -> Route {
        Route::View(ViewRoute::of::<V>())
    }

    /// Returns the route of the action `A`.
    pub fn action<A: Action>() -> Route {
        Route::Action(ActionRoute::of::<A>())
    }

    /// Returns the route of an endpoint.
    pub fn endpoint(endpoint: Endpoint) -> Route {
        Route::Endpoint(endpoint)
    }
}
