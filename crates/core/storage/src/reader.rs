//! Reads a log by offset and by timestamp while another thread appends to it.
//!
//! Any number of [`LogReader`]s read a log without the writer's lock. `batch_search` finds batches by offset, with the
//! index and their headers, and `verification` checks those that may have come from the disk. `suspects` has the
//! segments in which that has failed. `timestamp_lookup` finds records by time, `aborted_transactions` those that
//! consumers of committed records skip, and `batch_listing` the batches for share groups. `page_cache_residency`
//! reports which part of the log is in the page cache.

pub(crate) mod aborted_transactions;
pub(crate) mod batch_listing;
mod batch_search;
pub(crate) mod page_cache_residency;
mod read_options;
mod suspects;
mod tiering;
pub(crate) mod timestamp_lookup;
pub(crate) mod transaction_replay;
pub(crate) mod verification;

use std::io;
use std::sync::Arc;

use config_types::log::LogConfig;
use host::FileSlice;
use record::{Offset, Timestamp};

use crate::files::open_files::ReadMode;
use crate::log_position::LogPosition;
use crate::read_error::{BatchHeaderScanError, ReadError};
use crate::retention::{self, RetentionCutoff, SegmentAge};
use crate::segment::Segment;
use crate::shared_log::{SegmentList, SharedLog};
use batch_search::{FoundBatches, position_at};
pub use read_options::ReadOptions;

/// A reader of one log. It never waits for the writer. Clones read the same log.
#[derive(Clone, Debug)]
pub struct LogReader {
    shared: Arc<SharedLog>,
}

impl LogReader {
    pub(crate) fn new(shared: Arc<SharedLog>) -> LogReader {
        LogReader { shared }
    }

    pub(crate) fn shared(&self) -> &Arc<SharedLog> {
        &self.shared
    }

    /// Returns the name of the log, `<topic>-<partition>`.
    pub fn log_name(&self) -> String {
        // A log always has a segment.
        self.segment_list().all()[0].files().name().to_owned()
    }

    pub(crate) fn segment_list(&self) -> Arc<SegmentList> {
        self.shared.segments.load_full()
    }

    /// Sets whether another replica may have the records of this log. If none may, as by default, the removal of the
    /// oldest files is no damage.
    pub fn set_replicated(&self, is_replicated: bool) {
        self.segment_list().all()[0].files().set_replicated(is_replicated);
    }

    /// Lists the durable segments in a file, so that a start notices their loss. Does no I/O if nothing has changed.
    pub fn update_inventory(&self) -> io::Result<()> {
        let mut sealed = self.shared.sealed();
        let is_open = sealed.may_compact(self.segment_list().all()[0].files());
        if is_open { self.shared.update_inventory(&mut sealed) } else { Ok(()) }
    }

    /// Returns the first offset of the log.
    #[inline]
    pub fn log_start_offset(&self) -> Offset {
        self.shared.log_start_offset()
    }

    /// Returns the end of the log: the offset of the next record, with its segment and position. The three always
    /// belong together.
    #[inline]
    pub fn end(&self) -> LogPosition {
        self.shared.end.load()
    }

    /// Returns the position below which all records of the log are on disk. It is never above [`LogReader::end`].
    #[inline]
    pub fn durable_end(&self) -> LogPosition {
        self.shared.durable_end.load()
    }

    /// Returns the position up to which consumers may read. With `flush.messages` = 1 that is the durable end, so that
    /// no consumer reads what a power failure can take back.
    #[inline]
    pub fn visible_end(&self, config: &LogConfig) -> LogPosition {
        if config.flush_messages == 1 { self.durable_end() } else { self.end() }
    }

