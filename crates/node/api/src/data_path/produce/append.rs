//! Appends the batches from the Produce requests of a turn, partition by partition: the fourth step of Produce.

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::FixedState;
use record::{Offset, ProduceRules, ProducedBatch, RecordErrorBudget, SchemaIdUse, Timestamp};
use replica_runtime::error_codes::append_failure;
use replica_runtime::partition::{AckCondition, FlushHold, Partition, PartitionAppendError};
use smallvec::SmallVec;
use storage::{AppendError, AppendOutcome, AppendOutcomes};

use super::batch_error::BatchError;
use super::batch_position::BatchPosition;
use super::decompress::{self, DecompressionUsage};
use super::pending_verifications::PendingTxnVerifications;
use super::required_acks::RequiredAcks;
use super::schema_checks::SchemaCheck;

/// The number of partitions in a turn up to which a linear search finds the batches of a partition.
/// With more partitions a map is used.
const LINEAR_SEARCH_MAX: usize = 8;

/// The batches from the Produce requests of one turn, grouped by partition, to be appended together.
#[derive(Default)]
pub struct BulkAppends<'f> {
    partitions: SmallVec<PartitionProduceBatches<'f>, 1>,
    /// The index in `partitions` of each partition, by the partition's address in memory; empty up to
    /// [`LINEAR_SEARCH_MAX`] partitions.
    indexes: HashMap<usize, usize, FixedState>,
    /// The limit on the work for finding the invalid records in rejected batches.
    pub faults: RecordErrorBudget,
    /// The work of decompressing batches that the event loop has already done in this turn. Beyond a
    /// limit, threads of the pool decompress the batches.
    loop_work: DecompressionUsage,
    /// The batches that still have to be decompressed and checked before the append, in order.
    unread: Vec<(BatchPosition, ProduceRules)>,
    /// The batches whose producers have to ask before they begin a transaction.
    pub verifications: PendingTxnVerifications,
    /// The batches whose schema ids are not checked yet, in order.
    pub schema_checks: Vec<(BatchPosition, SchemaCheck)>,
}

/// The batches for one partition from all Produce requests of one turn.
struct PartitionProduceBatches<'f> {
    partition: Arc<Partition>,
    /// The time at which the batches are appended, in milliseconds since 1970.
    now: Timestamp,
    batches: SmallVec<ProducedBatch<'f>, 4>,
    /// The batches that turned out to be invalid when they were decompressed, by their index in `batches`, in order.
    refused: Vec<(usize, BatchError)>,
    /// The time of the append when a thread of the pool appends the batches; `None` on the event loop.
    pool_append_time: Option<Timestamp>,
}

/// The offset and time of a batch in the log, as the Produce response reports them.
pub struct AppendedOffsetAndTime {
    /// The offset of the first record in the batch.
    pub base_offset: Offset,
    /// The time of the append in milliseconds since 1970 if the topic has `message.timestamp.type=LogAppendTime`,
    /// otherwise -1.
    pub append_time: Timestamp,
}

/// The result of appending batches from one or more Produce requests to one partition, with one write.
pub struct PartitionAppendResult {
    /// The partition to which the batches were appended.
    pub partition: Arc<Partition>,
    /// The log's results for the batches that were not refused before the append, in order.
    outcomes: AppendOutcomes,
    /// The batches that were refused before the append, by their index among all batches of the partition.
    refused: Vec<(usize, BatchError)>,
    /// The time at which a thread of the pool appended the batches; `None` if the event loop did.
    pool_append_time: Option<Timestamp>,
    /// The state that the partition must reach before any batch is acknowledged, or the reason why no batch is in the
    /// log.
    ack_point: Result<AckCondition, PartitionAppendError>,
}

impl<'f> BulkAppends<'f> {
    /// Adds a batch that has passed [`record::validate`] to those that [`BulkAppends::append_all`] will append
    /// together. If the `rules` of the topic demand that the batch is decompressed and checked, does so now and returns
    /// the error if a check fails, or leaves it to [`BulkAppends::decompress_all`] if it would keep the event loop busy
    /// for too long.
    pub fn add(
        &mut self,
        partition: &Arc<Partition>,
        mut batch: ProducedBatch<'f>,
        rules: &ProduceRules,
    ) -> Result<BatchPosition, BatchError> {
        let is_ready =
            decompress::decompress_on_loop(&mut batch, rules, &mut self.loop_work, &mut self.faults, partition)?;
        let attributes = batch.header().attributes;
        let append_time = if attributes.is_log_append_time() { rules.now } else { Timestamp::NONE };
        let append = self.index_of(partition, rules.now);
        let batches = &mut self.partitions[append].batches;
        batches.push(batch);
        let position = BatchPosition { append, batch: batches.len() - 1, append_time };
        if !is_ready {
            self.unread.push((position, rules.clone()));
        }
        Ok(position)
    }

