//! Takes batches back from the directory `previous` when the leader's copy of them is damaged.
//!
//! A follower sets everything behind its own damage aside. If the leader's damage comes later in the log, these are the
//! only intact records. The next fetch compares their leader epoch with the leader's log, as for any other records.

use std::io;
use std::ops::Range;

use host::{File, OpenMode};
use record::{LeaderEpoch, Offset, ReplicatedBatches, Timestamp};

use super::{AppendAsFollowerError, Log};
use crate::files::offset_gaps;
use crate::segment::batch_scan::find_batches;
use crate::segment::removed_batches::segments_in;

/// The size from which on batches are divided among several appends, in bytes.
const APPEND_BYTES: u32 = 1 << 20;

impl Log {
    /// Appends the intact batches of one old segment that continue the log, up to the leader epoch `latest`. Returns
    /// whether there were any.
    ///
    /// # Errors
    /// The log can't be written, for example because the disk is full. It may then have some of the batches.
    pub fn reuse_previous(&mut self, latest: LeaderEpoch, now: Timestamp) -> Result<bool, AppendAsFollowerError> {
        let end = self.next_offset;
        // An old segment that can't be read is no reason to fail the log directory.
        let Ok(Some((file, parts))) = self.continuation(latest) else { return Ok(false) };
        for part in parts {
            let mut bytes = vec![0; part.len()];
            let read = file.read_exact_at(&mut bytes, part.start.into()).ok();
            let Some(batches) = read.and_then(|()| ReplicatedBatches::check(&bytes).ok()) else { break };
            self.append_as_follower(&batches, now)?;
        }
        Ok(self.next_offset > end)
    }

    /// Returns the old segment at the end of the log, and the positions of its batches from there up to any damage.
    fn continuation(&self, latest: LeaderEpoch) -> io::Result<Option<(File, Vec<Range<u32>>)>> {
        let (disk, end) = (self.dir.disk(), self.next_offset);
        let Some(dir) = self.previous_dir() else { return Ok(None) };
        let Some((name, first)) = segments_in(disk, &dir)?.into_iter().rfind(|(_, first)| *first <= end) else {
            return Ok(None);
        };
        let file = disk.open(&dir.join(name), OpenMode::Read)?;
        let (len, has_gaps) = (file.len()? as u32, offset_gaps::are_allowed(disk, &self.path())?);
        let (mut parts, mut next_position) = (Vec::<Range<u32>>::new(), 0);
        find_batches(&file, 0, len, first..Offset(i64::MAX), has_gaps, |header, position| {
            let batch = position..position + header.total_len() as u32;
            let follows = header.base_offset == end || header.base_offset > end && position == next_position;
            if header.next_offset() <= end {
                next_position = batch.end;
            } else if follows && (self.epochs.latest()..=latest).contains(&header.partition_leader_epoch) {
                next_position = batch.end;
                match parts.last_mut().filter(|last| last.end - last.start < APPEND_BYTES) {
                    Some(last) => last.end = batch.end,
                    None => parts.push(batch),
                }
            }
        })?;
        Ok(Some((file, parts)))
    }
}
