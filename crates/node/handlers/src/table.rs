//! The table of all APIs that the broker serves. An API has one entry in it, its messages in `wire/src/messages/` and
//! its handler in a folder of this crate, in files with the same name.
//!
//! [`turn`](api::turn) finds the handler of each request here, and ApiVersions reports the table to clients.

use api::call::{Api, ApiHandler};
use api::data_path::fetch;
use api::data_path::share_records::{share_acknowledge, share_fetch};
use wire::messages::produce::ProduceRequest;

/// Builds the entry of an API in `TABLE`, with its key, versions and handler, from the type of its requests. For
/// example, `groups::heartbeat::HeartbeatRequest` stands for the messages in `wire::messages::heartbeat` and the
/// handler in `groups::heartbeat`. A handler of the `data_path` decodes its request itself, in code compiled for speed.
///
/// A word before it marks an API that not only brokers serve: `decided` one that changes the cluster metadata,
/// `everywhere` another one that controllers serve, too, and `between nodes` one that only nodes use. `prepared` stands
/// before an API that changes the metadata after the node that was asked has done a part of the work.
macro_rules! api {
    (data_path::$name:ident::$request:ident) => {
        entry::<wire::messages::$name::$request>(ApiHandler::PerRequest($name::decode_and_handle))
    };
    ($subject:ident::$name:ident::$request:ident) => {
        entry::<wire::messages::$name::$request>(ApiHandler::PerRequest(|call, body, outbox| {
            let request: wire::messages::$name::$request = wire::decode_request(body, call.version())?;
            Ok(crate::$subject::$name::handle(call, request, outbox))
        }))
    };
    (everywhere $($api:tt)+) => {
        Api { is_for_controllers: true, ..api!($($api)+) }
    };
    (decided $($api:tt)+) => {
        Api { is_decision: true, ..api!(everywhere $($api)+) }
    };
    (prepared $($api:tt)+) => {
        Api { is_prepared: true, ..api!(decided $($api)+) }
    };
    (between nodes $($api:tt)+) => {
        Api { is_for_nodes: true, ..api!(everywhere $($api)+) }
    };
}

/// Returns the entry of an API that only brokers serve.
const fn entry<Request: wire::Api>(handler: ApiHandler) -> Api {
    Api {
        key: Request::API_KEY,
        versions: Request::VERSIONS,
        advertised_min: Request::VERSIONS.min,
        is_decision: false,
        is_prepared: false,
        is_for_nodes: false,
        is_for_controllers: false,
        handler,
    }
}

