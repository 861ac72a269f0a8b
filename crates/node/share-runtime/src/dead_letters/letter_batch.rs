//! Builds a record batch of dead letters that their topic can take.

use std::sync::Arc;

use record::dead_letter::{CHECKSUM_HEADER, NO_JOB, job_checksum};
use record::{BatchBuilder, Compression, Header, Offset, PartitionIndex, Record, Timestamp};
use storage::ReadError;

use super::request::{DeadLetterCause, DeadLetters, DeadRange};
use super::source::{self, Found};

/// The beginning of the keys of all headers that the broker adds.
const PREFIX: &[u8] = b"__dlq.errors.";
/// The header that says why a dead letter lacks the copy of its record. Apache Kafka has no such header.
const NOT_COPIED: &[u8] = b"__dlq.errors.ottla.not.copied";
/// The size in bytes up to which a batch gets further letters, unless its topic allows less.
const BATCH_BYTES: usize = 1 << 20;
/// The largest number of bytes that a record or a header needs beside its keys and values.
const OVERHEAD_MAX: usize = 40;

/// The facts that all dead letters of a share partition have in common.
#[derive(Clone)]
pub(super) struct LetterFormat {
    pub group: Arc<str>,
    /// The topic and the partition of the records.
    pub source: (Arc<str>, PartitionIndex),
    /// The largest size of a batch, in bytes.
    pub bytes_max: usize,
    /// The largest number of letters in a batch.
    pub letters_max: usize,
    /// The compression that the topic demands; `None` if it takes any.
    pub codec: Option<Compression>,
    /// `true` if the topic is compacted, and so takes only records with a key.
    pub needs_keys: bool,
}

/// A batch of letters that was built.
pub(super) struct BuiltBatch {
    /// The bytes of the batch; `None` if the offsets needed no letter.
    pub bytes: Option<Vec<u8>>,
    /// The first offset that still needs a letter; `None` if this is the last batch.
    pub next: Option<Offset>,
    /// The number of letters in the batch.
    pub count: usize,
    /// The number of letters whose record was too large to be copied.
    pub too_large: usize,
}

/// Builds the batch with the letters from the offset `from` on. Blocks.
pub(super) fn build_batch(
    letters: &DeadLetters,
    format: &LetterFormat,
    from: Offset,
    now: Timestamp,
) -> Result<BuiltBatch, ReadError> {
    let mut batch = LetterBatch::new(format, letters.copies_records, now);
    let add = |offset, range: &DeadRange, found: Found<'_>| batch.add(offset, range, found);
    let next = source::visit(&letters.source, &letters.ranges, from, add)?;
    Ok(BuiltBatch { count: batch.count(), too_large: batch.too_large, bytes: batch.build(), next })
}

/// A batch of dead letters that is being built.
struct LetterBatch<'f> {
    format: &'f LetterFormat,
    /// `true` if a letter gets the key, the value and the headers of its record.
    copies_records: bool,
    /// The timestamp of the letters. With that of an old record, retention could delete its letter at once.
    now: Timestamp,
    builder: BatchBuilder,
    /// The finished batch of one large letter, which takes no other.
    single: Option<Vec<u8>>,
    /// The number of letters that lack the copy of their record, because that is too large for the topic.
    too_large: usize,
}

