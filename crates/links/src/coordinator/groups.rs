//! Reads and stores the offsets of groups at their coordinators in this cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::topic_creation::create_internal_topic;
use backup::cut::OFFSETS_TOPIC;
use record::Uuid;
use wire::messages::commit_link::REQUEST_BYTES_MAX;
use wire::messages::sync_link::{LinkPart, LinkWork, LinkedGroup};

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
}

/// Returns the offsets of consumer groups that `link` has stored, and that no client has replaced. Also returns the
/// partitions of the share groups that have never had a member, without their offsets.
pub async fn list(cx: &Context, link: Uuid) -> Result<Vec<LinkedGroup>, LinkError> {
    let parts = listings(cx, link).await?;
    Ok(parts.into_iter().flat_map(|part| [part.linked_groups, part.unused_share_groups]).flatten().collect())
}

/// Returns the share groups that have had a member in this cluster.
pub async fn used_share_groups(cx: &Context, link: Uuid) -> Result<BTreeSet<Arc<str>>, LinkError> {
    Ok(listings(cx, link).await?.into_iter().flat_map(|part| part.used_share_groups).collect())
}

async fn listings(cx: &Context, link: Uuid) -> Result<Vec<LinkPart>, LinkError> {
    let (image, listing) = (cx.image(), LinkWork { lists_groups: true, ..Default::default() });
    let shards = image.topic(OFFSETS_TOPIC).into_iter().flat_map(|topic| topic.partitions());
    let requests = shards.filter_map(|(_, shard)| Some((shard.leader?, listing.clone()))).collect();
    brokers::sync_all(cx, link, requests).await
}

/// Stores the offsets of `groups` for `link`. Returns the groups that keep offsets of their own.
pub async fn store(cx: &Context, link: Uuid, groups: Vec<LinkedGroup>) -> Result<LocalGroups, LinkError> {
    let mut local = LocalGroups::default();
    for portion in in_portions(groups, REQUEST_BYTES_MAX / 2) {
        if cx.image().topic(OFFSETS_TOPIC).is_none() {
            create_internal_topic(&cx.node, OFFSETS_TOPIC).await;
        }
        let (image, mut requests) = (cx.image(), BTreeMap::<_, LinkWork>::new());
        for linked in portion {
            let index = cx.node.coordinators.groups.partition_of(&linked.group);
            let coordinator = index.and_then(|index| image.topic(OFFSETS_TOPIC)?.partition(index)?.leader);
            let missing = || LinkError::new(format!("the group `{}` has no coordinator in this cluster", linked.group));
            requests.entry(coordinator.ok_or_else(missing)?).or_default().groups.push(linked);
        }
        for part in brokers::sync_all(cx, link, requests).await? {
            local.all.extend(part.local_groups);
            local.trailing.extend(part.trailing_groups);
        }
    }
    Ok(local)
}
