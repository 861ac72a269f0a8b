//! The page of a queue, which answers whether its work gets done, and what has failed.

use std::time::Duration;

use admin::dead_letters::TOPIC_KEY;
use client::{Config, ConfigOrigin, ConfigResource, Operation, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::advice;
use super::dead_letters::{self, DeadLetters};
use super::detail::{self, GroupDetail, ID};
use crate::route::View;
use crate::ui::{self, Column, Page, Section};
use crate::web::{Call, PART_DEADLINE, Param, Part, Problem, within};

/// The configs of a group that decide how its records are delivered, each with its meaning.
const SETTINGS: [(&str, &str); 10] = [
    ("share.delivery.count.limit", "Attempts for a record"),
    ("share.record.lock.duration.ms", "Time for one attempt"),
    ("ottla.share.retry.backoff.ms", "Pause before the second attempt"),
    ("ottla.share.retry.backoff.max.ms", "Longest pause, or 0 for no limit"),
    ("ottla.share.delivery.delay.ms", "Delay before the first attempt"),
    ("share.partition.max.record.locks", "In-flight records per partition"),
    ("share.auto.offset.reset", "Start in a new partition"),
    ("share.isolation.level", "Records of transactions"),
    (TOPIC_KEY, "Dead-letter topic (DLQ)"),
    (dead_letters::COPY_KEY, "Dead letters have the record"),
];

/// A share group.
#[derive(Serialize, JsonSchema)]
pub struct QueueView {
    #[serde(flatten)]
    detail: GroupDetail,
    /// The configs that decide how records are delivered, as far as the cluster has them.
    settings: Part<Vec<QueueSetting>>,
    /// The newest dead letters; null if the queue has no topic for them.
    dead_letters: Part<Option<DeadLetters>>,
}

/// A config of a share group.
#[derive(Serialize, JsonSchema)]
struct QueueSetting {
    /// Kafka's key for the config.
    key: &'static str,
    /// The meaning of the config in a few words.
    meaning: &'static str,
    /// The value that is in force.
    value: Option<String>,
    /// True if the value is set for this group, and false if it is the cluster's default.
    is_set: bool,
}

impl View for QueueView {
    const PATH: &'static str = "/queue";
    const SUMMARY: &'static str =
        "A share group with its unfinished records, its workers, its settings and its dead letters.";
    const SECTION: Section = Section::Queues;
    const PARAMS: &'static [Param] = detail::PARAMS;

    async fn load(call: &Call) -> Result<QueueView, Problem> {
        let (id, mut survey) = (call.required(&ID), call.client().survey(PART_DEADLINE));
        let mut group = survey.group(id).await?;
        if !group.is_share_group() {
            let message = format!("Group `{id}` is a {} group, not a queue.", group.listing.group_type);
            return Err(Problem::not_found(message).advice("The Groups page lists the groups of all types."));
        }
        let resource = ConfigResource::Group(id.to_owned());
        let configs = async {
            call.check_allowed(Operation::DescribeConfigs, ResourceType::Group, id)?;
            within(PART_DEADLINE, call.admin().describe_configs(&resource)).await
        };
        let configs = configs.await;
        let letters = async {
            let topic = configs.as_ref().map_err(Clone::clone)?.iter().find(|config| config.key == TOPIC_KEY);
            let topic = topic
                .ok_or_else(|| Problem::new(501, "This cluster has no dead letters. Kafka has them from 4.4 on."))?;
            match topic.value.as_deref().filter(|topic| !topic.is_empty()) {
                Some(topic) => Ok::<_, Problem>(Some(DeadLetters::load(call, id, topic).await)),
                None => Ok(None),
            }
        };
        let (detail, letters) = tokio::join!(GroupDetail::load(call, survey, &mut group), letters);
        let mut detail = detail?;
        if let Some(unusable) = letters.iter().flatten().find_map(DeadLetters::finding) {
            advice::add_unusable_dead_letter_topic(&mut detail.findings, unusable);
        }
        Ok(QueueView {
            detail,
            settings: Part::from(configs).map(|configs| settings(&configs)),
            dead_letters: letters.into(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let queue = &self.detail.summary;
        let own = html! {
            (dead_letters::card(call, queue, &self.dead_letters))
            (ui::card("Settings", ui::part(&self.settings, |settings| settings_table(call, &queue.id, settings))))
        };
        self.detail.page(call, own)
    }
}

fn settings(configs: &[Config]) -> Vec<QueueSetting> {
    let setting = |&(key, meaning): &(&'static str, &'static str)| {
        let config = configs.iter().find(|config| config.key == key)?;
        let value = config.value.clone().filter(|value| !value.is_empty());
        Some(QueueSetting { key, meaning, value, is_set: config.origin == ConfigOrigin::Group })
    };
    SETTINGS.iter().filter_map(setting).collect()
}

fn settings_table(call: &Call, queue: &str, settings: &[QueueSetting]) -> Html {
    let row = |setting: &QueueSetting| {
        let value = ui::optional(setting.value.as_deref(), |value| match value.parse::<u64>() {
            Ok(ms) if setting.key.ends_with(".ms") => ui::duration(Duration::from_millis(ms)),
            _ => ui::name(value),
        });
        let value = html! { @if setting.is_set { strong { (value) } } @else { (value) span.muted { " (default)" } } };
        vec![ui::text(setting.meaning), value, ui::code(setting.key)]
    };
    let columns = ["Setting", "Value", "Key"].map(Column::text);
    let change = call.command(&["config", "alter"]).option("--group", queue).option("--set", "KEY=VALUE");
    html! {
        (ui::table("Queue settings", &columns, settings.iter().map(row).collect()))
        (ui::command(&change))
    }
}
