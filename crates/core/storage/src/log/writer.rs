//! The writer of a log: its state, its settings, and what other parts of the broker ask about the log.

use std::path::PathBuf;
use std::sync::Arc;

use config_types::log::LogConfig;
use record::{LeaderEpoch, Offset, Timestamp};

use super::epoch_reader::EpochReader;
use super::flush_tracking::UnflushedState;
use super::snapshot_schedule::LastProducerSnapshot;
use crate::compaction::Compaction;
use crate::files::open_files::LogFiles;
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::producer_id_limit::LogProducerIdCount;
use crate::producers::{ActiveProducer, ProducerStates};
use crate::reader::LogReader;
use crate::recovery::{LogDurability, RecoveredLog};
use crate::scrub::LogScrub;
use crate::segment::Damage;
use crate::segment::active::ActiveSegment;
use crate::shared_log::{SegmentList, SharedLog};
use crate::transactions::{TransactionJournal, TransactionVerifications};

/// The writer of one partition's log, which also truncates and flushes it. There is only one per log, and callers keep
/// it behind a mutex.
#[derive(Debug)]
pub struct Log {
    pub(super) dir: Arc<LogDir>,
    pub(super) config: Arc<LogConfig>,
    pub(super) shared: Arc<SharedLog>,
    pub(super) active: ActiveSegment,
    pub(super) next_offset: Offset,
    pub(super) producers: ProducerStates,
    producer_ids: LogProducerIdCount,
    /// The producers that may begin a transaction in the log.
    pub(super) verifications: TransactionVerifications,
    /// `None` if no transaction has begun or ended since the last snapshot of the producers.
    pub(super) journal: Option<Box<TransactionJournal>>,
    pub(super) epochs: LeaderEpochs,
    /// The epoch of the checkpoint that the last batch has overruled in a recovery, and the end of that batch.
    pub(super) overruled_epoch: Option<(LeaderEpoch, Offset)>,
    pub(super) epoch_reader: EpochReader,
    pub(super) unflushed: UnflushedState,
    pub(super) last_snapshot: LastProducerSnapshot,
    /// `true` while files of segments that left the log may still have their old names, because an error has
    /// interrupted their renaming.
    pub(super) is_retiring: bool,
    /// The offset below which all files belong to segments, and the number of truncations at which a listing has shown
    /// that. Only the active segment gets files at other offsets.
    pub(super) only_segments_below: (Offset, u64),
    /// The lowest log start offset that the log can have after a crash.
    pub(super) durable_start: Offset,
    /// The end offset at which the last process closed the log, or -1 if it did not close the log. If the log still
    /// ends there, closing it again writes nothing.
    pub(super) closed_at: Offset,
    /// `true` if a truncation has lowered offsets of the checkpoints, and found no room to store them.
    pub(super) owes_checkpoints: bool,
    /// `true` if the file `offset-gaps` is known to exist. It allows the log to have gaps between its batches.
    pub(super) may_have_gaps: bool,
    /// The offset below which the batches were produced to another topic. See [`Log::set_inherited_end`].
    pub(super) inherited_end: Offset,
}

impl Log {
    /// Returns the writer of a log that was opened and recovered.
    pub(crate) fn new(dir: &Arc<LogDir>, config: Arc<LogConfig>, recovered: RecoveredLog) -> Log {
        let (recovery_point, durability) = (recovered.recovery_point(), recovered.durability);
        let snapshot_position = recovered.snapshot_position;
        let RecoveredLog { segments, active, log_start_offset, next_offset, producers, mut epochs, .. } = recovered;
        epochs.truncate_below(log_start_offset);
        let shared = Arc::new(SharedLog::new(SegmentList::new(segments), log_start_offset, active.end(next_offset)));
        // Records above the recovery point are in the page cache only, so the next flush must sync their segments.
        if recovery_point < next_offset {
            shared.begin_durable_at(recovery_point);
        }
        let dir = Arc::clone(dir);
        let unflushed = match durability {
            LogDurability::Below(_) => UnflushedState::unknown(next_offset),
            LogDurability::Closed | LogDurability::All | LogDurability::AfterSync => UnflushedState::none(),
        };
        let (is_retiring, durable_start) = (false, Offset(0));
        let last_snapshot = LastProducerSnapshot::at(snapshot_position);
        let closed_at = if durability == LogDurability::Closed { next_offset } else { Offset(-1) };
        let producer_ids = LogProducerIdCount::new(dir.producer_ids(), producers.len());
        let log = Log {
            dir,
            config,
            shared,
            active,
            next_offset,
            producers,
            producer_ids,
            verifications: TransactionVerifications::default(),
            journal: None,
            overruled_epoch: recovered.overruled_epoch.map(|epoch| (epoch, next_offset)),
            epoch_reader: EpochReader::new(&epochs),
            epochs,
            unflushed,
            last_snapshot,
            is_retiring,
            only_segments_below: (Offset(0), 0),
            durable_start,
            closed_at,
            owes_checkpoints: false,
            may_have_gaps: false,
            inherited_end: Offset(0),
        };
        log.files().configure(&log.config);
        log.restore_transactions();
        log.check_rules();
        log
    }

