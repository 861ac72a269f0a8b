//! The action that makes the deletion of a topic final.

use admin::topics::registry_topic::SchemaLoss;
use client::TopicId;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::schema_loss::{self, LOSE_SCHEMAS};
use crate::links;
use crate::pages::topics::lookup::{self, ID, TOPIC};
use crate::route::{Action, Done, wait_until_visible};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, Param, Problem};

/// The plan to discard a deleted topic.
#[derive(Serialize, JsonSchema)]
pub struct DiscardTopic {
    /// The name that the topic had.
    topic: String,
    /// The id that the topic had.
    id: String,
    /// The number of partitions.
    partitions: u32,
    /// The time of the deletion.
    deleted_at_ms: i64,
    /// The time until which the cluster would keep the topic otherwise.
    kept_until_ms: i64,
    #[serde(skip)]
    topic_id: TopicId,
}

impl Action for DiscardTopic {
    const NAME: &'static str = "discard-topic";
    const TITLE: &'static str = "Discard topic";
    const SUMMARY: &'static str =
        "Removes the records of a deleted topic permanently. A topic that has its name now stays.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ID, LOSE_SCHEMAS];
    const IS_DESTRUCTIVE: bool = true;

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(lookup::prefilled_deleted_id(call).await)
    }

    async fn plan(call: &Call) -> Result<DiscardTopic, Problem> {
        let kept = lookup::deleted_topic(call).await?;
        schema_loss::check(call, Some(SchemaLoss::Discard), &kept.name).await?;
        Ok(DiscardTopic {
            topic: kept.name,
            id: kept.id.to_string(),
            partitions: kept.partitions,
            deleted_at_ms: kept.deleted.0,
            kept_until_ms: kept.expires.0,
            topic_id: kept.id,
        })
    }

    fn command(&self, call: &Call) -> Command {
        schema_loss::command(call, &["topic", "discard"]).arg(&self.topic).option("--id", &self.id)
    }

    fn preview(&self) -> Html {
        html! {
            (ui::facts(vec![
                ("Partitions", ui::count(self.partitions)),
                ("Deleted", ui::time(self.deleted_at_ms)),
                ("Otherwise kept until", ui::time(self.kept_until_ms)),
            ]))
            (ui::callout(Tone::Bad, "The topic can't be undeleted afterwards. Forks keep their records.", None))
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let admin = call.admin();
        admin.discard_deleted_topic(self.topic_id).await?;
        let is_gone = async || {
            let kept = admin.list_deleted_topics(Some(&self.topic)).await.unwrap_or_default();
            kept.iter().all(|kept| kept.id != self.topic_id)
        };
        wait_until_visible(is_gone).await;
        Ok(Done { message: format!("Discarded the deleted topic {}.", self.topic), next: links::deleted_topics() })
    }
}
