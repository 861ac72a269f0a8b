//! The part of a log that a new topic gets, and the transactions that its end cuts.
//!
//! Transactions overlap, so almost any end cuts some: their first records lie below it, and their markers don't. The
//! new log gets a marker for each, with the result that the transaction has in the source. So a consumer of committed
//! records reads the same in both logs, and the new one has no open transaction.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use record::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, TransactionResult};

use super::source::LogSource;
use crate::files::open_files::ReadMode;
use crate::read_error::ReadError;
use crate::reader::transaction_replay::producers_up_to;
use crate::segment::Segment;
use crate::segment::header_replay::replay;

/// The records of a partition that a new topic gets. All replicas build the same log from one prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPrefix {
    /// The lowest log start offset of the new log. A replica may still have earlier records that others have deleted.
    pub start: Offset,
    /// The offset after the last record that the new log gets. The markers of `transactions` follow from here on.
    pub end: Offset,
    /// The leader epoch of the last record; -1 if there are no records. Two logs with the same epoch at one offset have
    /// the same records up to that offset (KIP-101).
    pub last_epoch: LeaderEpoch,
    /// The transactions that are open at `end`, ordered by producer id.
    pub transactions: Vec<CutTransaction>,
}

/// A transaction that has records in a [`LogPrefix`], and no marker there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CutTransaction {
    pub producer_id: ProducerId,
    /// The epoch in which the producer wrote the transaction.
    pub producer_epoch: ProducerEpoch,
    /// The result of the transaction in the source. A transaction that has not ended there is aborted.
    pub result: TransactionResult,
}

impl LogSource {
    /// Returns the records of the log below `end`. An `end` within a batch is lowered to the start of that batch, and
    /// one outside of the log becomes the log start offset or the log end offset.
    pub fn prefix(&self, end: Offset) -> Result<LogPrefix, ReadError> {
        let end = self.batch_start(end)?;
        let start = self.reader.log_start_offset().min(end);
        if start == end {
            return Ok(LogPrefix { start, end, last_epoch: LeaderEpoch::NONE, transactions: Vec::new() });
        }
        Ok(LogPrefix { start, end, last_epoch: self.epochs.at(end + -1), transactions: self.cut_transactions(end)? })
    }

    /// Returns the first offset of the batch that holds `offset`, limited to the range of the log's offsets.
    pub(super) fn batch_start(&self, offset: Offset) -> Result<Offset, ReadError> {
        let start = self.reader.log_start_offset();
        Ok(self.reader.position_of(offset.min(self.end).max(start), ReadMode::MayBlock)?.offset.max(start))
    }

    /// Returns whether the log has all records of `prefix`, apart from records below its log start offset. Another
    /// replica may have chosen the prefix.
    pub(super) fn has(&self, prefix: &LogPrefix) -> bool {
        prefix.last_epoch == LeaderEpoch::NONE
            || prefix.end <= self.reader.log_start_offset()
            || prefix.end <= self.end && self.epochs.at(prefix.end + -1) == prefix.last_epoch
    }

    fn cut_transactions(&self, end: Offset) -> io::Result<Vec<CutTransaction>> {
        // The end is loaded first: the writer publishes a segment before an end in it, so the list has that segment.
        let (log_end, list) = (self.reader.end(), self.reader.segment_list());
        let segments = &list.all()[..list.all().partition_point(|segment| segment.base_offset <= log_end.segment)];
        let below = &segments[..segments.partition_point(|segment| segment.base_offset < end)];
        let (mut producers, from) = producers_up_to(list.all()[0].files(), end)?;
        if from < end {
            replay(below, log_end.position, from, |_, batch| {
                if batch.header.base_offset < end {
                    producers.replay(&batch.header, batch.header.base_offset);
                }
                Ok(())
            })?;
        }
        let open: Vec<_> = producers.active().filter(|producer| producer.transaction_start.is_some()).collect();
        let mut results = open.iter().map(|producer| (producer.id, None)).collect();
        find_results(&segments[below.len().saturating_sub(1)..], log_end.position, end, &mut results)?;
        let cut = open.iter().map(|producer| CutTransaction {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            result: results[&producer.id].unwrap_or(TransactionResult::Abort),
        });
        Ok(cut.collect())
    }
}

/// Stores in `results` the first marker of each of its producers from the offset `from` on. The last one of `segments`
/// has `last_size` bytes.
fn find_results(
    segments: &[Arc<Segment>],
    last_size: u32,
    from: Offset,
    results: &mut BTreeMap<ProducerId, Option<TransactionResult>>,
) -> io::Result<()> {
    for segment in segments {
        if results.values().all(Option::is_some) {
            break;
        }
        replay(std::slice::from_ref(segment), last_size, from, |segment, batch| {
            if let Some(result @ None) = results.get_mut(&batch.header.producer_id) {
                *result = batch.marker(segment)?.map(|marker| marker.result);
            }
            Ok(())
        })?;
    }
    Ok(())
}
