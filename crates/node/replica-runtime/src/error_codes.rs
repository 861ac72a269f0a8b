//! Converts the errors of logs, batches and metadata to Apache Kafka's error codes. No other file does this.

use metadata::Refusal;
use record::{InvalidBatch, InvalidBatchKind, InvalidRecordReport};
use storage::{AppendError, EndTransactionError, ReadError, SequenceError, StageError, StaleMarkerError};
use wire::{ErrorCode, KafkaError};

use crate::partition::{DeleteRecordsError, MarkerAppendError, PartitionAppendError, RestoreError};

/// Returns whether the response to a Produce request contains the message that [`invalid_batch`] returns for the error
/// `invalid`. For most errors Apache Kafka sends only the code, and clients show a message of their own.
pub fn sends_message(invalid: &InvalidBatch) -> bool {
    let only_in_ottla = matches!(
        invalid,
        InvalidBatch::UnknownCodec { .. }
            | InvalidBatch::DeleteHorizon
            | InvalidBatch::OffsetDelta { .. }
            | InvalidBatch::NoSchemaId { .. }
            | InvalidBatch::MalformedSchemaIdHeader { .. }
            | InvalidBatch::TooManySchemaIds { .. }
    );
    let also_in_kafka = matches!(
        invalid,
        InvalidBatch::UnknownMagic { .. } | InvalidBatch::BatchLength { .. } | InvalidBatch::NoKey { .. }
    );
    only_in_ottla || also_in_kafka || matches!(invalid.kind(), InvalidBatchKind::InvalidTimestamp)
}

/// Returns the error for a client whose batch was invalid and wasn't appended. `faults` are the invalid records, if the
/// error is about single records.
pub fn invalid_batch(invalid: &InvalidBatch, faults: &[InvalidRecordReport]) -> KafkaError {
    let code = match invalid.kind() {
        InvalidBatchKind::CorruptMessage => ErrorCode::CORRUPT_MESSAGE,
        InvalidBatchKind::InvalidRecord => ErrorCode::INVALID_RECORD,
        InvalidBatchKind::InvalidTimestamp => ErrorCode::INVALID_TIMESTAMP,
        InvalidBatchKind::MessageTooLarge => ErrorCode::MESSAGE_TOO_LARGE,
        InvalidBatchKind::RecordListTooLarge => ErrorCode::RECORD_LIST_TOO_LARGE,
    };
    match code {
        // Apache Kafka's message. The response names the records in a field of its own.
        ErrorCode::INVALID_TIMESTAMP => {
            KafkaError::new(code, "One or more records have been rejected due to invalid timestamp")
        }
        _ if matches!(invalid, InvalidBatch::NoKey { .. }) && !faults.is_empty() => {
            KafkaError::new(code, rejected_records(faults))
        }
        _ => KafkaError::new(code, invalid.to_string()),
    }
}

/// Returns Apache Kafka's message for a batch with invalid records. The message describes the first three of them.
fn rejected_records(faults: &[InvalidRecordReport]) -> String {
    let fault =
        |fault: &InvalidRecordReport| format!("RecordError(batchIndex={}, message='{}')", fault.index, fault.message);
    let first: Vec<_> = faults.iter().take(3).map(fault).collect();
    format!(
        "One or more records have been rejected due to {} record errors in total, and only showing the first three \
         errors at most: [{}]",
        faults.len(),
        first.join(", ")
    )
}

