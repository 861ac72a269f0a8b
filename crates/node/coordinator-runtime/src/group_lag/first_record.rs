//! Finds the first record that a consumer gets from an offset on, in a log of this node. It reads only batch headers.
//!
//! Most clients commit the offset after the last record that they have processed. Transaction markers, aborted records
//! and compacted offsets may follow there, which no later commit passes while the topic is idle. They are no lag.

use std::time::Duration;

use host::Clock;
use record::{BatchHeader, Offset, PartitionIndex, Timestamp, TopicId};
use replica_runtime::error_codes::read_failure;
use replica_runtime::partition::Partition;
use replica_runtime::view::View;
use storage::{ReadError, ReadOptions};
use wire::ErrorCode;

/// The largest number of searches in one call of [`find_all`], and in one request.
pub const SEARCHES_MAX: usize = 1024;
/// The time after which [`find_all`] begins no further search, so that other work gets the thread.
const WORK_TIME_MAX: Duration = Duration::from_millis(250);
/// The numbers of offsets whose batches one search lists, step by step. Most searches end in the first batch.
const STEPS: [i64; 8] = [1, 16, 256, 4096, 1 << 16, 1 << 20, 1 << 24, 1 << 28];

/// An offset of a partition, at which the search for a record begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Search {
    pub topic: TopicId,
    pub partition: PartitionIndex,
    /// The first offset that the search includes.
    pub from: Offset,
}

/// The first record of a search that is neither a transaction marker nor part of an aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstRecord {
    /// The offset of the record; the high watermark if there is no such record.
    pub offset: Offset,
    /// The largest timestamp of the record's batch; [`Timestamp::NONE`] if the search has read none.
    pub timestamp: Timestamp,
    /// `true` if the record lies below the last stable offset, so that a later search would have the same result.
    pub is_stable: bool,
}

impl FirstRecord {
    /// Returns the first record from the offset `from` on in the batch with this header, if the batch has one.
    pub(super) fn in_batch(header: &BatchHeader, from: Offset, is_stable: bool) -> Option<FirstRecord> {
        let has_records = !header.attributes.is_control() && header.record_count > 0 && header.next_offset() > from;
        has_records.then(|| FirstRecord {
            offset: header.base_offset.max(from),
            timestamp: header.max_timestamp,
            is_stable,
        })
    }

    /// Returns the result of a search that has found no record below `offset`, and has ended there.
    pub(super) fn not_before(offset: Offset) -> FirstRecord {
        FirstRecord { offset, timestamp: Timestamp::NONE, is_stable: false }
    }
}

/// Returns a result for each search in partitions that this node leads. Blocks on the disk. The searches that don't
/// begin within 250 ms fail with REQUEST_TIMED_OUT.
pub fn find_all(view: &View, searches: &[Search], clock: &Clock) -> Vec<Result<FirstRecord, ErrorCode>> {
    let deadline = clock.monotonic() + WORK_TIME_MAX;
    let result = |search: &Search| {
        if clock.monotonic() > deadline {
            return Err(ErrorCode::REQUEST_TIMED_OUT);
        }
        let topic = view.topic_by_id(search.topic).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let partition = topic.partition(search.partition).map_err(|error| error.code)?;
        find(partition, search.from).map_err(|error| read_failure(&error))
    };
    searches.iter().map(result).collect()
}

fn find(partition: &Partition, from: Offset) -> Result<FirstRecord, ReadError> {
    let (stable, end) = (partition.last_stable(), partition.high_watermark());
    let local_start = partition.local_start();
    if let Some((offset, timestamp)) = partition.estimate_remote(from.max(partition.log_start_offset()))? {
        return Ok(FirstRecord { offset, timestamp, is_stable: true });
    }
    let mut from = from.max(local_start);
    for step in STEPS {
        if from >= end.offset {
            return Ok(FirstRecord::not_before(end.offset));
        }
        let is_stable = from < stable.offset;
        let options = ReadOptions::up_to(if is_stable { stable } else { end });
        let until = from.checked_add(step).unwrap_or(end.offset);
        let listing = partition.reader().list_batches(from..until, options, is_stable)?;
        let mut readable = listing.batches.iter().filter(|batch| !batch.is_aborted);
        if let Some(record) = readable.find_map(|batch| FirstRecord::in_batch(&batch.header, from, is_stable)) {
            return Ok(record);
        }
        from = listing.offsets.end;
    }
    Ok(FirstRecord::not_before(from))
}
