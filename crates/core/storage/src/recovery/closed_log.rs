//! Opens a log by the description that the last process stored when it closed it, without looking at the log's files.
//! The exception is the last index of aborted transactions: new entries must not follow damaged ones.

use std::sync::Arc;

use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::closed_logs::ClosedLogSummary;
use crate::producers::snapshot;
use crate::segment::active::ActiveSegment;
use crate::segment::indexer::SegmentIndexer;
use crate::segment::{ClosedSegmentSizes, Segment};

use super::context::RecoveryContext;
use super::recovered_log::{LogDurability, RecoveredLog};
use super::transaction_index;

/// Returns the opened log that `closed` describes, or `None` if the description contradicts the checkpoints of the log
/// directory.
pub(super) fn resume(opening: RecoveryContext<'_>, closed: ClosedLogSummary) -> Option<RecoveredLog> {
    let (last, sealed) = closed.segments.split_last()?;
    if closed.next_offset < opening.start {
        return None;
    }
    let open = |segment: &ClosedSegmentSizes| Arc::new(Segment::closed(opening.files, segment));
    let mut segments = Vec::with_capacity(closed.segments.len());
    for segment in sealed {
        let opened = open(segment);
        opened.seal(segment.size);
        segments.push(opened);
    }
    let indexer = SegmentIndexer::new(last.base_offset, opening.config.index_interval_bytes);
    let indexer = indexer.resume(closed.unindexed_bytes, closed.largest, closed.largest.timestamp);
    let active = ActiveSegment::new(open(last), last.size, indexer, closed.first_timestamp);
    segments.push(Arc::clone(active.segment()));
    let producers = snapshot::from_files(&closed.producers)?;
    if producers.had_transactions() || last.aborted_entries > 0 {
        transaction_index::check_last(&segments, last.size, closed.next_offset).ok()?;
    }
    Some(RecoveredLog {
        log_start_offset: opening.start.max(segments[0].base_offset),
        segments,
        active,
        next_offset: closed.next_offset,
        producers,
        epochs: LeaderEpochs::of(closed.epochs)?,
        overruled_epoch: None,
        snapshot_position: closed.snapshot_position,
        durability: LogDurability::Closed,
    })
}
