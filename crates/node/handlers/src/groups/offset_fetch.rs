//! OffsetFetch (key 9), versions 1-10: the committed offsets of consumer groups. v2 all topics, v5 leader epochs
//! (KIP-320), v6 flexible, v7 stable offsets (KIP-447), v8 many groups (KIP-709), v9 members (KIP-848), v10 topic ids.

mod response;

use std::collections::HashSet;
use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::node::Node;
use coordinator_runtime::shards::CoordinatorStepResult;
use net::Outbox;
use record::Uuid;
use wire::ErrorCode;
use wire::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};

use crate::unconfirmed_leader::UnconfirmedLeader;
use response::{CommittedOffsets, MANY_GROUPS_FROM, OffsetFetchGroup, RequestedTopic, SeenPartitions, TOPIC_IDS_FROM};

/// The largest number of topics and partitions that a request may name. Each takes far more memory in the response than
/// in the request. Requests for all offsets of groups have no limit: their responses are no larger than what is stored.
const NAMED_MAX: usize = 100_000;

/// Responds with the committed offsets of each requested group. The response waits until these offsets are durable.
/// Groups and partitions that are named several times appear once, because the metadata of a partition can be much
/// longer than its name in the request.
pub fn handle(call: &Call<'_>, request: OffsetFetchRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let require_stable = request.require_stable;
    let mut items_left = NAMED_MAX;
    let (groups, results): (Vec<OffsetFetchGroup>, Vec<_>) = match call.version() {
        MANY_GROUPS_FROM.. => {
            let mut seen = HashSet::new();
            let groups = request.groups.iter().filter(|group| seen.insert(group.group_id));
            groups.map(|group| fetch_one_of_many(call, &group, require_stable, &mut items_left)).unzip()
        }
        _ => {
            let (group, result) = fetch_only_group(call, &request, &mut items_left);
            (vec![group], vec![result])
        }
    };
    let write = move |responder: &Responder, results: Vec<_>, outbox: &mut Outbox| {
        response::respond(responder, &groups, &results, outbox);
    };
    if results.iter().flatten().all(|(_, leader)| leader.is_none()) {
        return super::respond_all(call, outbox, results.into_iter().map(|one| Ok(one?.0)).collect(), write);
    }
    super::respond_later(call, confirmed(Arc::clone(call.node), results), write)
}

/// Returns the offsets of the groups that this node still coordinates. A successor may have later commits, and the
/// consumer would process their records again.
async fn confirmed(node: Arc<Node>, results: Vec<FetchResult>) -> Vec<Result<CommittedOffsets, ErrorCode>> {
    let mut valid = Vec::new();
    for result in results {
        valid.push(match &result {
            Ok((_, Some(leader))) if !leader.is_confirmed(&node).await => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
            _ => result.map(|(offsets, _)| offsets),
        });
    }
    super::all_committed(valid).await
}

/// The committed offsets of a group with any doubt about their coordinator, or the error code.
type FetchResult = Result<(CoordinatorStepResult<CommittedOffsets>, Option<UnconfirmedLeader>), ErrorCode>;
type GroupResult = (OffsetFetchGroup, FetchResult);

fn fetch_only_group(call: &Call<'_>, request: &OffsetFetchRequest<'_>, items_left: &mut usize) -> GroupResult {
    let counts = request.topics.iter().flat_map(|topics| topics.iter()).map(|topic| topic.partition_indexes.len());
    if !take_items(items_left, counts) {
        return too_large(request.group_id);
    }
    let (authorization, mut seen) = (call.authorization(), SeenPartitions::new());
    let topics = request.topics.as_ref();
    let topics = topics.map(|topics| {
        topics.iter().map(|topic| RequestedTopic::named(&topic, &mut seen).checked(&authorization)).collect()
    });
    let group = OffsetFetchGroup { name: request.group_id.into(), topics };
    let result = fetch(call, &group, None, request.require_stable);
    (group, result)
}

fn fetch_one_of_many(
    call: &Call<'_>,
    group: &OffsetFetchRequestGroup<'_>,
    require_stable: bool,
    items_left: &mut usize,
) -> GroupResult {
    let counts = group.topics.iter().flat_map(|topics| topics.iter()).map(|topic| topic.partition_indexes.len());
    if !take_items(items_left, counts) {
        return too_large(group.group_id);
    }
    let (authorization, mut seen) = (call.authorization(), SeenPartitions::new());
    let topics = group.topics.as_ref().map(|topics| {
        let uses_ids = call.version() >= TOPIC_IDS_FROM;
        let image = call.view.image();
        let resolve = |topic| RequestedTopic::resolve(&topic, image, uses_ids, &mut seen).checked(&authorization);
        topics.iter().map(resolve).collect()
    });
    let requested = OffsetFetchGroup { name: group.group_id.into(), topics };
    // A client that isn't a member sends a null id and a negative epoch.
    let member = group.member_id.or((group.member_epoch >= 0).then_some("")).map(|id| (id, group.member_epoch));
    let result = fetch(call, &requested, member, require_stable);
    (requested, result)
}

/// Subtracts the topics and partitions that a group needs in the response from `items_left`, the number that still
/// fits. `partitions` has each topic's number of partitions. Returns `false` if they don't fit; then those of no later
/// group do.
fn take_items(items_left: &mut usize, partitions: impl Iterator<Item = usize>) -> bool {
    let items: usize = partitions.map(|partitions| partitions + 1).sum();
    let fits = items <= *items_left;
    *items_left = items_left.saturating_sub(items);
    fits
}

fn too_large(group: &str) -> GroupResult {
    (OffsetFetchGroup { name: group.into(), topics: None }, Err(ErrorCode::POLICY_VIOLATION))
}

fn fetch(call: &Call<'_>, group: &OffsetFetchGroup, member: Option<(&str, i32)>, require_stable: bool) -> FetchResult {
    let authorization = call.authorization();
    authorization.check(Operation::Describe, Resource::group(&group.name))?;
    let partitions = group.known_partitions();
    let coordinator = call.node.coordinators.groups.shard_of_group(&group.name)?;
    let leader = UnconfirmedLeader::of(coordinator.partition(), call.node);
    let mut fetched = coordinator.run(Uuid::ZERO, |shard, step| {
        shard.offset_fetch(step, &group.name, member, partitions.as_deref(), require_stable)
    })?;
    if matches!(fetched.value, Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)) {
        call.node.coordinators.groups.compare_offsets_soon();
    }
    if let (None, Ok(all)) = (&partitions, &mut fetched.value) {
        all.retain(|offset| authorization.may(Operation::Describe, Resource::topic(&offset.topic)));
    }
    Ok((fetched, leader))
}
