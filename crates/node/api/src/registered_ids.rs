//! Finds out under which subjects the schema registry has an id, for the leaders that validate records (ADR 55).

use std::sync::Arc;
use std::time::Duration;

use record::PartitionIndex;
use record::framing::SchemaId;
use security::authorization::ClientAuthorization;
use serde_json::Value;
use wire::messages::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse};
use wire::{ErrorCode, KafkaError};

use crate::node::{Node, RegistryReply, RegistryResult};

/// The method by which a node asks the registry's leader. The target has the id, and the body of the response has the
/// subjects as a list in JSON.
pub const SUBJECTS_METHOD: &str = "SUBJECTS";
/// The longest wait for the registry.
const WAIT_MAX: Duration = Duration::from_secs(5);
const OK: u16 = 200;
const NOT_FOUND: u16 = 404;

/// Returns the subjects that have a version with `id` now.
///
/// # Errors
/// The registry doesn't tell in time.
pub async fn subjects_of(node: &Arc<Node>, id: SchemaId) -> Result<Vec<String>, KafkaError> {
    let asked = async {
        let view = node.partitions.published.load_full();
        let topic = view.image().topic(&node.config.registry.topic);
        match topic.and_then(|topic| topic.partition(PartitionIndex(0))?.leader) {
            Some(leader) if leader != node.config.node_id => {
                let target = &id.to_string();
                let request = SchemaRegistryRequest { method: SUBJECTS_METHOD, target, ..Default::default() };
                let frame = node.coordinators.background.connections().call_unlisted(leader, &request).await;
                let response = frame.as_ref().and_then(|frame| frame.read::<SchemaRegistryResponse<'_>>().ok());
                let response = response.ok_or(ErrorCode::NETWORK_EXCEPTION)?;
                serde_json::from_slice(response.body).map_err(|_| response.error_code.into())
            }
            _ => subjects_here(node, id).await,
        }
    };
    tokio::time::timeout(WAIT_MAX, asked).await.unwrap_or_else(|_| Err(ErrorCode::REQUEST_TIMED_OUT.into()))
}

/// Returns the response to a request with [`SUBJECTS_METHOD`].
pub async fn response_here(node: &Arc<Node>, id: SchemaId) -> RegistryResult {
    Ok((OK, Value::from(subjects_here(node, id).await?).to_string().into_bytes()))
}

/// Works like [`subjects_of`] on the node that leads the registry.
async fn subjects_here(node: &Arc<Node>, id: SchemaId) -> Result<Vec<String>, KafkaError> {
    let mut subjects = Vec::new();
    let numbers = match id {
        SchemaId::Number(number) => vec![number.into()],
        SchemaId::Guid(_) => {
            let ids = list(node, &format!("/schemas/guids/{id}/ids")).await?;
            Vec::from_iter(ids.iter().filter(|one| one["context"] == ".").filter_map(|one| one["id"].as_i64()))
        }
    };
    for number in numbers {
        let names = list(node, &format!("/schemas/ids/{number}/subjects")).await?;
        subjects.extend(names.iter().filter_map(|name| Some(name.as_str()?.to_owned())));
    }
    Ok(subjects)
}

/// Returns the list at `target` in the registry's HTTP API; an empty one if the registry lacks the object.
async fn list(node: &Arc<Node>, target: &str) -> Result<Vec<Value>, KafkaError> {
    if !node.config.registry.is_enabled {
        return Err(KafkaError::new(ErrorCode::UNSUPPORTED_VERSION, "the schema registry is switched off"));
    }
    let request = SchemaRegistryRequest { method: "GET", target, ..Default::default() };
    let (status, body) = match Arc::clone(&node.registry).serve(node, &request, ClientAuthorization::default()) {
        RegistryReply::Now(result) => result?,
        RegistryReply::Later(result) => result.await?,
    };
    let failed = || KafkaError::new(ErrorCode::UNKNOWN_SERVER_ERROR, String::from_utf8_lossy(&body).into_owned());
    match status {
        OK => serde_json::from_slice(&body).map_err(|_| failed()),
        NOT_FOUND => Ok(Vec::new()),
        _ => Err(failed()),
    }
}
