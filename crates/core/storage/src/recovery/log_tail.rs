//! Tells an interrupted write from damage in the bytes behind the last valid batch of a log.
//!
//! The death of a process leaves the beginning of a batch. A power failure also leaves zeros, or any bytes on some
//! filesystems, but only above the recovery point. All other bytes may have been acknowledged records. Their offsets
//! must not be assigned again, so they stay in the log if their headers or a checkpoint tell where they end.

use std::io;

use host::File;
use record::{Batch, BatchHeader, HEADER_LEN, MAGIC, Offset};

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::lost_writes::SECTOR_BYTES;
use super::segment_verification::VerifiedSegment;
use crate::producers::snapshot;
use crate::segment::header_scan::is_plausible;

/// The largest damaged batch that is read into memory to find its offsets.
const BATCH_BYTES_MAX: u32 = 128 << 20;

/// The meaning of the bytes behind the last valid batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogTail {
    /// No bytes, or the beginning of a batch, or the zeros of a power failure.
    Unfinished,
    /// Damaged batches, with the offsets below `end`. Unless that `is_exact`, it comes from a checkpoint, which may
    /// be older than the last of them.
    Damaged { end: Offset, is_exact: bool },
    /// Bytes that look like writes of which a power failure has taken parts.
    Torn,
    /// Bytes that are probably damaged batches, with unknown offsets or after a power failure; also a mirror's damage.
    Unexplained,
}

/// Examines the end of `verified`, the last segment of a log.
pub(super) fn examine(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    verified: &VerifiedSegment,
) -> io::Result<LogTail> {
    let (log, valid_end, limit) =
        (verified.segment.log()?, verified.extent.next_offset, verified.segment.offset_limit());
    let (position, len, has_gaps) = (verified.extent.end, verified.len, listing.has_gaps);
    let mut tail = TailReader { log: &log, position, len, offset: valid_end, limit, has_gaps };
    let may_be_torn = |offset| offset >= opening.durable_below.max(opening.written_below);
    while !may_be_torn(tail.offset) && tail.pass_batch()? {}
    let whole = tail.whole_batch()?.filter(|(bytes, _)| !has_unwritten_part(bytes, tail.position));
    let is_cut_short = whole.is_none() && tail.is_cut_short()?;
    let snapshot = listing.snapshots.iter().copied().rfind(|offset| *offset <= opening.durable_below);
    let snapshot = snapshot.filter(|offset| *offset > tail.offset);
    let noted = match snapshot {
        _ if !is_cut_short => [snapshot, Some(opening.written_below)],
        // A missing marker would give its transaction the result of the next one, unless the snapshot still counts.
        Some(offset) if has_transactions(opening, offset)? => [snapshot, None],
        _ => [None, None],
    };
    Ok(match noted.into_iter().flatten().filter(|end| *end <= limit).fold(tail.offset, Offset::max) {
        end if end > valid_end && opening.config.is_mirror => LogTail::Unexplained,
        end if end > valid_end => LogTail::Damaged { end, is_exact: is_cut_short && end == tail.offset },
        _ if is_cut_short => LogTail::Unfinished,
        end if whole.is_some() || !may_be_torn(end) => LogTail::Unexplained,
        _ if tail.has_only_zeros()? => LogTail::Unfinished,
        _ => LogTail::Torn,
    })
}

fn has_transactions(opening: RecoveryContext<'_>, snapshot: Offset) -> io::Result<bool> {
    Ok(snapshot::load(opening.disk(), opening.path, snapshot)?.is_some_and(|one| one.producers.had_transactions()))
}

/// A place behind the last valid batch of a segment with `len` bytes, at which a batch should begin.
struct TailReader<'a> {
    log: &'a File,
    position: u32,
    len: u32,
    /// The offset that this batch should have; its lowest one if the log `has_gaps`.
    offset: Offset,
    /// The first offset that the segment can't have.
    limit: Offset,
    has_gaps: bool,
}

