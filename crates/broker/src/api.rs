//! The table of all APIs that the broker serves. An API has one entry in it, its messages in `wire/src/messages/` and its handler
//! in `handlers/`, in files with the same name.
//!
//! [`turn`](crate::turn) finds the handler of each request here, and ApiVersions reports the table to clients.

use wire::messages::produce::ProduceRequest;
use wire::{Api as _, RequestHeader};

use crate::call::{Api, Handler};
use crate::handlers;

/// Builds the entry of an API in `TABLE`, with its key, versions and handler, from the type of its requests. For example,
/// `fetch::FetchRequest` stands for the messages in `wire::messages::fetch` and the handler in `handlers::fetch`.
///
/// A word before it marks an API that not only brokers serve: `decided` one that changes the cluster metadata, `everywhere` another one
/// that controllers serve, too, and `between nodes` one that only nodes use. `prepared` stands before an API that changes the metadata
/// after the node that was asked has done a part of the work.
macro_rules! api {
    ($name:ident::$request:ident) => {
        api!($name::$request, decision: false, nodes: false, controllers: false)
    };
    (everywhere $name:ident::$request:ident) => {
        api!($name::$request, decision: false, nodes: false, controllers: true)
    };
    (decided $name:ident::$request:ident) => {
        api!($name::$request, decision: true, nodes: false, controllers: true)
    };
    (prepared $name:ident::$request:ident) => {
        Api { is_prepared: true, ..api!(decided $name::$request) }
    };
    (between nodes $name:ident::$request:ident) => {
        api!($name::$request, decision: false, nodes: true, controllers: true)
    };
    (decided between nodes $name:ident::$request:ident) => {
        api!($name::$request, decision: true, nodes: true, controllers: true)
    };
    ($name:ident::$request:ident, decision: $decision:expr, nodes: $nodes:expr, controllers: $controllers:expr) => {
        Api {
            is_decision: $decision,
            is_prepared: false,
            is_for_nodes: $nodes,
            is_for_controllers: $controllers,
            key: wire::messages::$name::$request::API_KEY,
            versions: wire::messages::$name::$request::VERSIONS,
            advertised_min: wire::messages::$name::$request::VERSIONS.min,
            handler: Handler::PerRequest(|call, body, outbox| {
                let request: wire::messages::$name::$request = wire::decode_request(body, call.version())?;
                Ok(handlers::$name::handle(call, request, outbox))
            }),
        }
    };
}

