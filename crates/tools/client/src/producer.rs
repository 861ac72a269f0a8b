//! The [`Producer`] collects records into batches and sends them in the background.
//!
//! With `acks=all` the producer is idempotent (KIP-98), unless that is switched off: a batch that is sent again because
//! its response was lost is stored once, and in its order. `accumulator`, `partition_queue` and `sticky_partitioner`
//! decide what to send, without I/O; `sender` sends it.

mod accumulator;
mod batch;
mod config;
mod delivery_result;
mod partition_queue;
mod partitioner;
mod produce_request;
mod record;
mod request_order;
mod sender;
mod shared_state;
mod sticky_partitioner;
mod transaction;

use std::sync::Arc;
use std::time::Duration;

use ::record::Timestamp;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

use crate::boxed_future::BoxedFuture;
use crate::{Client, RequestError};
use accumulator::{NewRecord, RecordAccumulator};
use shared_state::SharedProducerState;

pub(crate) use batch::ProducerIdentity;
pub use config::{Acks, ProducerConfig};
pub use delivery_result::{Delivered, Delivery, SendError};
pub use partitioner::{Adaptive, CustomPartitioner, Partitioner, murmur2, partition_of};
pub use record::ProducerRecord;
pub(crate) use transaction::ProducerTransactionState;

/// A producer of records. Clones are cheap and share batches. After the last clone is dropped, the records that it took
/// are still delivered, as long as the runtime lives. [`Producer::flush`] and [`Producer::close`] wait for that.
#[derive(Clone)]
pub struct Producer {
    shared: Arc<SharedProducerState>,
    _open: Arc<ProducerCloseGuard>,
}

/// Closes the queues of a producer when its last clone is dropped, so that no further records are taken.
struct ProducerCloseGuard(Arc<SharedProducerState>);

impl Drop for ProducerCloseGuard {
    fn drop(&mut self) {
        self.0.queues().close();
        self.0.work.notify_one();
    }
}

/// Counts a caller that waits for room in the producer's buffer, until it is dropped. Meanwhile batches do not linger,
/// because no further records can join them.
struct BufferMemoryWaiter<'a>(&'a SharedProducerState);

impl BufferMemoryWaiter<'_> {
    fn begin(shared: &SharedProducerState) -> BufferMemoryWaiter<'_> {
        shared.queues().buffer_waiters += 1;
        shared.work.notify_one();
        BufferMemoryWaiter(shared)
    }
}

impl Drop for BufferMemoryWaiter<'_> {
    fn drop(&mut self) {
        self.0.queues().buffer_waiters -= 1;
    }
}

impl Client {
    /// Creates a producer. It sends no request before its first record.
    pub fn producer(&self, config: ProducerConfig) -> Producer {
        Producer::new(self.clone(), config)
    }
}

impl Producer {
    pub(crate) fn new(client: Client, config: ProducerConfig) -> Producer {
        Producer::start(client, config, None)
    }

    /// Creates a producer whose records all belong to one transaction.
    pub(crate) fn in_transaction(
        client: Client,
        config: ProducerConfig,
        transaction: Arc<ProducerTransactionState>,
    ) -> Producer {
        let config = ProducerConfig { acks: Acks::All, idempotence: true, ..config };
        Producer::start(client, config, Some(transaction))
    }

    fn start(client: Client, config: ProducerConfig, transaction: Option<Arc<ProducerTransactionState>>) -> Producer {
        // A permit stands for a byte, and tokio takes at most `u32::MAX` permits at a time.
        let buffer_bytes = config.buffer_bytes.min(Semaphore::MAX_PERMITS).min(u32::MAX as usize);
        let mut queues = RecordAccumulator::new(&config);
        if let Some(transaction) = &transaction {
            queues.set_identity(transaction.identity);
        }
        let shared = Arc::new(SharedProducerState {
            queues: Mutex::new(queues),
            room: Semaphore::new(buffer_bytes),
            config: ProducerConfig { buffer_bytes, ..config },
            work: Notify::new(),
            transaction,
            client,
        });
        tokio::spawn(sender::run(Arc::clone(&shared)));
        Producer { _open: Arc::new(ProducerCloseGuard(Arc::clone(&shared))), shared }
    }

