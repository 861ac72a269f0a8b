//! Decides when a cut of the source becomes a checkpoint, and what it then changes in this cluster.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use backup::GroupOffset;
use backup::cut::TopicCut;
use backup::cut::decisions::{has_reached, held_offsets};
use metadata::image::Links;
use record::{Offset, PartitionIndex, TopicId, Uuid};
use wire::messages::commit_link::{CheckpointEndsRecord, LinkRecord, LinkSettings, MirrorRecord, TopicNote};
use wire::messages::describe_links::{LinkStatus, MirrorPartition, MirrorStatus};
use wire::messages::sync_link::{LinkedGroup, LinkedOffset};

use super::topics::{is_in_first_run, is_repartition};

/// Some running mirrors, each with the time at which it was created or resumed.
pub type Runs = HashSet<(TopicId, i64)>;

/// The mirrors of a link at one moment, by the names of their topics.
pub struct Mirrors<'s> {
    running: HashMap<&'s str, &'s MirrorStatus>,
    /// The topics that hold up no checkpoint, because they have a stopped mirror or none.
    left_out: HashSet<&'s str>,
}

impl<'s> Mirrors<'s> {
    /// Sorts `mirrors`, and the topics that the link has `skipped`.
    pub fn new(mirrors: &'s [MirrorStatus], skipped: &'s [TopicNote]) -> Mirrors<'s> {
        let named = mirrors.iter().map(|status| (&*status.mirror.name, status));
        let (running, stopped): (HashMap<_, _>, _) = named.partition(|(_, status)| status.mirror.stop.is_none());
        Mirrors { running, left_out: stopped.into_keys().chain(skipped.iter().map(|note| &*note.topic)).collect() }
    }

    /// Returns the running mirror of a topic in a cut.
    pub fn of(&self, cut: &TopicCut) -> Option<&'s MirrorStatus> {
        self.running.get(&*cut.topic.name).copied().filter(|status| status.mirror.source_id == cut.topic.id)
    }

    /// Returns the running mirrors that `cut` includes.
    pub fn runs_in(&self, cut: &[TopicCut]) -> Runs {
        cut.iter()
            .filter_map(|topic| self.of(topic))
            .map(|of| (of.mirror.topic_id, of.mirror.running_since_ms))
            .collect()
    }

    /// Returns whether the mirrors have all records of `cut`, whose last read was `age_ms` before their state.
    pub fn have_reached(&self, cut: &[TopicCut], age_ms: i64) -> bool {
        cut.iter().all(|topic| {
            let Some(MirrorStatus { mirror, partitions }) = self.of(topic) else {
                return self.left_out.contains(&*topic.topic.name);
            };
            // The mirror has skipped records that this cut still needs.
            if is_repartition(&mirror.name) && !has_reached(&topic.starts, &mirror.begins) {
                return false;
            }
            // A cut from a log that has diverged has low ends too. Only a later fetch shows that the log is the same.
            let is_confirmed = partitions.iter().all(|one| (0..age_ms).contains(&one.confirmed_age_ms));
            let ends: Vec<Offset> = partitions.iter().map(|one| one.end).collect();
            is_confirmed && ends.len() >= topic.high_watermarks.len() && has_reached(&ends, &topic.high_watermarks)
        })
    }

    /// Returns the ends of `cut` that the leaders have not synced to disk. The cut is reached.
    pub fn unsynced_ends(&self, cut: &[TopicCut]) -> Vec<LinkedOffset> {
        let topics = cut.iter().filter_map(|topic| Some(self.of(topic)?.partitions.iter().zip(&topic.high_watermarks)));
        let unsynced = topics.flatten().filter(|(own, end)| own.end.0 - own.unsynced_offsets < end.0);
        unsynced.map(|(own, end)| offset_in(own, *end)).collect()
    }

    /// Returns the records that give the mirrors of a link the ends of `cut`, and that forget its deleted mirrors.
    pub fn changed_ends(&self, cut: &[TopicCut], links: &Links, link_id: Uuid) -> Vec<CheckpointEndsRecord> {
        let record = |topic_id, name: &Arc<str>, ends: &[Offset]| CheckpointEndsRecord {
            topic_id,
            link_id,
            name: Arc::clone(name),
            ends: ends.to_vec(),
        };
        let all = cut.iter().filter_map(|topic| Some((&self.of(topic)?.mirror, &topic.high_watermarks)));
        let changed = all.filter(|(mirror, ends)| links.checkpoint_ends(mirror.topic_id) != *ends);
        // A mirror that was deleted after the state of these mirrors was read is still a part of the checkpoint.
        let is_in_cut = |name: &str, id| self.running.get(name).is_some_and(|of| of.mirror.topic_id == id);
        let deleted = links.deleted_since_checkpoint(link_id).filter(|of| !is_in_cut(&of.name, of.topic_id));
        let removals = deleted.map(|of| record(of.topic_id, &of.name, &[]));
        changed.map(|(mirror, ends)| record(mirror.topic_id, &mirror.name, ends)).chain(removals).collect()
    }

    /// Returns the offsets of groups for `cut`. Until it `is_reached`, they are the starts of the mirrors, and only for
    /// groups without an offset: these would otherwise begin at the end after a failover.
    pub fn group_offsets(&self, cut: &[TopicCut], is_reached: bool) -> Vec<LinkedGroup> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (topic, status) in cut.iter().filter_map(|topic| Some((topic, self.of(topic)?))) {
            let (latest, mirror) = (topic.offsets.as_deref().unwrap_or_default(), &status.mirror);
            let starts: Vec<Offset> = status.partitions.iter().map(|one| one.start).collect();
            let offsets = if is_reached { latest.to_vec() } else { held_offsets(latest, &[], &starts) };
            for GroupOffset { group, is_share, partition: index, offset, metadata } in offsets {
                let at = index.0 as usize;
                let (Some(begin), Some(end)) = (mirror.begins.get(at), topic.high_watermarks.get(at)) else { continue };
                // A consumer with an offset outside the log would reset it, by default to the end.
                if offset.0 >= 0 {
                    let (offset, metadata) = (offset.min(*end).max(*begin), metadata.into());
                    let linked = LinkedOffset { topic_id: mirror.topic_id, index, offset, metadata };
                    groups.entry((group, is_share)).or_default().push(linked);
                }
            }
        }
        let only_missing = !is_reached;
        let linked =
            |((group, is_share), offsets)| LinkedGroup { group: Arc::from(group), is_share, only_missing, offsets };
        groups.into_iter().map(linked).collect()
    }

    /// Returns the log start offsets of new mirrors, whose first batches may have records that the source had deleted.
    pub fn first_starts(&self) -> Vec<LinkedOffset> {
        // In other mirrors the begins may have risen, and groups may still have offsets below them.
        let unmoved =
            self.running.values().filter(|of| is_in_first_run(&of.mirror) && !is_repartition(&of.mirror.name));
        let partitions = unmoved.flat_map(|of| of.partitions.iter().zip(&of.mirror.begins));
        partitions
            .filter(|(own, begin)| own.start < **begin && **begin <= own.end)
            .map(|(own, begin)| offset_in(own, *begin))
            .collect()
    }

    /// Returns the log start offsets that rise with `cut`, which is reached.
    pub fn rising_starts(&self, cut: &[TopicCut]) -> Vec<(&'s MirrorStatus, LinkedOffset)> {
        let mut rising = Vec::new();
        for (topic, status) in cut.iter().filter_map(|topic| Some((topic, self.of(topic)?))) {
            for ((start, begin), own) in topic.starts.iter().zip(&status.mirror.begins).zip(&status.partitions) {
                let offset = *start.max(begin).min(&own.end);
                rising.extend((offset > own.start).then(|| (status, offset_in(own, offset))));
            }
        }
        rising
    }

    /// Returns the mirrors of `cut`, each with whether it lacks the source's oldest records. A start falls if somebody
    /// puts files back, or if a crash of Kafka undoes DeleteRecords.
    pub fn shorter_than(&self, cut: &[TopicCut]) -> Vec<(&'s MirrorRecord, bool)> {
        let compare = |topic: &TopicCut| {
            let MirrorStatus { mirror, partitions } = self.of(topic)?;
            let mut starts = topic.starts.iter().zip(partitions);
            let is_shorter = starts.any(|(start, own)| chosen_begin(mirror, own.index).max(*start) < own.start);
            // Kafka Streams deletes only what it has processed.
            Some((mirror, is_shorter && !is_repartition(&mirror.name)))
        };
        cut.iter().filter_map(compare).collect()
    }

    /// Returns the groups that have yet to read records of `cut` which `--since` has left out.
    pub fn skipping_groups(&self, cut: &[TopicCut]) -> Vec<Arc<str>> {
        let mut groups = BTreeSet::new();
        for (topic, status) in cut.iter().filter_map(|topic| Some((topic, self.of(topic)?))) {
            for GroupOffset { group, partition, offset, .. } in topic.offsets.iter().flatten() {
                let start = topic.starts.get(partition.0 as usize).filter(|_| offset.0 >= 0);
                if start.is_some_and(|start| *start.max(offset) < chosen_begin(&status.mirror, *partition)) {
                    groups.insert(group.as_str());
                }
            }
        }
        groups.into_iter().map(Arc::from).collect()
    }
}

