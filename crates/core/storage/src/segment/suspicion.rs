//! Passes the damage that a reader meets in a segment to the scrubber, and tells readers whether to wait for its repair.

use super::Segment;
use crate::read_error::ReadError;

/// The state of the damage that readers have met in a segment. A check that marks damage, and a repair, make a new
/// [`Segment`] without any suspicion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Suspicion {
    #[default]
    None,
    /// The scrubber has been woken, and may repair the segment.
    Open,
    /// The scrubber has found nothing to repair, or has no intact copy.
    Unrepaired,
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
            self.files.wake_scrubber();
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
        if *suspicion == Suspicion::Unrepaired && !self.is_suspect() {
            *suspicion = Suspicion::None;
        }
    }
}