    /// Returns the schema ids of the batch at `position`; `None` unless its records have passed their checks.
    pub fn schema_ids(&self, position: BatchPosition) -> Option<&[SchemaIdUse]> {
        self.partitions[position.append].batches[position.batch].schema_ids()
    }

    /// Returns whether batches have to be decompressed and checked before [`BulkAppends::append_all`].
    pub fn needs_decompression(&self) -> bool {
        !self.unread.is_empty()
    }

    /// Returns whether any batch that waits to be decompressed must then be compressed with another codec.
    pub fn must_recompress(&self) -> bool {
        let gets_other_codec = |(position, rules): &(BatchPosition, ProduceRules)| {
            let batch = &self.partitions[position.append].batches[position.batch];
            batch.header().attributes.compression().is_ok_and(|codec| rules.recompresses(codec))
        };
        self.unread.iter().any(gets_other_codec)
    }

    /// Copies the batches out of the received requests, so that they stay valid when the requests are gone.
    pub fn into_owned(self) -> BulkAppends<'static> {
        let partitions = self.partitions.into_iter().map(PartitionProduceBatches::into_owned).collect();
        let BulkAppends { indexes, faults, loop_work, unread, verifications, schema_checks, .. } = self;
        BulkAppends { partitions, indexes, faults, loop_work, unread, verifications, schema_checks }
    }

    /// Returns the size of all batches that are to be appended together, in bytes.
    pub fn bytes(&self) -> usize {
        self.partitions.iter().flat_map(|partition| &partition.batches).map(|batch| batch.bytes().len()).sum()
    }

    /// Returns the latest among the timestamps of the batches' first records; `None` without batches.
    pub fn latest_base_timestamp(&self) -> Option<Timestamp> {
        let batches = self.partitions.iter().flat_map(|partition| &partition.batches);
        batches.map(|batch| batch.header().base_timestamp).max()
    }

    /// Decompresses and checks the batches that need it, which may take long. Refuses those that exceed `allowance`.
    /// Stops and returns `false` as soon as `is_wanted` returns `false`.
    pub fn decompress_all(
        &mut self,
        allowance: &mut decompress::DecompressionAllowance,
        is_wanted: impl Fn() -> bool,
    ) -> bool {
        for (position, rules) in self.unread.drain(..) {
            if !is_wanted() {
                return false;
            }
            let PartitionProduceBatches { partition, batches, .. } = &mut self.partitions[position.append];
            let batch = &mut batches[position.batch];
            let decompressed = decompress::decompress_fully(batch, &rules, allowance, &mut self.faults, partition);
            if let Err(refusal) = decompressed {
                self.partitions[position.append].refuse(position.batch, refusal);
            }
        }
        true
    }

    /// Refuses a batch, which is then not appended.
    pub fn refuse(&mut self, position: BatchPosition, refusal: BatchError) {
        self.partitions[position.append].refuse(position.batch, refusal);
    }

    /// Returns whether the batch at `position` is the first that waits for a coordinator, the registry or the pool.
    pub fn begins_a_wait(&self, position: BatchPosition) -> bool {
        let unverified = self.verifications.0.first().and_then(|request| request.batches.first());
        let (unread, unchecked) = (self.unread.first().map(|(at, _)| at), self.schema_checks.first().map(|(at, _)| at));
        [unverified, unread, unchecked].contains(&Some(&position))
    }

    /// Takes the batches at the positions `front`, which are the first of their partitions and wait for nothing. These
    /// positions hold in the result. Corrects the positions of the `rest`.
    pub fn split_front<'p>(
        &mut self,
        front: impl Iterator<Item = BatchPosition>,
        rest: impl Iterator<Item = &'p mut BatchPosition>,
    ) -> BulkAppends<'f> {
        let mut counts = vec![0; self.partitions.len()];
        front.for_each(|position| counts[position.append] += 1);
        let shift = |position: &mut BatchPosition| position.batch -= counts[position.append];
        rest.for_each(shift);
        self.unread.iter_mut().map(|(position, _)| position).for_each(shift);
        self.schema_checks.iter_mut().map(|(position, _)| position).for_each(shift);
        self.verifications.0.iter_mut().flat_map(|request| &mut request.batches).for_each(shift);
        let partitions = self.partitions.iter_mut().zip(counts).map(|(all, count)| all.split_front(count));
        BulkAppends { partitions: partitions.collect(), ..BulkAppends::default() }
    }

    /// Replaces the time of the append by `now` in all batches, just before a thread of the pool appends them.
    pub fn set_pool_append_time(&mut self, now: Timestamp) {
        for partition in &mut self.partitions {
            partition.batches.iter_mut().for_each(|batch| batch.set_append_time(now));
            (partition.now, partition.pool_append_time) = (now, Some(now));
        }
    }

    /// Returns the index of `partition` among the partitions that get batches in this turn. Adds the
    /// partition if it is new.
    fn index_of(&mut self, partition: &Arc<Partition>, now: Timestamp) -> usize {
        // The latest partition first, because a producer often sends several batches for one partition.
        if self.partitions.last().is_some_and(|latest| Arc::ptr_eq(&latest.partition, partition)) {
            return self.partitions.len() - 1;
        }
        let address = |partition: &Arc<Partition>| Arc::as_ptr(partition).addr();
        let found = if self.partitions.len() <= LINEAR_SEARCH_MAX {
            self.partitions.iter().position(|known| Arc::ptr_eq(&known.partition, partition))
        } else {
            self.indexes.get(&address(partition)).copied()
        };
        found.unwrap_or_else(|| {
            let index = self.partitions.len();
            self.partitions.push(PartitionProduceBatches::new(partition, now));
            // When the limit is first passed, the map also gets all earlier partitions.
            let missing = if index < LINEAR_SEARCH_MAX { index..index } else { self.indexes.len()..index + 1 };
            self.indexes.extend(missing.map(|index| (address(&self.partitions[index].partition), index)));
            index
        })
    }

    /// Appends all batches to their partitions and leaves `self` empty. Returns one result for each partition.
    pub fn append_all(&mut self) -> SmallVec<PartitionAppendResult, 1> {
        let mut hold = FlushHold::default();
        let append = |batches: &mut PartitionProduceBatches<'_>| {
            hold.include(&batches.partition);
            batches.append()
        };
        let appended = self.partitions.iter_mut().map(append).collect();
        self.partitions.clear();
        self.indexes.clear();
        (self.faults, self.loop_work) = Default::default();
        appended
    }
}

