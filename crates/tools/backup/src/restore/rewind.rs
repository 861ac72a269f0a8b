//! Sets a backup back to a time: the records up to that time, and everything else from the last run before it.

use std::collections::HashSet;

use client::{CutChoice, CutCounts};
use record::{BatchHeader, Offset, PartitionIndex, Timestamp, TopicId};

use super::options::RestoreOptions;
use super::partition_end::{EndSearch, PartitionEnd};
use super::transactions::{PartitionTransactions, match_commits};
use crate::copy::TRANSACTION_TIMEOUT;
use crate::cut::decisions::held_offsets;
use crate::error::BackupError;
use crate::manifest::{CopyState, DataFile, GroupOffset, Manifest, PartitionCopy, TopicCopy};
use crate::part::Part;
use crate::repository::Repository;

/// The run from which a restore up to a time takes the offsets, configs, settings, users and ACLs.
#[derive(Debug)]
pub struct Rewind {
    /// The time up to which records are restored.
    pub until: Timestamp,
    /// The end of partitions whose timestamps are out of order.
    pub choice: Option<CutChoice>,
    /// `false` if the backup has no run before `until`. The state is then that of its oldest run, and groups begin at
    /// the log start offsets.
    pub is_run_before: bool,
    /// The manifest of the run.
    pub state: Manifest,
    /// The number of the run after that of `state`. In a bucket, an interrupted run uses up its number.
    next_run: Option<u32>,
    /// The copies after the first run that began later than `until`; empty if that is the latest run.
    next_topics: Vec<TopicCopy>,
    /// The topics that are compacted in the latest run that has read them.
    compacted: HashSet<TopicId>,
}

/// The records of the restored files that were not committed at the time of a [`Rewind`].
#[derive(Clone, Copy, Debug, Default)]
pub struct CutOff {
    pub records: u64,
    pub bytes: u64,
    /// The records in which the ends differ from the time; `None` if no batch is later than the time.
    pub counts: Option<CutCounts>,
}

impl Rewind {
    /// Reads the state of the last run of `manifest` before `until`.
    pub(super) fn read(
        repository: &Repository,
        manifest: &Manifest,
        until: Timestamp,
        choice: Option<CutChoice>,
    ) -> Result<Rewind, BackupError> {
        let runs = [&manifest.earlier_runs[..], &[manifest.latest_run()]].concat();
        let before = manifest.last_run_before(until);
        let run = before.as_ref().unwrap_or(&runs[0]).run;
        let state = if run == manifest.run { manifest.clone() } else { repository.read_run(run)? };
        // Without that state the plan only warns of more.
        let next = runs.iter().find(|next| next.time > until).and_then(|next| repository.read_run(next.run).ok());
        let next_topics = next.map(|next| next.topics).unwrap_or_default();
        let compacted = manifest.topics.iter().filter(|copy| copy.is_compacted()).map(|copy| copy.id).collect();
        let known_runs = runs.iter().map(|one| one.run).chain(manifest.topics.iter().map(|copy| copy.first_run));
        let next_run = known_runs.filter(|later| *later > run).min();
        Ok(Rewind { until, choice, is_run_before: before.is_some(), state, next_run, next_topics, compacted })
    }

    /// Fails if `manifest` lacks the copy that a restored topic had at the time. A later copy would lack what was
    /// compacted or lost in between, so a restore takes one only by its label.
    pub(super) fn check_copies(&self, manifest: &Manifest, options: &RestoreOptions) -> Result<(), BackupError> {
        let is_restored = |old: &&TopicCopy| match &options.topics[..] {
            _ if !options.has(Part::Topics) => false,
            // A topic whose copies were all pruned is left out, as in any restore. The schemas are not set back.
            [] => {
                let has_later = manifest.topics.iter().any(|copy| copy.id == old.id && copy.first_run >= old.first_run);
                has_later && manifest.schema_topic.as_ref() != Some(&old.name)
            }
            names => names.contains(&old.name),
        };
        let is_gone = |old: &&TopicCopy| {
            // Without the runs, nothing tells whether the copy had replaced an earlier one by the time.
            let may_be_later = !self.is_run_before && old.is_compacted() && old.first_run > 1;
            may_be_later || !manifest.topics.iter().any(|copy| (copy.id, copy.first_run) == (old.id, old.first_run))
        };
        let is_new = |next: &&TopicCopy| {
            Some(next.first_run) == self.next_run && self.state.current().all(|old| old.name != next.name)
        };
        let of_the_time = self.state.current().chain(self.next_topics.iter().filter(is_new));
        of_the_time.filter(is_gone).find(is_restored).map_or(Ok(()), |old| Err(BackupError::CopyGone(old.name.clone())))
    }