/// Raises the starts in the `cut` of a repartition topic to the begins of its `mirror`. The records in between were
/// deleted before the cut, also if a crash has brought them back, so it needs none of them.
pub fn skip_processed(cut: &mut TopicCut, mirror: &MirrorRecord) {
    if is_repartition(&mirror.name) {
        cut.starts.iter_mut().zip(&mirror.begins).for_each(|(start, begin)| *start = *begin.max(start));
    }
}

fn chosen_begin(mirror: &MirrorRecord, index: PartitionIndex) -> Offset {
    mirror.chosen_begins.get(index.0 as usize).copied().unwrap_or_default()
}

fn offset_in(partition: &MirrorPartition, offset: Offset) -> LinkedOffset {
    LinkedOffset { topic_id: partition.topic_id, index: partition.index, offset, ..Default::default() }
}

/// Returns the time between two checkpoints whose times the cluster metadata gets, in milliseconds.
pub fn stored_every_ms(settings: &LinkSettings) -> u64 {
    (12 * u64::from(settings.checkpoint_interval_ms.unsigned_abs())).min(60_000)
}

/// Returns whether the cluster metadata get the time of a checkpoint: it is due, or the first one of a mirror.
pub fn should_store_time(LinkStatus { link, mirrors, .. }: &LinkStatus, time_ms: i64) -> bool {
    let is_first = |since_ms| link.checkpoint_ms < since_ms && since_ms <= time_ms;
    time_ms.abs_diff(link.checkpoint_ms) >= stored_every_ms(&link.settings)
        || mirrors.iter().any(|one| is_first(one.mirror.running_since_ms))
}

