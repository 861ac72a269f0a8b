//! Guards the log of a partition and its [`Follower`] with one lock, and keeps their state for readers without the
//! lock.
//!
//! ```text
//! InUse ---> Moved      the log now lies in another log directory, or on other brokers
//! InUse ---> Retired    the topic is deleted, or the node is stopping
//! InUse ---> Broken     an append panicked; the log may be half changed
//! Broken --> Moved, Retired
//! ```

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use arc_swap::ArcSwapOption;
use record::sync::{AtomicU8, AtomicU64, PoisoningMutex};
use replica::{Follower, FollowerStatus};
use storage::{EpochReader, Log, LogDir};

use super::errors::PartitionAppendError;

/// The log of a partition for appends, behind a lock. It is gone once the partition is out of service.
pub struct LogLock {
    replica: PoisoningMutex<LockedReplica>,
    /// The state of the partition's log, as the number of a `LogState`. It changes only while `replica` is locked.
    state: AtomicU8,
    /// The status of the follower, if there is one. It changes only while `replica` is locked.
    follower_status: ArcSwapOption<FollowerStatus>,
    /// The number of times that records were removed from the end of the log.
    truncations: AtomicU64,
    epochs: EpochReader,
    dir: Arc<LogDir>,
}

/// The parts of a replica that change together.
struct LockedReplica {
    /// The log of the partition; `Some` in the state `LogState::InUse` and in no other.
    log: Option<Log>,
    /// The state of the replica as a follower; `None` as long as the partition has had no other replica.
    follower: Option<Box<Follower>>,
}

/// The state of a partition's log, which decides whether requests can use it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum LogState {
    /// The partition owns its log and appends to it.
    InUse,
    /// An append panicked and may have left the log half changed. Nothing more is written; the next start recovers the
    /// log.
    Broken,
    /// The log of the partition now lies in another log directory, where a new partition serves it, or on other
    /// brokers.
    Moved,
    /// The log was taken away from the partition, because its topic is deleted or the node is stopping.
    Retired,
}

/// All states of a partition's log. The index of each state is the number that stands for it.
const STATES: [LogState; 4] = [LogState::InUse, LogState::Broken, LogState::Moved, LogState::Retired];

/// The result of taking a partition out of service: its log, or the reason why there is none.
#[expect(clippy::large_enum_variant, reason = "nearly always the large one, so a box would only cost")]
pub enum OutOfServiceLog {
    /// The log of the partition, which the caller owns from now on.
    Log(Log),
    /// An earlier call has taken the log away from the partition, so the caller gets none.
    Already,
    /// The log may be half changed after a panic, so the caller gets none. The next start recovers it.
    Broken,
}

impl LogLock {
    /// Puts `log` behind a lock, in the state [`LogState::InUse`].
    pub fn new(log: Log) -> LogLock {
        LogLock {
            epochs: log.epoch_reader(),
            dir: Arc::clone(log.dir()),
            replica: PoisoningMutex::new(LockedReplica { log: Some(log), follower: None }),
            state: AtomicU8::new(LogState::InUse as u8),
            follower_status: ArcSwapOption::empty(),
            truncations: AtomicU64::new(0),
        }
    }

    /// Returns the state of the partition's log without taking the lock.
    pub fn state(&self) -> LogState {
        STATES[usize::from(self.state.load(Ordering::SeqCst))]
    }

    /// Returns the leader epochs of the log without taking the lock, which another thread may hold while it waits for
    /// the disk.
    ///
    /// # Errors
    /// The log is not in use any more.
    pub fn epochs(&self) -> Result<&EpochReader, PartitionAppendError> {
        match self.state() {
            LogState::InUse => Ok(&self.epochs),
            state => Err(state.error()),
        }
    }

    /// Calls `work` with the log while holding its lock. If that takes long, the log directory counts as slow.
    ///
    /// # Errors
    /// The log is not in use any more.
    pub fn with<R>(&self, work: impl FnOnce(&mut Log) -> R) -> Result<R, PartitionAppendError> {
        self.dir.timed(|| match &mut self.lock().log {
            Some(log) => Ok(work(log)),
            None => Err(self.state().error()),
        })
    }

    /// Calls `work` with the log and the follower while holding their lock, and publishes the follower's status. The
    /// log is `None` if it is not in use any more.
    pub fn with_replica<R>(&self, work: impl FnOnce(Option<&mut Log>, &mut Option<Box<Follower>>) -> R) -> R {
        self.dir.timed(|| {
            let LockedReplica { log, follower } = &mut *self.lock();
            let before = follower.as_deref().map(Follower::status);
            let result = work(log.as_mut(), follower);

            let after = follower.as_deref().map(Follower::status);
            if after != before {
                self.follower_status.store(after.map(Arc::new));
            }
            result
        })
    }

    /// Returns the status of the follower without taking the lock.
    pub fn follower_status(&self) -> FollowerStatus {
        self.follower_status.load().as_deref().copied().unwrap_or_default()
    }

    /// Counts a removal of records from the end of the log. The caller holds the lock.
    pub fn count_truncation(&self) {
        self.truncations.fetch_add(1, Ordering::SeqCst);
    }

    /// Returns the number of calls of [`LogLock::count_truncation`].
    pub fn truncations(&self) -> u64 {
        self.truncations.load(Ordering::SeqCst)
    }

    /// Takes the partition's log out of service permanently, and returns the log if the partition still has it. `next`
    /// is the reason: [`LogState::Retired`], or [`LogState::Moved`] to other brokers.
    pub fn retire(&self, next: LogState) -> OutOfServiceLog {
        let mut replica = self.lock();
        // Taken and marked under one lock, so that whoever finds no log also finds the reason.
        let before = self.state();
        let taken = replica.log.take();
        if let LogState::InUse | LogState::Broken = before {
            self.set(next);
        }
        match taken {
            Some(log) => OutOfServiceLog::Log(log),
            None if before == LogState::Broken => OutOfServiceLog::Broken,
            None => OutOfServiceLog::Already,
        }
    }

    /// Takes the log away, to be replaced by its copy in another log directory. Returns `None`, and changes nothing,
    /// when the log is not in use.
    pub fn take_to_move(&self) -> Option<Log> {
        let mut replica = self.lock();
        let taken = replica.log.take()?;
        self.set(LogState::Moved);
        Some(taken)
    }

    /// Changes the state of the partition's log to `state`. The caller holds the lock of the log.
    fn set(&self, state: LogState) {
        self.state.store(state as u8, Ordering::SeqCst);
    }

    fn lock(&self) -> MutexGuard<'_, LockedReplica> {
        self.replica.lock().unwrap_or_else(|poisoned| {
            let mut replica = poisoned.into_inner();
            // The mutex stays poisoned, so this runs again after the log was given up.
            if replica.log.take().is_some() {
                self.set(LogState::Broken);
            }
            replica
        })
    }
}

impl LogState {
    /// Returns whether the partition no longer has its log, because the log was moved or retired. A broken log still
    /// belongs to the partition.
    pub fn is_retired(self) -> bool {
        matches!(self, LogState::Moved | LogState::Retired)
    }

    /// Returns the error for an operation that finds no log, because the log is in this state.
    pub fn error(self) -> PartitionAppendError {
        match self {
            LogState::Broken => PartitionAppendError::Broken,
            LogState::Moved => PartitionAppendError::Moved,
            LogState::InUse | LogState::Retired => PartitionAppendError::Deleted,
        }
    }
}
