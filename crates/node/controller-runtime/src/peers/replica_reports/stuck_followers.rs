//! Finds followers that copy nothing although records wait for them, long before `replica.lag.time.max.ms` has passed.
//!
//! A follower may copy one partition only now and then while it catches up in others. So progress counts for a whole
//! log directory of a follower: one that gets on in any partition of this leader is not stuck.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use metadata::events::{Event, kind};
use record::{BrokerId, Offset, PartitionIndex, Uuid};
use replica_runtime::partition::Partition;
use tokio::time::sleep;

use super::alter_partition::IsrUpdateContext;

/// The time between two checks. Checks are counted instead of seconds, so a stall of this node counts as one.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The number of checks in a row without progress after which a follower is stuck, beyond the time for which its
/// fetch may wait for more records.
const CHECKS_MAX: u32 = 6;

/// A log directory of a follower's broker.
type FollowerDir = (BrokerId, Option<Uuid>);

/// The state of the replicas in sync that one [`FollowerDir`] has of this node's partitions.
#[derive(Default)]
struct DirProgress {
    /// The log end offsets that their fetches have shown.
    ends: HashMap<(Uuid, PartitionIndex), Offset>,
    /// The partitions in which they lack records.
    behind: Vec<Arc<Partition>>,
    /// The number of checks since they have had all records, or have got on.
    idle_checks: u32,
    /// The number of checks since they have got on.
    quiet_checks: u32,
}

impl DirProgress {
    /// Returns whether a replica has got on since `then`. A partition that has come or gone meanwhile shows nothing.
    fn has_got_on(&self, then: &DirProgress) -> bool {
        self.ends.iter().any(|(partition, end)| then.ends.get(partition).is_some_and(|before| before != end))
    }
}

/// Has stuck followers leave the ISRs, until the node stops.
pub async fn watch(led: IsrUpdateContext) {
    let checks_max = CHECKS_MAX.saturating_add(u32::try_from(led.max_wait.as_secs()).unwrap_or(u32::MAX));
    let mut before: HashMap<FollowerDir, DirProgress> = HashMap::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let partitions = led.all();
        let mut dirs = progress(&partitions, led.published.load().image());
        for (dir, now) in &mut dirs {
            let unchanged = before.get(dir).filter(|then| !now.has_got_on(then));
            now.quiet_checks = unchanged.map_or(0, |then| then.quiet_checks.saturating_add(1));
            now.idle_checks = unchanged.filter(|then| !then.behind.is_empty()).map_or(0, |then| then.idle_checks + 1);
        }
        let stuck = stuck(&dirs, checks_max);
        // Followers can't copy from a node whose own disk hangs, and must stay in sync to take over from it.
        if !stuck.is_empty() && !partitions.iter().any(|partition| partition.dir().hangs()) {
            stuck.into_iter().for_each(|dir| give_up_on(dir.0, &dirs[&dir], &led));
        }
        before = dirs;
    }
}

fn progress(led: &[Arc<Partition>], image: &Image) -> HashMap<FollowerDir, DirProgress> {
    let mut dirs: HashMap<FollowerDir, DirProgress> = HashMap::new();
    for partition in led {
        let known = image.topic_by_id(partition.topic_id()).and_then(|topic| topic.partition(partition.index()));
        // Loaded first, so that records which come during the check don't count as missing.
        let own_end = partition.reader().end().offset;
        for follower in partition.followers().into_iter().filter(|follower| follower.is_in_sync) {
            let (id, end) = (follower.follower, follower.end.unwrap_or_default());
            let dir = dirs.entry((id, known.and_then(|known| known.directory(id)))).or_default();
            dir.ends.extend(follower.end.map(|end| ((partition.topic_id(), partition.index()), end)));
            dir.behind.extend((end < own_end).then(|| Arc::clone(partition)));
        }
    }
    dirs
}

/// Returns the directories that are stuck. Returns none if several brokers lack records and no follower gets on,
/// because the cause is then more likely on this node.
fn stuck(dirs: &HashMap<FollowerDir, DirProgress>, checks_max: u32) -> Vec<FollowerDir> {
    let idle_for = |checks: u32| dirs.iter().filter(move |(_, of)| of.idle_checks >= checks).map(|(dir, _)| *dir);
    let brokers: HashSet<BrokerId> = idle_for(CHECKS_MAX / 2).map(|(broker, _)| broker).collect();
    let is_general = brokers.len() > 1 && dirs.values().all(|of| of.quiet_checks >= CHECKS_MAX / 2);
    if is_general { Vec::new() } else { idle_for(checks_max).collect() }
}

fn give_up_on(broker: BrokerId, dir: &DirProgress, led: &IsrUpdateContext) {
    let text = format!("node {broker} has copied nothing for {} s and leaves the in-sync replicas of", dir.idle_checks);
    let cause = format!("node {broker} stands still, or its disk does, or its link to this node is down");
    let (mut event, view) = (Event::new(kind::IN_SYNC, text, cause), led.published.load());
    for partition in dir.behind.iter().filter(|partition| partition.give_up_on(broker)) {
        if let Some(topic) = view.image().topic_by_id(partition.topic_id()) {
            event.add(&topic.name, Some(partition.index().0));
        }
    }
    if !event.topics.is_empty() {
        led.events.warn(event);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_comes_or_goes_is_no_progress() {
        let at = |ends: &[(u8, i64)]| {
            let ends = ends.iter().map(|&(topic, end)| ((Uuid([topic; 16]), PartitionIndex(0)), Offset(end)));
            DirProgress { ends: ends.collect(), ..DirProgress::default() }
        };
        let then = at(&[(1, 5), (2, 7)]);
        assert!(!at(&[(1, 5), (3, 9)]).has_got_on(&then));
        assert!(at(&[(1, 6), (3, 9)]).has_got_on(&then));
    }

    #[test]
    fn followers_are_stuck_unless_several_stand_still_and_none_gets_on() {
        let (busy, quiet, idle) = ((0, 0), (0, 9), (6, 6));
        for (checks, expected) in [
            (&[idle, busy][..], &[0][..]),
            (&[(5, 5), busy], &[]),
            (&[idle], &[0]),
            (&[idle, quiet], &[0]),
            (&[idle, (3, 3)], &[]),
            (&[idle, idle, quiet], &[]),
            (&[idle, idle, busy], &[0, 1]),
        ] {
            let dir = |(id, &(idle_checks, quiet_checks))| {
                ((BrokerId(id), None), DirProgress { idle_checks, quiet_checks, ..DirProgress::default() })
            };
            let found = stuck(&(0..).zip(checks).map(dir).collect(), CHECKS_MAX);
            let mut brokers: Vec<i32> = found.iter().map(|(broker, _)| broker.0).collect();
            brokers.sort_unstable();
            assert_eq!(brokers, expected, "{checks:?}");
        }
    }
}
