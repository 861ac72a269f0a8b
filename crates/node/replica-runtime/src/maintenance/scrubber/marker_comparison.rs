//! Compares a follower with its leader where an unclean repair has once given up records (ADR 47).
//!
//! Either one may have the records again, from a snapshot or by a later repair, while the other has the markers.

use std::io::ErrorKind;
use std::ops::Range;

use record::{Batch, BrokerId, GivenUpAnnouncement, Offset};
use storage::Log;

use super::Scrubber;
use super::backlog::ComparisonProgress;
use super::failed_repairs::key;
use super::remote_replicas::RepairReplicas;
use crate::comparison_requests::ComparisonRequest;
use crate::partition::Partition;

/// The size of each read in bytes. Mostly only its first batch counts.
const READ_BYTES: u32 = 64 << 10;

/// The next batches of a replica from an offset on.
#[derive(Debug, PartialEq, Eq)]
enum Found {
    /// The marker `at` one of the offsets that a repair has given up, which include this one.
    Marker { at: Offset, given_up: Range<Offset> },
    /// Other batches up to the next marker, at these offsets. Compaction may have removed those in front.
    Records(Range<Offset>),
}

/// The reason why a comparison has no result yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    /// One of the replicas has no intact batch to show, or the follower can't be written.
    Unreadable,
    SilentLeader,
}

/// The result of a comparison.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Equal,
    /// The follower has markers for these offsets, and its leader has something else.
    OutdatedMarkers(Range<Offset>),
    /// The follower has records for which its leader has a marker.
    OutdatedRecords,
    /// The replicas are equal below the offset.
    Unknown(Offset, Obstacle),
}

impl Scrubber {
    /// Makes the requested comparisons, and disowns the segments that differ.
    pub(super) fn compare_markers(&self, progress: &mut ComparisonProgress) {
        let mut due = self.partitions();
        due.retain(|partition| partition.awaits_comparison());
        let Some(Ok(replicas)) = due.first().map(|_| RepairReplicas::new(&self.route, &self.stop)) else { return };
        let (before, mut silent) = (std::mem::take(progress), Vec::new());
        // The lock of a log on a disk that hangs would keep all other logs from their repairs.
        for partition in due.iter().filter(|partition| !partition.dir().hangs()) {
            let Some((request, repairs)) = partition.requested_comparison() else { continue };
            let mut is_complete = true;
            for repair in &repairs {
                let name = (key(partition, repair.offsets.start), request);
                let from = before.get(&name).copied().unwrap_or(repair.offsets.start);
                let leader = self.leader_of(partition, request).filter(|leader| !silent.contains(leader));
                let compared = leader
                    .ok_or((from, Obstacle::SilentLeader))
                    .and_then(|leader| self.compare((partition, request), (&replicas, leader), repair, from));
                if let Err((_, obstacle)) = compared {
                    is_complete = false;
                    silent.extend(leader.filter(|_| obstacle == Obstacle::SilentLeader));
                }
                progress.insert(name, compared.map_or_else(|(offset, _)| offset, |()| repair.offsets.end));
            }
            if is_complete {
                partition.note_compared(request);
            }
        }
    }

    /// Compares the offsets of `repair` from `from` on. The error has the offset at which the next attempt begins.
    fn compare(
        &self,
        (partition, request): (&Partition, ComparisonRequest),
        (replicas, leader): (&RepairReplicas<'_>, BrokerId),
        repair: &GivenUpAnnouncement,
        from: Offset,
    ) -> Result<(), (Offset, Obstacle)> {
        let name = (partition.topic_id(), partition.index());
        let both_at = |offset| {
            let own = partition.reader().read_bytes(offset, READ_BYTES).ok().filter(|own| !own.is_empty());
            let own = own.ok_or(Obstacle::Unreadable)?;
            let leaders = replicas.read_uncommitted(leader, name, offset, READ_BYTES).map_err(|error| {
                if error.kind() == ErrorKind::TimedOut { Obstacle::SilentLeader } else { Obstacle::Unreadable }
            })?;
            self.pace((own.len() + leaders.batches.len()) as u64, &self.repairs).map_err(|_| Obstacle::Unreadable)?;
            let found = |bytes| found_in(of_same_history(partition, bytes), offset).ok_or(Obstacle::Unreadable);
            Ok((found(&own)?, found(&leaders.batches)?))
        };
        let disown = |work: &dyn Fn(&mut Log) -> bool| {
            // The request stays until the repair, so that no status falls between the two.
            let is_done = partition.disown_for(request, work) && partition.reader().damaged_segments() == 0;
            is_done.then_some(()).ok_or((from, Obstacle::Unreadable))
        };
        match verdict(from..repair.offsets.end, both_at) {
            Verdict::Equal => Ok(()),
            Verdict::OutdatedMarkers(offsets) => disown(&|log| log.revoke_markers(&offsets)),
            Verdict::OutdatedRecords => disown(&|log| log.give_up_records(repair)),
            Verdict::Unknown(offset, obstacle) => {
                if obstacle == Obstacle::Unreadable {
                    // Either one may not know its damage yet.
                    partition.verify_from(offset, READ_BYTES);
                    replicas.report_damage(leader, name, offset);
                }
                Err((offset, obstacle))
            }
        }
    }

    fn leader_of(&self, partition: &Partition, request: ComparisonRequest) -> Option<BrokerId> {
        self.assignment(partition, |assigned| assigned.leader.filter(|_| assigned.leader_epoch == request.epoch))?
    }
}

/// Compares all `offsets`. `both_at` returns what the follower and its leader have from an offset on.
fn verdict(offsets: Range<Offset>, mut both_at: impl FnMut(Offset) -> Result<(Found, Found), Obstacle>) -> Verdict {
    let mut offset = offsets.start;
    while offset < offsets.end {
        offset = match both_at(offset) {
            Err(obstacle) => return Verdict::Unknown(offset, obstacle),
            Ok((Found::Records(own), Found::Records(leaders))) => own.end.min(leaders.end),
            // A compaction has removed the records, so there is nothing to give up.
            Ok((Found::Records(own), Found::Marker { at, .. })) if own.start > at => at + 1,
            Ok((Found::Records(_), Found::Marker { .. })) => return Verdict::OutdatedRecords,
            // A follower needs further markers for the transactions that only its leader has compacted away.
            Ok((Found::Marker { at, given_up }, Found::Marker { at: last, given_up: leaders }))
                if at <= last && given_up == leaders =>
            {
                at + 1
            }
            Ok((Found::Marker { given_up, .. }, _)) => return Verdict::OutdatedMarkers(given_up),
        };
    }
    Verdict::Equal
}

/// Returns the batches in `bytes` up to the first one that is damaged, or at which this log will be truncated.
fn of_same_history<'b>(partition: &Partition, bytes: &'b [u8]) -> impl Iterator<Item = Batch<'b>> {
    record::batches(bytes).map_while(Result::ok).take_while(|batch| partition.is_of_same_history(batch))
}

