//! The background work on logs: periodic tasks such as retention, the log cleaner, and the scrubber.

pub mod cleaner;
pub mod periodic_tasks;
pub mod scrubber;
