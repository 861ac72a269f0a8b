//! Reads a whole topic, and finds the partitions and the bytes with which it stores the wanted keys.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;

use client::{BatchReader, BatchRequest, Damage, ErrorCode, Offset, PartitionBatches, PartitionIndex, Refusal};
use record::{Batch, DecompressionLimits, Record};
use schema::{Framed, SchemaId};

use super::error::KeyDeletionError;
use super::wanted::{KeyIndex, WantedKey};
use crate::records::{guess, hex};
use crate::schemas::{Decoded, Decoder, FramedRecord, NotDecoded, Registry, RegistryError, Side};

/// The number of partitions in one round of fetches. With [`FETCH_BYTES`] it bounds the memory.
const ROUND_PARTITIONS: usize = 16;
/// The number of bytes that a round fetches of one partition.
const FETCH_BYTES: i32 = 1 << 20;
/// The longest wait for one schema.
const SCHEMA_TIME: Duration = Duration::from_secs(10);

/// One form of a wanted key in one partition.
#[derive(Clone, Debug)]
pub struct StoredKey {
    /// The partition that has records with the key.
    pub partition: PartitionIndex,
    /// The bytes of the key in those records.
    pub bytes: Vec<u8>,
    /// The offset of the latest of those records.
    pub offset: Offset,
    /// `true` if the latest record is a tombstone. One in a transaction doesn't count, because that may be aborted.
    pub is_deleted: bool,
    /// The schema and the JSON of the key; `None` if it wasn't decoded.
    pub decoded: Option<Decoded>,
    /// The positions of the wanted keys that fit.
    pub matches: Vec<usize>,
    /// The value of the header that names the schema of the key.
    pub(super) schema_header: Option<Vec<u8>>,
}

impl StoredKey {
    /// Returns the name of the type of a key without a schema, such as `Long`.
    pub fn plain_type(&self) -> &'static str {
        match guess::of_key(&self.bytes) {
            Some(guess) if guess.json.is_number() && self.bytes.len() == size_of::<i64>() => "Long",
            Some(guess) => guess.format,
            None => "text",
        }
    }

    /// Returns the type and the bytes of the key in words; `None` if it has no schema, and the bytes that were given
    /// for it in `keys`.
    pub fn other_form(&self, keys: &[WantedKey]) -> Option<String> {
        if self.decoded.is_none() && keys[self.matches[0]].bytes() == self.bytes {
            return None;
        }
        let digits = hex::literal(&self.bytes);
        Some(match &self.decoded {
            Some(decoded) => format!("schema {}, {digits}", decoded.id),
            None => format!("{}, {digits}", self.plain_type()),
        })
    }
}

/// The result of a search.
pub struct FoundKeys {
    /// The stored forms of the wanted keys, sorted by partition.
    pub stored: Vec<StoredKey>,
    /// The bytes of other keys, which have a schema, and without it would be wanted ones.
    pub lookalikes: BTreeSet<Vec<u8>>,
}

/// The state of a search.
struct KeySearch {
    wanted: KeyIndex,
    decoder: Decoder,
    found: BTreeMap<PartitionIndex, BTreeMap<Vec<u8>, StoredKey>>,
    lookalikes: BTreeSet<Vec<u8>>,
}

/// Returns the stored forms of `keys` up to the present end of each partition.
pub(super) async fn find(
    reader: &mut BatchReader,
    registry: &Registry,
    keys: &[WantedKey],
) -> Result<FoundKeys, KeyDeletionError> {
    let decoder = Decoder::new(registry.clone()).with_patience(SCHEMA_TIME);
    let mut search =
        KeySearch { wanted: KeyIndex::new(keys), decoder, found: BTreeMap::new(), lookalikes: BTreeSet::new() };
    let mut unread = offset_ranges(reader).await?;
    while !unread.is_empty() {
        let round: Vec<_> = unread.drain(..unread.len().min(ROUND_PARTITIONS)).collect();
        let request = |(partition, offsets): &(PartitionIndex, Range<Offset>)| BatchRequest {
            partition: *partition,
            from: offsets.start,
            max_bytes: FETCH_BYTES,
        };
        let requests: Vec<_> = round.iter().map(request).collect();
        for ((partition, offsets), fetched) in round.into_iter().zip(reader.fetch(&requests).await) {
            let fetched = fetched.map_err(KeyDeletionError::Unread)?;
            if fetched.next <= offsets.start && !fetched.needs_more_bytes {
                return Err(ends_early(partition, offsets.start));
            }
            let read = search.read_batches(partition, &fetched, offsets.start.max(fetched.start)).await;
            if let Err(KeyDeletionError::Damaged { offset, .. }) = read {
                reader.report_damage(request(&(partition, offset..offsets.end))).await;
            }
            read?;
            // A batch that had no room comes when its partition is the first one of a response (KIP-74).
            unread.extend((fetched.next < offsets.end).then_some((partition, fetched.next..offsets.end)));
        }
    }
    let stored = search.found.into_values().flat_map(BTreeMap::into_values).collect();
    Ok(FoundKeys { stored, lookalikes: search.lookalikes })
}