/// The APIs that the broker serves, ordered by API key.
pub const TABLE: &[Api] = &[
    // ApiVersions reports versions 0-2 too, although the broker rejects them: old librdkafka versions take them for the sign
    // that the broker supports compression (KAFKA-18659).
    Api {
        key: ProduceRequest::API_KEY,
        versions: ProduceRequest::VERSIONS,
        advertised_min: 0,
        is_decision: false,
        is_prepared: false,
        is_for_nodes: false,
        is_for_controllers: false,
        handler: Handler::PerTurn,
    },
    api!(everywhere fetch::FetchRequest),
    api!(list_offsets::ListOffsetsRequest),
    api!(metadata::MetadataRequest),
    api!(offset_commit::OffsetCommitRequest),
    api!(offset_fetch::OffsetFetchRequest),
    api!(find_coordinator::FindCoordinatorRequest),
    api!(join_group::JoinGroupRequest),
    api!(heartbeat::HeartbeatRequest),
    api!(leave_group::LeaveGroupRequest),
    api!(sync_group::SyncGroupRequest),
    api!(describe_groups::DescribeGroupsRequest),
    api!(list_groups::ListGroupsRequest),
    api!(everywhere sasl_handshake::SaslHandshakeRequest),
    api!(everywhere api_versions::ApiVersionsRequest),
    api!(decided create_topics::CreateTopicsRequest),
    api!(decided delete_topics::DeleteTopicsRequest),
    api!(delete_records::DeleteRecordsRequest),
    api!(init_producer_id::InitProducerIdRequest),
    api!(offset_for_leader_epoch::OffsetForLeaderEpochRequest),
    api!(add_partitions_to_txn::AddPartitionsToTxnRequest),
    api!(add_offsets_to_txn::AddOffsetsToTxnRequest),
    api!(end_txn::EndTxnRequest),
    api!(write_txn_markers::WriteTxnMarkersRequest),
    api!(txn_offset_commit::TxnOffsetCommitRequest),
    api!(everywhere describe_acls::DescribeAclsRequest),
    api!(decided create_acls::CreateAclsRequest),
    api!(decided delete_acls::DeleteAclsRequest),
    api!(everywhere describe_configs::DescribeConfigsRequest),
    api!(prepared alter_configs::AlterConfigsRequest),
    api!(alter_replica_log_dirs::AlterReplicaLogDirsRequest),
    api!(describe_log_dirs::DescribeLogDirsRequest),
    api!(decided create_partitions::CreatePartitionsRequest),
    api!(decided create_delegation_token::CreateDelegationTokenRequest),
    api!(decided renew_delegation_token::RenewDelegationTokenRequest),
    api!(decided expire_delegation_token::ExpireDelegationTokenRequest),
    api!(everywhere describe_delegation_token::DescribeDelegationTokenRequest),
    api!(delete_groups::DeleteGroupsRequest),
    api!(decided elect_leaders::ElectLeadersRequest),
    api!(prepared incremental_alter_configs::IncrementalAlterConfigsRequest),
    api!(everywhere sasl_authenticate::SaslAuthenticateRequest),
    api!(decided alter_partition_reassignments::AlterPartitionReassignmentsRequest),
    api!(decided list_partition_reassignments::ListPartitionReassignmentsRequest),
    api!(offset_delete::OffsetDeleteRequest),
    api!(describe_client_quotas::DescribeClientQuotasRequest),
    api!(decided alter_client_quotas::AlterClientQuotasRequest),
    api!(everywhere describe_user_scram_credentials::DescribeUserScramCredentialsRequest),
    api!(decided alter_user_scram_credentials::AlterUserScramCredentialsRequest),
    api!(decided describe_quorum::DescribeQuorumRequest),
    api!(decided update_features::UpdateFeaturesRequest),
    api!(between nodes alter_partition::AlterPartitionRequest),
    api!(between nodes envelope::EnvelopeRequest),
    api!(between nodes fetch_snapshot::FetchSnapshotRequest),
    api!(everywhere describe_cluster::DescribeClusterRequest),
    api!(describe_producers::DescribeProducersRequest),
    api!(between nodes broker_registration::BrokerRegistrationRequest),
    api!(between nodes broker_heartbeat::BrokerHeartbeatRequest),
    api!(decided unregister_broker::UnregisterBrokerRequest),
    api!(describe_transactions::DescribeTransactionsRequest),
    api!(list_transactions::ListTransactionsRequest),
    api!(between nodes allocate_producer_ids::AllocateProducerIdsRequest),
    api!(consumer_group_heartbeat::ConsumerGroupHeartbeatRequest),
    api!(consumer_group_describe::ConsumerGroupDescribeRequest),
    api!(between nodes controller_registration::ControllerRegistrationRequest),
    api!(get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest),
    api!(push_telemetry::PushTelemetryRequest),
    api!(between nodes assign_replicas_to_dirs::AssignReplicasToDirsRequest),
    api!(list_config_resources::ListConfigResourcesRequest),
    api!(describe_topic_partitions::DescribeTopicPartitionsRequest),
    api!(decided add_raft_voter::AddRaftVoterRequest),
    api!(decided remove_raft_voter::RemoveRaftVoterRequest),
    api!(decided between nodes update_raft_voter::UpdateRaftVoterRequest),
    api!(explain_group::ExplainGroupRequest),
    api!(between nodes quorum_messages::QuorumMessagesRequest),
    api!(between nodes node_state::NodeStateRequest),
    api!(decided between nodes join_cluster::JoinClusterRequest),
    api!(everywhere node_certificate::NodeCertificateRequest),
    api!(everywhere check_access::CheckAccessRequest),
    api!(between nodes report_logs::ReportLogsRequest),
];

/// Returns the table's entry for the API and version of a request; `None` when the broker doesn't serve them.
pub fn find(header: &RequestHeader<'_>) -> Option<&'static Api> {
    TABLE.iter().find(|api| api.key.0 == header.api_key).filter(|api| api.versions.contains(header.api_version))
}

#[cfg(test)]
mod tests {
    use wire::ApiKey;

    use super::*;
    use crate::audience::Audience;

    /// Returns the keys of the APIs below `ApiKey::OWN_FROM` that a listener serves.
    fn served(audience: Audience) -> Vec<i16> {
        let keys = TABLE.iter().filter(|api| api.is_for(audience)).map(|api| api.key.0);
        keys.filter(|key| *key < ApiKey::OWN_FROM).collect()
    }

    /// The messages of Apache Kafka 4.3.1 name the listeners that serve each API, in the field `listeners` of their definitions.
    #[test]
    fn each_listener_serves_what_apache_kafka_serves_there() {
        const BOTH: &[i16] = &[
            1, 17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49, 50, 51, 55, 57, 60, 64,
            80, 81,
        ];
        const ONLY_CONTROLLERS: &[i16] = &[56, 58, 59, 62, 63, 67, 70, 73, 82];
        for api in TABLE.iter().filter(|api| api.key.0 < ApiKey::OWN_FROM) {
            let key = api.key.0;
            let expected = (!ONLY_CONTROLLERS.contains(&key), BOTH.contains(&key) || ONLY_CONTROLLERS.contains(&key));
            assert_eq!((api.is_for(Audience::Clients), api.is_for(Audience::Controllers)), expected, "{}", api.key);
        }
        assert_eq!(served(Audience::Everyone).len(), TABLE.iter().filter(|api| api.key.0 < ApiKey::OWN_FROM).count());
    }
}
