//! The life of a partition on bad disks: damage, the faults of nodes, and recovery, several times over.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use broker::simulated::{SalvageOrder, SalvageOutcome};
use config::TopicConfig;
use host::Rng;
use record::{BrokerId, Offset};
use storage::CompactionSettings;
use wire::ErrorCode;

use super::cluster::{Check, Cluster, NODES};
use super::disk_faults::{self, SegmentFile};
use crate::client::any;
use crate::invariants::violation::Violation;
use crate::report::SimulationReport;

/// The number of times that a replica is damaged.
const ROUNDS: usize = 3;
/// The number of ticks before the first damage, and after each one, in which clients write and nodes fail.
const CHAOS: u64 = 40;
/// The number of ticks in which a cluster without further faults must heal.
const RECOVERY: u64 = 300;
/// The times in which the scrubber reads all segments: soon enough to be the first, or too seldom for a simulation.
const SCRUB_INTERVALS: [Duration; 2] = [Duration::from_secs(30), Duration::from_secs(14 * 24 * 60 * 60)];

/// Simulates one partition with damage.
pub(crate) fn simulate(seed: u64) -> Result<SimulationReport, Violation> {
    let (rng, compacts, scrubs) = (Rng::seeded(seed), seed % 3 == 1, seed.is_multiple_of(2));
    let settings = settings(compacts, &rng);
    let mut cluster = Cluster::new(rng, settings, SCRUB_INTERVALS[usize::from(!scrubs)]);
    let checked = run(&mut cluster, scrubs).and_then(|()| match seed % 3 {
        0 => lose_batch_everywhere(&mut cluster, scrubs),
        _ => Ok(()),
    });
    checked.map_err(|violation| cluster.explain(&violation))?;
    cluster.report.records = cluster.history.committed.0.unsigned_abs();
    Ok(cluster.report)
}

fn settings(compacts: bool, rng: &Rng) -> TopicConfig {
    let mut defaults = TopicConfig::default();
    (defaults.cleanup.deletes, defaults.cleanup.compacts) = (!compacts, compacts);
    TopicConfig {
        segment_bytes: 800,
        segment_index_bytes: 200,
        index_interval_bytes: [0, 200, 4096][rng.below(3) as usize],
        compaction: CompactionSettings { delete_retention_ms: 2_000, ..defaults.compaction },
        min_dirty_ratio: 0.0,
        min_insync_replicas: 2,
        retention_ms: -1,
        ..defaults
    }
}

fn run(cluster: &mut Cluster, scrubs: bool) -> Check {
    cluster.run(CHAOS)?;
    for _ in 0..ROUNDS {
        until(cluster, |cluster| NODES.iter().try_for_each(|id| check_in_sync(cluster, *id)))?;
        cluster.damage()?;
        (cluster.has_producers, cluster.has_node_faults) = (true, cluster.rng.below(4) > 0);
        cluster.run(CHAOS)?;
        heal(cluster, scrubs)?;
        cluster.has_producers = true;
        cluster.run(cluster.rng.below(CHAOS))?;
        if !scrubs && !has_intact_files(cluster)? {
            // Damage that no reader meets waits for the scrubber, and more would not leave an intact copy for sure.
            break;
        }
    }
    Ok(())
}

/// Ends the faults and the writes. Each replica must then serve all records, and where the scrubber has read all files,
/// they must be intact and equal.
fn heal(cluster: &mut Cluster, scrubs: bool) -> Check {
    (cluster.has_producers, cluster.has_node_faults) = (false, false);
    until(cluster, |cluster| {
        NODES.iter().try_for_each(|id| check_serves_all(cluster, *id))?;
        require(!scrubs || has_intact_files(cluster)?, "the files of the replicas stay damaged or different")
    })
}

