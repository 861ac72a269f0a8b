//! Reads and stores the offsets of groups at their coordinators in this cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::topic_creation::create_internal_topic;
use backup::cut::OFFSETS_TOPIC;
use record::Uuid;
use wire::messages::commit_link::REQUEST_BYTES_MAX;
use wire::messages::sync_link::{LinkWork, LinkedGroup};

use crate::brokers;
use crate::context::Context;
use crate::decide::checkpoint::in_portions;
use crate::error::LinkError;

/// Returns the offsets of consumer groups that `link` has stored, and that no client has replaced.
pub async fn list(cx: &Context, link: Uuid) -> Result<Vec<LinkedGroup>, LinkError> {
    let (image, listing) = (cx.image(), LinkWork { lists_groups: true, ..Default::default() });
    let shards = image.topic(OFFSETS_TOPIC).into_iter().flat_map(|topic| topic.partitions());
    let requests = shards.filter_map(|(_, shard)| Some((shard.leader?, listing.clone()))).collect();
    Ok(brokers::sync_all(cx, link, requests).await?.into_iter().flat_map(|part| part.linked_groups).collect())
}

/// Stores the offsets of `groups` for `link`. Returns the groups that keep offsets of their own.
pub async fn store(cx: &Context, link: Uuid, groups: Vec<LinkedGroup>) -> Result<BTreeSet<Arc<str>>, LinkError> {
    let mut local = BTreeSet::new();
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
        local.extend(brokers::sync_all(cx, link, requests).await?.into_iter().flat_map(|part| part.local_groups));
    }
    Ok(local)
}
