//! The settings of a topic: which were changed, by whom, and what the values mean.

use admin::topics::configs::{description, in_units};
use client::{ConfigSource, TopicConfig};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::frame::topic_page;
use crate::pages::topics::lookup::{self, TOPIC, action_url};
use crate::route::View;
use crate::ui::{self, Column, Page, Section, Tone};
use crate::web::{Call, Param, Problem, Url};

/// The settings of a topic: its own first, then those from the brokers' settings, then the defaults.
#[derive(Serialize, JsonSchema)]
pub struct TopicSettings {
    /// The name of the topic.
    name: String,
    /// The id of the topic.
    id: String,
    /// All settings that apply to the topic.
    settings: Vec<TopicSetting>,
}

/// A setting of a topic with its present value.
#[derive(Serialize, JsonSchema)]
struct TopicSetting {
    /// Kafka's key, such as `retention.ms`.
    key: String,
    /// The exact value; null if there is none.
    value: Option<String>,
    /// The value in units for people, such as `7 days`; null if it is no time and no size.
    value_text: Option<String>,
    /// The place that the value comes from.
    source: TopicSettingSource,
    /// The effect of the setting; null for a key that Ottla doesn't have.
    description: Option<&'static str>,
}

/// The place that the value of a topic's setting comes from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum TopicSettingSource {
    /// The value was set for the topic itself.
    Topic,
    /// The value was set at run time for one broker or for all.
    DynamicBroker,
    /// The broker was started with the value.
    StaticBroker,
    /// The value comes from a place that the console doesn't know.
    Unknown,
    /// The value is a default, or comes from a broker's setting in a larger unit, such as `log.retention.hours`.
    Default,
}

impl TopicSettingSource {
    fn words(self) -> &'static str {
        match self {
            TopicSettingSource::Topic => "Topic",
            TopicSettingSource::DynamicBroker => "Broker, at run time",
            TopicSettingSource::StaticBroker => "Broker, at its start",
            TopicSettingSource::Unknown => "Unknown",
            TopicSettingSource::Default => "Default",
        }
    }
}

impl TopicSetting {
    fn of(TopicConfig { key, value, source }: TopicConfig) -> TopicSetting {
        let source = match source {
            ConfigSource::Topic => TopicSettingSource::Topic,
            ConfigSource::DynamicBroker => TopicSettingSource::DynamicBroker,
            ConfigSource::StaticBroker => TopicSettingSource::StaticBroker,
            ConfigSource::Unknown => TopicSettingSource::Unknown,
            ConfigSource::Default => TopicSettingSource::Default,
        };
        let value_text = value.as_deref().and_then(|value| in_units(&key, value));
        TopicSetting { description: description(&key), key, value, value_text, source }
    }

    /// Returns the cells of the setting's row. `alter` is the address of the form that changes the topic.
    fn row(&self, alter: &Url) -> Vec<Html> {
        let value = self.value.as_deref().unwrap_or_default();
        let buttons = html! {
            @if self.source == TopicSettingSource::Topic {
                (ui::button("Reset", alter.clone().with("unset", &self.key))) " "
            }
            (ui::button("Change", alter.clone().with("set", format!("{}={value}", self.key))))
        };
        let mut cells = vec![
            html! { (ui::code(&self.key)) @if let Some(description) = self.description { (ui::note(description)) } },
            html! {
                @if value.is_empty() { (ui::dash()) } @else { (ui::code(value)) }
                @if let Some(words) = &self.value_text { (ui::note(words)) }
            },
        ];
        cells.extend(self.is_changed().then(|| ui::badge(Tone::Neutral, self.source.words())));
        cells.push(buttons);
        cells
    }

    fn is_changed(&self) -> bool {
        self.source != TopicSettingSource::Default
    }
}

impl View for TopicSettings {
    const PATH: &'static str = "/topics/{topic}/settings";
    const SUMMARY: &'static str = "Lists the settings of a topic with the source of each value.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC];

    async fn load(call: &Call) -> Result<TopicSettings, Problem> {
        let topic = lookup::topic(call).await?;
        let configs = lookup::configs(call, &topic.name).await?;
        let mut settings: Vec<TopicSetting> = configs.into_iter().map(TopicSetting::of).collect();
        settings.sort_by_cached_key(|setting| setting.source);
        Ok(TopicSettings { name: topic.name, id: topic.id.to_string(), settings })
    }

    fn page(&self, call: &Call) -> Page {
        let alter = action_url("alter-topic", &self.name, &self.id);
        let table = |caption: &str, settings: &[TopicSetting]| {
            let mut columns = vec![Column::text("Setting"), Column::text("Value")];
            columns.extend(settings.iter().any(TopicSetting::is_changed).then(|| Column::text("From")));
            columns.push(Column::buttons());
            ui::table(caption, &columns, settings.iter().map(|setting| setting.row(&alter)).collect())
        };
        let changed = self.settings.partition_point(TopicSetting::is_changed);
        let (changed, defaults) = self.settings.split_at(changed);
        let changed = match changed {
            [] => ui::note("All settings have their defaults."),
            _ => table("Changed settings", changed),
        };
        let body = html! { (ui::card("Changed", changed)) (ui::card("Defaults", table("Default settings", defaults))) };
        topic_page(&self.name, "Settings", body)
            .command(call.command(&["topic", "describe"]).arg(&self.name).flag("--configs", true))
    }
}