    /// Returns `manifest` with the topics, offsets and configs of the run. [`Rewind::cut`] shortens the records.
    pub(super) fn apply(&self, manifest: &Manifest, options: &RestoreOptions) -> Manifest {
        let mut topics = manifest.topics.clone();
        let was_deleted: HashSet<TopicId> =
            self.state.topics.iter().filter(|old| old.state == CopyState::Deleted).map(|old| old.id).collect();
        for copy in topics.iter_mut().filter(|copy| !was_deleted.contains(&copy.id)) {
            copy.state = CopyState::Replaced;
        }
        let (mut names, mut left_out) = (HashSet::new(), self.state.left_out.clone());
        for old in self.state.current() {
            names.insert(old.name.clone());
            // Records from after the run need the schemas from after the run.
            let needs_later = options.topics.is_empty() && manifest.schema_topic.as_ref() == Some(&old.name);
            let has_successor = |copy: &TopicCopy| {
                manifest.topics.iter().any(|later| later.id == copy.id && later.first_run > copy.first_run)
            };
            // The copies of a topic are sorted from the oldest to the newest.
            let mut copies = topics.iter_mut().filter(|copy| copy.id == old.id && copy.first_run >= old.first_run);
            match copies.find(|copy| !(needs_later && self.is_superseded_early(copy) && has_successor(copy))) {
                Some(copy) => self.set_back(copy, old),
                None => left_out.push(old.name.clone()),
            }
        }
        for copy in topics.iter_mut().filter(|copy| copy.first_run > self.state.run) {
            // A topic that the next run found may have been created before the time.
            if self.is_run_before && Some(copy.first_run) == self.next_run && names.insert(copy.name.clone()) {
                copy.state = CopyState::Current;
            }
        }
        // These copies have offsets that were read after the time.
        let is_later = |copy: &TopicCopy| copy.state != CopyState::Current || self.old(copy).is_none();
        topics.iter_mut().filter(|copy| copy.time > self.until && is_later(copy)).for_each(rewind_groups);
        left_out.retain(|name| !topics.iter().any(|copy| copy.state == CopyState::Current && copy.name == *name));
        let (time, schema_topic) = (self.state.time.min(self.until), manifest.schema_topic.clone());
        let mut rewound = Manifest { time, topics, left_out, schema_topic, ..self.state.clone() };
        rewound.sort_topics();
        rewound
    }

    /// Gives `copy` the configs, offsets and log start offsets of `old`, its topic's state in the run.
    fn set_back(&self, copy: &mut TopicCopy, old: &TopicCopy) {
        let mut partitions = std::mem::take(&mut copy.partitions);
        partitions.resize(partitions.len().max(old.partitions.len()), PartitionCopy::default());
        for (index, partition) in partitions.iter_mut().enumerate() {
            partition.start = old.partitions.get(index).map_or(Offset(0), |old| old.start).min(partition.end);
        }
        let TopicCopy { first_run, time, is_superseded, mirror, .. } = *copy;
        let set_back = TopicCopy { partitions, first_run, time, is_superseded, mirror, ..old.clone() };
        let later = std::mem::replace(copy, set_back);
        add_later_groups(copy, later.latest_offsets());
        if !self.is_run_before {
            rewind_groups(copy);
        }
    }

    /// Returns the state of the topic of `copy` in the run; `None` if the run didn't know the topic.
    fn old(&self, copy: &TopicCopy) -> Option<&TopicCopy> {
        self.state.current().find(|old| old.id == copy.id)
    }

