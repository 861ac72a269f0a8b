//! Moves of partitions between log directories (AlterReplicaLogDirs, KIP-113).
//!
//! One partition at a time is copied while clients go on using it. When little is left to copy, the thread `hosting`
//! replaces the log by the copy. Requests that arrive in between fail with NOT_LEADER_OR_FOLLOWER, and clients retry
//! them. A stop or a crash ends a move for good: the partition stays in its old directory until a client requests the
//! move again.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use host::Pool;
use partitions::hosting::{FinishedFutureLog, LogDirMove};
use partitions::log_dirs::LogDirs;
use partitions::partition::Partition;
use record::Uuid;
use storage::{FutureLog, LogDir};
use wire::ErrorCode;

use crate::control::MetadataControlHandle;

/// The number of bytes that may be left to copy when the background copy of a partition's log ends. The thread
/// `hosting` copies the rest, while appends to the partition wait.
const LAST_PART_BYTES: u64 = 1 << 20;

/// The moves of partitions between log directories, and the thread that carries them out. A clone is another handle to
/// the same moves.
#[derive(Clone)]
pub struct LogDirMoves(Arc<SharedLogDirMoves>);

struct SharedLogDirMoves {
    dirs: Arc<LogDirs>,
    control: MetadataControlHandle,
    /// The pool with the one thread that copies logs. `None` when there is only one log directory, and once the node is
    /// stopping.
    pool: Mutex<Option<Pool>>,
    /// The unfinished moves of partitions, by topic id and partition index.
    moves: Mutex<BTreeMap<(Uuid, i32), Arc<LogDirMove>>>,
}

impl LogDirMoves {
    /// Creates the list of partition moves, which is empty, and starts the thread that copies logs if there are several
    /// log directories.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn new(dirs: &Arc<LogDirs>, control: MetadataControlHandle) -> io::Result<LogDirMoves> {
        let pool = (dirs.all().len() > 1).then(|| Pool::new("move", 1)).transpose()?;
        let (dirs, pool) = (Arc::clone(dirs), Mutex::new(pool));
        Ok(LogDirMoves(Arc::new(SharedLogDirMoves { dirs, control, pool, moves: Mutex::default() })))
    }

    /// Starts to move `partition`, a partition of `topic`, to the log directory with the index `target`. Cancels a move
    /// of the partition to another directory. Returns the error code for the client: NONE, or KAFKA_STORAGE_ERROR when
    /// too many moves are waiting or the node is stopping.
    pub fn start(&self, topic: &str, topic_id: Uuid, partition: &Arc<Partition>, target: usize) -> ErrorCode {
        let key = (topic_id, partition.index().0);
        // Held to the end, so that a move which finishes at once finds its entry to remove.
        let mut moves = self.0.lock();
        if let Some(earlier) = moves.get(&key) {
            if earlier.target == target {
                return ErrorCode::NONE;
            }
            earlier.cancel();
            moves.remove(&key);
        }
        // After the cancellation: to name the present directory is how a client cancels a move.
        if self.0.dirs.index_of(partition.dir()) == target {
            return ErrorCode::NONE;
        }
        let requested = Arc::new(LogDirMove::new(topic, topic_id, partition, target));
        let (this, task) = (self.clone(), Arc::clone(&requested));
        let pool = self.0.lock_pool();
        let begun = pool.as_ref().map(|pool| pool.try_run(Box::new(move || this.run(&task))));
        match begun {
            Some(Ok(())) => {
                moves.insert(key, requested);
                ErrorCode::NONE
            }
            Some(Err(_)) | None => ErrorCode::KAFKA_STORAGE_ERROR,
        }
    }

    /// Returns the unfinished moves of partitions to the log directory `dir`.
    pub fn moving_to(&self, dir: &Arc<LogDir>) -> Vec<Arc<LogDirMove>> {
        let target = self.0.dirs.index_of(dir);
        self.0.lock().values().filter(|one| one.target == target).cloned().collect()
    }

    /// Cancels all moves of partitions and ends the copying thread. Must be called before the logs are closed.
    pub fn stop(&self) {
        self.0.lock().values().for_each(|one| one.cancel());
        // Dropped outside the locks: the thread needs that of the moves to end.
        let pool = self.0.lock_pool().take();
        drop(pool);
    }

    fn run(&self, log_dir_move: &Arc<LogDirMove>) {
        if let Err(error) = self.copy(log_dir_move)
            && log_dir_move.is_wanted()
        {
            let to = self.0.dirs.all()[log_dir_move.target].path().display();
            tracing::error!(
                log = log_dir_move.log_name,
                %to,
                %error,
                "the partition cannot be moved to another log directory; it stays where it is"
            );
        }
        let mut moves = self.0.lock();
        let key = (log_dir_move.topic_id, log_dir_move.partition.index().0);
        // A newer move of the partition may have taken the entry.
        if moves.get(&key).is_some_and(|current| Arc::ptr_eq(current, log_dir_move)) {
            moves.remove(&key);
        }
    }

    /// Copies the log of a partition to another log directory, then waits until the thread `hosting` has replaced the
    /// log by the copy.
    fn copy(&self, log_dir_move: &Arc<LogDirMove>) -> io::Result<()> {
        while log_dir_move.is_wanted() {
            if let Some(finished) = self.copy_once(log_dir_move)? {
                self.0.control.replace_log(finished);
                break;
            }
        }
        Ok(())
    }

    /// Copies the log of a partition until little is left. Returns `None` if records were removed from the end of the
    /// log meanwhile, because its leader doesn't have them: the copy must begin again.
    fn copy_once(&self, log_dir_move: &Arc<LogDirMove>) -> io::Result<Option<FinishedFutureLog>> {
        let (partition, to) = (&log_dir_move.partition, &self.0.dirs.all()[log_dir_move.target]);
        // Read before the copy begins, so that no truncation during it goes unnoticed.
        let truncations = partition.truncations();
        let mut copy = FutureLog::begin(partition.dir(), to, &log_dir_move.log_name, partition.reader().clone())?;
        let copied = loop {
            let copied = copy.catch_up(&|| log_dir_move.is_wanted());
            log_dir_move.note_progress(&copy);
            match copied {
                Ok(bytes) if bytes.is_none_or(|bytes| bytes >= LAST_PART_BYTES) => {}
                copied => break copied,
            }
        };
        // Leaves the thread `hosting` little to sync.
        let copied = copied.and_then(|_| partition.sync().map_err(io::Error::other));
        match copied {
            // Before the errors, because a truncation may have caused them.
            _ if partition.truncations() != truncations => {
                copy.abandon();
                Ok(None)
            }
            Ok(()) => Ok(Some(FinishedFutureLog { log_dir_move: Arc::clone(log_dir_move), copy, truncations })),
            Err(error) => {
                copy.abandon();
                Err(error)
            }
        }
    }
}

impl SharedLogDirMoves {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(Uuid, i32), Arc<LogDirMove>>> {
        self.moves.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_pool(&self) -> MutexGuard<'_, Option<Pool>> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
