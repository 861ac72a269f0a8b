//! Tests with the directories that 0.1.0 has written, in data format 1. The constants have their whole content.

mod node;

use std::collections::BTreeMap;
use std::time::Instant;

use harness::PATIENCE;
use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use kafka_protocol::messages::{ApiVersionsRequest, ListGroupsRequest, MetadataRequest, OffsetFetchRequest};

use self::node::{DIRS, NodeDirectory, Server};
use crate::admin::topic_recreation::delete_topic;
use crate::configs::dynamic::ConfigCalls as _;
use crate::configs::dynamic::{BROKER, CLIENT_METRICS, GROUP, TOPIC};
use crate::groups::member::{group_id, text};

/// The topics that clients created and did not delete, with the numbers of their partitions. The topic `grown` had one
/// at first, and `reborn` was deleted and created again.
const TOPICS: [(&str, i32); 4] = [("grown", 3), ("orders", 4), ("reborn", 1), ("trimmed", 1)];
/// The number of records in each partition.
const RECORDS: i64 = 8;
/// The log start offset of the topic `trimmed`, in the middle of a batch.
const TRIMMED_TO: i64 = 3;

/// The configs of one resource: its type and name, Kafka's number for the source of its configs, and their keys and
/// values.
struct ResourceConfigs {
    resource: (i8, &'static str),
    source: i8,
    configs: &'static [(&'static str, &'static str)],
}

/// All configs that clients set.
const CONFIGS: [ResourceConfigs; 6] = [
    ResourceConfigs {
        resource: (TOPIC, "orders"),
        source: 1,
        configs: &[("max.message.bytes", "2000000"), ("retention.ms", "-1")],
    },
    ResourceConfigs { resource: (TOPIC, "reborn"), source: 1, configs: &[("segment.ms", "86400000")] },
    ResourceConfigs {
        resource: (BROKER, "1"),
        source: 2,
        configs: &[("cordoned.log.dirs", DIRS[1]), ("log.segment.bytes", "2000000")],
    },
    ResourceConfigs { resource: (BROKER, ""), source: 3, configs: &[("log.flush.interval.messages", "1000")] },
    ResourceConfigs {
        resource: (CLIENT_METRICS, "latency"),
        source: 7,
        configs: &[("interval.ms", "60000"), ("metrics", "org.apache.kafka.producer.")],
    },
    ResourceConfigs { resource: (GROUP, "stock"), source: 8, configs: &[("consumer.session.timeout.ms", "50000")] },
];

/// The groups with their types. Each has committed its own offsets for the partitions of `orders` (see [`offset_of`]).
const GROUPS: [(&str, &str); 3] = [("billing", "classic"), ("shipping", "classic"), ("stock", "consumer")];

#[test]
fn a_directory_of_format_1_opens_whole_after_a_clean_shutdown() {
    assert_opens("clean");
}

#[test]
fn a_directory_of_format_1_opens_whole_after_a_kill() {
    assert_opens("killed");
}

/// Opens a copy of the directories `name`, and checks that they are complete: at once, after a kill, and after a clean
/// shutdown. Then clients continue where they were.
fn assert_opens(name: &str) {
    let home = NodeDirectory::copy_of(name);
    let partitions = home.partitions();
    assert!(!partitions.is_empty(), "the directories have no partitions");
    let mut server = Server::start(&home);
    assert_complete(&server, &home);
    server.kill();
    let mut server = Server::start(&home);
    assert_complete(&server, &home);
    server.stop();
    let mut server = Server::start(&home);
    assert_complete(&server, &home);
    assert_continues(&server, &home);
    server.stop();
    let left = home.partitions();
    let lost: Vec<_> = partitions.iter().filter(|(dir, id)| left.get(*dir) != Some(id)).collect();
    assert!(lost.is_empty(), "partitions that were moved, removed, or got another topic id: {lost:?}");
}

/// Returns the offset that the group with this index in [`GROUPS`] committed for a partition.
fn offset_of(group: usize, partition: i32) -> i64 {
    i64::from(partition) + group as i64
}

/// Returns every partition of [`TOPICS`].
fn partitions() -> impl Iterator<Item = (&'static str, i32)> {
    TOPICS.into_iter().flat_map(|(topic, count)| (0..count).map(move |partition| (topic, partition)))
}

/// Returns a batch of two records, whose values are `name` with the offsets that they get.
fn pair(identity: Identity, name: &str, offset: i64) -> Vec<u8> {
    batch::encode(identity, &[offset, offset + 1].map(|offset| Record::of(format!("{name} {offset}"))))
}

/// Asserts that `server`, which has the directories of `home`, returns everything that clients wrote, and nothing that
/// they deleted.
fn assert_complete(server: &Server, home: &NodeDirectory) {
    let connection = &mut Connection::to(server.address());
    assert_topics(connection, home);
    for (topic, partition) in partitions() {
        let start = if topic == "trimmed" { TRIMMED_TO } else { 0 };
        assert_eq!(connection.earliest_offset(topic, partition), Ok(start), "{topic}-{partition}");
        let fetched = connection.fetch(topic, partition, start, 1 << 20).records;
        let records = batch::split(&fetched).into_iter().flat_map(batch::decode);
        let found: Vec<_> = records.filter(|(offset, _)| (start..RECORDS).contains(offset)).collect();
        let expected = (start..RECORDS).map(|n| (n, Record::of(format!("{topic}-{partition} {n}"))));
        assert_eq!(found, expected.collect::<Vec<_>>(), "{topic}-{partition}");
    }
    for ResourceConfigs { resource: (kind, name), source, configs } in CONFIGS {
        let found = connection.describe(kind, name, None).configs;
        let own = found.iter().filter(|config| config.config_source == source);
        let own: Vec<_> = own.map(|config| (&*config.name, config.value.as_deref().unwrap_or("null"))).collect();
        assert_eq!(own, configs, "the configs of {name}");
    }
    assert_groups(connection);
    let client = text("ottla-e2e");
    let request = ApiVersionsRequest::default().with_client_software_name(client.clone());
    let features = connection.call(4, &request.with_client_software_version(client)).finalized_features;
    for expected in [("group.version", 1), ("metadata.version", 30)] {
        assert!(features.iter().any(|level| (&*level.name, level.max_version_level) == expected), "{features:?}");
    }
}

/// Asserts that the cluster has its old id and exactly the topics that it had, each with its partitions and its id. The
/// files of the directories say which ids these are.
fn assert_topics(connection: &mut Connection, home: &NodeDirectory) {
    let reported = connection.call(12, &MetadataRequest::default().with_topics(None));
    let identity = std::fs::read_to_string(home.path().join(DIRS[1]).join("meta.properties")).unwrap();
    let cluster = format!("cluster.id={}\n", reported.cluster_id.as_deref().unwrap());
    assert!(identity.contains(&cluster), "{cluster}: {identity}");
    let mut found = BTreeMap::new();
    for topic in &reported.topics {
        let name = topic.name.as_ref().unwrap().to_string();
        assert!(topic.partitions.iter().all(|partition| partition.leader_id.0 == 1), "{name} has no leader");
        let (dir, file) = home.partitions().into_iter().find(|(dir, _)| dir.ends_with(format!("{name}-0"))).unwrap();
        assert!(file.contains(&base64(topic.topic_id.as_bytes())), "{}: {file}", dir.display());
        found.insert(name, topic.partitions.len() as i32);
    }
    let mut expected: BTreeMap<_, _> = TOPICS.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect();
    expected.insert("__consumer_offsets".to_owned(), 2);
    assert_eq!(found, expected);
}

/// Returns the text of an id in Kafka's files.
fn base64(id: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id)
}

