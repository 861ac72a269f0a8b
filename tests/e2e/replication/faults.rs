//! The faults of machines, disks and links, each of which strikes one node.

use harness::signal;
use rustix::process::Signal;

use super::LONGER_THAN_SESSION;
use super::load::Load;
use super::machines::{BrokerSoftware, Machines};
use super::network::NetworkFault;
use super::slow_syncs::slow_down_syncs;

/// A fault that strikes one node, and ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The process is killed, and starts again when others have taken over.
    Killed,
    /// The process is killed, and starts again at once, before the others have noticed.
    KilledBriefly,
    /// The process shuts down gracefully, and starts again.
    Stopped,
    /// All nodes shut down gracefully, one after the other. Each starts again before the next one stops.
    AllRestarted,
    /// The process is frozen for longer than its session. It wakes up as a leader that others have replaced.
    Frozen,
    /// The network between the nodes breaks for longer than a session. A node that is alone may still take records with
    /// `acks=1`, and believes that it leads.
    NetworkFault(NetworkFault),
    /// All packets from and to the node are late.
    Slow,
    /// Each sync of the node takes seconds, for longer than a session.
    SlowSyncs,
    /// The disk with this number is full.
    DiskFull(usize),
    /// The disk with this number fails, until it is repaired. Disk 0 has the cluster metadata.
    DiskFailed(usize),
    /// The machine loses power, and with it what was not synced.
    PowerLost,
}

impl Fault {
    pub const ALL: [Fault; 16] = [
        Fault::Killed,
        Fault::KilledBriefly,
        Fault::Stopped,
        Fault::AllRestarted,
        Fault::Frozen,
        Fault::NetworkFault(NetworkFault::Alone),
        Fault::NetworkFault(NetworkFault::Mute),
        Fault::NetworkFault(NetworkFault::Deaf),
        Fault::NetworkFault(NetworkFault::Lossy),
        Fault::Slow,
        Fault::SlowSyncs,
        Fault::DiskFull(0),
        Fault::DiskFull(1),
        Fault::DiskFailed(0),
        Fault::DiskFailed(1),
        Fault::PowerLost,
    ];

    /// Strikes the node `id`, and lets it continue afterwards. Where the fault leaves enough nodes to the clients, they
    /// continue meanwhile.
    pub fn strike(self, machines: &mut Machines<'_>, id: i32, load: &Load) {
        match self {
            Fault::Killed => {
                machines.nodes.node_mut(id).kill();
                load.await_progress();
                machines.nodes.node_mut(id).start_again_there();
            }
            Fault::KilledBriefly => machines.reboot(id),
            Fault::Stopped => {
                machines.stop(id);
                machines.nodes.node_mut(id).start_again_there();
            }
            Fault::AllRestarted => {
                for id in machines.nodes.others(0) {
                    machines.stop(id);
                    machines.nodes.node_mut(id).start_again_there();
                    load.until_in_sync(&machines.nodes);
                }
            }
            Fault::Frozen => {
                signal(machines.nodes.node(id), Signal::STOP);
                testkit::pass_time(LONGER_THAN_SESSION, "the length of the fault");
                signal(machines.nodes.node(id), Signal::CONT);
            }
            Fault::NetworkFault(cut) => {
                machines.network.cut(id, cut);
                testkit::pass_time(LONGER_THAN_SESSION, "the length of the fault");
                machines.network.heal();
            }
            Fault::Slow => {
                let link = machines.network.slow_down(id);
                load.await_progress();
                drop(link);
            }
            Fault::SlowSyncs => {
                let tracer = slow_down_syncs(machines.nodes.node(id));
                testkit::pass_time(LONGER_THAN_SESSION, "the length of the fault");
                drop(tracer.finish());
            }
            Fault::DiskFull(disk) => {
                // The producers of the partitions there wait until there is space.
                let ballast = machines.disks(id).fill(disk);
                testkit::pass_time(LONGER_THAN_SESSION, "the length of the fault");
                drop(ballast);
                if machines.software == BrokerSoftware::Kafka {
                    // The log directory is out of service until the next start, or the process has ended.
                    machines.reboot(id);
                }
            }
            Fault::DiskFailed(disk) => {
                machines.disks(id).fail(disk);
                load.await_progress();
                if disk == 0 && machines.software == BrokerSoftware::Ottla {
                    // A node that can't store the metadata would never learn that others lead its partitions.
                    let status = machines.nodes.node_mut(id).wait();
                    assert_eq!(status.code(), Some(1), "node {id} has no metadata, and ended with {status}");
                }
                machines.reboot(id);
            }
            Fault::PowerLost => {
                [0, 1].into_iter().for_each(|disk| machines.disks(id).fail(disk));
                machines.reboot(id);
            }
        }
    }
}
