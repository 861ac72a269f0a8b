//! The parameters, lookups and parts that several pages about schemas use.

use std::time::Duration;

use admin::schemas::Registry;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::ui::{self, Page, Tab};
use crate::web::{Call, Param, ParamKind, Problem, Url, if_found, within};

/// The longest time that a page waits for the registry, which may be loading its topic after a failover.
pub(super) const REGISTRY_DEADLINE: Duration = Duration::from_secs(10);
/// The number of requests that one page has under way at the registry.
pub(super) const REQUESTS_AT_A_TIME: usize = 8;
/// The largest number of versions that a sentence or a list of links names.
pub(super) const NAMED_VERSIONS_MAX: usize = 50;

pub(super) const SUBJECT: Param =
    Param::new("subject", "Subject", ParamKind::Fixed, "The name of the subject.").required();

/// Returns the topic of a subject that is named `TOPIC-key` or `TOPIC-value`. The topic need not exist.
pub(super) fn topic_of(subject: &str) -> Option<&str> {
    let topic = subject.strip_suffix("-value").or_else(|| subject.strip_suffix("-key"))?;
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (topic.bytes().all(is_legal) && !matches!(topic, "" | "." | "..")).then_some(topic)
}

/// The versions of a subject.
#[derive(Serialize, JsonSchema)]
pub(super) struct SubjectVersions {
    /// The versions that are not deleted, the oldest first.
    pub(super) active: Vec<i32>,
    /// The versions that are soft-deleted, the oldest first. Their ids still decode records.
    pub(super) deleted: Vec<i32>,
}

impl SubjectVersions {
    /// Returns the versions of `subject`. Fails unless there is at least one, which may be deleted.
    pub(super) async fn load(registry: &Registry, subject: &str) -> Result<SubjectVersions, Problem> {
        let versions = async |with_deleted| if_found(registry.versions(subject, with_deleted).await);
        let both = async { tokio::try_join!(versions(false), versions(true)) };
        let (active, all) = within(REGISTRY_DEADLINE, both).await.map_err(needing_describe)?;
        let (mut active, mut deleted) = (active.unwrap_or_default(), all.unwrap_or_default());
        active.sort_unstable();
        deleted.sort_unstable();
        deleted.retain(|version| active.binary_search(version).is_err());
        if active.is_empty() && deleted.is_empty() {
            return Err(Problem::not_found(format!("There is no subject `{subject}`.")));
        }
        Ok(SubjectVersions { active, deleted })
    }

    /// Returns all versions, the oldest first.
    pub(super) fn all(&self) -> Vec<i32> {
        let mut all = [&self.active[..], &self.deleted[..]].concat();
        all.sort_unstable();
        all
    }

    /// Returns the version in `param`, or else the latest one, which is a deleted one only if all are.
    pub(super) fn chosen(&self, call: &Call, param: &Param) -> Result<i32, Problem> {
        let latest = self.active.last().or(self.deleted.last()).copied();
        let version = call.number(param)?.or(latest).unwrap_or_default();
        if self.active.contains(&version) || self.deleted.contains(&version) {
            return Ok(version);
        }
        let problem = Problem::not_found(format!("Subject `{}` has no version {version}.", call.required(&SUBJECT)));
        Err(Problem { parameter: Some(param.name), ..problem })
    }
}

/// Names the permission that a denied read of a subject needs.
pub(super) fn needing_describe(problem: Problem) -> Problem {
    problem.needing("Describe on the subject's topic")
}

/// Returns the address of the form of the action `name` for `subject`, or for all subjects.
pub(super) fn action_url(name: &str, subject: Option<&str>) -> Url {
    Url::action(name).with_some(SUBJECT.name, subject)
}

/// Returns the page for the tab `current` of `subject`.
pub(super) fn subject_page(subject: &str, current: &str, body: Html) -> Page {
    let tab = |label: &'static str, url: Url| Tab { label, url, is_current: label == current };
    let tabs = vec![tab("Schema", links::subject(subject)), tab("Differences", links::subject_differences(subject))];
    Page::new(subject, body).parent("Schemas", links::schemas()).tabs(tabs)
}

/// Returns a link to the schema with the number `id`.
pub(super) fn id_link(id: i32) -> Html {
    ui::link(&id.to_string(), links::schema(schema::SchemaId::Number(id)))
}

/// Returns links to the schemas `ids`, up to a limit.
pub(super) fn id_links(ids: &[i32]) -> Html {
    html! {
        @for (index, &id) in ids.iter().take(NAMED_VERSIONS_MAX).enumerate() { @if index > 0 { ", " } (id_link(id)) }
        @if ids.len() > NAMED_VERSIONS_MAX { " and " (ids.len() - NAMED_VERSIONS_MAX) " more" }
    }
}
