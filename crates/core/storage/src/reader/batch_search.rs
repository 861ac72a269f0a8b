//! Finds the batches that a read by offset gets, with the offset index and the batch headers.

use std::io;
use std::sync::Arc;

use host::FileSlice;
use record::Offset;

use super::read_options::ReadOptions;
use super::verification::Verifier;
use crate::log_position::LogPosition;
use crate::read_error::{BatchHeaderScanError, ReadError};
use crate::segment::Segment;
use crate::segment::header_scan::{BatchHeaderScan, LocatedBatch};

/// The batches for a read, before their verification.
pub(super) struct FoundBatches<'s> {
    pub(super) segment: &'s Segment,
    /// The position of the first batch in the log.
    pub(super) start: LogPosition,
    slice: FileSlice,
    first: LocatedBatch,
    /// The position at which the search has begun to read headers. The offset of the batch there is right.
    confirmed: u32,
    /// `true` if the first batch begins above the wanted offset.
    follows_gap: bool,
    verifier: Verifier<'s>,
}

impl FoundBatches<'_> {
    /// Returns the position in the segment at which the found bytes end.
    pub(super) fn end(&self) -> u32 {
        self.start.position + self.slice.len
    }

    /// Returns the found bytes up to the position `end`, as far as they are intact, and where they begin in the log.
    ///
    /// # Errors
    /// [`ReadError::Corrupt`] if the first batch is damaged, and those of [`Verifier::intact_end`].
    #[inline]
    pub(super) fn verified(mut self, end: u32) -> Result<(LogPosition, FileSlice), ReadError> {
        // A batch whose offset the disk has lowered looks like a gap. So the batches before a gap must be intact too.
        let start = if self.follows_gap { self.confirmed } else { self.first.position };
        let intact_end = self.verifier.intact_end(self.confirmed, start..end.min(self.end()))?;
        // The slice has less than the first batch only if a damaged length reaches into known damage.
        if intact_end < self.first.end() {
            return Err(self.segment.corrupt(intact_end));
        }
        Ok((self.start, FileSlice { len: intact_end - self.first.position, ..self.slice }))
    }
}

/// Returns the batches that a read from `from` with `options` gets, in the first of `segments` that has a batch at or
/// after `from`. They are the last segments of a log that ends at `log_end`.
#[inline]
pub(super) fn search<'s>(
    segments: &'s [Arc<Segment>],
    from: Offset,
    log_end: LogPosition,
    options: &ReadOptions,
) -> Result<Option<FoundBatches<'s>>, ReadError> {
    for (index, segment) in segments.iter().enumerate() {
        let end = readable_bytes(&segments[index..], options)?;
        let mut verifier = Verifier::new(&segments[index..], log_end, options.verification, options.mode);
        let file_len = segment.sealed_file_len(options.mode).map_err(|error| segment.read_error(error));
        match file_len.and_then(|len| Ok((find(segment, from, end, options, &mut verifier)?, len))) {
            Ok((Some((confirmed, first)), file_len)) => {
                let slice =
                    slice(segment, &first, end, file_len, options).map_err(|error| segment.read_error(error))?;
                let (start, follows_gap) = (position_at(segment, &first, from), first.header.base_offset > from);
                return Ok(slice.map(|slice| FoundBatches {
                    segment,
                    start,
                    slice,
                    first,
                    confirmed,
                    follows_gap,
                    verifier,
                }));
            }
            Ok((None, _)) => {}
            Err(error) if error.is_missing_file() && segment.sealed_size().is_some() => segment.look_for_file(),
            // The scrubber seals an active segment whose file is gone, and then repairs it.
            Err(error) if error.is_missing_file() => return Err(segment.corrupt(0)),
            Err(error) => return Err(error),
        }
        segment.check_passable(options.purpose)?;
    }
    Ok(None)
}

/// Returns the number of bytes in the first of `segments` that lie before `options.upper`.
#[inline]
fn readable_bytes(segments: &[Arc<Segment>], ReadOptions { upper, mode, .. }: &ReadOptions) -> Result<u32, ReadError> {
    let (segment, end) = (&segments[0], segments[0].bytes_before(*upper));
    if !segment.is_compacted() || end == 0 || segments.get(1).is_none_or(|next| next.base_offset <= upper.offset) {
        return Ok(end);
    }
    // A salvage also moves batches that are not committed or stable, so only the offset still holds.
    let scan = segment.scan_for(upper.offset, end, *mode).map_err(BatchHeaderScanError::Io);
    let batch = scan.and_then(|scan| scan.find_to_read(upper.offset)).map_err(|error| segment.scan_error(error))?;
    Ok(batch.map_or(end, |batch| batch.position))
}

