//! Produces dead letters to their topic, on this node or another, and tells the operator why that fails.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use config::effective_settings::queue_settings;
use config::{Config, TopicConfig};
use coordinator_runtime::background::Background;
use host::{Clock, Pool};
use net::BlockingPool;
use parking_lot::Mutex;
use record::{BrokerId, Offset, Timestamp};
use replica_runtime::broker_connections::BrokerConnections;
use replica_runtime::error_codes::{append_failure, invalid_batch};
use replica_runtime::partition::until_downloaded;
use replica_runtime::partition::{AckCondition, Partition};
use replica_runtime::view::View;
use storage::AppendOutcomes;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use wire::{ErrorCode, KafkaError};

use super::destination::{Destination, check_name};
use super::letter_batch::{LetterFormat, build_batch};
use super::request::{DeadLetterError, DeadLetters};

/// The longest time in which a batch must reach all replicas in sync.
const WRITE_MAX: Duration = Duration::from_secs(10);
/// The largest number of calls that hold a batch in memory. Further ones wait.
const CALLS_MAX: usize = 16;
/// The time for which the log gets no second warning about the dead letters of a group.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// The parts of the node that the writer of dead letters uses.
pub struct DeadLetterContext<'c> {
    /// The latest view of the cluster: the metadata and the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The thread with the connections to other brokers.
    pub background: Arc<Background>,
    /// The threads that read records and append letters.
    pub pool: Arc<Pool>,
    /// The clock for the timestamps of letters.
    pub clock: Clock,
    /// The settings of the node.
    pub config: &'c Config,
}

/// The writer of the dead letters of all share partitions that this node leads.
pub struct DeadLetterWriter {
    published: Arc<ArcSwap<View>>,
    background: Arc<Background>,
    connections: BrokerConnections,
    /// One place in the pool, so that at most one decompressed batch is in memory.
    pool: BlockingPool,
    calls: Semaphore,
    clock: Clock,
    topic_defaults: TopicConfig,
    /// The settings as read at startup. Those for dead letters may change at run time.
    settings: share::Settings,
    broker: BrokerId,
    /// The time of the last warning about each group, on the monotonic clock.
    warned_at: Mutex<HashMap<Arc<str>, Duration>>,
}

impl DeadLetterWriter {
    /// Creates the writer. It opens no connection yet.
    pub fn new(context: DeadLetterContext<'_>) -> DeadLetterWriter {
        let DeadLetterContext { published, background, pool, clock, config } = context;
        DeadLetterWriter {
            published,
            connections: background.new_connections(),
            background,
            pool: BlockingPool::new(&pool, 1),
            calls: Semaphore::new(CALLS_MAX),
            clock,
            topic_defaults: config.topic_defaults.clone(),
            settings: config.queues.clone(),
            broker: config.broker_id(),
            warned_at: Mutex::default(),
        }
    }

    /// Writes a dead letter for each offset, and returns when all replicas in sync have all of them. A record that is
    /// deleted, unreadable or too large for the topic gets a letter without a copy. A control batch gets none.
    ///
    /// # Errors
    /// The first offset whose letter is not confirmed. The reason is logged, and the caller continues there later.
    pub async fn write(&self, letters: DeadLetters) -> Result<(), Offset> {
        let Some(mut next) = letters.ranges.first().map(|range| range.first) else { return Ok(()) };
        let letters = Arc::new(letters);
        let written = self.write_from(&letters, &mut next).await;
        if let Err(error) = &written
            && letters.source.is_served()
            && self.may_warn(&letters.key.group)
        {
            let (group, topic) = (&*letters.key.group, &*letters.topic);
            tracing::warn!(group, topic, %error, "dead letters cannot be written; their records wait until they can");
        }
        written.map_err(|_| next)
    }

    /// Writes the letters from the offset `next` on, which follows the confirmed batches.
    async fn write_from(&self, letters: &Arc<DeadLetters>, next: &mut Offset) -> Result<(), DeadLetterError> {
        let destination = self.destination(letters).await?;
        // The records are in the topic already. A letter of each would be delivered, and come back here for ever.
        if destination.topic.id == letters.key.topic {
            return Ok(());
        }
        let usual = self.format(letters, &destination)?;
        let _place = self.calls.acquire().await.expect("the semaphore is never closed");
        let mut format = usual.clone();
        loop {
            let from = *next;
            let build = || {
                let (of, with, now) = (Arc::clone(letters), format.clone(), Timestamp(self.clock.stamp_ms()));
                self.pool.run(move || build_batch(&of, &with, from, now))
            };
            let built = until_downloaded(build).await;
            let built = built.map_err(|_| DeadLetterError::OutOfService)??;
            let Some(bytes) = built.bytes else { return Ok(()) };
            let size = bytes.len().min(format.bytes_max);
            match self.produce(&destination, bytes).await {
                // The leader has a limit that this node doesn't know. Only a letter that it refuses alone is
                // compressed, and then loses its copy.
                Err(error) if is_too_large(&error) && built.count > 1 => format.letters_max = built.count / 2,
                Err(error) if is_too_large(&error) && built.too_large == 0 => format.bytes_max = size.saturating_sub(1),
                produced => {
                    produced.map_err(DeadLetterError::Produce)?;
                    self.report_too_large(letters, built.too_large);
                    let Some(offset) = built.next else { return Ok(()) };
                    *next = offset;
                    format = LetterFormat { letters_max: format.letters_max.saturating_mul(2), ..usual.clone() };
                }
            }
        }
    }

