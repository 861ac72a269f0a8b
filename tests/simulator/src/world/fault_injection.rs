//! The faults that strike machines and the network, and their ends.

use std::path::Path;
use std::time::Duration;

use host::Disk;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};

use crate::client::any;
use crate::invariants::unclean_stops::RecordLoss;
use crate::network::Network;
use crate::network::packet::{CLIENT, MachineId};
use crate::node::preformed_cluster::{CONTROLLERS, DATA};
use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;
use crate::world::{FaultRepair, World};

impl World {
    /// Lets one random fault strike.
    pub(crate) fn strike(&mut self) {
        let Some(node) = self.any_node() else { return };
        let pause = Duration::from_millis(50 + self.rng.below(1_000) * self.rng.below(10));
        // A fault that the partitions needn't survive falls through to a later arm.
        let name = match self.rng.below(100) {
            0..18 if self.is_survived(node, RecordLoss::Nothing) => {
                self.kill(node);
                "process killed"
            }
            18..30 if self.is_survived(node, RecordLoss::Unsynced) => {
                self.cut_power(node, PowerLossOutcome::Random(self.rng.next_u64()));
                "power failure"
            }
            30..44 => {
                for other in self.nodes().into_iter().chain([CLIENT]).filter(|other| *other != node) {
                    self.cut(node, other, pause);
                    self.cut(other, node, pause);
                }
                "node isolated"
            }
            44..58 => {
                self.cut(node, self.any_node().unwrap_or(node), pause);
                "link cut in one direction"
            }
            58..66 => {
                self.machine(node).frozen_until = self.now + pause;
                "process frozen"
            }
            66..72 => {
                self.machine(node).slowness = Duration::from_millis(1 + self.rng.below(60));
                self.repair_after(pause, FaultRepair::Disk(node));
                "disk slow"
            }
            72..82 => {
                let delay = Duration::from_millis(1 + self.rng.below(800));
                let (loss, duplicates) = (self.rng.below(40), self.rng.below(40));
                self.network = Network { loss, duplicates, delay, cut: std::mem::take(&mut self.network.cut) };
                self.repair_after(pause, FaultRepair::Network);
                "messages lost, late and doubled"
            }
            82..89 if self.machines[&node].settings.is_some() => {
                self.filters.refusing.insert(node);
                self.repair_after(pause, FaultRepair::Firewall(node));
                "probes refused by a firewall"
            }
            82..89 => {
                self.machine(node).ahead_ms = self.rng.below(7_200_000) as i64 - 3_600_000;
                "wall clock set"
            }
            89..91 if self.may_lose_metadata(node) && self.is_survived(node, RecordLoss::Nothing) => {
                self.lose_metadata(node);
                "cluster metadata lost on one disk"
            }
            89..94 if self.is_survived(node, RecordLoss::Nothing) => {
                let fault = DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io).after(self.rng.below(5));
                self.machine(node).disk.inject(fault);
                "sync failed"
            }
            _ => {
                let now = self.now;
                if let Some(process) = &mut self.machine(node).process {
                    process.broker.stop(now);
                }
                "node stopped in order"
            }
        };
        self.report.count(name);
        self.note(&format!("node {node}: {name}, for {pause:?} if it ends"));
    }

    /// Ends a fault.
    pub(crate) fn repair(&mut self, repair: FaultRepair) {
        match repair {
            FaultRepair::Link(from, to) => drop(self.network.cut.remove(&(from, to))),
            FaultRepair::Network => {
                self.network = Network { cut: std::mem::take(&mut self.network.cut), ..Network::default() }
            }
            FaultRepair::Disk(node) => {
                self.machines.get_mut(&node).into_iter().for_each(|at| at.slowness = Duration::ZERO)
            }
            FaultRepair::Firewall(node) => drop(self.filters.refusing.remove(&node)),
            FaultRepair::All => self.repair_all(),
        }
    }

    /// Ends all faults. Killed processes start again by themselves.
    pub(crate) fn repair_all(&mut self) {
        self.has_faults = false;
        self.network = Network::default();
        self.filters.refusing.clear();
        self.filters.late = 0;
        for machine in self.machines.values_mut() {
            (machine.slowness, machine.frozen_until) = (Duration::ZERO, self.now.min(machine.frozen_until));
        }
    }

    fn any_node(&self) -> Option<MachineId> {
        any(&self.rng, self.nodes().into_iter())
    }

    /// Returns whether `node` has a controller with a disk of its own, and the quorum survives its loss.
    fn may_lose_metadata(&self, node: MachineId) -> bool {
        self.machines[&node].settings.is_none() && CONTROLLERS.contains(&node) && !self.has_lost_metadata
    }

    fn cut(&mut self, from: MachineId, to: MachineId, pause: Duration) {
        self.network.cut.insert((from, to));
        self.repair_after(pause, FaultRepair::Link(from, to));
    }

    /// Kills the process on `node`, if there is one.
    pub(crate) fn kill(&mut self, node: MachineId) {
        if self.machines[&node].runs() {
            self.crash(node);
        }
    }

    /// Empties the disk on which a node keeps the cluster metadata. Its logs lie on another one.
    fn lose_metadata(&mut self, node: MachineId) {
        self.has_lost_metadata = true;
        self.kill(node);
        let disk = Disk::sim(self.machine(node).disk.clone());
        disk.remove_dir_all(Path::new(DATA)).expect("the directory exists");
        disk.sync_dir(Path::new("/")).expect("the disk works");
    }

    /// Cuts the power of a machine, whose disk keeps `subset` of what no sync has covered.
    pub(crate) fn cut_power(&mut self, node: MachineId, subset: PowerLossOutcome) {
        let forgotten = match protocol_rules::is_broken(ProtocolRule::PromisesAreOnDisk) {
            true => self.rng.below(60) as usize,
            false => 0,
        };
        let machine = self.machine(node);
        let was_running = machine.runs();
        (machine.process, machine.discovery) = (None, None);
        let kept = machine.disk.op_count().saturating_sub(forgotten);
        machine.disk = match forgotten {
            0 => machine.disk.power_failure(subset),
            _ => machine.disk.state_after(kept).power_failure(subset),
        };
        self.note_stop(node, RecordLoss::Unsynced);
        if was_running {
            self.start_after_a_while(node);
        }
    }
}