    /// Returns a reader of this log, which any thread may use. It stays usable after the writer is dropped.
    pub fn reader(&self) -> LogReader {
        LogReader::new(Arc::clone(&self.shared))
    }

    /// Returns a reader of this log's leader epochs, which any thread may use.
    pub fn epoch_reader(&self) -> EpochReader {
        self.epoch_reader.clone()
    }

    /// Returns the damage that recovery or the scrubber found in the log. The damaged bytes stay in the log, and
    /// reading them is an error.
    pub fn damage(&self) -> Vec<Damage> {
        let list = self.shared.segments.load();
        list.all().iter().flat_map(|segment| segment.losses()).collect()
    }

    #[cfg(test)]
    pub(crate) fn producers(&self) -> &ProducerStates {
        &self.producers
    }

    /// Returns the leader epochs of which the log has records, ascending, each with the offset of its first record.
    pub fn epoch_starts(&self) -> impl DoubleEndedIterator<Item = (LeaderEpoch, Offset)> {
        let starts = self.epochs.starts().iter().map(|start| (start.epoch, start.start_offset));
        // An epoch is noted before its first batch is written, and that write may have failed.
        starts.filter(|(_, start)| *start < self.next_offset)
    }

    /// Returns the leader epochs of the log's records.
    pub fn epochs(&self) -> &LeaderEpochs {
        &self.epochs
    }

    /// Changes the settings of the log, from the next append on.
    pub fn set_config(&mut self, config: impl Into<Arc<LogConfig>>) {
        self.config = config.into();
        self.files().configure(&self.config);
    }

    /// Notes that the batches below `end` were produced to another topic, of which this log's topic is a fork or the
    /// undeleted successor. Their sequence numbers don't count here: a producer starts over in each topic, and its
    /// batches would be taken for duplicates. Must be called each time that the log is opened.
    pub fn set_inherited_end(&mut self, end: Offset) {
        self.inherited_end = end;
        self.producers.forget_below(end);
    }

    pub fn inherited_end(&self) -> Offset {
        self.inherited_end
    }

    /// Returns the epoch with which a follower in `epoch` should compare its log, and the end offset of that epoch
    /// (KIP-101, KIP-279). That is the largest epoch up to `epoch`. It ends where the next epoch begins, or at the log
    /// end offset if it is the latest. Returns `None` if `epoch` is above all epochs of the log.
    pub fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        self.epochs.end_of(epoch, self.next_offset)
    }

    /// Removes the state of producers that appended nothing for `producer.id.expiration.ms`.
    pub fn expire_producers(&mut self, now: Timestamp) {
        self.producers.expire(now, self.config.producer_id_expiration_ms);
        self.verifications.expire(now, self.config.producer_id_expiration_ms);
        self.limit_producers(now);
    }

    /// Forgets the producers that were idle the longest if the log has too many.
    pub(super) fn limit_producers(&mut self, now: Timestamp) {
        let Some(max) = self.producer_ids.exceeded(self.producers.len()) else { return };
        let forgotten = self.producers.forget_idle(max);
        self.producer_ids.removed(self.producers.len());
        if forgotten > 0 && self.dir.producer_ids().takes_warning(now) {
            tracing::warn!(
                log = self.name(),
                forgotten,
                left = self.producers.len(),
                "the log had too many producer ids and has forgotten those that were idle the longest"
            );
        }
    }

    /// Returns the idempotent producers whose state the log has, ordered by id.
    pub fn active_producers(&self) -> impl Iterator<Item = ActiveProducer> {
        self.producers.active()
    }

    /// Returns the leader epoch of the record at `offset`, or [`LeaderEpoch::NONE`] if that is below all known epochs.
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        self.epochs.at(offset)
    }

    /// Returns the leader epoch of the latest records, or [`LeaderEpoch::NONE`] if there are none.
    pub fn latest_epoch(&self) -> LeaderEpoch {
        self.epochs.latest()
    }

    /// Returns the log as its compaction needs it. The compaction runs without the lock on the log.
    pub fn compaction(&self) -> Compaction {
        let (reader, dir, config) = (self.reader(), Arc::clone(&self.dir), Arc::clone(&self.config));
        Compaction { reader, dir, config, last_batches: self.producers.last_batches(), keeps_deletions: false }
    }

    /// Returns the log as checks and repairs of its old segments need it. They run without the lock on the log.
    pub fn scrub(&self) -> LogScrub {
        let (reader, dir, config) = (self.reader(), Arc::clone(&self.dir), Arc::clone(&self.config));
        let open_transactions = self.producers.transaction_starts().collect();
        LogScrub { reader, dir, config, open_transactions, end: self.next_offset, epochs: self.epochs.clone() }
    }

    /// Returns the log directory that holds the log.
    pub fn dir(&self) -> &Arc<LogDir> {
        &self.dir
    }

    /// Returns the name of the log, `<topic>-<partition>`.
    pub fn name(&self) -> &str {
        self.files().name()
    }

    pub(crate) fn config(&self) -> &Arc<LogConfig> {
        &self.config
    }

    pub(crate) fn files(&self) -> &Arc<LogFiles> {
        self.active.segment().files()
    }

    pub(super) fn path(&self) -> PathBuf {
        self.files().dir().to_owned()
    }
}