    /// Returns the log start offset that `retention.ms` and `retention.bytes` ask for at `now`, or the present one if
    /// nothing has expired. Only records below `upper` expire.
    ///
    /// `retention.bytes` removes whole segments as long as the rest is at least that large. `retention.ms` removes
    /// whole segments whose largest timestamp has expired. It removes a single record earlier than its segment if both
    /// its timestamp and the time at which it was written have expired. `written_before` is the result of
    /// [`crate::Log::note_written`]: records from that offset on count as written just now. A record never expires
    /// before the records in front of it, so a timestamp in the future keeps the records after it.
    pub fn retained_from(
        &self,
        config: &LogConfig,
        now: Timestamp,
        written_before: Offset,
        upper: Offset,
    ) -> Result<Offset, ReadError> {
        // The end is loaded first: the writer publishes a segment before an end in it, so the list has that segment.
        let end = self.end();
        let list = self.shared.segments.load();
        let upper = upper.min(end.offset);
        let bytes = |segment: &Segment| segment.bytes_before(end);
        let by_size = retention::by_size(list.all(), bytes, config.retention_bytes, upper, end.offset);
        let start = self.log_start_offset().max(by_size);
        if config.retention_ms < 0 || start >= upper {
            return Ok(start);
        }
        let cutoff = RetentionCutoff { time: config.expired_before(now), written_before };
        let segments = list.from(start);
        let ends = segments[1..].iter().map(|next| next.base_offset).chain([end.offset]);
        let ages = segments.iter().zip(ends).map(|(segment, segment_end)| {
            let youngest = timestamp_lookup::youngest(segment, cutoff.time, segment.bytes_before(end))?;
            Ok::<_, ReadError>(SegmentAge { end: segment_end, youngest })
        });
        let whole = cutoff.whole_segments(&(start..upper), ages)?;
        let unexpired = timestamp_lookup::first_unexpired(segments, cutoff, &(whole..upper), end)?;
        Ok(retention::before_missing(segments, unexpired).max(start))
    }

    /// Returns the bytes from the batch that holds `from` up to `options.upper`, at most `options.max_bytes` of them.
    /// They lie in one segment; the last batch may be cut.
    ///
    /// Returns `None` if `from` is at or above the upper position but within the log, or if the first batch is larger
    /// than `options.max_bytes` and [`ReadOptions::at_least_one_batch`] is not set. Reads batch headers only,
    /// unless it verifies the batches.
    ///
    /// # Errors
    /// [`ReadError::NotCached`] if the read would block on the disk or verify batches, and [`ReadOptions::mode`]
    /// forbids that. [`ReadError::Corrupt`] if the first batch is damaged.
    pub fn read(&self, from: Offset, options: ReadOptions) -> Result<Option<FileSlice>, ReadError> {
        Ok(self.read_at(from, options)?.map(|(_, slice)| slice))
    }

    /// Copies up to `max_bytes` of the batches from `from` on, committed or not, and at least the first one. Blocks.
    pub fn read_bytes(&self, from: Offset, max_bytes: u32) -> Result<Vec<u8>, ReadError> {
        let mut bytes = Vec::new();
        if let Some(slice) = self.read(from, ReadOptions { max_bytes, ..ReadOptions::up_to(self.end()) })? {
            slice.read_into(&mut bytes).map_err(ReadError::Io)?;
        }
        Ok(bytes)
    }

    /// Returns the same bytes as [`LogReader::read`], and the position in the log at which they begin. The position has
    /// the smaller one of `from` and the first offset of the batch there, as that of [`LogReader::position_of`].
    pub fn read_at(&self, from: Offset, options: ReadOptions) -> Result<Option<(LogPosition, FileSlice)>, ReadError> {
        // Many reads find nothing, which costs less to know than a load of the segments.
        if !self.has_below(from, options.upper)? {
            return Ok(None);
        }
        // The segments are loaded before the log start offset: a segment that leaves the log in between is still in
        // this list.
        self.read_among(&self.shared.segments.load(), from, options)
    }

    /// Reads like [`LogReader::read_at`], in the segments of `list`.
    #[inline]
    pub(crate) fn read_among(
        &self,
        list: &SegmentList,
        from: Offset,
        options: ReadOptions,
    ) -> Result<Option<(LogPosition, FileSlice)>, ReadError> {
        self.search(list, from, options)?.map(|found| found.verified(u32::MAX)).transpose()
    }

