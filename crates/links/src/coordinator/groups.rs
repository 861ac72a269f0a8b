//! Reads and stores the offsets of groups at their coordinators in this cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::topic_creation::create_internal_topic;
use backup::cut::OFFSETS_TOPIC;
use record::{BrokerId, Uuid};
use wire::messages::commit_link::REQUEST_BYTES_MAX;
use wire::messages::sync_link::{LinkWork, LinkedGroup};

use crate::brokers;
use crate::context::Context;
use crate::decide::checkpoint::in_portions;
use crate::error::LinkError;

/// The groups that keep offsets of their own.
#[derive(Default)]
pub struct LocalGroups {
    pub all: BTreeSet<Arc<str>>,
    /// The groups that have not read records here which they have passed at the source.
    pub trailing: BTreeSet<Arc<str>>,
    /// The groups that are of the other kind here. They are not among `all`.
    pub conflicting: BTreeSet<Arc<str>>,
}

/// The groups in this cluster whose offsets may be from a link.
#[derive(Default)]
pub struct Listing {
    /// The offsets of consumer groups that the link has stored, and that no client has replaced.
    pub consumers: Vec<LinkedGroup>,
    /// The partitions of the share groups that have never had a member, without their offsets.
    pub shares: Vec<LinkedGroup>,
    /// `true` if groups may be missing, because they have no coordinator.
    pub is_partial: bool,
}

/// Lists the groups of `link` at all coordinators.
pub async fn list(cx: &Context, link: Uuid) -> Result<Listing, LinkError> {
    let (coordinators, work) = (coordinators(cx), LinkWork { lists_groups: true, ..Default::default() });
    let mut listing = Listing { is_partial: coordinators.contains(&None), ..Default::default() };
    let requests = coordinators.into_iter().flatten().map(|broker| (broker, work.clone())).collect();
    for part in brokers::sync_all(cx, link, requests).await? {
        listing.consumers.extend(part.linked_groups);
        listing.shares.extend(part.unused_share_groups);
    }
    Ok(listing)
}

/// Returns those of `groups` that are known never to have had a member as a share group in this cluster.
pub async fn unused(cx: &Context, link: Uuid, groups: BTreeSet<Arc<str>>) -> Result<BTreeSet<Arc<str>>, LinkError> {
    if cx.image().topic(OFFSETS_TOPIC).is_none() {
        return Ok(groups);
    }
    let mut requests = BTreeMap::<_, LinkWork>::new();
    for group in groups {
        if let Some(coordinator) = coordinator_of(cx, &group) {
            requests.entry(coordinator).or_default().configured_groups.push(group);
        }
    }
    Ok(brokers::sync_all(cx, link, requests).await?.into_iter().flat_map(|part| part.configurable_groups).collect())
}

/// Stores the offsets of `groups` for `link`. Returns the groups that keep offsets of their own.
pub async fn store(cx: &Context, link: Uuid, groups: Vec<LinkedGroup>) -> Result<LocalGroups, LinkError> {
    let mut local = LocalGroups::default();
    for portion in in_portions(groups, REQUEST_BYTES_MAX / 2) {
        if cx.image().topic(OFFSETS_TOPIC).is_none() {
            create_internal_topic(&cx.node, OFFSETS_TOPIC).await;
        }
        let mut requests = BTreeMap::<_, LinkWork>::new();
        for linked in portion {
            let coordinator = coordinator_of(cx, &linked.group);
            let missing = || LinkError::new(format!("the group `{}` has no coordinator in this cluster", linked.group));
            requests.entry(coordinator.ok_or_else(missing)?).or_default().groups.push(linked);
        }
        for part in brokers::sync_all(cx, link, requests).await? {
            local.all.extend(part.local_groups);
            local.conflicting.extend(part.conflicting_groups);
            local.trailing.extend(part.trailing_groups);
        }
    }
    Ok(local)
}

/// Returns the brokers that coordinate groups, and `None` if some groups have no coordinator.
fn coordinators(cx: &Context) -> BTreeSet<Option<BrokerId>> {
    cx.image()
        .topic(OFFSETS_TOPIC)
        .into_iter()
        .flat_map(|topic| topic.partitions())
        .map(|(_, one)| one.leader)
        .collect()
}

fn coordinator_of(cx: &Context, group: &str) -> Option<BrokerId> {
    cx.image().topic(OFFSETS_TOPIC)?.partition(cx.node.coordinators.groups.partition_of(group)?)?.leader
}
