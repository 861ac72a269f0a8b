//! The result of sending a record: its offset, or the reason why it was not stored.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use record::{Offset, PartitionIndex, Timestamp};
use tokio::sync::watch;

use crate::RequestError;

/// The error for a record that was not delivered.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SendError {
    /// The metadata of the topic could not be read, or the leader refused the record or did not respond until the
    /// delivery timeout.
    #[error(transparent)]
    Request(Arc<RequestError>),
    /// The topic does not have the partition that the record names or the partitioner chose.
    #[error("topic `{topic}` has {count} partitions, but no partition {partition}")]
    NoSuchPartition {
        /// The name of the topic that does not have the partition.
        topic: String,
        /// The number of the missing partition.
        partition: PartitionIndex,
        /// The number of partitions that the topic has.
        count: usize,
    },
    /// The record alone is larger than the producer's buffer,
    /// [`ProducerConfig::buffer_bytes`](crate::ProducerConfig::buffer_bytes).
    #[error("a record of {len} bytes does not fit into the buffer of {buffer_bytes} bytes")]
    TooLarge {
        /// The size of the record, in bytes.
        len: usize,
        /// The size of the producer's buffer, in bytes.
        buffer_bytes: usize,
    },
    /// The record alone is larger than [`ProducerConfig::max_request_bytes`](crate::ProducerConfig::max_request_bytes).
    #[error("a record of {len} bytes does not fit into the largest request, which has {max_request_bytes} bytes")]
    TooLargeForRequest {
        /// The size of the record, in bytes.
        len: usize,
        /// The size of the largest request, in bytes.
        max_request_bytes: usize,
    },
    /// The buffer stayed full, or the topic unknown, for
    /// [`ProducerConfig::max_block`](crate::ProducerConfig::max_block). The record was not taken.
    #[error("the record was not taken within {after:?}: {reason}")]
    Blocked {
        /// The condition that `send` waited for, in words, such as a full buffer.
        reason: &'static str,
        /// The time after which `send` gave up.
        after: Duration,
    },
    /// The delivery timeout passed before the batch could be sent for the first time.
    #[error("the batch could not be sent within {after:?}")]
    Expired {
        /// The delivery timeout that has passed.
        after: Duration,
    },
    /// The producer was closed before the record was delivered.
    #[error("the producer was closed before the record was delivered")]
    Closed,
    /// The tokio runtime of the caller ended before the record was delivered.
    #[error("the runtime ended before the record was delivered")]
    Ended,
}

impl From<RequestError> for SendError {
    fn from(error: RequestError) -> SendError {
        SendError::Request(Arc::new(error))
    }
}

/// The partition, offset and time with which a record was stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivered {
    /// The partition that took the record.
    pub partition: PartitionIndex,
    /// The offset of the record; `None` if the broker did not return it, as with [`Acks::None`](crate::Acks::None), or
    /// for a batch that it had stored long before.
    pub offset: Option<Offset>,
    /// The time of the record in milliseconds since 1970: that of the producer, or that of the append if the topic is
    /// configured so. For a batch that the broker had stored before, it is the time of the batch's last record.
    pub timestamp: Timestamp,
}

/// The partition, first offset and time with which a batch was stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DeliveredBatchMetadata {
    pub(super) partition: PartitionIndex,
    pub(super) base_offset: Option<Offset>,
    /// The time at which the broker appended the batch; [`Timestamp::NONE`] if the records keep the times that the
    /// producer gave them.
    pub(super) append_time: Timestamp,
}

/// The state of a batch, as its deliveries see it.
#[derive(Clone, Debug)]
pub(super) enum BatchOutcome {
    /// The batch has no result yet, because it waits or is being sent.
    Pending,
    /// The batch was stored, or has failed and will not be sent again.
    Done(Result<DeliveredBatchMetadata, SendError>),
    /// The batch was too large for its topic. Its records are sent in these smaller batches, in this order.
    Split(Arc<[SplitBatchPart]>),
}

