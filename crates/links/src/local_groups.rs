//! Stores and lists a link's offsets for the groups that this broker coordinates.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use api::node::Node;
use coordinator::{LinkedCommit, Shard};
use coordinator_runtime::group_lag::first_record::Search;
use futures_util::future::join_all;
use record::{Offset, Uuid};
use wire::ErrorCode;
use wire::messages::sync_link::{LinkPart, LinkedGroup, LinkedOffset};

use crate::context::Context;
use crate::error::LinkError;

/// The longest wait for the first unread records of groups.
const SEARCH_WITHIN: Duration = Duration::from_secs(2);

/// Stores the offsets of `groups`, and adds those that keep their own ones to `part`.
pub async fn store(cx: &Context, groups: &[LinkedGroup], part: &mut LinkPart) -> Result<(), LinkError> {
    let (conflicting, groups): (Vec<_>, Vec<_>) = groups.iter().partition(|one| is_of_other_kind(&cx.node, one));
    part.conflicting_groups.extend(conflicting.into_iter().map(|one| Arc::clone(&one.group)));
    let mut lags = Vec::new();
    for (linked, stored) in groups.iter().zip(join_all(groups.iter().map(|one| store_offsets(&cx.node, one))).await) {
        let effect = stored.map_err(|error| LinkError::new(format!("group `{}`: {error}", linked.group)))?;
        part.local_groups.extend(effect.keeps_own.then(|| Arc::clone(&linked.group)));
        for (topic, partition, offsets) in effect.lags {
            lags.push((&linked.group, Search { topic, partition, from: offsets.start }, offsets.end));
        }
    }
    part.trailing_groups.extend(with_records(cx, &lags).await);
    Ok(())
}

/// Returns whether only one of `linked` and the group of its name in this cluster is a share group.
fn is_of_other_kind(node: &Node, LinkedGroup { group, is_share, .. }: &LinkedGroup) -> bool {
    is_known_that(node, group, |state| state.has_group(group) && state.has_share_group(group) != *is_share)
}

/// Returns whether this broker has loaded the shard of `group`, and `holds` is true for it.
fn is_known_that(node: &Node, group: &str, holds: impl FnOnce(&Shard) -> bool) -> bool {
    node.coordinators.groups.shard_of_group(group).is_ok_and(|shard| shard.read(holds).is_ok_and(|read| read.value))
}

/// Returns the groups whose search may find a record below the given offset. No member commits past markers or
/// deleted records while its topic is idle.
async fn with_records(cx: &Context, lags: &[(&Arc<str>, Search, Offset)]) -> BTreeSet<Arc<str>> {
    let searches = lags.iter().map(|(_, search, _)| *search).collect();
    let found: HashMap<_, _> = cx.finder.find(searches, SEARCH_WITHIN).await.into_iter().collect();
    let unread = lags.iter().filter(|(_, search, end)| found.get(search).is_none_or(|first| first.offset < *end));
    unread.map(|(group, ..)| Arc::clone(group)).collect()
}

/// Stores the offsets of a group that this broker coordinates.
async fn store_offsets(node: &Node, linked: &LinkedGroup) -> Result<LinkedCommit, LinkError> {
    let shard = node.coordinators.groups.shard_of_group(&linked.group)?;
    shard.check_writable()?;
    if !linked.is_share {
        return Ok(shard.run(Uuid::ZERO, |state, step| state.commit_linked(step, linked))?.committed().await??);
    }
    let known = shard.read(|state| state.initialized_share_partitions(&linked.group))?.value;
    let is_known = |one: &LinkedOffset| known.get(&one.topic_id).is_some_and(|indexes| indexes.contains(&one.index.0));
    let wanted = linked.offsets.iter().filter(|one| !linked.only_missing || !is_known(one));
    let starts = wanted.map(|one| ((one.topic_id, one.index.0), Some(one.offset))).collect();
    match node.coordinators.share_groups.follow_link(&linked.group, starts).await {
        Ok(effect) => Ok(effect),
        Err(error) if [ErrorCode::NON_EMPTY_GROUP, ErrorCode::GROUP_ID_NOT_FOUND].contains(&error.code) => {
            Ok(LinkedCommit { keeps_own: true, ..Default::default() })
        }
        Err(error) => Err(error.into()),
    }
}

/// Adds the offsets that `link` has stored to `part`, and the share groups that never had a member.
pub fn list(cx: &Context, link: Uuid, part: &mut LinkPart) -> Result<(), LinkError> {
    let image = cx.image();
    for shard in cx.node.coordinators.groups.shards() {
        part.linked_groups.extend(shard.read(|state| state.linked_groups(image.links(), link))?.value);
        part.unused_share_groups.extend(shard.read(|state| state.unused_share_groups())?.value);
    }
    Ok(())
}

/// Returns whether this broker knows that `group` has never had a member as a share group.
pub fn is_unused(cx: &Context, group: &str) -> bool {
    is_known_that(&cx.node, group, |state| state.last_share_assignment(group).is_none())
}
