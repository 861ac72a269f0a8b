//! The action that deletes a subject or one of its versions, softly or permanently.

use admin::formatting::plural;
use admin::schemas::{Registry, RegistryError};
use futures_util::{StreamExt, TryStreamExt, stream};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared::{NAMED_VERSIONS_MAX, REQUESTS_AT_A_TIME, SUBJECT, SubjectVersions, id_links};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Part, Problem, if_found, within};

const VERSION: Param =
    Param::new("version", "Version", ParamKind::Fixed, "The only version to delete. Without it, all are deleted.");
const PERMANENT: Param = Param::new(
    "permanent",
    "Permanent",
    ParamKind::Flag,
    "Removes the schemas permanently. Without it, their ids still decode records.",
);

/// The plan to delete a subject or one of its versions.
#[derive(Serialize, JsonSchema)]
pub struct DeleteSchema {
    /// The name of the subject.
    subject: String,
    /// The only version to delete; null for the whole subject.
    version: Option<i32>,
    /// True if the schemas are removed permanently.
    permanent: bool,
    /// The versions that are deleted.
    versions: Vec<i32>,
    /// The ids of the schemas that refer to the newest 50 of these versions. The registry keeps a version in use.
    referenced_by: Part<Vec<i32>>,
    /// True if the subject has a page afterwards.
    #[serde(skip)]
    leaves_subject: bool,
}

impl Action for DeleteSchema {
    const NAME: &'static str = "delete-schema";
    const TITLE: &'static str = "Delete schema";
    const SUMMARY: &'static str = "Deletes one version of a subject, or the subject with all its versions.";
    const SECTION: Section = Section::Schemas;
    const PARAMS: &'static [Param] = &[SUBJECT, VERSION, PERMANENT];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<DeleteSchema, Problem> {
        let (subject, permanent, registry) = (call.required(&SUBJECT), call.flag(&PERMANENT), call.registry());
        let known = SubjectVersions::load(&registry, subject).await?;
        let version = call.text(&VERSION).map(|_| known.chosen(call, &VERSION)).transpose()?;
        let mut versions = if permanent { known.all() } else { known.active.clone() };
        versions.retain(|&one| version.is_none_or(|only| only == one));
        if versions.is_empty() {
            let what = if version.is_some() { "version" } else { "subject" };
            let problem = Problem::new(409, format!("The {what} is soft-deleted already."));
            return Err(problem.advice("A permanent deletion removes it permanently."));
        }
        Ok(DeleteSchema {
            subject: subject.to_owned(),
            version,
            permanent,
            referenced_by: within(PART_DEADLINE, users_of(&registry, subject, &versions, permanent)).await.into(),
            versions,
            leaves_subject: known.active.iter().any(|&one| version.is_some_and(|only| only != one)),
        })
    }

    fn command(&self, call: &Call) -> Command {
        let command = call.schema_command(&["schema", "delete"]).arg(&self.subject);
        command.option_some("--version", self.version).flag("--permanent", self.permanent).flag("--yes", true)
    }

    fn preview(&self) -> Html {
        let what = match self.version {
            Some(version) => format!("Version {version} will be"),
            None => format!("The subject with {} will be", plural(self.versions.len() as u64, "version")),
        };
        let users = |ids: &Vec<i32>| {
            let advice = html! { "Delete the schemas with these ids first: " (id_links(ids)) "." };
            html! { @if !ids.is_empty() { (ui::callout(Tone::Bad, "Other schemas refer to it.", Some(advice))) } }
        };
        html! {
            (ui::part(&self.referenced_by, users))
            @if self.permanent {
                @let advice = "Nobody can decode the records of a schema that no other subject has. There is no undo.";
                (ui::callout(Tone::Bad, format!("{what} removed permanently."), Some(ui::text(advice))))
            } @else {
                @let advice = "Consumers still decode the records. Producers that only look a schema up may fail.";
                (ui::callout(Tone::Warning, format!("{what} soft-deleted."), Some(ui::text(advice))))
            }
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let deleted = call.registry().delete(&self.subject, self.version, self.permanent).await;
        deleted.map_err(|error| Problem::from(error).needing("Delete on the subject's topic"))?;
        let what = self.version.map_or_else(|| "the subject".to_owned(), |version| format!("version {version} of"));
        Ok(Done {
            message: format!("Deleted {what} {}{}.", self.subject, if self.permanent { " permanently" } else { "" }),
            next: if self.leaves_subject { links::subject(&self.subject) } else { links::schemas() },
        })
    }
}

/// Returns the ids of the schemas that refer to the newest of `versions`. A soft-deleted schema prevents only a
/// permanent deletion.
async fn users_of(
    registry: &Registry,
    subject: &str,
    versions: &[i32],
    is_permanent: bool,
) -> Result<Vec<i32>, RegistryError> {
    let users = |&version: &i32| async move { if_found(registry.referenced_by(subject, version, is_permanent).await) };
    let newest = stream::iter(versions.iter().rev().take(NAMED_VERSIONS_MAX));
    let found: Vec<Option<Vec<i32>>> = newest.map(users).buffered(REQUESTS_AT_A_TIME).try_collect().await?;
    let mut ids: Vec<i32> = found.into_iter().flatten().flatten().collect();
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}
