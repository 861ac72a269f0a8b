//! Brings the change of a link to the active controller.

use controller_runtime::control::on_behalf_of;
use controller_runtime::default_replication_factor::decided_here;
use controller_runtime::peers::decision;
use metadata::decide::{CommitLink, CreateTopics, NewTopic};
use metadata::{MetadataOp, Reply};
use net::outgoing::ResponseFrame;
use wire::KafkaError;
use wire::messages::commit_link::{CommitLinkRequest, CommitLinkResponse, LinkChange, LinkChangeOutcome, MirrorChange};

use crate::node::Node;

/// Has the active controller commit `change`.
///
/// # Errors
/// The controller has refused the change, or no controller has responded. In that case it may still take effect.
pub async fn commit(node: &Node, change: LinkChange) -> Result<LinkChangeOutcome, KafkaError> {
    let is_active = node.cluster.quorum.state().is_active;
    if is_active {
        return decide_here(node, change).await;
    }
    let decided = |frame: &ResponseFrame| {
        let response = frame.read::<CommitLinkResponse<'_>>().ok()?;
        Some(decision(response.error_code, response.error_message)?.map(|()| response.outcome.into_value()))
    };
    node.cluster.peers.ask_active(&CommitLinkRequest { change: change.into() }, decided).await?
}

/// Has this node's controller decide on `change`.
pub async fn decide_here(node: &Node, change: LinkChange) -> Result<LinkChangeOutcome, KafkaError> {
    let topic = |MirrorChange { mirror, configs, .. }: &MirrorChange| NewTopic {
        name: mirror.name.to_string(),
        id: mirror.topic_id,
        num_partitions: i32::try_from(mirror.begins.len()).unwrap_or(i32::MAX),
        replication_factor: change.link.settings.replication_factor,
        assignments: Vec::new(),
        configs: configs.iter().flatten().map(|one| (one.name.to_string(), Some(one.value.to_string()))).collect(),
    };
    let topics = change.mirrors.iter().filter(|one| one.is_new).map(topic).collect();
    let creation =
        decided_here(CreateTopics { topics, ..node.topic_creation(false) }, &node.config, node.view().image());
    let user = change.user.as_deref().map(str::to_owned);
    let intent = MetadataOp::CommitLink(Box::new(CommitLink { change, creation, rules: node.config_rules() }));
    match on_behalf_of(user, node.cluster.control.ask(intent)).await {
        Ok(Reply::CommitLink(outcome)) => Ok(outcome),
        Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
        Err(error) => Err(KafkaError::new(error.code(), error.to_string())),
    }
}
