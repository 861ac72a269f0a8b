//! Moves of partitions between log directories (AlterReplicaLogDirs, KIP-113).
//!
//! One partition at a time is copied while clients keep running using it. When little is left to copy, the thread
//! `hosting` replaces the log by the copy. Requests that arrive in between fail with NOT_LEADER_OR_FOLLOWER, and
//! clients retry them. A stop or a crash ends a move permanently: the partition stays in its old directory until a
//! client requests the move again.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use arc_swap::ArcSwap;
use host::Pool;
use parking_lot::{Mutex, MutexGuard};
use record::{PartitionIndex, Uuid};
use replica_runtime::hosting::{FinishedFutureLog, LogDirMove};
use replica_runtime::log_dirs::LogDirs;
use replica_runtime::view::View;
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
    published: Arc<ArcSwap<View>>,
    control: MetadataControlHandle,
    /// The pool with the one thread that copies logs. `None` when there is only one log directory, and once the node is
    /// stopping.
    pool: Mutex<Option<Pool>>,
    moves: Mutex<UnfinishedMoves>,
}

/// The unfinished moves of partitions, by topic id and partition index. A move stays here until its result is
/// published.
type UnfinishedMoves = BTreeMap<(Uuid, PartitionIndex), UnfinishedMove>;

struct UnfinishedMove {
    log_dir_move: Arc<LogDirMove>,
    /// `true` once the thread `hosting` has the copy. A client can't cancel the move any more.
    is_replacing: bool,
    /// The log directory that a client has asked for while the log was being replaced.
    next_target: Option<usize>,
}

impl LogDirMoves {
    /// Creates the list of partition moves, which is empty, and starts the thread that copies logs if there are several
    /// log directories.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn new(
        dirs: &Arc<LogDirs>,
        published: &Arc<ArcSwap<View>>,
        control: MetadataControlHandle,
    ) -> io::Result<LogDirMoves> {
        let pool = (dirs.all().len() > 1).then(|| Pool::new("move", 1)).transpose()?;
        let (dirs, published, pool) = (Arc::clone(dirs), Arc::clone(published), Mutex::new(pool));
        Ok(LogDirMoves(Arc::new(SharedLogDirMoves { dirs, published, control, pool, moves: Mutex::default() })))
    }

    /// Starts to move the partition `index` of a topic to the log directory with the index `target`. Cancels a move of
    /// the partition to another directory, or follows that move if it is replacing the log already. Returns the error
    /// code for the client: NONE, or KAFKA_STORAGE_ERROR when too many moves are waiting or the node is stopping.
    pub fn start(&self, topic_id: Uuid, index: PartitionIndex, target: usize) -> ErrorCode {
        let key = (topic_id, index);
        // Held to the end, so that the copying thread finds the entry of the move.
        let mut moves = self.0.lock();
        if let Some(earlier) = moves.get_mut(&key) {
            if earlier.is_replacing {
                earlier.next_target = Some(target);
                return ErrorCode::NONE;
            }
            if earlier.log_dir_move.target == target && earlier.log_dir_move.is_wanted() {
                return ErrorCode::NONE;
            }
            earlier.log_dir_move.cancel();
            moves.remove(&key);
        }
        // After the cancellation: to name the present directory is how a client cancels a move.
        let Some(requested) = self.0.add(&mut moves, key, target) else { return ErrorCode::NONE };
        let this = self.clone();
        let pool = self.0.lock_pool();
        let begun = pool.as_ref().map(|pool| pool.try_run(Box::new(move || this.run(requested))));
        match begun {
            Some(Ok(())) => ErrorCode::NONE,
            Some(Err(_)) | None => {
                moves.remove(&key);
                ErrorCode::KAFKA_STORAGE_ERROR
            }
        }
    }

    /// Returns the unfinished moves of partitions to the log directory `dir`.
    pub fn moving_to(&self, dir: &Arc<LogDir>) -> Vec<Arc<LogDirMove>> {
        let target = self.0.dirs.index_of(dir);
        self.0.lock().values().map(|one| &one.log_dir_move).filter(|one| one.target == target).cloned().collect()
    }

    /// Cancels all moves of partitions and ends the copying thread. Must be called before the logs are closed.
    pub fn stop(&self) {
        std::mem::take(&mut *self.0.lock()).values().for_each(|one| one.log_dir_move.cancel());
        // Dropped outside the locks: the thread needs that of the moves to end.
        let pool = self.0.lock_pool().take();
        drop(pool);
    }

    /// Carries out the move `first`, and the moves of its partition that follow it.
    fn run(&self, first: Arc<LogDirMove>) {
        let mut next = Some(first);
        while let Some(log_dir_move) = next {
            if let Err(error) = self.copy(&log_dir_move)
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
            next = self.0.finish(&log_dir_move);
        }
    }

    /// Copies the log of a partition to another log directory, then waits until the thread `hosting` has replaced the
    /// log by the copy.
    fn copy(&self, log_dir_move: &Arc<LogDirMove>) -> io::Result<()> {
        while log_dir_move.is_wanted() {
            if let Some(finished) = self.copy_once(log_dir_move)? {
                let is_current =
                    entry_of(&mut self.0.lock(), log_dir_move).map(|entry| entry.is_replacing = true).is_some();
                match is_current {
                    true => self.0.control.replace_log(finished),
                    false => finished.copy.abandon(),
                }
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
    /// Adds the move of a partition that has none to `moves`, and returns the move. Returns `None` if the partition is
    /// in the log directory `target` already, or is no longer open.
    fn add(&self, moves: &mut UnfinishedMoves, key: (Uuid, PartitionIndex), target: usize) -> Option<Arc<LogDirMove>> {
        // Loaded under the lock of the moves. The view of a request may be older than the end of the last move.
        let view = self.published.load();
        let topic = view.topic_by_id(key.0)?;
        let partition = topic.open_partition(key.1).filter(|open| self.dirs.index_of(open.dir()) != target)?;
        let added = Arc::new(LogDirMove::new(&topic.name, topic.id, partition, target));
        moves.insert(key, UnfinishedMove { log_dir_move: Arc::clone(&added), is_replacing: false, next_target: None });
        Some(added)
    }

    /// Removes a move that has ended. Returns the move that a client has asked for while the log was being replaced.
    fn finish(&self, ended: &Arc<LogDirMove>) -> Option<Arc<LogDirMove>> {
        let mut moves = self.lock();
        let next_target = entry_of(&mut moves, ended)?.next_target;
        moves.remove(&key_of(ended));
        self.add(&mut moves, key_of(ended), next_target?)
    }

    fn lock(&self) -> MutexGuard<'_, UnfinishedMoves> {
        self.moves.lock()
    }

    fn lock_pool(&self) -> MutexGuard<'_, Option<Pool>> {
        self.pool.lock()
    }
}

/// Returns the entry of `log_dir_move` in `moves`; `None` if the move was cancelled.
fn entry_of<'m>(moves: &'m mut UnfinishedMoves, log_dir_move: &Arc<LogDirMove>) -> Option<&'m mut UnfinishedMove> {
    // A newer move of the partition may have taken the entry.
    moves.get_mut(&key_of(log_dir_move)).filter(|entry| Arc::ptr_eq(&entry.log_dir_move, log_dir_move))
}

fn key_of(log_dir_move: &LogDirMove) -> (Uuid, PartitionIndex) {
    (log_dir_move.topic_id, log_dir_move.partition.index())
}
