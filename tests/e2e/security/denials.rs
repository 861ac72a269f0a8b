//! Tests of unauthorized clients, on a broker whose authorizer allows nothing (`authorizer.class.name`).

use std::collections::BTreeSet;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::commit_request;
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::FindCoordinatorRequest;
use kafka_protocol::protocol::StrBytes;
use wire::messages as m;
use wire::{Api as _, ApiKey, Array};

use crate::storage::kafka_logs::tree;

const AUTHORIZER: [&str; 2] =
    ["--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"];
const SUPER_USER: [&str; 2] = ["--set", "super.users=User:ANONYMOUS"];

/// The name of everything that the client may not know.
const SECRET: &str = "secret";

const TOPIC: &str = "TOPIC_AUTHORIZATION_FAILED";
const GROUP: &str = "GROUP_AUTHORIZATION_FAILED";
const TRANSACTIONAL_ID: &str = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
const CLUSTER: &str = "CLUSTER_AUTHORIZATION_FAILED";
/// The HTTP status with which the schema registry denies a request.
const FORBIDDEN: &str = "status: 403";
/// The error for clients that haven't logged in.
const NO_LOGIN: &str = "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED";
/// The result of requests that list things: they succeed, and the response has none.
const HIDDEN: &str = "";

/// The APIs that need no permission, as in Apache Kafka: SaslHandshake, ApiVersions, SaslAuthenticate, and telemetry. A
/// joining node has no name yet when it gets its certificate with an invitation.
const FREE: [ApiKey; 6] = [
    ApiKey::SASL_HANDSHAKE,
    ApiKey::API_VERSIONS,
    ApiKey::SASL_AUTHENTICATE,
    ApiKey::GET_TELEMETRY_SUBSCRIPTIONS,
    ApiKey::PUSH_TELEMETRY,
    m::node_certificate::NodeCertificateRequest::API_KEY,
];

struct DeniedRequest {
    api: ApiKey,
    /// The function that sends the request, and returns the response as text.
    ask: fn(&mut Connection) -> String,
    /// The error in the response, or [`HIDDEN`].
    error: &'static str,
}

/// Builds a request from the API's module, the names of its messages, the version and the fields.
macro_rules! denied {
    ($error:ident: $module:ident::$request:ident -> $response:ident, $version:literal $(, $field:ident: $value:expr)*) => {
        DeniedRequest {
            api: m::$module::$request::API_KEY,
            ask: |connection| {
                #[allow(clippy::needless_update, reason = "some requests have no other fields")]
                let request = m::$module::$request { $($field: $value,)* ..Default::default() };
                let mut frame = Vec::new();
                wire::encode_request(&mut frame, 1, Some("e2e"), $version, &request);
                connection.send(&frame).unwrap();
                let frame = connection.frame().unwrap_or_else(|| panic!("no response to {request:?}"));
                let key = m::$module::$request::API_KEY;
                let (_, body) = wire::decode_response_header(&frame, key, $version).unwrap();
                let response = wire::decode_body(body, $version).unwrap();
                let m::$module::$response { .. } = &response;
                format!("{response:?}")
            },
            error: $error,
        }
    };
}

fn one<T>(value: T) -> Array<'static, T> {
    Array::Vec(vec![value])
}

