//! Restores the leader epochs of a log's oldest records after their repair.
//!
//! A log that loses its oldest segments together with its checkpoint of leader epochs knows only the epochs of the
//! remaining batches. As a leader, it would not notice a follower that diverges before them.

use std::io;

use record::{LeaderEpoch, Offset};

use crate::leader_epochs::LeaderEpochs;
use crate::scrub::LogScrub;
use crate::segment::header_replay::replay;

/// The leader epochs of the batches in front of a log's first known epoch, for [`crate::Log::restore_first_epochs`].
#[derive(Debug)]
pub struct FirstEpochs {
    pub(crate) epochs: LeaderEpochs,
    /// The number of truncations of the log before the batches were read.
    pub(crate) truncations: u64,
}

impl LogScrub {
    /// Reads the headers of the batches whose leader epochs the log doesn't know. Returns `None` if there are no such
    /// batches, or while some of them still await their repair. Blocks.
    pub fn read_first_epochs(&self) -> io::Result<Option<FirstEpochs>> {
        // Read first, so that the log notices any truncation since.
        let truncations = self.reader.shared().sealed().truncations;
        let start = self.reader.log_start_offset();
        let known_from = self.epochs.starts().first().map_or(self.end, |first| first.start_offset);

        let list = self.reader.segment_list();
        let sealed = &list.all()[..list.all().len() - 1];
        let unknown = &sealed[..sealed.partition_point(|segment| segment.base_offset < known_from)];
        let Some(last) = unknown.last() else { return Ok(None) };
        if known_from <= start || unknown.iter().any(|segment| segment.is_damaged()) {
            return Ok(None);
        }

        let mut epochs = LeaderEpochs::default();
        replay(unknown, last.sealed_size().unwrap_or_default(), Offset(0), |_, batch| {
            if batch.header.base_offset < known_from {
                epochs.assign(batch.header.partition_leader_epoch, batch.header.base_offset);
            }
            Ok(())
        })?;
        Ok((epochs.latest() != LeaderEpoch::NONE).then_some(FirstEpochs { epochs, truncations }))
    }
}
