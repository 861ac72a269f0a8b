//! Decides whether a run may add to the copy of a partition, or must copy it again.

use record::{BatchHeader, Timestamp};

use crate::manifest::{DataFile, LastBatch, has_policy};

/// The number of bytes by which the additions of later runs may exceed the first copy of a compacted partition.
const GROWTH_BYTES_MAX: u64 = 64 << 20;

/// The reason why a partition is copied again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restart {
    /// The cluster has lost or replaced records that the copy has.
    Truncated,
    /// A compaction may have removed tombstones that the copy lacks, or has made most of the copy obsolete.
    Compacted,
}

/// Returns `delete.retention.ms` of a compacted topic whose configs `config` returns; `None` for other topics.
pub fn tombstone_retention_ms<'c>(config: impl Fn(&str) -> Option<&'c str>) -> Option<i64> {
    let retention_ms = config("delete.retention.ms").and_then(|value| value.trim().parse().ok());
    has_policy(config("cleanup.policy"), "compact").then_some(retention_ms.unwrap_or(0))
}

/// Returns whether a compaction may have removed, by `now`, the tombstone of a record in a copy that was complete at
/// `complete_at`. A tombstone stays for `retention_ms` after its first compaction (KIP-534).
pub fn may_lack_tombstones(complete_at: Timestamp, now: Timestamp, retention_ms: i64) -> bool {
    // A clock that went back says nothing about the time in between.
    !(0..retention_ms).contains(&now.0.saturating_sub(complete_at.0))
}

/// Returns whether later runs have added so much to the copy of a compacted partition that a new copy is worth making.
pub fn has_outgrown(files: &[DataFile]) -> bool {
    let first_run = files.first().map(|file| file.run);
    let bytes = |is_first: bool| -> u64 {
        files.iter().filter(|file| (Some(file.run) == first_run) == is_first).map(|file| u64::from(file.bytes)).sum()
    };
    bytes(false) > bytes(true) + GROWTH_BYTES_MAX
}

/// Returns whether the cluster's log is still the one in which `last` was read. `found` is the batch that the log
/// now has at the offsets of `last`; `None` if there is none.
pub fn is_same_log(last: LastBatch, found: Option<BatchHeader>, is_compacted: bool) -> bool {
    let Some(header) = found else { return is_compacted };
    let found = LastBatch::of(&header);
    // A compaction rewrites a batch only to remove records, or to give it a delete horizon.
    let is_rewritten = is_compacted && (found.records < last.records || header.attributes.has_delete_horizon());
    found == last || is_rewritten && LastBatch { records: last.records, crc32c: last.crc32c, ..found } == last
}

#[cfg(test)]
mod tests {
    use record::{Attributes, LeaderEpoch, Offset};

    use super::*;
    use crate::manifest::tests::batches_at;

    #[test]
    fn only_a_compaction_may_change_the_last_batch() {
        let one = BatchHeader::decode(batches_at(&[10]).first_chunk().unwrap());
        let read = BatchHeader { record_count: 3, last_offset_delta: 2, ..one };
        let rewritten = BatchHeader { crc: 1, ..read };
        let shorter = BatchHeader { record_count: 1, ..rewritten };
        // The batch that is found, and whether the log is the same without and with compaction.
        for (case, found, expected) in [
            ("unchanged", Some(read), [true, true]),
            ("removed", None, [false, true]),
            ("has lost records", Some(shorter), [false, true]),
            ("has got a horizon", Some(BatchHeader { attributes: Attributes(0x40), ..rewritten }), [false, true]),
            ("has other records", Some(rewritten), [false, false]),
            ("of another leader", Some(BatchHeader { partition_leader_epoch: LeaderEpoch(1), ..shorter }), [false; 2]),
            ("begins earlier", Some(BatchHeader { base_offset: Offset(9), ..shorter }), [false, false]),
        ] {
            assert_eq!(
                [false, true].map(|compacts| is_same_log(LastBatch::of(&read), found, compacts)),
                expected,
                "{case}"
            );
        }
    }

    #[test]
    fn tombstones_are_safe_only_within_their_retention() {
        for (now, retention_ms, expected) in
            [(1_099, 100, false), (1_100, 100, true), (999, 100, true), (1_000, 0, true)]
        {
            assert_eq!(may_lack_tombstones(Timestamp(1_000), Timestamp(now), retention_ms), expected, "{now}");
        }
    }

    #[test]
    fn a_compacted_copy_may_double() {
        let file = |run, mib: u32| DataFile { bytes: mib << 20, ..DataFile::describe(run, &batches_at(&[0])).unwrap() };
        assert!(!has_outgrown(&[file(1, 100), file(1, 100), file(2, 264)]));
        assert!(has_outgrown(&[file(1, 100), file(2, 100), file(3, 65)]));
    }
}