/// Returns requests for topics, records and configs.
fn of_topics() -> Vec<DeniedRequest> {
    vec![
        denied!(TOPIC: produce::ProduceRequest -> ProduceResponse, 12, acks: -1, topic_data: one(m::produce::TopicProduceData {
            name: SECRET,
            partition_data: one(m::produce::PartitionProduceData { index: 0, records: None }),
            ..Default::default()
        })),
        denied!(TOPIC: fetch::FetchRequest -> FetchResponse, 12, topics: one(m::fetch::FetchTopic {
            topic: SECRET,
            partitions: one(Default::default()),
            ..Default::default()
        })),
        denied!(TOPIC: list_offsets::ListOffsetsRequest -> ListOffsetsResponse, 7, topics: one(m::list_offsets::ListOffsetsTopic {
            name: SECRET,
            partitions: one(Default::default()),
        })),
        denied!(HIDDEN: metadata::MetadataRequest -> MetadataResponse, 12, topics: None),
        denied!(TOPIC: metadata::MetadataRequest -> MetadataResponse, 12, allow_auto_topic_creation: true, topics: Some(one(
            m::metadata::MetadataRequestTopic { name: Some(SECRET.into()), ..Default::default() }
        ))),
        denied!(TOPIC: create_topics::CreateTopicsRequest -> CreateTopicsResponse, 7, topics: one(m::create_topics::CreatableTopic {
            name: "new",
            num_partitions: 1,
            replication_factor: 1,
            ..Default::default()
        })),
        denied!(TOPIC: delete_topics::DeleteTopicsRequest -> DeleteTopicsResponse, 6, topics: one(m::delete_topics::DeleteTopicState {
            name: Some(SECRET),
            ..Default::default()
        })),
        denied!(TOPIC: copy_topic::CopyTopicRequest -> CopyTopicResponse, 0, name: "new"),
        denied!(HIDDEN: list_deleted_topics::ListDeletedTopicsRequest -> ListDeletedTopicsResponse, 0, name: None),
        denied!(HIDDEN: discard_deleted_topic::DiscardDeletedTopicRequest -> DiscardDeletedTopicResponse, 0),
        denied!(CLUSTER: stage_replicas::StageReplicasRequest -> StageReplicasResponse, 0),
        denied!(CLUSTER: commit_topic_copy::CommitTopicCopyRequest -> CommitTopicCopyResponse, 0),
        denied!(CLUSTER: describe_tiering::DescribeTieringRequest -> DescribeTieringResponse, 0),
        denied!(CLUSTER: attach_topic::AttachTopicRequest -> AttachTopicResponse, 0),
        denied!(CLUSTER: alter_remote_logs::AlterRemoteLogsRequest -> AlterRemoteLogsResponse, 0),
        denied!(TOPIC: delete_records::DeleteRecordsRequest -> DeleteRecordsResponse, 2, topics: one(m::delete_records::DeleteRecordsTopic {
            name: SECRET,
            partitions: one(m::delete_records::DeleteRecordsPartition { partition_index: 0, offset: -1 }),
        })),
        denied!(TOPIC: offset_for_leader_epoch::OffsetForLeaderEpochRequest -> OffsetForLeaderEpochResponse, 4,
            topics: one(m::offset_for_leader_epoch::OffsetForLeaderTopic { topic: SECRET, partitions: one(Default::default()) })
        ),
        denied!(TOPIC: create_partitions::CreatePartitionsRequest -> CreatePartitionsResponse, 3,
            topics: one(m::create_partitions::CreatePartitionsTopic { name: SECRET, count: 5, ..Default::default() })
        ),
        denied!(TOPIC: describe_producers::DescribeProducersRequest -> DescribeProducersResponse, 0,
            topics: one(m::describe_producers::TopicRequest { name: SECRET, partition_indexes: one(0) })
        ),
        denied!(HIDDEN: describe_topic_partitions::DescribeTopicPartitionsRequest -> DescribeTopicPartitionsResponse, 0),
        denied!(TOPIC: describe_topic_partitions::DescribeTopicPartitionsRequest -> DescribeTopicPartitionsResponse, 0,
            topics: one(m::describe_topic_partitions::TopicRequest { name: SECRET })
        ),
        denied!(TOPIC: describe_configs::DescribeConfigsRequest -> DescribeConfigsResponse, 4,
            resources: one(m::describe_configs::DescribeConfigsResource { resource_type: 2, resource_name: SECRET, ..Default::default() })
        ),
        denied!(TOPIC: alter_configs::AlterConfigsRequest -> AlterConfigsResponse, 2,
            resources: one(m::alter_configs::AlterConfigsResource { resource_type: 2, resource_name: SECRET, ..Default::default() })
        ),
        denied!(CLUSTER: incremental_alter_configs::IncrementalAlterConfigsRequest -> IncrementalAlterConfigsResponse, 1,
            resources: one(m::incremental_alter_configs::AlterConfigsResource { resource_type: 4, resource_name: "1", ..Default::default() })
        ),
    ]
}

