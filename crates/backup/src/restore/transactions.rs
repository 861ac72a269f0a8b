//! Finds the transactions that were open at a time, so that a restore up to that time brings each whole or not at all.
//!
//! The commit markers in the data files have the times of the commits. A transaction has a marker in each of its
//! partitions, and nothing in a marker names the others. But a producer commits one transaction after the other, and
//! the markers of one are written together. So a pause between the markers of a producer separates two transactions.

use std::collections::{HashMap, HashSet};

use record::{BatchHeader, Offset, ProducerEpoch, ProducerId, Timestamp};

/// The time in milliseconds within which the markers of one transaction are expected to be written.
const COMMIT_MS_MAX: i64 = 1_000;

/// The transactions of one partition that were open at the time: the first offset of each, by its producer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenTransactions(HashMap<ProducerId, Offset>);

impl OpenTransactions {
    /// Returns whether the batch belongs to one of the transactions, or to a later one of their producers.
    pub fn has(&self, header: &BatchHeader) -> bool {
        let first = self.0.get(&header.producer_id);
        header.attributes.is_transactional() && first.is_some_and(|first| *first <= header.base_offset)
    }

    /// Returns the lowest offset of the transactions.
    pub fn start(&self) -> Option<Offset> {
        self.0.values().copied().min()
    }

    fn add(&mut self, producer: ProducerId, first: Offset) {
        self.0.entry(producer).and_modify(|known| *known = first.min(*known)).or_insert(first);
    }
}

/// The transactions of one partition around the time.
#[derive(Debug, Default)]
pub struct PartitionTransactions {
    /// The offset after the last marker up to the time. All before it was in the log then, whatever its timestamps say.
    pub committed_end: Offset,
    pub open: OpenTransactions,
    /// The first batch of a transaction whose marker the copy lacks.
    first_unknown: Option<Offset>,
    /// The commits that are close to the time.
    commits: Vec<Commit>,
}

/// The commit of a transaction in one partition.
#[derive(Clone, Copy, Debug)]
struct Commit {
    producer: ProducerId,
    epoch: ProducerEpoch,
    /// The first offset of the transaction in the partition.
    first: Offset,
    time: Timestamp,
    /// `true` if the marker, or one before it in the log, is later than the time.
    is_late: bool,
}

impl PartitionTransactions {
    /// Reads `headers`, which have the commit markers from the offset `markers_from` on, up to a little after `until`.
    pub fn read(headers: impl Iterator<Item = BatchHeader>, markers_from: Offset, until: Timestamp) -> Self {
        let (mut found, mut under_way, mut is_late) = (Self::default(), OpenTransactions::default(), false);
        for header in headers.filter(|header| header.attributes.is_transactional()) {
            let (producer, offset, time) = (header.producer_id, header.base_offset, header.max_timestamp);
            if offset < markers_from {
                found.first_unknown.get_or_insert(offset);
            } else if !header.attributes.is_control() {
                under_way.add(producer, offset);
            } else {
                is_late |= time > until;
                if time.0.saturating_sub(until.0) > COMMIT_MS_MAX {
                    break;
                }
                let first = under_way.0.remove(&producer).unwrap_or(offset);
                found.committed_end = if is_late { found.committed_end } else { header.next_offset() };
                if is_late || until.0.saturating_sub(time.0) <= 2 * COMMIT_MS_MAX {
                    found.commits.push(Commit { producer, epoch: header.producer_epoch, first, time, is_late });
                }
            }
        }
        match is_late {
            true => found.open = under_way,
            false => found.first_unknown = found.first_unknown.or(under_way.start()),
        }
        found
    }

    /// Returns whether a log that ends at `end` has batches of a transaction that may have been open at the time.
    pub fn may_split(&self, end: Offset) -> bool {
        self.first_unknown.is_some_and(|first| first < end)
    }
}

/// Adds each transaction that has a late marker in one of `partitions` to the open ones of all its partitions.
pub fn match_commits(mut partitions: Vec<&mut PartitionTransactions>) {
    let mut by_producer: HashMap<ProducerId, Vec<(usize, Commit)>> = HashMap::new();
    for (place, partition) in partitions.iter_mut().enumerate() {
        for commit in partition.commits.drain(..) {
            by_producer.entry(commit.producer).or_default().push((place, commit));
        }
    }
    for commits in by_producer.values_mut() {
        commits.sort_by_key(|(_, commit)| commit.time);
        for (place, commit) in &commits[count_in_time(commits)..] {
            partitions[*place].open.add(commit.producer, commit.first);
        }
    }
}