    /// Returns the partition for the letters. Creates its topic if that is missing and the settings allow it.
    async fn destination(&self, letters: &DeadLetters) -> Result<Destination, DeadLetterError> {
        let settings = queue_settings(&self.settings, self.published.load().image().as_ref(), self.broker);
        check_name(&letters.topic, &settings.dead_letter_topic_prefix)?;
        let find = || {
            Destination::find(
                self.published.load().image(),
                &self.topic_defaults,
                &letters.topic,
                letters.key.partition,
            )
        };
        match find() {
            Err(DeadLetterError::Missing) if settings.creates_dead_letter_topics => {}
            found => return found,
        }
        let configs = vec![("errors.deadletterqueue.group.enable".to_owned(), Some("true".to_owned()))];
        self.background.create_topic(&letters.topic, configs).await.map_err(DeadLetterError::Creation)?;
        find().map_err(|error| match error {
            DeadLetterError::Missing => {
                DeadLetterError::Produce(KafkaError::new(ErrorCode::LEADER_NOT_AVAILABLE, "it was just created"))
            }
            error => error,
        })
    }

    fn format(&self, letters: &DeadLetters, destination: &Destination) -> Result<LetterFormat, DeadLetterError> {
        let view = self.published.load();
        let source = view.image().topic_by_id(letters.key.topic).ok_or(DeadLetterError::OutOfService)?;
        let config = &destination.config;
        Ok(LetterFormat {
            group: Arc::clone(&letters.key.group),
            source: (Arc::clone(&source.name), letters.key.partition),
            bytes_max: config.max_message_bytes as usize,
            letters_max: usize::MAX,
            codec: config.encoding().map(|encoding| encoding.compression),
            needs_keys: config.cleanup.compacts,
        })
    }

    /// Writes a batch with `acks=all`.
    async fn produce(&self, destination: &Destination, batch: Vec<u8>) -> Result<(), KafkaError> {
        let Destination { topic, index, .. } = destination;
        let here = self.published.load().topic_by_id(topic.id).and_then(|topic| topic.partition(*index).ok().cloned());
        let Some(partition) = here else { return self.connections.produce(topic, *index, &batch, WRITE_MAX).await };
        // Without a connection, because a single node may have no login with which it could connect to itself.
        let (log, now) = (Arc::clone(&partition), Timestamp(self.clock.stamp_ms()));
        let appended = self.pool.run(move || append(&log, &batch, now)).await;
        let appended = appended.map_err(|_| ErrorCode::BROKER_NOT_AVAILABLE)??;
        let reached = timeout(WRITE_MAX, partition.reached(appended)).await;
        reached.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?.map_err(|error| append_failure(&error))
    }

    fn report_too_large(&self, letters: &DeadLetters, count: usize) {
        if count > 0 && self.may_warn(&letters.key.group) {
            tracing::warn!(
                group = &*letters.key.group,
                topic = &*letters.topic,
                "a dead letter has only the offset of its record and no copy: raise max.message.bytes of the topic"
            );
        }
    }

    /// Returns whether the log may get a warning about a group now. If so, the next one must wait.
    fn may_warn(&self, group: &Arc<str>) -> bool {
        let now = self.clock.monotonic();
        let mut warned_at = self.warned_at.lock();
        warned_at.retain(|_, at| now < *at + WARNING_PAUSE);
        !warned_at.contains_key(group) && warned_at.insert(Arc::clone(group), now).is_none()
    }
}

/// Appends a batch to a partition that this node leads. Blocks.
fn append(partition: &Arc<Partition>, batch: &[u8], now: Timestamp) -> Result<AckCondition, KafkaError> {
    let batch = record::validate(batch, &partition.rules(now)).map_err(|invalid| invalid_batch(&invalid, &[]))?;
    partition.check_in_sync()?;
    partition.append(&[batch], now, &mut AppendOutcomes::new()).map_err(|error| append_failure(&error))
}

/// Returns whether a leader has refused a batch for its size. INVALID_RECORD is the code for the decompressed size.
fn is_too_large(error: &KafkaError) -> bool {
    matches!(error.code, ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE | ErrorCode::INVALID_RECORD)
}
