//! Tests of what `ottla cluster`, the metrics and `/ready` say about a cluster that is not well.

use std::process::Command;

use client::{BalanceGoal, BrokerId};
use harness::tools::{output_of, run};
use harness::{Broker, ottla_binary, serve, signal};
use rustix::process::Signal;
use serde_json::{Value, json};
use wire::ApiKey;

use super::{cluster_of, ended, shown, until};
use crate::cli::{json_lines, ottla};
use crate::client_library::proxy::{Fault, Faults, Proxy};
use crate::client_library::{block_on, connect, finish_balance};
use crate::operations::http::{address_in, get, scrape};
use crate::replication::Nodes;
use crate::request_cost::strace::{Tracer, require_strace};

const METRICS: [&str; 2] = ["--metrics", "127.0.0.1:0"];

/// Waits until `ottla cluster` fails, and returns the overview that it has printed with its error message.
fn until_failure(node: &Broker) -> (Value, String) {
    testkit::wait_for_ok(|| {
        let ended = run(&mut ottla(node, &["cluster", "--json"]), b"");
        let said = String::from_utf8(ended.stderr).unwrap();
        if ended.status.code() == Some(1) {
            return Ok((json_lines(&ended.stdout).remove(0), said));
        }
        Err(format!("`ottla cluster` ends with {}: {said}", ended.status))
    })
}

/// Returns the address of the HTTP endpoint of the node's latest process.
pub(super) fn http(node: &Broker) -> String {
    node.stderr().lines().rev().find_map(address_in).expect("the node logs the address of its metrics")
}

fn until_metric(node: &Broker, name: &str, is_reached: impl Fn(f64) -> bool) {
    assert_eventually!(
        scrape(&http(node)).value(name, &[]).is_some_and(&is_reached),
        "{name} is {:?}",
        scrape(&http(node)).value(name, &[])
    );
}

fn until_check_passes(node: &Broker) {
    until(node, &["cluster"], |_| ended(node, &["cluster", "--check"]).0 == Some(0));
}

/// The commands ask a node that gets the metadata late, because its disk syncs slowly.
#[test(needs_tools)]
fn a_node_that_has_just_joined_is_not_called_down() {
    require_strace();
    let mut nodes = Nodes::start_with(3, &["--set", "broker.session.timeout.ms=60000"]);
    let topic = nodes.create("grown", &["--partitions", "1"]);
    let _slow = Tracer::attach_with(nodes.node(3), &["-e", "inject=fdatasync:delay_enter=300000"]);
    nodes.join();
    let changed = ended(nodes.node(3), &["topic", "replicas", "4", &topic]);
    assert_eq!(changed.0, Some(0), "{changed:?}");
}

/// One node is killed and one is frozen. Node 4 has no vote, so Raft never tells it that its leader is gone.
#[test(long)]
fn a_lost_quorum_is_reported_with_the_silent_nodes_and_the_age_of_the_metadata() {
    let mut nodes = Nodes::start_with(4, &METRICS);
    nodes.create("watched", &["--partitions", "4"]);
    until_check_passes(nodes.node(1));
    until_metric(nodes.node(4), "ottla_quorum_has_leader", |value| value == 1.0);
    nodes.node_mut(1).kill();
    let frozen = nodes.node(2);
    signal(frozen, Signal::STOP);
    let (cluster, said) = until_failure(nodes.node(3));
    let silent =
        format!("No answer from node 1 at {}, node 2 at {}.", nodes.node(1).bootstrap(), nodes.node(2).bootstrap());
    assert!(said.contains("no quorum") && said.contains(&silent) && said.contains(" s old"), "{said}");
    assert_eq!((&cluster["has_quorum"], &cluster["partitions_under_replicated"]), (&json!(false), &Value::Null));
    for args in [&["cluster", "quorum"][..], &["cluster", "drain", "1"]] {
        let (code, said) = ended(nodes.node(4), args);
        assert!(code == Some(1) && said.contains("no quorum"), "{args:?}: {said}");
    }
    for id in [3, 4] {
        until_metric(nodes.node(id), "ottla_metadata_age_seconds", |age| age >= 2.0);
        until_metric(nodes.node(id), "ottla_quorum_has_leader", |value| value == 0.0);
    }

    // With a quorum, only `--check` fails.
    signal(frozen, Signal::CONT);
    until(nodes.node(3), &["cluster"], |cluster| cluster["down"][0]["id"] == 1);
    let (code, said) = ended(nodes.node(3), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("node 1 is down") && said.contains("out of sync in"), "{said}");
    until_metric(nodes.node(4), "ottla_metadata_age_seconds", |age| age < 2.0);
    nodes.node_mut(1).start_again_there();
    until_check_passes(nodes.node(1));
}

