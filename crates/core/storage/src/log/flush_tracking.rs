//! Tracks which records and files of a log may not be durable yet.

use record::{Offset, Timestamp};

/// The changes of a log that are in the page cache only.
#[derive(Debug)]
pub(super) struct UnflushedState {
    /// The time of the oldest append whose records may not be durable, or an earlier time; `None` if all records are
    /// durable.
    pub(super) since: Option<Timestamp>,
    pub(super) last_append: Timestamp,
    /// `true` if the name of a new segment's file may not be durable.
    pub(super) names: bool,
    /// `true` if the checkpoint of leader epochs may not be durable.
    pub(super) epochs: bool,
    /// While the durable end is below this offset, entries of aborted transactions may not be durable.
    pub(super) aborts_below: Offset,
    /// While the durable end is below this offset, the name of an index of aborted transactions may not be durable.
    pub(super) index_name_below: Offset,
    /// The number of truncations since the log was opened. A flush that began before one may have synced bytes that
    /// other batches have replaced.
    pub(super) truncations: u64,
}

impl UnflushedState {
    /// Returns the state of a log whose records are all durable. The checkpoint of leader epochs counts as not durable,
    /// because an earlier process may not have synced it.
    pub(super) fn none() -> UnflushedState {
        UnflushedState {
            since: None,
            last_append: Timestamp::NONE,
            names: false,
            epochs: true,
            aborts_below: Offset(0),
            index_name_below: Offset(0),
            truncations: 0,
        }
    }

    /// Returns the state of a log whose last process died and left open what was durable. All its records, up to
    /// `end`, and all file names count as not durable.
    pub(super) fn unknown(end: Offset) -> UnflushedState {
        UnflushedState { since: Some(Timestamp::NONE), names: true, aborts_below: end, ..UnflushedState::none() }
    }

    pub(super) fn appended(&mut self, now: Timestamp) {
        self.since.get_or_insert(now);
        self.last_append = now;
    }
}
