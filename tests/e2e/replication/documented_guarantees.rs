//! Tests of the promises in `docs/reference/guarantees.md`, on clusters that have only the options of the guide. Each
//! row of its tables is tried with open listeners, and with `--tls --login`.

/// Makes two tests of each function that takes a [`ListenerSecurity`]. The marks of extended tests follow its name.
/// The test with TLS and logins repeats the scenario at a higher cost, so it is always an extended one.
macro_rules! open_and_secure {
    ($($name:ident $(($($mark:ident),*))?)*) => {
        $(mod $name {
            #[test$(($($mark),*))?]
            fn open() {
                super::$name(super::ListenerSecurity::Open);
            }

            #[test(long $($(, $mark)*)?)]
            fn secure() {
                super::$name(super::ListenerSecurity::Secure);
            }
        })*
    };
}

mod elections;
mod failures;
mod node_changes;

use std::process::{Command, Output};
use std::thread;
use std::time::Instant;

use harness::tools::{output_of, run};
use harness::{Broker, BrokerPlacement, PATIENCE, ottla_binary};
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::cli::json_lines;
use crate::security::sasl::{ADMIN, ADMIN_PASSWORD, password_file};

/// The topic of all tests. It has three partitions, and the replicas and configs that a topic gets without settings.
const TOPIC: &str = "t";

/// The protection of a cluster's listeners.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ListenerSecurity {
    Open,
    /// `--tls --login`, with the private CA of the first node.
    Secure,
}

/// A cluster with the topic [`TOPIC`], and the records that it has acknowledged. The ids of the nodes count from 1.
struct Cluster {
    nodes: Vec<Broker>,
    access: ListenerSecurity,
    /// The directory with the password, the invitation and the certificate of the CA.
    secrets: TempDir,
    /// The node to which commands go.
    asked: i32,
    acknowledged: Vec<String>,
}

impl Cluster {
    /// Starts three nodes with more `options`.
    fn start(access: ListenerSecurity, options: &[&str]) -> Cluster {
        Cluster::start_at(access, |_| {
            (BrokerPlacement::default(), options.iter().map(|&option| option.to_owned()).collect())
        })
    }

    /// Starts three nodes and writes the first records. `place` returns the place of the node with an id, and more
    /// options for it.
    fn start_at(access: ListenerSecurity, place: impl Fn(i32) -> (BrokerPlacement, Vec<String>)) -> Cluster {
        let mut cluster = Cluster::empty(access);
        for (place, options) in (1..=3).map(place) {
            cluster.join_at(place, options);
        }
        cluster.until("three nodes vote", &["cluster", "quorum"], |quorum| {
            super::quorum_recovery::voters(quorum).len() == 3
        });
        cluster.with_records()
    }

    fn empty(access: ListenerSecurity) -> Cluster {
        let secrets = tempfile::tempdir().unwrap();
        password_file(secrets.path(), "password", ADMIN_PASSWORD);
        Cluster { nodes: Vec::new(), access, secrets, asked: 1, acknowledged: Vec::new() }
    }

    /// Creates the topic, and writes the first records to all replicas.
    fn with_records(mut self) -> Cluster {
        self.ottla(&["topic", "create", TOPIC, "--partitions", "3"]);
        self.until_healthy();
        self.write();
        self
    }

    /// Starts another node, and returns its id.
    fn join(&mut self) -> i32 {
        self.join_at(BrokerPlacement::default(), Vec::new());
        let id = self.nodes.len() as i32;
        self.until("the new node is listed", &["cluster"], |cluster| {
            cluster["brokers"].as_array().unwrap().iter().any(|row| row["id"] == id && row["state"] == "running")
        });
        id
    }

    fn join_at(&mut self, place: BrokerPlacement, mut options: Vec<String>) {
        let secret = |name: &str| self.secrets.path().join(name).display().to_string();
        options.extend(self.nodes.first().iter().flat_map(|first| ["--join", first.bootstrap()]).map(str::to_owned));
        if self.access == ListenerSecurity::Secure {
            options
                .extend(["--tls", "--login", "--as", ADMIN, "--password-file", &secret("password")].map(str::to_owned));
            options.extend(self.nodes.first().iter().flat_map(|_| ["--cert".to_owned(), secret("node.pem")]));
        }
        let node = Broker::own_at(place, &options.iter().map(String::as_str).collect::<Vec<_>>());
        if self.access == ListenerSecurity::Secure && self.nodes.is_empty() {
            let mut invite = Command::new(ottla_binary());
            output_of(invite.current_dir(&self.secrets).args(["cert", "node", "--data"]).arg(node.data_dir()), b"");
            std::fs::copy(node.data_dir().join("tls/ca.pem"), secret("ca.pem")).unwrap();
        }
        self.nodes.push(node);
    }

    fn node(&mut self, id: i32) -> &mut Broker {
        &mut self.nodes[id as usize - 1]
    }

    /// Kills these nodes at the same time: none of them sees another one die.
    fn kill(&mut self, ids: &[i32]) {
        ids.iter().for_each(|id| harness::signal(self.node(*id), Signal::STOP));
        ids.iter().for_each(|id| self.node(*id).kill());
    }