    /// Adds a record to a batch of its partition. Waits while the buffer is full. Requests the metadata of the topic
    /// before its first record; the broker creates a missing topic if its configuration allows that. Await the
    /// [`Delivery`] to learn where the record was stored.
    ///
    /// Safe to cancel: a future that is dropped before it is ready has not taken the record. After it was ready, the
    /// record is delivered once, whether the [`Delivery`] is awaited or dropped.
    ///
    /// # Errors
    /// The topic does not exist, the record is too large, or the producer is closed; or during
    /// [`ProducerConfig::max_block`] the buffer stayed full or the topic did not get the partition that the record
    /// names. The record was not taken.
    pub async fn send(&self, record: ProducerRecord<'_>) -> Result<Delivery, SendError> {
        match self.try_send(&record)? {
            Some(delivery) => Ok(delivery),
            None => self.wait_and_send(&record).await,
        }
    }

    /// Requests the metadata of a topic and returns its number of partitions, by which later records are placed. The
    /// broker creates a missing topic if its configuration allows that.
    ///
    /// # Errors
    /// The topic does not exist, or the broker refused the request or did not respond.
    pub async fn partition_count(&self, topic: &str) -> Result<usize, RequestError> {
        let topic = self.shared.client.refresh_topic(topic, true).await?;
        self.shared.queues().update_topic(&topic);
        Ok(topic.partitions.len())
    }

    /// Takes a record if that needs no wait; returns `None` otherwise. It is neither `async` nor generic, so that the
    /// work for each record is compiled with this crate's optimization, whatever the caller's is.
    fn try_send(&self, record: &ProducerRecord<'_>) -> Result<Option<Delivery>, SendError> {
        let SharedProducerState { config, room, .. } = &*self.shared;
        let len = buffer_room_for(record, config)?;
        let known = self.shared.queues().partition_count(record.topic);
        if known.is_none_or(|count| names_missing_partition(record, count)) {
            return Ok(None);
        }
        let Ok(permit) = room.try_acquire_many(permits(len)) else { return Ok(None) };
        self.append(record, len, permit).map(Some)
    }

