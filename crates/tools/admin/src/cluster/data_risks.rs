//! The findings about data that nodes report: a wrong clock, lost or damaged records, and lost changes of the metadata.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use client::{BrokerId, NodeStatus, RecordLoss, RecordLossKind, Topic};

use super::finding::Finding;
use super::finding::FindingSubject::{Cluster, Node};
use crate::escape::on_one_line;
use crate::formatting::{duration, plural};

/// The largest number of losses of one kind on one node that get a finding each.
const LISTED_MAX: usize = 10;

/// Returns the findings in the status of a node.
pub fn findings(status: &NodeStatus) -> Vec<Finding> {
    let mut losses: Vec<&RecordLoss> =
        status.losses.iter().filter(|loss| loss.kind != RecordLossKind::Accepted).collect();
    losses.sort_by_key(|loss| loss.kind);
    let of_kind = |same: &[&RecordLoss]| {
        let mut found: Vec<_> = same.iter().take(LISTED_MAX).map(|loss| of_loss(status.node, loss)).collect();
        if let Some(last) = found.last_mut().filter(|_| same.len() > LISTED_MAX) {
            let more = plural((same.len() - LISTED_MAX) as u64, "further partition");
            last.remedy += &format!(". The same holds for {more}, which the log of the node names");
        }
        found
    };
    let of_node =
        of_clock(status).into_iter().chain(of_denied_checks(status)).chain(of_tiering(status)).chain(of_damage(status));
    of_node.chain(of_unchecked_logs(status)).chain(losses.chunk_by(|a, b| a.kind == b.kind).flat_map(of_kind)).collect()
}

/// Removes the leader of each partition that waits for its log on the node of `status`. Other nodes still name it.
pub fn clear_waiting_leaders(status: &NodeStatus, topics: &mut [Topic]) {
    let missing = status.losses.iter().filter(|loss| loss.kind == RecordLossKind::Missing);
    let waiting: HashSet<_> = missing.map(|loss| (&*loss.partition.topic, loss.partition.partition)).collect();
    for Topic { name, partitions, .. } in topics {
        let led = partitions.iter_mut().filter(|partition| partition.leader == status.node);
        led.filter(|one| waiting.contains(&(&**name, one.index))).for_each(|one| one.leader = BrokerId::NONE);
    }
}

/// Returns a finding for each queue whose jobs have run out of deliveries without a dead letter.
pub fn of_dropped_jobs<'s>(statuses: impl Iterator<Item = &'s NodeStatus>) -> Vec<Finding> {
    let mut counts: BTreeMap<Option<&str>, u64> = BTreeMap::new();
    for drops in statuses.flat_map(|status| &status.dropped_jobs) {
        *counts.entry(drops.queue.as_deref()).or_default() += drops.count;
    }

    let remedy = "they stay in their topic, and `ottla group reset` delivers them again with all later ones. Give the \
                  queue a dead-letter topic (errors.deadletterqueue.topic.name), which ends this finding, as an hour \
                  without such a job does";
    let finding = |(queue, count): (Option<&str>, u64)| {
        let queue = queue.map_or_else(|| "a queue".to_owned(), |name| format!("the queue `{}`", on_one_line(name)));
        let text = format!("{queue} has dropped {} after the last delivery", plural(count, "failed job"));
        Finding::warning(Cluster, text, remedy)
    };
    counts.into_iter().map(finding).collect()
}

/// Returns a finding if a node reports that the cluster metadata has lost changes.
pub fn of_rollback(status: &NodeStatus) -> Option<Finding> {
    let text = "the cluster's metadata has lost changes, as after a restore from a backup. So nothing expires, no \
                topic is created, and moved partitions and earlier transactions wait";
    let remedy = "repeat the lost changes of configs, users and ACLs, which `ottla events` lists, and adopt the logs \
                  that `ottla topic list --strays` shows. Then run `ottla config alter --broker-defaults --unset \
                  ottla.metadata.rolled.back.ms`. Partitions that wait only for a replica without a log get their \
                  leaders by that";
    status.is_metadata_rolled_back.then(|| Finding::warning(Cluster, text, remedy))
}

/// Returns a note if the node has set aside records of which it can't know whether they were acknowledged. That is
/// usual after a crash. But replicas that return from snapshots can leave the same files as replicas that have crashed.
pub fn unknown_loss(status: &NodeStatus) -> Option<String> {
    let is_known = status.losses.iter().any(|loss| loss.kind == RecordLossKind::Truncated);
    (status.quarantines > 0 && !is_known).then(|| {
        format!(
            "since its start, node {} has moved records that a leader lacks to `quarantine/`, and whether they were \
             acknowledged is unknown. After a crash, producers were still sending them. After a repair, they may be \
             the damaged copy. If other nodes were put back to snapshots, read them with `ottla log dump`, and \
             produce again what is missing",
            status.node
        )
    })
}

