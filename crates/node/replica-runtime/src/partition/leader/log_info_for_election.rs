//! Describes the log of a replica for the election of a leader.

use metadata::Broker;
use metadata::decide::{LeaderEpochOffsetRange, ReplicaLog};
use record::LeaderEpoch;
use storage::Log;

use crate::partition::Partition;

impl Partition {
    /// Returns whether this node leads the partition in an earlier epoch than its log has, because the metadata is
    /// older than the log.
    pub fn leads_in_outdated_epoch(&self) -> bool {
        self.is_led_here() && self.role.was_opened_above(self.leader_epoch())
    }

    /// Corrects a damaged leader epoch in the last batch, which would win elections. No leader has had an epoch above
    /// `highest`.
    pub(crate) fn refute_epoch_above(&self, highest: LeaderEpoch) {
        let refute = |log: &mut Log| log.refute_epoch_above(highest).then(|| log.latest_epoch());
        if self.role.was_opened_above(highest)
            && let Ok(Some(corrected)) = self.log.with(refute)
        {
            self.role.correct_opened_epoch(corrected);
            self.cleaning().suspect();
        }
    }

    /// Describes the log of this replica, which `broker` has; `None` if the log is out of service.
    pub fn describe_log(&self, broker: &Broker, is_intact: bool) -> Option<ReplicaLog> {
        // Under the lock, the log belongs to the leader epoch: no copy of an earlier epoch is appended after its end.
        let described = self.log.with(|log| {
            // A log that is copied again has set committed records aside, and must not pass for a whole one.
            let is_cut = log.previous_dir().is_some();
            ReplicaLog {
                broker: broker.id,
                broker_epoch: broker.epoch,
                leader_epoch: self.leader_epoch(),
                start: self.log_start_offset(),
                end: self.reader.end().offset,
                // A leader epoch that may be damaged must not prove that the records of other replicas are uncommitted.
                high_watermark: log.doubtful_epoch_start().into_iter().fold(self.high_watermark().offset, Ord::min),
                epochs: self.latest_epochs(log),
                is_intact: is_intact && !is_cut,
                is_damaged: is_cut || !log.damage().is_empty(),
            }
        });
        described.ok()
    }

    /// Returns the latest leader epochs of the records in both tiers, the latest first.
    fn latest_epochs(&self, log: &Log) -> Vec<LeaderEpochOffsetRange> {
        let (start, local_start) = (self.log_start_offset(), self.local_start());
        let manifest = self.manifest_with(start).unwrap_or_default();
        let remote =
            manifest.epochs.iter().filter(|one| one.start < local_start && one.epoch >= manifest.epoch_at(start));
        let mut all: Vec<_> = remote.map(|one| (one.epoch, one.start.max(start))).chain(log.epoch_starts()).collect();
        all.dedup_by_key(|(epoch, _)| *epoch);
        let latest = all.into_iter().rev().take(ReplicaLog::EPOCHS_MAX);
        latest.map(|(epoch, start)| LeaderEpochOffsetRange { epoch, start }).collect()
    }
}
