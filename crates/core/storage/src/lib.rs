//! The log of one partition on disk: segments, sparse indexes, producer state and recovery.
//!
//! ```text
//! LogDir --- open_logs, create_logs ---> Log (one writer) --- append ---> active segment: .log, .index, .timeindex
//!   |  failed? full? last stop             |                                   |
//!   |  checkpoints, open files             | producers, leader epochs          v publish: segments, then the end
//!   +-- shared by all its logs             +-- roll, close --> snapshots     LogReader (no lock) ---> host::FileSlice
//! ```
//!
//! A [`Log`] appends batches of producers ([`Log::append`]) or those of a leader ([`Log::append_as_follower`]), makes
//! them durable ([`Log::begin_flush`]), and raises the log start offset or truncates the end ([`Log::delete_for`]). A
//! [`LogReader`] reads by offset and by timestamp, and computes what has expired ([`LogReader::retained_from`]). The
//! caller decides when: this crate has no clock and no threads, except that [`LogDir::open_logs`] opens logs on several
//! threads. The pool of [`LogDir::with_background`] starts the write-back of segments.
//!
//! | module | holds |
//! |---|---|
//! | `log/` | the writer: append and roll, flush, raise the log start offset, truncate, close; many logs at once |
//! | `reader/` | reads by offset and by timestamp, their verification, aborted transactions, the page cache |
//! | `shared_log` | what the writer publishes and readers load without a lock: segments, end, durable end, start |
//! | `segment/` | one segment: its indexes, scans of batch headers, when it is full, how it leaves the log |
//! | `log_dir/` | one entry of `log.dirs`: failed or full, the last shutdown, checkpoints, the flush journal |
//! | `log_dir_move` | moving a log to another log directory while it is written |
//! | `log_source/` | the beginning of a live or kept log as the log of a new topic: forks and undeleted topics |
//! | `recovery/` | opening a log: leftovers of a crash, verification, damage, lost writes, producers and epochs |
//! | `retention/` | which records expire, and when they were written |
//! | `compaction/` | removing records that are no longer the last ones of their keys |
//! | `scrub/` | finding damage in old segments |
//! | `repair/` | writing damaged segments again: with the batches of another replica, or without lost ones |
//! | `producers/`, `leader_epochs` | state beside the batches: sequence numbers of producers, leader epochs |
//! | `transactions/` | open and aborted transactions, and the producers that may begin one |
//! | `inventory_updates` | the file `sealed-segments`, by which a start notices removed segments |
//! | `files/` | names of files, atomic replacement, formats of small files, the limit of open files |
//! | `planted_bugs` | bugs that tests switch on to prove that they find them; in no release |
//!
//! All files are in Apache Kafka's formats, byte for byte. What Ottla stores in addition lies in separate files:
//! `.windows` beside each producer snapshot, `.damage` beside a damaged segment, `.aborted` beside an index of aborted
//! transactions, `.txnjournal`, `append-times` and `partition.metadata.copy` in the directory of a log; `quarantine/`,
//! `.ottla-session`, `.ottla-closed-logs`, `.ottla-log-start-offsets`, `.ottla-kept-*`, `.ottla-flushes-*` and
//! `.ottla-scrubbed` in the log directory. A batch is stored as the producer sent it, except for the base offset and
//! leader epoch that [`record::stamp`] puts in front. Reads look at headers and checksums. Only lookups by timestamp
//! and compactions decode the records of producers.
//!
//! A log is what lies on the disk. With tiered storage, its start is the *local* start of the partition.
//!
//! An idle log has no open files: a segment opens its files on first use, and beyond a limit per [`LogDir`] the least
//! recently used ones are closed.
//!
//! A full disk refuses what needs space and hinders nothing else ([`AppendError::StorageFull`]). After any other I/O
//! error of a write or sync the [`LogDir`] refuses everything that would write.
//!
//! This crate never opens a socket, never waits for an event, has no `async`, and never retries a failed write or sync.

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod compaction;
mod files;
mod inventory_updates;
mod key_search;
mod leader_epochs;
mod log;
mod log_dir;
mod log_dir_move;
mod log_position;
mod log_source;
mod producers;
mod read_error;
mod reader;
mod recovery;
mod repair;
mod retention;
mod scrub;
mod segment;
mod shared_log;
mod transactions;

#[cfg(test)]
mod planted_bugs;
#[cfg(test)]
mod tests;

pub use compaction::{
    Compaction, CompactionError, CompactionMemory, CompactionOptions, CompactionOutcome, DirtyLogRange, IoThrottle,
    UncleanableSegment,
};
pub use config_types::log::{CompactionSettings, LogConfig};
pub use files::open_files::ReadMode;
pub use key_search::{KeySearch, LastRecords};
pub use leader_epochs::LeaderEpochs;
pub use log::bulk_operations::{LogLoadProgress, NewLog};
pub use log::{
    AppendAsFollowerError, AppendError, AppendOutcome, AppendOutcomes, CloseError, EarlierSegment, EndTransactionError,
    EpochReader, Flush, Log, LogDeletion, SegmentsBeforeRecopy,
};
pub use log_dir::{
    Checkpoints, FlushEveryMessageTopics, KeptLog, KeptLogs, KeptTopic, LastDirUse, LastShutdown, LeftoverPartitionDir,
    LeftoverPartitionDirKind, LogDir, LogDirContents, LogDirFailed, LogDirRoot, LossKind, LossNote, LossNotes,
    MoveMarkers, NewLogList, ReplicaDurabilityMarker, Session, StagedLog, StagedLogs, find_old_format, last_use,
};
pub use log_dir_move::{FutureLog, LogDirMoveResult};
pub use log_position::{AtomicLogPosition, LogPosition};
pub use log_source::{CutTransaction, LogPrefix, LogSource, LogSummary, StageError, StagedContent, StagingTarget};
pub use producers::replay::ProducerReplay;
pub use producers::{ActiveProducer, SequenceError};
pub use read_error::ReadError;
pub use reader::batch_listing::{BatchListing, ListedBatch, is_aborted};
pub use reader::page_cache_residency::PageCacheResidency;
pub use reader::verification::Verification;
pub use reader::{LogReader, ReadOptions};
pub use recovery::OpenError;
pub use repair::{
    FirstEpochs, RepairError, RepairOptions, RepairSource, SalvagePlan, TransactionAtGap, TransactionRebuild,
    TransactionResults, Verdict,
};
pub use scrub::{DamagedSegment, LogScrub, SealedSegment};
pub use segment::Damage;
pub use segment::missing_batches::ReadPurpose;
pub use transactions::{AbortedTransaction, SeenLogEnd, StaleMarkerError, TransactionEnd, TxnVerificationGuard};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
