//! Runs the commands of `docs/guides/secure-cluster.md` as they stand there. Only the addresses and the data
//! directories of the nodes are replaced, and all nodes share one working directory, so that no file has to be copied.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use harness::tools::run;
use harness::{Broker, BrokerPlacement, ottla_binary, unused_address};
use tempfile::TempDir;

use crate::cli::json_lines;

const PAGE: &str = include_str!("../../../../docs/guides/secure-cluster.md");
/// The heading from which on the page is about another cluster.
const WITH_CERTIFICATES: &str = "## mTLS instead of passwords";

/// An operator who follows a part of the page.
struct Operator {
    /// The blocks of commands or settings that are still to come.
    blocks: VecDeque<Vec<&'static str>>,
    /// The lines that have set variables of the shell.
    variables: Vec<&'static str>,
    addresses: [String; 3],
    nodes: BTreeMap<usize, Broker>,
    home: TempDir,
}

impl Operator {
    /// Begins with the first block of `text`, which is the content of `secure.properties`.
    fn new(text: &'static str) -> Operator {
        let block = |paragraph: &'static str| paragraph.lines().map(|line| line.strip_prefix("    ")).collect();
        let mut blocks: VecDeque<Vec<&str>> =
            text.split("\n\n").filter(|paragraph| !paragraph.is_empty()).filter_map(block).collect();
        let home = tempfile::tempdir().unwrap();
        std::fs::write(home.path().join("secure.properties"), blocks.pop_front().unwrap().join("\n")).unwrap();
        let addresses = [(); 3].map(|()| unused_address());
        Operator { blocks, variables: Vec::new(), addresses, nodes: BTreeMap::new(), home }
    }

    /// Runs the next `count` blocks, and waits for each node that they start.
    fn follow(&mut self, count: usize) {
        for line in self.blocks.drain(..count).flatten().collect::<Vec<_>>() {
            if let Some(node) = self.type_in(line) {
                self.until_ready(node);
            }
        }
    }

    /// Runs the next block, whose nodes need each other to get ready.
    fn follow_together(&mut self) {
        let started: Vec<usize> =
            self.blocks.pop_front().unwrap().into_iter().filter_map(|line| self.type_in(line)).collect();
        started.into_iter().for_each(|node| self.until_ready(node));
    }

    /// Runs one line. Returns the number of the node if the line starts one.
    fn type_in(&mut self, line: &'static str) -> Option<usize> {
        if line.starts_with("ottla serve") {
            let node = node_of(line);
            self.stop(node);
            let (command, address) = (self.command(&format!("exec {line}")), self.addresses[node - 1].clone());
            let mut broker =
                Broker::of_program(&command, address, tempfile::tempdir().unwrap(), BrokerPlacement::default());
            broker.start_again();
            self.nodes.insert(node, broker);
            return Some(node);
        }
        if line.starts_with(|first: char| first.is_ascii_uppercase()) {
            self.variables.push(line);
        } else if line.starts_with("ottla cluster --check") {
            self.until(line, |ended| ended.status.success());
        } else {
            let ended = self.attempt(line);
            assert!(ended.status.success(), "{line}: {ended:?}");
        }
        None
    }

    fn command(&self, line: &str) -> Command {
        let (home, bin) = (self.home.path().display(), Path::new(ottla_binary()).parent().unwrap().display());
        let script = format!("cd '{home}'; PATH='{bin}':$PATH\n{}\n{line}", self.variables.join("\n"));
        let mut script = script.replace("/var/lib/ottla", self.data(node_of(line)).to_str().unwrap());
        for (node, address) in (1..).zip(&self.addresses) {
            script = script.replace(&format!("10.0.0.{node}:9092"), address);
        }
        let mut command = Command::new("bash");
        command.args(["-euo", "pipefail", "-c", &script]);
        command
    }

    fn data(&self, node: usize) -> PathBuf {
        self.home.path().join(format!("node{node}"))
    }

    fn attempt(&self, line: &str) -> Output {
        run(&mut self.command(line), b"")
    }