    /// Returns whether `copy` was begun after the time, so that it lacks what was compacted or lost in between.
    pub(super) fn is_later_copy(&self, copy: &TopicCopy) -> bool {
        let is_replaced = self.old(copy).is_some_and(|old| old.first_run < copy.first_run);
        is_replaced || !self.is_run_before && copy.is_compacted()
    }

    /// Returns whether `copy` ends before the time, because the next run found its topic compacted and began another.
    fn is_superseded_early(&self, copy: &TopicCopy) -> bool {
        copy.is_superseded && copy.time < self.until
    }

    /// Returns whether a compaction may have removed records of `copy`, which is not cut yet, between the run and their
    /// copy. Records from after the time may have replaced them.
    pub(super) fn is_compacted_since(&self, copy: &TopicCopy) -> bool {
        let has_gap = |(index, partition): (usize, &PartitionCopy)| {
            let floor = self.old(copy).and_then(|old| old.partitions.get(index)).map_or(partition.start, |old| old.end);
            let files = partition.files_from(floor);
            let offsets = files.first().map_or(0, |first| partition.end.0.abs_diff(first.start.min(floor).0));
            files.iter().map(|file| u64::from(file.records) + u64::from(file.markers)).sum::<u64>() < offsets
        };
        let is_read_later = copy.time > self.until && self.compacted.contains(&copy.id);
        self.is_superseded_early(copy) || is_read_later && copy.partitions.iter().enumerate().any(has_gap)
    }

    /// Returns whether the restore of `copy`, which is not cut yet, may reach a commit that was late for its run.
    pub(super) fn reaches_late_commit(&self, copy: &TopicCopy) -> bool {
        // All that the run has copied is restored, also of a transaction whose marker came after the time.
        let waited_until = self.state.latest_run().read_by.0.saturating_add(TRANSACTION_TIMEOUT.as_millis() as i64);
        let is_during_run = self.is_run_before && self.until.0 < waited_until;
        copy.time <= self.until && copy.has_late_commit()
            || is_during_run && self.old(copy).is_some_and(TopicCopy::has_late_commit)
    }

    /// Returns whether the topic of `copy`, which is cut, is known to have existed at the time.
    pub(super) fn has_existed(&self, copy: &TopicCopy) -> bool {
        copy.records() > 0 || self.old(copy).is_some()
    }