/// Returns requests for groups and transactions.
fn of_groups() -> Vec<DeniedRequest> {
    vec![
        denied!(GROUP: offset_commit::OffsetCommitRequest -> OffsetCommitResponse, 9, group_id: SECRET,
            topics: one(m::offset_commit::OffsetCommitRequestTopic { name: SECRET, partitions: one(Default::default()), ..Default::default() })
        ),
        denied!(GROUP: offset_fetch::OffsetFetchRequest -> OffsetFetchResponse, 9,
            groups: one(m::offset_fetch::OffsetFetchRequestGroup { group_id: SECRET, ..Default::default() })
        ),
        denied!(GROUP: offset_delete::OffsetDeleteRequest -> OffsetDeleteResponse, 0, group_id: SECRET),
        denied!(GROUP: find_coordinator::FindCoordinatorRequest -> FindCoordinatorResponse, 4, coordinator_keys: one(SECRET)),
        denied!(TRANSACTIONAL_ID: find_coordinator::FindCoordinatorRequest -> FindCoordinatorResponse, 4,
            key_type: 1, coordinator_keys: one(SECRET)
        ),
        denied!(GROUP: join_group::JoinGroupRequest -> JoinGroupResponse, 9, group_id: SECRET, session_timeout_ms: 10_000),
        denied!(GROUP: heartbeat::HeartbeatRequest -> HeartbeatResponse, 4, group_id: SECRET),
        denied!(GROUP: leave_group::LeaveGroupRequest -> LeaveGroupResponse, 5, group_id: SECRET),
        denied!(GROUP: sync_group::SyncGroupRequest -> SyncGroupResponse, 5, group_id: SECRET),
        denied!(GROUP: describe_groups::DescribeGroupsRequest -> DescribeGroupsResponse, 5, groups: one(SECRET)),
        denied!(HIDDEN: list_groups::ListGroupsRequest -> ListGroupsResponse, 5),
        denied!(GROUP: delete_groups::DeleteGroupsRequest -> DeleteGroupsResponse, 2, groups_names: one(SECRET)),
        denied!(GROUP: consumer_group_heartbeat::ConsumerGroupHeartbeatRequest -> ConsumerGroupHeartbeatResponse, 1, group_id: SECRET),
        denied!(GROUP: consumer_group_describe::ConsumerGroupDescribeRequest -> ConsumerGroupDescribeResponse, 1, group_ids: one(SECRET)),
        denied!(GROUP: explain_group::ExplainGroupRequest -> ExplainGroupResponse, 0, group_id: SECRET),
        denied!(CLUSTER: init_producer_id::InitProducerIdRequest -> InitProducerIdResponse, 5, producer_id: -1, producer_epoch: -1),
        denied!(TRANSACTIONAL_ID: init_producer_id::InitProducerIdRequest -> InitProducerIdResponse, 5,
            transactional_id: Some(SECRET), producer_id: -1, producer_epoch: -1
        ),
        denied!(TRANSACTIONAL_ID: add_partitions_to_txn::AddPartitionsToTxnRequest -> AddPartitionsToTxnResponse, 3,
            v3_and_below_transactional_id: SECRET,
            v3_and_below_topics: one(m::add_partitions_to_txn::AddPartitionsToTxnTopic { name: SECRET, partitions: one(0) })
        ),
        denied!(CLUSTER: add_partitions_to_txn::AddPartitionsToTxnRequest -> AddPartitionsToTxnResponse, 5),
        denied!(TRANSACTIONAL_ID: add_offsets_to_txn::AddOffsetsToTxnRequest -> AddOffsetsToTxnResponse, 4,
            transactional_id: SECRET, group_id: SECRET
        ),
        denied!(TRANSACTIONAL_ID: end_txn::EndTxnRequest -> EndTxnResponse, 5, transactional_id: SECRET),
        denied!(TRANSACTIONAL_ID: txn_offset_commit::TxnOffsetCommitRequest -> TxnOffsetCommitResponse, 5,
            transactional_id: SECRET,
            group_id: SECRET,
            topics: one(m::txn_offset_commit::TxnOffsetCommitRequestTopic { name: SECRET, partitions: one(Default::default()), ..Default::default() })
        ),
        denied!(CLUSTER: write_txn_markers::WriteTxnMarkersRequest -> WriteTxnMarkersResponse, 1,
            markers: one(m::write_txn_markers::WritableTxnMarker {
                topics: one(m::write_txn_markers::WritableTxnMarkerTopic { name: SECRET, partition_indexes: one(0), ..Default::default() }),
                ..Default::default()
            })
        ),
        denied!(TRANSACTIONAL_ID: describe_transactions::DescribeTransactionsRequest -> DescribeTransactionsResponse, 0,
            transactional_ids: one(SECRET)
        ),
        denied!(HIDDEN: list_transactions::ListTransactionsRequest -> ListTransactionsResponse, 1),
    ]
}

