//! Recognizes requests that arrive too late to take effect (ADR 57).
//!
//! A network may deliver a request after its own retry, or after its sender has died. So the sender first asks the
//! receiver where its log ends, and names that offset in the request. The receiver refuses the request if anything that
//! it would change has changed since. A sender that still waits then asks again.

mod recent_changes;
mod subject;

pub use recent_changes::RecentChanges;
pub use subject::Subject;
