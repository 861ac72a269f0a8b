//! Finds the records of some offsets in a log, with one record batch in memory at a time.

use std::iter::Peekable;

use record::{Batch, DecompressionLimits, Offset, Record, RecordError};
use replica_runtime::partition::Partition;
use storage::{ReadError, ReadOptions, Verification};

use super::request::DeadRange;

/// The content of a log at an offset.
pub(super) enum Found<'r> {
    Record(Record<'r>),
    /// Retention, DeleteRecords or compaction has removed the record.
    Deleted,
    /// The batch of the record is damaged, or has a record that is too large when decompressed.
    Unreadable,
}

/// Calls `take` for the offsets in `ranges` from `from` on, except for those of control batches, until it returns
/// `false`. Returns the offset that `take` has refused; `None` if it took all. Blocks.
///
/// # Errors
/// The disk has failed, or a repair is near. Other damage is no error, because no later attempt would do better.
pub(super) fn visit(
    partition: &Partition,
    ranges: &[DeadRange],
    from: Offset,
    mut take: impl FnMut(Offset, &DeadRange, Found<'_>) -> bool,
) -> Result<Option<Offset>, ReadError> {
    let offsets =
        ranges.iter().flat_map(|range| (range.first.max(from).0..=range.last.0).map(move |at| (Offset(at), range)));
    let mut offsets = offsets.peekable();
    let mut bytes = Vec::new();
    while let Some(&(offset, range)) = offsets.peek() {
        let absent = read_batch(partition, offset, &mut bytes)?;
        let batch = Batch::parse(&bytes).ok().filter(|batch| batch.header().last_offset() >= offset);
        let refused = match batch {
            Some(batch) => visit_batch(&batch, &mut offsets, &mut take),
            None => {
                offsets.next();
                (!take(offset, range, absent)).then_some(offset)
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
    let whole_log = ReadOptions::up_to(partition.reader().end());
    match partition.read(
        offset,
        ReadOptions { max_bytes: 1, verification: Verification::Untrusted, ..whole_log },
        false,
    ) {
        Ok(Some((slice, _))) => slice.read_into(bytes).map(|_| Found::Unreadable).map_err(ReadError::from),
        Ok(None) | Err(ReadError::OffsetOutOfRange { .. }) => Ok(Found::Deleted),
        Err(error) if partition.awaits_repair(&error) => Err(error),
        Err(ReadError::Corrupt { .. } | ReadError::ObjectLost(_)) => Ok(Found::Unreadable),
        Err(error) => Err(error),
    }
}

/// Calls `take` for the `offsets` up to the end of `batch`, like [`visit`].
fn visit_batch<'d>(
    batch: &Batch<'_>,
    offsets: &mut Peekable<impl Iterator<Item = (Offset, &'d DeadRange)>>,
    take: &mut impl FnMut(Offset, &DeadRange, Found<'_>) -> bool,
) -> Option<Offset> {
    let (header, mut is_read) = (batch.header(), false);
    if !header.attributes.is_control() && batch.crc_ok() {
        match visit_records(batch, offsets, take) {
            Ok(Some(refused)) => return Some(refused),
            visited => is_read = visited.is_ok(),
        }
    }
    while let Some((offset, range)) = offsets.next_if(|(offset, _)| *offset <= header.last_offset()) {
        let is_in_batch = offset >= header.base_offset;
        if is_in_batch && header.attributes.is_control() {
            continue;
        }
        let found = if is_in_batch && !is_read { Found::Unreadable } else { Found::Deleted };
        if !take(offset, range, found) {
            return Some(offset);
        }
    }
    None
}

/// Calls `take` for the `offsets` up to the last record of `batch`, like [`visit`].
fn visit_records<'d>(
    batch: &Batch<'_>,
    offsets: &mut Peekable<impl Iterator<Item = (Offset, &'d DeadRange)>>,
    take: &mut impl FnMut(Offset, &DeadRange, Found<'_>) -> bool,
) -> Result<Option<Offset>, RecordError> {
    let mut pieces = batch.record_pieces(DecompressionLimits::default().max_decompressed_bytes)?;
    while offsets.peek().is_some()
        && let Some(records) = pieces.next_piece()?
    {
        for record in records {
            let record = record?;
            while let Some((offset, range)) = offsets.next_if(|(offset, _)| *offset <= record.offset) {
                let found = if offset == record.offset { Found::Record(record) } else { Found::Deleted };
                if !take(offset, range, found) {
                    return Ok(Some(offset));
                }
            }
        }
    }
    Ok(None)
}