/// Returns whether a checkpoint at `time_ms` is the first one after a break that is long beside the `retention` of
/// offsets.
pub fn follows_break(link: &LinkRecord, time_ms: i64, retention: Duration) -> bool {
    const BREAK_MAX: Duration = Duration::from_hours(1);
    let usual_ms = stored_every_ms(&link.settings) + u64::from(link.settings.checkpoint_interval_ms.unsigned_abs());
    Duration::from_millis(time_ms.abs_diff(link.checkpoint_ms).saturating_sub(usual_ms)) > BREAK_MAX.min(retention / 4)
}

/// Returns whether the time of a checkpoint would vouch for a `mirror` that it has not `included`. A cut that is read
/// while a resumption waits for its commit is later than the resumption, and still lacks the mirror.
pub fn only_seems_included(mirror: &MirrorRecord, included: &Runs, time_ms: i64) -> bool {
    let since_ms = mirror.running_since_ms;
    mirror.stop.is_none() && since_ms <= time_ms && !included.contains(&(mirror.topic_id, since_ms))
}

/// Returns `status` without its checkpoint times if a mirror has lost records, or if the metadata have no checkpoint.
pub fn without_lost_checkpoint(mut status: LinkStatus) -> LinkStatus {
    if status.link.checkpoint_ms < 0 || status.mirrors.iter().any(MirrorStatus::has_lost_records) {
        (status.link.checkpoint_ms, status.report.checkpoint_age_ms) = (-1, -1);
    }
    status
}

/// Returns the position of the waiting cut that is needed least, for at least three cuts with these `ages_ms`. The
/// others stay spread from the oldest to the newest. So a link reaches some however long it lags, and also if it can
/// never reach the older ones, as after the deletion of a topic.
pub fn least_needed(ages_ms: &[i64]) -> usize {
    let inner = (1..ages_ms.len() - 1).rev();
    inner.min_by_key(|at| ages_ms[at - 1] - ages_ms[at + 1]).expect("a cut lies between the oldest and the newest")
}