/// Returns how many of a producer's `commits`, which are sorted by time and name their partitions, precede the
/// transaction with the first late marker. That transaction begins after the longest pause at which it can begin.
fn count_in_time(commits: &[(usize, Commit)]) -> usize {
    let Some(late) = commits.iter().position(|(_, commit)| commit.is_late) else { return commits.len() };
    let ms_between = |earlier: usize, later: usize| commits[later].1.time.0.saturating_sub(commits[earlier].1.time.0);
    let mut places = HashSet::new();
    let can_belong = |index: &usize| {
        let (place, commit) = commits[*index];
        commit.epoch == commits[late].1.epoch && ms_between(*index, late) <= COMMIT_MS_MAX && places.insert(place)
    };
    let earliest = (0..=late).rev().take_while(can_belong).last().unwrap_or(late);
    // Another epoch is another transaction (KIP-890), however short the pause.
    let pause_before = |index: &usize| match index.checked_sub(1) {
        Some(before) if commits[before].1.epoch == commits[*index].1.epoch => ms_between(before, *index),
        _ => COMMIT_MS_MAX,
    };
    // Of equal pauses the last one wins, which leaves out the least.
    (earliest..=late).max_by_key(|index| pause_before(index).min(COMMIT_MS_MAX)).unwrap_or(late)
}

#[cfg(test)]
mod tests {
    use record::{BatchBuilder, Compression};

    use super::*;

    const UNTIL: i64 = 10_000;

    /// Returns the headers of a log like `a b A-5`: a small letter is a batch of that producer, and a capital one is
    /// its marker with the milliseconds after the time. Each `'` raises the epoch.
    fn log(text: &str) -> impl Iterator<Item = BatchHeader> {
        (0..).zip(text.split(' ')).map(|(offset, word)| {
            let (letter, epoch) = (word.as_bytes()[0], word.matches('\'').count() as i16);
            let mut builder = BatchBuilder::new(Compression::None);
            builder.producer(ProducerId(letter.to_ascii_lowercase().into()), ProducerEpoch(epoch), 0);
            builder.transactional(true).control(letter.is_ascii_uppercase());
            let ms: i64 = word[1..].trim_matches('\'').parse().unwrap_or(0);
            builder.append(Timestamp(UNTIL + ms), None, None, &[]);
            BatchHeader { base_offset: Offset(offset), ..BatchHeader::decode(builder.build().first_chunk().unwrap()) }
        })
    }

    /// Returns the offsets of the batches that are left out of each of `logs`.
    fn left_out(logs: [&str; 2]) -> [Vec<i64>; 2] {
        let mut found = logs.map(|text| PartitionTransactions::read(log(text), Offset(0), Timestamp(UNTIL)));
        match_commits(found.iter_mut().collect());
        [0, 1].map(|index| {
            let open = log(logs[index]).filter(|one| !one.attributes.is_control() && found[index].open.has(one));
            open.map(|header| header.base_offset.0).collect()
        })
    }

    #[test]
    fn a_transaction_is_left_out_of_all_its_partitions_or_of_none() {
        for (case, logs, expected) in [
            ("open for long", ["a A-9000 a b B-5 A9000", "a A-9000 a A9000"], [&[2][..], &[2]]),
            ("its markers straddle the time", ["a A-100 a A-1", "a A-99 a A1"], [&[2], &[2]]),
            ("the next one has fewer partitions", ["a A-51 a A50", "a A-50"], [&[2], &[]]),
            ("the one before is in another partition", ["a A-1500", "a A1"], [&[], &[0]]),
            ("it may be the same one", ["a A-10", "a A1"], [&[0], &[0]]),
            ("the one before has another epoch", ["a A-10", "a' A1'"], [&[], &[0]]),
            ("a new leader has a slow clock", ["b B5 a A-3", "a A-4"], [&[0, 2], &[0]]),
        ] {
            assert_eq!(left_out(logs), expected, "{case}");
        }
    }

    #[test]
    fn a_transaction_without_a_marker_is_kept_and_known_as_a_risk() {
        for (text, markers_from) in [("b B-5 a", 0), ("b b a A-5", 3)] {
            let found = PartitionTransactions::read(log(text), Offset(markers_from), Timestamp(UNTIL));
            assert!(found.may_split(Offset(3)) && found.open.start().is_none(), "{text}");
        }
        assert!(!PartitionTransactions::read(log("a A-5"), Offset(0), Timestamp(UNTIL)).may_split(Offset(2)));
    }
}
