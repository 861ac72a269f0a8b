//! Builds the state of the registry from the committed records of its topic, whoever has written them.
//!
//! Unlike the load of a coordinator, a replay continues after damage, so that consumers still get the schemas around
//! it. The state then has a *flaw*: it may lack an id, so it must neither give ids nor deny that one exists.

use std::collections::{BTreeMap, HashMap};
use std::panic::{AssertUnwindSafe, catch_unwind};

use record::{
    Batch, BatchError, BatchHeader, DecompressionLimits, Offset, ProducerId, RecordError, Records, Timestamp,
    TransactionMarker, TransactionResult,
};
use registry::Registry;
use storage::{LogPosition, LogReader, ReadError, ReadOptions};

/// The number of bytes to read at once. A larger batch is read whole.
const READ_BYTES: u32 = 1 << 20;
/// The number of failed reads after which a replay gives up the rest of the log.
const FAILURES_MAX: usize = 1000;
/// The number of unreadable records that a replay logs.
const LOGGED_RECORDS_MAX: usize = 10;

/// The state that results from the records of the registry's topic below an offset.
#[derive(Default)]
pub struct ReplayedLog {
    /// The subjects, schemas and settings.
    pub registry: Registry,
    /// The offset of the first record that the state has not seen.
    pub end: Offset,
    /// The records of each open transaction, which take effect with its commit.
    transactions: HashMap<ProducerId, Vec<HeldRecord>>,
    /// The offset of each key whose latest record the registry can't read.
    unreadable: BTreeMap<Vec<u8>, Offset>,
    /// The first offset that could not be read from the log.
    damage: Option<Offset>,
    /// The reason why the state may lack something, for clients; `None` if the state is complete.
    flaw: Option<String>,
}

struct HeldRecord {
    offset: Offset,
    timestamp: Timestamp,
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

/// The reason why the log can't be read at an offset.
#[derive(Debug, thiserror::Error)]
enum ReplayError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error("the checksum, the length or the offset of a batch is wrong")]
    Invalid,
}

impl ReplayedLog {
    /// Applies the records of `log` from [`ReplayedLog::end`] up to `upper`. Ends early when `is_wanted` returns
    /// `false`. Blocks.
    pub fn read_up_to(&mut self, log: &LogReader, upper: LogPosition, is_wanted: &dyn Fn() -> bool) {
        let (mut failures, mut failed_at) = (0, None);
        while self.end < upper.offset && is_wanted() {
            let Err(error) = self.read_some(log, upper) else { continue };
            failures += 1;
            // A file may be missing once because a compaction has just replaced its segment.
            let is_of_file = matches!(error, ReplayError::Read(_) | ReplayError::Io(_));
            if is_of_file && failed_at.replace(self.end) != Some(self.end) {
                continue;
            }
            if self.damage.is_none() {
                let (log, offset) = (log.log_name(), self.end.0);
                tracing::error!(log, offset, %error, "the schema registry can't read its topic, and is read-only");
                self.damage = Some(self.end);
            }
            self.end = if failures < FAILURES_MAX { Offset(self.end.0 + 1) } else { upper.offset };
        }
        self.flaw = self.describe_flaw();
    }

    /// Returns the reason why the state may lack something; `None` if the state is complete.
    pub fn flaw(&self) -> Option<&str> {
        self.flaw.as_deref()
    }

    /// Returns whether a part of the log could not be read. A repair may bring that part back.
    pub fn has_damage(&self) -> bool {
        self.damage.is_some()
    }

    /// Returns the reason why no change may be based on this state; `None` if there is none.
    pub fn read_only_because(&self) -> Option<&str> {
        let is_open = !self.transactions.is_empty();
        self.flaw().or(is_open.then_some("a producer has an open transaction in the topic that stores the schemas"))
    }

    fn describe_flaw(&self) -> Option<String> {
        match (self.damage, self.unreadable.values().min()) {
            (Some(offset), _) => Some(format!("the topic that stores the schemas is damaged at offset {offset}")),
            (None, Some(offset)) => Some(format!(
                "the topic that stores the schemas has an unreadable record at offset {offset}; write a valid record \
                 or a tombstone with its key"
            )),
            (None, None) => None,
        }
    }

