//! A broker of Ottla works under the controllers of an unmodified Apache Kafka.

use std::process::Output;

use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, NEEDS_OPERATOR, unique, unused_address};

use super::kafka_node::{KafkaNode, ask, run_tool};
use super::leader_changes::leaderships_go_to_and_fro;
use super::{LONG_SESSION, MANY_CHECKPOINTS, eventually, lines_in, produce, row, serves, share_the_work};
use crate::cli::ottla;
use crate::cluster::{shown, until};
use crate::replication::balancing::balances_without_a_balancer;
use crate::replication::{Nodes, SETTINGS};

/// The node id of Apache Kafka's node, which is the only controller.
const KAFKA: i64 = 1;
/// The node id of the only broker of Ottla.
const OURS: i64 = 2;

/// Returns the options with which the broker `node` of Ottla finds the controllers. `quorum` is the setting that names
/// them, `more` are other settings.
pub fn joining(node: i64, quorum: &str, more: &[&str]) -> Vec<String> {
    let own = ["process.roles=broker".to_owned(), format!("node.id={node}"), quorum.to_owned()];
    let settings = own.into_iter().chain(more.iter().map(|&setting| setting.to_owned()));
    settings.flat_map(|setting| ["--set".to_owned(), setting]).collect()
}

/// Returns whether `ottla cluster` shows our broker as out of service. A broker of Kafka 3.9 doesn't list fenced ones.
fn is_ours_out(cluster: &serde_json::Value) -> bool {
    row(cluster, OURS).is_none()
}

/// Returns what `ottla cluster` shows when `node` knows all that the controller has decided so far. A broker learns the
/// decisions a moment later and in their order, so a new topic serves as a mark.
fn current_cluster(node: &Broker) -> serde_json::Value {
    let mark = unique("mark");
    output_of(&mut ottla(node, &["topic", "create", &mark, "--partitions", "1"]), b"");
    eventually("the broker knows the newest topic", || Connection::open(node).topics().contains(&mark));
    shown(node, &["cluster"])
}

fn until_both_serve(node: &Broker) -> serde_json::Value {
    until(node, &["cluster"], |cluster| serves(cluster, KAFKA) && serves(cluster, OURS))
}

/// Starts a broker of Ottla with the `options` that [`joining`] has returned.
pub fn join(options: &[String]) -> Broker {
    Broker::own(&options.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Two brokers share partitions and groups with Apache Kafka's broker, and forward what only a controller decides. Then
/// the nodes take turns.
#[test(slow, needs_tools)]
fn our_brokers_join_apache_kafkas_controllers_and_share_the_work() {
    let controller = unused_address();
    let quorum = format!("controller.quorum.bootstrap.servers={controller}");
    let settings = [&SETTINGS[..], &[LONG_SESSION, "offsets.topic.replication.factor=3"]].concat();
    let mut kafka = KafkaNode::founder(&controller, &quorum, &settings);
    let mut nodes = vec![kafka.as_broker()];
    for node in [2, 3] {
        let ours = join(&joining(node, &quorum, &SETTINGS));
        nodes.push(ours);
    }
    let mut nodes = Nodes::of(nodes);
    let (ours, kafkas) = (nodes.node(2), nodes.node(1));
    share_the_work(&nodes, ours, kafkas);
    let single = nodes.create("single", &["--partitions", "1", "--replication-factor", "1"]);
    assert_eventually!(
        Connection::open(kafkas).topics().contains(&single),
        "Apache Kafka's broker does not know {single}"
    );
    let raised = run(&mut ottla(ours, &["topic", "replicas", "2", &single]), b"");
    let said = String::from_utf8(raised.stderr).unwrap();
    assert!(raised.status.success() && said.contains("1 partition may refuse records with acks=all"), "{said}");
    let cluster = shown(ours, &["cluster"]);
    assert_eq!(cluster["controller"], KAFKA);
    assert_eq!(cluster["setting"], quorum, "brokers find only controllers of Apache Kafka");
    let same = shown(kafkas, &["cluster"]);
    assert_eq!([&cluster["cluster"], &cluster["setting"]], [&same["cluster"], &same["setting"]]);
    let status = ask(ours, "org.apache.kafka.tools.MetadataQuorumCommand", &["describe", "--replication"]);
    assert!(
        status.lines().any(|line| line.split_whitespace().next() == Some("2") && line.contains("Observer")),
        "{status}"
    );
    balances_without_a_balancer(&nodes);
    leaderships_go_to_and_fro(&mut nodes, (&mut kafka, 1), "mixed-under-kafka");
}

/// The broker is killed, comes back with its records, and shuts down gracefully. It also shuts down gracefully when the
/// cluster gets an ACL, and doesn't start again. `controller.quorum.voters` names the controller, whose metadata begin
/// with a checkpoint.
#[test(needs_tools)]
fn our_broker_goes_and_comes_back_until_the_cluster_has_an_acl() {
    let controller = unused_address();
    let quorum = format!("controller.quorum.voters={KAFKA}@{controller}");
    let kafka = KafkaNode::founder(&controller, &quorum, &[MANY_CHECKPOINTS]);
    let options = joining(OURS, &quorum, &[]);
    let mut ours = join(&options);
    let kafkas = kafka.as_broker();
    let topic = unique("kept");
    output_of(&mut ottla(&kafkas, &["topic", "create", &topic, "--partitions", "8"]), b"");
    until_both_serve(&kafkas);
    produce(&kafkas, &topic, 0..1_000);

    ours.kill();
    until(&kafkas, &["cluster"], is_ours_out);
    ours.start_again_there();
    until_both_serve(&kafkas);
    assert_eq!(lines_in(&ours, &topic), 1_000);

    assert!(ours.stop().success());
    assert!(is_ours_out(&current_cluster(&kafkas)), "a broker that stops in order is fenced at once");
    ours.start_again_there();
    until_both_serve(&kafkas);
    assert_eq!(lines_in(&kafkas, &topic), 1_000);

    // This broker of Ottla was started without an authorizer, so it would refuse the request.
    let acl = ["--add", "--allow-principal", "User:alice", "--operation", "Read", "--topic", &topic];
    run_tool("org.apache.kafka.tools.AclCommand", &[&["--bootstrap-controller", &controller], &acl[..]].concat());
    assert_eq!(ours.wait().code(), Some(NEEDS_OPERATOR), "{}", ours.stderr());
    assert!(ours.stderr().contains("for User:alice on"), "{}", ours.stderr());
    assert!(is_ours_out(&current_cluster(&kafkas)), "the broker has handed over its partitions");
    let Output { status, stderr, .. } = run(&mut ours.command(), b"");
    let reason = String::from_utf8(stderr).unwrap();
    assert!(status.code() == Some(NEEDS_OPERATOR) && reason.contains("for User:alice on"), "{status}: {reason}");
}
