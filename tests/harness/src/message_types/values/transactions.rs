//! Random values for the messages of transactions. Some structs share a name, so the code names their modules.

use wire::messages::*;

use super::{Generate, ValueSource};

structs! {
    add_partitions_to_txn::AddPartitionsToTxnRequest<'static> {
        transactions, v3_and_below_transactional_id, v3_and_below_producer_id, v3_and_below_producer_epoch,
        v3_and_below_topics,
    }
    add_partitions_to_txn::AddPartitionsToTxnTransaction<'static> {
        transactional_id, producer_id, producer_epoch, verify_only, topics,
    }
    add_partitions_to_txn::AddPartitionsToTxnTopic<'static> { name, partitions }
    add_partitions_to_txn::AddPartitionsToTxnResponse<'static> {
        throttle_time_ms, error_code, results_by_transaction, results_by_topic_v3_and_below,
    }
    add_partitions_to_txn::AddPartitionsToTxnResult<'static> { transactional_id, topic_results }
    add_partitions_to_txn::AddPartitionsToTxnTopicResult<'static> { name, results_by_partition }
    add_partitions_to_txn::AddPartitionsToTxnPartitionResult { partition_index, partition_error_code }

    add_offsets_to_txn::AddOffsetsToTxnRequest<'static> { transactional_id, producer_id, producer_epoch, group_id }
    add_offsets_to_txn::AddOffsetsToTxnResponse { throttle_time_ms, error_code }

    end_txn::EndTxnRequest<'static> { transactional_id, producer_id, producer_epoch, committed }
    end_txn::EndTxnResponse { throttle_time_ms, error_code, producer_id, producer_epoch }

    write_txn_markers::WriteTxnMarkersRequest<'static> { markers }
    write_txn_markers::WritableTxnMarker<'static> {
        producer_id, producer_epoch, transaction_result, topics, coordinator_epoch, transaction_version;
        base_timestamp = -1
    }
    write_txn_markers::WritableTxnMarkerTopic<'static> { name, partition_indexes; seen_ends = wire::Array::EMPTY }
    write_txn_markers::WriteTxnMarkersResponse<'static> { markers }
    write_txn_markers::WritableTxnMarkerResult<'static> { producer_id, topics }
    write_txn_markers::WritableTxnMarkerTopicResult<'static> { name, partitions }
    write_txn_markers::WritableTxnMarkerPartitionResult { partition_index, error_code }

    describe_transactions::DescribeTransactionsRequest<'static> { transactional_ids }
    describe_transactions::DescribeTransactionsResponse<'static> { throttle_time_ms, transaction_states }
    describe_transactions::TransactionState<'static> {
        error_code, transactional_id, transaction_state, transaction_timeout_ms, transaction_start_time_ms,
        producer_id, producer_epoch, topics,
    }
    describe_transactions::TopicData<'static> { topic, partitions }

    list_transactions::ListTransactionsRequest<'static> {
        state_filters, producer_id_filters, duration_filter, transactional_id_pattern,
    }
    list_transactions::ListTransactionsResponse<'static> {
        throttle_time_ms, error_code, unknown_state_filters, transaction_states,
    }
    list_transactions::TransactionState<'static> { transactional_id, producer_id, transaction_state }
}
