//! Sends the jobs of a queue's dead letters back to their partitions, each letter once.
//!
//! The jobs go in transactions with one transactional id for each queue. So a new redrive fences an earlier one, and no
//! job of that one can arrive after the new one has begun. [`progress`](super::progress) finds those that did arrive.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use client::{
    BoxedFuture, Client, Compression, ConfigResource, Consumer, ConsumerConfig, ConsumerRecord, ErrorCode, Header,
    Isolation, Offset, OffsetSpec, PartitionIndex, ProducerConfig, ProducerRecord, Reset, SendError, Start, Timestamp,
    TopicPartition, Transaction, TransactionConfig, TransactionalProducer,
};
use host::Clock;

use super::error::RedriveError;
use super::letter::{Job, Letter, LetterId, RedriveDecision};
use super::originals::Originals;
use super::progress::{LISTED_MAX, MARK_KEY, PartitionProgress};
use super::progress_group::PREFIX;
use super::topic_check::TOPIC_KEY;
use crate::config_keys::{ISOLATION_KEY, value_of};

/// The largest number of records that one round reads from the dead-letter topic.
const ROUND_RECORDS: usize = 1_000;
/// The size in bytes of the jobs at which a round ends.
const ROUND_BYTES: usize = 8 << 20;

/// A pass over the letters of a queue that no earlier redrive has handled. It may be dropped at any time.
pub struct Redrive {
    client: Client,
    queue: String,
    topic: String,
    /// The queue's `share.isolation.level`.
    isolation: Isolation,
    /// The producer of the jobs; `None` for a plan, which changes nothing.
    producer: Option<TransactionalProducer>,
    partitions: VecDeque<PartitionProgress>,
    letters: Consumer,
    originals: Originals,
    skipped: BTreeSet<LetterId>,
}

/// A letter on which a redrive has decided.
#[derive(Clone, Debug)]
pub struct HandledLetter {
    /// The place of the letter.
    pub id: LetterId,
    /// The partition that its job came from.
    pub source: TopicPartition,
    /// The decision. No later redrive handles the letter again, unless this one is only a plan.
    pub fate: RedriveDecision,
}

/// A letter with the job to send for it.
type Decision = (HandledLetter, Option<Job>);

/// The letters of one transaction.
struct Round {
    letters: Vec<Decision>,
    /// The offset at which the next round begins.
    end: Offset,
}