fn of_unchecked_logs(status: &NodeStatus) -> Option<Finding> {
    let (id, count) = (status.node, status.unchecked_logs);
    let text = format!("node {id} has yet to check {} for damage", plural(count as u64, "log"));
    let remedy = "wait; it has met damage. ottla.scrub.interval.ms must not be 0";
    (count > 0).then(|| Finding::warning(Node(id), text, remedy))
}

fn of_damage(status: &NodeStatus) -> Option<Finding> {
    let (id, count) = (status.node, status.damaged_segments);
    let text = format!("node {id} has {}", plural(count as u64, "damaged segment"));
    let remedy = "its log names the files, and it repairs them from an intact replica. Without one, consumers and \
                  followers stop at the damage; `ottla topic salvage TOPIC --dry-run` shows what is lost. \
                  Nothing is repaired while ottla.scrub.interval.ms is 0";
    (count > 0).then(|| Finding::warning(Node(id), text, remedy))
}

fn of_tiering(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let remedy =
        "see `ottla tier status`; docs/reference/tiered-storage.md has the effect and the remedy of each fault";
    status.tiering_problems.iter().map(move |problem| {
        Finding::warning(Node(status.node), format!("tiered storage on node {}: {problem}", status.node), remedy)
    })
}

fn of_denied_checks(status: &NodeStatus) -> Option<Finding> {
    let (id, count) = (status.node, status.denied_transaction_checks);
    let text = format!(
        "transactions wait in {}, because the leader denies node {id} the check for hanging transactions",
        plural(count as u64, "partition")
    );
    let remedy = format!("give the nodes' user Read on the topics that the log of node {id} names");
    (count > 0).then(|| Finding::outage(Node(id), text, remedy))
}

fn of_clock(status: &NodeStatus) -> Option<Finding> {
    const EFFECT: &str = "so nothing expires on that node by its age";
    // Rounded to minutes, so that the text stays the same while the nodes compare their clocks again and again.
    let length = |ms: i64| duration(Duration::from_secs(ms.unsigned_abs().saturating_add(30_000) / 60_000 * 60));
    let id = status.node;
    let (text, remedy) = match (status.clock_jump_ms, status.clock_ahead_ms) {
        (0, 0) => return None,
        (0, ahead) => {
            let (by, direction) = (length(ahead), if ahead > 0 { "ahead of" } else { "behind" });
            let text = format!("the clock of node {id} is {by} {direction} those of the other nodes, {EFFECT}");
            (text, "correct the clock that is wrong")
        }
        (jump, _) => {
            let (by, direction) = (length(jump), if jump > 0 { "ahead" } else { "back" });
            let text = format!("the clock of node {id} has jumped {by} {direction}, {EFFECT}");
            (text, "correct the clock if it is wrong; the node trusts it after an hour, unless other nodes disagree")
        }
    };
    Some(Finding::warning(Node(id), text, remedy))
}

fn of_loss(id: BrokerId, loss: &RecordLoss) -> Finding {
    let RecordLoss { partition, end, note_path, .. } = loss;
    match loss.kind {
        RecordLossKind::Missing => Finding::outage(
            Node(id),
            format!("{partition} waits, because node {id} has lost the log of its only replica"),
            format!(
                "adopt the log if `ottla topic list --strays` shows it on another node. Otherwise \
                 stop the node and put the directory back, or continue at offset {end} without the records with `ottla \
                 cluster elect --topic {}`; new records may then get offsets that consumers have passed",
                partition.topic
            ),
        ),
        RecordLossKind::Truncated => Finding::warning(
            Node(id),
            format!("the leader of {partition} lacks records below offset {end} that may have been acknowledged"),
            format!(
                "node {id} has them in {}; read them with `ottla log dump`, produce again what is missing, and remove \
                 that directory. They may also be records that producers were still sending when the nodes crashed",
                note_path.rsplit_once('/').map_or("", |(dir, _)| dir)
            ),
        ),
        RecordLossKind::RolledBack if note_path.is_empty() => Finding::warning(
            Node(id),
            format!("{partition} has lost records from offset {end} on that a group had read, as in a power failure"),
            format!(
                "the groups continue at that offset, and the log of node {id} names them. Produce again what is \
                 missing; `--durable` prevents such a loss. This finding ends after an hour. A restart of the node \
                 repeats it while such a group has not committed again, or been reset or deleted"
            ),
        ),
        RecordLossKind::RolledBack => Finding::warning(
            Node(id),
            format!(
                "{partition} may have lost records from offset {end} on, because node {id} has an older disk state, \
                 a copy that was made without a clean shutdown, or a disk that has lost the end of the log"
            ),
            format!(
                "reset the groups that have read beyond that offset, and remove the file {note_path} on that node; \
                 `find {} -name '*.outdated' -delete` removes all such files",
                note_path.rsplitn(3, '/').last().unwrap_or_default()
            ),
        ),
        _ => Finding::warning(
            Node(id),
            format!("{partition} has lost its records below offset {end}, because its log was missing on node {id}"),
            format!(
                "if they are needed, get them with `ottla restore DIR --topic {} --to NAME --with-expired`; then remove \
                 the file {note_path} on that node",
                partition.topic
            ),
        ),
    }
}
