//! Has the active controller reserve the ids of schemas, so that they outlast the registry's topic (ADR 30).

use std::sync::Arc;
use std::time::Duration;

use metadata::topic_copy::check_support;
use metadata::{Image, MetadataOp, Reply};
use net::outgoing::ResponseFrame;
use record::BrokerId;
use tokio::sync::watch;
use tokio::time::timeout;
use wire::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use wire::{ErrorCode, KafkaError};

use crate::node::Node;

/// The time between two checks for ids that other writers have stored in the registry's topic.
const BACKFILL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time for which the deletion of the registry's topic waits for the reservation of its ids.
const DELETION_DELAY_MAX: Duration = Duration::from_secs(10);

/// Reserves the schema ids up to `id`. Returns the highest id that was reserved before; `None` if the active controller
/// may be one of Apache Kafka.
///
/// # Errors
/// No controller has decided. The ids may be reserved all the same.
pub async fn reserve_schema_ids(node: &Node, id: i32) -> Result<Option<i32>, KafkaError> {
    let quorum = node.cluster.quorum.state();
    if quorum.is_active {
        return reserve_here(node, id).await.map(Some);
    }
    if !has_own_controller(node.view().image(), quorum.status.leader) {
        return Ok(None);
    }
    let result = |frame: &ResponseFrame| {
        let response = frame.read::<AllocateProducerIdsResponse>().ok()?;
        match response.error_code {
            ErrorCode::NOT_CONTROLLER => None,
            ErrorCode::NONE => Some(Ok(Some(response.previous_schema_id))),
            // A controller of Apache Kafka has ignored the tagged field, and knows no broker -1.
            ErrorCode::STALE_BROKER_EPOCH => Some(Ok(None)),
            code => Some(Err(code.into())),
        }
    };
    let request = AllocateProducerIdsRequest { broker_id: -1, broker_epoch: -1, schema_id: id };
    node.cluster.peers.ask_active(&request, result).await?
}

/// Returns whether the active controller, which is on the node `active`, is known to be one of Ottla.
fn has_own_controller(image: &Image, active: Option<BrokerId>) -> bool {
    check_support(image).is_ok() || active.is_some_and(|node| image.has_ottla_controller(node))
}

/// Has this node's controller reserve the schema ids up to `id`. Returns the highest id that was reserved before.
pub async fn reserve_here(node: &Node, id: i32) -> Result<i32, KafkaError> {
    match node.cluster.control.ask(MetadataOp::ReserveSchemaIds(id)).await {
        Ok(Reply::ReserveSchemaIds(previous)) => Ok(previous),
        Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
        Err(error) => Err(KafkaError::new(error.code(), error.to_string())),
    }
}

/// Begins to reserve the ids that the registry's topic has got without a reservation, such as those of an earlier
/// release. `views` changes with each view of the cluster.
pub fn begin_backfill(node: &Arc<Node>, mut views: watch::Receiver<Arc<Image>>) {
    if !node.config.registry.is_enabled {
        return;
    }
    let weak = Arc::downgrade(node);
    node.coordinators.background.runtime().spawn(async move {
        while let Some(node) = weak.upgrade() {
            node.registry.reserve_known_ids(&node).await;
            let pause = if has_had_schemas(&node) { BACKFILL_INTERVAL } else { Duration::MAX };
            drop(node);
            if let Ok(Err(_)) = timeout(pause, views.changed()).await {
                return;
            }
        }
    });
}

fn has_had_schemas(node: &Node) -> bool {
    let (view, name) = (node.view(), &node.config.registry.topic);
    view.image().highest_schema_id() > 0 || view.image().topic(name).is_some() || node.is_kept_registry_topic(name)
}

/// Reserves the ids that this node knows of if `topic`, which is about to be deleted or discarded, is the registry's.
/// Right after a start, the backfill may not have ended yet.
pub async fn before_deletion(node: &Node, topic: &str) {
    if node.config.registry.is_enabled && node.config.registry.topic == topic {
        let _ = timeout(DELETION_DELAY_MAX, node.registry.reserve_known_ids(node)).await;
    }
}
