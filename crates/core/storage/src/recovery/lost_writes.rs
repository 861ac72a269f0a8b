//! Ends a log at a gap: a power failure took a write and left later ones.
//!
//! Writes that were not synced reach the disk in any order. So a power failure may leave batches, even whole segments,
//! and take those in front of them. A log may lose its end to a power failure, but the rest must have no gap. So the
//! log ends where the first batch is missing. If the gap were treated as damage, readers could never pass it.
//!
//! Only writes that no checkpoint reports as synced are given up. Not even their bytes are removed: they go to
//! [`quarantine`], because a flipped bit in a batch of zeros looks the same. A hole counts as damage, not as a gap, if
//! one of these is true:
//!
//! - It lies below the recovery point, or no checkpoint has a recovery point, or it lies below the log start offset,
//!   where nobody reads.
//! - The last writer was not an Ottla process: the log cleaner of Apache Kafka shortens segments.
//! - The bytes are there but differ from those written.
//! - `flush.messages` is 1, so that every segment was synced before the next one began. Only the last segment can have
//!   a gap then. No write behind the gap was acknowledged, because a sync covers all writes before it.
//!
//! The copy of a leader's log may have legal gaps between its batches (see `log/append_as_follower.rs`). They can't be
//! confused with lost writes: no bytes are missing between the two batches in the file, and no legal gap above the
//! recovery point lies between two segments.
//!
//! All this is about segments that a power failure may have changed. If any other segment ends before the next one
//! begins, somebody removed a file or the log was compacted.
//! [`super::sealed_segments::trust`] tells these apart.

use std::io;
use std::ops::{Range, RangeInclusive};

use deletion::{Reason, delete_end};
use host::File;
use record::{BatchHeader, HEADER_LEN, Offset};

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::quarantine;
use super::segment_verification::VerifiedSegment;
use crate::segment::Segment;
use crate::segment::batch_scan::DamagedBytes;
use crate::segment::header_scan::is_plausible;

/// The offset below which a log was synced before a crash, and whether the crash may have taken later writes out of its
/// middle.
pub(super) struct CrashRecoveryAssumptions {
    /// The recovery point: the offset below which all records of the log were synced.
    pub(super) recovery_point: Offset,
    /// `true` if the crash may have taken writes to the log and left later ones.
    pub(super) may_have_gaps: bool,
    /// `true` if there was no crash, so that the checkpoints have the end of the log.
    pub(super) was_closed: bool,
}

/// The position at which a log has to end, because a power failure took the next batch and left later ones.
#[derive(Debug)]
pub(super) struct LostWriteGap {
    segment: Offset,
    position: u32,
}

/// Returns the first gap of a segment: the position at which a power failure took a batch and left later ones. The
/// segment was verified from the recovery point on. `next` is the base offset of the next segment, if there is one.
pub(super) fn find(
    opening: RecoveryContext<'_>,
    listing: &LogFileListing,
    crash: &CrashRecoveryAssumptions,
    verified: &VerifiedSegment,
    next: Option<Offset>,
) -> io::Result<Option<LostWriteGap>> {
    let segment = verified.segment.base_offset;
    let is_synced = next.is_some() && opening.config.syncs_before_roll();
    // A hole that an earlier recovery has listed as damage was there before this crash.
    if !crash.may_have_gaps || is_synced || listing.has_damage_file(segment) {
        return Ok(None);
    }
    let (extent, len) = (&verified.extent, verified.len);
    let is_given_up = |missing: Range<Offset>| missing.start >= crash.recovery_point && missing.end > opening.start;
    let log = &*verified.segment.log()?;
    // The lost batch may have followed a gap of its own.
    let from = |offset: Offset| offset..=if listing.has_gaps { Offset(i64::MAX) } else { offset };
    for DamagedBytes { bytes, offset } in &extent.damage {
        let missing = *offset..offset_after_damage(log, bytes.end, len)?.or(next).unwrap_or(Offset(i64::MAX));
        if is_given_up(missing) && is_lost(log, bytes.start, len, &from(*offset))? {
            return Ok(Some(LostWriteGap { segment, position: bytes.start }));
        }
    }
    let is_short = next.is_some_and(|next| extent.next_offset < next && is_given_up(extent.next_offset..next));
    let is_gap = is_short && ends_early(log, extent.end, len, &from(extent.next_offset))?;
    Ok(is_gap.then_some(LostWriteGap { segment, position: extent.end }))
}

