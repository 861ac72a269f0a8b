//! Reads a dead letter: the place that its job came from, and its copy of the job.

use std::fmt;
use std::str::FromStr;

use client::{ConsumerRecord, Offset, PartitionIndex, TopicPartition};
use record::dead_letter::{CHECKSUM_HEADER, job_checksum};

use crate::invalid_input::InvalidInput;

/// The beginning of the keys of all headers that brokers add to a letter (KIP-1191).
pub const HEADER_PREFIX: &[u8] = b"__dlq.errors.";
/// The time in milliseconds by which the clock of one machine may be ahead of another one's: the default of
/// `message.timestamp.after.max.ms`.
pub(super) const CLOCK_SKEW_MS: i64 = 60 * 60 * 1_000;

/// The place of a letter in the dead-letter topic. Its text is `PARTITION:OFFSET`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LetterId {
    /// The partition that has the letter.
    pub partition: PartitionIndex,
    pub offset: Offset,
}

impl fmt::Display for LetterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.partition, self.offset)
    }
}

impl FromStr for LetterId {
    type Err = InvalidInput;

    fn from_str(text: &str) -> Result<LetterId, InvalidInput> {
        let read = |(partition, offset): (&str, &str)| {
            Some(LetterId { partition: PartitionIndex(partition.parse().ok()?), offset: Offset(offset.parse().ok()?) })
        };
        text.split_once(':').and_then(read).ok_or_else(|| InvalidInput::new("expected PARTITION:OFFSET, such as 0:17"))
    }
}

/// The decision of a redrive on a letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedriveDecision {
    /// The job goes back to its partition.
    Sent,
    /// The record at the job's offset goes back to its partition. The letter has no proof that this is the job.
    SentUnchecked,
    /// The user has chosen to leave the letter out.
    Skipped,
    /// The letter has no copy of its job, and the job's partition has no record at its offset, or another one.
    JobGone,
    /// The partition of the job no longer exists, or is internal.
    PartitionGone,
}

/// A dead letter.
pub(super) struct Letter {
    pub id: LetterId,
    /// The partition that had the job.
    pub source: TopicPartition,
    pub job_offset: Offset,
    /// `true` if the broker has generated the key, because the letter had none and its topic is compacted.
    has_generated_key: bool,
    record: ConsumerRecord,
}

/// The content of a job. It owns its bytes, so that it doesn't keep a whole batch in memory.
pub(super) struct Job {
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Letter {
    /// Returns `record` as a letter; `None` if it is no letter of `queue`.
    pub fn read(record: ConsumerRecord, queue: &str) -> Option<Letter> {
        let (_, TopicPartition { topic, partition }) = origin_of(&record).filter(|(group, _)| *group == queue)?;
        let job_offset = Offset(fact(&record, "offset")?.parse().ok().filter(|offset| *offset >= 0)?);
        let made_up_key = format!("{queue}:{topic}:{partition}:{job_offset}");
        let has_generated_key = record.key.as_deref() == Some(made_up_key.as_bytes());
        let id = LetterId { partition: record.partition, offset: record.offset };
        Some(Letter { id, source: TopicPartition { topic, partition }, job_offset, has_generated_key, record })
    }

    /// Returns whether the letter may lack its job. No header says that a queue makes no copies, and a compacted topic
    /// gets an empty value in place of null.
    pub fn needs_original(&self) -> bool {
        self.record.value.as_ref().is_none_or(|value| value.is_empty())
    }

    /// Returns the decision on the letter, with the job to send: `original`, which is the record at the job's offset,
    /// or else the copy in the letter.
    pub fn job(&self, original: Option<&ConsumerRecord>) -> (RedriveDecision, Option<Job>) {
        let copy = self.copy();
        let original = original.filter(|original| self.may_be_for(original)).map(Job::of);
        match (original, copy) {
            (None, None) => (RedriveDecision::JobGone, None),
            (Some(original), _) if self.checksum().is_some() => (RedriveDecision::Sent, Some(original)),
            (Some(original), None) => (RedriveDecision::SentUnchecked, Some(original)),
            (Some(original), Some(copy)) if original.key == copy.key && original.lacks_value() => {
                (RedriveDecision::Sent, Some(original))
            }
            (_, Some(copy)) => (RedriveDecision::Sent, Some(copy)),
        }
    }

    /// Returns whether `record` can be the job. A topic that was deleted and created again has other records at the
    /// same offsets.
    fn may_be_for(&self, record: &ConsumerRecord) -> bool {
        let Some(checksum) = self.checksum() else {
            return record.timestamp.0 <= self.record.timestamp.0.saturating_add(CLOCK_SKEW_MS);
        };
        checksum == job_checksum(record.timestamp, record.key.as_deref(), record.value.as_deref()).as_bytes()
    }

    /// Returns the checksum of the job; `None` in the letters of Apache Kafka, and of Ottla before 0.42.0.
    pub fn checksum(&self) -> Option<&[u8]> {
        let (_, value) = self.record.headers.iter().rfind(|(key, _)| key[..] == *CHECKSUM_HEADER)?;
        value.as_deref()
    }

    /// Returns the copy of the job in the letter; `None` if the letter has nothing of it.
    fn copy(&self) -> Option<Job> {
        let mut copy = Job::of(&self.record);
        if self.has_generated_key {
            copy.key = None;
        }
        let has_own_value = copy.value.is_some() && !self.has_generated_key;
        (copy.bytes() > 0 || copy.key.is_some() || has_own_value).then_some(copy)
    }
}

impl Job {
    fn of(record: &ConsumerRecord) -> Job {
        let own = record.headers.iter().filter(|(key, _)| !key.starts_with(HEADER_PREFIX));
        Job {
            key: record.key.as_deref().map(<[u8]>::to_vec),
            value: record.value.as_deref().map(<[u8]>::to_vec),
            headers: own.map(|(key, value)| (key.to_vec(), value.as_deref().map(<[u8]>::to_vec))).collect(),
        }
    }

    fn lacks_value(&self) -> bool {
        self.value.as_ref().is_none_or(Vec::is_empty)
    }

    /// Returns the size of the key, the value and the headers.
    pub fn bytes(&self) -> usize {
        let len = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers: usize = self.headers.iter().map(|(key, value)| key.len() + len(value)).sum();
        len(&self.key) + len(&self.value) + headers
    }
}

/// Returns the queue and the partition whose dead letter `record` is; `None` for other records.
pub fn origin_of(record: &ConsumerRecord) -> Option<(&str, TopicPartition)> {
    let (topic, partition) =
        (fact(record, "topic")?.to_owned(), PartitionIndex(fact(record, "partition")?.parse().ok()?));
    Some((fact(record, "group")?, TopicPartition { topic, partition }))
}

/// Returns the text of the broker's header `__dlq.errors.NAME`.
fn fact<'r>(record: &'r ConsumerRecord, name: &str) -> Option<&'r str> {
    let (_, value) =
        record.headers.iter().rfind(|(key, _)| key.strip_prefix(HEADER_PREFIX) == Some(name.as_bytes()))?;
    std::str::from_utf8(value.as_deref()?).ok()
}