    /// Finds the batches for [`LogReader::read_among`], which are yet to be verified.
    #[inline]
    fn search<'l>(
        &self,
        list: &'l SegmentList,
        from: Offset,
        options: ReadOptions,
    ) -> Result<Option<FoundBatches<'l>>, ReadError> {
        let log_end = self.end();
        let options = ReadOptions { upper: within(options.upper, log_end), ..options };
        if !self.has_below(from, options.upper)? {
            return Ok(None);
        }
        // A download from tiered storage has lowered the start since the list was loaded.
        let log_start_offset = list.all()[0].base_offset;
        if from < log_start_offset {
            return Err(ReadError::OffsetOutOfRange {
                requested: from,
                log_start_offset,
                log_end_offset: self.end().offset,
            });
        }
        match batch_search::search(list.from(from), from, log_end, &options) {
            // The log start offset has passed `from` in the meantime.
            Err(ReadError::Deleted) => self.has_below(from, options.upper).and(Err(ReadError::Deleted)),
            read => read,
        }
    }

    /// Returns the position of the batch that holds `offset`, or of the next one if none does. The position has the
    /// smaller one of `offset` and the first offset of that batch. Returns the end of the log if `offset` is there or
    /// above.
    ///
    /// # Errors
    /// `OffsetOutOfRange` if `offset` is below the log start offset. [`ReadError::NotCached`] if the search would block
    /// on the disk and `mode` forbids that.
    pub fn position_of(&self, offset: Offset, mode: ReadMode) -> Result<LogPosition, ReadError> {
        // The end first, then the segments, then the start. The list then has every segment between the two.
        let end = self.end();
        if offset >= end.offset {
            return Ok(end);
        }
        let list = self.shared.segments.load();
        let log_start_offset = self.log_start_offset();
        if offset < log_start_offset {
            return Err(ReadError::OffsetOutOfRange {
                requested: offset,
                log_start_offset,
                log_end_offset: end.offset,
            });
        }
        for segment in list.from(offset) {
            let scan = segment.scan_for(offset, segment.bytes_before(end), mode).map_err(BatchHeaderScanError::Io);
            match scan.and_then(|scan| scan.find_to_read(offset)).map_err(|error| segment.scan_error(error)) {
                // Somebody has removed the file. A read from the position decides whether that is damage.
                Err(error) if error.is_missing_file() && segment.sealed_size().is_some() => {}
                Err(error) => return Err(error),
                Ok(Some(batch)) => {
                    return Ok(position_at(segment, &batch, offset));
                }
                Ok(None) => {}
            }
        }
        Ok(LogPosition { offset, ..end })
    }

    /// Returns whether `from` is below `upper`, so that there are records to read. An offset outside of the log is an
    /// error.
    #[inline]
    pub(crate) fn has_below(&self, from: Offset, upper: LogPosition) -> Result<bool, ReadError> {
        let log_start_offset = self.log_start_offset();
        if from >= log_start_offset && from < upper.offset {
            return Ok(true);
        }
        let log_end_offset = self.end().offset;
        if from < log_start_offset || from > log_end_offset {
            return Err(ReadError::OffsetOutOfRange { requested: from, log_start_offset, log_end_offset });
        }
        Ok(false)
    }

    /// Returns the first record below `upper` whose timestamp is at least `timestamp`, as offset and timestamp. Returns
    /// `None` if there is no such record.
    pub fn offset_for_timestamp(
        &self,
        timestamp: Timestamp,
        upper: Offset,
    ) -> Result<Option<(Offset, Timestamp)>, ReadError> {
        // The end is loaded first: the writer publishes a segment before an end in it, so the list has that segment.
        let end = self.end();
        let list = self.shared.segments.load();
        timestamp_lookup::earliest_at_or_after(list.all(), timestamp, &(self.log_start_offset()..upper), end)
    }

    /// Returns the record below `upper` with the largest timestamp, the first one if there are several (KIP-734).
    /// Returns `None` if there are no records, or none with a timestamp.
    pub fn max_timestamp(&self, upper: Offset) -> Result<Option<(Offset, Timestamp)>, ReadError> {
        // The end is loaded first, so that the list has its segment.
        let end = self.end();
        let list = self.shared.segments.load();
        timestamp_lookup::largest(list.all(), &(self.log_start_offset()..upper), end)
    }

    /// Returns the number of segments in the log.
    pub fn segment_count(&self) -> usize {
        self.shared.segments.load().all().len()
    }

    /// Returns the size of all segments of the log in bytes, without their indexes.
    pub fn size_bytes(&self) -> u64 {
        self.bytes_before(self.end())
    }

    /// Returns the size of the log's segments up to `upper` in bytes, without their indexes.
    pub fn bytes_before(&self, upper: LogPosition) -> u64 {
        let list = self.shared.segments.load();
        list.all().iter().map(|segment| u64::from(segment.bytes_before(upper))).sum()
    }
}

/// Returns `upper`, or `log_end` if a truncation has moved the end of the log below `upper`.
fn within(upper: LogPosition, log_end: LogPosition) -> LogPosition {
    if upper.offset > log_end.offset { log_end } else { upper }
}
