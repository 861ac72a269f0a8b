//! Chooses the time and the source for the repair of each damaged segment.

use std::cell::Cell;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use config::effective_settings;
use record::{BrokerId, Offset, Timestamp};
use storage::{CompactionMemory, LogScrub, SegmentRepairError, SegmentRepairOptions};

use super::backlog::SEARCH_INTERVAL_MAX;
use super::failed_repairs::{FailedSegmentRepairs, key};
use super::remote_replicas::{READ_BYTES, RepairReplicas};
use super::unclean_source::UncleanSource;
use super::uploaded_records::{read_uploaded, with_upload_of};
use super::{Scrubber, listed};
use crate::partition::Partition;

/// The size of the reads and writes of a repair in bytes.
const BUFFER_BYTES: u32 = 256 << 10;
/// The reason for a failed repair if no other broker can help.
const NO_REPLICA: &str = "no other broker has the partition in sync";

impl Scrubber {
    /// Tries again to repair segments that are known to be damaged, unless no other broker could help.
    pub(super) fn repair_known(&self, failures: &mut FailedSegmentRepairs, interval: Duration) {
        let mut known = Vec::new();
        for partition in self.partitions().into_iter().filter(|partition| partition.reader().damaged_segments() > 0) {
            let (reader, active) = (partition.reader(), partition.reader().end().segment);
            reader.look_for_files();
            partition.scrub().inspect(LogScrub::mark_changed_files);
            if reader.has_damaged_active_segment() && self.can_repair(&partition, active) {
                partition.seal_for_scrub();
            }
            let damaged = reader.sealed_segments().into_iter().filter(|segment| segment.is_damaged);
            known.extend(damaged.map(|segment| (key(&partition, segment.base_offset), Arc::clone(&partition))));
        }
        failures.keep_only(|key| known.iter().any(|(known, _)| known == key));
        for (key, partition) in known {
            // An operator who allows an unclean repair waits for it.
            let pause_max =
                if partition.allows_unclean_repair() { interval.min(SEARCH_INTERVAL_MAX / 2) } else { interval };
            if failures.is_due(&key, self.clock.monotonic(), pause_max)
                && self.can_repair(&partition, key.2)
                && !self.stop.wait(Duration::ZERO)
            {
                self.repair(&partition, key.2, failures);
            }
        }
    }

    /// Repairs a segment, and logs the result unless it is that of the last attempt. Returns whether it has succeeded.
    pub(super) fn repair(
        &self,
        partition: &Partition,
        base_offset: Offset,
        failures: &mut FailedSegmentRepairs,
    ) -> bool {
        // A compaction of the same log would write files of the same names.
        if !partition.cleaning().claim_for_repair() {
            return false;
        }
        let had_given_up = partition.has_given_up_in(base_offset);
        let repaired = self.repair_from_others(partition, base_offset);
        partition.cleaning().release();
        let (log, key) = (partition.reader().log_name(), key(partition, base_offset));
        match &repaired {
            Ok(kept) => {
                failures.forget(&key);
                partition.cleaning().note_repaired(had_given_up);
                partition.announce_unannounced();
                partition.wake_fetches();
                self.metrics.repaired_segments.fetch_add(1, Relaxed);
                let kept = kept.display();
                tracing::warn!(log, %base_offset, %kept, "a damaged segment was repaired; the damaged file is kept");
            }
            Err(error) => {
                let reason = error.to_string();
                let is_update = failures.note(key, error, self.clock.monotonic());
                if is_update && matches!(error, SegmentRepairError::MoreDamage { .. }) {
                    partition.cleaning().suspect();
                }
                if is_update && !matches!(error, SegmentRepairError::GivenUp) && reason != NO_REPLICA {
                    tracing::error!(
                        log,
                        %base_offset,
                        reason,
                        "a damaged segment can't be repaired yet; the broker tries again"
                    );
                }
            }
        }
        repaired.is_ok()
    }

    /// Repairs a segment, uncleanly if that is needed and allowed. Returns the path of the damaged file.
    fn repair_from_others(&self, partition: &Partition, base_offset: Offset) -> Result<PathBuf, SegmentRepairError> {
        let replicas = RepairReplicas::new(&self.route, &self.stop)?;
        let is_compacted = partition.cleanup().compacts;
        let elsewhere = is_compacted.then(|| self.unstable_elsewhere(partition, &replicas)).flatten();
        let scrub = partition.scrub().ok_or(SegmentRepairError::GivenUp)?;
        let committed = partition.high_watermark().offset;
        // A transaction that has ended there, but not in a log that is as long, has lost its marker here.
        let ended = elsewhere.filter(|unstable| unstable.end <= scrub.end()).map(|unstable| unstable.start);
        let stable = partition.last_stable().offset.max(ended.unwrap_or_default().min(committed));
        let settings =
            effective_settings::cleaner_settings(&self.cleaner, self.published.load().image().as_ref(), self.broker);
        let mut secret = [0; 16];
        self.rng.fill(&mut secret);
        let memory = CompactionMemory {
            map_bytes: usize::try_from(settings.dedupe_bytes).unwrap_or(usize::MAX),
            load_factor: settings.load_factor,
            buffer_bytes: BUFFER_BYTES,
        };
        let run = SegmentRepairOptions {
            replica: &|_| Err(io::Error::other(NO_REPLICA)),
            stable: if is_compacted { stable } else { committed },
            is_compacted,
            delete_retention_ms: partition.compaction_rules().delete_retention_ms,
            memory,
            now: Timestamp(self.clock.stamp_ms()),
            is_clock_in_doubt: self.clock.doubt().is_some(),
            secret,
            pace: &|bytes| self.pace(bytes, &self.repairs),
            expect_records: &|offsets| partition.expect_records(offsets),
            correct_transactions: &|audit| partition.correct_transactions(audit),
            expect_markers: &|markers| Ok(partition.expect_repair(base_offset, markers).map_err(io::Error::other)?),
        };
        match self.repair_cleanly(partition, (&scrub, base_offset), &replicas, run) {
            Err(SegmentRepairError::Replica(_) | SegmentRepairError::Unstable)
                if partition.allows_unclean_repair() && with_upload_of(partition, base_offset).is_none() => {}
            repaired => return repaired,
        }
        let source = UncleanSource::new(partition, &replicas, self.published.load().image(), self.broker);
        let run = SegmentRepairOptions { replica: &|from| source.read(from), ..run };
        let salvage = |offsets: &_| source.salvage(offsets);
        let announce = |lost: &_| Ok(partition.announce_given_up(lost).map_err(io::Error::other)?);
        let (kept, given_up) = scrub.repair_uncleanly(base_offset, &run, &salvage, &announce)?;
        if !given_up.is_empty() {
            tracing::error!(
                log = partition.reader().log_name(),
                offsets = listed(given_up.iter()),
                "damaged records were given up, as ottla.unclean.repair.enable allows"
            );
        }
        Ok(kept)
    }

