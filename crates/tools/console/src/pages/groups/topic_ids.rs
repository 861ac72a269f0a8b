//! The ids of the topics that a plan names, so that its confirmation is refused after one was re-created.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::web::{Call, PART_DEADLINE, Problem, within};

/// Returns the id of each of the topics `names`, and null for one that doesn't exist.
pub async fn of(call: &Call, names: BTreeSet<&str>) -> Result<Value, Problem> {
    let described = within(PART_DEADLINE, call.admin().describe_topics(&Vec::from_iter(names))).await?;
    Ok(described.into_iter().map(|(name, topic)| (name, topic.ok().map(|topic| topic.id.to_string()))).collect())
}