    /// Starts these nodes at the same time, because none may be ready without the others.
    fn restart(&mut self, ids: &[i32]) {
        let nodes = (1..).zip(&mut self.nodes).filter(|(id, _)| ids.contains(id));
        thread::scope(|scope| nodes.for_each(|(_, node)| drop(scope.spawn(move || node.start_again_there()))));
    }

    /// Gives a stopped node an empty directory, and the option with its old id.
    fn replace_disk(&mut self, id: i32) {
        let node = self.node(id);
        std::fs::remove_dir_all(node.data_dir()).unwrap();
        let mut options = node.set_options(Vec::new());
        options.extend(["--set".to_owned(), format!("node.id={id}")]);
        node.set_options(options);
    }

    /// Copies the directory of a running node as a snapshot of its disk would.
    fn snapshot(&mut self, id: i32) {
        let node = self.node(id);
        harness::signal(node, Signal::STOP);
        output_of(Command::new("cp").arg("-a").args([node.data_dir(), node.home().join("snapshot")]), b"");
        harness::signal(node, Signal::CONT);
    }

    /// Replaces the directory of a stopped node by its snapshot.
    fn restore(&mut self, id: i32) {
        let node = self.node(id);
        std::fs::remove_dir_all(node.data_dir()).unwrap();
        std::fs::rename(node.home().join("snapshot"), node.data_dir()).unwrap();
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(ottla_binary());
        command.args(args).args(["--bootstrap", self.nodes[self.asked as usize - 1].bootstrap()]);
        if self.access == ListenerSecurity::Secure {
            command.arg("--ca").arg(self.secrets.path().join("ca.pem"));
            command.env("OTTLA_USER", ADMIN).env("OTTLA_PASSWORD", ADMIN_PASSWORD);
        }
        command
    }

    /// Runs a command that may fail.
    fn attempt(&self, args: &[&str]) -> Output {
        run(&mut self.command(args), b"")
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    fn ottla(&self, args: &[&str]) -> String {
        String::from_utf8(output_of(&mut self.command(args), b"")).unwrap()
    }

    /// Repeats a command until it succeeds and `is_reached` accepts the first JSON object that it prints.
    #[track_caller]
    fn until(&self, what: &str, args: &[&str], is_reached: impl Fn(&Value) -> bool) -> Value {
        testkit::wait_for_ok(|| {
            let ended = self.attempt(&[args, &["--json"]].concat());
            let shown = json_lines(&ended.stdout).into_iter().next().unwrap_or_default();
            if ended.status.success() && is_reached(&shown) {
                return Ok(shown);
            }
            Err(format!("{what}, but {shown} {}", String::from_utf8_lossy(&ended.stderr)))
        })
    }

    /// Waits until all nodes run and all replicas are in sync, as the guide does between two restarts.
    #[track_caller]
    fn until_healthy(&self) {
        self.until("nothing is wrong", &["cluster", "--check"], |_| true);
    }

    /// Waits until `is_reached` accepts each partition of the topic, and returns them.
    #[track_caller]
    fn until_partitions(&self, what: &str, is_reached: impl Fn(&Value) -> bool) -> Vec<Value> {
        let all = |topic: &Value| topic["partitions"].as_array().unwrap().clone();
        all(&self.until(what, &["topic", "describe", TOPIC], |topic| all(topic).iter().all(&is_reached)))
    }

    /// Writes two new records to each partition with `acks=all`.
    #[track_caller]
    fn write(&mut self) {
        let records: Vec<String> = (0..6).map(|number| format!("{:04}", self.acknowledged.len() + number)).collect();
        let mut produce = self.command(&["produce", TOPIC, "--acks", "all", "--partitioner", "round-robin"]);
        output_of(&mut produce, records.join("\n").as_bytes());
        self.acknowledged.extend(records);
    }

    /// Asserts that the cluster takes records, and that consumers get each acknowledged one once.
    #[track_caller]
    fn assert_works(&mut self) {
        self.write();
        let deadline = Instant::now() + PATIENCE;
        // A consumer that reaches a deposed leader gets only the older records.
        loop {
            let mut read: Vec<String> = self.ottla(&["consume", TOPIC]).lines().map(str::to_owned).collect();
            read.sort_unstable();
            if read.len() >= self.acknowledged.len() || Instant::now() >= deadline {
                return assert_eq!(read, self.acknowledged);
            }
        }
    }

    /// Asserts that the cluster gets healthy without help, works, and has the same bytes on all replicas.
    #[track_caller]
    fn assert_healed(&mut self) {
        self.until_healthy();
        self.assert_works();
        for partition in self.until_partitions("all are in sync", |partition| ids(&partition["isr"]).len() == 3) {
            let index = partition["partition"].as_i64().unwrap() as i32;
            let logs: Vec<_> = ids(&partition["isr"]).into_iter().map(|id| self.log(id, index)).collect();
            assert!(logs.iter().all(|log| !log.is_empty() && *log == logs[0]), "the replicas of {partition} differ");
        }
    }

    fn log(&mut self, id: i32, partition: i32) -> Vec<u8> {
        super::log_bytes(&self.node(id).partition_dir(TOPIC, partition))
    }
}

/// Returns the numbers in a JSON list.
fn ids(list: &Value) -> Vec<i32> {
    list.as_array().unwrap().iter().map(|id| id.as_i64().unwrap() as i32).collect()
}