    /// Returns the transactions around the time, for each partition of each of `copies`.
    pub(super) fn transactions<'m>(
        &self,
        repository: &Repository,
        copies: impl Iterator<Item = &'m TopicCopy>,
    ) -> Vec<Vec<PartitionTransactions>> {
        let of_copy = |copy: &TopicCopy| {
            let read = |(index, partition): (PartitionIndex, &PartitionCopy)| {
                let (floor, markers_from) = (self.floor(copy, index), partition.markers_from.unwrap_or(partition.end));
                let files = partition.files_from(floor);
                let may_have_any = |file: &DataFile| file.markers > 0 || file.start.max(floor) < markers_from;
                let files = if files.iter().any(may_have_any) { files } else { &[] };
                let headers = files.iter().flat_map(|file| repository.headers(copy.id, index, file));
                PartitionTransactions::read(headers.skip_while(|one| one.base_offset < floor), markers_from, self.until)
            };
            (0..).map(PartitionIndex).zip(&copy.partitions).map(read).collect()
        };
        let mut all: Vec<Vec<_>> = copies.map(of_copy).collect();
        match_commits(all.iter_mut().flatten().collect());
        all
    }

    /// Returns the offset up to which the run had copied a partition. Those records were there before the time,
    /// whatever their timestamps say.
    fn floor(&self, copy: &TopicCopy, index: PartitionIndex) -> Offset {
        let had = self.old(copy).filter(|old| self.is_run_before && old.first_run == copy.first_run);
        had.and_then(|old| old.partitions.get(index.0 as usize)).map_or(Offset(0), |old| old.end)
    }

    /// Returns the offset after the last records from before the time that a partition of `copy` lacks. What later runs
    /// have missed was written after the time, unless it lay behind an open transaction.
    fn missed_end(&self, copy: &TopicCopy, index: PartitionIndex) -> Offset {
        let latest = &copy.partitions[index.0 as usize];
        let is_read =
            |next: &&TopicCopy| (next.id, next.first_run) == (copy.id, copy.first_run) && next.time > self.until;
        let next = self.next_topics.iter().find(is_read).and_then(|next| next.partitions.get(index.0 as usize));
        let Some(next) = next.filter(|next| next.end >= next.high_watermark) else { return latest.missed_end };
        let pruned_end = latest.files.first().map_or(next.end, |first| first.start.min(next.end));
        next.missed_end.max(pruned_end.min(latest.missed_end))
    }

    /// Ends each partition of `copy` at the time of `--until`. A batch with a later timestamp stays if the backup's
    /// run before that time, or `transactions`, show that the batch was already written.
    pub(super) fn cut(
        &self,
        repository: &Repository,
        copy: &mut TopicCopy,
        transactions: &[PartitionTransactions],
    ) -> Result<CutOff, BackupError> {
        let (old, mut cut_off) = (self.old(copy), CutOff::default());
        for (index, found) in (0..).map(PartitionIndex).zip(transactions) {
            let (floor, missed_end) = (self.floor(copy, index).max(found.committed_end), self.missed_end(copy, index));
            let (topic, partition) = (copy.id, &mut copy.partitions[index.0 as usize]);
            partition.missed_end = missed_end;
            let read = |file: &DataFile| repository.read_file(topic, index, file);
            let search = EndSearch { partition, floor, open: &found.open, until: self.until, choice: self.choice };
            if let Some(PartitionEnd { offset: end, counts }) = search.run(read)? {
                cut_off.counts.get_or_insert_default().add(counts);
                partition.files.retain(|file| file.start < end);
                (partition.start, partition.end, partition.high_watermark) = (partition.start.min(end), end, end);
            }
            let first_left_out = found.open.start().map_or(partition.end, |start| start.min(partition.end));
            let headers =
                partition.files_from(first_left_out).iter().flat_map(|file| repository.headers(topic, index, file));
            let is_left_out = |header: &BatchHeader| header.base_offset >= partition.end || found.open.has(header);
            for header in headers.filter(|header| !header.attributes.is_control() && is_left_out(header)) {
                cut_off.records += u64::from(header.record_count.unsigned_abs());
                cut_off.bytes += header.total_len() as u64;
            }
        }
        // Partitions that were added after the time would send keys elsewhere.
        let known = old.map_or(copy.partitions.len(), |old| old.partitions.len());
        while copy.partitions.len() > known && copy.partitions.pop_if(|last| last.files.is_empty()).is_some() {}
        let count = copy.partitions.len();
        let offsets = [Some(&mut copy.offsets), copy.held.as_mut().map(|held| &mut held.latest)];
        offsets.into_iter().flatten().for_each(|all| all.retain(|one| (one.partition.0 as usize) < count));
        copy.time = copy.time.min(self.until);
        Ok(cut_off)
    }
}

/// Gives `copy` the log start offsets for those of `later` that it lacks. Such a group may have begun before the time,
/// and would skip records without an offset.
fn add_later_groups(copy: &mut TopicCopy, later: &[GroupOffset]) {
    let starts: Vec<Offset> = copy.partitions.iter().map(|partition| partition.start).collect();
    let key = |one: &GroupOffset| (one.group.clone(), one.is_share, one.partition);
    for offsets in [Some(&mut copy.offsets), copy.held.as_mut().map(|held| &mut held.latest)].into_iter().flatten() {
        let known: HashSet<_> = offsets.iter().map(key).collect();
        offsets.extend(held_offsets(later, &[], &starts).into_iter().filter(|one| !known.contains(&key(one))));
    }
}

/// Sets all groups of `copy`, whose offsets were read after the time, to the log start offsets.
fn rewind_groups(copy: &mut TopicCopy) {
    copy.offsets = held_offsets(copy.latest_offsets(), &[], &copy.consistent_starts());
    copy.held = None;
}
