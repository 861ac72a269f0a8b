//! [`DeferredBatches`]: the batches that their producers must send again, because the schema registry was away.
//!
//! A log takes any sequence number from a producer that it doesn't know. So a later batch whose ids are known would
//! pass the refused one, whose retry would then look like a duplicate.

use std::collections::HashMap;

use parking_lot::RwLock;
use record::{BatchHeader, PartitionIndex, ProducerEpoch, ProducerId, TopicId};

/// The number of batches at which a node forgets all. Only a producer that never returns leaves one.
const BATCHES_MAX: usize = 100_000;

/// The batches of one idempotent producer in one partition, whose sequence numbers follow each other.
type Stream = (TopicId, PartitionIndex, ProducerId, ProducerEpoch);

/// The place of a batch among those of its producer.
#[derive(Clone, Copy)]
pub struct BatchOrder {
    stream: Stream,
    sequence: i32,
}

/// The first sequence number of the refused batch in each stream.
#[derive(Default)]
pub struct DeferredBatches(RwLock<HashMap<Stream, i32>>);

impl BatchOrder {
    /// Returns the place of the batch with `header`; `None` if its producer is not idempotent.
    pub fn of(topic: TopicId, partition: PartitionIndex, header: &BatchHeader) -> Option<BatchOrder> {
        let stream = (topic, partition, header.producer_id, header.producer_epoch);
        (header.base_sequence >= 0).then_some(BatchOrder { stream, sequence: header.base_sequence })
    }
}

impl DeferredBatches {
    /// Returns whether the producer of `batch` must send any batch again.
    pub fn has_any(&self, batch: BatchOrder) -> bool {
        self.0.read().contains_key(&batch.stream)
    }

    /// Returns whether `batch` may be judged now, because no earlier one must come first. Then nothing waits for it.
    pub fn take_turn(&self, batch: BatchOrder) -> bool {
        let mut all = self.0.write();
        let is_turn = all.get(&batch.stream).is_none_or(|first| batch.sequence <= *first);
        if is_turn {
            all.remove(&batch.stream);
        }
        is_turn
    }

    /// Lets the later batches of its producer wait for the retry of `batch`.
    pub fn defer(&self, batch: BatchOrder) {
        let mut all = self.0.write();
        if all.len() >= BATCHES_MAX {
            all.clear();
        }
        all.insert(batch.stream, batch.sequence);
    }
}
