//! Wakes a thread that sleeps most of the time, because there is work for it.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

/// A signal for one thread. It is kept until the thread looks for it.
#[derive(Default)]
pub struct WakeSignal {
    is_set: Mutex<bool>,
    changed: Condvar,
}

impl WakeSignal {
    /// Ends the present wait of the thread, or its next one.
    pub fn wake(&self) {
        *self.is_set.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.changed.notify_one();
    }

    /// Waits for `time`. Returns `true`, at once, if [`WakeSignal::wake`] was called since the last wait.
    pub fn wait(&self, time: Duration) -> bool {
        let is_set = self.is_set.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.changed.wait_timeout_while(is_set, time, |is_set| !*is_set);
        std::mem::take(&mut *waited.unwrap_or_else(PoisonError::into_inner).0)
    }
}