/// The command asks for the topics when it has the status of all nodes. A proxy keeps it waiting there, so that two
/// voters can freeze after they have told their status.
#[test(long)]
fn a_quorum_that_is_lost_during_the_command_is_reported() {
    let nodes = Nodes::start(3);
    nodes.create("watched", &["--partitions", "3"]);
    until_check_passes(nodes.node(1));
    let active = shown(nodes.node(1), &["cluster"])["controller"].as_i64().unwrap() as i32;
    let voters: Vec<_> = (1..=3).filter(|id| *id != active).map(|id| nodes.node(id)).collect();
    let (proxy, mut command) = (Proxy::bind(), Command::new(ottla_binary()));
    command.args(["cluster", "--check", "--bootstrap", &proxy.address()]);
    let faults = proxy.serve(nodes.node(active).bootstrap(), Faults::first(1, ApiKey::METADATA.0, Fault::Silent));
    let ended = std::thread::scope(|scope| {
        let command = scope.spawn(|| run(&mut command, b""));
        assert_eventually!(!faults.lock().unwrap().done.is_empty(), "the command asks for the topics");
        voters.iter().for_each(|voter| signal(voter, Signal::STOP));
        command.join().unwrap()
    });
    voters.iter().for_each(|voter| signal(voter, Signal::CONT));
    let said = String::from_utf8(ended.stderr).unwrap();
    assert!(ended.status.code() == Some(1) && said.contains("no quorum"), "{said}");
    assert!(voters.iter().all(|voter| said.contains(voter.bootstrap())), "{said}");
}

/// The node serves no other request before it has found a controller.
#[test]
fn a_node_that_starts_without_a_quorum_tells_for_whom_it_waits() {
    let mut nodes = Nodes::start(3);
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    let mut waiting = serve(&nodes.node(1).data_dir(), &["--listen", nodes.node(1).bootstrap()]);
    let mut waiting = waiting.stderr(std::process::Stdio::null()).spawn().unwrap();
    let found = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| until_failure(nodes.node(1))));
    waiting.kill().unwrap();
    waiting.wait().unwrap();
    let (_, said) = found.unwrap();
    assert!(said.contains("No answer from node 2") && said.contains("Node 1 has waited for a controller"), "{said}");
}

#[test]
fn the_description_of_a_topic_does_not_show_a_leader_that_it_has_waited_for_in_vain() {
    let mut nodes = Nodes::start_with(3, &["--set", "broker.session.timeout.ms=3000"]);
    let topic = nodes.create("single", &["--partitions", "3", "--replication-factor", "1"]);
    nodes.node_mut(3).kill();
    let described = shown(nodes.node(1), &["topic", "describe", &topic]);
    assert!(described["partitions"].as_array().unwrap().iter().all(|one| one["leader"] != 3), "{described}");
}

#[test]
fn the_description_of_a_topic_warns_without_a_quorum() {
    let mut nodes = Nodes::start_with(3, &METRICS);
    let topic = nodes.create("described", &["--partitions", "3"]);
    assert!(nodes.node_mut(3).stop().success());
    assert!(nodes.node_mut(2).stop().success());
    until_metric(nodes.node(1), "ottla_quorum_has_leader", |value| value == 0.0);
    let (_, said) = ended(nodes.node(1), &["topic", "describe", &topic]);
    assert!(said.contains("node 1 has had no contact with an active controller"), "{said}");
}

/// Starts `brokers` nodes, and one more that is only a controller.
fn with_separate_controller(brokers: usize) -> Nodes {
    let mut nodes = Nodes::start(brokers);
    let controller =
        ["process.roles=controller", "controller.listener.names=CONTROLLER", "listeners=CONTROLLER://127.0.0.1:0"];
    let mut options: Vec<&str> = controller.iter().flat_map(|setting| ["--set", setting]).collect();
    options.extend(["--join", nodes.node(1).bootstrap()]);
    nodes.add_node(Broker::own(&options));
    until_check_passes(nodes.node(1));
    nodes
}

