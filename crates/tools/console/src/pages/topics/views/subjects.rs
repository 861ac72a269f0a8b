//! The subjects that belong to a topic by their names.

use std::time::Duration;

use admin::schemas::{RegistryError, Side};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::timeout;

use crate::links;
use crate::ui;
use crate::web::{Call, Url, if_found};

/// The longest time that the page of a topic waits for the registry.
const DEADLINE: Duration = Duration::from_secs(1);

/// The subjects `TOPIC-key` and `TOPIC-value`.
#[derive(Serialize, JsonSchema)]
pub struct TopicSubjects {
    /// The subject of the keys; null if there is none.
    key: Option<TopicSubject>,
    /// The subject of the values; null if there is none.
    value: Option<TopicSubject>,
}

/// A subject of a topic.
#[derive(Serialize, JsonSchema)]
struct TopicSubject {
    /// The name of the subject.
    subject: String,
    /// The latest version.
    version: i32,
    #[serde(skip)]
    format_name: &'static str,
}

impl TopicSubjects {
    /// Returns the subjects of `topic`; `None` if there is no registry, or if it refuses or doesn't respond at once.
    pub async fn load(call: &Call, topic: &str) -> Option<TopicSubjects> {
        let registry = call.registry();
        let latest = async |side: Side| -> Result<Option<TopicSubject>, RegistryError> {
            let subject = side.subject(topic);
            let found = if_found(registry.version(&subject, None).await)?;
            Ok(found.map(|found| TopicSubject {
                subject,
                version: found.version,
                format_name: ui::format_name(found.schema.format),
            }))
        };
        let both = async { tokio::try_join!(latest(Side::Key), latest(Side::Value)) };
        let (key, value) = timeout(DEADLINE, both).await.ok()?.ok()?;
        Some(TopicSubjects { key, value })
    }

    /// Returns a labelled link to each subject of `topic`, or to the form that registers it.
    pub fn facts(&self, topic: &str) -> Html {
        let show = |side: Side, found: &Option<TopicSubject>| match found {
            Some(TopicSubject { subject, version, format_name }) => {
                let link = ui::link(subject, links::subject(subject));
                html! { (link) span.muted { " · " (format_name) ", version " (version) } }
            }
            None => {
                let register = Url::action("register-schema").with("subject", side.subject(topic));
                html! { span.muted { "None · " } (ui::link("Register", register)) }
            }
        };
        ui::facts(vec![("Keys", show(Side::Key, &self.key)), ("Values", show(Side::Value, &self.value))])
    }
}
