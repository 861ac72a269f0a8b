//! The life of a tiered topic: faults, recovery, and one of the ways in which its records leave the store.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use record::{Offset, TopicId};

use super::cluster::Cluster;
use super::steps::Simulation;
use crate::invariants::violation::Violation;
use crate::report::SimulationReport;

/// The number of ticks for which faults strike.
const CHAOS: u64 = 400;
/// The number of ticks in which a cluster without faults must finish its work.
const RECOVERY: u64 = 600;
/// The number of ticks in which a cluster with faults must fill a page of the manifest.
const PAGE: u64 = 5_000;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

type Check = Result<(), Violation>;

/// Simulates one tiered partition.
pub(crate) fn simulate(seed: u64) -> Result<SimulationReport, Violation> {
    let simulation = Simulation::new(Cluster::new(seed, [3, 3, 2, 3, 1][(seed % 5) as usize]));
    let checked = run(&simulation, seed);
    let cluster = simulation.cluster();
    checked.map_err(|violation| cluster.explain(&violation))?;
    let mut report = cluster.bucket.faults().report.clone();
    (report.duration, report.records) = (cluster.clock.monotonic() - DAY, cluster.promises.end.0.cast_unsigned());
    Ok(report)
}

fn run(simulation: &Rc<Simulation>, seed: u64) -> Check {
    if seed.is_multiple_of(16) {
        simulation.cluster().bucket.faults().percent = 1;
        until(simulation, PAGE, has_page)?;
    }
    begin_chaos(&mut simulation.cluster());
    simulation.run(CHAOS)?;
    recover(simulation)?;
    match seed % 3 {
        0 => delete_all_records(simulation),
        1 => delete_topic(simulation),
        _ => make_local(simulation),
    }
}

fn begin_chaos(cluster: &mut Cluster) {
    // The records that exist already expire bit by bit, so that the log start offset passes through a page.
    let (age_ms, bytes) = (cluster.clock.monotonic().as_millis(), cluster.bucket.manifest().bytes_from(Offset(0)));
    match cluster.rng.below(3) {
        0 => cluster.controller.settings.retention_ms = age_ms as i64 + 3_000 + cluster.rng.below(30_000) as i64,
        1 => cluster.controller.settings.retention_bytes = bytes + 2_000 + cluster.rng.below(15_000) as i64,
        _ => {}
    }
    cluster.controller.publish();
    cluster.has_operator = cluster.rng.below(3) > 0;
    cluster.bucket.faults().percent = 2 + cluster.rng.below(12);
}

/// Ends all faults. Each replica must then serve all records, and the store must have nothing else.
fn recover(simulation: &Rc<Simulation>) -> Check {
    let mut cluster = simulation.cluster();
    (cluster.controller.settings.retention_ms, cluster.controller.settings.tiering.is_downloading) = (-1, false);
    cluster.controller.publish();
    cluster.has_operator = false;
    drop(cluster);
    end_faults(simulation)?;
    // The objects of a failed upload go only when listed segments have their offsets, and at the latest after a day.
    let end = simulation.cluster().promises.highest_end;
    until(simulation, RECOVERY, |cluster| {
        let is_released = |id| cluster.process(id).and_then(|of| Some(of.partition()?.local_start())) >= Some(end);
        require(cluster.nodes.keys().copied().all(is_released), "old segments stay on a disk")
    })?;
    simulation.cluster().has_producers = false;
    until(simulation, RECOVERY, is_idle)?;
    simulation.cluster().clock.advance(DAY);
    until(simulation, RECOVERY, |cluster| none_left(&cluster.bucket.unlisted()?))?;
    read_all(simulation)
}

fn end_faults(simulation: &Rc<Simulation>) -> Check {
    simulation.cluster().bucket.faults().percent = 0;
    until(simulation, RECOVERY, |cluster| {
        let faults = cluster.bucket.faults();
        let all_run = cluster.controller.active.len() == cluster.nodes.len();
        require(all_run && faults.late.is_empty() && faults.outage == 0, "a fault doesn't end")
    })
}

