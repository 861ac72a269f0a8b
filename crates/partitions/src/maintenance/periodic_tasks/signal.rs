//! Defines the signals to the threads for periodic work on logs.

use std::sync::mpsc::{self, Receiver, SyncSender};

/// A signal that wakes a thread for periodic work before its next task is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeriodicTasksSignal {
    /// The settings of topics have changed. The thread applies retention at once, because a new `retention.ms` must
    /// hold from now on.
    SettingsChanged,
    /// The node is stopping, so the thread must end.
    Stop,
}

/// Creates the channel for signals to one thread for periodic work. It holds one signal: a second
/// [`PeriodicTasksSignal::SettingsChanged`] has no further effect.
pub fn signal_channel() -> (SyncSender<PeriodicTasksSignal>, Receiver<PeriodicTasksSignal>) {
    mpsc::sync_channel(1)
}
