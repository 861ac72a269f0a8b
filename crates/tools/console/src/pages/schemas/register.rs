//! The action that registers a schema. Its preview has the registry's verdict, and the differences from the latest
//! version.

use admin::schemas::{Reference, Registry, RegistryError, SchemaText};
use maud::{Html, html};
use schema::Format;
use schemars::JsonSchema;
use serde::Serialize;

use super::differences::SchemaDifferences;
use super::schema_text::{laid_out, listing};
use super::settings::{SchemaSettings, meaning};
use super::shared::{self, id_link, needing_describe};
use crate::links;
use crate::records;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, if_found, within};

/// The size of the largest schema that the form is filled with, in bytes. A larger one might not fit a request.
const EDITED_BYTES_MAX: usize = 1 << 20;
/// The size of the largest schema that the command contains, in bytes. For a larger one it names a file.
const COMMAND_BYTES_MAX: usize = 64 << 10;

const SUBJECT: Param = Param {
    kind: ParamKind::Text,
    help: "Serializers use TOPIC-value for the values of a topic, and TOPIC-key for its keys.",
    ..shared::SUBJECT
}
.example("orders-value");
const FORMAT: Param = Param::new(
    "format",
    "Format",
    ParamKind::Choice(&[("avro", "Avro"), ("protobuf", "Protobuf"), ("json", "JSON Schema")]),
    "The language of the schema.",
)
.default("avro");
const SCHEMA: Param = Param::new("schema", "Schema", ParamKind::Multiline, "The text of the schema.").required();
const REFERENCES: Param = Param::new(
    "references",
    "References",
    ParamKind::Lines,
    "The schemas that this one uses, one in each line: NAME=SUBJECT:VERSION. NAME is a type, an import or a $ref.",
);
const NORMALIZE: Param = Param::new(
    "normalize",
    "Normalize",
    ParamKind::Flag,
    "Normalizes the schema, so that order and spelling alone make no new version.",
);

/// The plan to register a schema under a subject.
#[derive(Serialize, JsonSchema)]
pub struct RegisterSchema {
    /// The name of the subject.
    subject: String,
    /// The latest version of the subject; null for a new subject.
    latest_version: Option<i32>,
    /// The version that has this schema already, so that nothing changes; null if there is none.
    existing_version: Option<i32>,
    /// The id of the schema if a version has it already.
    existing_id: Option<i32>,
    /// The reasons why the registry refuses the schema at the subject's level of compatibility; empty if it takes it.
    incompatibilities: Vec<String>,
    /// The differences from the latest version; null for a new subject.
    differences: Option<SchemaDifferences>,
    /// The settings that are in force for the subject.
    settings: SchemaSettings,
    #[serde(skip)]
    schema: SchemaText,
    /// The laid-out text of the first version of a subject.
    #[serde(skip)]
    listing: Html,
}

impl Action for RegisterSchema {
    const NAME: &'static str = "register-schema";
    const TITLE: &'static str = "Register schema";
    const SUMMARY: &'static str = "Adds a schema to a subject as its next version, if it is compatible.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[SUBJECT, FORMAT, SCHEMA, REFERENCES, NORMALIZE];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        let Some(subject) = call.text(&SUBJECT).filter(|_| call.text(&SCHEMA).is_none()) else { return Ok(Vec::new()) };
        let Ok(latest) = within(PART_DEADLINE, call.registry().version(subject, None)).await else {
            return Ok(Vec::new());
        };
        let references: Vec<String> = latest.schema.references.iter().map(Reference::to_string).collect();
        let mut values =
            vec![(FORMAT.name, latest.schema.format.name().to_lowercase()), (REFERENCES.name, references.join("\n"))];
        let text = laid_out(&latest.schema).filter(|text| text.len() <= EDITED_BYTES_MAX);
        values.extend(text.map(|text| (SCHEMA.name, text)));
        Ok(values)
    }

    async fn plan(call: &Call) -> Result<RegisterSchema, Problem> {
        let subject = call.required(&SUBJECT).to_owned();
        let reference = |line: &str| {
            line.parse().map_err(|_| Problem::invalid(&REFERENCES, format!("`{line}` is not NAME=SUBJECT:VERSION.")))
        };
        let schema = SchemaText {
            format: Format::from_name(call.required(&FORMAT)).expect("each choice is the name of a format"),
            text: call.required(&SCHEMA).to_owned(),
            references: call.lines(&REFERENCES).into_iter().map(reference).collect::<Result<_, _>>()?,
        };
        let normalizes = call.flag(&NORMALIZE);
        records::compute(call, move |registry| Box::pin(judge(registry, subject, schema, normalizes))).await
    }

    fn command(&self, call: &Call) -> Command {
        let command = call.schema_command(&["schema", "register"]).arg(&self.subject);
        let command = match self.schema.text.len() <= COMMAND_BYTES_MAX {
            true => command.arg("-").stdin(&self.schema.text),
            false => command.arg("schema.txt"),
        };
        let command = command.option("--format", call.required(&FORMAT)).flag("--normalize", call.flag(&NORMALIZE));
        self.schema.references.iter().fold(command, |command, reference| command.option("--reference", reference))
    }

    fn preview(&self) -> Html {
        let mode = self.settings.mode.known().map(|mode| mode.value.as_str()).filter(|&mode| mode != "READWRITE");
        html! {
            (self.verdict())
            @if let Some(mode) = mode.filter(|_| self.existing_version.is_none()) {
                (ui::callout(Tone::Warning, ui::text(&format!("The mode is {mode}.")), Some(ui::text(meaning(mode)))))
            }
            @if let Some((latest, differences)) = self.latest_version.zip(self.differences.as_ref()) {
                @if self.existing_version != Some(latest) {
                    (differences.show(&format!("Changes from version {latest}")))
                }
            }
            (self.listing)
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (subject, registry) = (self.subject, call.registry());
        let id = registry.register(&subject, &self.schema, call.flag(&NORMALIZE)).await;
        let id = id.map_err(|error| Problem::from(error).needing("Write on the subject's topic"))?;
        Ok(match self.existing_version {
            Some(version) => Done {
                message: format!("Version {version} of {subject} has this schema already, with the id {id}."),
                next: links::subject_version(&subject, version),
            },
            None => {
                Done { message: format!("Registered schema {id} under {subject}."), next: links::subject(&subject) }
            }
        })
    }
}

