//! Defines the signals to the threads for periodic work on logs.

use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Duration;

/// The longest wait for a note of the applied metadata. New metadata must take effect even while all disks hang.
const NOTE_WAIT_MAX: Duration = Duration::from_millis(250);

/// A signal that wakes a thread for periodic work before its next task is due.
#[derive(Debug)]
pub enum PeriodicTasksSignal {
    /// The settings of topics have changed. The thread applies retention to them at once, because a new `retention.ms`
    /// must hold from now on. Before that it notes the applied metadata, and says so on the channel.
    SettingsChanged(SyncSender<()>),
    /// The node is stopping, so the thread must end.
    Stop,
}

/// Creates the channel for signals to one thread for periodic work. It holds one signal: a second
/// [`PeriodicTasksSignal::SettingsChanged`] has no further effect.
pub fn signal_channel() -> (SyncSender<PeriodicTasksSignal>, Receiver<PeriodicTasksSignal>) {
    mpsc::sync_channel(1)
}

/// Tells all `threads` of changed topic settings. Waits until a log directory has noted the metadata with them, so
/// that a [rollback](metadata::rollback) of a confirmed change shows even if the process dies at once.
pub fn signal_changed_settings(threads: &[SyncSender<PeriodicTasksSignal>]) {
    let (noted, first_note) = mpsc::sync_channel(1);
    for thread in threads {
        // Fails when an earlier signal is still waiting. So a thread that hangs causes only one wait.
        let _ = thread.try_send(PeriodicTasksSignal::SettingsChanged(noted.clone()));
    }
    drop(noted);
    let _ = first_note.recv_timeout(NOTE_WAIT_MAX);
}
