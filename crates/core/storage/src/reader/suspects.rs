//! The segments in which readers have met damage, for the scrubber and for the readers that wait for it.

use std::task::Waker;

use record::Offset;

use super::LogReader;
use crate::read_error::ReadError;
use crate::segment::Segment;
use crate::segment::suspicion::Suspicion;

impl LogReader {
    /// Has `scrubber` woken whenever a segment becomes suspect. Only the first call counts.
    pub fn wake_on_damage(&self, scrubber: Waker) {
        self.segment_list().all()[0].files().set_scrubber(scrubber);
    }

    /// Notes that the caller has met damage in the segment with `offset`. The methods of the reader do so themselves.
    pub fn suspect(&self, offset: Offset) {
        self.with_segment(offset, Segment::suspect);
    }

    /// Returns the base offsets of the segments in which readers have met damage that the scrubber may repair.
    pub fn suspects(&self) -> Vec<Offset> {
        let list = self.shared.segments.load();
        let open = list.all().iter().filter(|segment| *segment.suspicion.lock() == Suspicion::Open);
        open.map(|segment| segment.base_offset).collect()
    }

    /// Notes that the scrubber does not repair the segment with `offset` for now, so that nobody waits for it.
    pub fn note_unrepaired(&self, offset: Offset) {
        self.with_segment(offset, |segment| *segment.suspicion.lock() = Suspicion::Unrepaired);
    }

    /// Returns whether [`LogReader::note_unrepaired`] holds for the segment with `offset`.
    pub fn is_unrepaired(&self, offset: Offset) -> bool {
        self.with_segment(offset, |segment| *segment.suspicion.lock() == Suspicion::Unrepaired)
    }

    /// Removes the sealed segment with `offset` from the page cache, because only its copy there may be damaged.
    pub fn forget_cached(&self, offset: Offset) {
        self.with_segment(offset, |segment| {
            if let (Ok(file), Some(size)) = (segment.log_uncounted(), segment.sealed_size()) {
                file.forget_cached(0, size.into());
            }
        });
    }

    /// Stops trusting the bytes that were written or verified before the last call. The caller's interval thus decides
    /// for how long bytes are sent unseen.
    pub fn age_trust(&self) {
        // The end is loaded first, so that the list has its segment.
        let (end, list) = (self.end(), self.segment_list());
        for segment in list.all() {
            segment.trusted.age(segment.bytes_before(end));
            segment.transactions.distrust();
            segment.age_suspicion();
        }
    }

    fn with_segment<T>(&self, offset: Offset, work: impl FnOnce(&Segment) -> T) -> T {
        work(&self.shared.segments.load().from(offset)[0])
    }
}

impl Segment {
    /// Notes that a reader has met damage in this segment, and wakes the scrubber unless that knows already.
    #[cold]
    pub(crate) fn suspect(&self) {
        if !self.is_damaged() {
            self.trusted.remove(0..u32::MAX);
        }
        let mut suspicion = self.suspicion.lock();
        if *suspicion == Suspicion::None {
            *suspicion = Suspicion::Open;
            self.files().wake_scrubber();
        }
    }

    /// Suspects the segment, and returns the error for a reader that has met damage at `position`.
    pub(crate) fn corrupt(&self, position: u32) -> ReadError {
        self.suspect();
        ReadError::Corrupt { segment: self.base_offset, position }
    }

    /// Lets the next reader that meets damage wake the scrubber again, unless that has the segment on its list anyway.
    pub(crate) fn age_suspicion(&self) {
        let mut suspicion = self.suspicion.lock();
        if *suspicion == Suspicion::Unrepaired && !self.needs_repair() {
            *suspicion = Suspicion::None;
        }
    }
}