#[test]
fn a_controller_without_a_vote_is_listed_missed_and_removed() {
    let mut nodes = with_separate_controller(3);
    let cluster = until(nodes.node(1), &["cluster"], |cluster| cluster["controllers_only"][0]["id"] == 4);
    assert_eq!(cluster["controllers_only"][0]["state"], "running");
    for (command, reason) in [("remove", "node 4 is running"), ("drain", "node 4 is only a controller")] {
        let (code, said) = ended(nodes.node(1), &["cluster", command, "4"]);
        assert!(code == Some(1) && said.contains(reason), "{said}");
    }
    nodes.ottla(&["cluster", "wait", "4"], "");
    nodes.node_mut(4).kill();
    until(nodes.node(1), &["cluster"], |cluster| cluster["down"][0]["id"] == 4);
    let events = || ended(nodes.node(1), &["events"]).1;
    assert_eventually!(events().contains("node 4, which is only a controller, doesn't answer"), "{}", events());
    assert!(events().contains("the events of node 4 are unknown"), "{}", events());

    nodes.ottla(&["cluster", "remove", "4"], "");
    until_check_passes(nodes.node(1));
    assert_eq!(shown(nodes.node(1), &["cluster", "quorum"])["replicas"].as_array().unwrap().len(), 3);
}

/// A killed node without a broker changes no metadata, so its copy stays complete.
#[test]
fn a_dead_controller_is_down_and_not_caught_up() {
    let mut nodes = with_separate_controller(2);
    let (code, said) = ended(nodes.node(1), &["cluster", "remove", "3"]);
    assert!(code == Some(1) && said.contains("node 3 is running"), "{said}");
    nodes.node_mut(3).kill();
    until(nodes.node(1), &["cluster"], |cluster| cluster["down"][0]["id"] == 3);
    let quorum = shown(nodes.node(1), &["cluster", "quorum"]);
    let replicas = || quorum["replicas"].as_array().unwrap().iter();
    let caught_up = |id: &Value| replicas().find(|one| one["id"] == *id).unwrap()["caught_up"].as_i64().unwrap_or(0);
    assert!(caught_up(&json!(3)) < caught_up(&quorum["leader"]), "{quorum}");
}

/// Starts three nodes with a topic, and restarts node 3 as a controller without a broker.
fn with_former_broker() -> Nodes {
    let mut nodes = Nodes::start(3);
    nodes.create("left", &["--partitions", "3", "--replication-factor", "2"]);
    assert!(nodes.node_mut(3).stop().success());
    let listener = format!("listeners=CONTROLLER://{}", nodes.node(3).bootstrap());
    let settings = ["process.roles=controller", "controller.listener.names=CONTROLLER", &listener];
    nodes.node_mut(3).set_options(settings.iter().flat_map(|setting| ["--set", setting]).map(str::to_owned).collect());
    nodes.node_mut(3).start_again();
    nodes
}

#[test]
fn a_broker_that_became_a_controller_alone_is_not_down() {
    let nodes = with_former_broker();
    let cluster = until(nodes.node(1), &["cluster"], |cluster| cluster["controllers_only"][0]["state"] == "running");
    let problems = cluster["problems"].to_string();
    assert!(problems.contains("node 3 is only a controller") && !problems.contains("remove"), "{problems}");
    assert_eq!(cluster["down"], json!([]));
    output_of(&mut ottla(nodes.node(1), &["cluster", "drain", "3"]), b"");
    until_check_passes(nodes.node(1));
}

#[test]
fn a_drain_that_ends_with_the_removal_of_its_broker_is_not_cancelled() {
    let nodes = with_former_broker();
    block_on(async {
        let admin = connect(nodes.node(1).bootstrap()).await.admin();
        let run = admin.begin_balance(BalanceGoal::Drain(BrokerId(3))).await.unwrap();
        until(nodes.node(1), &["cluster"], |cluster| cluster["balancer"]["draining"] == json!([]));
        finish_balance(run).await.unwrap();
    });
    until_check_passes(nodes.node(1));
}