/// Returns the error for a client whose batch doesn't continue the sequence of its idempotent producer.
pub fn sequence_failure(error: &SequenceError) -> KafkaError {
    let code = match error {
        SequenceError::OutOfOrder { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
        // After this error a producer aborts, and begins a new epoch. The one above would be fatal.
        SequenceError::OfEndedTransaction { .. } => ErrorCode::UNKNOWN_PRODUCER_ID,
        SequenceError::StaleEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
        SequenceError::NotVerified { .. } | SequenceError::OutsideTransaction { .. } => ErrorCode::INVALID_TXN_STATE,
    };
    KafkaError::new(code, error.to_string())
}

/// Returns the error for a client whose batches could not be appended to a partition.
pub fn append_failure(error: &PartitionAppendError) -> KafkaError {
    match error {
        PartitionAppendError::Deleted => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into(),
        PartitionAppendError::Moved | PartitionAppendError::NotLeader => ErrorCode::NOT_LEADER_OR_FOLLOWER.into(),
        PartitionAppendError::Mirror => KafkaError::new(ErrorCode::POLICY_VIOLATION, error.to_string()),
        PartitionAppendError::BeingRestored | PartitionAppendError::MirrorEnding => {
            KafkaError::new(ErrorCode::REPLICA_NOT_AVAILABLE, error.to_string())
        }
        PartitionAppendError::TimedOut => KafkaError::new(ErrorCode::REQUEST_TIMED_OUT, error.to_string()),
        PartitionAppendError::TooFewInSync => {
            KafkaError::new(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND, error.to_string())
        }
        PartitionAppendError::Log(AppendError::StorageFull) => disk_full(),
        PartitionAppendError::Broken | PartitionAppendError::NotDurable | PartitionAppendError::Log(_) => {
            KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, error.to_string())
        }
    }
}

/// Returns the error for a client whose batches from a backup could not be appended to a partition.
pub fn restore_failure(error: &RestoreError) -> KafkaError {
    match error {
        RestoreError::Partition(error) => append_failure(error),
        RestoreError::NotBeingRestored | RestoreError::NotMirroring => {
            KafkaError::new(ErrorCode::POLICY_VIOLATION, error.to_string())
        }
        RestoreError::Invalid(_) | RestoreError::Incomplete | RestoreError::Unfit(_) | RestoreError::BelowEnd(_) => {
            KafkaError::new(ErrorCode::INVALID_RECORD, error.to_string())
        }
    }
}

/// Returns the error code for a transaction coordinator whose marker could not be written to a partition.
pub fn end_transaction_failure(error: &MarkerAppendError) -> ErrorCode {
    match error {
        MarkerAppendError::Partition(error) => append_failure(error).code,
        MarkerAppendError::Log(EndTransactionError::Stale(StaleMarkerError::Epoch { .. })) => {
            ErrorCode::INVALID_PRODUCER_EPOCH
        }
        MarkerAppendError::Log(EndTransactionError::Stale(StaleMarkerError::Coordinator { .. })) => {
            ErrorCode::TRANSACTION_COORDINATOR_FENCED
        }
        MarkerAppendError::Log(EndTransactionError::Stale(StaleMarkerError::Late { .. })) => {
            ErrorCode::CONCURRENT_TRANSACTIONS
        }
        MarkerAppendError::Log(EndTransactionError::Append(AppendError::StorageFull)) => disk_full().code,
        MarkerAppendError::Log(EndTransactionError::Append(_)) => ErrorCode::KAFKA_STORAGE_ERROR,
    }
}

/// Returns the error for writes while the disk is full. Clients retry after it.
pub fn disk_full() -> KafkaError {
    KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, DISK_FULL)
}

/// The error message for clients and operators while the disk is full. Deleting topics or records makes room.
pub const DISK_FULL: &str =
    "the disk is full: nothing can be written until there is space; reading and deleting continue";

/// Returns the error code for one partition of a DeleteRecords request that failed.
pub fn delete_records_failure(error: &DeleteRecordsError) -> ErrorCode {
    match error {
        DeleteRecordsError::OffsetOutOfRange => ErrorCode::OFFSET_OUT_OF_RANGE,
        DeleteRecordsError::Partition(error) => append_failure(error).code,
    }
}

/// Returns the error code for a client whose read from a log failed.
pub fn read_failure(error: &ReadError) -> ErrorCode {
    match error {
        ReadError::OffsetOutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
        ReadError::Corrupt { .. } | ReadError::ObjectLost(_) => ErrorCode::CORRUPT_MESSAGE,
        ReadError::Deleted => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        // A fetch handles `NotCached` itself, by another read attempt that may block on the disk.
        ReadError::NotCached | ReadError::Downloading | ReadError::StoreUnavailable(_) | ReadError::Io(_) => {
            ErrorCode::KAFKA_STORAGE_ERROR
        }
    }
}

/// Returns the error for a fork or an undelete whose log could not be built from that of its source.
pub fn stage_failure(error: &StageError) -> KafkaError {
    match error {
        StageError::Io(error) if error.kind() == std::io::ErrorKind::StorageFull => disk_full(),
        StageError::Damaged => KafkaError::new(ErrorCode::CORRUPT_MESSAGE, error.to_string()),
        _ => KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, error.to_string()),
    }
}

