//! Decides whether the offsets of a cut count, and which ones count in their place.

use std::collections::HashMap;

use record::Offset;

use crate::manifest::GroupOffset;

/// The number of schema ids that a restore or a failover skips, because the lost cluster may have given them out since
/// the last cut. Records and running producers may have such ids.
pub const SKIPPED_SCHEMA_IDS: i32 = 10_000;

/// Returns whether a copy whose partitions end at `ends` has all records below `high_watermarks`.
pub fn has_reached(ends: &[Offset], high_watermarks: &[Offset]) -> bool {
    high_watermarks.iter().enumerate().all(|(index, mark)| ends.get(index).copied().unwrap_or_default() >= *mark)
}

/// Returns the offsets of one topic that count in place of `latest`, those of a cut that the copy has not reached.
/// `consistent` has the offsets of the last cut that was reached, and `starts` its log start offsets.
///
/// No offset is left out: a group without one would begin at the end of the log by default.
pub fn held_offsets(latest: &[GroupOffset], consistent: &[GroupOffset], starts: &[Offset]) -> Vec<GroupOffset> {
    let known: HashMap<_, _> = consistent.iter().map(|one| ((&one.group, one.is_share, one.partition), one)).collect();
    let held = |latest: &GroupOffset| {
        let earlier = known.get(&(&latest.group, latest.is_share, latest.partition)).map(|one| (*one).clone());
        let earlier = earlier.unwrap_or_else(|| {
            let offset = starts.get(latest.partition.0 as usize).copied().unwrap_or_default();
            GroupOffset { offset, metadata: String::new(), ..latest.clone() }
        });
        // A group that was set back has to read the records in between again.
        if latest.offset <= earlier.offset { latest.clone() } else { earlier }
    };
    latest.iter().map(held).collect()
}

/// Returns whether `topic` is a repartition topic of Kafka Streams, which deletes records as soon as it has processed
/// them. A copy that is a moment behind misses some, and that is no accident: until it has reached a cut with their
/// results, it has the offsets from which the application writes them again.
pub fn is_repartition(topic: &str) -> bool {
    topic.ends_with("-repartition")
}

/// Returns whether `topic`, whose configs `config` returns, loses records only because they are processed.
pub fn deletes_only_processed<'c>(topic: &str, config: impl Fn(&str) -> Option<&'c str>) -> bool {
    is_repartition(topic) && ["retention.ms", "retention.bytes"].into_iter().all(|key| config(key) == Some("-1"))
}

#[cfg(test)]
mod tests {
    use record::PartitionIndex;

    use super::*;

    fn offsets(of_groups: &[(&str, i64)]) -> Vec<GroupOffset> {
        let offset = |&(group, offset): &(&str, i64)| GroupOffset {
            group: group.to_owned(),
            is_share: group == "queue",
            partition: PartitionIndex(0),
            offset: Offset(offset),
            metadata: String::new(),
        };
        of_groups.iter().map(offset).collect()
    }

    #[test]
    fn a_held_group_is_neither_ahead_of_the_last_cut_nor_of_itself() {
        let consistent = offsets(&[("moved", 5), ("queue", 6), ("set back", 8), ("deleted", 9)]);
        let latest = offsets(&[("moved", 20), ("queue", 20), ("set back", 4), ("new", 20)]);
        let expected = offsets(&[("moved", 5), ("queue", 6), ("set back", 4), ("new", 2)]);
        assert_eq!(held_offsets(&latest, &consistent, &[Offset(2)]), expected);
    }

    #[test]
    fn a_partition_that_the_copy_lacks_is_reached_only_while_it_is_empty() {
        for (marks, expected) in [([3, 0], true), ([2, 0], true), ([4, 0], false), ([3, 1], false)] {
            assert_eq!(has_reached(&[Offset(3)], &marks.map(Offset)), expected, "{marks:?}");
        }
    }
}
