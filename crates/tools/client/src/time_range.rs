//! [`TimeRange`]: the timestamps that a reader wants.

use record::{BatchHeader, Timestamp};

/// A range of timestamps that includes both ends. The default has all.
///
/// Producers set the timestamps, so they need not ascend in a log. A reader that wants all records of a range must
/// look at each batch up to the end of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeRange {
    /// The earliest timestamp; `None` for no limit.
    pub since: Option<Timestamp>,
    /// The latest timestamp; `None` for no limit.
    pub until: Option<Timestamp>,
}

impl TimeRange {
    /// Returns whether `time` lies in the range.
    pub fn contains(&self, time: Timestamp) -> bool {
        self.since.is_none_or(|since| time >= since) && self.until.is_none_or(|until| time <= until)
    }

    /// Returns whether `header` proves that no record of its batch lies in the range.
    pub fn rules_out(&self, header: &BatchHeader) -> bool {
        if self.since.is_some_and(|since| header.max_timestamp < since) {
            return true;
        }

        // A header has no lowest timestamp. Its base timestamp is that of the first record.
        let has_one_timestamp = header.record_count == 1 || header.attributes.is_log_append_time();
        has_one_timestamp && !self.contains(header.max_timestamp)
    }
}
