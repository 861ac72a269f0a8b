//! Asks the source whether its groups have finished, before a promotion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::cut::TopicCut;
use client::{Admin, TopicPartition};
use futures_util::future::try_join_all;

use crate::error::LinkError;

/// The number of groups whose offsets are read at a time.
pub const GROUPS_AT_A_TIME: usize = 64;

/// Returns the groups with offsets in `cut` that have members.
pub async fn groups_with_members(admin: &Admin, cut: &[TopicCut]) -> Result<Vec<Arc<str>>, LinkError> {
    let copied: BTreeSet<&str> =
        cut.iter().flat_map(|topic| topic.offsets.iter().flatten()).map(|one| &*one.group).collect();
    let mut groups = admin.list_groups(&[], &[]).await?;
    groups.retain(|one| {
        copied.contains(&*one.group_id) && !["Empty", "Dead"].iter().any(|state| one.state.eq_ignore_ascii_case(state))
    });
    Ok(groups.into_iter().map(|one| one.group_id.into()).collect())
}

/// Waits for the transactions that commit offsets of the groups in `cut`, and returns whether the offsets are still
/// those of the cut. The records of a transaction may be readable before its offsets are (KIP-447).
pub async fn has_final_offsets(admin: &Admin, cut: &[TopicCut]) -> Result<bool, LinkError> {
    let mut groups = BTreeMap::<&str, BTreeMap<_, _>>::new();
    for topic in cut {
        for one in topic.offsets.iter().flatten().filter(|one| !one.is_share) {
            let partition = TopicPartition { topic: topic.topic.name.clone(), partition: one.partition };
            groups.entry(&one.group).or_default().insert(partition, one.offset);
        }
    }
    for groups in Vec::from_iter(groups).chunks(GROUPS_AT_A_TIME) {
        let stable = try_join_all(groups.iter().map(|(group, _)| admin.group_offsets(group, None))).await?;
        for ((_, copied), stable) in groups.iter().zip(stable) {
            for (partition, committed) in stable {
                if let Some(copied) = copied.get(&partition)
                    && *copied != committed?.offset
                {
                    return Ok(false);
                }
            }
        }
    }
    Ok(true)
}
