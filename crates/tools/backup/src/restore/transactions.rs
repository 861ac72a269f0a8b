//! Finds the transactions that were open at a time, so that a restore up to that time brings each whole or not at all.
//!
//! The commit markers in the data files have the times of the commits. A transaction has a marker in each of its
//! partitions. They have an epoch or a base timestamp in common that the producer's other transactions don't have.
//!
//! Kafka and Ottla up to 0.16.0 set no such timestamp. Then a pause between the markers of a producer most likely
//! separates two transactions, and the restore warns if it had to rely on that.

use std::collections::{HashMap, HashSet};

use record::{BatchHeader, Offset, ProducerEpoch, ProducerId, Timestamp};

/// The time in milliseconds within which the markers of one transaction are expected to be written.
const COMMIT_MS_MAX: i64 = 1_000;

/// The transactions of one partition that were open at the time, each with its first offset, and the later ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenTransactions {
    firsts: HashMap<ProducerId, Offset>,
    /// The offset from which the transactions of all producers are later than the time.
    all_from: Option<Offset>,
}

impl OpenTransactions {
    /// Returns whether the batch belongs to one of the transactions, or to a later one of their producers.
    pub fn has(&self, header: &BatchHeader) -> bool {
        let first = self.firsts.get(&header.producer_id).copied().or(self.all_from);
        header.attributes.is_transactional() && first.is_some_and(|first| first <= header.base_offset)
    }

    /// Returns the lowest offset of the transactions.
    pub fn start(&self) -> Option<Offset> {
        self.firsts.values().copied().chain(self.all_from).min()
    }

    fn add(&mut self, producer: ProducerId, first: Offset) {
        self.firsts.entry(producer).and_modify(|known| *known = first.min(*known)).or_insert(first);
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
    /// `true` if only the pauses between markers have told where a transaction begins.
    is_guessed: bool,
    /// The commits that are close to the time, and the last earlier one of each producer.
    commits: Vec<Commit>,
}

/// The commit of a transaction in one partition.
#[derive(Clone, Copy, Debug)]
struct Commit {
    producer: ProducerId,
    epoch: ProducerEpoch,
    /// The value that all markers of the transaction have, and that grows with each transaction; `None` if unknown.
    transaction: Option<(ProducerEpoch, Timestamp)>,
    /// The first offset of the transaction in the partition.
    first: Offset,
    time: Timestamp,
    /// `true` if the marker, or one before it in the log, is later than the time.
    is_late: bool,
}

impl Commit {
    /// Reads `marker`. `first` is the first batch of its transaction in the partition.
    fn new(marker: &BatchHeader, first: &BatchHeader, is_late: bool) -> Commit {
        let (epoch, time, base) = (marker.producer_epoch, marker.max_timestamp, marker.base_timestamp);
        // The cleaner puts the time at which it may remove a marker into the base timestamp.
        let has_base = base != time && !marker.attributes.has_delete_horizon();
        let transaction = match epoch > first.producer_epoch {
            true => Some((epoch, Timestamp::NONE)),
            false => has_base.then_some((epoch, base)),
        };
        Commit { producer: marker.producer_id, epoch, transaction, first: first.base_offset, time, is_late }
    }
}

impl PartitionTransactions {
    /// Reads `headers`, which have the commit markers from the offset `markers_from` on, until the transactions that
    /// were open at `until` have ended.
    pub fn read(headers: impl Iterator<Item = BatchHeader>, markers_from: Offset, until: Timestamp) -> Self {
        let (mut found, mut late_from) = (Self::default(), None);
        let mut all_from = None;
        let (mut under_way, mut earlier) = (HashMap::<ProducerId, BatchHeader>::new(), HashMap::new());
        for header in headers.filter(|header| header.attributes.is_transactional()) {
            let (producer, offset) = (header.producer_id, header.base_offset);
            if offset < markers_from {
                found.first_unknown.get_or_insert(offset);
            } else if !header.attributes.is_control() {
                under_way.entry(producer).or_insert(header);
            } else {
                let ms_late = header.max_timestamp.0.saturating_sub(until.0);
                late_from = late_from.or((ms_late > 0).then_some(offset));
                let commit = Commit::new(&header, &under_way.remove(&producer).unwrap_or(header), late_from.is_some());
                found.committed_end = if commit.is_late { found.committed_end } else { header.next_offset() };
                if commit.is_late || ms_late >= -2 * COMMIT_MS_MAX {
                    found.commits.push(commit);
                } else {
                    earlier.insert(producer, commit);
                }
                if ms_late > COMMIT_MS_MAX && under_way.values().all(|first| Some(first.base_offset) > late_from) {
                    all_from = Some(header.next_offset());
                    break;
                }
            }
        }
        found.commits.extend(earlier.into_values());
        let firsts = under_way.iter().map(|(id, first)| (*id, first.base_offset)).collect();
        let under_way = OpenTransactions { firsts, all_from };
        match late_from {
            Some(_) => found.open = under_way,
            None => found.first_unknown = found.first_unknown.or(under_way.start()),
        }
        found
    }

