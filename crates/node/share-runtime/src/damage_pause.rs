//! Paces a share session at damaged records.
//!
//! Java's consumer fetches again at once after an error, and hands the application one error with each poll. Records
//! would wait behind thousands of errors, and lose their locks there.

use std::time::Duration;

/// The time between two attempts to read damaged records.
const ATTEMPT_EVERY: Duration = Duration::from_millis(500);
/// The time between two errors for a member.
const REPORT_EVERY: Duration = Duration::from_secs(60);

/// The times on the monotonic clock at which a session tries a damaged partition again, and hears of it again.
#[derive(Clone, Copy, Default)]
pub struct DamagePause {
    next_attempt: Duration,
    next_report: Duration,
}

impl DamagePause {
    /// Returns whether the session leaves the partition out at the time `now`.
    pub fn lasts(self, now: Duration) -> bool {
        now < self.next_attempt
    }

    /// Begins another pause, because an attempt has met damage. Returns whether the member gets the error.
    pub fn begin(&mut self, now: Duration) -> bool {
        let is_reported = now >= self.next_report;
        self.next_attempt = now + ATTEMPT_EVERY;
        if is_reported {
            self.next_report = now + REPORT_EVERY;
        }
        is_reported
    }
}
