//! The reason why a produced batch isn't in the log, or isn't safe there, and its form in the response.

use record::{InvalidBatch, InvalidBatchKind, InvalidRecordReport, Offset, ProduceRules, RecordErrorBudget, Timestamp};
use replica_runtime::error_codes::{self, append_failure, invalid_batch, sequence_failure};
use replica_runtime::partition::{Partition, PartitionAppendError};
use storage::SequenceError;
use wire::messages::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use wire::{ErrorCode, KafkaError};

/// The reason why a produced batch isn't in the log, or isn't safe there, with the fields of the response that report
/// it.
#[derive(Clone, Debug)]
pub struct BatchError {
    /// The error code, and a message for the client or the broker's log, that says why the batch was refused.
    pub error: KafkaError,
    /// `true` when the Produce response contains the message of `error`.
    sends_message: bool,
    /// The invalid records of the refused batch, with a message for each; empty when the error is about the whole
    /// batch.
    record_faults: Vec<InvalidRecordReport>,
    /// `true` when the response contains the partition's log start offset, as Apache Kafka's does once a batch has
    /// reached the log.
    sends_log_start: bool,
    /// The log start offset of the partition that the Produce response reports; -1 for none.
    log_start_offset: Offset,
    /// The offset of the first record in the batch; -1 unless the batch is in the log.
    base_offset: Offset,
    /// The time of the append that the Produce response reports, in milliseconds since 1970; -1 for none.
    append_time: Timestamp,
}

impl From<KafkaError> for BatchError {
    fn from(error: KafkaError) -> BatchError {
        BatchError {
            error,
            sends_message: true,
            record_faults: Vec::new(),
            sends_log_start: false,
            log_start_offset: Offset(-1),
            base_offset: Offset(-1),
            append_time: Timestamp::NONE,
        }
    }
}

impl BatchError {
    /// Refuses the batch in `records` because it breaks the `rules` of `partition`. Finds the invalid records as far as
    /// `budget` allows.
    pub fn invalid(
        invalid: &InvalidBatch,
        records: &[u8],
        rules: &ProduceRules,
        budget: &mut RecordErrorBudget,
        partition: &Partition,
    ) -> BatchError {
        let record_faults = record::record_faults(records, rules, invalid, budget, &partition.reader().log_name());
        // Apache Kafka makes these checks before it opens the log, although their error code is that of checks in the
        // log.
        let precedes_log =
            matches!(invalid, InvalidBatch::NoBatch | InvalidBatch::MoreThanOneBatch | InvalidBatch::OldMagic { .. });
        let is_of_records =
            matches!(invalid.kind(), InvalidBatchKind::InvalidRecord | InvalidBatchKind::InvalidTimestamp);
        let error = invalid_batch(invalid, &record_faults);
        let refusal = BatchError {
            sends_message: error_codes::sends_message(invalid),
            record_faults,
            sends_log_start: is_of_records && !precedes_log,
            ..error.into()
        };
        refusal.by_log_of(partition)
    }

    /// Refuses a batch for one of its records.
    pub fn of_record(fault: InvalidRecordReport) -> BatchError {
        let error = KafkaError::new(ErrorCode::INVALID_RECORD, fault.message.clone());
        BatchError { record_faults: vec![fault], ..error.into() }
    }

    /// Returns the error for a batch that doesn't continue the sequence of its idempotent producer.
    pub fn out_of_sequence(error: &SequenceError, partition: &Partition) -> BatchError {
        let error = sequence_failure(error);
        BatchError { sends_message: false, sends_log_start: true, ..error.into() }.by_log_of(partition)
    }

    /// Returns the error for a batch that is in the log, but didn't become as safe as its producer wants. `base_offset`
    /// and `append_time` are those that an acknowledgement would have reported. Apache Kafka's response has them, too,
    /// and no message.
    pub fn unsafe_batch(
        failure: &PartitionAppendError,
        partition: &Partition,
        base_offset: Offset,
        append_time: Timestamp,
    ) -> BatchError {
        let error = append_failure(failure);
        // In Apache Kafka, a batch that can't be made durable has no offset.
        if error.code == ErrorCode::KAFKA_STORAGE_ERROR {
            return error.into();
        }
        let refusal = BatchError { sends_message: false, sends_log_start: true, ..error.into() };
        BatchError { base_offset, append_time, ..refusal.by_log_of(partition) }
    }

    /// Adds the log start offset of `partition` to the error if the response contains it.
    fn by_log_of(self, partition: &Partition) -> BatchError {
        let log_start_offset = if self.sends_log_start { partition.log_start_offset() } else { Offset(-1) };
        BatchError { log_start_offset, ..self }
    }

    /// Returns the part of the Produce response for the partition `index`, with this error.
    pub fn response(&self, index: i32) -> PartitionProduceResponse<'_> {
        let record_errors = self.record_faults.iter().map(|fault| BatchIndexAndErrorMessage {
            batch_index: fault.index,
            batch_index_error_message: Some(&fault.message),
        });
        PartitionProduceResponse {
            index,
            error_code: self.error.code,
            error_message: self.error.message.as_deref().filter(|_| self.sends_message),
            record_errors: record_errors.collect(),
            base_offset: self.base_offset.0,
            log_append_time_ms: self.append_time.0,
            log_start_offset: self.log_start_offset.0,
            ..Default::default()
        }
    }
}