/// Ends the log at `gap`, where a power failure took a batch and left later ones. Moves everything behind the gap to
/// the directory `quarantine`, the newest segment first, so that a crash on the way leaves the gap where it is.
pub(super) fn cut(opening: RecoveryContext<'_>, gap: &LostWriteGap) -> io::Result<()> {
    opening.dir.session().note_cut(opening.path);
    let segment = Segment::open(opening.files, gap.segment)?;
    segment.unshare()?;
    let (log, len) = (segment.log()?, segment.file_len()?);
    // The bytes are durable in the quarantine before they leave the log.
    quarantine::copy(opening, &log, gap.segment, gap.position..len)?;
    let (mut segments, mut bytes) = (0, u64::from(len - gap.position));
    // The newest segment goes first, so that a crash leaves the gap, and the next start continues here.
    for behind in LogFileListing::read(opening)?.logs.iter().rev().take_while(|base| **base > gap.segment) {
        bytes += quarantine::take(opening, *behind)?;
        segments += 1;
    }
    // Last, because this removes the evidence of the gap. Later segments would then look like those behind a legal one.
    delete_end(&log, opening.path, u64::from(gap.position), &Reason::Unfinished)?;
    log.sync_data()?;
    tracing::warn!(log = %opening.path.display(), segment = gap.segment.0, position = gap.position, segments, bytes,
        "a power failure took a write and left later ones, none of which is known to be synced; the log now ends \
         at the gap, and the bytes behind it are in quarantine/: read them with `ottla log dump`, and produce the \
         records again that are needed");
    Ok(())
}

/// Returns the base offset of the batch at `position`, where damaged bytes end. Returns `None` at the end of the
/// segment.
fn offset_after_damage(log: &File, position: u32, len: u32) -> io::Result<Option<Offset>> {
    if len - position < HEADER_LEN as u32 {
        return Ok(None);
    }
    let mut bytes = [0; HEADER_LEN];
    log.read_exact_at(&mut bytes, u64::from(position))?;
    Ok(Some(BatchHeader::decode(&bytes).base_offset))
}

/// Returns whether the bytes after the last valid batch of a segment look like a write that only partly reached the
/// disk. The batch that should begin at `position` has its base offset in `offsets`. Either nothing is there, or
/// [`is_lost`] applies, or the file ends within a batch at a sector boundary, or the batch ends in zeros.
fn ends_early(log: &File, position: u32, len: u32, offsets: &RangeInclusive<Offset>) -> io::Result<bool> {
    if is_lost(log, position, len, offsets)? {
        return Ok(true);
    }
    let left = (len - position) as usize;
    if left < HEADER_LEN {
        return Ok(is_sectors(len));
    }
    let Some(header) = header_of(log, position, offsets)? else { return Ok(false) };
    let is_torn = header.total_len() > left && is_sectors(len);
    Ok(is_torn || ends_in_zeros(log, position, len)?)
}

/// Returns whether the batch that should begin at `position`, with a base offset in `offsets`, never reached the disk
/// completely: its first bytes or one of its sectors are zeros.
fn is_lost(log: &File, position: u32, len: u32, offsets: &RangeInclusive<Offset>) -> io::Result<bool> {
    if is_unwritten(log, position, len, *offsets.start())? {
        return Ok(true);
    }
    // A disk writes each sector whole or not at all, so a lost write leaves sectors of zeros.
    let sector = (u64::from(position) / SECTOR_BYTES + 1) * SECTOR_BYTES;
    let in_sector = sector - u64::from(position);
    if in_sector < HEADER_LEN as u64 && sector < u64::from(len) && begins_in(log, position, in_sector, offsets)? {
        let end = (sector + SECTOR_BYTES).min(u64::from(len));
        if has_zero_piece(log, sector, end, end - sector)? {
            return Ok(true);
        }
    }
    if ((len - position) as usize) < HEADER_LEN {
        return Ok(false);
    }
    let Some(header) = header_of(log, position, offsets)? else { return Ok(false) };
    // The last sector may continue after the batch. If it is zeros, what followed was lost as well.
    let end = u64::from(position) + header.total_len() as u64;
    let end = end.next_multiple_of(SECTOR_BYTES).min(u64::from(len) / SECTOR_BYTES * SECTOR_BYTES);
    has_zero_piece(log, sector, end, SECTOR_BYTES)
}

