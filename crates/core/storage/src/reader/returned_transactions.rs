//! Finds the transactions whose given-up records are back, and whose results may lie behind a damaged segment.
//!
//! The indexes of aborted transactions were made without these records. A repair corrects them only up to the next
//! damage, and the repair of that goes on from there. Until then, no consumer of committed records may get the records.

use std::collections::BTreeSet;
use std::io;

use record::Offset;

use super::transaction_replay::TransactionReplay;
use crate::files::open_files::ReadMode;
use crate::files::repair_list;
use crate::read_error::BatchHeaderScanError;
use crate::segment::Segment;
use crate::shared_log::SegmentList;

/// Returns the first offset of such a transaction that is open in front of the damaged segment with the number `index`.
pub(super) fn returned_from(list: &SegmentList, index: usize, mode: ReadMode) -> io::Result<Option<Offset>> {
    let cache = || list.returned_from.lock();
    if let Some(known) = cache().get(&index) {
        return Ok(*known);
    }
    if mode == ReadMode::CachedOnly {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    let first = search(list, index)?;
    cache().insert(index, first);
    Ok(first)
}

fn search(list: &SegmentList, index: usize) -> io::Result<Option<Offset>> {
    let damaged = &list.all()[index];
    let given_up = repair_list::offsets(damaged.files().disk(), damaged.files().dir())?;
    if given_up.iter().all(|offsets| offsets.start >= damaged.base_offset) {
        return Ok(None);
    }
    let open = TransactionReplay::open_after(&list.all()[..index], damaged)?.into_values();
    for first in BTreeSet::from_iter(open.filter(|first| given_up.iter().any(|offsets| offsets.contains(first)))) {
        if has_records_at(&list.from(first)[0], first)? {
            return Ok(Some(first));
        }
    }
    Ok(None)
}

/// Returns whether a batch of records begins at `offset`. The log that gave one up still knows its transaction.
fn has_records_at(segment: &Segment, offset: Offset) -> io::Result<bool> {
    if offset < segment.base_offset || segment.is_removed() {
        return Ok(false);
    }
    match segment.find(offset, segment.sealed_size().unwrap_or_default()) {
        Ok(found) => Ok(found.is_some_and(|at| at.header.base_offset == offset && !at.header.attributes.is_control())),
        Err(BatchHeaderScanError::NoBatch { .. }) => Ok(true),
        Err(BatchHeaderScanError::Io(error)) => Err(error),
    }
}
