//! Keeps the repairs that have not succeeded yet, and decides when to look at them again.

use std::time::Duration;

use super::repair::FailedRepairs;

/// The longest time between two searches for due segments.
pub const SEARCH_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// The time from the start to the first search. Consumers wait at the damage that the start has found.
const FIRST_SEARCH: Duration = Duration::from_secs(2);
/// The time from a wake-up to the second search.
const FIRST_RETRY: Duration = Duration::from_millis(100);

/// The work that the scrubber must try again.
pub struct Backlog {
    pub failures: FailedRepairs,
    /// The longest time until the next search.
    pub pause: Duration,
    /// The time of the last search on the monotonic clock.
    pub searched_at: Duration,
}

impl Default for Backlog {
    fn default() -> Backlog {
        Backlog { failures: FailedRepairs::default(), pause: FIRST_SEARCH, searched_at: Duration::ZERO }
    }
}

impl Backlog {
    /// Notes a search at `now`. The pauses double from each request on, even if nothing is left to do: a new partition
    /// wakes the scrubber before that can see it.
    pub fn note_search(&mut self, now: Duration, was_requested: bool) {
        self.pause = if was_requested { FIRST_RETRY } else { SEARCH_INTERVAL_MAX.min(self.pause * 2) };
        self.searched_at = now;
    }
}
