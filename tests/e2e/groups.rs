//! Tests of consumer groups over sockets, request by request.

mod bad_input;
mod consumer_protocol;
mod large;
pub mod member;
mod unauthorized_topics;

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use harness::{Broker, unique};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, ListGroupsRequest,
    MetadataRequest, OffsetDeleteRequest, OffsetFetchRequest,
};

use self::member::{Member, committed, group_id, text};

/// Options that make a new group start its first rebalance at once, without waiting for more members.
const AT_ONCE: [&str; 2] = ["--set", "group.initial.rebalance.delay.ms=0"];

/// Starts a broker with `topic`, which has four partitions.
fn broker(topic: &str) -> Broker {
    let broker = Broker::own(&AT_ONCE);
    Connection::open(&broker).create_topic(topic, 4);
    broker
}

/// Repeats FindCoordinator until the group has a coordinator, as clients do. Returns the coordinator's node id.
pub fn find_coordinator(connection: &mut Connection, group: &str) -> i32 {
    testkit::wait_for_ok(|| {
        let request = FindCoordinatorRequest::default().with_coordinator_keys(vec![text(group)]);
        let response = connection.call(4, &request);
        let found = &response.coordinators[0];
        if error_name(found.error_code) == "None" {
            assert!(found.port > 0 && !found.host.is_empty());
            return Ok(found.node_id.0);
        }
        assert_eq!(error_name(found.error_code), "CoordinatorNotAvailable");
        Err(format!("the group {group} has no coordinator"))
    })
}

#[test]
fn the_first_find_coordinator_creates_the_offsets_topic() {
    let broker = Broker::own(&["--set", "offsets.topic.num.partitions=3"]);
    let mut connection = Connection::open(&broker);
    assert!(connection.topics().is_empty());
    let old = connection.call(0, &FindCoordinatorRequest::default().with_key(text("g")));
    assert_eq!((error_name(old.error_code), old.node_id.0), ("None".to_owned(), 1));
    assert_eq!(connection.topics(), ["__consumer_offsets"]);
    let reported = connection.call(12, &MetadataRequest::default().with_topics(None));
    assert!(reported.topics[0].is_internal);
    assert_eq!(reported.topics[0].partitions.len(), 3);
    assert_eq!(find_coordinator(&mut connection, ""), 1);
}

#[test]
fn unknown_key_types_have_no_coordinator() {
    let broker = Broker::start();
    let mut connection = Connection::open(&broker);
    for (version, key_type) in [(4, 7), (5, 2)] {
        let request =
            FindCoordinatorRequest::default().with_key_type(key_type).with_coordinator_keys(vec![text("a"), text("b")]);
        let response = connection.call(version, &request);
        let errors: Vec<_> = response.coordinators.iter().map(|found| error_name(found.error_code)).collect();
        assert_eq!(errors, ["InvalidRequest"; 2], "key type {key_type}");
    }
}

#[test]
fn a_member_joins_syncs_commits_and_leaves() {
    let topic = unique("one");
    let broker = broker(&topic);
    let mut member = Member::open(&broker, "g");
    member.join();
    assert_eq!((member.generation, member.is_leader()), (1, true));
    let me = member.id.to_string();
    assert_eq!(member.sync(&[(&me, "everything")]), Ok("everything".to_owned()));
    assert_eq!(member.heartbeat(), "None");
    assert_eq!(member.commit(&topic, 2, 42), "None");
    assert_eq!(committed(&mut member.connection, "g", &topic), [-1, -1, 42, -1]);
    // Offset -1 deletes a committed offset. A partition that the topic does not have gets its own error.
    for (version, partition, offset, error) in [
        (2, 2, -1, "None"),
        (9, 2, -1, "None"),
        (2, 4, 7, "UnknownTopicOrPartition"),
        (9, -1, 7, "UnknownTopicOrPartition"),
    ] {
        assert_eq!(member.commit_with(version, &topic, partition, offset, ""), error, "{partition}@{offset}");
    }
    assert_eq!(committed(&mut member.connection, "g", &topic), [-1; 4]);
    let described = member.connection.call(5, &DescribeGroupsRequest::default().with_groups(vec![group_id("g")]));
    let group = &described.groups[0];
    assert_eq!((&*group.group_state, &*group.protocol_type, &*group.protocol_data), ("Stable", "consumer", "range"));
    assert_eq!((&*group.members[0].member_id, &*group.members[0].client_host), (&*me, "/127.0.0.1"));
    assert_eq!(member.leave(), "None");
    assert_eq!(member.heartbeat(), "UnknownMemberId");
    let listed = member.connection.call(4, &ListGroupsRequest::default());
    assert_eq!((&*listed.groups[0].group_id.0, &*listed.groups[0].group_state), ("g", "Empty"));
}

