//! Random values for the messages between nodes. Many structs share a name, so the code names their modules.

use wire::messages::*;

use super::{Generate, ValueSource};

structs! {
    alter_partition::AlterPartitionRequest<'static> { broker_id, broker_epoch, topics }
    alter_partition::request::TopicData<'static> { topic_id, partitions }
    alter_partition::request::PartitionData<'static> {
        partition_index, leader_epoch, new_isr, new_isr_with_epochs, leader_recovery_state, partition_epoch,
    }
    alter_partition::request::BrokerState { broker_id, broker_epoch }
    alter_partition::AlterPartitionResponse<'static> { throttle_time_ms, error_code, topics }
    alter_partition::TopicData<'static> { topic_id, partitions }
    alter_partition::PartitionData<'static> {
        partition_index, error_code, leader_id, leader_epoch, isr, leader_recovery_state, partition_epoch,
    }

    envelope::EnvelopeRequest<'static> { request_data, request_principal, client_host_address }
    envelope::EnvelopeResponse<'static> { response_data, error_code }

    fetch_snapshot::FetchSnapshotRequest<'static> { cluster_id, replica_id, max_bytes, topics }
    fetch_snapshot::request::TopicSnapshot<'static> { name, partitions }
    fetch_snapshot::request::PartitionSnapshot {
        partition, current_leader_epoch, snapshot_id, position, replica_directory_id,
    }
    fetch_snapshot::FetchSnapshotResponse<'static> { throttle_time_ms, error_code, topics, node_endpoints }
    fetch_snapshot::TopicSnapshot<'static> { name, partitions }
    fetch_snapshot::PartitionSnapshot<'static> {
        index, error_code, snapshot_id, current_leader, size, position, unaligned_records,
    }
    fetch_snapshot::LeaderIdAndEpoch { leader_id, leader_epoch }
    fetch_snapshot::NodeEndpoint<'static> { node_id, host, port }

    broker_registration::Listener<'static> { name, host, port, security_protocol }
    broker_registration::Feature<'static> { name, min_supported_version, max_supported_version }
    broker_registration::BrokerRegistrationResponse { throttle_time_ms, error_code, broker_epoch }

    broker_heartbeat::BrokerHeartbeatRequest<'static> {
        broker_id, broker_epoch, current_metadata_offset, want_fence, want_shut_down, offline_log_dirs,
        cordoned_log_dirs; clock_ms = broker_heartbeat::NO_TIME
    }
    broker_heartbeat::BrokerHeartbeatResponse {
        throttle_time_ms, error_code, is_caught_up, is_fenced, should_shut_down;
        majority_clock_ms = broker_heartbeat::NO_TIME, later_clock_ms = broker_heartbeat::NO_TIME,
        metadata_end_offset = -1
    }

    allocate_producer_ids::AllocateProducerIdsRequest { broker_id, broker_epoch; schema_id = -1 }
    allocate_producer_ids::AllocateProducerIdsResponse {
        throttle_time_ms, error_code, producer_id_start, producer_id_len; previous_schema_id = -1
    }

    controller_registration::ControllerRegistrationRequest<'static> {
        controller_id, incarnation_id, zk_migration_ready, listeners, features,
    }
    controller_registration::ControllerRegistrationResponse<'static> { throttle_time_ms, error_code, error_message }

    assign_replicas_to_dirs::AssignReplicasToDirsRequest<'static> { broker_id, broker_epoch, directories }
    assign_replicas_to_dirs::request::DirectoryData<'static> { id, topics }
    assign_replicas_to_dirs::request::TopicData<'static> { topic_id, partitions }
    assign_replicas_to_dirs::request::PartitionData { partition_index }
    assign_replicas_to_dirs::AssignReplicasToDirsResponse<'static> { throttle_time_ms, error_code, directories }
    assign_replicas_to_dirs::DirectoryData<'static> { id, topics }
    assign_replicas_to_dirs::TopicData<'static> { topic_id, partitions }
    assign_replicas_to_dirs::PartitionData { partition_index, error_code }

    add_raft_voter::AddRaftVoterRequest<'static> {
        cluster_id, timeout_ms, voter_id, voter_directory_id, listeners, ack_when_committed,
    }
    add_raft_voter::Listener<'static> { name, host, port }
    add_raft_voter::AddRaftVoterResponse<'static> { throttle_time_ms, error_code, error_message }

    remove_raft_voter::RemoveRaftVoterRequest<'static> { cluster_id, voter_id, voter_directory_id; is_final = false }
    remove_raft_voter::RemoveRaftVoterResponse<'static> { throttle_time_ms, error_code, error_message }

    update_raft_voter::UpdateRaftVoterRequest<'static> {
        cluster_id, current_leader_epoch, voter_id, voter_directory_id, listeners, kraft_version_feature,
    }
    update_raft_voter::KRaftVersionFeature { min_supported_version, max_supported_version }
    update_raft_voter::UpdateRaftVoterResponse<'static> { throttle_time_ms, error_code, current_leader }
    update_raft_voter::CurrentLeader<'static> { leader_id, leader_epoch, host, port }

    check_access::CheckAccessRequest<'static> { questions }
    check_access::AccessQuestion<'static> { principal, host, operation, resource_type, resource_name }
    check_access::CheckAccessResponse<'static> { error_code, error_message, decisions }
    check_access::AccessDecision<'static> { is_allowed, reason }

    commit_topic_copy::CommitTopicCopyRequest<'static> {
        source_id, is_undelete, name, topic_id, configs, partitions, user
    }
    commit_topic_copy::CommittedCopyPartition<'static> { cut, replicas, holders }
    commit_topic_copy::StagedLogHolder { broker_id, broker_epoch }
    commit_topic_copy::CommitTopicCopyResponse<'static> { throttle_time_ms, error_code, error_message }
    copy_topic::CopyTopicRequest<'static> {
        source_id, is_undelete, name, until_timestamp, configs, validate_only, end_offsets,
    }
    copy_topic::CopyConfig<'static> { name, value }
    copy_topic::CopyTopicResponse<'static> {
        throttle_time_ms, error_code, error_message, topic_id, is_being_restored, partitions, restores_share_groups,
    }
    copy_topic::CopiedPartition<'static> {
        log_start_offset, log_end_offset, bytes, is_past_retention, aborted_transactions, replicas, missing_replicas, remote_bytes
    }
    discard_deleted_topic::DiscardDeletedTopicRequest { topic_id }
    discard_deleted_topic::DiscardDeletedTopicResponse<'static> { throttle_time_ms, error_code, error_message }
    list_deleted_topics::ListDeletedTopicsRequest<'static> { name, logs_of_topics, replicas_of_broker }
    list_deleted_topics::ListDeletedTopicsResponse<'static> { throttle_time_ms, error_code, error_message, topics }
    list_deleted_topics::ListedDeletedTopic<'static> {
        name, topic_id, partitions, deleted_timestamp, expiry_timestamp, kept_partitions, missing_partitions,
        replicas_on_broker, only_replicas_on_broker,
    }
    stage_replicas::StageReplicasRequest<'static> { step, source_id, is_undelete, target_id, timestamp, partitions }
    stage_replicas::PartitionCut<'static> {
        partition_index, start_offset, end_offset, last_epoch, marker_epoch, transactions,
    }
    stage_replicas::TransactionAtCut { producer_id, producer_epoch, is_committed }
    stage_replicas::StageReplicasResponse<'static> { throttle_time_ms, error_code, broker_epoch, partitions }
    stage_replicas::ReplicaStepResult<'static> {
        error_code, error_message, is_complete, log_start_offset, end_offset, last_epoch, high_watermark, bytes,
        newest_timestamp, transactions, remote_offsets
    }

    find_first_records::FindFirstRecordsRequest<'static> { searches }
    find_first_records::FirstRecordSearch { topic_id, partition_index, offset }
    find_first_records::FindFirstRecordsResponse<'static> { error_code, results }
    find_first_records::FirstRecordResult { error_code, offset, timestamp, is_stable }
    describe_clients::DescribeClientsRequest<'static> {
        window_ms, max_connections, closed_within_ms, include_nodes, only_with_errors, only_writers, only_readers,
        only_members, topic, group, user, host, client_ids,
    }
    describe_clients::DescribeClientsResponse<'static> {
        throttle_time_ms, error_code, error_message, timestamp, window_ms, connections, omitted_connections,
        forgotten_connections, topics, omitted_topics,
    }
    describe_clients::DescribedConnection<'static> {
        host, port, listener, user, refused_user, client_id, software_name, software_version, is_node,
        opened_timestamp, last_request_timestamp, closed_timestamp, close_reason, total, in_window, last_error, groups,
        topics, has_more_topics,
    }
    describe_clients::ConnectionCounts { requests, bytes_in, bytes_out, errors, throttled_ms }
    describe_clients::ConnectionError<'static> { timestamp, api_key, code, topic, message }
    describe_clients::ConnectionTopic<'static> { name, is_written, is_read, last_use_timestamp, total, in_window }
    describe_clients::TopicTotal<'static> { name, writers, readers, in_window }
    describe_clients::TopicCounts { records_written, bytes_written, bytes_read }
    describe_refusals::DescribeRefusalsRequest { max_refusals }
    describe_refusals::DescribeRefusalsResponse<'static> { throttle_time_ms, error_code, timestamp, refusals, omitted }
    describe_refusals::DescribedRefusal<'static> {
        kind, host, user, listener, api_key, operation, resource_type, resource_name, reason, is_cut, count,
        first_timestamp, last_timestamp,
    }

    report_logs::ReportLogsRequest<'static> { broker_id, broker_epoch, logs, refuted }
    report_logs::ReportedElection { topic_id, partition_index, leader_epoch }
    report_logs::ReportedLog<'static> {
        topic_id, partition_index, leader_epoch, log_start_offset, log_end_offset, high_watermark, epochs, is_intact,
        is_damaged,
    }
    report_logs::ReportedEpoch { epoch, start_offset }
    report_logs::ReportLogsResponse { throttle_time_ms, error_code }

    accept_lost_logs::AcceptLostLogsRequest<'static> { partitions }
    accept_lost_logs::LostPartition<'static> { topic, partition_index }
    accept_lost_logs::AcceptLostLogsResponse { error_code }

    adopt_strays::AdoptStraysRequest<'static> { name, topic_id, configs, partitions }
    adopt_strays::AdoptedReplicas<'static> { partition_index, replicas, seen_epoch, stray_epoch }
    adopt_strays::AdoptStraysResponse<'static> { throttle_time_ms, error_code, error_message }
    alter_remote_logs::AlterRemoteLogsRequest<'static> {
        action, id, name, replication_factor, configs, partitions, user
    }
    alter_remote_logs::AlterRemoteLogsResponse<'static> { throttle_time_ms, error_code, error_message }
    attach_topic::AttachTopicRequest<'static> { cluster_id, remote_log_id, name, replication_factor, configs }
    attach_topic::AttachTopicResponse<'static> { throttle_time_ms, error_code, error_message, partitions }
    attach_topic::AttachedPartition { log_start_offset, log_end_offset, leader_epoch }
    describe_tiering::DescribeTieringRequest<'static> { topic, lists_store }
    describe_tiering::DescribeTieringResponse<'static> {
        throttle_time_ms, error_code, error_message, store, store_problem, replicas, pending_removals, stored_topics
    }
    describe_tiering::TieredReplica<'static> {
        topic, partition_index, is_leader, is_known, log_start_offset, local_start_offset, uploaded_end_offset,
        log_end_offset, local_bytes, remote_bytes, pending_bytes, pending_timestamp, borrowed_bytes, is_downloaded,
        problem
    }
    describe_tiering::StoredTopic<'static> {
        cluster_id, remote_log_id, name, partitions, bytes, newest_timestamp, state
    }

    check_links::CheckLinksRequest { timeout_ms }
    check_links::CheckLinksResponse<'static> { throttle_time_ms, error_code, unreachable }
    check_links::UnreachableBroker<'static> { broker_id, reason }
    console_session::ConsoleSessionRequest<'static> { message }
    console_session::ConsoleSessionResponse<'static> { error_code, session }

    report_stall::ReportStallRequest<'static> { broker_id, level, has_lease, path, lacks_descriptors }
    report_stall::ReportStallResponse { error_code }

    describe_events::DescribeEventsRequest<'static> { since, until, topic, max_events }
    describe_events::DescribeEventsResponse<'static> { throttle_time_ms, error_code, nodes }
    describe_events::NodeEvents<'static> { node_id, error_message, events, has_more, kept_since }
    describe_events::DescribedEvent<'static> { timestamp, kind, text, topics, group, cause, user }
    describe_events::EventTopic<'static> { name, partitions, topic_id }

    report_sizes::ReportSizesRequest<'static> {
        broker_id, broker_epoch, metadata_offset, total_bytes, usable_bytes, logs,
    }
    report_sizes::ReportedSize { topic_id, partition_index, bytes, log_end_offset }
    report_sizes::ReportSizesResponse { error_code }

    balancer::BalancerRequest { action, node_id }
    balancer::BalancerResponse<'static> {
        error_code, error_message, mode, state, reason, is_paused_by_operator, draining_nodes, excluded_topics,
        disk_percent, moves_per_node, planned_moves, planned_bytes, moves,
    }
    balancer::BalancerMove<'static> { topic, partition_index, from_node, to_node, reason, bytes, copied_bytes }

    describe_damage::DescribeDamageRequest { topic_id, partition_index }
    describe_damage::DescribeDamageResponse<'static> { error_code, is_damaged, awaits_check, is_copying, lacking }
    describe_damage::OffsetRange { start_offset, end_offset }
    salvage_replica::SalvageReplicaRequest<'static> {
        topic_id, partition_index, validate_only, lost, committed_producers, aborted_producers,
    }
    salvage_replica::SalvageReplicaResponse<'static> {
        error_code, error_message, state, lost, transactions, is_compacted,
    }
    erase_keys::EraseKeysRequest<'static> { topic_id, keys, partitions, is_announcement }
    erase_keys::KeyToErase<'static> { bytes }
    erase_keys::PartitionToErase { partition_index, end_offset }
    erase_keys::EraseKeysResponse<'static> {
        error_code, error_message, unfinished, set_aside, forks, found_keys, has_event,
    }
    erase_keys::UnfinishedErasure<'static> { partition_index, reason, undeleted_key, undeleted_offset }
    salvage_replica::TransactionAtLoss { producer_id, first_offset, verdict }
    restore_batches::RestoreBatchesRequest<'static> {
        topic_id, partition_index, log_end_offset, batches, flush, timeout_ms,
    }
    restore_batches::RestoreBatchesResponse<'static> { throttle_time_ms, error_code, error_message, log_end_offset }
    export_scram_credentials::ExportScramCredentialsRequest<'static> { after_name }
    export_scram_credentials::ExportScramCredentialsResponse<'static> { throttle_time_ms, error_code, credentials }
    export_scram_credentials::StoredScramCredential<'static> {
        name, mechanism, iterations, salt, stored_key, server_key,
    }
    import_scram_credentials::ImportScramCredentialsRequest<'static> { credentials, overwrite }
    import_scram_credentials::ImportScramCredentialsResponse<'static> { throttle_time_ms, error_code, error_message }

    impersonate::ImpersonateRequest<'static> { user, host }
    impersonate::ImpersonateResponse<'static> { throttle_time_ms, error_code, error_message }
    schema_registry::SchemaRegistryRequest<'static> { method, target, body, seen_offset }
    schema_registry::SchemaRegistryResponse<'static> {
        throttle_time_ms, error_code, error_message, leader_host, leader_port, status, body, topic, committed_end,
    }
    describe_history::DescribeHistoryRequest<'static> { include_node, groups, topics, standing_for_ms }
    describe_history::DescribeHistoryResponse<'static> {
        throttle_time_ms, error_code, step_ms, latency_bounds_us, steps, groups, topics, standing_groups,
    }
    describe_history::HistoryStep<'static> {
        timestamp, measured_ms, records_in, bytes_in, bytes_out, produce_latencies, commit_latencies, lag,
        is_lag_partial,
    }
    describe_history::GroupLagHistory<'static> { error_code, error_message, points, standstills }
    describe_history::LagPoint { timestamp, lag }
    describe_history::Standstill<'static> { topic, partition_index, offset, duration_ms }
    describe_history::StandingGroup<'static> { group_id, topic, partition_index, offset, lag, duration_ms }
    describe_history::TopicTraffic { measured_ms, records_in, bytes_in, bytes_out }

    explain_group::ExplainGroupRequest<'static> { group_id }
    explain_group::ExplainGroupResponse<'static> { error_code, entries }
    explain_group::ExplainGroupEntry<'static> { timestamp, text }

    quorum_messages::QuorumMessagesRequest<'static> { cluster_id, protocol_version, sender, receiver, messages }
    quorum_messages::Member { node_id, directory_id }
    quorum_messages::QuorumMessagesResponse<'static> { error_code, error_message }

    node_certificate::NodeCertificateRequest<'static> { request, is_passed_on }
    node_certificate::NodeCertificateResponse<'static> { error_code, error_message, certificate, authority }

    node_state::NodeStateRequest<'static> { protocol_version, cluster_id, node_id, directory_id, roster }
    node_state::NodeStateResponse<'static> {
        error_code, error_message, min_protocol_version, max_protocol_version, node_id, directory_id, cluster_id,
        founder_directory_id, active_controller_id, controllers, roster, cluster_acls,
    }
    node_state::Controller<'static> { node_id, directory_id, listeners }

    join_cluster::JoinClusterRequest<'static> {
        protocol_version, cluster_id, node_id, directory_ids, roles, listeners, software_version,
        certificate_request,
    }
    join_cluster::JoinClusterResponse<'static> {
        error_code, error_message, is_retriable, cluster_id, node_id, controllers, certificate_chain, ca_certificate,
    }

    unregister_controller::UnregisterControllerRequest { controller_id }
    unregister_controller::UnregisterControllerResponse<'static> { throttle_time_ms, error_code, error_message }
}

/// Generates a request without the extension of Ottla, because `kafka-protocol` lacks it.
impl Generate for broker_registration::BrokerRegistrationRequest<'static> {
    fn generate(source: &mut ValueSource<'_>, version: i16) -> Self {
        Self {
            broker_id: Generate::generate(source, version),
            cluster_id: Generate::generate(source, version),
            incarnation_id: Generate::generate(source, version),
            listeners: Generate::generate(source, version),
            features: Generate::generate(source, version),
            rack: Generate::generate(source, version),
            is_migrating_zk_broker: Generate::generate(source, version),
            log_dirs: Generate::generate(source, version),
            previous_broker_epoch: Generate::generate(source, version),
            ..Self::default()
        }
    }
}
