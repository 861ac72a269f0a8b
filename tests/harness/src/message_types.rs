//! A table of all messages, so that a test can loop over messages and versions.

mod debug_text;
mod value_pool;
mod values;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages as theirs;
use kafka_protocol::protocol::{Decodable, Encodable, Message as _};
use testkit::Random;
use wire::messages as ours;
use wire::{Api, ApiKey, DecodeError, Message, Reader, Versions, Writer};

pub use value_pool::{LONG, ValuePool};
use values::{Generate, ValueSource};

/// A request or response to test, with functions that generate and decode it.
pub struct MessageType {
    /// The name of the struct, such as `FetchRequest`.
    pub name: &'static str,
    /// The API, which a request shares with its response.
    pub key: ApiKey,
    /// The versions that `wire` supports.
    pub versions: Versions,
    /// The first version of the message with the flexible encoding (KIP-482).
    pub flexible: i16,
    /// The highest version of the message that the oracle, the `kafka-protocol` crate, supports; -1 for the messages
    /// of Ottla's own APIs.
    pub oracle_max: i16,
    /// Generates a random valid message in the given version, encoded and as text.
    pub random: fn(&mut Random, &ValuePool, i16) -> Value,
    /// Decodes the body of a message in the given version with `wire`.
    pub decode: fn(&[u8], i16) -> Result<Value, DecodeError>,
    /// Decodes bytes as the body of a message in the given version with `wire`, and returns whether they are valid. The
    /// message itself is dropped.
    pub accepts: fn(&[u8], i16) -> bool,
    /// Decodes the body of a message in the given version with the oracle, the `kafka-protocol` crate, which ignores
    /// extra bytes.
    pub oracle: fn(&[u8], i16) -> Result<Value, String>,
}

/// A message in its encoded form, and as text for comparisons.
#[derive(Debug, PartialEq)]
pub struct Value {
    /// The body, without a size or a header.
    pub bytes: Vec<u8>,
    /// The debug output, in a form that is the same for `wire` and the oracle.
    pub text: String,
}

impl Value {
    fn ours<'a>(message: &(impl Message<'a> + std::fmt::Debug), version: i16) -> Value {
        let (mut bytes, mut cuts) = (Vec::new(), Vec::new());
        message.encode(&mut Writer::new(&mut bytes, &mut cuts), version);
        assert!(cuts.is_empty());
        Value { bytes, text: debug_text::ours(message) }
    }

    fn theirs(message: &(impl Encodable + std::fmt::Debug), version: i16) -> Value {
        let mut bytes = BytesMut::new();
        message.encode(&mut bytes, version).unwrap();
        Value { bytes: bytes.to_vec(), text: debug_text::theirs(message) }
    }
}

impl MessageType {
    /// Calls `check` with each version of the message, a random message in that version, and the generator of random
    /// numbers, which `seed` determines.
    pub fn each(&self, seed: u64, mut check: impl FnMut(i16, Value, &mut Random)) {
        for version in self.versions.min..=self.versions.max {
            let mut random = Random::new(seed ^ u64::from(version.unsigned_abs()) << 32);
            let value = (self.random)(&mut random, &ValuePool::default(), version);
            check(version, value, &mut random);
        }
    }
}

macro_rules! subjects {
    (with_oracle { $($module:ident::$name:ident)* } without_oracle { $($own_module:ident::$own:ident)* }) => {
        &[
            $(MessageType {
                oracle_max: theirs::$name::VERSIONS.max,
                oracle: |bytes, version| {
                    let message = theirs::$name::decode(&mut Bytes::copy_from_slice(bytes), version);
                    message.map(|message| Value::theirs(&message, version)).map_err(|error| error.to_string())
                },
                ..subjects!(@without_oracle $module::$name)
            },)*
            $(subjects!(@without_oracle $own_module::$own),)*
        ]
    };
    (@without_oracle $module:ident::$name:ident) => {
        MessageType {
            name: stringify!($name),
            key: <ours::$module::$name as Api>::API_KEY,
            versions: <ours::$module::$name as Api>::VERSIONS,
            flexible: <ours::$module::$name as Api>::FLEXIBLE,
            oracle_max: -1,
            random: |random, pool, version| {
                Value::ours(&ours::$module::$name::generate(&mut ValueSource { random, pool }, version), version)
            },
            decode: |bytes, version| {
                let message: ours::$module::$name = wire::decode_body(Reader::new(bytes), version)?;
                Ok(Value::ours(&message, version))
            },
            accepts: |bytes, version| wire::decode_body::<ours::$module::$name>(Reader::new(bytes), version).is_ok(),
            oracle: |_, _| Err("the oracle lacks the message".into()),
        }
    };
}