#[test]
fn two_members_share_a_generation_and_one_waits_for_the_others_assignment() {
    let topic = unique("two");
    let broker = broker(&topic);
    let mut first = Member::open(&broker, "g");
    first.join();
    let me = first.id.to_string();
    first.sync(&[(&me, "all")]).unwrap();
    let mut second = Member::open(&broker, "g");
    second.take_id();
    second.send_join();
    // The second member's JoinGroup starts a rebalance, which the first member learns from a heartbeat.
    assert_eventually!(first.heartbeat() == "RebalanceInProgress", "the second member did not start a rebalance");
    first.join();
    second.joined();
    assert_eq!((first.generation, second.generation), (2, 2));
    assert_eq!((first.is_leader(), second.is_leader()), (true, false));
    second.send_sync(&[]);
    let (one, other) = (first.id.to_string(), second.id.to_string());
    assert_eq!(first.sync(&[(&one, "left"), (&other, "right")]), Ok("left".to_owned()));
    assert_eq!(second.synced(), Ok("right".to_owned()));
    assert_eq!((first.heartbeat(), second.heartbeat()), ("None".to_owned(), "None".to_owned()));
}

#[test]
fn members_and_committed_offsets_survive_kill_9() {
    let topic = unique("killed");
    let mut broker = broker(&topic);
    let mut member = Member::open(&broker, "g");
    member.join();
    let me = member.id.to_string();
    member.sync(&[(&me, "mine")]).unwrap();
    assert_eq!(member.commit(&topic, 0, 7), "None");
    // After a crash, a member's offset beyond the log would stand for lost records.
    member.connection.produce(&topic, 1, batch::encode(Identity::NONE, &vec![Record::of("read"); 8])).unwrap();
    broker.kill();
    broker.start_again();
    member.reconnect(&broker);
    find_coordinator(&mut member.connection, "g");
    // While a group is loading, heartbeats succeed. Only a commit shows that the group is loaded.
    assert_eventually!(member.commit(&topic, 1, 8) != "CoordinatorLoadInProgress", "the group was not loaded");
    assert_eq!(member.heartbeat(), "None");
    assert_eq!(committed(&mut member.connection, "g", &topic), [7, 8, -1, -1]);
    assert_eq!(member.sync(&[]), Ok("mine".to_owned()));
}

/// A member can commit offsets and leave its group while the broker stops. Ctrl-C in a terminal stops a consumer and
/// its broker at once, and so does stopping all containers.
#[test]
fn a_member_can_commit_and_leave_while_the_broker_stops() {
    let topic = unique("stops");
    let mut broker = broker(&topic);
    let mut member = Member::open(&broker, "g");
    member.join();
    let me = member.id.to_string();
    member.sync(&[(&me, "all")]).unwrap();
    broker.interrupt();
    assert_eventually!(broker.stderr().contains("stopping"), "{}", broker.stderr());
    // The broker waits for members for 2 s, so the test sends no more requests than it needs.
    testkit::pass_time(std::time::Duration::from_millis(100), "a broker that doesn't wait has stopped by then");
    assert_eq!(member.commit(&topic, 0, 99), "None");
    assert_eq!(member.leave(), "None");
    assert!(broker.wait().success());
    broker.start_again();
    let mut connection = Connection::open(&broker);
    find_coordinator(&mut connection, "g");
    assert_eventually!(
        committed_error(&mut connection, "g") != "CoordinatorLoadInProgress",
        "the group was not loaded"
    );
    assert_eq!(committed(&mut connection, "g", &topic), [99, -1, -1, -1]);
}

/// Requests all committed offsets of a group (OffsetFetch), and returns Kafka's name of the error.
pub fn committed_error(connection: &mut Connection, group: &str) -> String {
    let requested = OffsetFetchRequestGroup::default().with_group_id(group_id(group)).with_topics(None);
    error_name(connection.call(9, &OffsetFetchRequest::default().with_groups(vec![requested])).groups[0].error_code)
}

#[test]
fn unused_offsets_and_groups_can_be_deleted() {
    let topic = unique("deleted");
    let broker = broker(&topic);
    let mut connection = Connection::open(&broker);
    let mut simple = Member::open(&broker, "simple");
    (simple.generation, simple.id) = (-1, text(""));
    for partition in 0..2 {
        assert_eq!(simple.commit(&topic, partition, 5), "None");
    }
    let partition = OffsetDeleteRequestPartition::default().with_partition_index(0);
    let requested = |topic: &str| {
        OffsetDeleteRequestTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition.clone()])
    };
    let request = OffsetDeleteRequest::default()
        .with_group_id(group_id("simple"))
        .with_topics(vec![requested(&topic), requested("no")]);
    let response = connection.call(0, &request);
    let errors: Vec<_> = response.topics.iter().map(|topic| error_name(topic.partitions[0].error_code)).collect();
    assert_eq!(errors, ["None", "UnknownTopicOrPartition"]);
    assert_eq!(committed(&mut connection, "simple", &topic), [-1, 5, -1, -1]);
    let request = DeleteGroupsRequest::default().with_groups_names(vec![group_id("simple"), group_id("none")]);
    let response = connection.call(2, &request);
    let errors: Vec<_> = response.results.iter().map(|result| error_name(result.error_code)).collect();
    assert_eq!(errors, ["None", "GroupIdNotFound"]);
    assert_eq!(committed(&mut connection, "simple", &topic), [-1; 4]);
    assert!(connection.call(4, &ListGroupsRequest::default()).groups.is_empty());
}

