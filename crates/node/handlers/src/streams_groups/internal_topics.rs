//! Creates the repartition and changelog topics of a streams application, with the permissions and the quota of its
//! member.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use access::Operation;
use api::call::Call;
use api::node::Node;
use api::topic_creation;
use coordinator::records::streams::InternalTopic;
use coordinator::streams::summary;
use metadata::decide::{MAX_PARTITIONS_PER_BATCH, NewTopic};
use wire::{ErrorCode, KafkaError};

/// The longest time that a heartbeat waits for the creation of topics. It is far below the shortest session timeout
/// that makes sense, so a slow controller costs no member its place.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The reason why internal topics are still missing, as the status of a heartbeat gives it.
#[derive(Debug)]
pub(super) enum InternalTopicsError {
    /// The client may not create the topics that the text lists.
    Unauthorized(String),
    /// The quota or the controller has refused the topics, as the text explains.
    Failed(String),
}

impl fmt::Display for InternalTopicsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InternalTopicsError::Unauthorized(topics) => write!(f, "Unauthorized to CREATE on topics {topics}."),
            InternalTopicsError::Failed(reasons) => write!(f, "Creation failed: {reasons}."),
        }
    }
}

/// Returns the `missing` topics as the controller takes them, if the client may create all of them.
pub(super) fn prepare(call: &Call<'_>, missing: &[InternalTopic]) -> Result<Vec<NewTopic>, InternalTopicsError> {
    let authorization = call.authorization();
    let names = missing.iter().map(|topic| &topic.name);
    let denied: Vec<_> =
        names.filter(|name| authorization.check_topic_or_cluster(Operation::Create, name).is_err()).collect();
    if !denied.is_empty() {
        return Err(InternalTopicsError::Unauthorized(summary(denied)));
    }
    // The controller takes a limited number of partitions at a time. Later heartbeats create the other topics.
    let mut total = 0;
    let fits = |topic: &&InternalTopic| {
        let is_first = total == 0;
        total += partitions_of(topic);
        is_first || total <= MAX_PARTITIONS_PER_BATCH
    };
    let batch: Vec<&InternalTopic> = missing.iter().take_while(fits).collect();
    let spent = call.mutations(0).spend(batch.iter().copied().map(partitions_of).sum());
    spent.map_err(|error| InternalTopicsError::Failed(reason(&error)))?;
    Ok(batch.into_iter().map(|topic| new_topic(call.node, topic)).collect())
}

/// Creates the `topics`. If that takes long, it continues after the return, and the next heartbeat shows the result.
pub(super) async fn create(node: Arc<Node>, topics: Vec<NewTopic>, user: String) -> Result<(), InternalTopicsError> {
    let creation = tokio::task::spawn_local(async move { topic_creation::create(&node, topics, Some(&user)).await });
    let Ok(Ok(mut failures)) = tokio::time::timeout(WAIT_MAX, creation).await else { return Ok(()) };
    // The heartbeat of another member was faster.
    failures.retain(|failure| failure.error.code != ErrorCode::TOPIC_ALREADY_EXISTS);
    if failures.is_empty() {
        return Ok(());
    }
    let failures = failures.iter().map(|failure| format!("{} ({})", failure.name, reason(&failure.error)));
    Err(InternalTopicsError::Failed(summary(failures)))
}

fn partitions_of(topic: &InternalTopic) -> usize {
    usize::try_from(topic.partitions).unwrap_or(0)
}

fn new_topic(node: &Node, topic: &InternalTopic) -> NewTopic {
    NewTopic {
        num_partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
        configs: topic.configs.iter().map(|config| (config.key.to_string(), Some(config.value.to_string()))).collect(),
        ..node.new_topic(&topic.name)
    }
}

fn reason(error: &KafkaError) -> String {
    error.message.as_deref().map_or_else(|| error.code.to_string(), str::to_owned)
}
