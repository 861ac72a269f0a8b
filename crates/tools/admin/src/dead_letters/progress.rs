//! Records which letters of one partition were sent back.
//!
//! A committed offset says that all letters before it are done. It is no part of the transaction with the jobs: most
//! queues also deliver the records of aborted transactions. Instead the offset gets a note with the time before the
//! first job is sent, and each job a header that names its letter. A redrive that finds such a note reads the jobs
//! since that time, as their queue sees them.
//!
//! The offset also lists the later letters that were sent one by one: `sent 7,12; `, before any note.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use client::{
    Admin, Client, CommittedOffset, ConsumerConfig, Isolation, Offset, OffsetSpec, RequestError, Reset, Start,
    Timestamp, Topic, TopicPartition,
};
use tokio::time::{Instant, sleep};

use super::error::RedriveError;
use super::letter::{CLOCK_SKEW_MS, Letter};

/// The header of a job that names its letter. Brokers drop headers with this prefix if the job fails again.
pub(super) const MARK_KEY: &[u8] = b"__dlq.errors.ottla.letter";
/// The metadata of a committed offset behind which letters may have been sent. A timestamp follows, and the
/// beginning of the marks, because an undelete gives the topic another id.
const NOTE: &str = "sending since ";
/// The largest number of letters that an offset lists. Brokers take 4,096 bytes of metadata by default.
pub(super) const LISTED_MAX: usize = 190;
/// The longest wait for the end of other producers' transactions: a little more than their default time-out.
const TRANSACTION_WAIT: Duration = Duration::from_secs(75);

/// The state of a redrive in one partition of the dead-letter topic.
pub(super) struct PartitionProgress {
    pub partition: TopicPartition,
    /// The offsets that are left to read. The letters of jobs that fail again are for the next redrive.
    pub unread: Range<Offset>,
    /// The end of the partition when the redrive began. An unfinished redrive may have sent any letter before it.
    log_end: Offset,
    /// The offsets of the letters that were sent before their turn.
    pub sent_alone: BTreeSet<Offset>,
    group: String,
    /// The beginning of the marks. It has the id of the topic, because a new topic of the name uses the same offsets.
    mark_prefix: String,
    /// The time in the stored note; `None` without a note.
    sending_since: Option<Timestamp>,
    /// The time at which a redrive began that did not finish the partition.
    unfinished_since: Option<Timestamp>,
    /// The offsets of the letters whose jobs an unfinished redrive has sent, for each partition that was searched.
    sent: BTreeMap<TopicPartition, BTreeSet<Offset>>,
}

impl PartitionProgress {
    /// Returns the state that `group` has stored, for the partitions of `topic` that have records to read.
    pub async fn load(admin: &Admin, group: &str, topic: &Topic) -> Result<Vec<PartitionProgress>, RedriveError> {
        let named = |index| TopicPartition { topic: topic.name.clone(), partition: index };
        let partitions: Vec<_> = topic.partitions.iter().map(|partition| named(partition.index)).collect();
        let specs = |spec| partitions.iter().map(|partition| (partition.clone(), spec)).collect::<Vec<_>>();
        let mut stored: BTreeMap<_, _> = admin.group_offsets(group, Some(&partitions)).await?.into_iter().collect();
        let starts = admin.list_offsets(&specs(OffsetSpec::Earliest)).await?;
        let ends = admin.list_offsets(&specs(OffsetSpec::Latest)).await?;
        let mut all = Vec::new();
        for ((partition, start), (_, end)) in starts.into_iter().zip(ends) {
            let stored = stored.remove(&partition).transpose()?.unwrap_or_else(|| Offset(0).into());
            let listed = stored.metadata.strip_prefix("sent ").and_then(|rest| rest.split_once("; "));
            let (sent_alone, note) = listed.unwrap_or(("", &stored.metadata));
            let note = note.strip_prefix(NOTE).and_then(|note| note.split_once(' '));
            let since = note.and_then(|(time, _)| time.parse().ok()).map(Timestamp);
            let end = end?.offset.unwrap_or_default();
            if stored.offset > end {
                return Err(RedriveError::LostLetters(partition, group.to_owned()));
            }
            all.push(PartitionProgress {
                unread: stored.offset.max(start?.offset.unwrap_or_default())..end,
                log_end: end,
                sent_alone: sent_alone.split(',').filter_map(|offset| offset.parse().ok()).map(Offset).collect(),
                group: group.to_owned(),
                mark_prefix: note
                    .map_or_else(|| format!("{}:{}:", topic.id, partition.partition), |(_, prefix)| prefix.to_owned()),
                partition,
                sending_since: since,
                unfinished_since: since,
                sent: BTreeMap::new(),
            });
        }
        all.retain(|progress| !progress.unread.is_empty());
        Ok(all)
    }

    /// Leaves the letters from the offset `end` on to a later redrive.
    pub fn end_at(&mut self, end: Offset) {
        self.unread.end = self.unread.end.min(end);
    }

