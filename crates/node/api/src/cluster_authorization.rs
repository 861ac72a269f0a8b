//! Lists the APIs that need one operation on the cluster, whatever a request contains. The handlers of other APIs check
//! the [`ClientAuthorization`](security::authorization::ClientAuthorization) themselves.

use access::{Client, Operation, Resource};
use net::Outbox;
use wire::messages::node_state::NodeStateRequest;
use wire::messages::quorum_messages::QuorumMessagesRequest;
use wire::{Api as _, ApiKey, ErrorCode};

use crate::call::Call;

/// An API that needs an operation on the cluster.
struct ClusterAclProtectedApi {
    key: ApiKey,
    operation: Operation,
    /// The function that writes the response of the API with an error code.
    refuse: fn(&Call<'_>, ErrorCode, &mut Outbox),
}

/// Builds the table of these APIs from the names of their responses, by operation.
macro_rules! guarded {
    ($($operation:ident { $($name:ident::$response:ident)* })*) => {
        &[$($(ClusterAclProtectedApi {
            key: wire::messages::$name::$response::API_KEY,
            operation: Operation::$operation,
            refuse: |call, error_code, outbox| {
                #[allow(clippy::needless_update, reason = "most responses have further fields")]
                let response = wire::messages::$name::$response { error_code, ..Default::default() };
                call.respond(outbox, &response);
            },
        },)*)*]
    };
}

const GUARDED: &[ClusterAclProtectedApi] = guarded! {
    Describe {
        check_access::CheckAccessResponse
        describe_tiering::DescribeTieringResponse
        check_links::CheckLinksResponse
        describe_acls::DescribeAclsResponse
        describe_clients::DescribeClientsResponse
        describe_links::DescribeLinksResponse
        describe_log_dirs::DescribeLogDirsResponse
        describe_quorum::DescribeQuorumResponse
        describe_refusals::DescribeRefusalsResponse
        describe_user_scram_credentials::DescribeUserScramCredentialsResponse
        list_partition_reassignments::ListPartitionReassignmentsResponse
    }
    DescribeConfigs {
        describe_client_quotas::DescribeClientQuotasResponse
        list_config_resources::ListConfigResourcesResponse
    }
    Alter {
        add_raft_voter::AddRaftVoterResponse
        adopt_strays::AdoptStraysResponse
        attach_topic::AttachTopicResponse
        alter_link::AlterLinkResponse
        erase_keys::EraseKeysResponse
        import_scram_credentials::ImportScramCredentialsResponse
        remove_raft_voter::RemoveRaftVoterResponse
        salvage_replica::SalvageReplicaResponse
        unregister_broker::UnregisterBrokerResponse
        unregister_controller::UnregisterControllerResponse
        update_features::UpdateFeaturesResponse
    }
    ClusterAction {
        allocate_producer_ids::AllocateProducerIdsResponse
        alter_partition::AlterPartitionResponse
        assign_replicas_to_dirs::AssignReplicasToDirsResponse
        broker_heartbeat::BrokerHeartbeatResponse
        broker_registration::BrokerRegistrationResponse
        alter_remote_logs::AlterRemoteLogsResponse
        commit_link::CommitLinkResponse
        commit_topic_copy::CommitTopicCopyResponse
        console_session::ConsoleSessionResponse
        controller_registration::ControllerRegistrationResponse
        envelope::EnvelopeResponse
        export_scram_credentials::ExportScramCredentialsResponse
        fetch_snapshot::FetchSnapshotResponse
        find_first_records::FindFirstRecordsResponse
        impersonate::ImpersonateResponse
        join_cluster::JoinClusterResponse
        node_state::NodeStateResponse
        quorum_messages::QuorumMessagesResponse
        report_logs::ReportLogsResponse
        report_sizes::ReportSizesResponse
        report_stall::ReportStallResponse
        stage_replicas::StageReplicasResponse
        describe_damage::DescribeDamageResponse
        sync_link::SyncLinkResponse
        update_raft_voter::UpdateRaftVoterResponse
    }
};

/// Responds with an error if the request needs an operation on the cluster that its client may not use. Returns whether
/// it has done that.
pub fn refuses(call: &Call<'_>, outbox: &mut Outbox) -> bool {
    // The check also writes changes to the audit log.
    if call.view.authorizer().is_none() && call.node.security.audit.is_none() {
        return false;
    }
    if brings_first_metadata(call) {
        return false;
    }
    let guarded = GUARDED.iter().find(|guarded| guarded.key.0 == call.header.api_key);
    let checked = guarded.map(|guarded| (guarded, call.authorization().check(guarded.operation, Resource::CLUSTER)));
    let Some((guarded, Err(error_code))) = checked else { return false };
    (guarded.refuse)(call, error_code, outbox);
    true
}

/// Returns whether the request is one by which a starting node gets its metadata, and the ACLs that other members have
/// told this node allow it. The node's own ACLs are missing or old until then.
fn brings_first_metadata(call: &Call<'_>) -> bool {
    let is_of_quorum =
        [NodeStateRequest::API_KEY, QuorumMessagesRequest::API_KEY].contains(&ApiKey(call.header.api_key));
    if !is_of_quorum || call.node.partitions.logs_open.is_open() {
        return false;
    }
    let reported = call.node.cluster.peers.roster_exchange().map(|exchange| exchange.cluster_acls());
    let Some((authorizer, acls)) = call.view.authorizer().zip(reported.filter(|acls| !acls.is_empty())) else {
        return false;
    };
    let principal = call.connection.principal.borrow();
    let client = Client { principal: principal.as_str(), host: call.connection.peer.ip().to_canonical() };
    authorizer.with_acls(acls).decide(&client, Operation::ClusterAction, Resource::CLUSTER).is_allowed()
}
