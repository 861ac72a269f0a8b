//! Fills a broker with topics, groups and ACLs, by Kafka's requests.

use anyhow::{Result, ensure};
use harness::batch::{self, Identity, Record};
use harness::calls::commit_request;
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::CreateAclsRequest;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::offset_commit_request::OffsetCommitRequestPartition;

use crate::load::setup_requests::create_many;
use crate::programs::rebalances::classic_members::{find_coordinator, text};

/// The settings with which a broker has ACLs, which don't restrict this program.
pub const SETTINGS: [&str; 3] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "group.initial.rebalance.delay.ms=300",
];
/// The number of partitions of each topic that groups read. All other topics have one.
const PARTITIONS: i32 = 10;
/// The number of groups that read the same topic, each at other offsets.
const GROUPS_PER_TOPIC: usize = 100;
const BATCH_RECORDS: usize = 10;

/// Creates the topics `t0` and so on, a tenth as many groups `group-0` and so on with lag, and 8 ACLs for each topic.
pub fn fill(connection: &mut Connection, topics: usize) -> Result<()> {
    let read_topics = (topics / 10).div_ceil(GROUPS_PER_TOPIC);
    let batch = batch::encode(Identity::NONE, &vec![Record::of([0; 100]); BATCH_RECORDS]);
    for topic in (0..read_topics).map(|number| format!("t{number}")) {
        connection.create_topic(&topic, PARTITIONS);
        (0..PARTITIONS).for_each(|partition| connection.await_leader(&topic, partition));
        for partition in (0..PARTITIONS).flat_map(|partition| [partition; GROUPS_PER_TOPIC]) {
            connection.produce(&topic, partition, batch.clone()).map_err(anyhow::Error::msg)?;
        }
    }
    (0..topics / 10).for_each(|group| find_coordinator(connection, &format!("group-{group}")));
    move_groups(connection, topics, 0)?;
    create_many(connection, &Vec::from_iter((read_topics..topics).map(|number| format!("t{number}"))))?;
    connection.await_leader(&format!("t{}", topics - 1), 0);
    let acls = Vec::from_iter((0..topics * 8).map(|number| (format!("u{}", number % 997), format!("t{}", number / 8))));
    acls.chunks(1_000).try_for_each(|acls| allow_reads(connection, acls))
}

/// Commits for each group the offset of the record number `step` in the group's own batch of each partition.
pub fn move_groups(connection: &mut Connection, topics: usize, step: usize) -> Result<()> {
    (0..topics / 10).try_for_each(|group| {
        let offset = group % GROUPS_PER_TOPIC * BATCH_RECORDS + step % BATCH_RECORDS;
        commit(connection, &format!("group-{group}"), &format!("t{}", group / GROUPS_PER_TOPIC), PARTITIONS, offset)
    })
}

/// Commits `offset` for `group` in all `partitions` of `topic`.
pub fn commit(connection: &mut Connection, group: &str, topic: &str, partitions: i32, offset: usize) -> Result<()> {
    let mut request = commit_request(group, topic, 0, 0);
    let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset as i64);
    request.topics[0].partitions = (0..partitions).map(|index| partition.clone().with_partition_index(index)).collect();
    check(connection.call(8, &request).topics[0].partitions.iter().map(|partition| partition.error_code))
}

/// Allows each user of `acls` to read a topic.
pub fn allow_reads(connection: &mut Connection, acls: &[(String, String)]) -> Result<()> {
    let creation = |(user, topic): &(String, String)| {
        // Kafka's numbers for a topic, its whole name, Read and Allow.
        let acl = AclCreation::default().with_resource_type(2).with_resource_pattern_type(3).with_operation(3);
        let acl = acl.with_permission_type(3).with_resource_name(text(topic)).with_host(text("*"));
        acl.with_principal(text(&format!("User:{user}")))
    };
    let request = CreateAclsRequest::default().with_creations(acls.iter().map(creation).collect());
    check(connection.call(2, &request).results.iter().map(|result| result.error_code))
}

/// Fails if one of the error `codes` of a response stands for an error.
pub fn check(codes: impl IntoIterator<Item = i16>) -> Result<()> {
    let code = codes.into_iter().find(|code| *code != 0).unwrap_or(0);
    ensure!(code == 0, "the request was refused: {}", error_name(code));
    Ok(())
}
