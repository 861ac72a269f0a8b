//! Restores the committed offsets of groups, and the start offsets of share groups.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Admin, CommittedOffset, ErrorCode, GroupListing, HAS_OFFSETS, Refusal, RequestError, TopicPartition};
use record::Offset;
use tokio::time::{Instant, sleep};

use super::topics::PlannedTopic;
use crate::error::BackupError;
use crate::manifest::GroupOffset;
use crate::part::Part;

/// The longest time in which a coordinator may not know a new topic yet.
const METADATA_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The offsets of groups in the restored topics, by the id of the group and whether it is a share group.
type OffsetsByGroup<'t> = BTreeMap<(&'t str, bool), Vec<(TopicPartition, &'t GroupOffset)>>;

/// Checks that all groups with offsets in `topics` can take them.
pub async fn check(admin: &Admin, topics: &[PlannedTopic]) -> Result<(), BackupError> {
    let offsets = by_group(topics);
    if offsets.is_empty() {
        return Ok(());
    }
    // Consumers that were started since an earlier attempt are waiting for this one.
    let is_continued = topics.iter().any(|topic| topic.unfinished.is_some());
    let is_in_use = |listed: &GroupListing| {
        let is_share = listed.group_type.eq_ignore_ascii_case("share");
        let has_members = !["Empty", "Dead"].iter().any(|state| listed.state.eq_ignore_ascii_case(state));
        let gets_offsets = |is_share| offsets.contains_key(&(listed.group_id.as_str(), is_share));
        gets_offsets(!is_share) || has_members && !is_continued && gets_offsets(is_share)
    };
    match admin.list_groups(&[], &[]).await?.into_iter().find(is_in_use) {
        Some(listed) => Err(BackupError::GroupInUse(listed.group_id)),
        None => Ok(()),
    }
}

/// Stores the offsets of all groups in `topics`. The topics are new, so no offset of the cluster is replaced.
pub async fn store(admin: &Admin, topics: &[PlannedTopic]) -> Result<(), BackupError> {
    let deadline = Instant::now() + METADATA_TIMEOUT;
    for ((group, is_share), offsets) in by_group(topics) {
        while let Err(error) = store_group(admin, group, is_share, &offsets).await {
            match error.code() {
                Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) if Instant::now() < deadline => sleep(RETRY_PAUSE).await,
                Some(ErrorCode::NON_EMPTY_GROUP) if has_start_offsets(admin, group, &offsets).await? => break,
                Some(ErrorCode::NON_EMPTY_GROUP | ErrorCode::UNKNOWN_MEMBER_ID) => {
                    return Err(BackupError::GroupInUse(group.to_owned()));
                }
                _ => return Err(BackupError::of_part(Part::Offsets)(error)),
            }
        }
    }
    release_consumers(admin, topics).await
}

/// Tells the coordinators that groups without an offset in `topics` get none.
async fn release_consumers(admin: &Admin, topics: &[PlannedTopic]) -> Result<(), BackupError> {
    let values: Vec<String> = topics.iter().map(|topic| format!("{}{HAS_OFFSETS}", topic.restore_id)).collect();
    let changes = topics.iter().zip(&values).map(|(topic, value)| (topic.target.name.as_str(), Some(value.as_str())));
    Ok(admin.alter_unfinished_restores(&changes.collect::<Vec<_>>()).await?)
}

/// Returns whether an earlier attempt has given the share group `group` a start offset in each of these partitions.
/// Workers give it none while a topic is unfinished.
async fn has_start_offsets(
    admin: &Admin,
    group: &str,
    offsets: &[(TopicPartition, &GroupOffset)],
) -> Result<bool, RequestError> {
    let present: BTreeMap<_, _> = admin.share_group_offsets(group).await?.into_iter().collect();
    let has_start = |outcome: &Result<Option<Offset>, Refusal>| match outcome {
        Ok(start) => start.is_some(),
        // Only for a partition with a start offset does the coordinator look up the end, which is not available yet.
        Err(refusal) => refusal.code == ErrorCode::OFFSET_NOT_AVAILABLE,
    };
    Ok(offsets.iter().all(|(partition, _)| present.get(partition).is_some_and(has_start)))
}

async fn store_group(
    admin: &Admin,
    group: &str,
    is_share: bool,
    offsets: &[(TopicPartition, &GroupOffset)],
) -> Result<(), RequestError> {
    let outcomes = if is_share {
        let starts = offsets.iter().map(|(partition, stored)| (partition.clone(), stored.offset)).collect();
        admin.alter_share_group_offsets(group, &starts).await?
    } else {
        // Without a leader epoch: the restored records have those of this cluster.
        let committed =
            |stored: &GroupOffset| CommittedOffset { metadata: stored.metadata.clone(), ..stored.offset.into() };
        let offsets = offsets.iter().map(|(partition, stored)| (partition.clone(), committed(stored))).collect();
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