/// Returns whether no end and no group has moved between two cuts.
pub fn is_unchanged(earlier: &[TopicCut], later: &[TopicCut]) -> bool {
    let is_same = |(a, b): (&TopicCut, &TopicCut)| {
        a.topic.id == b.topic.id && a.high_watermarks == b.high_watermarks && a.offsets == b.offsets
    };
    earlier.len() == later.len() && earlier.iter().zip(later).all(is_same)
}

/// Moves the offsets of `groups` at or beyond the stored ends of their mirrors to where new records begin after
/// a failover. Returns whether one was beyond, which shows that this cluster has lost records since the checkpoint.
pub fn fit_to_ends(groups: &mut [LinkedGroup], links: &Links) -> bool {
    let mut has_lost = false;
    for one in groups.iter_mut().flat_map(|group| &mut group.offsets) {
        let end = links.mirror(one.topic_id).and_then(|mirror| mirror.ends.get(one.index.0 as usize));
        if let Some(end) = end.filter(|end| (0..=one.offset.0).contains(&end.0))
            && let Some(next) = links.offset_floor(one.topic_id, one.index)
        {
            has_lost |= ![*end, next].contains(&one.offset);
            one.offset = next;
        }
    }
    has_lost
}

/// Divides the offsets of `groups` into portions that take little more than `bytes_max` in a request.
pub fn in_portions(groups: Vec<LinkedGroup>, bytes_max: usize) -> Vec<Vec<LinkedGroup>> {
    const OFFSET_BYTES: usize = 48;
    let (mut portions, mut portion, mut bytes) = (Vec::new(), Vec::new(), 0);
    for mut part in groups {
        for offset in std::mem::take(&mut part.offsets) {
            bytes += OFFSET_BYTES + part.group.len() + offset.metadata.len();
            part.offsets.push(offset);
            if bytes >= bytes_max {
                portion.push(LinkedGroup { offsets: std::mem::take(&mut part.offsets), ..part.clone() });
                portions.push(std::mem::take(&mut portion));
                bytes = 0;
            }
        }
        portion.extend(Some(part).filter(|part| !part.offsets.is_empty()));
    }
    portions.extend(Some(portion).filter(|portion| !portion.is_empty()));
    portions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_vouches_for_a_resumed_mirror_only_if_it_has_that_run() {
        let resumed = MirrorRecord { running_since_ms: 20, ..Default::default() };
        let run = |since_ms| Runs::from([(resumed.topic_id, since_ms)]);
        let cases = [(Runs::new(), 19), (Runs::new(), 20), (run(10), 21), (run(20), 21)];
        assert_eq!(
            cases.map(|(runs, time_ms)| only_seems_included(&resumed, &runs, time_ms)),
            [false, true, true, false]
        );
    }

    #[test]
    fn a_link_that_lags_reaches_recent_cuts_behind_ones_that_it_can_never_reach() {
        const UNREACHABLE: i64 = 20;
        for lag in [3, 18, 100] {
            let (mut waiting, mut applied) = (Vec::new(), 0);
            for now in 0..UNREACHABLE + 10 * lag {
                waiting.push(now);
                if waiting.len() > 8 {
                    waiting.remove(least_needed(&Vec::from_iter(waiting.iter().map(|at| now - at))));
                }
                if let Some(reached) = waiting.iter().rposition(|at| (UNREACHABLE..=now - lag).contains(at)) {
                    applied = waiting.drain(..=reached).next_back().unwrap();
                }
                assert!(now < UNREACHABLE + 3 * lag || now - applied <= 2 * lag, "lag {lag}: {applied} at {now}");
            }
        }
    }

    #[test]
    fn portions_have_each_offset_once_and_no_empty_group() {
        let offset = LinkedOffset { metadata: "x".repeat(1000).into(), ..Default::default() };
        let groups =
            [3, 0, 1, 1].map(|count| LinkedGroup { offsets: vec![offset.clone(); count], ..Default::default() });
        let sizes = |portion: &Vec<LinkedGroup>| portion.iter().map(|part| part.offsets.len()).collect::<Vec<_>>();
        assert_eq!(Vec::from_iter(in_portions(groups.into(), 2000).iter().map(sizes)), [vec![2], vec![1, 1], vec![1]]);
    }
}
