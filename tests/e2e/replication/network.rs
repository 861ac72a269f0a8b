//! A network with an address for each node, in which a test breaks connections. It needs root, `ip`, `nft`, `nsenter`
//! and `unshare`.
//!
//! The process of the test gets a network namespace of its own, which ends with it. So nothing outside of the test
//! changes.

mod late_requests;

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};

use harness::repository_path;
use harness::tools::python;

/// The variable that tells the inner process that it has a network of its own.
const INSIDE: &str = "OTTLA_INNER_TEST";
/// The chain of nftables through which packets between nodes pass.
const CHAIN: &str = "bridge faults forward";
/// The program that delays packets. Not every kernel can do that itself (`tc netem`).
const DELAY: &str = "tests/e2e/replication/delay.py";
/// The time in milliseconds for which a slow link delays a packet.
const DELAY_MS: u32 = 100;

/// The network of one test. The test itself and its clients have an address in it, too.
pub struct Network {
    /// A process in the network namespace of each node, which keeps the namespace.
    nodes: Vec<Child>,
}

/// The way in which a node is cut off from the other nodes. Clients still reach it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NetworkFault {
    /// No packet passes.
    Alone,
    /// The node hears the others, but they don't hear it.
    Mute,
    /// The others hear the node, but it doesn't hear them.
    Deaf,
    /// Every fifth packet is lost.
    Lossy,
}

/// A slow link between a node and the network. Dropping the value makes the link fast again.
pub struct SlowLink {
    id: i32,
    relay: Child,
}

impl Network {
    /// Calls `body` with a network for `count` nodes. The test's process first starts over in a network namespace of
    /// its own, so this must be the first step of the test.
    pub fn run(count: usize, body: impl FnOnce(&Network)) {
        if std::env::var_os(INSIDE).is_some() {
            return body(&Network::new(count));
        }
        if !rustix::process::geteuid().is_root() {
            testkit::cannot_run("only root can create network namespaces");
        }
        for tool in ["nft list tables", "ip link", "nsenter --version"] {
            testkit::require(Command::new("unshare").arg("--net").args(tool.split(' ')));
        }
        let error = Command::new("unshare").arg("--net").args(std::env::args_os()).env(INSIDE, "1").exec();
        panic!("unshare: {error}");
    }

    fn new(count: usize) -> Network {
        run("ip link set lo up");
        // Otherwise the address changes with the links of the bridge, and with it what the nodes have noted for the
        // clients.
        run("ip link add hub address 02:00:00:00:00:64 type bridge");
        run(&format!("ip address add {}/24 dev hub", address(100)));
        run("ip link set hub up");
        // A link that is slowed down is no part of the bridge. The clients' address must not be found there.
        std::fs::write("/proc/sys/net/ipv4/conf/all/arp_ignore", "1").unwrap();
        run("nft add table bridge faults");
        run(&format!("nft add chain {CHAIN} {{ type filter hook forward priority 0; }}"));
        Network { nodes: (1..=count).map(join).collect() }
    }

    /// Returns the id of a process in the network namespace of a node, as
    /// [`BrokerPlacement`](harness::BrokerPlacement) needs it.
    pub fn process(&self, id: i32) -> u32 {
        self.nodes[id as usize - 1].id()
    }

    /// Cuts the node `id` off from the other nodes until [`Network::heal`].
    pub fn cut(&self, id: i32, cut: NetworkFault) {
        let node = address(id as usize);
        let (from, to) = (format!("ip saddr {node}"), format!("ip daddr {node}"));
        let rules = match cut {
            NetworkFault::Alone => vec![from, to],
            NetworkFault::Mute => vec![from],
            NetworkFault::Deaf => vec![to],
            NetworkFault::Lossy => vec!["numgen random mod 5 < 1".to_owned()],
        };
        rules.iter().for_each(|rule| run(&format!("nft add rule {CHAIN} {rule} drop")));
    }

    /// Cuts the link between two nodes until [`Network::heal`].
    pub fn cut_link(&self, one: usize, other: usize) {
        for (from, to) in [(one, other), (other, one)] {
            run(&format!("nft add rule {CHAIN} ip saddr {} ip daddr {} drop", address(from), address(to)));
        }
    }

    /// Drops what the node `from` sends to the port 9092 of the node `to`, until [`Network::heal`].
    pub fn cut_calls(&self, from: usize, to: usize) {
        run(&format!("nft add rule {CHAIN} ip saddr {} ip daddr {} tcp dport 9092 drop", address(from), address(to)));
    }

    /// Delays all packets from and to the node `id`, also those of clients.
    pub fn slow_down(&self, id: i32) -> SlowLink {
        run(&format!("ip link add slow{id} type veth peer name relay{id}"));
        run(&format!("ip link set node{id} nomaster"));
        run(&format!("ip link set slow{id} master hub up"));
        run(&format!("ip link set relay{id} up"));
        let mut relay = Command::new(python());
        relay.arg(repository_path(DELAY)).args([format!("node{id}"), format!("relay{id}"), DELAY_MS.to_string()]);
        // The process ends when its stdin is closed, so not later than the test.
        SlowLink { id, relay: relay.stdin(Stdio::piped()).spawn().unwrap() }
    }

    /// Lets all packets pass again.
    pub fn heal(&self) {
        run(&format!("nft flush chain {CHAIN}"));
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            let _ = node.kill();
            let _ = node.wait();
        }
    }
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        let _ = self.relay.kill();
        let _ = self.relay.wait();
        run(&format!("ip link delete slow{}", self.id));
        run(&format!("ip link set node{} master hub", self.id));
    }
}

/// Returns the IP address of a node.
pub fn address(id: usize) -> String {
    format!("10.99.0.{id}")
}

/// Connects a new network namespace for the node `id`, and returns the process in it.
fn join(id: usize) -> Child {
    let mut command = Command::new("unshare");
    // The process ends when its stdin is closed, so not later than the test.
    let node = command.args(["--net", "cat"]).stdin(Stdio::piped()).process_group(0).spawn().unwrap();
    let namespace = format!("/proc/{}/ns/net", node.id());
    let own = std::fs::read_link("/proc/self/ns/net").unwrap();
    while std::fs::read_link(&namespace).unwrap() == own {
        std::thread::yield_now();
    }
    run(&format!("ip link add node{id} type veth peer name eth0 netns {}", node.id()));
    run(&format!("ip link set node{id} master hub up"));
    let inside = format!("nsenter --net={namespace} ip");
    run(&format!("{inside} address add {}/24 dev eth0", address(id)));
    run(&format!("{inside} link set eth0 up"));
    run(&format!("{inside} link set lo up"));
    node
}

/// Runs a program with its arguments, which must succeed.
fn run(line: &str) {
    let mut words = line.split(' ');
    let output = Command::new(words.next().expect("a program")).args(words).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
}
