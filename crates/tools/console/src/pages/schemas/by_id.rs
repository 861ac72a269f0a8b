//! A schema by the id that records carry.

use maud::{Html, html};
use schema::SchemaId;
use schemars::JsonSchema;
use serde::Serialize;

use super::schema_text::ShownSchema;
use super::shared::{NAMED_VERSIONS_MAX, REGISTRY_DEADLINE};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, Page, Section};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Part, Problem, within};

const ID: Param =
    Param::new("schema", "Schema id", ParamKind::Fixed, "The id of the schema: a number, or a GUID.").required();

/// One schema, and the subjects that have it.
#[derive(Serialize, JsonSchema)]
pub struct SchemaById {
    /// The schema that has the requested id or GUID.
    schema: ShownSchema,
    /// The versions that have the schema, without deleted ones; null if the schema was named by its GUID.
    versions: Option<Part<Vec<SubjectVersion>>>,
    #[serde(skip)]
    id: SchemaId,
}

/// A version of a subject.
#[derive(Serialize, JsonSchema)]
struct SubjectVersion {
    /// The name of the subject.
    subject: String,
    /// The number of the version.
    version: i32,
}

impl View for SchemaById {
    const PATH: &'static str = "/schemas/{schema}";
    const SUMMARY: &'static str = "Shows the schema with an id, and the versions of subjects that have it.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[ID];

    async fn load(call: &Call) -> Result<SchemaById, Problem> {
        let id = SchemaId::parse(call.required(&ID))
            .ok_or_else(|| Problem::invalid(&ID, "A schema id is a number or a GUID."))?;
        let registry = call.registry();
        let schema = within(REGISTRY_DEADLINE, registry.by_id(id)).await?;
        let versions = match id {
            SchemaId::Number(number) => Some(Part::from(within(PART_DEADLINE, registry.uses_of(number)).await)),
            SchemaId::Guid(_) => None,
        };
        let named = |uses: Vec<(String, i32)>| {
            uses.into_iter().map(|(subject, version)| SubjectVersion { subject, version }).collect()
        };
        let schema = ShownSchema::new(schema, call.is_page());
        Ok(SchemaById { schema, versions: versions.map(|versions| versions.map(named)), id })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            div.schema-layout {
                div.stack { (self.schema.cards) }
                @if let Some(versions) = &self.versions {
                    div.stack { (ui::card("Subjects", ui::part(versions, |versions| table(versions)))) }
                }
            }
        };
        let page = Page::new(&format!("Schema {}", self.id), body)
            .parent("Schemas", links::schemas())
            .subtitle(ui::text(self.schema.format_name));
        match self.id {
            SchemaId::Number(id) => page.command(call.schema_command(&["schema", "show"]).option("--id", id)),
            SchemaId::Guid(_) => page,
        }
    }
}

fn table(versions: &[SubjectVersion]) -> Html {
    let rows = versions.iter().take(NAMED_VERSIONS_MAX).map(|SubjectVersion { subject, version }| {
        vec![ui::link(subject, links::subject_version(subject, *version)), ui::offset((*version).into())]
    });
    html! {
        (ui::table("Subjects", &[Column::text("Subject"), Column::number("Version")], rows.collect()))
        @if versions.len() > NAMED_VERSIONS_MAX {
            (ui::note(format!("The first {NAMED_VERSIONS_MAX} of {} are shown.", versions.len())))
        }
    }
}