/// One of the batches into which a larger batch was split.
#[derive(Clone, Debug)]
pub(super) struct SplitBatchPart {
    /// The index of the part's first record in the larger batch.
    pub(super) first: i64,
    pub(super) outcome: watch::Receiver<BatchOutcome>,
}

impl BatchOutcome {
    pub(super) fn is_pending(&self) -> bool {
        matches!(self, BatchOutcome::Pending)
    }
}

/// Sets the outcome of a batch, unless it has one already.
pub(super) fn complete(sender: &watch::Sender<BatchOutcome>, result: BatchOutcome) {
    sender.send_if_modified(|outcome| {
        let is_new = outcome.is_pending();
        if is_new {
            *outcome = result;
        }
        is_new
    });
}

/// The future result of sending a record. Await it to learn where the record was stored.
///
/// Dropping it changes nothing: the record stays in its batch and is delivered once, or not at all if its batch fails.
#[derive(Debug)]
pub struct Delivery {
    batch: watch::Receiver<BatchOutcome>,
    index: i64,
    timestamp: Timestamp,
}

impl Delivery {
    pub(super) fn new(batch: watch::Receiver<BatchOutcome>, index: i64, timestamp: Timestamp) -> Delivery {
        Delivery { batch, index, timestamp }
    }

    /// Returns the result if it is known already, which is cheaper than awaiting it. Returns `None` otherwise, and for
    /// a record whose batch was split.
    pub fn now(&self) -> Option<Result<Delivered, SendError>> {
        let BatchOutcome::Done(result) = &*self.batch.borrow() else { return None };
        Some(result.clone().map(|stored| stored.of_record(self.index, self.timestamp)))
    }

    async fn wait(self) -> Result<Delivered, SendError> {
        let Delivery { mut batch, mut index, timestamp } = self;
        loop {
            match outcome_of(&mut batch).await {
                BatchOutcome::Split(parts) => {
                    let part = parts.iter().rfind(|part| part.first <= index).expect("the first part begins at 0");
                    (batch, index) = (part.outcome.clone(), index - part.first);
                }
                BatchOutcome::Done(result) => return Ok(result?.of_record(index, timestamp)),
                BatchOutcome::Pending => return Err(SendError::Ended),
            }
        }
    }
}

impl DeliveredBatchMetadata {
    /// Returns the place of the record at `index` in the batch, to which the producer gave `timestamp`.
    fn of_record(self, index: i64, timestamp: Timestamp) -> Delivered {
        Delivered {
            partition: self.partition,
            offset: self.base_offset.map(|offset| offset + index),
            timestamp: if self.append_time == Timestamp::NONE { timestamp } else { self.append_time },
        }
    }
}

/// Waits until all records of a batch are stored or have failed. Returns the first error.
pub(super) async fn wait_for_all(batch: watch::Receiver<BatchOutcome>) -> Result<(), SendError> {
    let mut first_failure = Ok(());
    let mut unfinished = vec![batch];
    while let Some(mut batch) = unfinished.pop() {
        match outcome_of(&mut batch).await {
            BatchOutcome::Split(parts) => unfinished.extend(parts.iter().rev().map(|part| part.outcome.clone())),
            BatchOutcome::Done(result) => first_failure = first_failure.and(result.map(|_| ())),
            BatchOutcome::Pending => return first_failure.and(Err(SendError::Ended)),
        }
    }
    first_failure
}

/// Waits for the outcome of a batch. Returns [`BatchOutcome::Pending`] if the runtime ended before.
async fn outcome_of(batch: &mut watch::Receiver<BatchOutcome>) -> BatchOutcome {
    match batch.wait_for(|outcome| !outcome.is_pending()).await {
        Ok(outcome) => outcome.clone(),
        Err(_) => BatchOutcome::Pending,
    }
}

impl IntoFuture for Delivery {
    type Output = Result<Delivered, SendError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.wait())
    }
}