    /// Returns whether a log that ends at `end` may have a part of a transaction, or lack one.
    pub fn may_split(&self, end: Offset) -> bool {
        self.is_guessed || self.first_unknown.is_some_and(|first| first < end)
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
        let in_time = if commits.iter().all(|(_, commit)| commit.transaction.is_some()) {
            commits.sort_by_key(|(_, commit)| (commit.transaction, !commit.is_late));
            first_late(commits)
        } else {
            commits.sort_by_key(|(_, commit)| commit.time);
            in_doubt(commits).into_iter().flatten().for_each(|place| partitions[place].is_guessed = true);
            guess_in_time(commits)
        };
        for (place, commit) in &commits[in_time..] {
            partitions[*place].open.add(commit.producer, commit.first);
        }
    }
}

fn first_late(commits: &[(usize, Commit)]) -> usize {
    commits.iter().take_while(|(_, commit)| !commit.is_late).count()
}

/// Returns the partitions of a producer's first late marker and of the one before, if both may end one transaction.
fn in_doubt(commits: &[(usize, Commit)]) -> Option<[usize; 2]> {
    let late = first_late(commits);
    let (before, after) = (commits.get(late.checked_sub(1)?)?, commits.get(late)?);
    (before.0 != after.0 && before.1.epoch == after.1.epoch).then_some([before.0, after.0])
}

/// Returns how many of a producer's `commits`, which are sorted by time and name their partitions, precede the
/// transaction with the first late marker. That transaction begins after the longest pause at which it can begin.
fn guess_in_time(commits: &[(usize, Commit)]) -> usize {
    let late = first_late(commits);
    if late == commits.len() {
        return late;
    }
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
    /// its marker with the milliseconds after the time. Each `'` raises the epoch, and `#2` is a base timestamp.
    fn log(text: &str) -> impl Iterator<Item = BatchHeader> {
        (0..).zip(text.split(' ')).map(|(offset, word)| {
            let (word, base) = word.split_once('#').unwrap_or((word, ""));
            let (letter, epoch) = (word.as_bytes()[0], word.matches('\'').count() as i16);
            let mut builder = BatchBuilder::new(Compression::None);
            builder.producer(ProducerId(letter.to_ascii_lowercase().into()), ProducerEpoch(epoch), 0);
            builder.transactional(true).control(letter.is_ascii_uppercase());
            let ms: i64 = word[1..].trim_matches('\'').parse().unwrap_or(0);
            builder.append(Timestamp(UNTIL + ms), None, None, &[]);
            let header = BatchHeader::decode(builder.build().first_chunk().unwrap());
            let base_timestamp = base.parse().map_or(header.base_timestamp, Timestamp);
            BatchHeader { base_offset: Offset(offset), base_timestamp, ..header }
        })
    }

    /// Returns the offsets of the batches that are left out of each of `logs`, and whether that is a guess.
    fn left_out(logs: [&str; 2]) -> ([Vec<i64>; 2], bool) {
        let mut found = logs.map(|text| PartitionTransactions::read(log(text), Offset(0), Timestamp(UNTIL)));
        match_commits(found.iter_mut().collect());
        let offsets = [0, 1].map(|index| {
            let open = log(logs[index]).filter(|one| !one.attributes.is_control() && found[index].open.has(one));
            open.map(|header| header.base_offset.0).collect()
        });
        (offsets, found.iter().any(|one| one.may_split(Offset(9))))
    }

    #[test]
    fn a_transaction_is_left_out_of_all_its_partitions_or_of_none() {
        for (case, logs, expected) in [
            ("a marker is delayed", ["a A-19#1 a A-10#2", "a A-19#1 a A290#2"], [&[2][..], &[2]]),
            ("it is delayed for long", ["a A-9000#1", "a b B5000#1 A9000#1"], [&[0], &[0, 1]]),
            ("the one before is in another partition", ["a A-10#1", "a A1#2"], [&[], &[0]]),
            ("each has its own epoch", ["a A'-9001 a' A''-9000", "a A'-9001 a' A''9000"], [&[2], &[2]]),
            ("a new leader has a slow clock", ["b B5#1 a A-3#2", "a A-4#2"], [&[0, 2], &[0]]),
        ] {
            assert_eq!(left_out(logs), (expected.map(<[i64]>::to_vec), false), "{case}");
        }
    }

    #[test]
    fn markers_with_nothing_in_common_are_matched_by_their_times_and_a_doubt_is_known() {
        for (case, logs, expected, is_guess) in [
            ("open for long", ["a A-9000 a b B-5 A9000", "a A-9001 a A9001"], [&[2][..], &[2]], false),
            ("its markers straddle the time", ["a A-100 a A-1", "a A-99 a A1"], [&[2], &[2]], true),
            ("the next one has fewer partitions", ["a A-51 a A50", "a A-50"], [&[2], &[]], true),
            ("the one before is in another partition", ["a A-5000", "a A5000"], [&[], &[0]], true),
            ("it may be the same one", ["a A-10", "a A1"], [&[0], &[0]], true),
            ("the one before has another epoch", ["a A-10", "a' A1'"], [&[], &[0]], false),
        ] {
            assert_eq!(left_out(logs), (expected.map(<[i64]>::to_vec), is_guess), "{case}");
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
