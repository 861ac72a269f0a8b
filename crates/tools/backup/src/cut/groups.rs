//! Lists the groups of a cluster and reads their offsets.
//!
//! Brokers list only the groups that they coordinate, and report no error for a group without a coordinator. A backup
//! that took such a list for complete would drop the offsets of the missing groups.

use std::collections::{BTreeSet, HashMap};

use client::{
    Admin, BrokerId, CommittedOffset, ErrorCode, GroupListing, Outcomes, Refusal, RequestError, Topic, TopicPartition,
};
use futures_util::future::join_all;
use record::{LeaderEpoch, Offset};

use crate::manifest::GroupOffset;

/// The topic whose leaders coordinate the groups.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topic whose leaders store the start offsets of share groups.
const SHARE_STATE_TOPIC: &str = "__share_group_state";
/// The offset of a share group in an assigned partition without a stored start. Its workers may hold records there:
/// Apache Kafka stores the start only with the first acknowledgement.
const NO_START: Offset = Offset(-1);
/// The maximum number of times that the offsets are read while coordinators move.
const ATTEMPTS: usize = 3;
/// The number of groups that are read at a time, of those that take two round trips each: share groups, and groups
/// whose coordinator is not ready.
const GROUPS_AT_A_TIME: usize = 64;

/// The offsets of groups by the name of the topic. A topic has an error if one of its offsets can't be read.
pub type OffsetsByTopic = HashMap<String, Result<Vec<GroupOffset>, Refusal>>;

/// The groups that the client may list but not describe, each with the refusal.
pub type DeniedGroups = Vec<(String, Refusal)>;

/// Returns the offsets of the wanted groups. Fails if a partition of the coordinators' internal topics has no leader,
/// which only a user who may describe these topics can see.
pub async fn read_offsets(
    admin: &Admin,
    is_wanted: &(dyn Fn(&str) -> bool + Sync),
) -> Result<(OffsetsByTopic, DeniedGroups), RequestError> {
    for _ in 0..ATTEMPTS {
        let before = coordinator_epochs(admin).await?;
        let mut groups = admin.list_groups(&[], &[]).await?;
        groups.retain(|listed| is_wanted(&listed.group_id));
        let offsets = offsets_of(admin, &groups).await?;
        // A group that moves between the requests to two brokers may be listed by neither.
        if coordinator_epochs(admin).await? == before {
            return Ok(offsets);
        }
    }
    Err(unavailable("their coordinators keep moving".to_owned()))
}

/// Gives the share groups without a stored start in `offsets` the `starts` of the logs, so that they skip nothing.
/// Returns the groups that get records by that.
pub fn fill_starts(offsets: &mut [GroupOffset], starts: &[Offset], ends: &[Offset]) -> BTreeSet<String> {
    let mut groups = BTreeSet::new();
    for one in offsets.iter_mut().filter(|one| one.is_share && one.offset == NO_START) {
        let at = one.partition.0 as usize;
        one.offset = starts.get(at).copied().unwrap_or_default();
        groups.extend((starts.get(at) < ends.get(at)).then(|| one.group.clone()));
    }
    groups
}

/// Returns the leader epochs of the coordinators' partitions. Fails if one of the partitions has no leader.
async fn coordinator_epochs(admin: &Admin) -> Result<Vec<LeaderEpoch>, RequestError> {
    let described = admin.describe_topics(&[OFFSETS_TOPIC, SHARE_STATE_TOPIC]).await?;
    let mut epochs = Vec::new();
    for Topic { name, partitions, .. } in described.into_iter().filter_map(|(_, topic)| topic.ok()) {
        if let Some(offline) = partitions.iter().find(|partition| partition.leader == BrokerId::NONE) {
            return Err(unavailable(format!("{name}-{} has no leader", offline.index)));
        }
        epochs.extend(partitions.iter().map(|partition| partition.leader_epoch));
    }
    // Brokers return the topics in any order.
    epochs.sort_unstable();
    Ok(epochs)
}

fn unavailable(reason: String) -> RequestError {
    let subject = "the offsets of some groups can't be read".to_owned();
    Refusal { subject, code: ErrorCode::COORDINATOR_NOT_AVAILABLE, message: Some(reason) }.into()
}

async fn offsets_of(admin: &Admin, groups: &[GroupListing]) -> Result<(OffsetsByTopic, DeniedGroups), RequestError> {
    let ids: Vec<&str> = groups.iter().filter(|listed| !is_share(listed)).map(|listed| &*listed.group_id).collect();
    let mut at_once = admin.last_committed_offsets_at_once(&ids).await;
    let mut read: Vec<_> = groups.iter().map(|listed| at_once.remove(&listed.group_id).map(Ok)).collect();
    let mut missing: Vec<_> = groups.iter().zip(&mut read).filter(|(_, offsets)| offsets.is_none()).collect();
    for some in missing.chunks_mut(GROUPS_AT_A_TIME) {
        let reads: Vec<_> = some.iter().map(|(listed, _)| offsets_of_group(admin, listed)).collect();
        for ((_, offsets), found) in some.iter_mut().zip(join_all(reads).await) {
            **offsets = Some(match found {
                Err(RequestError::Refused(refusal)) if refusal.code == ErrorCode::GROUP_AUTHORIZATION_FAILED => {
                    Err(refusal)
                }
                found => Ok(found?),
            });
        }
    }
    let (mut by_topic, mut denied) = (OffsetsByTopic::new(), Vec::new());
    for (listed, offsets) in groups.iter().zip(read) {
        match offsets.expect("each group was read") {
            Ok(offsets) => add(&mut by_topic, listed, offsets),
            Err(refusal) => denied.push((listed.group_id.clone(), refusal)),
        }
    }
    Ok((by_topic, denied))
}

fn add(by_topic: &mut OffsetsByTopic, listed: &GroupListing, offsets: Outcomes<TopicPartition, CommittedOffset>) {
    for (TopicPartition { topic, partition }, found) in offsets {
        match (by_topic.entry(topic).or_insert(Ok(Vec::new())), found) {
            (Ok(of_topic), Ok(CommittedOffset { offset, metadata, .. })) => {
                let (group, is_share) = (listed.group_id.clone(), is_share(listed));
                of_topic.push(GroupOffset { group, is_share, partition, offset, metadata });
            }
            (of_topic, Err(refusal)) => *of_topic = Err(refusal),
            (Err(_), Ok(_)) => {}
        }
    }
}

async fn offsets_of_group(
    admin: &Admin,
    listed: &GroupListing,
) -> Result<Outcomes<TopicPartition, CommittedOffset>, RequestError> {
    if !is_share(listed) {
        return admin.last_committed_offsets(&listed.group_id).await;
    }
    let starts = admin.share_group_offsets(&listed.group_id).await?.into_iter();
    Ok(starts.map(|(partition, start)| (partition, start.map(|start| start.unwrap_or(NO_START).into()))).collect())
}

fn is_share(listed: &GroupListing) -> bool {
    listed.group_type.eq_ignore_ascii_case("share")
}
