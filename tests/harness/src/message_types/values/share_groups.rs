//! Random values for the messages of share groups. Many structs share a name, so the code names their modules.

use wire::messages::*;

use super::{Generate, ValueSource};

structs! {
    share_group_heartbeat::ShareGroupHeartbeatRequest<'static> {
        group_id, member_id, member_epoch, rack_id, subscribed_topic_names,
    }
    share_group_heartbeat::ShareGroupHeartbeatResponse<'static> {
        throttle_time_ms, error_code, error_message, member_id, member_epoch, heartbeat_interval_ms, assignment,
    }
    share_group_heartbeat::Assignment<'static> { topic_partitions }
    share_group_heartbeat::TopicPartitions<'static> { topic_id, partitions }

    share_group_describe::ShareGroupDescribeRequest<'static> { group_ids, include_authorized_operations }
    share_group_describe::ShareGroupDescribeResponse<'static> { throttle_time_ms, groups }
    share_group_describe::DescribedGroup<'static> {
        error_code, error_message, group_id, group_state, group_epoch, assignment_epoch, assignor_name, members,
        authorized_operations,
    }
    share_group_describe::Member<'static> {
        member_id, rack_id, member_epoch, client_id, client_host, subscribed_topic_names, assignment,
    }
    share_group_describe::TopicPartitions<'static> { topic_id, topic_name, partitions }
    share_group_describe::Assignment<'static> { topic_partitions }

    share_fetch::ShareFetchRequest<'static> {
        group_id, member_id, share_session_epoch, max_wait_ms, min_bytes, max_bytes, max_records, batch_size,
        share_acquire_mode, is_renew_ack, topics, forgotten_topics_data; wants_dropping_count = false
    }
    share_fetch::FetchTopic<'static> { topic_id, partitions }
    share_fetch::FetchPartition<'static> { partition_index, acknowledgement_batches }
    share_fetch::AcknowledgementBatch<'static> { first_offset, last_offset, acknowledge_types }
    share_fetch::ForgottenTopic<'static> { topic_id, partitions }
    share_fetch::ShareFetchResponse<'static> {
        throttle_time_ms, error_code, error_message, acquisition_lock_timeout_ms, responses, node_endpoints;
        dropping_delivery_count = 0
    }
    share_fetch::ShareFetchableTopicResponse<'static> { topic_id, partitions }
    share_fetch::PartitionData<'static> {
        partition_index, error_code, error_message, acknowledge_error_code, acknowledge_error_message, current_leader,
        records, acquired_records,
    }
    share_fetch::AcquiredRecords { first_offset, last_offset, delivery_count }

    share_acknowledge::ShareAcknowledgeRequest<'static> {
        group_id, member_id, share_session_epoch, is_renew_ack, topics,
    }
    share_acknowledge::AcknowledgeTopic<'static> { topic_id, partitions }
    share_acknowledge::AcknowledgePartition<'static> { partition_index, acknowledgement_batches }
    share_acknowledge::ShareAcknowledgeResponse<'static> {
        throttle_time_ms, error_code, error_message, acquisition_lock_timeout_ms, responses, node_endpoints,
    }
    share_acknowledge::ShareAcknowledgeTopicResponse<'static> { topic_id, partitions }
    share_acknowledge::PartitionData<'static> { partition_index, error_code, error_message, current_leader }

    initialize_share_group_state::InitializeShareGroupStateRequest<'static> { group_id, topics }
    initialize_share_group_state::InitializeStateData<'static> { topic_id, partitions }
    initialize_share_group_state::PartitionData { partition, state_epoch, start_offset; seen_offset = -1 }
    initialize_share_group_state::InitializeShareGroupStateResponse<'static> { results }
    initialize_share_group_state::InitializeStateResult<'static> { topic_id, partitions }
    initialize_share_group_state::PartitionResult<'static> { partition, error_code, error_message }

    read_share_group_state::ReadShareGroupStateRequest<'static> { group_id, topics }
    read_share_group_state::ReadStateData<'static> { topic_id, partitions }
    read_share_group_state::PartitionData { partition, leader_epoch }
    read_share_group_state::ReadShareGroupStateResponse<'static> { results }
    read_share_group_state::ReadStateResult<'static> { topic_id, partitions }
    read_share_group_state::PartitionResult<'static> {
        partition, error_code, error_message, state_epoch, start_offset, state_batches; log_epoch = -1
    }
    read_share_group_state::StateBatch { first_offset, last_offset, delivery_state, delivery_count }

    write_share_group_state::WriteShareGroupStateRequest<'static> { group_id, topics }
    write_share_group_state::WriteStateData<'static> { topic_id, partitions }
    write_share_group_state::PartitionData<'static> {
        partition, state_epoch, leader_epoch, start_offset, delivery_complete_count, state_batches; log_epoch = -1
    }
    write_share_group_state::WriteShareGroupStateResponse<'static> { results }
    write_share_group_state::WriteStateResult<'static> { topic_id, partitions }
    write_share_group_state::PartitionResult<'static> { partition, error_code, error_message }

    delete_share_group_state::DeleteShareGroupStateRequest<'static> { group_id, topics }
    delete_share_group_state::DeleteStateData<'static> { topic_id, partitions }
    delete_share_group_state::PartitionData { partition; seen_offset = -1 }
    delete_share_group_state::DeleteShareGroupStateResponse<'static> { results }
    delete_share_group_state::DeleteStateResult<'static> { topic_id, partitions }
    delete_share_group_state::PartitionResult<'static> { partition, error_code, error_message }

    read_share_group_state_summary::ReadShareGroupStateSummaryRequest<'static> {
        group_id, topics;
        include_log_end = false
    }
    read_share_group_state_summary::ReadStateSummaryData<'static> { topic_id, partitions }
    read_share_group_state_summary::PartitionData { partition, leader_epoch }
    read_share_group_state_summary::ReadShareGroupStateSummaryResponse<'static> { results }
    read_share_group_state_summary::ReadStateSummaryResult<'static> { topic_id, partitions }
    read_share_group_state_summary::PartitionResult<'static> {
        partition, error_code, error_message, state_epoch, leader_epoch, start_offset, delivery_complete_count;
        log_end_offset = -1
    }

    describe_share_group_offsets::DescribeShareGroupOffsetsRequest<'static> { groups }
    describe_share_group_offsets::DescribeShareGroupOffsetsRequestGroup<'static> { group_id, topics }
    describe_share_group_offsets::DescribeShareGroupOffsetsRequestTopic<'static> { topic_name, partitions }
    describe_share_group_offsets::DescribeShareGroupOffsetsResponse<'static> { throttle_time_ms, groups }
    describe_share_group_offsets::DescribeShareGroupOffsetsResponseGroup<'static> {
        group_id, topics, error_code, error_message,
    }
    describe_share_group_offsets::DescribeShareGroupOffsetsResponseTopic<'static> { topic_name, topic_id, partitions }
    describe_share_group_offsets::DescribeShareGroupOffsetsResponsePartition<'static> {
        partition_index, start_offset, leader_epoch, lag, error_code, error_message,
    }

    alter_share_group_offsets::AlterShareGroupOffsetsRequest<'static> { group_id, topics }
    alter_share_group_offsets::AlterShareGroupOffsetsRequestTopic<'static> { topic_name, partitions }
    alter_share_group_offsets::AlterShareGroupOffsetsRequestPartition { partition_index, start_offset }
    alter_share_group_offsets::AlterShareGroupOffsetsResponse<'static> {
        throttle_time_ms, error_code, error_message, responses,
    }
    alter_share_group_offsets::AlterShareGroupOffsetsResponseTopic<'static> { topic_name, topic_id, partitions }
    alter_share_group_offsets::AlterShareGroupOffsetsResponsePartition<'static> {
        partition_index, error_code, error_message,
    }

    delete_share_group_offsets::DeleteShareGroupOffsetsRequest<'static> { group_id, topics }
    delete_share_group_offsets::DeleteShareGroupOffsetsRequestTopic<'static> { topic_name }
    delete_share_group_offsets::DeleteShareGroupOffsetsResponse<'static> {
        throttle_time_ms, error_code, error_message, responses,
    }
    delete_share_group_offsets::DeleteShareGroupOffsetsResponseTopic<'static> {
        topic_name, topic_id, error_code, error_message,
    }
}
