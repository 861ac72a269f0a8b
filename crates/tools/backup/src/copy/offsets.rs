//! Decides which offsets of groups the copies of a run get: those of the newest cut that the backup has reached.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use record::{Offset, Timestamp, TopicId};

use super::warning::CopyWarning;
use crate::cut::decisions::{has_reached, held_offsets};
use crate::manifest::{CopyState, GroupOffset, HeldOffsets, Manifest, TopicCopy};

/// A topic that the run has copied.
pub struct ReadTopic {
    /// The offsets of groups in the cut; `None` if the run leaves them out.
    pub offsets: Option<Vec<GroupOffset>>,
    /// `true` if the cluster has lost or replaced records, so that earlier offsets may mean other records now.
    pub is_truncated: bool,
}

/// The result of [`settle`].
pub struct Settlement {
    /// The time of the cut that this run has reached; `None` if it has reached none, or one of unknown age.
    pub consistent_as_of: Option<Timestamp>,
    pub warning: Option<CopyWarning>,
}

/// The offsets of one topic in the last cut that the backup has reached.
struct Checkpoint<'c> {
    /// The start time of the run that read the cut; `None` if there was none.
    time: Option<Timestamp>,
    starts: Vec<Offset>,
    offsets: &'c [GroupOffset],
}

/// Gives offsets to the copies in `manifest` that the run has `read`. `earlier` is the manifest before the run,
/// `high_watermarks` are those of the run's cut, and `failed` names the topics that could not be copied.
pub fn settle(
    manifest: &mut Manifest,
    earlier: &Manifest,
    read: &BTreeMap<TopicId, ReadTopic>,
    high_watermarks: &HashMap<TopicId, Vec<Offset>>,
    failed: BTreeSet<&str>,
) -> Settlement {
    let is_reached = |copy: &TopicCopy| high_watermarks.get(&copy.id).is_some_and(|of| has_reached(&ends(copy), of));
    let unreached: Vec<&TopicCopy> = manifest.current().filter(|copy| !is_reached(copy)).collect();
    let has_read_offsets = read.values().any(|topic| topic.offsets.is_some());
    let only_waits = failed.is_empty() && unreached.iter().all(|copy| read.contains_key(&copy.id));
    let behind: BTreeSet<&str> = unreached.iter().map(|copy| copy.name.as_str()).chain(failed).collect();
    let behind: Vec<String> = behind.into_iter().map(|name| format!("`{name}`")).collect();
    // Beside an application whose transactions are always open, no run reaches its own cut.
    let reaches_previous = earlier.is_cut_pending && has_reached_previous(manifest, earlier, read);
    manifest.is_cut_pending = !behind.is_empty() && only_waits && has_read_offsets;
    let before: HashMap<TopicId, &TopicCopy> = earlier.current().map(|copy| (copy.id, copy)).collect();
    for copy in manifest.topics.iter_mut().filter(|copy| copy.state == CopyState::Current) {
        let Some(topic) = read.get(&copy.id) else { continue };
        let before = before.get(&copy.id).copied();
        match (&topic.offsets, before) {
            (Some(latest), _) if behind.is_empty() => copy.offsets = existing(latest, copy),
            (Some(latest), _) => {
                let is_reached = |before: &TopicCopy| reaches_previous && before.time == earlier.time;
                let checkpoint = before.filter(|_| !topic.is_truncated).map(|of| Checkpoint::of(of, is_reached(of)));
                hold(copy, existing(latest, copy), checkpoint);
            }
            (None, Some(before)) => keep(copy, before),
            (None, None) => {}
        }
    }
    let is_held = has_read_offsets && manifest.current().any(|copy| read.contains_key(&copy.id) && copy.held.is_some());
    let previous = earlier.as_of().filter(|_| reaches_previous);
    Settlement {
        consistent_as_of: if behind.is_empty() { manifest.as_of() } else { previous },
        warning: is_held.then_some(CopyWarning::HeldOffsets(behind)),
    }
}

fn starts(copy: &TopicCopy) -> Vec<Offset> {
    copy.partitions.iter().map(|partition| partition.start).collect()
}

fn ends(copy: &TopicCopy) -> Vec<Offset> {
    copy.partitions.iter().map(|partition| partition.end).collect()
}

/// Returns whether `manifest` has all records below the high watermarks of the run that made `earlier`.
fn has_reached_previous(manifest: &Manifest, earlier: &Manifest, read: &BTreeMap<TopicId, ReadTopic>) -> bool {
    let now: HashMap<TopicId, &TopicCopy> = manifest.current().map(|copy| (copy.id, copy)).collect();
    let is_reached = |before: &TopicCopy| {
        let marks: Vec<Offset> = before.partitions.iter().map(|partition| partition.high_watermark).collect();
        has_reached(&ends(now.get(&before.id).unwrap_or(&before)), &marks)
    };
    !read.values().any(|topic| topic.is_truncated) && earlier.current().all(is_reached)
}

/// Returns those of `offsets` whose partitions `copy` has.
fn existing(offsets: &[GroupOffset], copy: &TopicCopy) -> Vec<GroupOffset> {
    offsets.iter().filter(|of_group| (of_group.partition.0 as usize) < copy.partitions.len()).cloned().collect()
}

impl<'c> Checkpoint<'c> {
    /// Returns the checkpoint of an earlier copy. `is_reached` says that its latest offsets have become consistent.
    fn of(copy: &'c TopicCopy, is_reached: bool) -> Checkpoint<'c> {
        match &copy.held {
            Some(held) if !is_reached => {
                Checkpoint { time: held.time, starts: copy.consistent_starts(), offsets: &copy.offsets }
            }
            _ => Checkpoint { time: Some(copy.time), starts: starts(copy), offsets: copy.latest_offsets() },
        }
    }
}

/// Gives `copy` the offsets of `checkpoint` in place of `latest`, or without a checkpoint the log start offsets.
fn hold(copy: &mut TopicCopy, latest: Vec<GroupOffset>, checkpoint: Option<Checkpoint<'_>>) {
    let Checkpoint { time, starts: mut held_starts, offsets } =
        checkpoint.unwrap_or_else(|| Checkpoint { time: None, starts: starts(copy), offsets: &[] });
    held_starts.extend(starts(copy).into_iter().skip(held_starts.len()));
    copy.offsets = held_offsets(&latest, offsets, &held_starts);
    // Groups that have not moved have nothing to hold.
    copy.held = (copy.offsets != latest).then_some(HeldOffsets { time, starts: held_starts, latest });
}

/// Gives `copy` the offsets of its earlier state `before`, in a run that has read none.
fn keep(copy: &mut TopicCopy, before: &TopicCopy) {
    copy.offsets = existing(&before.offsets, copy);
    let (time, latest) = (Checkpoint::of(before, false).time, existing(before.latest_offsets(), copy));
    copy.held = (!latest.is_empty()).then(|| HeldOffsets { time, starts: starts(copy), latest });
}