    /// Repeats a command until `is_reached` accepts its result.
    #[track_caller]
    fn until(&self, line: &str, is_reached: impl Fn(&Output) -> bool) {
        testkit::wait_for_ok(|| {
            let ended = self.attempt(line);
            if is_reached(&ended) { Ok(()) } else { Err(format!("{line}: {ended:?}")) }
        });
    }

    fn until_ready(&mut self, node: usize) {
        let broker = self.nodes.get_mut(&node).unwrap();
        testkit::wait_until(&format!("node {node} is ready"), || {
            broker.assert_alive();
            broker.stderr().contains("ready on")
        });
    }

    fn stop(&mut self, node: usize) {
        assert!(self.nodes.remove(&node).is_none_or(|mut running| running.stop().success()));
    }

    /// Kills node 1 and removes its data, once the others can continue without it.
    fn lose_first_disk(&mut self) {
        self.until("ottla cluster quorum --json $ADMIN", |ended| {
            let quorum = json_lines(&ended.stdout).pop().unwrap_or_default();
            quorum["replicas"].as_array().into_iter().flatten().filter(|one| one["role"] == "voter").count() == 3
        });
        self.nodes.remove(&1).unwrap().kill();
        std::fs::remove_dir_all(self.data(1)).unwrap();
    }

    #[track_caller]
    fn assert_has_the_record(&self) {
        self.until("ottla consume orders $ADMIN", |ended| ended.stdout == b"hello\n");
    }
}

/// Returns the number of the node on which a line runs; 0 for any machine.
fn node_of(line: &str) -> usize {
    line.split_once("# on node ").map_or(0, |(_, node)| node.parse().unwrap())
}

#[test(long)]
fn a_cluster_with_logins_survives_new_and_lost_secrets() {
    let mut operator = Operator::new(PAGE.split_once(WITH_CERTIFICATES).unwrap().0);
    operator.follow(4);
    assert!(operator.nodes[&1].stderr().contains("clients need security.protocol=SASL_SSL "));
    assert!(
        !operator
            .attempt("ottla topic delete orders --yes $CLUSTER --as alice --password-file alice.txt")
            .status
            .success()
    );

    operator.follow(2);
    let as_old_user = "ottla topic list $CLUSTER --as node-a --password-file node-a.txt";
    operator.until(as_old_user, |ended| String::from_utf8_lossy(&ended.stderr).contains("invalid credentials"));

    std::fs::remove_file(operator.home.path().join("admin.txt")).unwrap();
    operator.follow(1);

    operator.lose_first_disk();
    operator.follow(1);
    operator.assert_has_the_record();

    operator.lose_first_disk();
    operator.follow(1);
    [2, 3].into_iter().for_each(|node| operator.stop(node));
    operator.follow_together();
    operator.follow(1);
    operator.assert_has_the_record();
    assert!(operator.blocks.is_empty(), "not tried: {:?}", operator.blocks);
}

#[test]
fn rules_name_the_subjects_of_certificates() {
    let mut operator = Operator::new(PAGE.split_once(WITH_CERTIFICATES).unwrap().1);
    operator.follow(1);
    operator.assert_has_the_record();
    assert!(operator.blocks.is_empty(), "not tried: {:?}", operator.blocks);
    let refused = operator.attempt("ottla cert client ottla --data /var/lib/ottla  # on node 1");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("nodes have this name"), "{refused:?}");
    assert!(!operator.home.path().join("ottla.pem").exists());

    // Node 2 forwards the request of a client without a subject to the controller.
    let nameless = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj / -keyout key -out crt \
        -CA node1/tls/ca.pem -CAkey node1/tls/ca-key.pem -addext subjectAltName=critical,DNS:a && cat key crt > a.pem";
    operator.type_in(nameless);
    operator.type_in("ottla acl add --user '*' --do create --topic open $ADMIN");
    operator.type_in("ottla topic create open --bootstrap 10.0.0.2:9092 --ca ca.pem --cert a.pem");
}