    /// Waits for the metadata of the record's topic and for room in the buffer, and takes the record.
    fn wait_and_send<'a>(&'a self, record: &'a ProducerRecord<'a>) -> BoxedFuture<'a, Result<Delivery, SendError>> {
        Box::pin(async move {
            let SharedProducerState { client, config, room, .. } = &*self.shared;
            let blocked = |reason| move |_| SendError::Blocked { reason, after: config.max_block };
            let deadline = Instant::now() + config.max_block;
            // A statement of its own, so that the lock isn't held during the wait below.
            let known = self.shared.queues().partition_count(record.topic);
            let count = match known {
                Some(count) => count,
                None => {
                    let asked = timeout_at(deadline, client.topic(record.topic, true)).await;
                    let topic = asked.map_err(blocked("the metadata of the topic is missing"))??;
                    self.shared.queues().update_topic(&topic);
                    topic.partitions.len()
                }
            };
            if names_missing_partition(record, count) {
                // If the partition is still missing after `max_block`, the queues reject the record.
                let _ = timeout_at(deadline, self.find_partition(record)).await;
            }
            let len = buffer_room_for(record, config)?;
            let permit = match room.try_acquire_many(permits(len)) {
                Ok(permit) => permit,
                Err(_) => {
                    let _short = BufferMemoryWaiter::begin(&self.shared);
                    let waited = timeout_at(deadline, room.acquire_many(permits(len))).await;
                    waited.map_err(blocked("the buffer is full"))?.map_err(|_| SendError::Closed)?
                }
            };
            self.append(record, len, permit)
        })
    }

    /// Adds a record of `len` bytes to a batch. `permit` is its room in the buffer.
    fn append(
        &self,
        record: &ProducerRecord<'_>,
        len: usize,
        permit: SemaphorePermit<'_>,
    ) -> Result<Delivery, SendError> {
        let SharedProducerState { client, work, .. } = &*self.shared;
        let timestamp = record.timestamp.unwrap_or_else(|| Timestamp(client.clock().now_ms()));
        let random = || client.rng().next_u64();
        let placed = NewRecord { record, timestamp, len, now: Instant::now() };
        let pushed = self.shared.queues().push(&placed, random)?;
        // From here on the batch accounts for the room in the buffer.
        permit.forget();
        if pushed.wake {
            work.notify_one();
        }
        Ok(pushed.delivery)
    }

    /// Requests the metadata of the topic until it has the partition that the record names, which may have been added a
    /// moment ago.
    async fn find_partition(&self, record: &ProducerRecord<'_>) {
        for tries in 0.. {
            match self.shared.client.refresh_topic(record.topic, false).await {
                Ok(topic) => {
                    self.shared.queues().update_topic(&topic);
                    if record.partition.is_none_or(|named| topic.partition(named).is_some()) {
                        return;
                    }
                }
                Err(error) if error.is_retriable() => {}
                Err(_) => return,
            }
            self.shared.client.pause(tries).await;
        }
    }

    /// Sends the batches of `topic` without lingering, and puts later records into new ones. Doesn't wait.
    ///
    /// A broker refuses a whole batch for one invalid record. So senders that share a producer call this after their
    /// records, to keep them apart from those of the next sender.
    pub fn end_batches(&self, topic: &str) {
        self.shared.queues().seal_topic(topic);
        self.shared.work.notify_one();
    }

    /// Sends all batches at once, without lingering, and returns when all records so far are delivered. Safe to cancel:
    /// the records are still delivered.
    ///
    /// # Errors
    /// A batch was not delivered. Returns the first such error.
    pub async fn flush(&self) -> Result<(), SendError> {
        // Only the batches so far, so that the flush ends even while other clones continue sending.
        let unfinished = self.shared.queues().seal_all();
        self.shared.work.notify_one();
        let mut first_failure = Ok(());
        for batch in unfinished {
            // A failure doesn't end the wait: the caller relies on every record having a result.
            first_failure = first_failure.and(delivery_result::wait_for_all(batch).await);
        }
        first_failure
    }

    /// Returns the error of the first batch that was not delivered; `None` if all were so far.
    pub(crate) fn first_failure(&self) -> Option<SendError> {
        self.shared.queues().first_failure.clone()
    }

    /// Closes the producer and its clones for further records, and returns when all records so far are delivered. Those
    /// not delivered within `timeout` fail with [`SendError::Closed`], but a request that has already left may still
    /// store them.
    ///
    /// # Errors
    /// A batch was not delivered. Returns the first such error.
    pub async fn close(&self, timeout: Duration) -> Result<(), SendError> {
        self.shared.queues().close();
        match timeout_at(Instant::now() + timeout, self.flush()).await {
            Ok(flushed) => flushed,
            Err(_) => {
                self.abandon();
                Err(SendError::Closed)
            }
        }
    }

    /// Closes the producer, and sends no record that still waits. Records without a result fail with
    /// [`SendError::Closed`].
    pub(crate) fn abandon(&self) {
        self.shared.queues().close();
        let reserved = self.shared.queues().abandon(Instant::now());
        self.shared.room.add_permits(reserved);
        self.shared.work.notify_one();
    }
}

/// Returns whether `record` names a partition that a topic with `count` partitions lacks.
fn names_missing_partition(record: &ProducerRecord<'_>, count: usize) -> bool {
    record.partition.is_some_and(|named| usize::try_from(named.0).is_ok_and(|named| named >= count))
}

/// Returns the number of the buffer's permits that a record of `len` bytes takes.
fn permits(len: usize) -> u32 {
    u32::try_from(len).expect("the buffer has at most u32::MAX bytes")
}

/// Returns the number of bytes that `record` reserves in the buffer. A record that is larger than the buffer reserves
/// all of it, and so waits until it is the only one.
fn buffer_room_for(record: &ProducerRecord<'_>, config: &ProducerConfig) -> Result<usize, SendError> {
    let ProducerConfig { buffer_bytes, max_request_bytes, .. } = *config;
    match record.len() {
        len if config.sends_oversized_records => Ok(len.min(buffer_bytes)),
        len if len > buffer_bytes => Err(SendError::TooLarge { len, buffer_bytes }),
        len if len > max_request_bytes => Err(SendError::TooLargeForRequest { len, max_request_bytes }),
        len => Ok(len),
    }
}