/// All requests and responses of `wire`.
pub static MESSAGE_TYPES: &[MessageType] = subjects! { with_oracle {
    add_offsets_to_txn::AddOffsetsToTxnRequest
    add_offsets_to_txn::AddOffsetsToTxnResponse
    add_partitions_to_txn::AddPartitionsToTxnRequest
    add_partitions_to_txn::AddPartitionsToTxnResponse
    add_raft_voter::AddRaftVoterRequest
    add_raft_voter::AddRaftVoterResponse
    allocate_producer_ids::AllocateProducerIdsRequest
    allocate_producer_ids::AllocateProducerIdsResponse
    alter_client_quotas::AlterClientQuotasRequest
    alter_client_quotas::AlterClientQuotasResponse
    alter_configs::AlterConfigsRequest
    alter_configs::AlterConfigsResponse
    alter_partition::AlterPartitionRequest
    alter_partition::AlterPartitionResponse
    alter_partition_reassignments::AlterPartitionReassignmentsRequest
    alter_partition_reassignments::AlterPartitionReassignmentsResponse
    alter_replica_log_dirs::AlterReplicaLogDirsRequest
    alter_replica_log_dirs::AlterReplicaLogDirsResponse
    alter_share_group_offsets::AlterShareGroupOffsetsRequest
    alter_share_group_offsets::AlterShareGroupOffsetsResponse
    alter_user_scram_credentials::AlterUserScramCredentialsRequest
    alter_user_scram_credentials::AlterUserScramCredentialsResponse
    api_versions::ApiVersionsRequest
    api_versions::ApiVersionsResponse
    assign_replicas_to_dirs::AssignReplicasToDirsRequest
    assign_replicas_to_dirs::AssignReplicasToDirsResponse
    broker_heartbeat::BrokerHeartbeatRequest
    broker_heartbeat::BrokerHeartbeatResponse
    broker_registration::BrokerRegistrationRequest
    broker_registration::BrokerRegistrationResponse
    consumer_group_describe::ConsumerGroupDescribeRequest
    consumer_group_describe::ConsumerGroupDescribeResponse
    consumer_group_heartbeat::ConsumerGroupHeartbeatRequest
    consumer_group_heartbeat::ConsumerGroupHeartbeatResponse
    controller_registration::ControllerRegistrationRequest
    controller_registration::ControllerRegistrationResponse
    create_acls::CreateAclsRequest
    create_acls::CreateAclsResponse
    create_delegation_token::CreateDelegationTokenRequest
    create_delegation_token::CreateDelegationTokenResponse
    create_partitions::CreatePartitionsRequest
    create_partitions::CreatePartitionsResponse
    create_topics::CreateTopicsRequest
    create_topics::CreateTopicsResponse
    delete_acls::DeleteAclsRequest
    delete_acls::DeleteAclsResponse
    delete_groups::DeleteGroupsRequest
    delete_groups::DeleteGroupsResponse
    delete_records::DeleteRecordsRequest
    delete_records::DeleteRecordsResponse
    delete_share_group_offsets::DeleteShareGroupOffsetsRequest
    delete_share_group_offsets::DeleteShareGroupOffsetsResponse
    delete_share_group_state::DeleteShareGroupStateRequest
    delete_share_group_state::DeleteShareGroupStateResponse
    delete_topics::DeleteTopicsRequest
    delete_topics::DeleteTopicsResponse
    describe_acls::DescribeAclsRequest
    describe_acls::DescribeAclsResponse
    describe_client_quotas::DescribeClientQuotasRequest
    describe_client_quotas::DescribeClientQuotasResponse
    describe_cluster::DescribeClusterRequest
    describe_cluster::DescribeClusterResponse
    describe_configs::DescribeConfigsRequest
    describe_configs::DescribeConfigsResponse
    describe_delegation_token::DescribeDelegationTokenRequest
    describe_delegation_token::DescribeDelegationTokenResponse
    describe_groups::DescribeGroupsRequest
    describe_groups::DescribeGroupsResponse
    describe_log_dirs::DescribeLogDirsRequest
    describe_log_dirs::DescribeLogDirsResponse
    describe_producers::DescribeProducersRequest
    describe_producers::DescribeProducersResponse
    describe_quorum::DescribeQuorumRequest
    describe_quorum::DescribeQuorumResponse
    describe_share_group_offsets::DescribeShareGroupOffsetsRequest
    describe_share_group_offsets::DescribeShareGroupOffsetsResponse
    describe_topic_partitions::DescribeTopicPartitionsRequest
    describe_topic_partitions::DescribeTopicPartitionsResponse
    describe_transactions::DescribeTransactionsRequest
    describe_transactions::DescribeTransactionsResponse
    describe_user_scram_credentials::DescribeUserScramCredentialsRequest
    describe_user_scram_credentials::DescribeUserScramCredentialsResponse
    elect_leaders::ElectLeadersRequest
    elect_leaders::ElectLeadersResponse
    end_txn::EndTxnRequest
    end_txn::EndTxnResponse
    envelope::EnvelopeRequest
    envelope::EnvelopeResponse
    expire_delegation_token::ExpireDelegationTokenRequest
    expire_delegation_token::ExpireDelegationTokenResponse
    fetch::FetchRequest
    fetch::FetchResponse
    fetch_snapshot::FetchSnapshotRequest
    fetch_snapshot::FetchSnapshotResponse
    find_coordinator::FindCoordinatorRequest
    find_coordinator::FindCoordinatorResponse
    get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest
    get_telemetry_subscriptions::GetTelemetrySubscriptionsResponse
    heartbeat::HeartbeatRequest
    heartbeat::HeartbeatResponse
    incremental_alter_configs::IncrementalAlterConfigsRequest
    incremental_alter_configs::IncrementalAlterConfigsResponse
    init_producer_id::InitProducerIdRequest
    init_producer_id::InitProducerIdResponse
    initialize_share_group_state::InitializeShareGroupStateRequest
    initialize_share_group_state::InitializeShareGroupStateResponse
    join_group::JoinGroupRequest
    join_group::JoinGroupResponse
    leave_group::LeaveGroupRequest
    leave_group::LeaveGroupResponse
    list_config_resources::ListConfigResourcesRequest
    list_config_resources::ListConfigResourcesResponse
    list_groups::ListGroupsRequest
    list_groups::ListGroupsResponse
    list_offsets::ListOffsetsRequest
    list_offsets::ListOffsetsResponse
    list_partition_reassignments::ListPartitionReassignmentsRequest
    list_partition_reassignments::ListPartitionReassignmentsResponse
    list_transactions::ListTransactionsRequest
    list_transactions::ListTransactionsResponse
    metadata::MetadataRequest
    metadata::MetadataResponse
    offset_commit::OffsetCommitRequest
    offset_commit::OffsetCommitResponse
    offset_delete::OffsetDeleteRequest
    offset_delete::OffsetDeleteResponse
    offset_fetch::OffsetFetchRequest
    offset_fetch::OffsetFetchResponse
    offset_for_leader_epoch::OffsetForLeaderEpochRequest
    offset_for_leader_epoch::OffsetForLeaderEpochResponse
    produce::ProduceRequest
    produce::ProduceResponse
    push_telemetry::PushTelemetryRequest
    push_telemetry::PushTelemetryResponse
    read_share_group_state::ReadShareGroupStateRequest
    read_share_group_state::ReadShareGroupStateResponse
    read_share_group_state_summary::ReadShareGroupStateSummaryRequest
    read_share_group_state_summary::ReadShareGroupStateSummaryResponse
    remove_raft_voter::RemoveRaftVoterRequest
    remove_raft_voter::RemoveRaftVoterResponse
    renew_delegation_token::RenewDelegationTokenRequest
    renew_delegation_token::RenewDelegationTokenResponse
    sasl_authenticate::SaslAuthenticateRequest
    sasl_authenticate::SaslAuthenticateResponse
    sasl_handshake::SaslHandshakeRequest
    sasl_handshake::SaslHandshakeResponse
    share_acknowledge::ShareAcknowledgeRequest
    share_acknowledge::ShareAcknowledgeResponse
    share_fetch::ShareFetchRequest
    share_fetch::ShareFetchResponse
    share_group_describe::ShareGroupDescribeRequest
    share_group_describe::ShareGroupDescribeResponse
    share_group_heartbeat::ShareGroupHeartbeatRequest
    share_group_heartbeat::ShareGroupHeartbeatResponse
    sync_group::SyncGroupRequest
    sync_group::SyncGroupResponse
    txn_offset_commit::TxnOffsetCommitRequest
    txn_offset_commit::TxnOffsetCommitResponse
    unregister_broker::UnregisterBrokerRequest
    unregister_broker::UnregisterBrokerResponse
    update_features::UpdateFeaturesRequest
    update_features::UpdateFeaturesResponse
    update_raft_voter::UpdateRaftVoterRequest
    update_raft_voter::UpdateRaftVoterResponse
    write_share_group_state::WriteShareGroupStateRequest
    write_share_group_state::WriteShareGroupStateResponse
    write_txn_markers::WriteTxnMarkersRequest
    write_txn_markers::WriteTxnMarkersResponse
    streams_group_describe::StreamsGroupDescribeRequest
    streams_group_describe::StreamsGroupDescribeResponse
    streams_group_heartbeat::StreamsGroupHeartbeatRequest
    streams_group_heartbeat::StreamsGroupHeartbeatResponse
    streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest
    streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateResponse
    unregister_controller::UnregisterControllerRequest
    unregister_controller::UnregisterControllerResponse
} without_oracle {
    accept_lost_logs::AcceptLostLogsRequest
    accept_lost_logs::AcceptLostLogsResponse
    adopt_strays::AdoptStraysRequest
    adopt_strays::AdoptStraysResponse
    alter_remote_logs::AlterRemoteLogsRequest
    alter_remote_logs::AlterRemoteLogsResponse
    attach_topic::AttachTopicRequest
    attach_topic::AttachTopicResponse
    describe_tiering::DescribeTieringRequest
    describe_tiering::DescribeTieringResponse
    check_links::CheckLinksRequest
    check_links::CheckLinksResponse
    alter_link::AlterLinkRequest
    alter_link::AlterLinkResponse
    commit_link::CommitLinkRequest
    commit_link::CommitLinkResponse
    describe_links::DescribeLinksRequest
    describe_links::DescribeLinksResponse
    sync_link::SyncLinkRequest
    sync_link::SyncLinkResponse
    console_session::ConsoleSessionRequest
    console_session::ConsoleSessionResponse
    report_stall::ReportStallRequest
    report_stall::ReportStallResponse
    describe_events::DescribeEventsRequest
    describe_events::DescribeEventsResponse
    check_access::CheckAccessRequest
    check_access::CheckAccessResponse
    commit_topic_copy::CommitTopicCopyRequest
    commit_topic_copy::CommitTopicCopyResponse
    copy_topic::CopyTopicRequest
    copy_topic::CopyTopicResponse
    discard_deleted_topic::DiscardDeletedTopicRequest
    discard_deleted_topic::DiscardDeletedTopicResponse
    list_deleted_topics::ListDeletedTopicsRequest
    list_deleted_topics::ListDeletedTopicsResponse
    stage_replicas::StageReplicasRequest
    stage_replicas::StageReplicasResponse
    describe_clients::DescribeClientsRequest
    describe_clients::DescribeClientsResponse
    describe_refusals::DescribeRefusalsRequest
    describe_refusals::DescribeRefusalsResponse
    describe_history::DescribeHistoryRequest
    describe_history::DescribeHistoryResponse
    explain_group::ExplainGroupRequest
    explain_group::ExplainGroupResponse
    export_scram_credentials::ExportScramCredentialsRequest
    export_scram_credentials::ExportScramCredentialsResponse
    impersonate::ImpersonateRequest
    impersonate::ImpersonateResponse
    schema_registry::SchemaRegistryRequest
    schema_registry::SchemaRegistryResponse
    import_scram_credentials::ImportScramCredentialsRequest
    import_scram_credentials::ImportScramCredentialsResponse
    join_cluster::JoinClusterRequest
    join_cluster::JoinClusterResponse
    node_certificate::NodeCertificateRequest
    node_certificate::NodeCertificateResponse
    node_state::NodeStateRequest
    node_state::NodeStateResponse
    quorum_messages::QuorumMessagesRequest
    quorum_messages::QuorumMessagesResponse
    find_first_records::FindFirstRecordsRequest
    find_first_records::FindFirstRecordsResponse
    report_logs::ReportLogsRequest
    report_logs::ReportLogsResponse
    report_sizes::ReportSizesRequest
    report_sizes::ReportSizesResponse
    balancer::BalancerRequest
    balancer::BalancerResponse
    restore_batches::RestoreBatchesRequest
    restore_batches::RestoreBatchesResponse
    describe_damage::DescribeDamageRequest
    describe_damage::DescribeDamageResponse
    salvage_replica::SalvageReplicaRequest
    salvage_replica::SalvageReplicaResponse
    erase_keys::EraseKeysRequest
    erase_keys::EraseKeysResponse
} };
