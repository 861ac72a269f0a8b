//! Ends threads that sleep most of the time.

use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// A signal for threads that sleep most of the time.
#[derive(Default)]
pub struct StopSignal {
    is_set: Mutex<bool>,
    changed: Condvar,
}

impl StopSignal {
    /// Tells the threads to end.
    pub fn set(&self) {
        *self.is_set.lock() = true;
        self.changed.notify_all();
    }

    /// Waits for `time`. Returns `true`, at once, if the threads have to end.
    pub fn wait(&self, time: Duration) -> bool {
        let mut is_set = self.is_set.lock();
        self.changed.wait_while_for(&mut is_set, |is_set| !*is_set, time);
        *is_set
    }
}
