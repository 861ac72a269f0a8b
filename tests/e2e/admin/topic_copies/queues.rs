//! Tests that a share group continues in an undeleted topic where it was in the deleted one.

use super::*;
use crate::queues::groups::client::GroupClient;
use crate::queues::records::worker::{ACCEPT, Jobs, RELEASE};
use crate::replication::Nodes;

const STATE_TOPIC: &str = "__share_group_state";
const ONE_SHARD: [&str; 2] = ["--set", "share.coordinator.state.topic.num.partitions=1"];

/// Accepts all waiting jobs of a topic in the group `workers`, and returns them sorted.
fn work_off(broker: &Broker, topic: &str) -> Vec<String> {
    let printed = output_of(&mut ottla(broker, &["consume", topic, "--queue", "workers"]), b"");
    let mut jobs: Vec<String> = String::from_utf8(printed).unwrap().lines().map(str::to_owned).collect();
    jobs.sort();
    jobs
}

#[test]
fn a_member_that_stays_gets_only_the_unfinished_jobs_also_after_a_restart() {
    let mut broker = Broker::own(&[&SMALL[..], &ONE_SHARD].concat());
    topic(&broker, &["create", "jobs"]);
    let mut group = GroupClient::open(&broker, "workers");
    testkit::wait_until("the member has the partition", || group.join("stays", &["jobs"]) == Ok(vec![0]));
    let jobs = |broker: &Broker| Jobs { group: "workers".to_owned(), ..Jobs::of(broker, "jobs") };
    jobs(&broker).produce(&broker, &[5]);
    let mut worker = jobs(&broker).worker(&broker);
    assert_eq!(worker.await_records(), [(0, 4, 1)]);
    worker.close(&[(0, 1, ACCEPT), (2, 2, RELEASE), (3, 4, ACCEPT)]);
    jobs(&broker).produce(&broker, &[1]);
    topic(&broker, &["delete", "jobs"]);

    broker.kill();
    broker.start_again();
    let (code, said) = attempt(&broker, &["undelete", "jobs"]);
    assert!(code == 0 && !said.contains("warning"), "{said}");
    group.reconnect(&broker);
    testkit::wait_until("the member has the partition again", || group.join("stays", &["jobs"]) == Ok(vec![0]));
    assert_eq!(jobs(&broker).stored(&broker), (2, 2));
    assert_eq!(jobs(&broker).worker(&broker).await_records(), [(2, 2, 2), (5, 5, 1)]);
}

#[test(long)]
fn a_group_without_members_gets_its_progress_back_under_another_name_after_a_crash_of_all_nodes() {
    let mut nodes = Nodes::start_with(3, &["--set", "share.coordinator.state.topic.num.partitions=3"]);
    let name = nodes.create("jobs", &["--partitions", "3"]);
    let produce = |job: &str| {
        for partition in ["0", "1", "2"] {
            nodes.ottla(&["produce", &name, "--partition", partition], job);
        }
    };
    nodes.ottla(&["group", "reset", "workers", "--type", "share", "--topic", &name, "--to-earliest", "--execute"], "");
    produce("finished\n");
    assert_eq!(work_off(nodes.running(), &name), ["finished"; 3]);
    produce("waiting\n");
    topic(nodes.running(), &["delete", &name]);
    nodes.crash();
    nodes.until_in_sync(STATE_TOPIC);
    topic(nodes.running(), &["undelete", &name, "back"]);
    assert_eq!(work_off(nodes.running(), "back"), ["waiting"; 3]);
}

#[test]
fn progress_outlasts_two_undeletes_while_its_coordinator_is_down() {
    let mut nodes = Nodes::start(2);
    for (name, node) in [("jobs", 1), ("__consumer_offsets", 1), (STATE_TOPIC, 2)] {
        Connection::open(nodes.node(node)).create_topic_on(name, &[node], &[]);
    }
    nodes.ottla(&["group", "reset", "workers", "--type", "share", "--topic", "jobs", "--to-earliest", "--execute"], "");
    nodes.ottla(&["produce", "jobs"], "finished\n");
    assert_eq!(work_off(nodes.node(1), "jobs"), ["finished"]);
    nodes.ottla(&["produce", "jobs"], "waiting\n");
    assert!(nodes.node_mut(2).stop().success());
    for command in ["delete", "undelete", "delete", "undelete"] {
        topic(nodes.node(1), &[command, "jobs"]);
    }
    nodes.node_mut(2).start_again_there();
    assert_eq!(work_off(nodes.node(1), "jobs"), ["waiting"]);
}

#[test]
fn no_state_stays_after_an_undelete_or_the_deletion_of_the_group() {
    let pruning = ["--set", "share.coordinator.state.topic.prune.interval.ms=100"];
    let broker = Broker::own(&[&SMALL[..], &ONE_SHARD, &pruning].concat());
    topic(&broker, &["create", "jobs"]);
    assert_eq!(work_off(&broker, "jobs"), [""; 0]);
    append(&broker, "jobs", &["waiting"]);
    let mut connection = Connection::open(&broker);
    let mut has_states = |count: i64| {
        let start = connection.earliest_offset(STATE_TOPIC, 0).unwrap();
        connection.latest_offset(STATE_TOPIC, 0).unwrap() - start == count
    };
    topic(&broker, &["delete", "jobs"]);
    topic(&broker, &["undelete", "jobs"]);
    assert_eq!(work_off(&broker, "jobs"), ["waiting"]);
    testkit::wait_until("only the new topic has a state", || has_states(1));

    append(&broker, "jobs", &["of the deleted group"]);
    topic(&broker, &["delete", "jobs"]);
    output_of(&mut ottla(&broker, &["group", "delete", "workers"]), b"");
    testkit::wait_until("the kept state is gone", || has_states(0));
    topic(&broker, &["undelete", "jobs"]);
    assert_eq!(work_off(&broker, "jobs"), [""; 0]);
}