/// The APIs that the broker serves, ordered by API key.
pub const TABLE: &[Api] = &[
    // ApiVersions reports versions 0-2 too, although the broker rejects them: old librdkafka versions take them for the
    // sign that the broker supports compression (KAFKA-18659).
    Api { advertised_min: 0, ..entry::<ProduceRequest>(ApiHandler::PerTurn) },
    api!(everywhere data_path::fetch::FetchRequest),
    api!(records::list_offsets::ListOffsetsRequest),
    api!(topics::metadata::MetadataRequest),
    api!(groups::offset_commit::OffsetCommitRequest),
    api!(groups::offset_fetch::OffsetFetchRequest),
    api!(groups::find_coordinator::FindCoordinatorRequest),
    api!(groups::join_group::JoinGroupRequest),
    api!(groups::heartbeat::HeartbeatRequest),
    api!(groups::leave_group::LeaveGroupRequest),
    api!(groups::sync_group::SyncGroupRequest),
    api!(groups::describe_groups::DescribeGroupsRequest),
    api!(groups::list_groups::ListGroupsRequest),
    api!(everywhere security::sasl_handshake::SaslHandshakeRequest),
    api!(everywhere clients::api_versions::ApiVersionsRequest),
    api!(decided topics::create_topics::CreateTopicsRequest),
    api!(decided topics::delete_topics::DeleteTopicsRequest),
    api!(records::delete_records::DeleteRecordsRequest),
    api!(transactions::init_producer_id::InitProducerIdRequest),
    api!(records::offset_for_leader_epoch::OffsetForLeaderEpochRequest),
    api!(transactions::add_partitions_to_txn::AddPartitionsToTxnRequest),
    api!(transactions::add_offsets_to_txn::AddOffsetsToTxnRequest),
    api!(transactions::end_txn::EndTxnRequest),
    api!(transactions::write_txn_markers::WriteTxnMarkersRequest),
    api!(transactions::txn_offset_commit::TxnOffsetCommitRequest),
    api!(everywhere security::describe_acls::DescribeAclsRequest),
    api!(decided security::create_acls::CreateAclsRequest),
    api!(decided security::delete_acls::DeleteAclsRequest),
    api!(everywhere configs::describe_configs::DescribeConfigsRequest),
    api!(prepared configs::alter_configs::AlterConfigsRequest),
    api!(replicas::alter_replica_log_dirs::AlterReplicaLogDirsRequest),
    api!(replicas::describe_log_dirs::DescribeLogDirsRequest),
    api!(decided topics::create_partitions::CreatePartitionsRequest),
    api!(decided security::create_delegation_token::CreateDelegationTokenRequest),
    api!(decided security::renew_delegation_token::RenewDelegationTokenRequest),
    api!(decided security::expire_delegation_token::ExpireDelegationTokenRequest),
    api!(everywhere security::describe_delegation_token::DescribeDelegationTokenRequest),
    api!(groups::delete_groups::DeleteGroupsRequest),
    api!(decided replicas::elect_leaders::ElectLeadersRequest),
    api!(prepared configs::incremental_alter_configs::IncrementalAlterConfigsRequest),
    api!(everywhere security::sasl_authenticate::SaslAuthenticateRequest),
    api!(decided replicas::alter_partition_reassignments::AlterPartitionReassignmentsRequest),
    api!(decided replicas::list_partition_reassignments::ListPartitionReassignmentsRequest),
    api!(groups::offset_delete::OffsetDeleteRequest),
    api!(clients::describe_client_quotas::DescribeClientQuotasRequest),
    api!(decided clients::alter_client_quotas::AlterClientQuotasRequest),
    api!(everywhere security::describe_user_scram_credentials::DescribeUserScramCredentialsRequest),
    api!(prepared security::alter_user_scram_credentials::AlterUserScramCredentialsRequest),
    api!(decided quorum::describe_quorum::DescribeQuorumRequest),
    api!(decided cluster::update_features::UpdateFeaturesRequest),
    api!(between nodes replicas::alter_partition::AlterPartitionRequest),
    api!(between nodes cluster::envelope::EnvelopeRequest),
    api!(between nodes quorum::fetch_snapshot::FetchSnapshotRequest),
    api!(everywhere cluster::describe_cluster::DescribeClusterRequest),
    api!(transactions::describe_producers::DescribeProducersRequest),
    api!(between nodes cluster::broker_registration::BrokerRegistrationRequest),
    api!(between nodes cluster::broker_heartbeat::BrokerHeartbeatRequest),
    api!(decided cluster::unregister_broker::UnregisterBrokerRequest),
    api!(transactions::describe_transactions::DescribeTransactionsRequest),
    api!(transactions::list_transactions::ListTransactionsRequest),
    api!(between nodes transactions::allocate_producer_ids::AllocateProducerIdsRequest),
    api!(groups::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest),
    api!(groups::consumer_group_describe::ConsumerGroupDescribeRequest),
    api!(between nodes cluster::controller_registration::ControllerRegistrationRequest),
    api!(clients::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest),
    api!(clients::push_telemetry::PushTelemetryRequest),
    api!(between nodes replicas::assign_replicas_to_dirs::AssignReplicasToDirsRequest),
    api!(configs::list_config_resources::ListConfigResourcesRequest),
    api!(topics::describe_topic_partitions::DescribeTopicPartitionsRequest),
    api!(share_groups::share_group_heartbeat::ShareGroupHeartbeatRequest),
    api!(share_groups::share_group_describe::ShareGroupDescribeRequest),
    api!(data_path::share_fetch::ShareFetchRequest),
    api!(data_path::share_acknowledge::ShareAcknowledgeRequest),
    api!(decided quorum::add_raft_voter::AddRaftVoterRequest),
    api!(decided quorum::remove_raft_voter::RemoveRaftVoterRequest),
    api!(decided between nodes quorum::update_raft_voter::UpdateRaftVoterRequest),
    api!(share_state::initialize_share_group_state::InitializeShareGroupStateRequest),
    api!(share_state::read_share_group_state::ReadShareGroupStateRequest),
    api!(share_state::write_share_group_state::WriteShareGroupStateRequest),
    api!(share_state::delete_share_group_state::DeleteShareGroupStateRequest),
    api!(share_state::read_share_group_state_summary::ReadShareGroupStateSummaryRequest),
    api!(streams_groups::streams_group_heartbeat::StreamsGroupHeartbeatRequest),
    api!(streams_groups::streams_group_describe::StreamsGroupDescribeRequest),
    api!(share_groups::describe_share_group_offsets::DescribeShareGroupOffsetsRequest),
    api!(share_groups::alter_share_group_offsets::AlterShareGroupOffsetsRequest),
    api!(share_groups::delete_share_group_offsets::DeleteShareGroupOffsetsRequest),
    api!(streams_groups::streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest),
    api!(decided cluster::unregister_controller::UnregisterControllerRequest),
    api!(groups::explain_group::ExplainGroupRequest),
    api!(between nodes quorum::quorum_messages::QuorumMessagesRequest),
    api!(between nodes cluster::node_state::NodeStateRequest),
    api!(decided between nodes cluster::join_cluster::JoinClusterRequest),
    api!(everywhere security::node_certificate::NodeCertificateRequest),
    api!(everywhere security::check_access::CheckAccessRequest),
    api!(between nodes replicas::report_logs::ReportLogsRequest),
    api!(everywhere clients::describe_clients::DescribeClientsRequest),
    api!(prepared topics::discard_deleted_topic::DiscardDeletedTopicRequest),
    api!(decided replicas::balancer::BalancerRequest),
    api!(between nodes replicas::report_sizes::ReportSizesRequest),
    api!(topics::copy_topic::CopyTopicRequest),
    api!(prepared topics::list_deleted_topics::ListDeletedTopicsRequest),
    api!(topics::stage_replicas::StageReplicasRequest),
    api!(between nodes topics::commit_topic_copy::CommitTopicCopyRequest),
    api!(records::restore_batches::RestoreBatchesRequest),
    api!(security::export_scram_credentials::ExportScramCredentialsRequest),
    api!(between nodes records::find_first_records::FindFirstRecordsRequest),
    api!(decided security::import_scram_credentials::ImportScramCredentialsRequest),
    api!(security::impersonate::ImpersonateRequest),
    api!(cluster::describe_history::DescribeHistoryRequest),
    api!(everywhere clients::describe_refusals::DescribeRefusalsRequest),
    api!(schemas::schema_registry::SchemaRegistryRequest),
    api!(replicas::accept_lost_logs::AcceptLostLogsRequest),
    api!(between nodes replicas::report_stall::ReportStallRequest),
    api!(everywhere cluster::describe_events::DescribeEventsRequest),
    api!(cluster::check_links::CheckLinksRequest),
    api!(decided topics::adopt_strays::AdoptStraysRequest),
    api!(security::console_session::ConsoleSessionRequest),
    api!(tiering::describe_tiering::DescribeTieringRequest),
    api!(tiering::attach_topic::AttachTopicRequest),
    api!(between nodes tiering::alter_remote_logs::AlterRemoteLogsRequest),
    api!(links::alter_link::AlterLinkRequest),
    api!(links::describe_links::DescribeLinksRequest),
    api!(between nodes links::commit_link::CommitLinkRequest),
    api!(links::sync_link::SyncLinkRequest),
    api!(replicas::describe_damage::DescribeDamageRequest),
    api!(replicas::salvage_replica::SalvageReplicaRequest),
    api!(replicas::erase_keys::EraseKeysRequest),
];

#[cfg(test)]
mod tests;