/// Returns whether nothing was written from `position` on. Then a header of zeros is there, and zeros follow it to the
/// end of its sector or to the next batch. If something else follows in the sector, the batch was there, and damage has
/// zeroed a part of it.
fn is_unwritten(log: &File, position: u32, len: u32, min_offset: Offset) -> io::Result<bool> {
    if !is_zeros(log, position, len)? {
        return Ok(false);
    }
    let sector_end = (u64::from(position) / SECTOR_BYTES + 1) * SECTOR_BYTES;
    let mut sector = [0; SECTOR_BYTES as usize];
    let sector = &mut sector[..(sector_end.min(u64::from(len)) - u64::from(position)) as usize];
    log.read_exact_at(sector, u64::from(position))?;
    let Some(zeros) = sector.iter().position(|byte| *byte != 0) else { return Ok(true) };
    // The base offset of the next batch may begin with zeros, too.
    for at in (zeros.saturating_sub(OFFSET_BYTES)..=zeros).map(|at| position + at as u32) {
        if (len - at) as usize >= HEADER_LEN && header_of(log, at, &(min_offset..=Offset(i64::MAX)))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The number of bytes of a batch's base offset, with which the batch begins.
const OFFSET_BYTES: usize = 8;

/// Returns the header at `position` if it is that of a batch whose base offset is in `offsets`, otherwise `None`.
fn header_of(log: &File, position: u32, offsets: &RangeInclusive<Offset>) -> io::Result<Option<BatchHeader>> {
    let mut bytes = [0; HEADER_LEN];
    log.read_exact_at(&mut bytes, u64::from(position))?;
    let header = BatchHeader::decode(&bytes);
    Ok(Some(header).filter(|header| is_plausible(header, *offsets.start()) && offsets.contains(&header.base_offset)))
}

/// Returns whether the bytes at `position` are the start of a batch with a base offset in `offsets`. Compares the 8
/// bytes of the offset, or only the first `len` of them.
fn begins_in(log: &File, position: u32, len: u64, offsets: &RangeInclusive<Offset>) -> io::Result<bool> {
    let (low, high) = (offsets.start().0.to_be_bytes(), offsets.end().0.to_be_bytes());
    let mut found = [0; 8];
    let len = found.len().min(len as usize);
    log.read_exact_at(&mut found[..len], u64::from(position))?;
    Ok((&low[..len]..=&high[..len]).contains(&&found[..len]))
}

/// Returns whether a piece of `piece_len` bytes between `start` and `end` is all zeros. The distance must be a multiple
/// of `piece_len`.
fn has_zero_piece(log: &File, start: u64, end: u64, piece_len: u64) -> io::Result<bool> {
    let mut buffer = vec![0; READ_BYTES as usize];
    let mut at = start;
    while at < end {
        let read = &mut buffer[..(end - at).min(READ_BYTES) as usize];
        log.read_exact_at(read, at)?;
        if read.chunks(piece_len as usize).any(|piece| piece.iter().all(|byte| *byte == 0)) {
            return Ok(true);
        }
        at += read.len() as u64;
    }
    Ok(false)
}

/// Returns whether the bytes at `position`, as many as a header has or the file still holds, are zeros. No batch begins
/// that way.
fn is_zeros(log: &File, position: u32, len: u32) -> io::Result<bool> {
    let mut bytes = [0; HEADER_LEN];
    let bytes = &mut bytes[..HEADER_LEN.min((len - position) as usize)];
    log.read_exact_at(bytes, u64::from(position))?;
    Ok(bytes.iter().all(|byte| *byte == 0))
}

/// Returns whether the last sector of the file, or everything after the header at `position` if that is less, is zeros.
/// No batch ends that way.
fn ends_in_zeros(log: &File, position: u32, len: u32) -> io::Result<bool> {
    let mut last = [0; SECTOR_BYTES as usize];
    let last = &mut last[..u64::from(len - position - HEADER_LEN as u32).min(SECTOR_BYTES) as usize];
    log.read_exact_at(last, u64::from(len) - last.len() as u64)?;
    Ok(last.iter().all(|byte| *byte == 0))
}

fn is_sectors(len: u32) -> bool {
    u64::from(len).is_multiple_of(SECTOR_BYTES)
}

/// The number of bytes that a disk writes as a whole or not at all. Pages are multiples of it.
pub(super) const SECTOR_BYTES: u64 = 512;
/// The number of bytes that are read at a time to look for zeros, a multiple of [`SECTOR_BYTES`].
const READ_BYTES: u64 = 1 << 16;