    /// Returns the offsets from the last stable one to the high watermark of another replica, if a transaction is open
    /// here in a sealed segment, and this replica is in sync.
    fn unstable_elsewhere(&self, partition: &Partition, replicas: &RepairReplicas<'_>) -> Option<Range<Offset>> {
        let (key, active) = ((partition.topic_id(), partition.index()), partition.reader().end().segment);
        let mut is_in_sync = false;
        self.assignment(partition, |assigned| is_in_sync = assigned.isr.contains(&self.broker));
        if !is_in_sync || partition.last_stable().offset >= active {
            return None;
        }
        let all = self.others(partition).into_iter().filter_map(|broker| replicas.unstable(broker, key, active).ok());
        all.max_by_key(|unstable| unstable.start)
    }

    /// Repairs a segment with the records of the first broker that has them all.
    fn repair_cleanly(
        &self,
        partition: &Partition,
        (scrub, base_offset): (&LogScrub, Offset),
        replicas: &RepairReplicas<'_>,
        run: SegmentRepairOptions<'_>,
    ) -> Result<PathBuf, SegmentRepairError> {
        let (partition_key, first_open) = ((partition.topic_id(), partition.index()), partition.last_stable().offset);
        let (mut refused, mut silent, is_silent) = (None, None, Cell::new(false));
        for broker in self.others(partition) {
            let replica = |from| {
                // Only the repair of what is compacted needs the results of transactions.
                let uncommitted = || replicas.read_uncommitted(broker, partition_key, from, READ_BYTES);
                let records = match run.is_compacted || from < first_open {
                    true => replicas.read(broker, partition_key, from),
                    false => uncommitted(),
                };
                // The replica may have the records, and have lost their results with other ones.
                let records = match records {
                    Err(error) if error.kind() == io::ErrorKind::InvalidData && !run.is_compacted => uncommitted(),
                    records => records,
                };
                let records = records.inspect_err(|error| is_silent.set(error.kind() != io::ErrorKind::InvalidData))?;
                self.pace(records.batches.len() as u64, &self.repairs).map(|()| records)
            };
            match scrub.repair(base_offset, &SegmentRepairOptions { replica: &replica, ..run }) {
                // Only this replica can't help, so the next one is tried.
                Err(SegmentRepairError::Replica(reason)) if is_silent.take() => {
                    silent = Some(format!("broker {broker}: {reason}"))
                }
                Err(SegmentRepairError::Replica(reason)) => refused = Some(format!("broker {broker}: {reason}")),
                repaired => return repaired,
            }
        }
        if let Some(tiered) = with_upload_of(partition, base_offset) {
            let replica = |from| read_uploaded(&tiered, from, &self.stop);
            return scrub.repair(base_offset, &SegmentRepairOptions { replica: &replica, ..run });
        }
        if let Some(reason) = silent {
            return Err(SegmentRepairError::SilentReplica(reason));
        }
        // Without another replica, the page cache may still have what the disk has lost.
        refused.map_or_else(|| scrub.repair(base_offset, &run), |reason| Err(SegmentRepairError::Replica(reason)))
    }

    pub(super) fn can_repair(&self, partition: &Partition, base_offset: Offset) -> bool {
        self.has_source(partition, base_offset)
            || partition.reader().has_right_file_again(base_offset)
            || partition.allows_unclean_repair() && partition.is_led_here()
    }

    pub(super) fn has_source(&self, partition: &Partition, base_offset: Offset) -> bool {
        !self.others(partition).is_empty() || with_upload_of(partition, base_offset).is_some()
    }

    /// Returns the other brokers that have the partition in sync, its leader first.
    fn others(&self, partition: &Partition) -> Vec<BrokerId> {
        let mut others = Vec::new();
        self.assignment(partition, |assigned| {
            others.extend(assigned.isr.iter().copied().filter(|broker| *broker != self.broker));
            others.sort_by_key(|broker| Some(*broker) != assigned.leader);
        });
        others
    }
}