#[test]
fn a_member_that_disconnects_during_a_join_does_not_block_the_group() {
    let topic = unique("gone");
    let mut broker = broker(&topic);
    let mut first = Member::open(&broker, "g");
    first.join();
    let me = first.id.to_string();
    first.sync(&[(&me, "all")]).unwrap();
    let mut gone = Member::open(&broker, "g");
    gone.take_id();
    gone.send_join();
    assert_eventually!(first.heartbeat() == "RebalanceInProgress", "the second member did not start a rebalance");
    drop(gone);
    first.join();
    let me = first.id.to_string();
    assert_eq!(first.sync(&[(&me, "all again")]), Ok("all again".to_owned()));
    broker.assert_alive();
    assert!(broker.stop().success());
}

#[test]
fn groups_and_partitions_named_repeatedly_are_returned_once() {
    let topic = unique("again");
    let broker = broker(&topic);
    let mut simple = Member::open(&broker, "g");
    assert_eq!(simple.commit(&topic, 0, 7), "None");
    let (names, connection) = (vec![group_id("g"); 3], &mut simple.connection);
    let described = connection.call(5, &DescribeGroupsRequest::default().with_groups(names.clone()));
    assert_eq!(described.groups.len(), 1);
    let requested = |partitions: &[i32]| {
        OffsetFetchRequestTopics::default()
            .with_name(topic_name(&topic))
            .with_partition_indexes(partitions.iter().copied().cycle().take(60_000).collect())
    };
    let group = OffsetFetchRequestGroup::default().with_group_id(group_id("g"));
    let fetched = group.clone().with_topics(Some(vec![requested(&[0, 1])]));
    let fetched = connection.call(9, &OffsetFetchRequest::default().with_groups(vec![fetched; 2]));
    assert_eq!(fetched.groups.len(), 1);
    let reported = fetched.groups[0].topics[0].partitions.iter();
    let reported: Vec<_> = reported.map(|partition| (partition.partition_index, partition.committed_offset)).collect();
    assert_eq!(reported, [(0, 7), (1, -1)]);
    let fetched = group.with_topics(Some(vec![requested(&[0]); 2]));
    let fetched = connection.call(9, &OffsetFetchRequest::default().with_groups(vec![fetched]));
    assert_eq!(error_name(fetched.groups[0].error_code), "PolicyViolation");
    let deleted = connection.call(2, &DeleteGroupsRequest::default().with_groups_names(names));
    let deleted: Vec<_> = deleted.results.iter().map(|result| error_name(result.error_code)).collect();
    assert_eq!(deleted, ["None"]);
}

#[test]
fn groups_are_filtered_by_state_and_type() {
    let topic = unique("listed");
    let broker = broker(&topic);
    let mut simple = Member::open(&broker, "g");
    assert_eq!(simple.commit(&topic, 0, 7), "None");
    let mut listed = |states: &[&str], types: &[&str]| {
        let texts = |names: &[&str]| names.iter().map(|name| text(name)).collect();
        let request = ListGroupsRequest::default().with_states_filter(texts(states)).with_types_filter(texts(types));
        simple.connection.call(5, &request).groups.len()
    };
    assert_eq!([listed(&[], &[]), listed(&[" empty ", "x"], &[]), listed(&[], &["CLASSIC", "classic"])], [1; 3]);
    assert_eq!(
        [listed(&["x"], &[]), listed(&[], &["x"]), listed(&["Stable"], &[]), listed(&[], &["consumer"])],
        [0; 4]
    );
}

#[test]
fn a_client_can_create_the_offsets_topic() {
    let broker = Broker::own(&AT_ONCE);
    let mut connection = Connection::open(&broker);
    let created = |connection: &mut Connection, name: &str| {
        let config =
            CreatableTopicConfig::default().with_name(text("cleanup.policy")).with_value(Some(text("compact")));
        let topic = CreatableTopic::default().with_name(topic_name(name)).with_num_partitions(2);
        let topic = topic.with_replication_factor(1).with_configs(vec![config]);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(10_000);
        error_name(connection.call(7, &request).topics[0].error_code)
    };
    assert_eq!(created(&mut connection, "mine"), "None");
    assert_eq!(created(&mut connection, "__consumer_offsets"), "None");
    assert_eq!(find_coordinator(&mut connection, "g"), 1);
}
