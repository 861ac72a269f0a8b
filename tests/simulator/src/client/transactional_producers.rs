//! The producers of compacted topics, with and without transactions, and the coordinator that ends the transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use broker::simulated::PartitionKey;
use host::Rng;
use metadata::Image;
use record::{ProducerId, TransactionResult};

use crate::network::packet::KeyedRecord;
use crate::topic_settings::is_compacted;

/// The number of keys that change all the time.
const BUSY_KEYS: u64 = 4;
/// The number of all keys. Most change seldom, so that an old value that returns stays visible.
const KEYS: u64 = 40;
/// The longest duration of a transaction, in milliseconds.
const TRANSACTION_MS: u64 = 1_200;
/// The time after which a marker without a response is sent again.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The open transactions. Each has a producer of its own.
#[derive(Debug, Default)]
pub(crate) struct TransactionalProducers {
    open: BTreeMap<ProducerId, Transaction>,
    ended: Vec<(ProducerId, Transaction)>,
    /// The producers whose markers are written once more.
    repeated: BTreeSet<ProducerId>,
    producers: i64,
}

#[derive(Debug)]
struct Transaction {
    partition: PartitionKey,
    result: TransactionResult,
    /// The time at which the marker is sent next.
    ends_at: Duration,
}

impl TransactionalProducers {
    /// Returns the next record for a compacted topic; `None` if there is no such topic.
    pub(crate) fn next(&mut self, rng: &Rng, image: &Image, now: Duration) -> Option<(PartitionKey, KeyedRecord)> {
        if let Some((producer, due)) = self.open.iter_mut().find(|(_, open)| open.ends_at <= now) {
            due.ends_at = now + TIMEOUT;
            return Some((due.partition, KeyedRecord::Marker(*producer, due.result)));
        }
        let topics: Vec<_> = image.topics().iter().filter(|topic| is_compacted(&topic.name)).collect();
        let topic = topics.get(rng.below(topics.len().max(1) as u64) as usize)?;
        let partition = (topic.id, topic.partitions().next()?.0);
        let key = rng.below(if rng.below(2) == 0 { BUSY_KEYS } else { KEYS }) as u8;
        let value = (rng.below(3) > 0).then(|| rng.below(1_000_000));
        let transaction = (self.open.len() < 3 && rng.below(3) == 0).then(|| self.begin(rng, partition, now));
        Some((partition, KeyedRecord::Value { key, value, transaction }))
    }

    fn begin(&mut self, rng: &Rng, partition: PartitionKey, now: Duration) -> ProducerId {
        self.producers += 1;
        let result = if rng.below(2) == 0 { TransactionResult::Commit } else { TransactionResult::Abort };
        let ends_at = now + Duration::from_millis(100 + rng.below(TRANSACTION_MS));
        self.open.insert(ProducerId(self.producers), Transaction { partition, result, ends_at });
        ProducerId(self.producers)
    }

    /// Takes note that the marker of a producer's transaction was acknowledged.
    pub(crate) fn ended(&mut self, producer: ProducerId) {
        self.ended.extend(self.open.remove_entry(&producer));
        self.repeated.remove(&producer);
    }

    /// Writes the markers in these partitions once more, which have lost acknowledged records. Without its marker a
    /// transaction never ends, and an operator must abort it.
    pub(crate) fn repeat_markers(&mut self, partitions: &BTreeSet<PartitionKey>) {
        for (producer, transaction) in self.ended.extract_if(.., |(_, ended)| partitions.contains(&ended.partition)) {
            self.repeated.insert(producer);
            self.open.insert(producer, transaction);
        }
    }

    /// Returns whether markers that are written once more are not acknowledged yet.
    pub(crate) fn is_repeating(&self) -> bool {
        !self.repeated.is_empty()
    }
}