    /// Applies the batches of one read, and moves [`ReplayedLog::end`] past each batch that was valid.
    fn read_some(&mut self, log: &LogReader, upper: LogPosition) -> Result<(), ReplayError> {
        self.end = self.end.max(log.log_start_offset());
        let options = ReadOptions { max_bytes: READ_BYTES, ..ReadOptions::up_to(upper) };
        let Some(slice) = log.read(self.end, options)? else {
            // Compaction has removed all records that were left.
            self.end = self.end.max(upper.offset);
            return Ok(());
        };
        let mut bytes = Vec::new();
        slice.read_into(&mut bytes)?;
        let from = self.end;
        self.apply_batches(&bytes, upper.offset).inspect_err(|_| log.suspect(from))
    }

    fn apply_batches(&mut self, bytes: &[u8], upper: Offset) -> Result<(), ReplayError> {
        let before = self.end;
        for batch in record::batches(bytes) {
            let batch = batch?;
            let header = batch.header();
            // From the header, because compaction may have removed the last records of the batch.
            let next = Offset(header.base_offset.0.saturating_add(i64::from(header.last_offset_delta) + 1));
            // No checksum covers the base offset, and a wrong one would hide records.
            if !batch.crc_ok() || next <= self.end || next > upper {
                return Err(ReplayError::Invalid);
            }
            self.apply_batch(&batch)?;
            self.end = next;
        }
        if self.end > before { Ok(()) } else { Err(ReplayError::Invalid) }
    }

    fn apply_batch(&mut self, batch: &Batch<'_>) -> Result<(), RecordError> {
        let header = batch.header();
        if header.attributes.is_control() {
            let Some(marker) = TransactionMarker::read(batch) else { return Ok(()) };
            let held = self.transactions.remove(&header.producer_id).unwrap_or_default();
            if marker.result == TransactionResult::Commit {
                held.iter().for_each(|held| self.apply(held.offset, held.timestamp, &held.key, held.value.as_deref()));
            }
            return Ok(());
        }
        let mut pieces = batch.record_pieces(DecompressionLimits::default().max_decompressed_bytes)?;
        while let Some(piece) = pieces.next_piece()? {
            self.apply_records(header, piece)?;
        }
        Ok(())
    }

    fn apply_records(&mut self, header: &BatchHeader, records: Records<'_>) -> Result<(), RecordError> {
        for record in records {
            let record = record?;
            // The first batch may begin below the log start offset. No registry writes a record without a key.
            let Some(key) = record.key.filter(|_| record.offset >= self.end) else { continue };
            if header.attributes.is_transactional() {
                let value = record.value.map(<[u8]>::to_vec);
                let held = HeldRecord { offset: record.offset, timestamp: record.timestamp, key: key.to_vec(), value };
                self.transactions.entry(header.producer_id).or_default().push(held);
            } else {
                self.apply(record.offset, record.timestamp, key, record.value);
            }
        }
        Ok(())
    }

    fn apply(&mut self, offset: Offset, timestamp: Timestamp, key: &[u8], value: Option<&[u8]>) {
        let applied = catch_unwind(AssertUnwindSafe(|| self.registry.apply(Some(key), value, timestamp.0)));
        let reason = match applied {
            Ok(Err(error)) if value.is_some() => error.to_string(),
            Err(_) => "the registry panicked".to_owned(),
            // Compaction will remove the earlier records with the key, so they hide nothing any more.
            Ok(_) => {
                self.unreadable.remove(key);
                return;
            }
        };
        if self.unreadable.len() < LOGGED_RECORDS_MAX {
            let offset = offset.0;
            tracing::warn!(offset, reason, "the schema registry can't read a record of its topic");
        }
        self.unreadable.insert(key.to_vec(), offset);
    }
}

#[cfg(test)]
mod tests;
