//! A cluster that was bootstrapped before the simulation: three voters, two nodes that only observe them, and nothing
//! decided yet.
//!
//! The brokers of this cluster announce no feature of Ottla, so controllers treat them like those of Apache Kafka.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use host::{Disk, SimDisk};
use metadata::decide::RegisterBroker;
use metadata::features::BOOTSTRAP_FEATURES;
use metadata::records::{FeatureRange, VoterEndpoint};
use metadata::{Endpoint, SecurityProtocol};
use quorum::{MembershipChange, Quorum, QuorumBootstrapMode, QuorumOptions};
use record::{BrokerId, Uuid};

use crate::network::packet::{MachineId, port};
use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;

/// The nodes with a controller, which vote.
pub(crate) const CONTROLLERS: RangeInclusive<MachineId> = 1..=3;
/// All nodes. Each has a broker.
pub(crate) const NODES: RangeInclusive<MachineId> = 1..=5;
/// The directory that holds the cluster metadata.
pub(crate) const DATA: &str = "/data";
/// The directory for the logs of partitions, which lies on another disk.
pub(crate) const LOGS: &str = "/logs";

/// A new cluster, whose nodes have not started yet.
#[derive(Clone, Debug)]
pub(crate) struct PreformedCluster {
    pub(crate) cluster_id: Uuid,
    disks: BTreeMap<MachineId, SimDisk>,
}

impl PreformedCluster {
    /// Creates the cluster with its three voters.
    pub(crate) fn new() -> PreformedCluster {
        let disks: BTreeMap<MachineId, SimDisk> = NODES.map(|node| (node, SimDisk::new())).collect();
        let mut quorums: BTreeMap<MachineId, Quorum> =
            CONTROLLERS.map(|node| (node, create(node, &disks[&node]))).collect();
        for node in CONTROLLERS.skip(1) {
            let member = quorums[&node].member();
            for change in [MembershipChange::AddLearner(member.clone()), MembershipChange::AddVoter(member)] {
                quorums.get_mut(&1).expect("node 1 founds").change(&change).expect("node 1 leads");
                settle(&mut quorums);
            }
        }
        assert_eq!(quorums[&3].voters().len(), 3);
        PreformedCluster { cluster_id: quorums[&1].image().cluster_id(), disks }
    }

    /// Returns a copy of a node's disk.
    pub(crate) fn disk(&self, node: MachineId) -> SimDisk {
        self.disks[&node].fork_after_process_crash()
    }
}

/// Returns the options with which a node opens its cluster metadata.
pub(crate) fn options(node: MachineId) -> QuorumOptions {
    let endpoint = VoterEndpoint { listener: "CONTROLLER".into(), host: "node".into(), port: port(node) };
    let start = if node == 1 { QuorumBootstrapMode::Bootstrap } else { QuorumBootstrapMode::Join };
    QuorumOptions { start, ..QuorumOptions::new(BrokerId(node), vec![endpoint]) }
}

/// Returns the registration of a node's broker in the process with the number `boot`.
pub(crate) fn registration(node: MachineId, cluster_id: Uuid, boot: u64) -> RegisterBroker {
    let is_new = !protocol_rules::is_broken(ProtocolRule::EachProcessRegistersAnew);
    let mut incarnation = [node as u8; 16];
    incarnation[8..].copy_from_slice(&(if is_new { boot } else { 0 }).to_be_bytes());
    let features = BOOTSTRAP_FEATURES.iter().copied().chain([("eligible.leader.replicas.version", 1)]);
    let feature = |(name, max): (&str, i16)| FeatureRange {
        name: name.into(),
        min_supported_version: 0,
        max_supported_version: max,
    };
    let endpoint = Endpoint {
        listener: "PLAINTEXT".into(),
        host: "node".into(),
        port: port(node),
        security_protocol: SecurityProtocol::Plaintext,
    };
    RegisterBroker {
        id: BrokerId(node),
        cluster_id,
        incarnation: Uuid(incarnation),
        endpoints: vec![endpoint],
        features: features.map(feature).collect(),
        log_dirs: vec![Uuid([100 + node as u8; 16])],
        previous_epoch: -1,
        continued_epoch: -1,
        applied: None,
        rollback_noticed_ms: None,
        rack: None,
        previous_is_gone: false,
        is_other_controller: false,
    }
}

/// Returns the id of the directory in which a bootstrapped node keeps the cluster metadata.
pub(crate) fn directory(node: MachineId) -> Uuid {
    Uuid([u8::try_from(node).expect("nodes have small numbers"); 16])
}

fn create(node: MachineId, disk: &SimDisk) -> Quorum {
    let disk = Disk::sim(disk.clone());
    // The first id is that of the directory, and the second that of the cluster.
    let mut ids = [directory(node), Uuid([90; 16])].into_iter();
    let new_id = || ids.next().expect("a founder needs two ids");
    let quorum = Quorum::open(&disk, &Path::new(DATA).join("cluster-metadata"), &options(node), new_id);
    quorum.expect("the disk is empty and works")
}

/// Lets all members work until they have nothing to say to each other.
fn settle(quorums: &mut BTreeMap<MachineId, Quorum>) {
    loop {
        let turns = quorums.values_mut().map(|quorum| quorum.ready().expect("the disk works").messages);
        let messages: Vec<_> = turns.flatten().collect();
        if messages.is_empty() {
            return;
        }
        for message in messages {
            let (from, to, is_snapshot) = (message.from().node.0, message.to().into(), message.is_snapshot());
            let receiver = quorums.get_mut(&message.to().node.0).expect("all nodes run");
            receiver.step(message).expect("the message is valid");
            if is_snapshot {
                quorums.get_mut(&from).expect("all nodes run").report_snapshot(to, true);
            }
        }
    }
}
