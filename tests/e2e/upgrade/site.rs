//! A cluster whose files all lie in one directory, which can be packed and opened elsewhere by another binary.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use harness::connection::{Connection, error_name};
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement, ottla_binary, unused_address};
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::Request;
use serde_json::Value;
use tempfile::TempDir;

use super::release::{Release, WITH_FLUSH_JOURNAL, WITH_LINKS};
use crate::cli::json_lines;
use crate::groups::member::text;
use crate::replication::Nodes;

/// The settings of all nodes, in any release. The long times are a thousand years, or the most that a key takes.
const SETTINGS: [&str; 25] = [
    // Nothing expires, however old the directories are.
    "log.retention.ms=-1",
    "log.cleaner.delete.retention.ms=31536000000000",
    "log.segment.delete.delay.ms=31536000000000",
    "offsets.retention.minutes=2147483647",
    "producer.id.expiration.check.interval.ms=2147483647",
    "transaction.max.timeout.ms=2147483647",
    "transaction.remove.expired.transaction.cleanup.interval.ms=2147483647",
    "delegation.token.expiry.time.ms=31536000000000",
    "delegation.token.max.lifetime.ms=31536000000000",
    // Stored members of groups stay for a whole test without a heartbeat.
    "group.consumer.max.session.timeout.ms=1800000",
    "group.streams.max.session.timeout.ms=1800000",
    // The directories stay small, and nothing waits.
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "log.initial.task.delay.ms=0",
    "log.cleaner.backoff.ms=200",
    // Nodes and tests may do everything. Users log in at a second listener, where ACLs apply to them.
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
     user_bob=\"secret\";",
    "delegation.token.secret.key=secret",
    "auto.create.topics.enable=false",
];

/// The nodes of a cluster, and their directory. That has the two log directories of each node, the backup, the store of
/// tiered topics, and the log directories of the cluster that a link copies.
pub struct Site<'a> {
    /// The release that has written the content.
    pub release: Release<'a>,
    pub nodes: Nodes,
    /// The cluster that a link copies.
    pub source: Option<Broker>,
    binary: PathBuf,
    /// The addresses of each node: for nodes and tests, and for logins.
    addresses: Vec<[String; 2]>,
    /// The nodes' `default.replication.factor`. Without one, topics grow as nodes join.
    replication_factor: Option<usize>,
    home: TempDir,
}