/// Asserts that all groups have their types, offsets and metadata. Waits while the coordinator is still loading.
fn assert_groups(connection: &mut Connection) {
    let deadline = Instant::now() + PATIENCE;
    let listed = loop {
        let response = connection.call(5, &ListGroupsRequest::default());
        match error_name(response.error_code).as_str() {
            "None" => break response.groups,
            error => assert!(error == "CoordinatorLoadInProgress" && Instant::now() < deadline, "{error}"),
        }
    };
    let mut listed: Vec<_> = listed.iter().map(|group| (&**group.group_id, &*group.group_type)).collect();
    listed.sort();
    assert_eq!(listed, GROUPS);
    for (index, (group, _)) in GROUPS.iter().enumerate() {
        let topic = OffsetFetchRequestTopics::default().with_name(topic_name("orders"));
        let topic = topic.with_partition_indexes((0..4).collect());
        let request = OffsetFetchRequestGroup::default().with_group_id(group_id(group)).with_topics(Some(vec![topic]));
        let response = connection.call(9, &OffsetFetchRequest::default().with_groups(vec![request]));
        assert_eq!(error_name(response.groups[0].error_code), "None", "{group}");
        let found = response.groups[0].topics[0].partitions.iter();
        let found: Vec<_> = found.map(|p| (p.committed_offset, p.metadata.as_deref().unwrap_or("null"))).collect();
        let expected: Vec<_> = (0..4).map(|partition| (offset_of(index, partition), *group)).collect();
        assert_eq!(found, expected, "{group}");
    }
}

/// Asserts that clients continue where they were: the broker recognises the last batch of the idempotent producer and
/// accepts the next one, gives new producers new ids, and puts new partitions into the directory that is not cordoned.
fn assert_continues(server: &Server, home: &NodeDirectory) {
    let connection = &mut Connection::to(server.address());
    let fetched = connection.fetch("orders", 0, RECORDS - 2, 1 << 20).records;
    let last = batch::split(&fetched)[0];
    let sent = batch::stamped(last, 0, -1);
    assert_eq!(connection.produce("orders", 0, sent), Ok(RECORDS - 2), "the batch was stored before");
    assert_eq!(connection.latest_offset("orders", 0), Ok(RECORDS));
    let mut producer = batch::identity(last);
    producer.sequence += 2;
    assert_eq!(connection.produce("orders", 0, pair(producer, "next", RECORDS)), Ok(RECORDS));
    assert!(connection.init_producer_id().producer_id > producer.producer_id, "a producer id was given twice");
    connection.create_topic("later", 3);
    let dirs: Vec<_> = home.partitions().into_keys().filter(|dir| dir.to_str().unwrap().contains("/later-")).collect();
    assert!(dirs.len() == 3 && dirs.iter().all(|dir| dir.starts_with(DIRS[0])), "{dirs:?}");
    delete_topic(connection, "later");
}