/// Returns the requests of members of share groups and streams groups, and those that administer such groups.
fn of_share_and_streams_groups() -> Vec<DeniedRequest> {
    vec![
        denied!(GROUP: share_group_heartbeat::ShareGroupHeartbeatRequest -> ShareGroupHeartbeatResponse, 1,
            group_id: SECRET
        ),
        denied!(GROUP: share_group_describe::ShareGroupDescribeRequest -> ShareGroupDescribeResponse, 1,
            group_ids: one(SECRET)
        ),
        denied!(GROUP: share_fetch::ShareFetchRequest -> ShareFetchResponse, 2, group_id: Some(SECRET)),
        denied!(GROUP: share_acknowledge::ShareAcknowledgeRequest -> ShareAcknowledgeResponse, 2,
            group_id: Some(SECRET)
        ),
        denied!(GROUP: describe_share_group_offsets::DescribeShareGroupOffsetsRequest
            -> DescribeShareGroupOffsetsResponse, 1, groups: one(Default::default())
        ),
        denied!(GROUP: alter_share_group_offsets::AlterShareGroupOffsetsRequest -> AlterShareGroupOffsetsResponse, 0,
            group_id: SECRET
        ),
        denied!(GROUP: delete_share_group_offsets::DeleteShareGroupOffsetsRequest -> DeleteShareGroupOffsetsResponse, 0,
            group_id: SECRET
        ),
        denied!(GROUP: streams_group_heartbeat::StreamsGroupHeartbeatRequest -> StreamsGroupHeartbeatResponse, 1,
            group_id: SECRET
        ),
        denied!(GROUP: streams_group_describe::StreamsGroupDescribeRequest -> StreamsGroupDescribeResponse, 1,
            group_ids: one(SECRET)
        ),
        denied!(GROUP: streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest
            -> StreamsGroupTopologyDescriptionUpdateResponse, 0, group_id: SECRET
        ),
    ]
}

/// Returns the requests that brokers send to a share coordinator, each for one partition.
fn of_share_state() -> Vec<DeniedRequest> {
    macro_rules! of_one_partition {
        ($module:ident::$request:ident -> $response:ident, $topic:ident) => {
            denied!(CLUSTER: $module::$request -> $response, 0, group_id: SECRET,
                topics: one(m::$module::$topic { partitions: one(Default::default()), ..Default::default() })
            )
        };
    }
    vec![
        denied!(CLUSTER: find_coordinator::FindCoordinatorRequest -> FindCoordinatorResponse, 6,
            key_type: 2, coordinator_keys: one("secret:AQEBAQEBAQEBAQEBAQEBAQ:0")
        ),
        of_one_partition!(initialize_share_group_state::InitializeShareGroupStateRequest
            -> InitializeShareGroupStateResponse, InitializeStateData
        ),
        of_one_partition!(read_share_group_state::ReadShareGroupStateRequest
            -> ReadShareGroupStateResponse, ReadStateData
        ),
        of_one_partition!(write_share_group_state::WriteShareGroupStateRequest
            -> WriteShareGroupStateResponse, WriteStateData
        ),
        of_one_partition!(delete_share_group_state::DeleteShareGroupStateRequest
            -> DeleteShareGroupStateResponse, DeleteStateData
        ),
        of_one_partition!(read_share_group_state_summary::ReadShareGroupStateSummaryRequest
            -> ReadShareGroupStateSummaryResponse, ReadStateSummaryData
        ),
    ]
}

