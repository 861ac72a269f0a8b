//! Creates an internal topic, such as `__consumer_offsets`, when a client first needs it.

use cluster::default_replication_factor;
use metadata::decide::NewTopic;
use partitions::internal_topics::InternalTopic;
use wire::ErrorCode;

use crate::node::Node;

/// The lowest `segment.bytes` that a topic may have, in bytes. An internal topic gets this value if its own setting is
/// lower.
const SEGMENT_BYTES_MIN: i32 = 1 << 20;

/// Creates the internal topic `name`. Logs a failure instead of returning it: the next view shows whether the topic
/// exists.
pub async fn create_internal_topic(node: &Node, name: &str) {
    let Some(topic) = InternalTopic::named(name, &node.config) else { return };
    for failed in super::create(node, vec![new_topic(topic, node)]).await {
        // Another request may have created the topic meanwhile.
        if failed.error.code != ErrorCode::TOPIC_ALREADY_EXISTS {
            let reason = failed.error;
            tracing::warn!(topic = name, %reason, "could not create an internal topic that clients need");
        }
    }
}

/// Returns an internal topic as the controller is asked to create it.
pub(super) fn new_topic(topic: InternalTopic, node: &Node) -> NewTopic {
    let segment_bytes = topic.segment_bytes.max(SEGMENT_BYTES_MIN).to_string();
    let configs = topic.configs.into_iter().chain([("segment.bytes", segment_bytes)]);
    NewTopic {
        num_partitions: topic.partitions,
        replication_factor: default_replication_factor::possible(node.view().image(), topic.replication_factor),
        configs: configs.map(|(key, value)| (key.to_owned(), Some(value))).collect(),
        ..node.new_topic(topic.name)
    }
}
