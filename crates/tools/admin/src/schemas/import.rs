//! [`Import`]: copies the schemas of another registry over its API, with their ids and version numbers.

use std::collections::{BTreeMap, BTreeSet};

use schema::SchemaId;
use serde_json::Value;

use super::error::RegistryError;
use super::registry::Registry;
use super::schema_text::Version;

/// The beginning of the subjects in another context than the default one.
const IN_CONTEXT: &str = ":.";

/// The changes that give one registry the schemas of another one. After an interruption, a new plan has the rest.
#[derive(Default)]
pub struct Import {
    /// All versions of the source, each after the versions that it refers to.
    versions: Vec<SourceVersion>,
    /// The compatibility levels that the source has set for subjects, and under `None` for the whole registry.
    levels: Vec<(Option<String>, String)>,
    /// The subjects in other contexts, which take no imports.
    pub left_out: Vec<String>,
}

struct SourceVersion {
    version: Version,
    /// The JSON to import; `None` if the target has the version.
    missing: Option<Value>,
    /// `true` if the version is soft-deleted at the source, and not yet in the target.
    needs_deletion: bool,
}

impl Import {
    /// Compares the registries, and changes neither. Fails if an id or a version has another meaning in `target`.
    pub async fn plan(source: &Registry, target: &Registry) -> Result<Import, RegistryError> {
        let mut import = Import { levels: vec![(None, source.compatibility(None).await?.value)], ..Import::default() };
        for subject in source.subjects(true).await? {
            if subject.starts_with(IN_CONTEXT) {
                import.left_out.push(subject);
            } else {
                import.add_subject(subject, source, target).await?;
            }
        }
        Ok(Import { versions: references_first(import.versions), ..import })
    }

    /// Returns the number of versions that the source has, and of those that the target lacks.
    pub fn version_counts(&self) -> (usize, usize) {
        (self.versions.len(), self.versions.iter().filter(|one| one.missing.is_some()).count())
    }

    /// Makes the changes in `target`, whose mode must be `IMPORT`.
    pub async fn apply(&self, target: &Registry) -> Result<(), RegistryError> {
        for SourceVersion { version, missing, .. } in &self.versions {
            let Some(json) = missing else { continue };
            target.import(&version.subject, json.clone()).await.map_err(|error| stopped_at(version, error))?;
        }
        // A registry refuses to delete a version while a live one refers to it.
        for SourceVersion { version, .. } in self.versions.iter().rev().filter(|one| one.needs_deletion) {
            target
                .delete(&version.subject, Some(version.version), false)
                .await
                .map_err(|error| stopped_at(version, error))?;
        }
        for (subject, level) in &self.levels {
            target.set_compatibility(subject.as_deref(), Some(level)).await?;
        }
        Ok(())
    }

    async fn add_subject(
        &mut self,
        subject: String,
        source: &Registry,
        target: &Registry,
    ) -> Result<(), RegistryError> {
        // The live versions are read second, so that a new one doesn't count as deleted.
        let (all, live) = (numbers(source, &subject, true).await?, numbers(source, &subject, false).await?);
        let (own, own_live) = (numbers(target, &subject, true).await?, numbers(target, &subject, false).await?);
        for number in all {
            let (version, json) = source.export(&subject, number).await?;
            let has_other_id = own.contains(&number) && target.version(&subject, Some(number)).await?.id != version.id;
            if has_other_id || is_id_taken(&version, source, target).await? {
                return Err(RegistryError::Invalid(format!(
                    "this cluster has another schema as version {number} of `{subject}` or with the id {}; nothing was \
                     imported",
                    version.id
                )));
            }
            let is_missing = !own.contains(&number) || live.contains(&number) && !own_live.contains(&number);
            let needs_deletion = !live.contains(&number) && (is_missing || own_live.contains(&number));
            self.versions.push(SourceVersion { version, missing: is_missing.then_some(json), needs_deletion });
        }
        let level = source.compatibility(Some(&subject)).await?;
        self.levels.extend(level.is_own.then_some((Some(subject), level.value)));
        Ok(())
    }
}

async fn numbers(registry: &Registry, subject: &str, with_deleted: bool) -> Result<BTreeSet<i32>, RegistryError> {
    registry.versions(subject, with_deleted).await.map(BTreeSet::from_iter).or_else(RegistryError::unless_missing)
}

/// Returns whether `target` has another schema with the id of `version`. Registries lay texts out in their own ways.
async fn is_id_taken(version: &Version, source: &Registry, target: &Registry) -> Result<bool, RegistryError> {
    match target.by_id(SchemaId::Number(version.id)).await {
        Ok(own) if own == version.schema => Ok(false),
        Ok(own) if own.references != version.schema.references => Ok(true),
        Ok(own) => Ok(target.parse(&own).await?.normalized() != source.parse(&version.schema).await?.normalized()),
        Err(error) => error.unless_missing(),
    }
}

fn references_first(versions: Vec<SourceVersion>) -> Vec<SourceVersion> {
    let mut waiting: BTreeMap<_, _> =
        versions.into_iter().map(|one| ((one.version.subject.clone(), one.version.version), one)).collect();
    let (mut sorted, mut path) = (Vec::new(), Vec::<SourceVersion>::new());
    while let Some(last) = path.pop().or_else(|| Some(waiting.pop_first()?.1)) {
        match last.version.schema.references.iter().find_map(|to| waiting.remove(&(to.subject.clone(), to.version))) {
            Some(referenced) => path.extend([last, referenced]),
            None => sorted.push(last),
        }
    }
    sorted
}

fn stopped_at(Version { subject, version, .. }: &Version, mut error: RegistryError) -> RegistryError {
    if let RegistryError::Refused { message, .. } = &mut error {
        message.insert_str(0, &format!("the import has stopped at version {version} of `{subject}`: "));
    }
    error
}
