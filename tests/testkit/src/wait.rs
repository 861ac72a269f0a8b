//! Waits for a condition, with a deadline.

use std::fmt::Display;
use std::thread;
use std::time::{Duration, Instant};

/// The longest time that a test waits for any single event. Only a failing test reaches it.
pub const PATIENCE: Duration = Duration::from_secs(60);

const SHORTEST_PAUSE: Duration = Duration::from_millis(2);
const LONGEST_PAUSE: Duration = Duration::from_millis(100);

/// Asserts that a condition becomes true within [`PATIENCE`]. Takes the arguments of `assert!`; those of the message
/// are evaluated only after the last attempt.
#[macro_export]
macro_rules! assert_eventually {
    ($condition:expr, $($message:tt)+) => {
        assert!($crate::poll($crate::PATIENCE, || bool::then_some($condition, ())).is_some(), $($message)+)
    };
}

/// Waits until `condition` returns true. Panics after [`PATIENCE`], with `what` in the message.
#[track_caller]
pub fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    wait_for(what, || condition().then_some(()));
}

/// Waits until `attempt` returns a value, and returns that. Panics after [`PATIENCE`], with `what` in the message.
#[track_caller]
pub fn wait_for<T>(what: &str, attempt: impl FnMut() -> Option<T>) -> T {
    let Some(value) = poll(PATIENCE, attempt) else { panic!("waited {PATIENCE:?} in vain: {what}") };
    value
}

/// Waits until `attempt` succeeds, and returns its value. Panics after [`PATIENCE`], with the last error in the
/// message.
#[track_caller]
pub fn wait_for_ok<T, E: Display>(attempt: impl FnMut() -> Result<T, E>) -> T {
    match poll_ok(PATIENCE, attempt) {
        Ok(value) => value,
        Err(error) => panic!("waited {PATIENCE:?} in vain: {error}"),
    }
}

/// Calls `attempt` until it returns a value, and returns that. Returns `None` if an attempt fails that began after
/// `limit`.
pub fn poll<T>(limit: Duration, mut attempt: impl FnMut() -> Option<T>) -> Option<T> {
    poll_ok(limit, || attempt().ok_or(())).ok()
}

/// Calls `attempt` until it succeeds, and returns its value. Returns the error of the first attempt that began after
/// `limit`.
pub fn poll_ok<T, E>(limit: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let begun = Instant::now();
    loop {
        // The clock is read first, so that a process that was stalled beyond the limit gets one more attempt.
        let waited = begun.elapsed();
        let result = attempt();
        if result.is_ok() || waited >= limit {
            return result;
        }
        // The pauses grow, so that a short wait ends promptly and a long one leaves the CPU to the programs under test.
        pause((waited / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
    }
}

/// Lets `duration` pass. This is for tests of time itself, and for the pace of a load or a fault; `_why` tells the
/// reader which it is. A test that needs something to have happened uses [`wait_until`].
pub fn pass_time(duration: Duration, _why: &str) {
    pause(duration);
}

fn pause(duration: Duration) {
    let end = Instant::now() + duration;
    // A parked thread may wake early.
    while let Some(rest) = end.checked_duration_since(Instant::now()) {
        thread::park_timeout(rest);
    }
}