/// Returns the offsets to read in each partition that has any. A fetch skips those below the log start offset.
async fn offset_ranges(
    reader: &mut BatchReader,
) -> Result<VecDeque<(PartitionIndex, Range<Offset>)>, KeyDeletionError> {
    let partitions: Vec<_> = reader.topic().partitions.iter().map(|partition| partition.index).collect();
    let mut ranges = VecDeque::new();
    for (&partition, end) in partitions.iter().zip(reader.high_watermarks(&partitions).await) {
        let end = end.map_err(KeyDeletionError::Unread)?.ok_or_else(|| ends_early(partition, Offset(0)))?;
        ranges.extend((end > Offset(0)).then_some((partition, Offset(0)..end)));
    }
    Ok(ranges)
}

/// Returns the error for a leader that has fewer records than the search expects, as a new one may have.
fn ends_early(partition: PartitionIndex, offset: Offset) -> KeyDeletionError {
    KeyDeletionError::Unread(Refusal {
        subject: format!("partition {partition}"),
        code: ErrorCode::OFFSET_NOT_AVAILABLE,
        message: Some(format!("its leader has given no records from offset {offset} on")),
    })
}

impl KeySearch {
    async fn read_batches(
        &mut self,
        partition: PartitionIndex,
        fetched: &PartitionBatches,
        from: Offset,
    ) -> Result<(), KeyDeletionError> {
        let mut scratch = Vec::new();
        for span in fetched.batches.iter().filter(|span| span.is_visible) {
            host::yield_if_due();
            let damaged = |damage: Damage| KeyDeletionError::Damaged { partition, offset: span.offsets.start, damage };
            let batch = Batch::parse(&fetched.bytes[span.bytes.clone()]).map_err(|error| damaged(error.into()))?;
            if !batch.crc_ok() {
                return Err(damaged(Damage::Checksum));
            }
            let is_transactional = batch.header().attributes.is_transactional();
            let records = batch.records(&DecompressionLimits::LARGEST_BATCH, &mut scratch);
            for record in records.map_err(|error| damaged(error.into()))? {
                let record = record.map_err(|error| damaged(error.into()))?;
                if record.offset >= from {
                    self.read_record(partition, &record, record.value.is_none() && !is_transactional).await?;
                }
            }
        }
        Ok(())
    }

    async fn read_record(
        &mut self,
        partition: PartitionIndex,
        record: &Record<'_>,
        is_deleted: bool,
    ) -> Result<(), KeyDeletionError> {
        let (Some(bytes), offset) = (record.key, record.offset) else { return Ok(()) };
        // Compaction compares only the bytes, whichever schema a header names.
        if let Some(known) = self.found.get_mut(&partition).and_then(|keys| keys.get_mut(bytes)) {
            (known.offset, known.is_deleted) = (offset, is_deleted);
            return Ok(());
        }

        let mut matches = self.wanted.matches_plain(bytes);
        let mut decoded = None;
        // With its schema in a header, a key has no prefix. So the Avro number 25 has the bytes of the text `2`.
        if self.wanted.reads_schemas()
            && let Some(framed) = FramedRecord::in_batch(record).key
            && (matches.is_empty() || framed.has_id_in_header())
        {
            let key = self.decoder.load_and_decode(Side::Key, &framed).await;
            match &key.json {
                Ok(json) => matches = self.matches_with_schema(bytes, matches, json),
                Err(reason) if matches.is_empty() && record.value.is_some() && self.may_be_wanted(&framed, reason) => {
                    return Err(KeyDeletionError::Undecoded { partition, offset, reason: reason.clone() });
                }
                Err(_) => {}
            }
            decoded = Some(key);
        }
        if matches.is_empty() {
            return Ok(());
        }

        let header = record.headers.filter(|header| header.key == Side::Key.header().as_bytes()).last();
        let schema_header = header.and_then(|header| header.value).map(<[u8]>::to_vec);
        let stored =
            StoredKey { partition, bytes: bytes.to_vec(), offset, is_deleted, decoded, matches, schema_header };
        self.found.entry(partition).or_default().insert(bytes.to_vec(), stored);
        Ok(())
    }

    /// Returns the positions of the keys that fit a stored one which is shown as `json`. `plain` has those that fit its
    /// `bytes`.
    fn matches_with_schema(&mut self, bytes: &[u8], plain: Vec<usize>, json: &str) -> Vec<usize> {
        let mut matches = self.wanted.matches_decoded(json);
        matches.extend(plain.iter().filter(|position| self.wanted.is_exact(**position)));
        if matches.is_empty() && !plain.is_empty() {
            self.lookalikes.insert(bytes.to_vec());
        }
        matches
    }

    /// Returns whether a stored key may be a wanted one, although it wasn't decoded with the schema that it names.
    fn may_be_wanted(&self, framed: &Framed<'_>, reason: &NotDecoded) -> bool {
        let is_schema_missing = match reason {
            NotDecoded::Mismatch(_) => return false,
            NotDecoded::NoSchema(error) => error.is_not_found() || matches!(**error, RegistryError::Absent),
            NotDecoded::NotRequested => true,
        };

        // A small Long begins like the id 0, which registries don't give.
        let is_other_binary = is_schema_missing && self.wanted.has_binary_forms && framed.may_be_long_or_uuid();
        framed.id != SchemaId::Number(0) && !is_other_binary
    }
}