/// Damages one batch in all replicas of a log that is not compacted, and lets the operator give it up.
fn lose_batch_everywhere(cluster: &mut Cluster, scrubs: bool) -> Check {
    heal(cluster, scrubs)?;
    if !has_intact_files(cluster)? {
        return Ok(());
    }
    let batches = segments(cluster, NODES[0])?.iter().flat_map(SegmentFile::batches).collect::<Vec<_>>();
    let (_, lost) = any(&cluster.rng, batches.into_iter()).expect("the producers have written");
    for id in NODES {
        cluster.leave_page_cache(id)?;
        let damaged = segments(cluster, id)?.iter().try_for_each(|one| one.damage_batch(&cluster.disk(id), lost.start));
        damaged.map_err(Violation::unexpected)?;
    }
    cluster.note(cluster.controller.partition.leader, "batch lost on all nodes", &format!("{lost:?}"));
    cluster.has_disaster = true;
    until(cluster, |cluster| {
        let error = cluster.read(cluster.controller.partition.leader, lost.start, lost.end)?.error;
        require(error == ErrorCode::CORRUPT_MESSAGE, "a consumer waits for a repair that can't succeed")
    })?;
    let (id, mut order) = (cluster.any_node(), SalvageOrder::default());
    for accepted in [None, Some(vec![lost.clone()])] {
        if accepted.is_some() {
            cluster.history.give_up(&lost);
        }
        order.accepted = accepted;
        match salvage(cluster, id, &order)? {
            SalvageOutcome::Salvaged(plan) if plan.lost == [lost.clone()] => cluster.note(id, "salvage", ""),
            other => return Err(Violation(format!("a salvage of {lost:?} on node {id} ends with {other:?}"))),
        }
    }
    heal(cluster, scrubs)
}

/// Repeats `order` at the node `id` as long as that is busy, as `ottla topic salvage` does.
fn salvage(cluster: &mut Cluster, id: BrokerId, order: &SalvageOrder) -> Result<SalvageOutcome, Violation> {
    for _ in 0..RECOVERY {
        let replica = cluster.in_sync(id).ok_or_else(|| Violation(format!("node {id} has left the ISR")))?;
        let outcome = pin!(replica.order_salvage(order.clone()));
        cluster.run(1)?;
        match outcome.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Pending | Poll::Ready(SalvageOutcome::Busy(_)) => {}
            Poll::Ready(outcome) => return Ok(outcome),
        }
    }
    Err(Violation(format!("node {id} stays too busy for a salvage")))
}

/// Runs the simulation until `check` passes.
fn until(cluster: &mut Cluster, check: impl Fn(&Cluster) -> Check) -> Check {
    const STEP: u64 = 5;
    for _ in 0..RECOVERY / STEP {
        if check(cluster).is_ok() {
            return Ok(());
        }
        cluster.run(STEP)?;
    }
    check(cluster)
}

fn check_in_sync(cluster: &Cluster, id: BrokerId) -> Check {
    require(cluster.in_sync(id).is_some(), &format!("node {id} stays out of sync"))
}

fn check_serves_all(cluster: &Cluster, id: BrokerId) -> Check {
    check_in_sync(cluster, id)?;
    let (replica, end) = (cluster.in_sync(id).expect("the replica is in sync"), cluster.history.committed);
    let ends = [replica.last_stable().offset, replica.reader().end().offset];
    require(ends == [end; 2], &format!("the records of node {id} don't become stable"))?;
    let reached = cluster.read(id, Offset(0), end)?.offsets.end;
    // A compaction may have removed the last records of the log.
    let is_at_end = reached == end || replica.cleanup().compacts && replica.reader().suspects().is_empty();
    require(is_at_end, &format!("a consumer of node {id} waits at offset {reached}"))?;
    require(replica.reader().damaged_segments() == 0, &format!("node {id} keeps a damaged segment"))
}

/// Returns whether all files of batches have only intact ones, and the same on all nodes unless they are compacted.
fn has_intact_files(cluster: &Cluster) -> Result<bool, Violation> {
    let mut logs = Vec::new();
    for id in NODES {
        let segments = segments(cluster, id)?;
        let is_intact = |one: &SegmentFile| one.batches().last().map_or(0, |(bytes, _)| bytes.end) == one.bytes.len();
        let has_all = cluster.in_sync(id).is_some_and(|replica| replica.reader().segment_count() == segments.len());
        if !has_all || !segments.iter().all(is_intact) {
            return Ok(false);
        }
        logs.push(Vec::from_iter(segments.into_iter().flat_map(|one| one.bytes)));
    }
    let shortest = logs.iter().map(Vec::len).min().unwrap_or_default();
    Ok(cluster.controller.settings.cleanup.compacts || logs.iter().all(|log| log[..shortest] == logs[0][..shortest]))
}

fn segments(cluster: &Cluster, id: BrokerId) -> Result<Vec<SegmentFile>, Violation> {
    disk_faults::segments(&cluster.disk(id)).map_err(Violation::unexpected)
}

fn require(holds: bool, otherwise: &str) -> Check {
    if holds { Ok(()) } else { Err(Violation(otherwise.to_owned())) }
}
