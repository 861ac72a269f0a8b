//! An operator forks a topic, deletes the fork and undeletes it, while clients write and faults strike.
//!
//! The steps are those of the broker that serves the request: inspect, stage, commit. The new topic inherits the
//! committed records of its source, so the usual invariants check that each of its replicas has them.

use std::sync::Arc;
use std::time::Duration;

use controller::Request as ControllerRequest;
use host::sim::PowerLossOutcome;
use metadata::decide::{CopyTopic, DeleteTopics, KeepDeleted, StagedPartition, TopicSelector};
use metadata::topic_copy::{CopyEnd, CopySource, SourcePartition, StagedLog};
use metadata::{Image, MetadataOp};
use record::{BrokerId, PartitionIndex, Timestamp, Uuid};

use crate::client::any;
use crate::invariants::unclean_stops::RecordLoss;
use crate::invariants::violation::Violation;
use crate::network::packet::{CLIENT, Packet, Request};
use crate::node::process::Process;
use crate::topic_settings::is_compacted;
use crate::world::World;

/// The topics that are forked.
const SOURCES: [&str; 4] = ["c.plain", "d.plain", "c.compacted", "d.compacted"];
/// The number of attempts without faults after which a copy counts as impossible. Stopped nodes are back by then.
const ATTEMPTS: usize = 15;
/// The time that the operator waits for the controller to create the copy.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(1);
/// The time of each deletion, and a delay that no simulation outlasts.
const KEEP: KeepDeleted = KeepDeleted { now_ms: 0, is_clock_in_doubt: false, default_delay_ms: i64::MAX / 2 };

/// Forks one of the topics. Deletes a fork that is not compacted, and undeletes it.
pub(crate) fn fork_and_undelete(world: &mut World) -> Result<(), Violation> {
    let source = any(&world.rng, SOURCES.into_iter()).expect("there are sources");
    let id_of = |world: &World, name: &str| newest(world).topic(name).expect("the topic exists").id;
    // The beginning and the end of a name decide the settings.
    let name = |world: &World, kind| source.replace('.', &format!("{kind}{}.", world.now.as_millis()));
    let fork = name(world, "-fork");
    copy(world, id_of(world, source), &fork).map_err(|error| error.violation(&fork))?;
    if is_compacted(source) {
        return Ok(());
    }
    world.wait_up_to(3_000)?;
    let id = id_of(world, &fork);
    world.request_until_done(|world, _| {
        let delete = DeleteTopics { topics: vec![TopicSelector { name: None, id }], keep: Some(KEEP) };
        newest(world).topic_by_id(id).map(|_| ControllerRequest::Change(MetadataOp::DeleteTopics(delete)))
    })?;
    world.wait_up_to(1_000)?;
    let (undeleted, had_faults) = (name(world, "-undeleted"), world.has_faults);
    match copy(world, id, &undeleted) {
        // A power failure or a failed sync on each replica in sync leaves none that is known to have all records.
        Err(CopyFailure::Refused(_)) if had_faults => Ok(()),
        copied => copied.map_err(|error| error.violation(&undeleted)),
    }
}

/// The reason why a copy doesn't exist.
enum CopyFailure {
    /// The brokers have refused each attempt, the last one for this reason.
    Refused(String),
    Wrong(Violation),
}

impl From<Violation> for CopyFailure {
    fn from(violation: Violation) -> CopyFailure {
        CopyFailure::Wrong(violation)
    }
}

impl CopyFailure {
    fn violation(self, name: &str) -> Violation {
        match self {
            CopyFailure::Refused(reason) => Violation(format!("{name} can't be created: {reason}")),
            CopyFailure::Wrong(violation) => violation,
        }
    }
}

/// Tries to create the topic `name` as a copy of `source` until it exists.
fn copy(world: &mut World, source: Uuid, name: &str) -> Result<(), CopyFailure> {
    let mut attempts = 0;
    while newest(world).topic(name).is_none() {
        attempts += usize::from(!world.has_faults);
        let reason = match stage(world, source, name) {
            Ok(intent) => commit(world, intent).map(|()| "no controller has decided".to_owned())?,
            Err(CopyFailure::Refused(reason)) => reason,
            Err(wrong) => return Err(wrong),
        };
        world.wait(COMMIT_TIMEOUT)?;
        if attempts > ATTEMPTS && newest(world).topic(name).is_none() {
            return Err(CopyFailure::Refused(reason));
        }
    }
    world.note(&format!("the copy {name} exists"));
    Ok(())
}