#[test]
fn a_refused_drain_changes_nothing_and_a_cordoned_node_gets_its_replicas_back_on_a_new_disk() {
    let mut nodes = Nodes::start_with(3, &METRICS);
    let topic = nodes.create("kept", &["--partitions", "2"]);
    nodes.ottla(&["produce", &topic], "a\nb\n");
    assert_eq!(ended(nodes.node(1), &["cluster", "drain", "3"]).0, Some(1));
    assert_eq!(shown(nodes.node(3), &["config", "describe", "--broker", "3", "cordoned.log.dirs"])["from"], "default");

    nodes.ottla(&["config", "alter", "--broker", "3", "--set", "cordoned.log.dirs=*"], "");
    let cluster = until(nodes.node(1), &["cluster"], |cluster| cluster["brokers"][2]["cordoned"] == true);
    assert!(cluster["problems"].to_string().contains("`ottla cluster drain 3 --cancel`"), "{cluster}");
    until_metric(nodes.node(2), "ottla_cordoned_brokers", |count| count == 1.0);

    assert!(nodes.node_mut(3).stop().success());
    std::fs::remove_dir_all(nodes.node(3).data_dir()).unwrap();
    let options = nodes.node_mut(3).set_options(Vec::new());
    nodes.node_mut(3).set_options([options, vec!["--set".to_owned(), "node.id=3".to_owned()]].concat());
    nodes.node_mut(3).start_again_there();
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
    nodes.ottla(&["cluster", "drain", "3", "--cancel"], "");
    until_check_passes(nodes.node(1));
}

#[test]
fn a_node_whose_replicas_are_all_offline_is_not_ready() {
    let mut nodes = Nodes::start_with(2, &METRICS);
    let topic = nodes.create("blocked", &["--replication-factor", "2"]);
    assert!(nodes.node_mut(2).stop().success());
    let segment = nodes.node(2).partition_dir(&topic, 0).join("00000000000000000000.log");
    std::fs::remove_file(&segment).unwrap();
    std::fs::create_dir(&segment).unwrap();
    nodes.node_mut(2).start_again_there();
    let (status, text) = get(&http(nodes.node(2)), "/ready");
    assert!(status == 503 && text.contains("all replicas of this node are offline"), "{status}: {text}");
    let cluster = until(nodes.node(1), &["cluster"], |cluster| cluster["brokers"][1]["offline_replicas"] == 1);
    assert!(cluster["problems"].to_string().contains("node 2 can't open the logs of 1 replica"), "{cluster}");
}

#[test]
fn a_value_that_is_not_in_force_is_reported_with_the_command_that_changes_it() {
    let mut nodes = cluster_of(2);
    assert!(nodes[1].stop().success());
    nodes[1].set_options(vec!["--set".to_owned(), "min.insync.replicas=2".to_owned()]);
    nodes[1].start_again_there();
    let doctor = || {
        let mut doctor = std::process::Command::new(ottla_binary());
        doctor.args(["doctor", "--set", "min.insync.replicas=2", "--data"]).arg(nodes[1].data_dir());
        String::from_utf8(run(&mut doctor, b"").stdout).unwrap()
    };
    let command = "ottla config alter --broker-defaults --set min.insync.replicas=2";
    let cluster = until(&nodes[0], &["cluster"], |cluster| cluster["settings_not_in_force"][0]["nodes"] == json!([2]));
    for said in [nodes[1].stderr(), doctor(), cluster["problems"].to_string()] {
        assert!(said.contains("is not in effect") && said.contains(&format!("`{command}`")), "{said}");
    }
    output_of(&mut ottla(&nodes[0], &command.split(' ').skip(1).collect::<Vec<_>>()), b"");
    until_check_passes(&nodes[0]);
    assert!(!doctor().contains("is not in effect"));
}

#[test]
fn hints_fit_a_cluster_with_a_node_that_is_down() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("single", &["--partitions", "3", "--replication-factor", "1"]);
    let lost = nodes.partitions(&topic).iter().find(|partition| partition.leader == 3).unwrap().index.to_string();
    assert!(nodes.node_mut(3).stop().success());
    until(nodes.node(1), &["cluster"], |cluster| cluster["down"][0]["id"] == 3);
    let (_, said) = ended(nodes.node(1), &["cluster"]);
    assert!(said.contains("`ottla topic replicas 3 --all` adds more when the nodes run again"), "{said}");
    let (_, said) = ended(nodes.node(1), &["topic", "replicas", "3", "--all"]);
    assert!(said.contains("start node 3, which is down"), "{said}");
    let mut produce = ottla(nodes.node(1), &["produce", &topic, "--partition", &lost, "--delivery-timeout", "3"]);
    let said = String::from_utf8(run(&mut produce, b"a\n").stderr).unwrap();
    assert!(said.contains("its only replica, on broker 3, is offline") && !said.contains("election"), "{said}");
}