/// Returns what the `batches` say that a read from `offset` has returned; `None` if they don't reach that offset.
fn found_in<'b>(batches: impl Iterator<Item = Batch<'b>>, offset: Offset) -> Option<Found> {
    let mut batches = batches.map(|batch| (*batch.header(), record::given_up_offsets(&batch)));
    let (first, given_up) = batches.next().filter(|(first, _)| first.next_offset() > offset)?;
    Some(match given_up {
        Some(given_up) if given_up.start <= offset => Found::Marker { at: first.base_offset, given_up },
        Some(given_up) => Found::Records(given_up.start..given_up.start),
        None => {
            let last = batches.take_while(|(_, given_up)| given_up.is_none()).last().map_or(first, |(last, _)| last);
            Found::Records(first.base_offset..last.next_offset())
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFFSETS: Range<Offset> = Offset(0)..Offset(5);

    /// Reads a log with a letter for each offset: `m` for a marker, `r` for a record, `!` for damage, `-` for nothing.
    fn found(log: &str, offset: Offset) -> Result<Found, Obstacle> {
        let letters = (0..).map(Offset).zip(log.chars()).filter(|(at, letter)| *at >= offset && *letter != '-');
        let batch = |(at, letter)| {
            let (plain, note) =
                (record::placeholder_marker(at), GivenUpAnnouncement { offsets: OFFSETS, compacted_to: at });
            if letter == 'm' { record::with_given_up(&plain, &note, 0) } else { plain }
        };
        let bytes: Vec<u8> = letters.take_while(|(_, letter)| *letter != '!').flat_map(batch).collect();
        found_in(record::batches(&bytes).map(Result::unwrap), offset).ok_or(Obstacle::Unreadable)
    }

    #[test]
    fn replicas_differ_also_if_only_some_records_have_come_back() {
        for (own, leaders, expected) in [
            ("m---m", "m---m", Verdict::Equal),
            ("m-m-m", "m---m", Verdict::Equal),
            ("m---m", "m-m-m", Verdict::OutdatedMarkers(OFFSETS)),
            ("mrrrr", "mrrrr", Verdict::Equal),
            ("r-r-r", "--rrr", Verdict::Equal),
            ("---rr", "-m-rr", Verdict::Equal),
            ("----m", "rrrrr", Verdict::OutdatedMarkers(OFFSETS)),
            ("m---m", "mrrrr", Verdict::OutdatedMarkers(OFFSETS)),
            ("rrm-m", "rrmrr", Verdict::OutdatedMarkers(OFFSETS)),
            ("m-m-m", "mrr-m", Verdict::OutdatedMarkers(OFFSETS)),
            ("r-mrr", "rrrrr", Verdict::OutdatedMarkers(OFFSETS)),
            ("mrrrr", "m---m", Verdict::OutdatedRecords),
            ("rrrrr", "r-mrr", Verdict::OutdatedRecords),
            ("m---m", "m---!", Verdict::Unknown(Offset(1), Obstacle::Unreadable)),
            ("rrrrr", "rr!rr", Verdict::Unknown(Offset(2), Obstacle::Unreadable)),
        ] {
            let both_at = |offset| Ok((found(own, offset)?, found(leaders, offset)?));
            assert_eq!(verdict(OFFSETS, both_at), expected, "{own} and {leaders}");
        }
    }
}
