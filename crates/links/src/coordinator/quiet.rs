//! Asks the source whether its groups have finished, before a promotion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::cut::TopicCut;
use client::{Admin, GroupMember, TopicPartition};
use futures_util::future::try_join_all;

use crate::decide::selection::Selection;
use crate::error::LinkError;

/// The number of groups whose offsets are read at a time.
pub const GROUPS_AT_A_TIME: usize = 64;

/// Returns the chosen groups with members that have offsets in `cut`, or that read its topics without a commit so far.
pub async fn groups_with_members(
    admin: &Admin,
    selection: &Selection,
    cut: &[TopicCut],
) -> Result<Vec<Arc<str>>, LinkError> {
    let copied: BTreeSet<&str> =
        cut.iter().flat_map(|topic| topic.offsets.iter().flatten()).map(|one| &*one.group).collect();
    let topics: BTreeSet<&str> = cut.iter().map(|of| &*of.topic.name).collect();
    let mut listed = admin.list_groups(&[], &[]).await?;
    listed.retain(|one| {
        selection.has_group(&one.group_id)
            && !["Empty", "Dead"].iter().any(|state| one.state.eq_ignore_ascii_case(state))
    });
    let (mut groups, others): (Vec<_>, Vec<_>) =
        listed.iter().map(|one| &*one.group_id).partition(|group| copied.contains(group));
    for some in others.chunks(GROUPS_AT_A_TIME) {
        let reads = try_join_all(some.iter().map(|group| reads_any(admin, group, &topics))).await?;
        groups.extend(some.iter().zip(reads).filter_map(|(group, reads)| reads.then_some(*group)));
    }
    Ok(groups.into_iter().map(Arc::from).collect())
}

/// Returns whether `group` has a member for one of `topics`; `false` if the link may not know that.
async fn reads_any(admin: &Admin, group: &str, topics: &BTreeSet<&str>) -> Result<bool, LinkError> {
    let reads = |member: &GroupMember| {
        member.assigned.iter().map(|one| &one.topic).chain(&member.topics).any(|topic| topics.contains(&**topic))
    };
    match admin.describe_any_groups(&[group]).await?.pop() {
        Some((_, Ok(found))) => Ok(found.description().members.iter().any(reads)),
        Some((_, Err(refusal))) if refusal.code.is_retriable() => Err(refusal.into()),
        _ => Ok(false),
    }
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
