//! ListGroups (key 16), versions 0-5: the groups that this broker coordinates (KIP-40). v3 flexible, v4 filter by state
//! (KIP-518), v5 by type (KIP-848).

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use api::node::Node;
use coordinator_runtime::groups::OFFSETS_TOPIC;
use coordinator_runtime::shards::HostedShard;
use metadata::Topic;
use net::Outbox;
use wire::ErrorCode;
use wire::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};

/// The states that groups can have, of all types. A filter for another state matches no group.
const STATES: [&str; 9] = [
    "Empty",
    "PreparingRebalance",
    "CompletingRebalance",
    "Stable",
    "Assigning",
    "Reconciling",
    "NotReady",
    "not_ready",
    "Dead",
];
/// The types of groups that the broker coordinates: `consumer` groups use the protocol of KIP-848.
const TYPES: [&str; 4] = ["classic", "consumer", "share", "streams"];

/// Responds with the groups that this node coordinates, or with an error while some are being loaded.
pub fn handle(call: &Call<'_>, request: ListGroupsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let states = known_names(request.states_filter.iter().map(str::trim), &STATES);
    let types = known_names(request.types_filter.iter(), &TYPES);
    let Some(coordinators) = present_shards(call.node) else {
        let error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
        call.respond(outbox, &ListGroupsResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    };
    let results = coordinators.iter().map(|coordinator| coordinator.read(|shard| shard.list_groups(&states, &types)));
    let authorization = call.authorization();
    let sees_all = authorization.may(Operation::Describe, Resource::CLUSTER);
    super::respond_all(call, outbox, results.collect(), move |responder, results, outbox| {
        let error = |result: &Result<_, ErrorCode>| result.as_ref().err().copied();
        // Another broker coordinates such a shard now. Clients send the request to all brokers.
        let error = results.iter().filter_map(error).find(|error| *error != ErrorCode::NOT_COORDINATOR);
        let listed = results.iter().flatten().flatten().filter(|_| error.is_none());
        let is_seen = |group: &&coordinator::ListedGroup| {
            sees_all || authorization.may(Operation::Describe, Resource::group(&group.group))
        };
        let groups = listed.filter(is_seen).map(|group: &coordinator::ListedGroup| ListedGroup {
            group_id: &group.group,
            protocol_type: &group.protocol_type,
            group_state: group.state,
            group_type: group.group_type,
        });
        let response = ListGroupsResponse {
            error_code: error.unwrap_or(ErrorCode::NONE),
            groups: groups.collect(),
            ..Default::default()
        };
        responder.respond(outbox, &response);
    })
}

/// Returns the shards that this node has by the newest metadata that it knows; `None` if it has yet to load one. A node
/// whose disk is slow puts new metadata in force long after the others.
fn present_shards(node: &Node) -> Option<Vec<Arc<HostedShard>>> {
    let (mut shards, view, own) = (node.coordinators.groups.shards(), node.view(), Some(node.config.node_id));
    let newest = node.cluster.control.newest_image();
    let in_force = view.image().topic(OFFSETS_TOPIC);
    let Some((in_force, newest)) = in_force.and_then(|topic| Some((topic, newest.as_ref()?.topic_by_id(topic.id)?)))
    else {
        return Some(shards);
    };
    let leader = |topic: &Topic, index| topic.partition(index)?.leader;
    shards.retain(|shard| leader(newest, shard.partition().index()).is_none_or(|id| Some(id) == own));
    let is_coming = newest.partitions().any(|(index, one)| one.leader == own && leader(in_force, index) != own);
    (!is_coming).then_some(shards)
}

/// Returns the names in a filter of ListGroups that are in `all`, each once, so that a long filter doesn't slow down
/// the comparison with every group.
///
/// The result is empty for an empty filter, which every group matches. For a filter without known names it is an empty
/// name, which no group matches.
fn known_names<'n>(filter: impl Iterator<Item = &'n str>, all: &[&'static str]) -> Vec<&'static str> {
    let (mut known, mut has_names) = (Vec::new(), false);
    for name in filter {
        has_names = true;
        let found = all.iter().find(|known| known.eq_ignore_ascii_case(name));
        known.extend(found.filter(|found| !known.contains(*found)));
    }
    if has_names && known.is_empty() {
        known.push("");
    }
    known
}