impl PartitionProduceBatches<'_> {
    fn new(partition: &Arc<Partition>, now: Timestamp) -> Self {
        let (batches, refused) = Default::default();
        PartitionProduceBatches { partition: Arc::clone(partition), now, batches, refused, pool_append_time: None }
    }

    fn split_front(&mut self, count: usize) -> Self {
        let refused = self.refused.extract_if(.., |(index, _)| *index < count).collect();
        self.refused.iter_mut().for_each(|(index, _)| *index -= count);
        Self { batches: self.batches.drain(..count).collect(), refused, ..Self::new(&self.partition, self.now) }
    }

    fn into_owned(self) -> PartitionProduceBatches<'static> {
        let PartitionProduceBatches { partition, now, refused, pool_append_time, .. } = self;
        let batches = self.batches.into_iter().map(ProducedBatch::into_owned).collect();
        PartitionProduceBatches { partition, now, batches, refused, pool_append_time }
    }

    fn refuse(&mut self, batch: usize, refusal: BatchError) {
        // A batch may be refused for several reasons. The first one counts.
        if let Err(at) = self.refused.binary_search_by_key(&batch, |(index, _)| *index) {
            self.refused.insert(at, (batch, refusal));
        }
    }

    fn append(&mut self) -> PartitionAppendResult {
        let refused = std::mem::take(&mut self.refused);
        // Rejected batches stayed until now, because each `BatchPosition` is an index into `batches`.
        if !refused.is_empty() {
            remove_all(&mut self.batches, refused.iter().map(|(index, _)| *index));
        }
        let mut outcomes = AppendOutcomes::with_capacity(self.batches.len());
        // One call for all batches, so that the turn takes the partition's lock once.
        let ack_point = self.partition.append(&self.batches, self.now, &mut outcomes);
        if let Err(PartitionAppendError::Log(AppendError::StorageFull)) = &ack_point {
            self.partition.needs_successor();
        }
        let (partition, pool_append_time) = (Arc::clone(&self.partition), self.pool_append_time);
        PartitionAppendResult { partition, outcomes, refused, pool_append_time, ack_point }
    }
}

