//! Decides which batches of an overwritten file an unclean repair may accept.

use std::collections::BTreeMap;

use record::{Batch, Offset, ProducerId, TransactionResult};

use super::repair::SegmentRepair;
use crate::compaction::CompactionError;

/// Returns the `own` batches that lie before those of the `others`, or else the latter. That keeps the replicas equal.
pub(super) fn earliest(others: Vec<u8>, mut own: Vec<u8>) -> Vec<u8> {
    let Ok(end) = Batch::parse(&others).map(|first| first.header().base_offset) else { return own };
    let before = record::batches(&own).map_while(Result::ok).take_while(|batch| batch.header().next_offset() <= end);
    own.truncate(before.map(|batch| batch.bytes().len()).sum());
    if own.is_empty() { others } else { own }
}

/// Returns the first offset in the overwritten file of each transaction whose marker a compaction may have removed.
/// Such a transaction would stay open, or get the result of its producer's next one.
pub(super) fn without_marker(repair: &SegmentRepair<'_>) -> Result<BTreeMap<ProducerId, Offset>, CompactionError> {
    let (mut doubtful, mut open, mut next) = (BTreeMap::new(), BTreeMap::new(), repair.segment.base_offset);
    if !repair.segment.is_overwritten() || !repair.run.is_compacted {
        return Ok(doubtful);
    }
    let (end, list) = (repair.reader.end(), repair.reader.segment_list());
    'log: for segment in list.from(next).iter().take_while(|segment| !segment.is_removed()) {
        let size = segment.bytes_before(end);
        let bare = segment.is_overwritten().then(|| segment.bare_file(size));
        let mut scan = bare.as_ref().unwrap_or(segment).scan(0, size);
        while let Some(batch) = scan.next().map_err(|error| segment.scan_error(error))? {
            (repair.run.pace)(record::HEADER_LEN as u64)?;
            let (header, is_own) = (batch.header, segment.base_offset < repair.end);
            if !is_own && (open.is_empty() || header.base_offset > next) {
                break 'log;
            }
            if header.attributes.is_control() {
                // A compacted segment may have an emptied marker, or an abort that its index no longer has.
                let commits = batch.marker(segment)?.is_some_and(|marker| marker.result == TransactionResult::Commit);
                let ended = open.remove_entry(&header.producer_id);
                doubtful.extend(ended.filter(|_| !commits && !segment.is_overwritten()));
            } else if is_own && header.attributes.is_transactional() {
                open.entry(header.producer_id).or_insert(header.base_offset);
            }
            next = header.next_offset();
        }
    }
    // No compaction passes a transaction that is still open.
    doubtful.extend(open.into_iter().filter(|(_, first)| *first < repair.run.stable));
    Ok(doubtful)
}
