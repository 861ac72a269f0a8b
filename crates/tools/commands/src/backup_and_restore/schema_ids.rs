//! Checks that the schema ids in the restored records will mean the schemas with which the records were written.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use admin::schemas::{FramedRecord, Registry, RegistryError, SchemaText, may_name_schemas};
use backup::{BackupError, Restore, TopicCopy};
use record::{Batch, DecompressionLimits};
use schema::SchemaId;
use serde_json::Value;

use crate::command_error::CommandError;

/// The schema ids whose meaning in the cluster may differ from that in the backup.
enum DoubtfulIds {
    /// The backup has these schemas, and the cluster has others under their ids, or none.
    These(BTreeSet<i32>),
    /// The backup lacks the schemas.
    All,
}

/// Returns the sentence on the first restored topic with a schema id that may mean another schema in `registry`.
pub async fn find_mismatch(restore: &Restore, registry: &Registry) -> Result<Option<String>, CommandError> {
    let Some(other) = &restore.plan().other_registry else { return Ok(None) };
    let doubtful = match &other.copy {
        Some(copy) => DoubtfulIds::These(differing_ids(stored_schemas(restore, copy)?, registry).await?),
        None => DoubtfulIds::All,
    };
    if matches!(&doubtful, DoubtfulIds::These(ids) if ids.is_empty()) {
        return Ok(None);
    }

    let mut scratch = Vec::new();
    for topic in &restore.plan().topics {
        let found = restore.find_in_batches(&topic.copy, |batch| doubtful.find_in(batch, &mut scratch))?;
        let Some(id) = found else { continue };
        let cause = match doubtful {
            DoubtfulIds::These(_) => "which this cluster's registry lacks, or has for another schema".to_owned(),
            DoubtfulIds::All => format!("and the backup lacks `{}`, which has its meaning", other.topic),
        };
        let name = &topic.target.name;
        return Ok(Some(format!("`{name}` may be decoded with wrong schemas: records name schema id {id}, {cause}")));
    }
    Ok(None)
}

/// Returns the schemas in the copy of a registry's topic, by their ids.
fn stored_schemas(restore: &Restore, copy: &TopicCopy) -> Result<BTreeMap<i32, SchemaText>, BackupError> {
    let mut schemas = BTreeMap::new();
    let mut scratch = Vec::new();
    restore.find_in_batches(copy, |batch| {
        let records = batch.records(&DecompressionLimits::LARGEST_BATCH, &mut scratch).into_iter().flatten();
        for value in records.map_while(Result::ok).filter_map(|record| record.value) {
            let fields: Value = serde_json::from_slice(value).unwrap_or_default();
            let id = fields["id"].as_i64().and_then(|id| i32::try_from(id).ok());
            schemas.extend(id.zip(SchemaText::from_json(&fields)));
        }
        ControlFlow::<()>::Continue(())
    })?;
    Ok(schemas)
}

/// Returns the ids of those `schemas` that `registry` doesn't have under the same id.
async fn differing_ids(
    schemas: BTreeMap<i32, SchemaText>,
    registry: &Registry,
) -> Result<BTreeSet<i32>, RegistryError> {
    let mut differing = BTreeSet::new();
    for (id, stored) in schemas {
        let is_same = match registry.by_id(SchemaId::Number(id)).await {
            Ok(present) => present == stored,
            Err(error) if error.is_outage() && !matches!(error, RegistryError::Absent) => return Err(error),
            Err(_) => false,
        };
        if !is_same {
            differing.insert(id);
        }
    }
    Ok(differing)
}

impl DoubtfulIds {
    /// Ends the search with the first doubtful id that a record of `batch` names.
    fn find_in(&self, batch: &Batch<'_>, scratch: &mut Vec<u8>) -> ControlFlow<i32> {
        // No deserializer gets the records of a batch that can't be decoded.
        let records = batch.records(&DecompressionLimits::LARGEST_BATCH, scratch).ok().filter(may_name_schemas);
        for record in records.into_iter().flatten().map_while(Result::ok) {
            let FramedRecord { key, value } = FramedRecord::in_batch(&record);
            for framed in key.into_iter().chain(value) {
                // A GUID is the digest of its schema, and so has one meaning everywhere.
                if let SchemaId::Number(id) = framed.id
                    && self.contains(id)
                {
                    return ControlFlow::Break(id);
                }
            }
        }
        ControlFlow::Continue(())
    }

    fn contains(&self, id: i32) -> bool {
        match self {
            DoubtfulIds::These(ids) => ids.contains(&id),
            // Small binary numbers begin like the id 0, which registries don't give.
            DoubtfulIds::All => id > 0,
        }
    }
}