/// Sends the staged copy to the active controller. A node may end at about the time of the decision.
fn commit(world: &mut World, intent: CopyTopic) -> Result<(), Violation> {
    let request = Request::Controller(ControllerRequest::Change(MetadataOp::CopyTopic(intent.clone())));
    let active = world.active().next();
    world.send(CLIENT, active.map(|active| (active, Packet::Request(0, request))).into_iter().collect());
    world.wait_up_to(30)?;
    let node = world.some_node();
    match world.rng.below(4) {
        0 if world.is_survived(node, RecordLoss::Nothing) => world.kill(node),
        // Repeated power failures may take the ends of all kept logs.
        1 if world.is_survived(node, RecordLoss::Unsynced) && (!intent.is_undelete || world.has_faults) => {
            world.cut_power(node, PowerLossOutcome::Random(world.rng.next_u64()));
        }
        _ => {}
    }
    Ok(())
}

/// Lets the running brokers inspect and stage their logs of `source_id`, and returns the request to create the copy.
fn stage(world: &mut World, source_id: Uuid, name: &str) -> Result<CopyTopic, CopyFailure> {
    let (image, mut id) = (newest(world), Uuid::ZERO);
    world.rng.fill(&mut id.0);
    let source = CopySource::find(&image, source_id, 0).ok_or(Violation(format!("the source of {name} is lost")))?;
    let mut partitions = Vec::new();
    for (index, partition) in (0..).map(PartitionIndex).zip(&source.partitions) {
        let staged = stage_partition(world, &image, (source_id, id), index, partition)?;
        let (from, end) = ((source_id, index), staged.cut.end);
        let committed = world.committed.end(&from);
        if source.is_deleted && end < committed && !world.committed.given_up.contains(&from) {
            let text = format!("{name}-{index} ends at {end}, but records were committed up to {committed}");
            return Err(Violation(text).into());
        }
        world.committed.inherit(from, (id, index), &staged.cut);
        partitions.push(staged);
    }
    let (is_undelete, name, config_overrides) = (source.is_deleted, name.to_owned(), Vec::new());
    Ok(CopyTopic { source_id, is_undelete, name, id, config_overrides, check_configs: |_| Ok(()), partitions })
}

fn stage_partition(
    world: &World,
    image: &Image,
    (source, target): (Uuid, Uuid),
    index: PartitionIndex,
    partition: &SourcePartition,
) -> Result<StagedPartition, CopyFailure> {
    // A broker with older metadata refuses the request, and any other one may miss it.
    let reached = |id: &BrokerId| {
        let is_current = |process: &&Process| process.broker.logs.replicas.image().end() == image.end();
        let process = world.registered(image, *id).filter(is_current).filter(|_| world.rng.below(8) > 0)?;
        Some((*id, process.broker.logs.replicas.topic_copies(), process.broker.logs.replicas.view()))
    };
    let brokers: Vec<_> = partition.replicas.iter().filter_map(reached).collect();
    let inspected = brokers
        .iter()
        .filter_map(|(id, logs, view)| Some((*id, logs.inspect(view, source, index, CopyEnd::All).ok()?)));
    let is_silent = |id: &BrokerId| brokers.iter().all(|(reached, ..)| reached != id);
    let silent: Vec<_> = partition.asked.iter().copied().filter(is_silent).collect();
    let chosen = partition.choose_cut(&inspected.collect::<Vec<_>>(), &silent);
    let cut = chosen.map_err(|error| CopyFailure::Refused(format!("partition {index}: {error}")))?.cut;
    let holders = brokers.iter().filter_map(|(id, logs, view)| {
        let staged = logs.stage(view, source, target, &[(index, cut.clone())], Timestamp(0)).pop()?;
        let is_holder = matches!(staged, Ok(StagedLog::Complete)) && partition.in_sync.contains(id);
        is_holder.then_some((*id, image.broker(*id)?.epoch))
    });
    let holders = holders.collect();
    Ok(StagedPartition { cut, replicas: partition.replicas.clone(), holders })
}

fn newest(world: &World) -> Arc<Image> {
    Arc::clone(world.history.newest().expect("a cluster with topics has metadata"))
}
