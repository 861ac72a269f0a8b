//! Finds out whether another registry writes to the topic. Such registries elect their writer in a classic group.

use std::time::Duration;

use api::node::Node;
use config::RegistryConfig;
use coordinator_runtime::groups::OFFSETS_TOPIC;
use record::BrokerId;
use tokio::time::timeout;
use wire::ErrorCode;
use wire::messages::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse};

/// The longest wait for the response of the group's coordinator.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// The reason why this registry must leave the topic alone.
pub struct OtherWriter {
    /// The reason in words, for clients.
    pub reason: String,
    /// `true` if the group's coordinator did not respond, and may do so in a moment.
    pub is_transient: bool,
}

/// Returns the reason to assume that another registry writes to the topic; `None` if its group has no members.
pub async fn find(node: &Node) -> Option<OtherWriter> {
    let image = std::sync::Arc::clone(node.view().image());
    if let Some(link) = image.topic(&node.config.registry.topic).and_then(|topic| image.links().filling(topic.id)) {
        let reason = format!("the link `{}` copies the schemas from another cluster", link.name);
        return Some(OtherWriter { reason, is_transient: link.state.is_ending() });
    }
    let group = node.config.registry.other_group.as_deref()?;
    match has_members(node, group).await {
        Ok(false) => None,
        Ok(true) => {
            let reason = format!("another schema registry is running: the group `{group}` has members");
            Some(OtherWriter { reason, is_transient: false })
        }
        Err(code) => {
            let key = RegistryConfig::OTHER_GROUP;
            let reason = format!(
                "another schema registry may be running: the group `{group}` of {key} can't be described ({code})"
            );
            Some(OtherWriter { reason, is_transient: code.is_retriable() })
        }
    }
}

async fn has_members(node: &Node, group: &str) -> Result<bool, ErrorCode> {
    let (view, groups) = (node.partitions.published.load_full(), &node.coordinators.groups);
    let Some(topic) = view.image().topic(OFFSETS_TOPIC) else { return Ok(false) };
    let coordinator = groups.partition_of(group).and_then(|index| topic.partition(index)?.leader);
    match coordinator.ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)? {
        here if here == node.config.node_id => {
            let members = groups.shard_of_group(group)?.read(|shard| shard.describe_group(0, group).members.len())?;
            Ok(members.value > 0)
        }
        other => has_members_at(node, other, group).await,
    }
}

async fn has_members_at(node: &Node, coordinator: BrokerId, group: &str) -> Result<bool, ErrorCode> {
    let request = DescribeGroupsRequest { groups: vec![group].into(), include_authorized_operations: false };
    let frame = timeout(WAIT_MAX, node.coordinators.background.connections().call(coordinator, &request)).await;
    let frame = frame.ok().flatten().ok_or(ErrorCode::NETWORK_EXCEPTION)?;
    let response = frame.read::<DescribeGroupsResponse<'_>>().map_err(|_| ErrorCode::NETWORK_EXCEPTION)?;
    let described = response.groups.iter().next().ok_or(ErrorCode::NETWORK_EXCEPTION)?;
    match described.error_code {
        ErrorCode::NONE | ErrorCode::GROUP_ID_NOT_FOUND => Ok(!described.members.is_empty()),
        code => Err(code),
    }
}
