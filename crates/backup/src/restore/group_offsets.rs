//! Restores the committed offsets of groups, and the start offsets of share groups.

use std::collections::BTreeMap;

use client::{Admin, CommittedOffset, GroupListing, RequestError, TopicPartition};

use super::topics::PlannedTopic;
use crate::error::BackupError;
use crate::manifest::GroupOffset;
use crate::part::Part;

/// The offsets of groups in the restored topics, by the id of the group and whether it is a share group.
type OffsetsByGroup<'t> = BTreeMap<(&'t str, bool), Vec<(TopicPartition, &'t GroupOffset)>>;

/// Checks that all groups with offsets in `topics` can take them.
pub async fn check(admin: &Admin, topics: &[PlannedTopic]) -> Result<(), BackupError> {
    let offsets = by_group(topics);
    if offsets.is_empty() {
        return Ok(());
    }
    let is_in_use = |listed: &GroupListing| {
        let is_share = listed.group_type.eq_ignore_ascii_case("share");
        let has_members = !["Empty", "Dead"].iter().any(|state| listed.state.eq_ignore_ascii_case(state));
        let gets_offsets = |is_share| offsets.contains_key(&(listed.group_id.as_str(), is_share));
        gets_offsets(!is_share) || has_members && gets_offsets(is_share)
    };
    match admin.list_groups(&[], &[]).await?.into_iter().find(is_in_use) {
        Some(listed) => Err(BackupError::GroupInUse(listed.group_id)),
        None => Ok(()),
    }
}

/// Stores the offsets of all groups in `topics`. The topics are new, so no offset of the cluster is replaced.
pub async fn store(admin: &Admin, topics: &[PlannedTopic]) -> Result<(), BackupError> {
    for ((group, is_share), offsets) in by_group(topics) {
        store_group(admin, group, is_share, offsets).await.map_err(BackupError::of_part(Part::Offsets))?;
    }
    Ok(())
}

async fn store_group(
    admin: &Admin,
    group: &str,
    is_share: bool,
    offsets: Vec<(TopicPartition, &GroupOffset)>,
) -> Result<(), RequestError> {
    let outcomes = if is_share {
        let starts = offsets.into_iter().map(|(partition, stored)| (partition, stored.offset)).collect();
        admin.alter_share_group_offsets(group, &starts).await?
    } else {
        // Without a leader epoch: the restored records have those of this cluster.
        let committed =
            |stored: &GroupOffset| CommittedOffset { metadata: stored.metadata.clone(), ..stored.offset.into() };
        let offsets = offsets.into_iter().map(|(partition, stored)| (partition, committed(stored))).collect();
        admin.alter_group_offsets(group, &offsets).await?
    };
    Ok(outcomes.into_iter().try_for_each(|(_, outcome)| outcome)?)
}

fn by_group(topics: &[PlannedTopic]) -> OffsetsByGroup<'_> {
    let mut groups = OffsetsByGroup::new();
    for topic in topics {
        for stored in &topic.copy.offsets {
            let partition = TopicPartition { topic: topic.target.name.clone(), partition: stored.partition };
            groups.entry((&stored.group, stored.is_share)).or_default().push((partition, stored));
        }
    }
    groups
}
