//! Refuses a record that a topic can't take, or that may change a schema, before a preview promises it.

use admin::topics::configs::TopicConfigs;
use admin::topics::internal::InternalTopicChange;
use admin::topics::registry_topic::SchemaLoss;
use client::Topic;
use maud::Html;

use super::actions::schema_loss;
use super::role::{self, TopicRole};
use super::{findings, lookup};
use crate::web::{Call, Problem};

/// Checks that `topic` takes a record. Returns a warning for the preview, which may be empty.
pub async fn check_writable(call: &Call, topic: &Topic) -> Result<Html, Problem> {
    lookup::refuse_internal(topic, InternalTopicChange::Write)?;
    let names = [topic.name.as_str()];
    let (configs, of_registry) = tokio::join!(lookup::configs(call, &topic.name), role::registry_among(call, &names));
    // Producing needs no permission to read the configs. The broker then refuses the record itself.
    let configs = TopicConfigs(configs.as_deref().unwrap_or_default());
    match TopicRole::of(topic, configs, of_registry.as_deref()) {
        Some(TopicRole::Mirror) => {
            let finding = TopicRole::Mirror.finding();
            Err(Problem { advice: finding.advice, ..Problem::new(409, finding.message) })
        }
        _ if configs.is_being_restored() => {
            Err(Problem::new(409, "The restore of the topic is unfinished, so it takes no records."))
        }
        Some(role) => {
            schema_loss::check(call, Some(SchemaLoss::Write), &topic.name).await?;
            Ok(findings::callouts(&[role.finding()]))
        }
        None => Ok(Html::default()),
    }
}
