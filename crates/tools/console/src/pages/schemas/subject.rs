//! One version of a subject, with the subject's other versions and its settings.

use admin::formatting::plural;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::comparison::NEW;
use super::schema_text::ShownSchema;
use super::settings::SchemaSettings;
use super::shared::{
    NAMED_VERSIONS_MAX, REGISTRY_DEADLINE, SUBJECT, SubjectVersions, action_url, id_link, id_links, subject_page,
    topic_of,
};
use crate::links;
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Part, Problem, if_found, within};

const VERSION: Param =
    Param::new("version", "Version", ParamKind::Integer, "The version to show. The default is the latest one.");

/// One version of a subject.
#[derive(Serialize, JsonSchema)]
pub struct SubjectOverview {
    /// The name of the subject.
    subject: String,
    /// The number of the version.
    version: i32,
    /// The id of the version's schema, which records carry.
    id: i32,
    /// True if the version is soft-deleted.
    is_deleted: bool,
    /// The schema of the version.
    schema: ShownSchema,
    /// The ids of the schemas that refer to the version.
    referenced_by: Part<Vec<i32>>,
    /// All versions of the subject.
    versions: SubjectVersions,
    /// The settings that are in force for the subject.
    settings: SchemaSettings,
    /// The topic of a subject that is named `TOPIC-key` or `TOPIC-value`; null unless the topic is known to exist.
    topic: Option<String>,
}

impl View for SubjectOverview {
    const PATH: &'static str = "/subject";
    const SUMMARY: &'static str = "Shows a version of a subject, with the other versions and the subject's settings.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[SUBJECT, VERSION];

    async fn load(call: &Call) -> Result<SubjectOverview, Problem> {
        let (subject, registry) = (call.required(&SUBJECT), call.registry());
        let versions = SubjectVersions::load(&registry, subject).await?;
        let version = versions.chosen(call, &VERSION)?;
        let (found, referenced_by, settings, topic) = tokio::join!(
            within(REGISTRY_DEADLINE, registry.version(subject, Some(version))),
            within(PART_DEADLINE, async { if_found(registry.referenced_by(subject, version, false).await) }),
            SchemaSettings::load(&registry, Some(subject)),
            existing_topic(call, subject),
        );
        let found = found?;
        Ok(SubjectOverview {
            subject: subject.to_owned(),
            version,
            id: found.id,
            is_deleted: versions.deleted.contains(&version),
            schema: ShownSchema::new(found.schema, call.is_page()),
            referenced_by: referenced_by.map(Option::unwrap_or_default).into(),
            versions,
            settings,
            topic,
        })
    }

    fn page(&self, call: &Call) -> Page {
        let (subject, version) = (self.subject.as_str(), self.version);
        let delete = action_url("delete-schema", Some(subject));
        let delete_version = delete.clone().with(VERSION.name, version).with("permanent", self.is_deleted);
        let delete_version = ui::danger_button("Delete version", delete_version);
        let body = html! {
            @if self.is_deleted {
                @let advice = html! { "Its id still decodes records. Register the schema again to get a new version." };
                (ui::callout(Tone::Warning, format!("Version {version} is deleted."), Some(advice)))
            }
            div.schema-layout {
                div.stack { (self.schema.cards) }
                div.stack {
                    (ui::card_with(&format!("Version {version}"), delete_version, self.facts()))
                    (ui::card("Versions", self.version_links()))
                    (self.settings.cards(Some(subject)))
                }
            }
        };
        let buttons = html! {
            (ui::danger_button("Delete subject", delete.with("permanent", self.versions.active.is_empty())))
            (ui::primary_button("Register version", action_url("register-schema", Some(subject))))
        };
        let count = plural(self.versions.active.len() as u64, "version");
        subject_page(subject, "Schema", body)
            .subtitle(ui::text(&format!("{}, {count}", self.schema.format_name)))
            .actions(buttons)
            .command(call.schema_command(&["schema", "show"]).arg(subject).option("--version", version))
    }
}

impl SubjectOverview {
    fn facts(&self) -> Html {
        let mut facts = vec![("Schema id", id_link(self.id))];
        if let Some(topic) = &self.topic {
            facts.push(("Topic", ui::link(topic, links::records(topic))));
        }
        if self.referenced_by.known().is_none_or(|ids| !ids.is_empty()) {
            facts.push(("Used by schemas", self.referenced_by.known().map_or_else(ui::unknown, |ids| id_links(ids))));
        }
        if self.versions.all().first() != Some(&self.version) {
            let url = links::subject_differences(&self.subject).with(NEW.name, self.version);
            facts.push(("Changes", ui::link("Compare with the previous", url)));
        }
        ui::facts(facts)
    }

    /// Returns links to the versions around the one that is shown, the newest first.
    fn version_links(&self) -> Html {
        let all = self.versions.all();
        let shown = all.partition_point(|&version| version < self.version);
        let end = (shown + NAMED_VERSIONS_MAX / 2).max(NAMED_VERSIONS_MAX).min(all.len());
        let linked = &all[end.saturating_sub(NAMED_VERSIONS_MAX)..end];
        html! {
            nav.schema-versions aria-label="Versions" {
                @for &version in linked.iter().rev() {
                    @let is_deleted = self.versions.deleted.contains(&version);
                    a.button href=(links::subject_version(&self.subject, version))
                        title=[is_deleted.then_some("Deleted")]
                        aria-current=[(version == self.version).then_some("page")] {
                        span.unseen { @if is_deleted { "Deleted version " } @else { "Version " } }
                        @if is_deleted { s { (version) } } @else { (version) }
                    }
                }
            }
            @if linked.len() < all.len() {
                (ui::note(format!("These are the {} nearest of {} versions.", linked.len(), all.len())))
            }
        }
    }
}

async fn existing_topic(call: &Call, subject: &str) -> Option<String> {
    let (topic, admin) = (topic_of(subject)?, call.admin());
    let (name, described) = within(PART_DEADLINE, admin.describe_topics(&[topic])).await.ok()?.pop()?;
    described.is_ok().then_some(name)
}
