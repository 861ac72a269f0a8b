//! Uses the journal of transactions where the disk has damaged the batches that it describes.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;

use record::Offset;

use super::context::RecoveryContext;
use super::file_listing::LogFileListing;
use super::quarantine;
use super::segment_verification::damage_in;
use crate::files;
use crate::producers::ProducerStates;
use crate::segment::Segment;
use crate::segment::batch_scan::DamagedBytes;
use crate::segment::header_scan::LocatedBatch;
use crate::transactions::JournalEntry;

/// The entries of a journal that a recovery has yet to apply to the producers.
#[derive(Default)]
pub(super) struct JournalReplay {
    /// The base offset of the segment; `None` without a journal.
    segment: Option<Offset>,
    entries: VecDeque<JournalEntry>,
}

impl JournalReplay {
    /// Reads the journal of the last segment, which begins at `base_offset`, and writes damaged markers again. Must be
    /// called before the segment is verified, which would take a damaged last marker for an interrupted write.
    pub(super) fn restore_markers(
        opening: RecoveryContext<'_>,
        listing: &LogFileListing,
        base_offset: Offset,
    ) -> io::Result<JournalReplay> {
        let read = || opening.disk().read(&files::path(opening.path, base_offset, files::TXN_JOURNAL)).ok();
        let Some(journal) = listing.journals.contains(&base_offset).then(read).flatten() else {
            return Ok(JournalReplay::default());
        };
        let segment = opening.segment(base_offset)?;
        extend_to_markers(opening, &segment, &journal)?;
        let (len, mut damage, mut entries) = (segment.file_len()?, None, VecDeque::new());
        for entry in JournalEntry::all_in(&journal).filter(|entry| positions(entry).end <= len) {
            if !is_in(&segment, &entry)? {
                let damage = match &mut damage {
                    Some(damage) => damage,
                    unknown => unknown.insert(damage_in(&segment, len, listing.has_gaps)?),
                };
                // An intact batch counts more: a version without journals may have changed the log.
                let Some(around) = damage_around(damage, &entry) else { continue };
                // A marker amid writes that a power failure has taken would make them look like damage.
                if around.bytes == positions(&entry) || entry.header.base_offset < opening.durable_below {
                    restore_marker(opening, &segment, &entry)?;
                }
            }
            if entries.back().is_none_or(|last: &JournalEntry| last.position < entry.position) {
                entries.push_back(entry);
            }
        }
        Ok(JournalReplay { segment: Some(base_offset), entries })
    }

    /// Drops the entries outside of `offsets`.
    pub(super) fn limit_to(&mut self, offsets: &Range<Offset>) {
        self.entries.retain(|entry| offsets.contains(&entry.header.base_offset));
    }

    /// Returns the offset of the next entry. The journal knows the end of each transaction that begins from there on.
    pub(super) fn first_offset(&self) -> Option<Offset> {
        self.entries.front().map(|entry| entry.header.base_offset)
    }

    /// Applies the entries up to `batch` to `producers`. Returns whether the caller must apply the batch itself.
    pub(super) fn advance(
        &mut self,
        producers: &mut ProducerStates,
        segment: &Segment,
        batch: &LocatedBatch,
    ) -> io::Result<bool> {
        if self.segment != Some(segment.base_offset) {
            return Ok(true);
        }
        while let Some(entry) = self.entries.pop_front_if(|entry| entry.position <= batch.position) {
            producers.replay_with(&entry.header, entry.marker);
            if entry.position == batch.position {
                return Ok(false);
            }
        }
        // Most headers were not verified. One that changes a transaction without an entry may be damaged.
        let (header, attributes) = (&batch.header, batch.header.attributes);
        let begins =
            attributes.is_transactional() && !producers.has_open_transaction(header.producer_id, header.producer_epoch);
        if begins || attributes.is_control() { batch.is_intact(segment) } else { Ok(true) }
    }

    /// Applies the entries behind the last batch to `producers`.
    pub(super) fn finish(self, producers: &mut ProducerStates) {
        self.entries.iter().for_each(|entry| producers.replay_with(&entry.header, entry.marker));
    }
}

/// Fills `segment` with zeros up to the end of the last marker in `journal` that no crash can have taken. What the
/// file has lost is then damage like any other.
fn extend_to_markers(opening: RecoveryContext<'_>, segment: &Segment, journal: &[u8]) -> io::Result<()> {
    let is_kept = |entry: &JournalEntry| entry.marker.is_some() && entry.header.base_offset < opening.durable_below;
    let Some(last) = JournalEntry::all_in(journal).filter(is_kept).last() else { return Ok(()) };
    let end = positions(&last).end;
    if end > segment.file_len()? && !opening.config.is_mirror {
        // Batches behind the marker may be gone, too.
        opening.note_lost_end(last.header.next_offset());
        segment.unshare()?;
        segment.log()?.write_all_at(&[0], u64::from(end) - 1)?;
    }
    Ok(())
}

fn positions(entry: &JournalEntry) -> Range<u32> {
    entry.position..entry.position.saturating_add(entry.header.total_len() as u32)
}

/// Returns whether the segment has the bytes that `entry` knows.
fn is_in(segment: &Segment, entry: &JournalEntry) -> io::Result<bool> {
    let expected = entry.marker_batch().unwrap_or_else(|| entry.header.encode().to_vec());
    let mut found = vec![0; expected.len()];
    segment.log()?.read_exact_at(&mut found, entry.position.into())?;
    Ok(found == expected)
}

fn damage_around<'d>(damage: &'d [DamagedBytes], entry: &JournalEntry) -> Option<&'d DamagedBytes> {
    let around = damage.get(damage.partition_point(|one| one.bytes.end < positions(entry).end))?;
    (around.bytes.start <= entry.position && around.offset <= entry.header.base_offset).then_some(around)
}

fn restore_marker(opening: RecoveryContext<'_>, segment: &Segment, entry: &JournalEntry) -> io::Result<()> {
    let Some(marker) = entry.marker_batch() else { return Ok(()) };
    segment.unshare()?;
    let log = segment.log()?;
    // The copy is only evidence, for which a full disk may have no space.
    let _ = quarantine::copy(opening, &log, segment.base_offset, positions(entry));
    log.write_all_at(&marker, entry.position.into())?;
    tracing::error!(log = %opening.path.display(), offset = entry.header.base_offset.0,
        "a transaction marker was damaged, and has been written again");
    // The marker may lie below the recovery point, and its journal is about to go.
    opening.dir.watch_sync(log.sync_data())
}
