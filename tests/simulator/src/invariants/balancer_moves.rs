//! The rules of the balancer, for a cluster in which nobody else reassigns partitions.

use std::collections::BTreeSet;

use metadata::balance::MoveReason;
use metadata::balance::marks::{BalancerMarks, MarkedMove};
use metadata::{Image, Partition};
use record::BrokerId;

use super::committed_records::describe;
use super::violation::Violation;

/// The topic that only a drain may move.
pub(crate) const EXCLUDED_TOPIC: &str = "d.compacted";
/// The node whose disk reaches the limit for moves with [`SMALL_DISK_REPLICAS`] replicas. No other node reports a disk.
pub(crate) const SMALL_DISK_NODE: BrokerId = BrokerId(77);
/// The number of replicas that [`SMALL_DISK_NODE`] may have, together with those that are being added.
pub(crate) const SMALL_DISK_REPLICAS: usize = 2;
/// The number of replicas that a node may get at a time.
const MOVES_PER_NODE: usize = 2;

/// Checks the changes of replicas from the metadata `before` to `image`.
pub(crate) fn check(before: &Image, image: &Image) -> Result<(), Violation> {
    let marks = BalancerMarks::read(image);
    // The moves alone would not show this fault, because the cluster is even when its nodes restart.
    let is_explained = |id: &&BrokerId| before.broker(**id).is_none() || marks.draining.contains(*id);
    if let Some(id) = marks.due.difference(&BalancerMarks::read(before).due).find(|id| !is_explained(id)) {
        return Err(Violation(format!("node {id} has made a balance due, although it is neither new nor drained")));
    }
    if replicas_on(image, SMALL_DISK_NODE) > SMALL_DISK_REPLICAS {
        return Err(Violation(format!("moves fill the disk of node {SMALL_DISK_NODE} beyond the limit")));
    }
    let mut targets = Vec::new();
    for topic in image.topics().iter() {
        for (index, partition) in topic.partitions() {
            let Some(earlier) = before.topic_by_id(topic.id).and_then(|topic| topic.partition(index)) else { continue };
            let broken = |rule| Violation(format!("a move of {}-{index} {rule}: {}", topic.name, describe(partition)));
            if factor(partition) != factor(earlier) {
                return Err(broken("changes the number of replicas"));
            }
            if !partition.is_reassigning() {
                continue;
            }
            let marked = marks.moves.get(&(topic.id, index)).ok_or_else(|| broken("has no mark"))?;
            if partition.adding_replicas() != [marked.to] || partition.removing_replicas() != [marked.from] {
                return Err(broken("does not replace the one replica in its mark"));
            }
            targets.push(marked.to);
            if targets.iter().filter(|id| **id == marked.to).count() > MOVES_PER_NODE {
                return Err(broken("is one too many for its target"));
            }
            if !earlier.is_reassigning() {
                check_beginning(&topic.name, [earlier, partition], marked, [before, image], &marks).map_err(broken)?;
            }
        }
    }
    Ok(())
}

/// Returns the number of replicas that `broker` has or is getting.
pub(crate) fn replicas_on(image: &Image, broker: BrokerId) -> usize {
    let partitions = image.topics().iter().flat_map(|topic| &topic.partitions);
    partitions.filter(|partition| partition.replicas.contains(&broker)).count()
}

fn factor(partition: &Partition) -> usize {
    partition.replicas.len() - partition.adding_replicas().len()
}

/// Checks a move that has begun between two `images`, which have the two `states` of its partition. Other decisions may
/// lie between the images, so a condition holds if either of them meets it. The error is the broken rule.
fn check_beginning(
    topic: &str,
    states: [&Partition; 2],
    marked: &MarkedMove,
    images: [&Image; 2],
    marks: &BalancerMarks,
) -> Result<(), &'static str> {
    let is_active = |id: BrokerId| images.iter().any(|image| image.broker(id).is_some_and(|broker| broker.is_active()));
    let is_in_sync = |id: &BrokerId| states.iter().any(|state| state.isr.contains(id));
    let racks_without = |gone: BrokerId| {
        let staying = states[1].replicas.iter().filter(|id| **id != gone).filter_map(|id| images[1].broker(*id));
        staying.map(|broker| &broker.rack).collect::<BTreeSet<_>>().len()
    };
    let mut brokers = images[1].brokers().map(|broker| broker.id);
    match marked.reason {
        _ if !is_active(marked.to) || marks.draining.contains(&marked.to) => Err("has a target that takes no replicas"),
        MoveReason::Drain if marks.draining.contains(&marked.from) => Ok(()),
        MoveReason::Drain => Err("empties a node that nobody drains"),
        _ if topic == EXCLUDED_TOPIC => Err("is of an excluded topic"),
        _ if racks_without(marked.from) < racks_without(marked.to) => Err("uses fewer racks"),
        _ if !states[0].replicas.iter().all(is_in_sync) => Err("begins while a replica is not in sync"),
        _ if !brokers.all(|id| is_active(id) || marks.draining.contains(&id)) => Err("begins while a node is down"),
        _ => Ok(()),
    }
}
