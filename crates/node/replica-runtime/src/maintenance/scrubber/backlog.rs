//! Keeps the comparisons and repairs that have not succeeded yet, and decides when to look at them again.

use std::collections::HashMap;
use std::time::Duration;

use record::Offset;

use super::failed_repairs::{FailedSegmentRepairs, SegmentKey};
use crate::comparison_requests::ComparisonRequest;

/// The longest time between two searches for due segments.
pub const SEARCH_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// The time from the start to the first search. Consumers wait at the damage that the start has found.
const FIRST_SEARCH: Duration = Duration::from_secs(2);
/// The time from the request for a comparison to the second search.
const FIRST_RETRY: Duration = Duration::from_millis(100);

/// The offsets at which unfinished comparisons continue, by the first offsets of their repairs.
pub type ComparisonProgress = HashMap<(SegmentKey, ComparisonRequest), Offset>;

/// The work that the scrubber must try again.
pub struct Backlog {
    pub comparisons: ComparisonProgress,
    pub failures: FailedSegmentRepairs,
    /// The longest time until the next search.
    pub pause: Duration,
    /// The time of the last search on the monotonic clock.
    pub searched_at: Duration,
}

impl Default for Backlog {
    fn default() -> Backlog {
        let (comparisons, failures) = Default::default();
        Backlog { comparisons, failures, pause: FIRST_SEARCH, searched_at: Duration::ZERO }
    }
}

impl Backlog {
    /// Notes a search at `now`. The pauses double from each request on, even if nothing is left to do: a partition asks
    /// for a comparison before the scrubber can see it.
    pub fn note_search(&mut self, now: Duration, was_requested: bool) {
        self.pause = if was_requested { FIRST_RETRY } else { SEARCH_INTERVAL_MAX.min(self.pause * 2) };
        self.searched_at = now;
    }
}
