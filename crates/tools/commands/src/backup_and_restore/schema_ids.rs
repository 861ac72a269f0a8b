//! Checks that the schema ids in the restored records will mean the schemas with which the records were written.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use admin::schemas::{FramedRecord, Registry, RegistryError, SchemaText, may_name_schemas};
use backup::{BackupError, Restore, TopicCopy};
use record::DecompressionLimits;
use schema::SchemaId;
use serde_json::Value;

use crate::command_error::CommandError;

/// The largest number of ids of one topic that are checked. Binary keys may look like many ids, and registries give
/// the small ones first.
const IDS_MAX: usize = 1_000;

/// The certainty with which the bytes of records name a schema.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Naming {
    /// All of these keys and values may be binary numbers or UUIDs.
    Doubtful,
    Likely,
}

/// The schemas in the backup's copy of a registry.
#[derive(Default)]
struct StoredSchemas {
    by_id: BTreeMap<i32, SchemaText>,
    /// The id of each version of each subject.
    versions: BTreeMap<(String, i64), i32>,
    /// `true` if the schemas of all restored records are here.
    is_complete: bool,
}

/// Returns the sentence on the first restored topic with a schema id that may mean another schema in `registry`.
pub async fn find_mismatch(restore: &Restore, registry: &Registry) -> Result<Option<String>, CommandError> {
    let Some(other) = &restore.plan().other_registry else { return Ok(None) };
    let mut stored = StoredSchemas { is_complete: other.has_all_schemas, ..StoredSchemas::default() };
    if let Some(copy) = &other.copy {
        stored.read(restore, copy)?;
    }

    for topic in &restore.plan().topics {
        for (id, naming) in named_ids(restore, &topic.copy)? {
            if let Some(cause) = stored.doubt_about(id, naming, registry).await? {
                let name = &topic.target.name;
                return Ok(Some(format!(
                    "`{name}` may be decoded with wrong schemas: records name schema id {id}, {cause}"
                )));
            }
        }
    }
    Ok(None)
}

/// Returns the schema ids in the records of `copy`.
fn named_ids(restore: &Restore, copy: &TopicCopy) -> Result<BTreeMap<SchemaId, Naming>, BackupError> {
    let mut ids = BTreeMap::new();
    let mut scratch = Vec::new();
    restore.find_in_batches(copy, |batch| {
        // No deserializer gets the records of a batch that can't be decoded.
        let records = batch.records(&DecompressionLimits::LARGEST_BATCH, &mut scratch).ok().filter(may_name_schemas);
        for record in records.into_iter().flatten().map_while(Result::ok) {
            let FramedRecord { key, value } = FramedRecord::in_batch(&record);
            // Small binary numbers begin like the id 0, which registries don't give.
            for framed in key.into_iter().chain(value).filter(|framed| framed.id != SchemaId::Number(0)) {
                let naming = if framed.may_be_long_or_uuid() { Naming::Doubtful } else { Naming::Likely };
                let known = ids.entry(framed.id).or_insert(naming);
                *known = naming.max(*known);
            }
        }
        while ids.len() > IDS_MAX {
            ids.pop_last();
        }
        ControlFlow::<()>::Continue(())
    })?;
    Ok(ids)
}

impl StoredSchemas {
    /// Adds the schemas in the copy of a registry's topic.
    fn read(&mut self, restore: &Restore, copy: &TopicCopy) -> Result<(), BackupError> {
        let mut scratch = Vec::new();
        restore.find_in_batches(copy, |batch| {
            let records = batch.records(&DecompressionLimits::LARGEST_BATCH, &mut scratch).into_iter().flatten();
            for value in records.map_while(Result::ok).filter_map(|record| record.value) {
                self.add(&serde_json::from_slice(value).unwrap_or_default());
            }
            ControlFlow::<()>::Continue(())
        })?;
        Ok(())
    }

    /// Adds the value of one record of a registry's topic, if it has a schema.
    fn add(&mut self, fields: &Value) {
        let id = fields["id"].as_i64().and_then(|id| i32::try_from(id).ok());
        let Some((id, schema)) = id.zip(SchemaText::from_json(fields)) else { return };
        self.by_id.insert(id, schema);
        if let Some((subject, version)) = fields["subject"].as_str().zip(fields["version"].as_i64()) {
            self.versions.insert((subject.to_owned(), version), id);
        }
    }

    /// Returns the reason why `id` may not mean in `registry` what it has meant; `None` if it does, or is no id.
    async fn doubt_about(
        &self,
        id: SchemaId,
        naming: Naming,
        registry: &Registry,
    ) -> Result<Option<&'static str>, RegistryError> {
        const LACKING: &str = "which this cluster's registry lacks";
        let present = unless_missing(registry.by_id(id).await)?;
        // A GUID is the digest of its schema, and so has one meaning everywhere.
        let SchemaId::Number(number) = id else { return Ok(present.is_none().then_some(LACKING)) };

        Ok(match (self.by_id.get(&number), present) {
            (Some(stored), Some(present)) if self.is_same(stored, present.clone(), registry).await? => None,
            (Some(_), Some(_)) => Some("which this cluster's registry has for another schema"),
            (Some(_), None) => Some(LACKING),
            (None, None) if self.is_complete || naming == Naming::Doubtful => None,
            (None, _) => Some("whose meaning the backup lacks"),
        })
    }

    /// Returns whether `stored` is the schema `present` of `registry`, also in all schemas that it refers to.
    async fn is_same(
        &self,
        stored: &SchemaText,
        present: SchemaText,
        registry: &Registry,
    ) -> Result<bool, RegistryError> {
        let mut unchecked = vec![(stored, present)];
        let mut seen = BTreeSet::new();
        while let Some((stored, present)) = unchecked.pop() {
            if *stored != present {
                return Ok(false);
            }
            for reference in &stored.references {
                let version = (reference.subject.clone(), i64::from(reference.version));
                if !seen.insert(version.clone()) {
                    continue;
                }
                let stored = self.versions.get(&version).and_then(|id| self.by_id.get(id));
                let present = unless_missing(registry.version(&reference.subject, Some(reference.version)).await)?;
                let Some((stored, present)) = stored.zip(present) else { return Ok(false) };
                unchecked.push((stored, present.schema));
            }
        }
        Ok(true)
    }
}

/// Returns `None` for a thing that the registry doesn't give, and keeps the error of an outage.
fn unless_missing<T>(result: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(error) if error.is_outage() && !matches!(error, RegistryError::Absent) => Err(error),
        Err(_) => Ok(None),
    }
}
