//! Finds followers that copy nothing although records wait for them, long before `replica.lag.time.max.ms` has passed.
//!
//! A follower may copy one partition only now and then while it catches up in others. So progress counts for a whole
//! log directory of a follower: one that gets on in any partition of this leader is not stuck.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use partitions::partition::Partition;
use record::{BrokerId, Uuid};
use tokio::time::sleep;

use super::alter_partition::IsrUpdateContext;

/// The time between two checks. Checks are counted instead of seconds, so a stall of this node counts as one.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The number of checks in a row without progress after which a follower is stuck.
const CHECKS_MAX: u32 = 6;

/// A log directory of a follower's broker.
type FollowerDir = (BrokerId, Option<Uuid>);

/// The state of the replicas in sync that one [`FollowerDir`] has of this node's partitions.
#[derive(Default)]
struct DirProgress {
    /// The sum of their log end offsets, which changes whenever one of them gets on.
    ends: i64,
    /// The partitions in which they lack records.
    behind: Vec<Arc<Partition>>,
    /// The number of checks since they have had all records, or have got on.
    idle_checks: u32,
}

/// Has stuck followers leave the in-sync sets, until the node stops.
pub async fn watch(led: IsrUpdateContext) {
    let mut before: HashMap<FollowerDir, DirProgress> = HashMap::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let partitions = led.all();
        let mut dirs = progress(&partitions, led.published.load().image());
        for (dir, now) in &mut dirs {
            let unchanged = before.get(dir).filter(|then| then.ends == now.ends && !then.behind.is_empty());
            now.idle_checks = unchanged.map_or(0, |then| then.idle_checks + 1);
        }
        let stuck = stuck(&dirs);
        // Followers can't copy from a node whose own disk hangs, and must stay in sync to take over from it.
        if !stuck.is_empty() && !partitions.iter().any(|partition| partition.dir().hangs()) {
            stuck.into_iter().for_each(|dir| give_up_on(dir.0, &dirs[&dir].behind));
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
            dir.ends = dir.ends.wrapping_add(end.0);
            dir.behind.extend((end < own_end).then(|| Arc::clone(partition)));
        }
    }
    dirs
}

/// Returns the directories that are stuck. Returns none if several brokers follow and none of them gets on, because the
/// cause is then more likely on this node.
fn stuck(dirs: &HashMap<FollowerDir, DirProgress>) -> Vec<FollowerDir> {
    let idle_for = |checks: u32| dirs.iter().filter(move |(_, of)| of.idle_checks >= checks).map(|(dir, _)| *dir);
    let brokers: HashSet<BrokerId> = dirs.keys().map(|(broker, _)| *broker).collect();
    let is_general = brokers.len() > 1 && idle_for(CHECKS_MAX / 2).count() == dirs.len();
    if is_general { Vec::new() } else { idle_for(CHECKS_MAX).collect() }
}

fn give_up_on(broker: BrokerId, behind: &[Arc<Partition>]) {
    let partitions = behind.iter().filter(|partition| partition.give_up_on(broker)).count();
    if partitions > 0 {
        tracing::warn!(
            broker = broker.0,
            partitions,
            "a follower has copied nothing for {CHECKS_MAX} s and leaves the in-sync replicas; check its disk, and its \
             link to this node"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_stuck_only_beside_one_that_gets_on_or_alone() {
        for (idle_checks, expected) in
            [(&[6, 0][..], &[0][..]), (&[5, 0], &[]), (&[6], &[0]), (&[9, 9], &[]), (&[6, 3], &[])]
        {
            let dir = |(id, idle_checks): (i32, &u32)| {
                ((BrokerId(id), None), DirProgress { idle_checks: *idle_checks, ..DirProgress::default() })
            };
            let found = stuck(&(0..).zip(idle_checks).map(dir).collect());
            assert_eq!(found.iter().map(|(broker, _)| broker.0).collect::<Vec<_>>(), expected, "{idle_checks:?}");
        }
    }
}