impl<'a> Site<'a> {
    /// Returns an empty site without nodes, for `count` nodes of `binary` that listen on the next `addresses`.
    pub fn new(release: Release<'a>, binary: &Path, count: usize, mut address: impl FnMut() -> String) -> Site<'a> {
        let home = tempfile::Builder::new().prefix("ottla-upgrade-").tempdir().unwrap();
        let addresses = (0..count).map(|_| [address(), address()]).collect();
        let replication_factor = if count == 1 && release.is_at_least(WITH_FLUSH_JOURNAL) { None } else { Some(count) };
        let nodes = Nodes::of(Vec::new());
        Site { release, nodes, source: None, binary: binary.to_owned(), addresses, replication_factor, home }
    }

    /// Unpacks `archive`, and starts its `count` nodes with the present binary on free ports.
    pub fn open(release: Release<'a>, archive: &Path, count: usize) -> Site<'a> {
        let mut site = Site::new(release, Path::new(ottla_binary()), count, unused_address);
        // Files with their old times would count as the snapshot of a running node.
        output_of(site.tar().args(["--extract", "--touch", "--no-same-owner", "--file"]).arg(archive), b"");
        if site.path("source").exists() {
            site.start_source(&unused_address());
        }
        site.nodes = Nodes::of(site.ids().map(|id| site.node(id, site.ids().filter(|other| *other != id))).collect());
        site.start_again();
        site
    }

    /// Starts the nodes of a new cluster one after the other. `prepare` gets each node before its start.
    pub fn found(&mut self, mut prepare: impl FnMut(&mut Broker)) {
        fs::create_dir(self.path("store")).unwrap();
        for id in self.ids() {
            let mut node = self.node(id, 1..id);
            prepare(&mut node);
            node.start_again();
            self.nodes.add(node);
        }
    }

    /// Starts a further node, which joins the cluster.
    pub fn join(&mut self) {
        self.addresses.push([unused_address(), unused_address()]);
        let id = self.addresses.len() as i32;
        let mut node = self.node(id, 1..id);
        node.start_again();
        self.nodes.add(node);
    }

    /// Returns whether the release has marked the topics, so that they get more replicas as nodes join.
    pub fn has_growing_topics(&self) -> bool {
        self.replication_factor.is_none()
    }

    /// Starts the cluster that the profile `source` names.
    pub fn start_source(&mut self, address: &str) {
        let mut source = self.broker("source", &[address.to_owned(), unused_address()], &[]);
        source.start_again();
        fs::create_dir_all(self.path("profiles")).unwrap();
        fs::write(self.path("profiles/source.properties"), format!("bootstrap.servers={address}\n")).unwrap();
        self.source = Some(source);
    }

    /// Returns the node `id`, which has no process yet and knows the nodes `others`.
    fn node(&self, id: i32, others: impl Iterator<Item = i32>) -> Broker {
        let mut settings =
            Vec::from_iter(self.replication_factor.map(|count| format!("default.replication.factor={count}")));
        let others: Vec<&str> = others.map(|other| &*self.addresses[other as usize - 1][0]).collect();
        if !others.is_empty() {
            settings.push(format!("controller.quorum.bootstrap.servers={}", others.join(",")));
        }
        if self.release.is_at_least(WITH_LINKS) {
            settings.push(format!("ottla.tier.url=file://{}", self.path("store").display()));
            settings.push(format!("ottla.link.profiles.dir={}", self.path("profiles").display()));
            settings.push("remote.log.manager.task.interval.ms=200".to_owned());
            settings.push("log.retention.check.interval.ms=200".to_owned());
        }
        self.broker(&format!("node{id}"), &self.addresses[id as usize - 1], &settings)
    }

    fn broker(&self, name: &str, [plain, login]: &[String; 2], more: &[String]) -> Broker {
        let log_dirs = ["a", "b"].map(|dir| self.path(name).join(dir)).into();
        let mut broker = Broker::unstarted(BrokerPlacement { log_dirs, network: None });
        let listeners = format!("listeners=PLAINTEXT://{plain},LOGIN://{login}");
        let settings = SETTINGS.into_iter().chain(more.iter().map(String::as_str)).chain([&*listeners]);
        broker.set_options(settings.flat_map(|setting| ["--set", setting]).map(str::to_owned).collect());
        broker.set_binary(self.binary.clone());
        broker
    }

    /// Returns the ids of the nodes.
    pub fn ids(&self) -> impl Iterator<Item = i32> + use<> {
        1..=self.addresses.len() as i32
    }

    /// Returns the path of a file in the site's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Kills all nodes.
    pub fn kill(&mut self) {
        self.ids().for_each(|id| self.nodes.node_mut(id).kill());
        self.source.iter_mut().for_each(Broker::kill);
    }

    /// Shuts all nodes down gracefully.
    pub fn stop(&mut self) {
        self.ids().for_each(|id| self.nodes.node(id).interrupt());
        self.ids().for_each(|id| assert!(self.nodes.node_mut(id).wait().success()));
        self.source.iter_mut().for_each(|source| assert!(source.stop().success()));
    }

    /// Starts all nodes that don't run, and waits until all replicas are in sync.
    pub fn start_again(&mut self) {
        self.source.iter_mut().filter(|source| !source.is_ours()).for_each(Broker::start_again);
        self.nodes.start_together(None);
        self.until_in_sync();
    }

    /// Waits until all replicas of all topics are in sync.
    pub fn until_in_sync(&self) {
        self.nodes.connection().topics().iter().for_each(|topic| self.nodes.until_in_sync(topic));
    }

    /// Writes the directory to `archive`. No node may run.
    pub fn pack(&self, archive: &Path) {
        let options = ["--create", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--file"];
        output_of(self.tar().args(options).arg(archive).args(["--exclude=./profiles", "."]), b"");
    }

    fn tar(&self) -> Command {
        let mut tar = Command::new("tar");
        tar.current_dir(self.home.path()).arg("--gzip");
        tar
    }

    /// Returns the command of the nodes' binary with the words of `line`, for the node at `address`. Paths in `line`
    /// begin at the site's directory.
    pub fn command(&self, address: &str, line: &str) -> Command {
        let mut command = Command::new(&self.binary);
        command.current_dir(self.home.path()).args(line.split(' ')).args(["--bootstrap", address]);
        command
    }

    /// Runs the command `line` with `input`, and returns its output. The command must succeed.
    pub fn run(&self, line: &str, input: &str) -> String {
        String::from_utf8(output_of(&mut self.command(&self.nodes.addresses(), line), input.as_bytes())).unwrap()
    }

    /// Runs the command `line` like [`Site::run`], for the cluster that a link copies.
    pub fn run_at_source(&self, line: &str, input: &str) {
        output_of(&mut self.command(self.source.as_ref().unwrap().bootstrap(), line), input.as_bytes());
    }

    /// Runs the command `line` like [`Site::run`], and returns the JSON objects that it prints.
    pub fn objects(&self, line: &str) -> Vec<Value> {
        json_lines(self.run(&format!("{line} --json"), "").as_bytes())
    }

    /// Sends `request` to one node after the other, until the leader or coordinator that it is meant for accepts it.
    /// `code` returns the error code of a response.
    #[track_caller]
    pub fn ask<R: Request>(&self, version: i16, request: &R, code: impl Fn(&R::Response) -> i16) -> R::Response {
        testkit::wait_for_ok(|| {
            let mut errors = Vec::new();
            for id in self.ids() {
                let response = Connection::open(self.nodes.node(id)).call(version, request);
                match code(&response) {
                    0 => return Ok(response),
                    error => errors.push(error_name(error)),
                }
            }
            Err(format!("the nodes answer {errors:?}"))
        })
    }

    /// Returns the address at which users log in at node 1.
    pub fn login_address(&self) -> &str {
        &self.addresses[0][1]
    }

    /// Returns a connection of `bob`, a user of the nodes' settings.
    pub fn connection_of_bob(&self) -> Connection {
        let mut connection = Connection::to(self.login_address());
        assert_eq!(connection.call(1, &SaslHandshakeRequest::default().with_mechanism(text("PLAIN"))).error_code, 0);
        let login = SaslAuthenticateRequest::default().with_auth_bytes("\0bob\0secret".into());
        assert_eq!(connection.call(2, &login).error_code, 0);
        connection
    }
}