impl TailReader<'_> {
    /// Moves behind the next batch if it was written completely and its header tells its offsets. Returns whether so.
    fn pass_batch(&mut self) -> io::Result<bool> {
        let Some((header, (bytes, offsets))) = self.header()?.zip(self.whole_batch()?) else { return Ok(false) };
        let end = if self.is_in_place(&header) { header.base_offset } else { self.offset } + offsets;
        if offsets <= 0 || end > self.limit {
            return Ok(false);
        }
        (self.position, self.offset) = (self.position + bytes.len() as u32, end);
        Ok(true)
    }

    /// Returns the bytes of the next batch if it is whole, and the number of its offsets. If the damage has hit
    /// one of the fields that tell them, the checksum confirms the true value.
    fn whole_batch(&self) -> io::Result<Option<(Vec<u8>, i64)>> {
        let Some(header) = self.header()? else { return Ok(None) };
        let (left, is_in_place) = (self.len - self.position, self.is_in_place(&header));
        let fits = |len: &usize| (HEADER_LEN..=left.min(BATCH_BYTES_MAX) as usize).contains(len);
        let (own_len, offsets) = (Some(header.total_len()).filter(fits), i64::from(header.last_offset_delta) + 1);
        for len in own_len.into_iter().chain(Some(left as usize).filter(|left| is_in_place && fits(left))) {
            let bytes = self.read(self.position, len)?;
            if let Some(offsets) = confirmed_offsets(header, bytes.clone()) {
                return Ok(Some((bytes, offsets)));
            }
        }
        let own_len = own_len.filter(|_| is_in_place && offsets == i64::from(header.record_count));
        own_len.map(|len| Ok((self.read(self.position, len)?, offsets))).transpose()
    }

    /// Returns whether the file ends here, or within the batch that begins here.
    fn is_cut_short(&self) -> io::Result<bool> {
        Ok(self.header()?.is_none_or(|header| {
            let is_longer = header.total_len() > (self.len - self.position) as usize;
            is_longer && is_plausible(&header, self.offset) && self.is_in_place(&header)
        }))
    }

    fn is_in_place(&self, header: &BatchHeader) -> bool {
        header.base_offset == self.offset || self.has_gaps && (self.offset..self.limit).contains(&header.base_offset)
    }

    fn has_only_zeros(&self) -> io::Result<bool> {
        const PIECE_BYTES: usize = 1 << 16;
        for position in (self.position..self.len).step_by(PIECE_BYTES) {
            if !is_zeros(&self.read(position, PIECE_BYTES)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn header(&self) -> io::Result<Option<BatchHeader>> {
        Ok(self.read(self.position, HEADER_LEN)?.first_chunk().map(BatchHeader::decode))
    }

    /// Returns `len` bytes from `position` on, or fewer at the end of the segment.
    fn read(&self, position: u32, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; len.min((self.len - position) as usize)];
        if !bytes.is_empty() {
            self.log.read_exact_at(&mut bytes, position.into())?;
        }
        Ok(bytes)
    }
}

/// Returns the number of offsets in the batch `bytes` if its checksum is right, perhaps after a correction of its last
/// offset or its number of records.
fn confirmed_offsets(header: BatchHeader, mut bytes: Vec<u8>) -> Option<i64> {
    // The length counts the bytes behind the base offset and itself.
    let header = BatchHeader { base_offset: Offset(0), batch_length: bytes.len() as i32 - 12, magic: MAGIC, ..header };
    let candidates = [
        header,
        BatchHeader { last_offset_delta: header.record_count.wrapping_sub(1), ..header },
        BatchHeader { record_count: header.last_offset_delta.wrapping_add(1), ..header },
    ];
    let confirmed = candidates.into_iter().find(|candidate| {
        bytes[..HEADER_LEN].copy_from_slice(&candidate.encode());
        Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok())
    });
    confirmed.map(|header| i64::from(header.last_offset_delta) + 1)
}

/// Returns whether the batch `bytes`, at `position` in its file, has zeros where a power failure leaves them: in all
/// of a sector, or at its end. One zero is the usual end of a record.
fn has_unwritten_part(bytes: &[u8], position: u32) -> bool {
    let in_first = (SECTOR_BYTES - u64::from(position) % SECTOR_BYTES) as usize;
    let (first, rest) = bytes.split_at(in_first.min(bytes.len()));
    bytes.ends_with(&[0, 0]) || is_zeros(first) || rest.chunks(SECTOR_BYTES as usize).any(is_zeros)
}

fn is_zeros(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}
