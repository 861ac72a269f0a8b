//! Finds the records of some offsets in a log, with one record batch in memory at a time.

use std::iter::Peekable;

use partitions::partition::Partition;
use record::{Batch, DecompressionLimits, Offset, Record};
use storage::{ReadError, ReadOptions};

use super::request::DeadRange;

/// The content of a log at an offset.
pub(super) enum Found<'r> {
    /// The record, which the caller wants.
    Record(Record<'r>),
    /// The content was not read, because the caller doesn't want it.
    Unread,
    /// Retention, DeleteRecords or compaction has removed the record.
    Deleted,
    /// The batch of the record is damaged, or too large when decompressed.
    Unreadable,
}

/// Calls `take` for the offsets in `ranges` from `from` on, except for those of control batches, until it returns
/// `false`. Returns the offset that `take` has refused; `None` if it took all. Blocks.
///
/// # Errors
/// The disk has failed. Damage is no error, because no later attempt would do better.
pub(super) fn visit(
    partition: &Partition,
    ranges: &[DeadRange],
    from: Offset,
    wants_records: bool,
    mut take: impl FnMut(Offset, &DeadRange, Found<'_>) -> bool,
) -> Result<Option<Offset>, ReadError> {
    let offsets =
        ranges.iter().flat_map(|range| (range.first.max(from).0..=range.last.0).map(move |at| (Offset(at), range)));
    let mut offsets = offsets.peekable();
    let (mut bytes, mut scratch) = (Vec::new(), Vec::new());
    while let Some(&(offset, range)) = offsets.peek() {
        let absent = read_batch(partition, offset, &mut bytes)?;
        let batch = Batch::parse(&bytes).ok().filter(|batch| batch.header().last_offset() >= offset);
        let refused = match batch {
            Some(batch) => visit_batch(&batch, &mut offsets, wants_records.then_some(&mut scratch), &mut take),
            None => {
                offsets.next();
                (!take(offset, range, if wants_records { absent } else { Found::Unread })).then_some(offset)
            }
        };
        if refused.is_some() {
            return Ok(refused);
        }
    }
    Ok(None)
}

/// Replaces `bytes` by the batch that has `offset`, or by the next one. Returns what the log has at the offset if
/// `bytes` is no batch afterwards.
fn read_batch(partition: &Partition, offset: Offset, bytes: &mut Vec<u8>) -> Result<Found<'static>, ReadError> {
    bytes.clear();
    let reader = partition.reader();
    match reader.read(offset, ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.end()) }) {
        Ok(Some(slice)) => slice.read_into(bytes).map(|_| Found::Unreadable).map_err(ReadError::from),
        Ok(None) | Err(ReadError::OffsetOutOfRange { .. }) => Ok(Found::Deleted),
        Err(ReadError::Corrupt { .. }) => Ok(Found::Unreadable),
        Err(error) => Err(error),
    }
}

/// Calls `take` for the `offsets` up to the end of `batch`, like [`visit`]. Reads records only with a `scratch` buffer.
fn visit_batch<'d>(
    batch: &Batch<'_>,
    offsets: &mut Peekable<impl Iterator<Item = (Offset, &'d DeadRange)>>,
    scratch: Option<&mut Vec<u8>>,
    take: &mut impl FnMut(Offset, &DeadRange, Found<'_>) -> bool,
) -> Option<Offset> {
    let (header, wants_records) = (batch.header(), scratch.is_some());
    let records =
        scratch.filter(|_| batch.crc_ok()).map(|scratch| batch.records(&DecompressionLimits::any_ratio(), scratch));
    let mut records = records.and_then(Result::ok).map(Iterator::peekable);
    while let Some((offset, range)) = offsets.next_if(|(offset, _)| *offset <= header.last_offset()) {
        let found = match &mut records {
            _ if header.attributes.is_control() && offset >= header.base_offset => continue,
            _ if !wants_records => Found::Unread,
            _ if offset < header.base_offset => Found::Deleted,
            None => Found::Unreadable,
            Some(records) => {
                while records.next_if(|record| record.as_ref().is_ok_and(|record| record.offset < offset)).is_some() {}
                match records.peek() {
                    Some(Ok(record)) if record.offset == offset => Found::Record(*record),
                    Some(Err(_)) => Found::Unreadable,
                    _ => Found::Deleted,
                }
            }
        };
        if !take(offset, range, found) {
            return Some(offset);
        }
    }
    None
}
