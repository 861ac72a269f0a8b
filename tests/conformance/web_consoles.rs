//! Tests that Ottla responds without an error to the requests that web consoles send when they connect. The requests
//! have the consoles' order and versions.
//!
//! kafka-ui and AKHQ use the AdminClient of Apache Kafka, and Redpanda Console uses franz-go's kadm. Their requests
//! about groups are left out: ListGroups, DescribeGroups, OffsetFetch, and FindCoordinator for groups.

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    ApiVersionsRequest, BrokerId, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
    DescribeConfigsRequest, DescribeLogDirsRequest, DescribeQuorumRequest, DescribeTopicPartitionsRequest,
    DescribeUserScramCredentialsRequest, ListOffsetsRequest, ListPartitionReassignmentsRequest, MetadataRequest,
    RequestKind, TopicName, describe_quorum_request, describe_topic_partitions_request,
};
use kafka_protocol::protocol::StrBytes;

use crate::compared_broker::ComparedBroker;
use crate::round_trip::{RequestOutcome, ask, key_of};

const TOPIC: &str = "marker";
/// The error code in the responses of a broker without an authorizer (SECURITY_DISABLED). Consoles know it, and then
/// show no ACLs.
const SECURITY_DISABLED: &str = "error_code: 54,";

type Requests = Vec<(&'static str, i16, RequestKind)>;

#[test]
fn kafka_ui_connects() {
    replay(kafka_ui());
}

#[test]
fn akhq_connects() {
    replay(akhq());
}

#[test]
fn redpanda_console_connects() {
    replay(console());
}

fn replay(requests: Requests) {
    let broker = crate::ottla();
    let subject = ComparedBroker::new(broker.bootstrap(), &broker.data_dir());
    subject.settle();
    for (name, version, request) in requests {
        let RequestOutcome::Response(response, left) = ask(subject.address(), key_of(&request), version, &request)
        else {
            panic!("no response to {name}, {request:?} of version {version}");
        };
        assert!(left.is_empty(), "{name}: the response has bytes left over");
        let text = format!("{response:#?}");
        let is_error = |line: &&str| {
            let line = line.trim();
            line.starts_with("error_code: ") && line != "error_code: 0," && line != SECURITY_DISABLED
        };
        assert_eq!(text.lines().find(is_error), None, "{name}: {text}");
    }
}

/// Returns the requests that the web console kafka-ui sends when it connects, from its classes `ReactiveAdminClient`
/// and `StatisticsService`. Each has the name of the console's call and its version.
fn kafka_ui() -> Requests {
    vec![
        ("versions", 4, versions("apache-kafka-java", "3.9.0")),
        ("brokers", 12, metadata(Some(vec![]))),
        ("describeCluster", 1, cluster(true)),
        ("describeConfigs of a broker", 4, configs(4, "1", false)),
        ("describeFeatures", 4, versions("apache-kafka-java", "3.9.0")),
        ("describeAcls", 3, acls()),
        ("listTopics", 12, metadata(None)),
        ("describeTopics", 0, partitions()),
        ("describeTopics of old clients", 12, metadata(Some(vec![TOPIC]))),
        ("describeConfigs of topics", 4, configs(2, TOPIC, true)),
        ("listOffsets earliest", 9, offsets(-2)),
        ("listOffsets latest", 9, offsets(-1)),
        ("describeLogDirs", 4, directories()),
        ("describeQuorum", 2, quorum()),
        ("describeClientQuotas", 1, quotas()),
    ]
}

/// Returns the requests that the web console AKHQ sends when it connects, from its classes `ClusterRepository`,
/// `TopicRepository`, `LogDirRepository`, `ConfigRepository` and `AccessControlListRepository`.
fn akhq() -> Requests {
    vec![
        ("versions", 4, versions("apache-kafka-java", "4.0.0")),
        ("brokers", 13, metadata(Some(vec![]))),
        ("describeCluster", 2, cluster(false)),
        ("listTopics", 13, metadata(None)),
        ("describeTopics", 0, partitions()),
        ("endOffsets", 10, offsets(-1)),
        ("beginningOffsets", 10, offsets(-2)),
        ("describeLogDirs", 4, directories()),
        ("describeConfigs of topics", 4, configs(2, TOPIC, true)),
        ("describeConfigs of a node", 4, configs(4, "1", true)),
        ("describeAcls", 3, acls()),
    ]
}

/// Returns the requests that Redpanda Console sends when it connects, each with the name of the function in kadm that
/// sends it.
fn console() -> Requests {
    vec![
        ("versions", 4, versions("kgo", "unknown")),
        ("BrokerMetadata", 13, metadata(Some(vec![]))),
        ("Metadata", 13, metadata(None)),
        ("DescribeAllLogDirs", 4, directories()),
        ("ListStartOffsets", 10, offsets(-2)),
        ("ListEndOffsets", 10, offsets(-1)),
        ("DescribeBrokerConfigs", 4, configs(4, "1", true)),
        ("DescribeTopicConfigs", 4, configs(2, TOPIC, true)),
        ("DescribeACLs", 3, acls()),
        ("DescribeClientQuotas", 1, quotas()),
        (
            "DescribeUserSCRAMs",
            0,
            RequestKind::DescribeUserScramCredentials(DescribeUserScramCredentialsRequest::default().with_users(None)),
        ),
        (
            "ListPartitionReassignments",
            0,
            RequestKind::ListPartitionReassignments(
                ListPartitionReassignmentsRequest::default().with_topics(None).with_timeout_ms(15_000),
            ),
        ),
    ]
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

fn versions(name: &str, version: &str) -> RequestKind {
    let request = ApiVersionsRequest::default();
    RequestKind::ApiVersions(request.with_client_software_name(text(name)).with_client_software_version(text(version)))
}

fn metadata(topics: Option<Vec<&str>>) -> RequestKind {
    let topic = |name| MetadataRequestTopic::default().with_name(Some(TopicName(text(name))));
    let topics = topics.map(|topics| topics.into_iter().map(topic).collect());
    RequestKind::Metadata(MetadataRequest::default().with_topics(topics).with_allow_auto_topic_creation(false))
}

fn cluster(authorized: bool) -> RequestKind {
    let request = DescribeClusterRequest::default().with_include_cluster_authorized_operations(authorized);
    RequestKind::DescribeCluster(request)
}

fn configs(kind: i8, name: &str, synonyms: bool) -> RequestKind {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configuration_keys(None);
    let request = DescribeConfigsRequest::default().with_resources(vec![resource]).with_include_synonyms(synonyms);
    RequestKind::DescribeConfigs(request)
}

fn acls() -> RequestKind {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(1)
        .with_resource_name_filter(None)
        .with_pattern_type_filter(1)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(1)
        .with_permission_type(1);
    RequestKind::DescribeAcls(request)
}

fn partitions() -> RequestKind {
    let topic = describe_topic_partitions_request::TopicRequest::default().with_name(TopicName(text(TOPIC)));
    let request = DescribeTopicPartitionsRequest::default().with_topics(vec![topic]);
    RequestKind::DescribeTopicPartitions(request.with_response_partition_limit(2000))
}

fn offsets(timestamp: i64) -> RequestKind {
    let partition =
        ListOffsetsPartition::default().with_partition_index(0).with_current_leader_epoch(-1).with_timestamp(timestamp);
    let topic = ListOffsetsTopic::default().with_name(TopicName(text(TOPIC))).with_partitions(vec![partition]);
    RequestKind::ListOffsets(ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![topic]))
}

fn directories() -> RequestKind {
    RequestKind::DescribeLogDirs(DescribeLogDirsRequest::default().with_topics(None))
}

fn quorum() -> RequestKind {
    let partition = describe_quorum_request::PartitionData::default();
    let topic = describe_quorum_request::TopicData::default()
        .with_topic_name(TopicName(text("__cluster_metadata")))
        .with_partitions(vec![partition]);
    RequestKind::DescribeQuorum(DescribeQuorumRequest::default().with_topics(vec![topic]))
}

fn quotas() -> RequestKind {
    RequestKind::DescribeClientQuotas(DescribeClientQuotasRequest::default())
}