impl<'f> LetterBatch<'f> {
    /// Begins a batch without letters.
    fn new(format: &'f LetterFormat, copies_records: bool, now: Timestamp) -> LetterBatch<'f> {
        let builder = BatchBuilder::new(format.codec.unwrap_or(Compression::None));
        LetterBatch { format, copies_records, now, builder, single: None, too_large: 0 }
    }

    /// Adds the dead letter for an offset. Returns `false` if it must wait for the next batch; the first never does.
    fn add(&mut self, offset: Offset, range: &DeadRange, found: Found<'_>) -> bool {
        let facts = self.facts(offset, range, &found);
        let letter = match found {
            _ if !self.copies_records => Letter::without_copy(&facts, None),
            Found::Record(record) => Letter::copy(&record, &facts),
            Found::Deleted => Letter::without_copy(&facts, Some("deleted")),
            Found::Unreadable => Letter::without_copy(&facts, Some("unreadable")),
        };
        // No other letter has this key, so compaction keeps it.
        let (topic, partition) = &self.format.source;
        let key = self.format.needs_keys.then(|| format!("{}:{topic}:{partition}:{offset}", self.format.group));
        let key = key.as_ref().map(String::as_bytes);
        // Without a value it would be a tombstone, which compaction removes.
        let value = self.format.needs_keys.then_some(&[][..]);
        let letter = Letter { key: letter.key.or(key), value: letter.value.or(value), ..letter };
        let fits = self.builder.len() + letter.bytes_max() <= BATCH_BYTES.min(self.format.bytes_max);
        if self.single.is_some() || self.count() >= self.format.letters_max || (!fits && self.count() > 0) {
            return false;
        }
        if fits {
            letter.append_to(&mut self.builder, self.now);
            return true;
        }
        // The record may have reached its own topic only because it was compressed.
        let codecs = self.format.codec.map_or(vec![Compression::None, Compression::Gzip], |codec| vec![codec]);
        self.single = codecs
            .into_iter()
            .map(|codec| letter.alone(codec, self.now))
            .find(|batch| batch.len() <= self.format.bytes_max);
        if self.single.is_none() {
            // The letter names the offset of its record. Waiting for a higher limit would hold up all letters after it.
            self.too_large += 1;
            Letter { key, value, ..Letter::without_copy(&facts, Some("too large")) }
                .append_to(&mut self.builder, self.now);
        }
        true
    }

    fn count(&self) -> usize {
        self.builder.record_count() as usize + usize::from(self.single.is_some())
    }

    /// Returns the bytes of the batch; `None` if it has no letter.
    fn build(self) -> Option<Vec<u8>> {
        self.single.or_else(|| (self.builder.record_count() > 0).then(|| self.builder.build()))
    }

    fn facts(&self, offset: Offset, range: &DeadRange, found: &Found<'_>) -> Facts {
        let message = match range.cause {
            DeadLetterCause::Rejected => "Offset rejected by client.",
            DeadLetterCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        let checksum = match found {
            Found::Record(record) => Some(job_checksum(record.timestamp, record.key, record.value)),
            Found::Deleted => Some(NO_JOB.to_owned()),
            // A repair may bring the record back.
            Found::Unreadable => None,
        };
        let of_kafka = [
            ("__dlq.errors.topic", self.format.source.0.to_string()),
            ("__dlq.errors.partition", self.format.source.1.to_string()),
            ("__dlq.errors.offset", offset.to_string()),
            ("__dlq.errors.group", self.format.group.to_string()),
            ("__dlq.errors.delivery.count", range.delivery_count.to_string()),
            ("__dlq.errors.message", message.to_owned()),
        ];
        Facts { of_kafka, checksum }
    }
}

/// The description of a dead letter, for its headers.
struct Facts {
    /// The keys and values of the headers that Apache Kafka gives a dead letter.
    of_kafka: [(&'static str, String); 6],
    /// The value by which a redrive recognizes the record; `None` if it is unknown.
    checksum: Option<String>,
}

impl Facts {
    fn kafka_headers(&self) -> impl Iterator<Item = Header<'_>> {
        self.of_kafka.iter().map(|(key, value)| Header { key: key.as_bytes(), value: Some(value.as_bytes()) })
    }

    fn checksum_header(&self) -> Option<Header<'_>> {
        self.checksum.as_ref().map(|checksum| Header { key: CHECKSUM_HEADER, value: Some(checksum.as_bytes()) })
    }
}

struct Letter<'l> {
    key: Option<&'l [u8]>,
    value: Option<&'l [u8]>,
    headers: Vec<Header<'l>>,
}

impl<'l> Letter<'l> {
    fn without_copy(facts: &'l Facts, reason: Option<&'static str>) -> Letter<'l> {
        let reason = reason.map(|reason| Header { key: NOT_COPIED, value: Some(reason.as_bytes()) });
        Letter {
            key: None,
            value: None,
            headers: facts.kafka_headers().chain(reason).chain(facts.checksum_header()).collect(),
        }
    }

    fn copy(record: &Record<'l>, facts: &'l Facts) -> Letter<'l> {
        // Otherwise a producer could forge the broker's headers, and a letter of a letter would have them twice.
        let own = record.headers.filter(|header| !header.key.starts_with(PREFIX));
        let mut headers: Vec<Header<'l>> = own.chain(facts.kafka_headers()).collect();
        // A copy without a value looks like no copy, so a redrive reads the record at its offset.
        if record.value.is_none_or(<[u8]>::is_empty) {
            headers.extend(facts.checksum_header());
        }
        Letter { key: record.key, value: record.value, headers }
    }

    /// Returns an upper limit of the bytes that the letter takes in a batch without compression.
    fn bytes_max(&self) -> usize {
        let pair = |key: Option<&[u8]>, value: Option<&[u8]>| {
            key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len) + OVERHEAD_MAX
        };
        pair(self.key, self.value)
            + self.headers.iter().map(|header| pair(Some(header.key), header.value)).sum::<usize>()
    }

    fn append_to(&self, batch: &mut BatchBuilder, now: Timestamp) {
        batch.append(now, self.key, self.value, &self.headers);
    }

    fn alone(&self, codec: Compression, now: Timestamp) -> Vec<u8> {
        let mut batch = BatchBuilder::new(codec);
        self.append_to(&mut batch, now);
        batch.build()
    }
}
