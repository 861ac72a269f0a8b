//! Nodes of Apache Kafka, unmodified: a broker that joins the controllers of another cluster, and nodes that
//! found one.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::sync::{Mutex, OnceLock, PoisonError};

use harness::tools::output_of;
use harness::{Broker, exits_in_time, keeps, pid_of, unused_address};
use rustix::process::{Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::kafka_release::KafkaRelease;
use crate::foreign_clients::session::{Process, java};

/// The id of the clusters that nodes of Apache Kafka found.
pub const CLUSTER: &str = "LO2UPbEzRpOvGJVYrP2oxA";

const STORAGE_TOOL: &str = "kafka.tools.StorageTool";

/// A running or stopped node of Apache Kafka. Dropping the value kills the process and, if the test failed, prints the
/// last lines of its log.
pub struct KafkaNode {
    release: KafkaRelease,
    bootstrap: String,
    process: Option<Child>,
    home: TempDir,
}

impl KafkaNode {
    /// Formats a directory for the broker `node` of the cluster `cluster`, and starts the broker. `quorum` is the
    /// setting by which it finds the controllers, `more` are other settings.
    pub fn broker(cluster: &str, node: i64, quorum: &str, more: &[&str]) -> KafkaNode {
        KafkaNode::broker_of(&KafkaRelease::chosen(), cluster, node, quorum, more)
    }

    /// Starts a broker of `release`, like [`KafkaNode::broker`].
    pub(super) fn broker_of(
        release: &KafkaRelease,
        cluster: &str,
        node: i64,
        quorum: &str,
        more: &[&str],
    ) -> KafkaNode {
        let bootstrap = unused_address();
        let settings = format!("process.roles=broker\nnode.id={node}\n{quorum}\nlisteners=PLAINTEXT://{bootstrap}");
        let options = quorum_option(quorum, "--no-initial-controllers");
        KafkaNode::start(release, cluster, bootstrap, &[&[&*settings], more].concat(), options.as_slice())
    }

    /// Founds the cluster [`CLUSTER`] with a node of `release` that is only a controller, and listens at `address`.
    /// `quorum` is the setting that names the controller, `more` are other settings.
    pub(super) fn controller(
        release: &KafkaRelease,
        node: i64,
        address: &str,
        quorum: &str,
        more: &[&str],
    ) -> KafkaNode {
        let settings = format!("process.roles=controller\nnode.id={node}\n{quorum}\nlisteners=CONTROLLER://{address}");
        let options = quorum_option(quorum, "--standalone");
        KafkaNode::start(release, CLUSTER, address.to_owned(), &[&[&*settings], more].concat(), options.as_slice())
    }

    /// Founds the cluster [`CLUSTER`] with nodes that are only controllers. Each listens at one of `addresses`, and
    /// their ids count from `first`.
    pub fn controllers(first: i64, addresses: &[String]) -> Vec<KafkaNode> {
        let voter = |(node, address)| format!("{node}@{address}:{node:x>21}A");
        let voters = (first..).zip(addresses).map(voter).collect::<Vec<_>>().join(",");
        let start = |(node, address): (i64, &String)| {
            let settings = format!(
                "process.roles=controller\nnode.id={node}\ncontroller.quorum.bootstrap.servers={}\nlisteners=CONTROLLER://{address}",
                addresses.join(",")
            );
            let options = ["--initial-controllers", &voters];
            KafkaNode::start(&KafkaRelease::chosen(), CLUSTER, address.clone(), &[&settings], &options)
        };
        (first..).zip(addresses).map(start).collect()
    }

    /// Founds a cluster whose only broker and controller is node 1, which listens for other nodes at `controller`.
    /// `quorum` is the setting that names the controller, `more` are other settings. The node knows ACLs, and all
    /// clients are superusers.
    pub fn founder(controller: &str, quorum: &str, more: &[&str]) -> KafkaNode {
        let bootstrap = unused_address();
        let settings = format!(
            "process.roles=broker,controller\nnode.id=1\n{quorum}\nsuper.users=User:ANONYMOUS\n\
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
             listeners=CONTROLLER://{controller},PLAINTEXT://{bootstrap}"
        );
        let (settings, options) = ([&[&*settings], more].concat(), quorum_option(quorum, "--standalone"));
        let node = KafkaNode::start(&KafkaRelease::chosen(), CLUSTER, bootstrap, &settings, options.as_slice());
        // The controller serves brokers earlier than this node's own broker serves clients.
        node.await_port();
        node
    }

    /// Starts a broker of Kafka 2.8 with the settings `more`. Returns it, and its ZooKeeper.
    pub fn with_zookeeper(more: &[&str]) -> [KafkaNode; 2] {
        let start = |class, settings: &dyn Fn(&KafkaNode) -> String| {
            let (release, home) = (KafkaRelease::of("2.8.2"), tempfile::tempdir().unwrap());
            let mut node = KafkaNode { release, bootstrap: unused_address(), process: None, home };
            fs::write(node.settings_file(), settings(&node)).unwrap();
            node.run(class);
            node.await_port();
            node
        };
        let zookeeper = start("org.apache.zookeeper.server.ZooKeeperServerMain", &|node| {
            let (address, data) = (node.bootstrap.replace(':', "\nclientPort="), node.data_dir());
            format!("clientPortAddress={address}\ndataDir={}\nadmin.enableServer=false\n", data.display())
        });
        let kafka = start("kafka.Kafka", &|node| {
            let common = properties(&node.home).replace("controller.listener.names=CONTROLLER\n", "");
            let (own, keeper) = (&node.bootstrap, &zookeeper.bootstrap);
            format!("{common}listeners=PLAINTEXT://{own}\nzookeeper.connect={keeper}\n{}", more.join("\n"))
        });
        [kafka, zookeeper]
    }

    /// Formats a directory and starts a node with `settings`. Clients and tools connect to it at `bootstrap`.
    fn start(
        release: &KafkaRelease,
        cluster: &str,
        bootstrap: String,
        settings: &[&str],
        options: &[&str],
    ) -> KafkaNode {
        let mut storage_tool = release.command(STORAGE_TOOL);
        let home = tempfile::Builder::new().prefix("ottla-kafka-").tempdir().unwrap();
        let file = home.path().join("server.properties");
        fs::write(&file, properties(&home) + &settings.join("\n")).unwrap();
        let mut format = vec!["format", "--cluster-id", cluster, "--config", file.to_str().expect("the path is UTF-8")];
        format.extend(options);
        format.extend(release.metadata_version.iter().flat_map(|name| ["--release-version", name]));
        if release.is_of_tools() {
            run_tool(STORAGE_TOOL, &format);
        } else {
            output_of(storage_tool.args(format), b"");
        }
        let mut node = KafkaNode { release: release.clone(), bootstrap, process: None, home };
        node.start_again();
        node
    }

    /// Starts the node's process again, on its directory and its port. Doesn't wait until it is ready.
    pub fn start_again(&mut self) {
        self.run("kafka.Kafka");
    }

    fn run(&mut self, class: &str) {
        assert!(self.process.is_none(), "the node was started while it still runs");
        let log = File::options().create(true).append(true).open(self.home.path().join("log")).unwrap();
        let mut command = self.release.command(class);
        command.arg(self.settings_file());
        command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        self.process = Some(command.spawn().unwrap());
    }

    /// Waits until the node accepts connections. On a busy machine that takes longer than clients wait for a response.
    #[track_caller]
    pub fn await_port(&self) {
        // A JVM that starts beside clients at full speed, on two busy cores, can need more than a minute.
        let connection = testkit::poll(testkit::PATIENCE * 4, || TcpStream::connect(&self.bootstrap).ok());
        assert!(connection.is_some(), "Apache Kafka does not listen");
    }

    /// Stops the node in order, with SIGTERM, and waits until it has ended.
    pub fn stop(&mut self) {
        let mut child = self.process.take().expect("the node runs");
        kill_process(pid_of(&child), Signal::TERM).unwrap();
        let has_ended = exits_in_time(&child);
        let _ = child.kill();
        child.wait().unwrap();
        assert!(has_ended, "the node of Apache Kafka did not shut down gracefully");
    }

    /// Kills the node's process with `kill -9`.
    pub fn kill(&mut self) {
        let mut child = self.process.take().expect("the node runs");
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Starts Ottla in place of the stopped node: on its data, at its address, and with its `server.properties`.
    pub fn continue_as_ottla(&self) -> Broker {
        self.start_ottla(&["--replace-kafka"])
    }

    /// Starts Ottla with the data directory, the address and the `server.properties` of the stopped node, and with
    /// `more` options.
    pub fn start_ottla(&self, more: &[&str]) -> Broker {
        let file = self.settings_file();
        let text = fs::read_to_string(&file).unwrap();
        let listeners = text.lines().find(|line| line.starts_with("listeners=")).expect("the node has listeners");
        let options = ["--config", file.to_str().expect("the path is UTF-8"), "--set", listeners];
        Broker::on_data_of(self.data_dir(), &self.bootstrap, &[&options, more].concat())
    }

    /// Returns the path of the node's `server.properties`.
    pub fn settings_file(&self) -> PathBuf {
        self.home.path().join("server.properties")
    }

    /// Returns the path of the node's data directory.
    pub fn data_dir(&self) -> PathBuf {
        self.home.path().join("data")
    }

    /// Returns the node's broker, for functions that ask any broker.
    pub fn as_broker(&self) -> Broker {
        Broker::with_data_at(self.bootstrap.clone(), self.home.path().join("data"))
    }
}

/// Runs a tool of Apache Kafka, given by its Java class, that connects to `broker`. The tool must succeed. Returns its
/// stdout.
#[track_caller]
pub fn ask(broker: &Broker, class: &str, args: &[&str]) -> String {
    run_tool(class, &[&["--bootstrap-server", broker.bootstrap()], args].concat())
}

/// Runs a tool of Apache Kafka, given by its Java class. The tool must succeed. Returns its stdout. All tools of a test
/// share one JVM, which ends with the test.
#[track_caller]
pub fn run_tool(class: &str, args: &[&str]) -> String {
    static TOOLS: OnceLock<Mutex<Process>> = OnceLock::new();
    let tools = TOOLS.get_or_init(|| Mutex::new(Process::start(&mut java("Tools"))));
    let job = json!({"class": class, "args": args, "stdin": ""});
    let answer = tools.lock().unwrap_or_else(PoisonError::into_inner).call(&job);
    let text = |name: &str| answer[name].as_str().unwrap();
    assert_eq!(answer["status"], Value::from(0), "{class} {args:?}: {}{}", text("stdout"), text("stderr"));
    text("stdout").to_owned()
}

impl Drop for KafkaNode {
    fn drop(&mut self) {
        if self.process.is_some() {
            self.kill();
        }
        if std::thread::panicking() {
            let log = fs::read_to_string(self.home.path().join("log")).unwrap_or_default();
            let last: Vec<&str> = log.lines().rev().take(40).collect();
            eprintln!("--- log of Apache Kafka's node, the last line first:\n{}\n---", last.join("\n"));
            let is_trouble = |line: &&str| line.contains("ERROR") || line.contains("Exception");
            let troubles: Vec<&str> = log.lines().rev().filter(is_trouble).take(8).collect();
            eprintln!("--- its errors, the last one first:\n{}\n---", troubles.join("\n"));
            self.home.disable_cleanup(keeps());
        }
    }
}

/// Returns `option` for the tool that formats a directory, unless the setting `quorum` names the voters. The tool
/// accepts no such option then.
fn quorum_option(quorum: &str, option: &'static str) -> Option<&'static str> {
    (!quorum.starts_with("controller.quorum.voters")).then_some(option)
}

/// Returns the settings that all nodes have, unless later lines replace them.
fn properties(home: &TempDir) -> String {
    let mut text = format!(
        "controller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
         log.dirs={}\ngroup.initial.rebalance.delay.ms=0\n",
        home.path().join("data").display()
    );
    for topic in ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"] {
        writeln!(text, "{topic}.replication.factor=1").unwrap();
    }
    text
}
