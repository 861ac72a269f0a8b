//! Finds the parts of a segment that belong to no valid batch.

use std::io;
use std::ops::Range;

use host::DirectFile;
use record::{BatchHeader, LeaderEpoch, Offset};

use crate::compaction::IoThrottle;
use crate::files::bad_sectors::BadSectorReader;
use crate::files::segment_byte_source::ReadAt;
use crate::leader_epochs::LeaderEpochs;
use crate::segment::batch_scan::find_batches;
use crate::segment::{MissingBatches, Segment};

/// The place of the records that a segment has lost between two intact batches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hole {
    /// The positions of the damaged bytes in the segment's file of batches.
    pub(crate) positions: Range<u32>,
    /// The offsets that the records had.
    pub(crate) offsets: Range<Offset>,
}

impl Hole {
    /// Returns all records of a sealed `segment`, whose next one begins at the offset `end`.
    fn all_of(segment: &Segment, end: Offset) -> Hole {
        Hole { positions: 0..segment.sealed_size().unwrap_or_default(), offsets: segment.base_offset..end }
    }
}

/// The damaged parts of a segment, in ascending order.
#[derive(Debug)]
pub(super) struct SegmentDamageReport {
    /// The records that the disk has lost.
    pub(super) on_disk: Vec<Hole>,
    /// The records among them that the page cache doesn't have either.
    pub(super) holes: Vec<Hole>,
    /// The base offset of the only batch whose leader epoch contradicts the log's. No checksum covers it, and followers
    /// refuse it. Several such batches would speak against the log's epochs instead.
    pub(super) wrong_epoch: Option<Offset>,
}

impl SegmentDamageReport {
    /// Reads all of a sealed segment, whose next one begins at the offset `end`. `file` is its file of batches, unless
    /// that was removed.
    pub(super) fn of(
        segment: &Segment,
        end: Offset,
        file: Option<&DirectFile>,
        may_have_gaps: bool,
        epochs: &LeaderEpochs,
        pace: IoThrottle<'_>,
    ) -> io::Result<SegmentDamageReport> {
        let whole = Hole::all_of(segment, end);
        let (mut wrong_epoch, mut wrong_count) = (None, 0_u32);
        let check_epoch = |header: &BatchHeader| {
            let both = [header.partition_leader_epoch, epochs.at(header.base_offset)];
            if both[0] != both[1] && !both.contains(&LeaderEpoch::NONE) {
                (wrong_epoch, wrong_count) = (Some(header.base_offset), wrong_count + 1);
            }
        };
        // The disk is read first, because the page cache may hide that the disk has lost something.
        let on_disk = match file {
            Some(file) => {
                let disk = BadSectorReader { read: &|buffer, position| file.read_exact_at(buffer, position), pace };
                lost_in(segment, &whole, may_have_gaps, (&disk, whole.positions.end), check_epoch)?
            }
            None => vec![whole],
        };
        let mut holes = not_cached(segment, &on_disk, may_have_gaps, pace)?;
        // A file of the wrong size that has lost nothing visible is another version, of which no batch counts.
        if holes.is_empty() && segment.missing() == Some(MissingBatches::AtEnd) {
            holes.push(Hole::all_of(segment, end));
        }
        Ok(SegmentDamageReport { on_disk, holes, wrong_epoch: wrong_epoch.filter(|_| wrong_count == 1) })
    }
}

/// Returns the records in `parts` that the page cache lacks, too. Only those must come from another replica.
fn not_cached(segment: &Segment, parts: &[Hole], may_have_gaps: bool, pace: IoThrottle<'_>) -> io::Result<Vec<Hole>> {
    let mut lost = Vec::new();
    for part in parts {
        let file = match segment.log() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(parts.to_vec()),
            file => file?,
        };
        let cached = BadSectorReader { read: &|buffer, position| file.read_exact_at(buffer, position), pace };
        // A read beyond the end of a shortened file fails as a whole, which would hide its last intact batches.
        let len = file.len()?.min(part.positions.end.into()) as u32;
        lost.extend(lost_in(segment, part, may_have_gaps, (&cached, len), |_| ())?);
    }
    Ok(lost)
}

/// Returns the records that are lost in `part` of a segment, according to the first `len` of its `bytes`. Before and
/// behind the part are valid batches. Calls `see` with each valid batch.
fn lost_in(
    segment: &Segment,
    part: &Hole,
    may_have_gaps: bool,
    (bytes, len): (&dyn ReadAt, u32),
    mut see: impl FnMut(&BatchHeader),
) -> io::Result<Vec<Hole>> {
    // Where recovery has found that batches are missing, no byte is damaged.
    let is_marked = |position| segment.losses().any(|damage| damage.position == position);
    // The position and the offset at which the next batch should begin.
    let mut expected = (part.positions.start, part.offsets.start);
    let mut lost = Vec::new();
    let mut pass = |begin: (u32, Offset), end: (u32, Offset)| {
        if begin.0 > expected.0 || begin.1 > expected.1 && is_marked(begin.0) {
            lost.push(Hole { positions: expected.0..begin.0, offsets: expected.1..begin.1 });
        }
        expected = end;
    };
    let end = (part.positions.end, part.offsets.end);
    find_batches(bytes, part.positions.start, len, part.offsets.clone(), may_have_gaps, |header, position| {
        see(header);
        pass((position, header.base_offset), (position + header.total_len() as u32, header.next_offset()));
    })?;
    pass(end, end);
    Ok(lost)
}
