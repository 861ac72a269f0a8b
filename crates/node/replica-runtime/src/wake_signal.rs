//! Wakes a thread that sleeps most of the time, because there is work for it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// A signal for one thread. It is kept until the thread looks for it.
#[derive(Default)]
pub struct WakeSignal {
    is_set: Mutex<bool>,
    changed: Condvar,
}

impl WakeSignal {
    /// Ends the present wait of the thread, or its next one.
    pub fn wake(&self) {
        *self.is_set.lock() = true;
        self.changed.notify_one();
    }

    /// Waits for `time`. Returns `true`, at once, if [`WakeSignal::wake`] was called since the last wait.
    pub fn wait(&self, time: Duration) -> bool {
        let mut is_set = self.is_set.lock();
        self.changed.wait_while_for(&mut is_set, |is_set| !*is_set, time);
        std::mem::take(&mut *is_set)
    }
}

impl std::task::Wake for WakeSignal {
    fn wake(self: Arc<Self>) {
        WakeSignal::wake(&self);
    }
}
