//! Checks and repairs the segments in which readers have met damage, at once, and tells the readers when to stop
//! waiting for that.

use std::sync::Arc;
use std::time::Duration;

use record::Offset;
use record::planted::{self, Bug};

use super::repair::{FailedRepairs, key};
use super::{REPAIR_RATE, Scrubber, report};
use crate::partition::Partition;

impl Scrubber {
    /// Checks the suspect segments, and repairs them and the other damaged ones. An `interval` of 0 forbids both.
    pub(super) fn repair_suspects_and_known(&self, failures: &mut FailedRepairs, interval: Duration) {
        let of_partition = |partition: Arc<Partition>| {
            partition.reader().suspects().into_iter().map(move |segment| (Arc::clone(&partition), segment))
        };
        let mut suspects = Vec::from_iter(self.partitions().into_iter().flat_map(of_partition));
        suspects.retain(|_| !planted::is(Bug::SuspectsAreIgnored));
        if interval.is_zero() {
            return suspects.iter().for_each(|(partition, segment)| put_off(partition, *segment));
        }
        if !suspects.is_empty() {
            self.repairs.set_rate(u64::MAX);
        }
        for (partition, segment) in &suspects {
            self.check_suspect(partition, *segment, failures);
        }
        self.repair_known(failures, interval);
        self.repairs.set_rate(REPAIR_RATE);
        for (partition, segment) in suspects {
            if failures.is_lasting(&key(&partition, segment)) && partition.reader().has_known_damage(segment) {
                give_up_waiting(&partition, segment);
            }
        }
    }

    /// Checks a segment unless its damage is known. Afterwards it is repaired, or its damage is known, or no reader
    /// waits for it.
    pub(super) fn check_suspect(&self, partition: &Arc<Partition>, segment: Offset, failures: &mut FailedRepairs) {
        if partition.reader().has_known_damage(segment) {
            return;
        }
        // Only sealed segments on the disk can be checked.
        if segment == partition.reader().end().segment {
            partition.seal_for_scrub()
        } else {
            partition.await_rolled()
        }
        let Some(scrub) = partition.scrub() else { return };
        match scrub.check(segment, &|bytes| self.pace(bytes, &self.repairs)) {
            Ok(Some(damaged)) => {
                report(partition, &damaged);
                if self.repair(partition, &damaged, failures).is_err() && !partition.reader().has_known_damage(segment)
                {
                    give_up_waiting(partition, segment);
                }
            }
            Ok(None) if segment == partition.reader().end().segment => put_off(partition, segment),
            Ok(None) => {
                partition.reader().forget_cached(segment);
                give_up_waiting(partition, segment);
            }
            Err(_) => put_off(partition, segment),
        }
    }
}

/// Leaves a suspect segment to a check of the whole log, which reports its errors and stays due until it succeeds.
fn put_off(partition: &Partition, segment: Offset) {
    if !partition.reader().has_known_damage(segment) {
        partition.cleaning().suspect();
    }
    give_up_waiting(partition, segment);
}

/// Lets the readers that wait for the repair of `segment` read again, and get their error.
fn give_up_waiting(partition: &Partition, segment: Offset) {
    partition.reader().note_unrepaired(segment);
    partition.wake_fetches();
}
