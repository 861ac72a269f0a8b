//! Reports the gaps in a measurement of clients: brokers that gave no description, and entries that others left out.

use admin::clients::unknown;
use client::{ClientActivity, NodeCoverage, UnknownClients};
use serde_json::{Value, json};

use crate::command_error::{CommandError, CommandFailureKind};

/// Fails with one message for each broker whose clients are unknown.
pub fn check(activity: &ClientActivity) -> Result<(), CommandError> {
    CommandError::of_all(activity.nodes.iter().filter_map(|coverage| {
        let kind = match coverage.unknown.as_ref()? {
            UnknownClients::Request(error) => CommandError::from(error).kind(),
            UnknownClients::OtherSoftware => CommandFailureKind::Failed,
        };
        Some(CommandError::of(kind, unknown(coverage)?))
    }))
}

/// Returns the JSON object for a broker whose clients are unknown or not all described; `None` for other brokers.
pub fn json_line(coverage: &NodeCoverage) -> Option<Value> {
    let NodeCoverage { node, missing_connections, missing_topics, .. } = coverage;
    match &coverage.unknown {
        Some(reason) => Some(json!({"node": node.0, "state": "unknown", "reason": reason.to_string()})),
        None if missing_connections + missing_topics == 0 => None,
        None => Some(json!({
            "node": node.0,
            "state": "incomplete",
            "missing_connections": missing_connections,
            "missing_topics": missing_topics,
        })),
    }
}
