//! The reads of a log that tiered storage needs besides its batches, and the file in which it keeps its own state.

use std::io;
use std::ops::Range;

use record::{Offset, Timestamp};

use super::transaction_replay::producers_up_to;
use super::{LogReader, timestamp_lookup};
use crate::files::open_files::ReadMode;
use crate::files::{self, Durable};
use crate::producers::replay::ProducerReplay;
use crate::read_error::ReadError;
use crate::retention;
use crate::segment::header_replay::replay;
use crate::transactions::AbortedTransaction;

impl LogReader {
    /// Returns the base offset of the segment with `offset`, and that of the next segment unless there is none.
    pub fn segment_around(&self, offset: Offset) -> (Offset, Option<Offset>) {
        let list = self.segment_list();
        let segments = list.from(offset);
        (segments[0].base_offset, segments.get(1).map(|next| next.base_offset))
    }

    /// Returns the end of the first segments that are older than `ms` at `now`, or without which the log still has
    /// `bytes`. A negative limit is none. A timestamp in the future doesn't make a segment younger than its file.
    pub fn end_of_old_segments(&self, now: Timestamp, ms: i64, bytes: i64) -> Result<Offset, ReadError> {
        let (end, list) = (self.end(), self.segment_list());
        let by_size =
            retention::by_size(list.all(), |segment| segment.bytes_before(end), bytes, end.offset, end.offset);
        if ms < 0 {
            return Ok(by_size);
        }
        let cutoff = Timestamp(now.0.saturating_sub(ms));
        for segment in list.from(by_size) {
            let is_old = |time: Option<Timestamp>| time.is_some_and(|time| time < cutoff);
            segment.look_for_file();
            if segment.is_removed()
                || !is_old(timestamp_lookup::youngest(segment, cutoff, segment.bytes_before(end))?)
                    && !is_old(segment.log().map_err(|error| segment.read_error(error))?.modified_ms()?.map(Timestamp))
            {
                return Ok(by_size.max(segment.base_offset));
            }
        }
        Ok(end.offset)
    }

    /// Returns the size of the batches with these offsets. Those outside of the log count as none.
    pub fn bytes_in(&self, offsets: Range<Offset>) -> Result<u64, ReadError> {
        let position = |offset: Offset| self.position_of(offset.max(self.log_start_offset()), ReadMode::MayBlock);
        let (start, end, list) = (position(offsets.start)?, position(offsets.end)?, self.segment_list());
        let whole = list.from(start.segment).iter().take_while(|segment| segment.base_offset < end.segment);
        let bytes = whole.map(|segment| u64::from(segment.bytes_before(end))).sum::<u64>() + u64::from(end.position);
        Ok(bytes.saturating_sub(start.position.into()))
    }

    /// Returns the state of the producers before the batch with `offset`.
    pub fn producers_at(&self, offset: Offset) -> io::Result<ProducerReplay> {
        let (end, list) = (self.end(), self.segment_list());
        let (mut producers, from) = producers_up_to(list.all()[0].files(), offset)?;
        let below = &list.all()[..list.all().partition_point(|segment| segment.base_offset < offset)];
        if from < offset {
            replay(below, end.position, from, |_, batch| {
                if batch.header.last_offset() < offset {
                    producers.replay(&batch.header, batch.header.base_offset);
                }
                Ok(())
            })?;
        }
        Ok(ProducerReplay(producers))
    }

    /// Returns the aborted transactions that overlap `offsets`, which lie below the last stable offset.
    pub fn aborted_among(&self, offsets: &Range<Offset>) -> Result<Vec<AbortedTransaction>, ReadError> {
        self.aborted_in(&self.segment_list(), offsets.start, offsets, ReadMode::MayBlock)
    }

    /// Returns the content of the log's file `remote-log`, if it has one.
    pub fn remote_log_file(&self) -> io::Result<Option<Vec<u8>>> {
        let list = self.segment_list();
        let log = list.all()[0].files();
        files::read_if_there(log.disk(), &log.dir().join(files::REMOTE_LOG))
    }

    /// Replaces the log's file `remote-log`, durably. Appends don't wait for that.
    pub fn store_remote_log_file(&self, bytes: &[u8]) -> io::Result<()> {
        // Held to the end, so that no deletion or move renames the directory in between.
        let (sealed, list) = (self.shared.sealed(), self.segment_list());
        let log = list.all()[0].files();
        if sealed.is_closed || log.is_deleted() {
            return Err(io::Error::other("the log is closed"));
        }
        files::replace(log.disk(), &log.dir().join(files::REMOTE_LOG), bytes, Durable::Yes)
    }
}