    /// Returns the value of the header [`MARK_KEY`] for the letter at `offset`.
    pub fn mark(&self, offset: Offset) -> String {
        format!("{}{offset}", self.mark_prefix)
    }

    /// Stores the note that jobs are sent from `now` on, unless there is an earlier one.
    pub async fn announce(&mut self, admin: &Admin, now: Timestamp) -> Result<(), RequestError> {
        if self.sending_since.is_none_or(|since| now < since) {
            self.sending_since = Some(now);
            self.store(admin).await?;
        }
        Ok(())
    }

    /// Stores that all letters before `unread` are done. Removes the note at the end of the partition.
    pub async fn store(&self, admin: &Admin) -> Result<(), RequestError> {
        let note = self
            .sending_since
            .filter(|_| self.unread.start < self.log_end)
            .map(|since| format!("{NOTE}{} {}", since.0, self.mark_prefix));
        let listed = Vec::from_iter(self.sent_alone.range(self.unread.start..).map(Offset::to_string)).join(",");
        let listed = (!listed.is_empty()).then(|| format!("sent {listed}; "));
        let offset = CommittedOffset { metadata: listed.into_iter().chain(note).collect(), ..self.unread.start.into() };
        let outcomes = admin.alter_group_offsets(&self.group, &[(self.partition.clone(), offset)].into()).await?;
        Ok(outcomes.into_iter().try_for_each(|(_, outcome)| outcome)?)
    }

    /// Notes that the job of the letter at `offset` has arrived, and that this redrive has sent no other one.
    pub fn finish_alone(&mut self, offset: Offset) {
        self.sent_alone.insert(offset);
        self.sending_since = self.unfinished_since;
        while self.sent_alone.remove(&self.unread.start) {
            self.unread.start = self.unread.start + 1;
        }
    }

    /// Returns whether a redrive has yet to decide on the record at `offset`.
    pub fn is_waiting(&self, offset: Offset) -> bool {
        self.unread.contains(&offset) && !self.sent_alone.contains(&offset)
    }

    /// Returns whether an unfinished redrive has sent the job of `letter` so that a queue with `isolation` gets it.
    pub async fn was_sent(
        &mut self,
        client: &Client,
        letter: &Letter,
        isolation: Isolation,
    ) -> Result<bool, RedriveError> {
        let Some(since) = self.unfinished_since else { return Ok(false) };
        if !self.sent.contains_key(&letter.source) {
            let marked = self.marked_letters(client, &letter.source, since, isolation).await?;
            self.sent.insert(letter.source.clone(), marked);
        }
        Ok(self.sent[&letter.source].contains(&letter.id.offset))
    }

    /// Returns the offsets of the unread letters whose marks the records of `jobs` have.
    async fn marked_letters(
        &self,
        client: &Client,
        jobs: &TopicPartition,
        since: Timestamp,
        isolation: Isolation,
    ) -> Result<BTreeSet<Offset>, RedriveError> {
        if isolation == Isolation::ReadCommitted {
            await_open_transactions(&client.admin(), jobs).await?;
        }
        let config = ConsumerConfig { until_end: true, reset: Reset::Earliest, isolation, ..ConsumerConfig::default() };
        let (mut consumer, mut marked) = (client.consumer(config), BTreeSet::new());
        // A topic with `LogAppendTime` has the time of its broker.
        let start = Start::Timestamp(Timestamp(since.0.saturating_sub(CLOCK_SKEW_MS).max(0)));
        consumer.assign(&jobs.topic, Some(&[jobs.partition]), start).await?;
        while let Some(job) = consumer.next().await? {
            let mark = job.headers.iter().rfind(|(key, _)| key == MARK_KEY).and_then(|(_, mark)| mark.as_deref());
            let offset = mark.and_then(|mark| str::from_utf8(mark).ok()?.strip_prefix(&self.mark_prefix)?.parse().ok());
            marked.extend(offset.map(Offset).filter(|offset| self.unread.contains(offset)));
        }
        Ok(marked)
    }
}

/// Waits until the transactions have ended that are open in `partition` now. They hide the committed jobs behind them.
async fn await_open_transactions(admin: &Admin, partition: &TopicPartition) -> Result<(), RedriveError> {
    let deadline = Instant::now() + TRANSACTION_WAIT;
    let high_watermark = end_offset(admin, partition, Isolation::ReadUncommitted).await?;
    while end_offset(admin, partition, Isolation::ReadCommitted).await? < high_watermark {
        if Instant::now() > deadline {
            return Err(RedriveError::OpenTransaction(partition.clone()));
        }
        sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

async fn end_offset(admin: &Admin, partition: &TopicPartition, isolation: Isolation) -> Result<Offset, RequestError> {
    let found = admin.list_offsets_as(&[(partition.clone(), OffsetSpec::Latest)], isolation).await?.pop();
    Ok(found.map(|(_, found)| found).transpose()?.and_then(|found| found.offset).unwrap_or_default())
}