impl Redrive {
    /// Begins a pass that only reports what [`Redrive::start`] would do. `topic` replaces the dead-letter topic that
    /// the configs of `queue` name.
    ///
    /// # Errors
    /// There is no such topic, or a request has failed.
    pub fn plan<'a>(
        client: &'a Client,
        queue: &'a str,
        topic: Option<&'a str>,
    ) -> BoxedFuture<'a, Result<Redrive, RedriveError>> {
        Box::pin(async move { Redrive::new(client, queue, topic).await?.with_progress().await })
    }

    /// Begins a pass that sends the jobs, and stops any other such pass for `queue`.
    ///
    /// # Errors
    /// Fails if [`Redrive::plan`] would fail, or if the user may not write transactions.
    pub fn start<'a>(
        client: &'a Client,
        queue: &'a str,
        topic: Option<&'a str>,
    ) -> BoxedFuture<'a, Result<Redrive, RedriveError>> {
        Box::pin(async move {
            let mut redrive = Redrive::new(client, queue, topic).await?;
            // A job may have fitted into its topic only because it was compressed. All clients read gzip.
            let producer = ProducerConfig {
                compression: Compression::Gzip,
                sends_oversized_records: true,
                ..ProducerConfig::default()
            };
            let config = TransactionConfig { producer, ..TransactionConfig::default() };
            // Before the progress is read, so that no other redrive sends anything afterwards.
            redrive.producer = Some(client.transactional_producer(&redrive.name(), config).await?);
            redrive.with_progress().await
        })
    }

    /// Leaves out `letters`, such as one whose job the topic refuses.
    ///
    /// # Errors
    /// The topic has never had one of them, so that the letter which was meant would be sent.
    pub async fn skip(&mut self, letters: &[LetterId]) -> Result<(), RedriveError> {
        for &letter in letters {
            let partition = TopicPartition { topic: self.topic.clone(), partition: letter.partition };
            let ends = self.client.admin().list_offsets(&[(partition, OffsetSpec::Latest)]).await?;
            let end = ends.into_iter().find_map(|(_, end)| end.ok()?.offset).unwrap_or_default();
            if !(Offset(0)..end).contains(&letter.offset) {
                return Err(RedriveError::NoSuchLetter(letter, self.topic.clone()));
            }
        }
        self.skipped.extend(letters);
        Ok(())
    }

    /// Returns the offsets that are left to read in each partition that has any.
    pub fn unread(&self) -> impl Iterator<Item = (PartitionIndex, Range<Offset>)> {
        self.partitions.iter().map(|progress| (progress.partition.partition, progress.unread.clone()))
    }

    /// Leaves the letters from the offsets `ends` on to a later pass, and all letters of other partitions.
    pub fn end_at(&mut self, ends: &BTreeMap<PartitionIndex, Offset>) {
        self.partitions.retain_mut(|progress| {
            let end = ends.get(&progress.partition.partition).copied().unwrap_or_default();
            progress.end_at(end);
            !progress.unread.is_empty()
        });
    }

    /// Returns the name of the topic with the letters.
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// Handles the next letters and returns them; `None` at the end. After an error or a cancellation, only a new
    /// redrive continues with the partition.
    ///
    /// # Errors
    /// A request has failed, a job was refused, or another redrive has begun. Some jobs of the round may be stored.
    pub fn next_round(&mut self) -> BoxedFuture<'_, Result<Option<Vec<HandledLetter>>, RedriveError>> {
        Box::pin(async move {
            let Some(mut progress) = self.partitions.pop_front() else { return Ok(None) };
            let round = self.read_round(&mut progress).await?;
            self.send(&round.letters, &mut progress).await?;
            progress.unread.start = round.end;
            if self.producer.is_some() {
                progress.store(&self.client.admin()).await?;
            }
            if !progress.unread.is_empty() {
                self.partitions.push_front(progress);
            }
            Ok(Some(round.letters.into_iter().map(|(letter, _)| letter).collect()))
        })
    }

    /// Returns whether the letter `id` was there when this pass began, and no finished redrive has handled it.
    pub fn is_waiting(&self, id: LetterId) -> bool {
        self.partitions.iter().any(|of| of.partition.partition == id.partition && of.is_waiting(id.offset))
    }

    /// Handles only the letter `id`, in place of all rounds. The other letters keep waiting.
    ///
    /// # Errors
    /// No such letter waits, its job is gone, or a round would have failed.
    pub fn only(&mut self, id: LetterId) -> BoxedFuture<'_, Result<HandledLetter, RedriveError>> {
        Box::pin(async move {
            let found =
                self.partitions.drain(..).find(|of| of.partition.partition == id.partition && of.is_waiting(id.offset));
            let mut progress = found.ok_or(RedriveError::NotWaiting(id))?;
            if progress.sent_alone.range(progress.unread.start..).count() >= LISTED_MAX
                && id.offset > progress.unread.start
            {
                return Err(RedriveError::TooManyAlone);
            }
            self.letters.assign(&self.topic, Some(&[id.partition]), Start::Offset(id.offset)).await?;
            let letter = self.letters.next().await?.and_then(|record| Letter::read(record, &self.queue));
            let letter = letter.filter(|letter| letter.id == id).ok_or(RedriveError::NotWaiting(id))?;
            let decided = self.decide(letter, &mut progress).await?.ok_or(RedriveError::NotWaiting(id))?;
            if decided.1.is_none() {
                return Err(RedriveError::Gone(id, decided.0.source));
            }
            self.send(std::slice::from_ref(&decided), &mut progress).await?;
            if self.producer.is_some() {
                progress.finish_alone(id.offset);
                progress.store(&self.client.admin()).await?;
            }
            Ok(decided.0)
        })
    }

    /// Sends the jobs of `letters` in one transaction, unless this pass is only a plan.
    async fn send(&mut self, letters: &[Decision], progress: &mut PartitionProgress) -> Result<(), RedriveError> {
        let admin = self.client.admin();
        if let Some(producer) = &mut self.producer
            && letters.iter().any(|(_, job)| job.is_some())
        {
            progress.announce(&admin, Timestamp(Clock::real().now_ms())).await?;
            let transaction = producer.begin().await?;
            if let Err(error) = send_jobs(&transaction, letters, progress).await {
                // If the abort fails too, the next redrive or the time-out ends the transaction.
                let _ = transaction.abort().await;
                return Err(error);
            }
            transaction.commit().await?;
        }
        Ok(())
    }

    async fn new(client: &Client, queue: &str, topic: Option<&str>) -> Result<Redrive, RedriveError> {
        let configs = client.admin().describe_configs(&ConfigResource::Group(queue.to_owned())).await?;
        let topic = topic.or(value_of(&configs, TOPIC_KEY)).filter(|topic| !topic.is_empty());
        let level = value_of(&configs, ISOLATION_KEY).unwrap_or_default();
        let reads_committed = level.eq_ignore_ascii_case("read_committed");
        let config = ConsumerConfig { until_end: true, reset: Reset::Earliest, ..ConsumerConfig::default() };
        Ok(Redrive {
            client: client.clone(),
            queue: queue.to_owned(),
            topic: topic.ok_or_else(|| RedriveError::NoTopic(queue.to_owned()))?.to_owned(),
            isolation: if reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
            producer: None,
            partitions: VecDeque::new(),
            letters: client.consumer(config),
            originals: Originals::new(client),
            skipped: BTreeSet::new(),
        })
    }

    /// Returns the transactional id for `queue`, which is also the name of the group that stores the progress.
    pub fn name_for(queue: &str) -> String {
        format!("{PREFIX}{queue}")
    }

    fn name(&self) -> String {
        Redrive::name_for(&self.queue)
    }

    async fn with_progress(mut self) -> Result<Redrive, RedriveError> {
        let (admin, group) = (self.client.admin(), self.name());
        for (_, topic) in admin.describe_topics(&[&self.topic]).await? {
            self.partitions.extend(PartitionProgress::load(&admin, &group, &topic?).await?);
        }
        Ok(self)
    }

    async fn read_round(&mut self, progress: &mut PartitionProgress) -> Result<Round, RedriveError> {
        if self.letters.position(&progress.partition).is_none() {
            for earlier in self.letters.assignment() {
                self.letters.unassign(&earlier);
            }
            let start = Start::Offset(progress.unread.start);
            self.letters.assign(&self.topic, Some(&[progress.partition.partition]), start).await?;
        }
        let (mut round, mut bytes) = (Round { letters: Vec::new(), end: progress.unread.start }, 0);
        for _ in 0..ROUND_RECORDS {
            let Some(record) = self.letters.next().await?.filter(|record| record.offset < progress.unread.end) else {
                return Ok(Round { end: progress.unread.end, ..round });
            };
            round.end = record.offset + 1;
            let Some(letter) = Letter::read(record, &self.queue) else { continue };
            let Some((letter, job)) = self.decide(letter, progress).await? else { continue };
            bytes += job.as_ref().map_or(0, Job::bytes);
            round.letters.push((letter, job));
            if bytes >= ROUND_BYTES {
                break;
            }
        }
        Ok(round)
    }

    /// Returns the decision on `letter`; `None` if its job was sent before.
    async fn decide(
        &mut self,
        letter: Letter,
        progress: &mut PartitionProgress,
    ) -> Result<Option<Decision>, RedriveError> {
        if !progress.is_waiting(letter.id.offset) {
            return Ok(None);
        }
        let (fate, job) = if self.skipped.contains(&letter.id) {
            (RedriveDecision::Skipped, None)
        } else if !self.originals.has_partition(&letter.source).await? {
            (RedriveDecision::PartitionGone, None)
        } else if progress.was_sent(&self.client, &letter, self.isolation).await? {
            return Ok(None);
        } else {
            letter.job(self.original_of(&letter).await?.as_ref())
        };
        if fate == RedriveDecision::JobGone && letter.checksum().is_some() {
            // No later run would try again, although the job may lie in an earlier topic of that name.
            self.originals.check_not_kept(&letter.source.topic).await?;
        }
        Ok(Some((HandledLetter { id: letter.id, source: letter.source, fate }, job)))
    }

    /// Returns the record at the offset of the job; `None` if there is none, or the letter surely has a copy.
    async fn original_of(&mut self, letter: &Letter) -> Result<Option<ConsumerRecord>, RedriveError> {
        if !letter.needs_original() {
            return Ok(None);
        }
        Ok(self.originals.read(&letter.source, letter.job_offset).await?)
    }
}

