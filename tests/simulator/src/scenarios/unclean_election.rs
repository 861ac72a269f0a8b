//! Unclean elections. The replicas that return afterwards must keep in `quarantine/` what the new leader lacks.

use std::path::Path;
use std::sync::Arc;

use controller::Request;
use host::Disk;
use metadata::MetadataOp;
use metadata::decide::{ElectLeaders, ElectionType, PartitionToElect};
use record::{BrokerId, PartitionIndex};

use crate::invariants::violation::Violation;
use crate::network::packet::{MachineId, PacketKind};
use crate::node::preformed_cluster::DATA;
use crate::topic_settings::MAX_LAG;
use crate::world::World;
use crate::world::health_checks::partitions;

/// The topic whose first partition gets the unclean election.
const TOPIC: &str = "c.plain";

/// Lets a follower fall behind, takes the brokers of the other replicas out of service, and has the follower elected.
pub(crate) fn elect(world: &mut World) -> Result<(), Violation> {
    let image = Arc::clone(world.history.newest().expect("the cluster has metadata"));
    let topic = image.topic(TOPIC).expect("all clusters have the topic");
    let (key, partition) = ((topic.id, PartitionIndex(0)), &topic.partitions[0]);
    let address =
        |id: BrokerId| MachineId::from(image.broker(id).expect("all replicas are registered").endpoints[0].port);
    let behind = *partition.replicas.iter().find(|id| Some(**id) != partition.leader).expect("there are followers");
    let others: Vec<BrokerId> = partition.replicas.iter().copied().filter(|id| *id != behind).collect();
    world.filters.lost.insert((address(behind), PacketKind::ReplicaFetch));
    world.wait(MAX_LAG * 2)?;
    let confirmed: Vec<_> = world.client.records(&image).filter(|(of, ..)| *of == key).collect();
    world.give_up(vec![key]);
    for id in &others {
        world.stop(address(*id))?;
        world.until_fenced(*id)?;
        world.filters.lost.insert((address(*id), PacketKind::Registration));
        world.resume(address(*id));
    }
    world.request_until_done(|world, _| {
        let is_led = world.history.newest()?.topic(TOPIC)?.partitions[0].leader.is_some();
        (!is_led).then(|| request(vec![PartitionToElect { topic: TOPIC.into(), index: key.1 }]))
    })?;
    world.filters.lost.clear();
    world.heal()?;
    for id in others {
        let machine = &world.machines[&address(id)];
        let logs = &machine.process.as_ref().expect("all nodes run").broker.logs;
        let kept = quarantined(&Disk::sim(machine.disk.clone()));
        let is_kept = |value: u64| kept.windows(8).any(|bytes| bytes == value.to_be_bytes());
        let mut removed = confirmed.iter().filter(|(_, offset, value)| logs.value(key, *offset) != Some(*value));
        if let Some((_, offset, _)) = removed.find(|(.., value)| !is_kept(*value)) {
            return Err(Violation(format!("node {id} has erased the committed record of {TOPIC}-0 at {offset}")));
        }
    }
    Ok(())
}

/// Elects leaders of the partitions that wait for the broker `id`, as `ottla cluster elect` does. That broker is gone
/// permanently, and faults have hit other replicas meanwhile.
pub(crate) fn go_on_without(world: &mut World, id: BrokerId) -> Result<(), Violation> {
    world.until(|world| match world.has_faults {
        true => Err("faults strike".to_owned()),
        false => world.nodes().into_iter().try_for_each(|node| world.serves(node)),
    })?;
    world.until_fenced(id)?;
    world.wait(MAX_LAG)?;
    let waiting = |world: &World| -> Vec<_> {
        let all = world.history.newest().into_iter().flat_map(|image| partitions(image));
        let waiting = all.filter(|(.., of)| of.leader.is_none() && of.replicas.contains(&id));
        waiting
            .map(|(key, topic, _)| (key, PartitionToElect { topic: Arc::clone(&topic.name), index: key.1 }))
            .collect()
    };
    world.give_up(waiting(world).into_iter().map(|(key, _)| key).collect());
    world.request_until_done(|world, _| {
        let elections: Vec<_> = waiting(world).into_iter().map(|(_, election)| election).collect();
        (!elections.is_empty()).then(|| request(elections))
    })
}

fn request(elections: Vec<PartitionToElect>) -> Request {
    let (election_type, partitions) = (ElectionType::Unclean, Some(elections));
    Request::Change(MetadataOp::ElectLeaders(ElectLeaders { election_type, partitions, logs: Default::default() }))
}

/// Returns the bytes of all files that a node has in quarantine for the partition.
fn quarantined(disk: &Disk) -> Vec<u8> {
    let dir = Path::new(DATA).join(format!("quarantine/{TOPIC}-0"));
    let files = disk.read_dir(&dir).unwrap_or_default();
    files.iter().flat_map(|file| disk.read(&dir.join(&file.name)).unwrap_or_default()).collect()
}