/// Returns the error for a client whose change of the cluster metadata the controller refused, with the reason as the
/// message.
pub fn refusal_error(refusal: &Refusal) -> KafkaError {
    match refusal {
        Refusal::UnknownTopic(_) => refusal_code(refusal).into(),
        _ => KafkaError::new(refusal_code(refusal), refusal.to_string()),
    }
}

/// Returns Apache Kafka's error code for a refusal of the controller.
pub fn refusal_code(refusal: &Refusal) -> ErrorCode {
    match refusal {
        Refusal::InvalidTopic(_) => ErrorCode::INVALID_TOPIC_EXCEPTION,
        Refusal::TopicAlreadyExists(_) => ErrorCode::TOPIC_ALREADY_EXISTS,
        Refusal::InvalidRequest(_) => ErrorCode::INVALID_REQUEST,
        Refusal::InvalidPartitions(_) => ErrorCode::INVALID_PARTITIONS,
        Refusal::InvalidReplicationFactor(_) => ErrorCode::INVALID_REPLICATION_FACTOR,
        Refusal::InvalidReplicaAssignment(_) => ErrorCode::INVALID_REPLICA_ASSIGNMENT,
        Refusal::InvalidConfig(_) => ErrorCode::INVALID_CONFIG,
        Refusal::PolicyViolation(_) => ErrorCode::POLICY_VIOLATION,
        Refusal::UnknownTopic(_) | Refusal::UnknownTopicOrPartition(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        Refusal::UnknownTopicId(_) => ErrorCode::UNKNOWN_TOPIC_ID,
        Refusal::ElectionNotNeeded => ErrorCode::ELECTION_NOT_NEEDED,
        Refusal::PreferredLeaderNotAvailable => ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE,
        Refusal::EligibleLeadersNotAvailable => ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE,
        Refusal::InvalidUpdateVersion(_) => ErrorCode::INVALID_UPDATE_VERSION,
        Refusal::BrokerIdNotRegistered(_) => ErrorCode::BROKER_ID_NOT_REGISTERED,
        Refusal::EpochOfUnknownBroker(_) | Refusal::StaleBrokerEpoch { .. } => ErrorCode::STALE_BROKER_EPOCH,
        Refusal::DuplicateBrokerRegistration(_) | Refusal::IdOfController(_) => {
            ErrorCode::DUPLICATE_BROKER_REGISTRATION
        }
        Refusal::InvalidRegistration(_) => ErrorCode::INVALID_REGISTRATION,
        Refusal::UnsupportedVersion(_) => ErrorCode::UNSUPPORTED_VERSION,
        Refusal::InconsistentClusterId { .. } => ErrorCode::INCONSISTENT_CLUSTER_ID,
        Refusal::NotReplica(_) => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        Refusal::ControllerIsBehind => ErrorCode::NOT_CONTROLLER,
        Refusal::FencedLeaderEpoch => ErrorCode::FENCED_LEADER_EPOCH,
        Refusal::IneligibleReplica(_) => ErrorCode::INELIGIBLE_REPLICA,
        Refusal::NewLeaderElected => ErrorCode::NEW_LEADER_ELECTED,
        Refusal::NoReassignmentInProgress => ErrorCode::NO_REASSIGNMENT_IN_PROGRESS,
        Refusal::UnacceptableCredential(_) => ErrorCode::UNACCEPTABLE_CREDENTIAL,
        Refusal::UnknownScramMechanism => ErrorCode::UNSUPPORTED_SASL_MECHANISM,
        Refusal::UnknownScramCredential => ErrorCode::RESOURCE_NOT_FOUND,
        Refusal::RepeatedScramCredential => ErrorCode::DUPLICATE_RESOURCE,
        Refusal::UnknownToken => ErrorCode::DELEGATION_TOKEN_NOT_FOUND,
        Refusal::TokenOfOthers => ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH,
        Refusal::ExpiredToken => ErrorCode::DELEGATION_TOKEN_EXPIRED,
        Refusal::ProducerIdsExhausted => ErrorCode::UNKNOWN_SERVER_ERROR,
    }
}
