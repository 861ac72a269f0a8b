//! Compares a follower with its leader where an unclean repair has once given up records (ADR 47).
//!
//! Either one may have the records again, from a snapshot or by a later repair, while the other has the markers.

use std::io::ErrorKind;
use std::ops::Range;

use record::{Batch, BrokerId, GivenUpAnnouncement, LeaderEpoch, Offset, ReplicatedBatches};
use storage::ReadOptions;

use super::failed_repairs::{MarkerComparisons, key};
use super::remote_replicas::RepairReplicas;
use super::{SEARCH_INTERVAL_MAX, Scrubber};
use crate::partition::Partition;

/// The first batch of a replica from an offset on.
#[derive(Debug, PartialEq, Eq)]
enum Found {
    /// The marker `at` one of the offsets that a repair has given up.
    Marker { at: Offset, given_up: Range<Offset> },
    /// Records, or the gap that their compaction has left.
    Records,
}

/// The result of a comparison.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Equal,
    /// The follower has this where its leader has something else.
    Outdated(Found),
    /// One of them has no intact batch to show.
    Unknown,
}

impl Scrubber {
    /// Disowns the segments that differ from their leaders'. Returns `false` if a comparison had no result.
    pub(super) fn compare_markers(&self, compared: &mut MarkerComparisons) -> bool {
        let (now, mut replicas, mut is_complete) = (self.clock.monotonic(), None, true);
        compared.retain(|_, at| now < *at + SEARCH_INTERVAL_MAX);
        // The lock of a log on a disk that hangs would keep all other logs from their repairs.
        for partition in self.partitions().into_iter().filter(|partition| !partition.dir().hangs()) {
            let epoch = partition.leader_epoch();
            for repair in partition.repairs_to_compare() {
                let marker = (key(&partition, repair.offsets.start), epoch);
                if compared.contains_key(&marker) {
                    continue;
                }
                let replicas = replicas.get_or_insert_with(|| RepairReplicas::new(&self.route, &self.stop).ok());
                match replicas.as_ref().and_then(|replicas| self.compare(&partition, epoch, &repair, replicas)) {
                    Some(true) => _ = compared.insert(marker, now),
                    Some(false) => is_complete = false,
                    // The other repairs of the partition would wait for the same leader.
                    None => {
                        is_complete = false;
                        break;
                    }
                }
            }
        }
        is_complete
    }

    /// Returns whether both replicas have intact batches there; `None` if the leader of `epoch` doesn't answer.
    fn compare(
        &self,
        partition: &Partition,
        epoch: LeaderEpoch,
        repair: &GivenUpAnnouncement,
        replicas: &RepairReplicas<'_>,
    ) -> Option<bool> {
        let (leader, name) = (self.leader_of(partition, epoch)?, (partition.topic_id(), partition.index()));
        let mut is_silent = false;
        let both_at = |offset| {
            let own = found_in(&own_batch(partition, offset)?, offset)?;
            let answer = replicas.first_batch(leader, name, offset);
            is_silent = answer.as_ref().is_err_and(|error| error.kind() != ErrorKind::InvalidData);
            Some((own, found_in(&answer.ok()?, offset)?))
        };
        match verdict(&repair.offsets, both_at) {
            Verdict::Equal => {}
            Verdict::Unknown => return (!is_silent).then_some(false),
            Verdict::Outdated(Found::Marker { given_up, .. }) => {
                partition.as_follower_in(epoch, |log| log.revoke_markers(&given_up));
            }
            Verdict::Outdated(Found::Records) => partition.as_follower_in(epoch, |log| log.give_up_records(repair)),
        }
        Some(true)
    }

    fn leader_of(&self, partition: &Partition, epoch: LeaderEpoch) -> Option<BrokerId> {
        let view = self.published.load();
        let assigned = view.image().topic_by_id(partition.topic_id())?.partition(partition.index())?;
        assigned.leader.filter(|_| assigned.leader_epoch == epoch)
    }
}

/// Compares the `offsets` of a repair. `both_at` returns what the follower and its leader have from an offset on.
fn verdict(offsets: &Range<Offset>, mut both_at: impl FnMut(Offset) -> Option<(Found, Found)>) -> Verdict {
    let mut offset = offsets.start;
    while offset < offsets.end {
        offset = match both_at(offset) {
            None => return Verdict::Unknown,
            Some((own, leaders)) if own != leaders => return Verdict::Outdated(own),
            Some((Found::Marker { at, .. }, _)) => at + 1,
            // Instead of reading all records: each gap ends with a marker.
            Some((Found::Records, _)) => (offsets.end + -1).max(offset + 1),
        };
    }
    Verdict::Equal
}

fn own_batch(partition: &Partition, offset: Offset) -> Option<Vec<u8>> {
    let (reader, mut bytes) = (partition.reader(), Vec::new());
    let slice = reader.read(offset, ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.end()) }).ok()??;
    slice.read_into(&mut bytes).ok().map(|()| bytes)
}

/// Returns what the first batch in `bytes`, which a read from `offset` has returned, says; `None` if it is not intact.
fn found_in(bytes: &[u8], offset: Offset) -> Option<Found> {
    let first = Batch::parse(bytes).ok().filter(|batch| ReplicatedBatches::check(batch.bytes()).is_ok())?;
    let given_up = record::given_up_offsets(&first).filter(|offsets| offsets.start <= offset);
    Some(given_up.map_or(Found::Records, |given_up| Found::Marker { at: first.header().base_offset, given_up }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFFSETS: Range<Offset> = Offset(0)..Offset(5);

    /// Reads a log with a letter for each offset: `m` for a marker, `r` for a record, `!` for damage, `-` for nothing.
    fn found(log: &str, offset: Offset) -> Option<Found> {
        match (0..).zip(log.chars()).find(|(at, letter)| *at >= offset.0 && *letter != '-')? {
            (at, 'm') => Some(Found::Marker { at: Offset(at), given_up: OFFSETS }),
            (_, letter) => (letter == 'r').then_some(Found::Records),
        }
    }

    #[test]
    fn replicas_differ_also_if_only_some_records_have_come_back() {
        let marker = |at| Verdict::Outdated(Found::Marker { at: Offset(at), given_up: OFFSETS });
        for (own, leaders, expected) in [
            ("m---m", "m---m", Verdict::Equal),
            ("mrrrr", "mrrrr", Verdict::Equal),
            ("----m", "rrrrr", marker(4)),
            ("m---m", "mrrrr", marker(4)),
            ("rrm-m", "rrmrr", marker(4)),
            ("m-m-m", "mrr-m", marker(2)),
            ("mrrrr", "m---m", Verdict::Outdated(Found::Records)),
            ("m---m", "m---!", Verdict::Unknown),
        ] {
            let both_at = |offset| found(own, offset).zip(found(leaders, offset));
            assert_eq!(verdict(&OFFSETS, both_at), expected, "{own} and {leaders}");
        }
    }
}
