//! Sends SyncLink to the brokers of this cluster, and joins their parts of a link's state.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::Image;
use metadata::records::{LinkRecord, MirrorRecord};
use record::{BrokerId, PartitionIndex, TopicId, Uuid};
use tokio::time::timeout;
use wire::messages::describe_links::{LinkReport, LinkStatus, MirrorPartition, MirrorStatus};
use wire::messages::sync_link::{LinkPart, LinkWork, SyncLinkRequest, SyncLinkResponse};

use crate::context::Context;
use crate::decide::checkpoint::without_lost_checkpoint;
use crate::decide::coordinator_of;
use crate::error::LinkError;
use crate::local_part;

/// The time after which a broker's part of the state counts as unknown.
const STATUS_WITHIN: Duration = Duration::from_secs(3);

/// Sends `request` for `link` to `broker`, which may be this one.
pub async fn sync(cx: &Context, link: Uuid, broker: BrokerId, request: LinkWork) -> Result<LinkPart, LinkError> {
    let request = LinkWork { link_id: link, sender: cx.node.config.node_id, ..request };
    if broker == request.sender {
        return local_part::sync(cx, request).await;
    }
    let is_for_status = request.groups.is_empty() && request.starts.is_empty() && !request.leaves_gap;
    let request = SyncLinkRequest { work: request.into() };
    let frame = if is_for_status {
        timeout(STATUS_WITHIN, cx.for_status.call_unlisted(broker, &request)).await.ok().flatten()
    } else {
        cx.for_work.call_unlisted(broker, &request).await
    };
    let frame = frame.ok_or_else(|| LinkError::new(format!("node {broker} doesn't respond")))?;
    let response: SyncLinkResponse<'_> = frame.read().map_err(LinkError::new)?;
    if response.error_code.is_none() {
        return Ok(response.part.into_value());
    }
    let reason = response.error_message.unwrap_or(response.error_code.message());
    Err(LinkError::new(format!("on node {broker}: {reason}")))
}

/// Sends each request to its broker, all at once. Waits for all responses also after a failure.
pub async fn sync_all(
    cx: &Context,
    link: Uuid,
    requests: BTreeMap<BrokerId, LinkWork>,
) -> Result<Vec<LinkPart>, LinkError> {
    join_all(requests.into_iter().map(|(broker, request)| sync(cx, link, broker, request))).await.into_iter().collect()
}

/// Returns the leader of a partition in this cluster.
pub fn leader_of(image: &Image, topic: TopicId, index: PartitionIndex) -> Option<BrokerId> {
    image.topic_by_id(topic)?.partition(index)?.leader
}

/// Returns the brokers that lead a partition of a link's mirrors.
pub fn leaders(image: &Image, link: Uuid) -> BTreeSet<BrokerId> {
    let topics = image.links().mirrors_of(link).filter_map(|mirror| image.topic_by_id(mirror.topic_id));
    topics.flat_map(|topic| topic.partitions().filter_map(|(_, partition)| partition.leader)).collect()
}

/// Collects the state of a link. Whatever no broker reports is unknown, with the reason.
pub async fn status(cx: &Context, id: Uuid) -> Result<LinkStatus, LinkError> {
    let image = cx.image();
    let (link, coordinator) = (image.links().by_id(id).ok_or_else(LinkError::no_link)?, coordinator_of(&image, id));
    let mut asked = leaders(&image, id);
    asked.insert(coordinator);
    let responses = join_all(asked.iter().map(|broker| sync(cx, id, *broker, LinkWork::default()))).await;
    let responses: BTreeMap<_, _> = asked.into_iter().zip(responses).collect();
    let mut reported = HashMap::new();
    for (broker, response) in &responses {
        let partitions = response.iter().flat_map(|response| &response.partitions);
        reported.extend(partitions.map(|one| ((*broker, one.topic_id, one.index), one)));
    }
    let silence = |broker| responses[&broker].as_ref().err().map(LinkError::text);
    let partition = |topic_id, index| {
        let leader = leader_of(&image, topic_id, index);
        leader.and_then(|leader| reported.get(&(leader, topic_id, index)).copied().cloned()).unwrap_or_else(|| {
            let problem = leader.and_then(silence).unwrap_or_else(|| "the mirror has no leader".into());
            MirrorPartition { topic_id, index, problem: Some(problem), ..Default::default() }
        })
    };
    let mirrors = image.links().mirrors_of(id).map(|mirror| MirrorStatus {
        partitions: (0..mirror.begins.len() as i32)
            .map(|index| partition(mirror.topic_id, PartitionIndex(index)))
            .collect(),
        mirror: MirrorRecord::clone(mirror),
    });
    let mut mirrors: Vec<MirrorStatus> = mirrors.collect();
    mirrors.sort_unstable_by(|a, b| a.mirror.name.cmp(&b.mirror.name));
    let report = responses[&coordinator].as_ref().ok().and_then(|response| response.report.clone());
    Ok(without_lost_checkpoint(LinkStatus {
        link: LinkRecord::clone(link),
        now_ms: cx.node.clock.now_ms(),
        coordinator,
        is_known_to_all: responses.values().flatten().all(|response| response.epoch == link.epoch),
        schema_topic: cx.node.config.registry.topic.as_str().into(),
        report: report.unwrap_or_else(|| LinkReport { problem: silence(coordinator), ..Default::default() }),
        mirrors,
        deleted_mirrors: image.links().deleted_since_checkpoint(id).map(|of| Arc::clone(&of.name)).collect(),
    }))
}