/// Returns the plan with the verdict of `registry` on `schema`.
async fn judge(
    registry: Registry,
    subject: String,
    schema: SchemaText,
    normalizes: bool,
) -> Result<RegisterSchema, Problem> {
    let latest = if_found(registry.version(&subject, None).await).map_err(|error| needing_describe(error.into()))?;
    let parsed = registry.parse(&schema).await.map_err(at_field)?;
    // Layout is no difference, and a version has the text that the registry has made of its schema.
    let stored =
        SchemaText { text: if normalizes { parsed.normalized() } else { parsed.canonical() }, ..schema.clone() };
    let (mut existing, mut incompatibilities) = (None, Vec::new());
    if latest.is_some() {
        existing = registry.look_up_as(&subject, &schema, normalizes).await.map_err(at_field)?;
    }
    if latest.is_some() && existing.is_none() {
        incompatibilities = registry.check_as(&subject, &schema, normalizes).await.map_err(at_field)?;
    }
    Ok(RegisterSchema {
        latest_version: latest.as_ref().map(|latest| latest.version),
        existing_version: existing.as_ref().map(|existing| existing.version),
        existing_id: existing.map(|existing| existing.id),
        incompatibilities,
        differences: latest.as_ref().map(|latest| SchemaDifferences::between(&latest.schema, &stored)),
        settings: SchemaSettings::load(&registry, Some(&subject)).await,
        listing: if latest.is_none() { listing(&stored) } else { Html::default() },
        subject,
        schema,
    })
}

/// Returns the problem of `error` with the field that has caused it.
fn at_field(error: RegistryError) -> Problem {
    match Problem::from(error) {
        problem if problem.status == 400 => Problem { parameter: Some(SCHEMA.name), ..problem },
        problem if problem.status == 404 => Problem { parameter: Some(REFERENCES.name), ..problem },
        problem => problem,
    }
}

impl RegisterSchema {
    fn verdict(&self) -> Html {
        let level = self.settings.compatibility.known().map_or("the subject's", |level| level.value.as_str());
        if let Some((version, id)) = self.existing_version.zip(self.existing_id) {
            let advice = html! { "Its id is " (id_link(id)) ". Change the schema to make a new version." };
            return ui::callout(Tone::Neutral, format!("Version {version} has this schema already."), Some(advice));
        }
        let said = |tone, message: String, advice| ui::callout(tone, ui::text(&message), Some(advice));
        match (self.latest_version, &self.incompatibilities[..]) {
            (None, _) => ui::callout(Tone::Good, "The schema is valid, and begins a new subject.", None),
            (_, []) if level == "NONE" => {
                said(Tone::Warning, "The level is NONE.".to_owned(), ui::text(meaning(level)))
            }
            (_, []) => {
                said(Tone::Good, format!("The schema is compatible at level {level}."), ui::text(meaning(level)))
            }
            (_, reasons) => {
                let reasons = html! { ul { @for reason in reasons { li { (ui::prose(reason)) } } } };
                said(Tone::Bad, format!("The registry will refuse the schema: it breaks level {level}."), reasons)
            }
        }
    }
}