/// Sends the jobs of `letters`, and waits until they are stored. They get the present time, because retention could
/// delete an old job at once.
async fn send_jobs(
    transaction: &Transaction<'_>,
    letters: &[Decision],
    progress: &PartitionProgress,
) -> Result<(), RedriveError> {
    let mut deliveries = Vec::new();
    for (HandledLetter { id, source, .. }, job) in letters {
        let Some(Job { key, value, headers }) = job else { continue };
        let mark = progress.mark(id.offset);
        let own = headers.iter().map(|(key, value)| Header { key, value: value.as_deref() });
        let headers: Vec<_> = own.chain([Header { key: MARK_KEY, value: Some(mark.as_bytes()) }]).collect();
        let record = ProducerRecord::to(&source.topic).partition(source.partition);
        let record = ProducerRecord { key: key.as_deref(), value: value.as_deref(), headers: &headers, ..record };
        let delivery = transaction.send(record).await;
        let has_failed = delivery.is_err();
        deliveries.push((*id, delivery));
        // The cause may be an earlier job, which the loop below reports first.
        if has_failed {
            break;
        }
    }
    let mut failures = Vec::new();
    for (id, delivery) in deliveries {
        failures.extend(async { delivery?.await }.await.err().map(|error| (id, error)));
    }
    // One refused job also makes the jobs fail that were not sent yet.
    let aborted = Some(ErrorCode::TRANSACTION_ABORTABLE);
    let is_consequence = |error: &SendError| matches!(error, SendError::Request(error) if error.code() == aborted);
    let cause = failures.into_iter().min_by_key(|(_, error)| is_consequence(error));
    cause.map_or(Ok(()), |(id, error)| Err(RedriveError::of_send(id, error)))
}
