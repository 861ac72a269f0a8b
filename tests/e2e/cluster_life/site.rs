//! The machines of a cluster's life, and the operations on their nodes. A node has the number of its machine as id.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use harness::clocks::Clocks;
use harness::{Broker, BrokerPlacement, ottla_binary, revision};
use testkit::Random;

use super::archive::Archive;
use super::life::{Life, bootstrap, ottla_at};
use super::model::none;
use super::operators::UNDELETED;
use crate::replication::disks::Disks;
use crate::replication::network::{Network, address};

/// The number of machines. One of them has no node for a part of the time.
pub const MACHINES: usize = 4;

/// The settings of all nodes. Those for failures are the defaults, so that the times of the manual apply.
const SETTINGS: [&str; 10] = [
    "auto.create.topics.enable=false",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "group.initial.rebalance.delay.ms=0",
    "log.initial.task.delay.ms=0",
    "log.retention.check.interval.ms=1000",
    "offsets.retention.check.interval.ms=1000",
    "log.cleaner.backoff.ms=500",
    "ottla.scrub.interval.ms=3000",
];

/// The machines with their network.
pub struct Site<'s> {
    pub network: &'s Network,
    pub life: &'s Life,
    machines: Vec<Machine>,
    // The nodes end before the store is unmounted.
    pub archive: Archive,
    /// The ids of the cluster's nodes.
    members: BTreeSet<i32>,
    /// The node whose drain has begun.
    draining: Option<i32>,
}

/// A machine with two disks. The first one has the cluster metadata.
pub struct Machine {
    // The node ends before its disks are unmounted.
    pub node: Broker,
    pub disks: Disks,
    pub clocks: Clocks,
}

impl<'s> Site<'s> {
    /// Starts a cluster of three nodes.
    pub fn found(network: &'s Network, life: &'s Life) -> Site<'s> {
        let machines = (1..=MACHINES as i32).map(|id| Machine::new(network, id)).collect();
        let mut site =
            Site { network, life, machines, archive: Archive::mount(), members: BTreeSet::new(), draining: None };
        for id in 1..=3 {
            site.machine(id).node.set_binary(revision::program());
            site.join(id);
        }
        life.insist("three nodes become controllers", || life.ottla("cluster wait --timeout 20s").map(drop));
        site
    }

    pub fn machine(&mut self, id: i32) -> &mut Machine {
        &mut self.machines[id as usize - 1]
    }

    pub fn any_node(&self, random: &mut Random) -> i32 {
        *self.members.iter().nth(random.index(self.members.len())).unwrap()
    }

    /// Waits until `ottla cluster --check` passes, which it must once a fault is over.
    pub fn await_health(&self) {
        self.life.insist("the cluster recovers by itself", || check().map_err(|problems| problems.join("; ")));
    }

    /// Restarts a node with the present release as soon as `ottla cluster wait` calls that safe.
    pub fn roll(&mut self, id: i32) {
        let life = self.life;
        life.insist(format!("node {id} can be spared"), || {
            life.ottla(&format!("cluster wait {id} --timeout 20s")).map(drop)
        });
        self.stop(id);
        life.await_progress(format!("node {id}, which was safe to stop"));
        self.machine(id).node.set_binary(ottla_binary().into());
        self.start(id);
    }

    /// Takes the next step from three nodes over four back to three. Other steps happen in between.
    pub fn resize(&mut self, random: &mut Random) {
        let life = self.life;
        if let Some(spare) = (1..=MACHINES as i32).find(|id| !self.members.contains(id)) {
            return self.join(spare);
        }
        let Some(id) = self.draining.take() else {
            let id = self.any_node(random);
            self.draining = life.ottla(&format!("cluster drain {id} --no-wait")).is_ok().then_some(id);
            return;
        };
        life.insist(format!("node {id} is drained"), || {
            let [_, warnings] = life.ottla_with_warnings(&format!("cluster drain {id}"))?;
            // An undelete may need the logs that the node keeps, so the operator waits for it.
            let is_needed = UNDELETED.iter().any(|topic| warnings.contains(&format!("`{topic}` (kept until")));
            if is_needed { Err(warnings) } else { Ok(()) }
        });
        self.await_health();
        self.stop(id);
        life.insist(format!("node {id} is removed"), || life.ottla(&format!("cluster remove {id}")).map(drop));
        self.members.remove(&id);
        self.machine(id).log_dirs().into_iter().for_each(|dir| fs::remove_dir_all(dir).unwrap());
    }

    pub fn start(&mut self, id: i32) {
        let machine = self.machine(id);
        let foreign = machine.add_foreign_file();
        machine.node.start_again();
        let gone = foreign.into_iter().filter(|file| !file.exists());
        self.life.expect("a start leaves the files of other programs", none("deleted", gone));
        self.life.note(format!("node {id} has started"));
    }

    fn stop(&mut self, id: i32) {
        self.life.note(format!("node {id} stops"));
        let status = self.machine(id).node.stop();
        self.life.expect(format!("node {id} stops in order"), status.success().then_some(()).ok_or(status.to_string()));
    }

    fn join(&mut self, id: i32) {
        let own = [format!("node.id={id}"), format!("listeners=PLAINTEXT://{}", listener(id))];
        let store = self.archive.settings();
        let settings = SETTINGS.map(str::to_owned).into_iter().chain(own).chain(store);
        let mut options: Vec<String> = settings.flat_map(|setting| ["--set".to_owned(), setting]).collect();
        let others: Vec<String> = self.members.iter().copied().map(listener).collect();
        options.extend(if others.is_empty() {
            vec!["--cluster".into()]
        } else {
            vec!["--join".into(), others.join(",")]
        });
        self.machine(id).node.set_options(options);
        self.start(id);
        self.members.insert(id);
    }
}

impl Machine {
    fn new(network: &Network, id: i32) -> Machine {
        let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
        let place = BrokerPlacement { log_dirs: log_dirs(&disks).into(), network: Some(network.process(id)) };
        let mut node = Broker::unstarted(place);
        Machine { clocks: Clocks::of(&mut node), node, disks }
    }

    /// Lets another program use the second log directory, once the node has created it. Returns the program's file.
    fn add_foreign_file(&self) -> Option<PathBuf> {
        let dir = Some(&self.log_dirs()[1]).filter(|dir| dir.exists())?.join("postgres-15");
        let file = dir.join("PG_VERSION");
        fs::create_dir_all(&dir).and_then(|()| fs::write(&file, "15\n")).unwrap();
        Some(file)
    }

    fn log_dirs(&self) -> [PathBuf; 2] {
        log_dirs(&self.disks)
    }
}

fn log_dirs(disks: &Disks) -> [PathBuf; 2] {
    [0, 1].map(|disk| disks.path(disk).join("data"))
}

/// Returns the address of the node on the machine `id`.
pub fn listener(id: i32) -> String {
    format!("{}:9092", address(id as usize))
}

/// Runs `ottla cluster --check`. The error has its problems, or the reason why it knows none. The cordon of a drain
/// doesn't count.
pub fn check() -> Result<(), Vec<String>> {
    let Err(output) = ottla_at(&bootstrap(), "cluster --check") else { return Ok(()) };
    let is_problem = |line: &&str| {
        let is_summary = line.starts_with("error: the cluster has ") && line.contains(" problem");
        (line.starts_with("warning: ") || line.starts_with("error: ")) && !is_summary && !line.contains("is cordoned")
    };
    let problems: Vec<String> = output.lines().filter(is_problem).map(str::to_owned).collect();
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}
