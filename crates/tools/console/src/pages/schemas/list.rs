//! The list of subjects, with the defaults of the registry.

use std::collections::HashSet;

use admin::formatting::plural;
use admin::schemas::Registry;
use futures_util::{StreamExt, stream};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::settings::SchemaSettings;
use super::shared::{REGISTRY_DEADLINE, REQUESTS_AT_A_TIME, action_url, id_link};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem, within};

const NAME: Param =
    Param::new("name", "Name", ParamKind::Text, "A text that the names contain, in upper or lower case.");
const DELETED: Param = Param::new(
    "deleted",
    "Deleted subjects",
    ParamKind::Flag,
    "Includes subjects whose versions are all soft-deleted.",
);
const FIRST_SCHEMA: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}"#;

/// One page of the subjects that the user may see.
#[derive(Serialize, JsonSchema)]
pub struct SubjectList {
    /// The subjects on this page, sorted by name.
    subjects: Vec<ListedSubject>,
    /// The place of this page among all subjects that match.
    paging: Paging,
    /// The number of subjects that are not deleted, whether they match or not.
    total_subjects: u64,
    /// The settings of each subject that has none of its own.
    defaults: SchemaSettings,
    /// The URL of the registry for applications; null if `ottla console` doesn't know it.
    registry_url: Option<String>,
}

/// A subject in the list of subjects.
#[derive(Serialize, JsonSchema)]
struct ListedSubject {
    /// The name of the subject.
    subject: String,
    /// True if all versions are soft-deleted.
    is_deleted: bool,
    /// The latest version; null for a deleted subject, or if the registry hasn't returned the version in time.
    latest: Option<LatestVersion>,
}

/// The latest version of a subject.
#[derive(Serialize, JsonSchema)]
struct LatestVersion {
    /// The number of the version.
    version: i32,
    /// The id of its schema.
    id: i32,
    /// The format of its schema: `AVRO`, `PROTOBUF` or `JSON`.
    format: &'static str,
    #[serde(skip)]
    format_name: &'static str,
}

impl View for SubjectList {
    const PATH: &'static str = "/schemas";
    const SUMMARY: &'static str = "Lists the subjects of the schema registry with their latest versions.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[NAME, DELETED, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<SubjectList, Problem> {
        let registry = call.registry();
        let active = within(REGISTRY_DEADLINE, registry.subjects(false)).await?;
        let mut deleted = Vec::new();
        if call.flag(&DELETED) {
            deleted = within(REGISTRY_DEADLINE, registry.subjects(true)).await?;
            let known: HashSet<&String> = active.iter().collect();
            deleted.retain(|subject| !known.contains(subject));
        }
        let text = call.text(&NAME).unwrap_or_default().trim().to_lowercase();
        let all =
            active.iter().map(|name| (name.as_str(), false)).chain(deleted.iter().map(|name| (name.as_str(), true)));
        let mut matches: Vec<_> =
            all.filter(|(name, _)| text.is_empty() || name.to_lowercase().contains(&text)).collect();
        matches.sort_unstable();
        let (visible, paging) = ui::paged(call, matches)?;
        let deadline = Instant::now() + PART_DEADLINE;
        let listed = stream::iter(visible).map(|(name, is_deleted)| describe(&registry, name, is_deleted, deadline));
        let (subjects, defaults) = tokio::join!(
            listed.buffered(REQUESTS_AT_A_TIME).collect::<Vec<_>>(),
            SchemaSettings::load(&registry, None)
        );
        let (total_subjects, registry_url) = (active.len() as u64, call.registry_url());
        Ok(SubjectList { subjects, paging, total_subjects, defaults, registry_url })
    }

    fn page(&self, call: &Call) -> Page {
        let columns =
            [Column::text("Subject"), Column::text("Format"), Column::number("Version"), Column::number("Schema id")];
        let list = html! {
            @if !self.subjects.is_empty() {
                (ui::table("Subjects", &columns, self.subjects.iter().map(ListedSubject::row).collect()))
                (ui::pager(call, &self.paging))
            } @else if self.total_subjects > 0 {
                (ui::empty("No subject matches", ui::button("Show all subjects", links::schemas())))
            } @else {
                (self.how_to_begin(call))
            }
        };
        let body = html! {
            @if self.total_subjects > 0 || !self.subjects.is_empty() { (ui::filters(call, &[NAME, DELETED], "Filter")) }
            div.schema-layout {
                div.stack { (list) }
                div.stack { (ui::card("For applications", self.address())) (self.defaults.cards(None)) }
            }
        };
        Page::new("Schemas", body)
            .subtitle(ui::text(&plural(self.total_subjects, "subject")))
            .actions(ui::primary_button("Register schema", action_url("register-schema", None)))
            .command(call.schema_command(&["schema", "list"]).flag("--deleted", call.flag(&DELETED)))
    }
}

impl SubjectList {
    fn how_to_begin(&self, call: &Call) -> Html {
        let register = call.schema_command(&["schema", "register"]).arg("orders-value").arg("order.avsc");
        let example = action_url("register-schema", Some("orders-value")).with("schema", FIRST_SCHEMA);
        let begin = html! {
            p {
                "A subject keeps the versions of a schema in Avro, Protobuf or JSON Schema. A producer's serializer "
                "registers its schema by itself. You can also register one here, or in a terminal:"
            }
            (ui::command(&register))
            div.buttons {
                (ui::button("Begin with an example", example))
                @if !call.flag(&DELETED) {
                    (ui::button("Show deleted subjects", links::schemas().with(DELETED.name, true)))
                }
            }
            @if call.user().is_some() {
                (ui::note("A subject is listed only with the Describe permission on its topic."))
            }
        };
        ui::empty("No schemas yet", begin)
    }

    fn address(&self) -> Html {
        html! {
            @match &self.registry_url {
                Some(url) => {
                    div.command { pre { code { (ui::text(url)) } } (ui::copy_button()) }
                    p.note { "Serializers take this address as " code { "schema.registry.url" } "." }
                }
                None => {
                    p.note { "Set " code { "schema.registry.url" } " to the address of any broker's console." }
                }
            }
        }
    }
}

async fn describe(registry: &Registry, name: &str, is_deleted: bool, deadline: Instant) -> ListedSubject {
    let mut latest = None;
    if !is_deleted && Instant::now() < deadline {
        latest = timeout_at(deadline, registry.version(name, None)).await.ok().and_then(Result::ok);
    }
    let latest = latest.map(|latest| LatestVersion {
        version: latest.version,
        id: latest.id,
        format: latest.schema.format.name(),
        format_name: ui::format_name(latest.schema.format),
    });
    ListedSubject { subject: name.to_owned(), is_deleted, latest }
}

impl ListedSubject {
    fn row(&self) -> Vec<Html> {
        let name = ui::link(&self.subject, links::subject(&self.subject));
        match &self.latest {
            Some(latest) => {
                vec![name, ui::text(latest.format_name), ui::offset(latest.version.into()), id_link(latest.id)]
            }
            None if self.is_deleted => vec![name, ui::badge(Tone::Neutral, "Deleted"), ui::dash(), ui::dash()],
            None => vec![name, ui::unknown(), ui::unknown(), ui::unknown()],
        }
    }
}