/// Returns requests for the whole cluster, and those between nodes.
fn of_the_cluster() -> Vec<DeniedRequest> {
    vec![
        denied!(CLUSTER: describe_acls::DescribeAclsRequest -> DescribeAclsResponse, 3),
        denied!(CLUSTER: create_acls::CreateAclsRequest -> CreateAclsResponse, 3, creations: one(Default::default())),
        denied!(CLUSTER: delete_acls::DeleteAclsRequest -> DeleteAclsResponse, 3, filters: one(Default::default())),
        denied!(CLUSTER: check_access::CheckAccessRequest -> CheckAccessResponse, 0),
        denied!(CLUSTER: describe_history::DescribeHistoryRequest -> DescribeHistoryResponse, 0, include_node: true),
        denied!(CLUSTER: describe_clients::DescribeClientsRequest -> DescribeClientsResponse, 0),
        denied!(CLUSTER: describe_refusals::DescribeRefusalsRequest -> DescribeRefusalsResponse, 0),
        denied!(FORBIDDEN: schema_registry::SchemaRegistryRequest -> SchemaRegistryResponse, 0,
            method: "POST", target: "/subjects/secret-value/versions", body: br#"{"schema":"\"int\""}"#),
        denied!(CLUSTER: alter_replica_log_dirs::AlterReplicaLogDirsRequest -> AlterReplicaLogDirsResponse, 2,
            dirs: one(m::alter_replica_log_dirs::AlterReplicaLogDir {
                path: "/",
                topics: one(m::alter_replica_log_dirs::AlterReplicaLogDirTopic { name: SECRET, partitions: one(0) }),
            })
        ),
        denied!(CLUSTER: describe_log_dirs::DescribeLogDirsRequest -> DescribeLogDirsResponse, 4, topics: None),
        denied!(CLUSTER: elect_leaders::ElectLeadersRequest -> ElectLeadersResponse, 2, topic_partitions: None),
        denied!(CLUSTER: alter_partition_reassignments::AlterPartitionReassignmentsRequest -> AlterPartitionReassignmentsResponse, 0),
        denied!(CLUSTER: list_partition_reassignments::ListPartitionReassignmentsRequest -> ListPartitionReassignmentsResponse, 0),
        denied!(CLUSTER: describe_client_quotas::DescribeClientQuotasRequest -> DescribeClientQuotasResponse, 1),
        denied!(CLUSTER: alter_client_quotas::AlterClientQuotasRequest -> AlterClientQuotasResponse, 1, entries: one(Default::default())),
        denied!(CLUSTER: describe_user_scram_credentials::DescribeUserScramCredentialsRequest -> DescribeUserScramCredentialsResponse, 0),
        denied!(CLUSTER: alter_user_scram_credentials::AlterUserScramCredentialsRequest -> AlterUserScramCredentialsResponse, 0,
            deletions: one(m::alter_user_scram_credentials::ScramCredentialDeletion { name: SECRET, mechanism: 1 })
        ),
        denied!(NO_LOGIN: create_delegation_token::CreateDelegationTokenRequest -> CreateDelegationTokenResponse, 3),
        denied!(NO_LOGIN: renew_delegation_token::RenewDelegationTokenRequest -> RenewDelegationTokenResponse, 2),
        denied!(NO_LOGIN: expire_delegation_token::ExpireDelegationTokenRequest -> ExpireDelegationTokenResponse, 2),
        denied!(NO_LOGIN: describe_delegation_token::DescribeDelegationTokenRequest -> DescribeDelegationTokenResponse, 3),
        denied!(CLUSTER: describe_quorum::DescribeQuorumRequest -> DescribeQuorumResponse, 2),
        denied!(CLUSTER: update_features::UpdateFeaturesRequest -> UpdateFeaturesResponse, 1),
        denied!(CLUSTER: alter_partition::AlterPartitionRequest -> AlterPartitionResponse, 3),
        denied!(CLUSTER: envelope::EnvelopeRequest -> EnvelopeResponse, 0),
        denied!(CLUSTER: fetch_snapshot::FetchSnapshotRequest -> FetchSnapshotResponse, 1),
        denied!(HIDDEN: describe_cluster::DescribeClusterRequest -> DescribeClusterResponse, 2, endpoint_type: 1),
        denied!(CLUSTER: broker_registration::BrokerRegistrationRequest -> BrokerRegistrationResponse, 4),
        denied!(CLUSTER: broker_heartbeat::BrokerHeartbeatRequest -> BrokerHeartbeatResponse, 1),
        denied!(CLUSTER: unregister_broker::UnregisterBrokerRequest -> UnregisterBrokerResponse, 0, broker_id: 1),
        denied!(CLUSTER: unregister_controller::UnregisterControllerRequest -> UnregisterControllerResponse, 0),
        denied!(CLUSTER: allocate_producer_ids::AllocateProducerIdsRequest -> AllocateProducerIdsResponse, 0),
        denied!(CLUSTER: controller_registration::ControllerRegistrationRequest -> ControllerRegistrationResponse, 0),
        denied!(CLUSTER: assign_replicas_to_dirs::AssignReplicasToDirsRequest -> AssignReplicasToDirsResponse, 0),
        denied!(CLUSTER: list_config_resources::ListConfigResourcesRequest -> ListConfigResourcesResponse, 1),
        denied!(CLUSTER: add_raft_voter::AddRaftVoterRequest -> AddRaftVoterResponse, 0),
        denied!(CLUSTER: remove_raft_voter::RemoveRaftVoterRequest -> RemoveRaftVoterResponse, 0),
        denied!(CLUSTER: update_raft_voter::UpdateRaftVoterRequest -> UpdateRaftVoterResponse, 0),
        denied!(CLUSTER: quorum_messages::QuorumMessagesRequest -> QuorumMessagesResponse, 0),
        denied!(CLUSTER: node_state::NodeStateRequest -> NodeStateResponse, 0),
        denied!(CLUSTER: join_cluster::JoinClusterRequest -> JoinClusterResponse, 0),
        denied!(CLUSTER: find_first_records::FindFirstRecordsRequest -> FindFirstRecordsResponse, 0),
        denied!(TOPIC: restore_batches::RestoreBatchesRequest -> RestoreBatchesResponse, 0),
        denied!(CLUSTER: export_scram_credentials::ExportScramCredentialsRequest -> ExportScramCredentialsResponse, 0),
        denied!(CLUSTER: import_scram_credentials::ImportScramCredentialsRequest -> ImportScramCredentialsResponse, 0),
        denied!(CLUSTER: impersonate::ImpersonateRequest -> ImpersonateResponse, 0, user: "admin", host: "127.0.0.1"),
        denied!(CLUSTER: report_logs::ReportLogsRequest -> ReportLogsResponse, 0),
        denied!(CLUSTER: adopt_strays::AdoptStraysRequest -> AdoptStraysResponse, 0),
        denied!(CLUSTER: check_links::CheckLinksRequest -> CheckLinksResponse, 0),
        denied!(CLUSTER: console_session::ConsoleSessionRequest -> ConsoleSessionResponse, 0),
        denied!(HIDDEN: describe_events::DescribeEventsRequest -> DescribeEventsResponse, 0,
            until: i64::MAX, max_events: 100
        ),
        denied!(CLUSTER: report_stall::ReportStallRequest -> ReportStallResponse, 0),
        denied!(CLUSTER: accept_lost_logs::AcceptLostLogsRequest -> AcceptLostLogsResponse, 0),
        denied!(CLUSTER: report_sizes::ReportSizesRequest -> ReportSizesResponse, 0),
        denied!(CLUSTER: balancer::BalancerRequest -> BalancerResponse, 0),
    ]
}

fn options(all: &[[&str; 2]]) -> Vec<String> {
    all.iter().flatten().map(|option| (*option).to_owned()).collect()
}

/// Every API that the broker serves is called, so a new one needs a line here, or in [`FREE`].
#[test]
fn an_unauthorized_client_sees_nothing_and_changes_nothing() {
    let mut broker = Broker::own(&[AUTHORIZER, SUPER_USER].concat());
    let mut connection = Connection::open(&broker);
    connection.create_topic(SECRET, 1);
    let batch = batch::encode(Identity::NONE, &[Record::of("one")]);
    connection.produce(SECRET, 0, batch).unwrap();
    // The first request for a group creates the topic that stores offsets.
    let coordinator = FindCoordinatorRequest::default().with_coordinator_keys(vec![StrBytes::from_static_str(SECRET)]);
    assert_eq!(connection.call(4, &coordinator).coordinators[0].error_code, 0);
    let committed = connection.call(8, &commit_request(SECRET, SECRET, 0, 1));
    assert_eq!(error_name(committed.topics[0].partitions[0].error_code), "None");
    let topics = connection.topics();

    broker.stop();
    broker.set_options(options(&[AUTHORIZER]));
    broker.start_again();
    let requests: Vec<DeniedRequest> =
        [of_topics(), of_groups(), of_share_and_streams_groups(), of_share_state(), of_the_cluster(), of_links()]
            .into_iter()
            .flatten()
            .collect();
    let mut connection = Connection::open(&broker);
    let before = tree(&broker.data_dir());
    for DeniedRequest { api, ask, error } in &requests {
        let response = ask(&mut connection);
        match *error {
            HIDDEN => assert!(!response.contains(SECRET) && !response.contains("_FAILED"), "{api}: {response}"),
            error => assert!(response.contains(error), "{api} without {error}: {response}"),
        }
    }
    assert!(tree(&broker.data_dir()) == before, "a request has changed a file");
    let own = (ApiKey::OWN_FROM + 1..).map(ApiKey).take_while(|api| api.name().is_some());
    let served = connection.api_versions().into_iter().map(|(key, ..)| ApiKey(key)).chain(own);
    let asked: BTreeSet<i16> = requests.iter().map(|request| request.api).chain(FREE).map(|api| api.0).collect();
    let forgotten: Vec<ApiKey> = served.filter(|api| !asked.contains(&api.0)).collect();
    assert!(forgotten.is_empty(), "no request for {forgotten:?}");
    assert!(broker.stderr().contains("denied"), "{}", broker.stderr());

    broker.stop();
    broker.set_options(options(&[AUTHORIZER, SUPER_USER]));
    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_eq!((connection.topics(), connection.latest_offset(SECRET, 0)), (topics, Ok(1)));
    assert_eq!(connection.earliest_offset(SECRET, 0), Ok(0));
}

fn of_links() -> Vec<DeniedRequest> {
    vec![
        denied!(CLUSTER: alter_link::AlterLinkRequest -> AlterLinkResponse, 0),
        denied!(CLUSTER: commit_link::CommitLinkRequest -> CommitLinkResponse, 0),
        denied!(CLUSTER: describe_links::DescribeLinksRequest -> DescribeLinksResponse, 0),
        denied!(CLUSTER: sync_link::SyncLinkRequest -> SyncLinkResponse, 0),
        denied!(CLUSTER: describe_damage::DescribeDamageRequest -> DescribeDamageResponse, 0),
        denied!(CLUSTER: salvage_replica::SalvageReplicaRequest -> SalvageReplicaResponse, 0),
        denied!(CLUSTER: erase_keys::EraseKeysRequest -> EraseKeysResponse, 0),
    ]
}