fn read_all(simulation: &Rc<Simulation>) -> Check {
    until(simulation, RECOVERY, is_idle)?;
    let mut cluster = simulation.cluster();
    for id in cluster.controller.partition.replicas.clone() {
        cluster.process(id).expect("all nodes run").tiering.store.trim_cache();
        let (replica, promises) = (cluster.in_sync(id).expect("all are in sync"), &mut cluster.promises);
        let reached = promises.compare(&replica, promises.start..promises.end)?;
        require(reached >= promises.end, &format!("node {id} doesn't get offset {reached} from the store"))?;
    }
    Ok(())
}

fn delete_all_records(simulation: &Rc<Simulation>) -> Check {
    simulation.cluster().delete_records(Offset(i64::MAX))?;
    until(simulation, RECOVERY, |cluster| {
        require(cluster.bucket.manifest().extents.is_empty(), "the manifest lists deleted records")?;
        none_left(&cluster.bucket.unlisted()?)
    })
}

/// Deletes the topic while uploads are under way.
fn delete_topic(simulation: &Rc<Simulation>) -> Check {
    simulation.cluster().has_producers = true;
    simulation.cluster().bucket.faults().percent = 10;
    simulation.run(CHAOS / 10)?;
    simulation.cluster().controller.is_deleted = true;
    purge(simulation)
}

/// Does what `ottla tier download` does.
fn make_local(simulation: &Rc<Simulation>) -> Check {
    simulation.cluster().controller.settings.tiering.is_downloading = true;
    simulation.cluster().controller.publish();
    simulation.cluster().bucket.faults().percent = 10;
    simulation.run(CHAOS / 10)?;
    end_faults(simulation)?;
    until(simulation, RECOVERY, |cluster| {
        let has_all = |id| cluster.in_sync(id).and_then(|of| of.tiered()?.work().downloaded_at).is_some();
        require(cluster.nodes.keys().copied().all(has_all), "the download doesn't finish")
    })?;
    simulation.cluster().controller.settings.tiering = Default::default();
    simulation.cluster().controller.remote_log.iter_mut().for_each(|log| log.topic_id = TopicId::ZERO);
    purge(simulation)?;
    read_all(simulation)
}

/// Publishes that no topic has the remote log. Its objects must be gone when the controller forgets it.
fn purge(simulation: &Rc<Simulation>) -> Check {
    simulation.cluster().controller.publish();
    simulation.run(CHAOS / 2)?;
    end_faults(simulation)?;
    until(simulation, RECOVERY, |cluster| require(cluster.controller.remote_log.is_none(), "the cleanup doesn't end"))?;
    none_left(&simulation.cluster().bucket.names())
}

/// Runs the simulation until `check` passes, for at most `ticks`.
fn until(simulation: &Rc<Simulation>, ticks: u64, check: impl Fn(&Cluster) -> Check) -> Check {
    let end = simulation.cluster().ticks + ticks;
    loop {
        simulation.run(10)?;
        let cluster = simulation.cluster();
        match check(&cluster) {
            Err(_) if cluster.ticks < end => {}
            checked => return checked,
        }
    }
}

fn has_page(cluster: &Cluster) -> Check {
    require(cluster.bucket.manifest().extents.iter().any(|extent| extent.is_page), "the manifest gets no page")
}

fn is_idle(cluster: &Cluster) -> Check {
    cluster.nodes.keys().try_for_each(|id| {
        let replica = cluster.in_sync(*id).ok_or_else(|| Violation(format!("node {id} stays out of sync")))?;
        require(replica.tiered().is_none_or(|tiered| tiered.work().problem.is_none()), "a problem lasts")?;
        let ends = [replica.last_stable().offset, replica.reader().end().offset];
        require(ends == [cluster.promises.end; 2], "records don't become stable")
    })
}

fn none_left(names: &BTreeSet<String>) -> Check {
    names.first().map_or(Ok(()), |first| Err(Violation(format!("{} objects are left over: {first}", names.len()))))
}

fn require(holds: bool, otherwise: &str) -> Check {
    if holds { Ok(()) } else { Err(Violation(otherwise.to_owned())) }
}