/// Removes the items at `indexes`, which are in ascending order.
fn remove_all<T, const N: usize>(items: &mut SmallVec<T, N>, indexes: impl Iterator<Item = usize>) {
    let mut indexes = indexes.peekable();
    let mut current = 0..;
    items.retain(|_| current.next().is_some_and(|current| indexes.next_if_eq(&current).is_none()));
}

impl PartitionAppendResult {
    /// Returns the offset and time of the batch at `position` in the log, or the reason why it isn't there.
    pub fn outcome(&self, position: BatchPosition) -> Result<AppendedOffsetAndTime, BatchError> {
        let refused_before = self.refused.partition_point(|(index, _)| *index < position.batch);
        // A batch's own error comes before that of the append, in which it had no part.
        if let Some((_, refusal)) = self.refused.get(refused_before).filter(|(index, _)| *index == position.batch) {
            return Err(refusal.clone());
        }
        if let Err(failure) = &self.ack_point {
            return Err(append_failure(failure).into());
        }
        // The log has seen only the batches that were not rejected.
        match &self.outcomes[position.batch - refused_before] {
            AppendOutcome::Appended { base_offset } => {
                // With `CreateTime` the response must have -1, or the producer would report this time for its records.
                let pool_append_time = self.pool_append_time.filter(|_| position.append_time != Timestamp::NONE);
                let append_time = pool_append_time.unwrap_or(position.append_time);
                Ok(AppendedOffsetAndTime { base_offset: *base_offset, append_time })
            }
            // For a duplicate, Apache Kafka returns the timestamp of the batch in the log, whatever
            // `message.timestamp.type` is.
            AppendOutcome::Duplicate { base_offset, timestamp } => {
                Ok(AppendedOffsetAndTime { base_offset: *base_offset, append_time: *timestamp })
            }
            AppendOutcome::Rejected(error) => Err(BatchError::out_of_sequence(error, &self.partition)),
        }
    }

    /// Returns `Ok` when the batch at the offset `base` may be acknowledged to a producer that needs `required_acks`,
    /// an error when it never will be, and `None` while neither is known. A failed append counts as `Ok`, because each
    /// batch reports it.
    pub fn acknowledgement(
        &self,
        base: Offset,
        required_acks: RequiredAcks,
    ) -> Option<Result<(), PartitionAppendError>> {
        let Some(point) = self.ack_point(base, required_acks) else { return Some(Ok(())) };
        let reached = self.partition.acknowledgement(&point)?;
        // The records are committed, but fewer replicas than the producer relies on have them now.
        let has_too_few = || required_acks == RequiredAcks::InSync && self.partition.check_in_sync().is_err();
        Some(reached.and_then(|()| if has_too_few() { Err(PartitionAppendError::TooFewInSync) } else { Ok(()) }))
    }

    /// Returns whether this node has led the partition ever since the append. Another leader may have cut the log.
    pub fn is_same_leader(&self) -> bool {
        self.ack_point.as_ref().is_ok_and(|point| self.partition.has_led_since(point))
    }

    /// Returns the state that the partition must reach before the batch at the offset `base` is acknowledged to a
    /// producer that needs `required_acks`; `None` when the append failed.
    pub fn ack_point(&self, base: Offset, required_acks: RequiredAcks) -> Option<AckCondition> {
        let point = *self.ack_point.as_ref().ok()?;
        // Replicas copy whole batches. One that is sent again may be committed long before the end of the log.
        let committed = point.committed.map(|end| end.min(Offset(base.0 + 1)));
        Some(required_acks.ack_point(AckCondition { committed, ..point }, &self.partition))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remove_all_keeps_the_order_of_the_rest() {
        for (indexes, left) in [(vec![], "abcde"), (vec![0], "bcde"), (vec![1, 2, 4], "ad"), (vec![0, 1, 2, 3, 4], "")]
        {
            let mut items: SmallVec<char, 4> = "abcde".chars().collect();
            remove_all(&mut items, indexes.iter().copied());
            assert_eq!(items.iter().collect::<String>(), left, "{indexes:?}");
        }
    }
}
