//! The timer of a parked request, which can be moved while it runs.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Sleep, sleep};

/// A future that is ready after some time, and stays so.
pub struct Timer(Pin<Box<Sleep>>);

impl Timer {
    /// Returns a timer that is due after `duration`.
    pub fn after(duration: Duration) -> Timer {
        Timer(Box::pin(sleep(duration)))
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(cx)
    }
}
