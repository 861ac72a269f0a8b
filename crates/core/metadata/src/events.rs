//! Events: what an operator wants to know after an incident, each with its cause.

mod decisions;
mod event;

pub use decisions::{DELETED_TOPICS, cause, describe};
pub use event::{Event, kind, users_first};
