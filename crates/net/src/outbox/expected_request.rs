//! The request that will probably follow a response, and the event for which it would wait (ADR 33).

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

/// A request that a client is expected to send next, and that would only wait for an event.
pub struct ExpectedRequest {
    /// The event before which the request would get no response.
    pub event: Arc<dyn AwaitedEvent>,
    /// The longest time for which the request would wait.
    pub max_wait: Duration,
}

/// An event that a request waits for, such as new records in the partitions of a fetch.
pub trait AwaitedEvent {
    /// Returns `Ready` if the event has happened. Otherwise it wakes the task of `cx` when it does.
    fn poll_happened(&self, cx: &Context<'_>) -> Poll<()>;
}