/// Returns the position of `batch`, which was found by a search for `offset`. If there are no records between the two,
/// the position has `offset`.
pub(super) fn position_at(segment: &Segment, batch: &LocatedBatch, offset: Offset) -> LogPosition {
    let offset = offset.min(batch.header.base_offset);
    LogPosition { offset, segment: segment.base_offset, position: batch.position }
}

/// Returns the batch that holds `from`, or the next one if compaction removed that batch. Returns it together with the
/// position of a batch before it whose offset is right. Returns `None` if all batches up to `end` lie below `from`.
///
/// # Errors
/// [`ReadError::Corrupt`] if damage has taken the batch.
fn find(
    segment: &Segment,
    from: Offset,
    end: u32,
    options: &ReadOptions,
    verifier: &mut Verifier<'_>,
) -> Result<Option<(u32, LocatedBatch)>, ReadError> {
    let scan = scan_near(segment, from, end, options, verifier).map_err(|error| segment.read_error(error))?;
    let scanned_from = scan.position();
    let first = scan.find_to_read(from).map_err(|error| segment.scan_error(error))?;
    let passed_to = first.map_or(end, |first| first.position);
    let passed_damage = segment.damage().iter().rfind(|damage| damage.end() <= passed_to);
    let confirmed = passed_damage.map_or(0, |damage| damage.end()).max(scanned_from).min(passed_to);
    match (first, segment.damage().last()) {
        // The offset lay in the damaged bytes. The next batch would hide from the consumer that records are lost.
        (Some(first), _) if first.after_damage && first.header.base_offset > from => Err(segment.corrupt(passed_to)),
        (Some(first), _) => Ok(Some((confirmed, first))),
        (None, Some(damage)) if damage.end() == end => Err(segment.corrupt(damage.position)),
        (None, _) => match verifier.intact_end(confirmed, confirmed..end)? {
            intact_end if intact_end < end => Err(segment.corrupt(intact_end)),
            _ => Ok(None),
        },
    }
}

/// Returns an iterator over the segment's batches that begins at or before the one with `from`: at the hint of
/// `options` if a batch with its offset is still there, and otherwise where the index says.
fn scan_near<'s>(
    segment: &'s Segment,
    from: Offset,
    end: u32,
    options: &ReadOptions,
    verifier: &mut Verifier<'_>,
) -> io::Result<BatchHeaderScan<'s>> {
    let mut prepare = |position| verifier.prepare(position, options.max_bytes);
    // A compaction has moved the batches, so a position from before means nothing.
    let fits = |hint: &LogPosition| {
        !segment.is_compacted() && hint.segment == segment.base_offset && hint.offset <= from && hint.position < end
    };
    if let Some(hint) = options.hint.filter(fits) {
        prepare(hint.position)?;
        let mut scan = segment.scan_with(hint.position, end, options.mode);
        // The search without a hint meets an error again.
        if scan.next().is_ok_and(|batch| batch.is_some_and(|batch| batch.header.base_offset == hint.offset)) {
            return Ok(scan.again_from(hint.position));
        }
    }
    segment.scan_for_after(from, end, options.mode, prepare)
}

/// Returns the bytes from the batch `first` up to the position `end` that fit into the limits of `options`. The file
/// has `file_len` bytes, if that is known.
fn slice(
    segment: &Segment,
    first: &LocatedBatch,
    end: u32,
    file_len: Option<u32>,
    options: &ReadOptions,
) -> io::Result<Option<FileSlice>> {
    let first_len = first.header.total_len() as u32;
    let max_bytes = match options.max_bytes {
        // A consumer must get past a batch that is larger than its limit (KIP-74).
        small if small < first_len && options.at_least_one_batch => first_len,
        small if small < first_len => return Ok(None),
        enough => enough,
    };
    let damaged_from = segment.damage().iter().map(|damage| damage.position).find(|at| *at > first.position);
    let end = damaged_from.map_or(end, |at| end.min(at));
    let len = max_bytes.min(end - first.position);
    // Once the response has begun, a short file can only end the connection, and nobody learns its name.
    if file_len.is_some_and(|file_len| file_len < first.position + len) {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(Some(FileSlice { file: segment.log()?, position: u64::from(first.position), len }))
}
