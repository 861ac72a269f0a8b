//! A machine: its disk, the settings of its node, and the process that runs on it.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use config::StartupConfigSources;
use host::{Disk, SimDisk};
use metadata::balance::settings as balance;
use record::BrokerId;

use super::cluster_discovery::ClusterDiscovery;
use super::preformed_cluster::DATA;
use super::process::Process;
use super::scrubber_thread::ScrubberThread;
use crate::invariants::balancer_moves::EXCLUDED_TOPIC;
use crate::network::packet::{MachineId, port};
use crate::topic_settings::MIN_IN_SYNC;

/// A machine, with a process on it or without one.
pub(crate) struct Machine {
    pub(crate) disk: SimDisk,
    /// Copies of the disk, each with the time at which it was made.
    pub(crate) snapshots: Vec<(Duration, SimDisk)>,
    /// The settings from which the node finds its cluster; `None` in a cluster that was bootstrapped before the
    /// simulation.
    pub(crate) settings: Option<NodeSettings>,
    /// The process while it looks for its cluster.
    pub(crate) discovery: Option<ClusterDiscovery>,
    pub(crate) process: Option<Process>,
    /// The id that the latest process had.
    pub(crate) id: Option<BrokerId>,
    /// `true` if the operator keeps the node stopped. Otherwise a service manager starts it whenever it has ended.
    pub(crate) is_off: bool,
    /// `true` if the disk is a copy of that of another node, which runs.
    pub(crate) is_copy: bool,
    /// The number of the latest start, so that nothing that was meant for a process wakes its successor.
    pub(crate) boot: u64,
    /// The difference between the wall clock and the true time, in milliseconds.
    pub(crate) ahead_ms: i64,
    /// The time until which the process stands still.
    pub(crate) frozen_until: Duration,
    /// The time that each piece of work takes, because the disk is slow.
    pub(crate) slowness: Duration,
    /// The reason why the last process ended, if that was a failure.
    pub(crate) failure: String,
}

/// The settings in which the nodes of a cluster differ.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeSettings {
    /// The nodes in `--join`.
    pub(crate) join: Vec<MachineId>,
    /// The nodes in `controller.quorum.voters`.
    pub(crate) voters: Vec<(BrokerId, MachineId)>,
    pub(crate) id: Option<BrokerId>,
    pub(crate) rack: Option<u64>,
    /// `true` if the node's controller balances the cluster, as it does without settings.
    pub(crate) balances: bool,
}

impl Machine {
    pub(crate) fn new(disk: SimDisk, settings: Option<NodeSettings>) -> Machine {
        Machine {
            disk,
            snapshots: Vec::new(),
            settings,
            discovery: None,
            process: None,
            id: None,
            is_off: false,
            is_copy: false,
            boot: 0,
            ahead_ms: 0,
            frozen_until: Duration::ZERO,
            slowness: Duration::ZERO,
            failure: String::new(),
        }
    }

    /// Returns the scrubber of the process, once that has opened its logs.
    pub(crate) fn scrubber(&mut self) -> Option<&mut ScrubberThread> {
        self.process.as_mut()?.broker.logs.scrubber.as_mut()
    }

    /// Returns whether a process runs, with a cluster or without one.
    pub(crate) fn runs(&self) -> bool {
        self.process.is_some() || self.discovery.is_some()
    }

    /// Returns the state of the machine in words.
    pub(crate) fn describe(&self, now: Duration) -> String {
        match (&self.process, &self.discovery) {
            (Some(process), _) => process.describe(now),
            (_, Some(discovery)) => format!("starting: {}", discovery.reason),
            _ if self.is_off => "off".to_owned(),
            _ => format!("down: {}", self.failure),
        }
    }
}

impl NodeSettings {
    /// Returns the options of `ottla serve` for a node with these settings at the address `node`.
    pub(crate) fn sources(&self, node: MachineId) -> StartupConfigSources {
        let address = |node: &MachineId| socket_address(*node).to_string();
        let voters: Vec<String> = self.voters.iter().map(|(id, node)| format!("{id}@{}", address(node))).collect();
        let overrides = [
            ("min.insync.replicas", Some(MIN_IN_SYNC.to_string())),
            ("metadata.log.max.record.bytes.between.snapshots", Some("20000".to_owned())),
            (balance::MODE, (!self.balances).then(|| "off".to_owned())),
            (balance::JOIN_DELAY, Some("1000".to_owned())),
            (balance::EXCLUDED_TOPICS, Some(EXCLUDED_TOPIC.to_owned())),
            ("node.id", self.id.map(|id| id.to_string())),
            ("broker.rack", self.rack.map(|rack| format!("rack-{rack}"))),
            ("controller.quorum.voters", (!voters.is_empty()).then(|| voters.join(","))),
        ];
        StartupConfigSources {
            overrides: overrides.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect(),
            data_dirs: vec![DATA.into()],
            listen: Some(address(&node)),
            join: self.join.iter().map(address).collect(),
            takes_nodes: true,
            ..StartupConfigSources::default()
        }
    }
}

/// Returns the address at which the machine `node` listens.
pub(crate) fn socket_address(node: MachineId) -> SocketAddr {
    let [high, low] = port(node).to_be_bytes();
    SocketAddr::from((Ipv4Addr::new(10, 0, high, low), port(node)))
}

/// Returns a disk with an empty data directory.
pub(crate) fn empty_disk() -> SimDisk {
    let empty = SimDisk::new();
    let disk = Disk::sim(empty.clone());
    disk.create_dir_all(Path::new(DATA)).and_then(|()| disk.sync_dir(Path::new("/"))).expect("a new disk works");
    empty
}
