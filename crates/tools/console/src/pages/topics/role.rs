//! [`TopicRole`]: the topics that people don't write to themselves.

use admin::topics::configs::TopicConfigs;
use admin::topics::registry_topic;
use client::Topic;
use maud::Html;
use schemars::JsonSchema;
use serde::Serialize;

use super::findings::TopicFinding;
use crate::ui::{self, Tone};
use crate::web::{Call, PART_DEADLINE, within};

/// The reason why producers don't write to a topic.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TopicRole {
    /// The brokers keep groups or transactions in the topic.
    Internal,
    /// The schema registry stores its schemas in the topic.
    Registry,
    /// A link copies the topic from another cluster. Only a user who may describe its configs learns that.
    Mirror,
}

impl TopicRole {
    /// Returns the role of `topic`; `None` for an ordinary one. `of_registry` is the name of the registry's topic.
    pub fn of(topic: &Topic, configs: TopicConfigs<'_>, of_registry: Option<&str>) -> Option<TopicRole> {
        let roles = [
            (topic.is_internal, TopicRole::Internal),
            (configs.is_mirror(), TopicRole::Mirror),
            (of_registry == Some(&topic.name), TopicRole::Registry),
        ];
        roles.into_iter().find_map(|(applies, role)| applies.then_some(role))
    }

    /// Shows the role in a word or two.
    pub fn badge(self) -> Html {
        let words = match self {
            TopicRole::Internal => "Internal",
            TopicRole::Registry => "Schema registry",
            TopicRole::Mirror => "Mirror",
        };
        ui::badge(Tone::Neutral, words)
    }

    /// Explains the role.
    pub fn finding(self) -> TopicFinding {
        let (message, advice) = match self {
            TopicRole::Internal => (
                "This is Ottla's own topic, in which the brokers keep groups or transactions.",
                "Only they write to it.",
            ),
            TopicRole::Registry => (
                "This is Ottla's own topic, in which the schema registry stores its schemas.",
                "A record here changes the registry. Use the Schemas page instead.",
            ),
            TopicRole::Mirror => (
                "This topic is a read-only mirror of one in another cluster.",
                "Write to its source. `ottla link promote` or `ottla link failover` makes it writable.",
            ),
        };
        TopicFinding::new(Tone::Neutral, message).advice(advice)
    }
}

/// Returns the one of `topics` that stores the schemas of the registry; `None` also if no broker tells.
pub async fn registry_among(call: &Call, topics: &[&str]) -> Option<String> {
    within(PART_DEADLINE, registry_topic::find_among(topics, &call.admin())).await.ok().flatten()
}
