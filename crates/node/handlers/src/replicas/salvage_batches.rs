//! SalvageBatches (key 20037, Ottla's own), version 0: returns intact batches of a replica for the unclean repair of
//! its leader, and looks for unknown damage at them. Only brokers send it.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use net::{DeferredResponse, Outbox};
use record::{Offset, PartitionIndex};
use wire::ErrorCode;
use wire::messages::salvage_batches::{SalvageBatchesRequest, SalvageBatchesResponse};

/// Searches the replica on a pool thread.
pub fn handle(call: &Call<'_>, request: SalvageBatchesRequest, _outbox: &mut Outbox) -> HandlerResult {
    call.exempt_node();
    let (responder, index) = (call.responder(), PartitionIndex(request.partition_index));
    let topic = call.view.topic_by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID);
    let replica = topic.and_then(|topic| topic.replica(index).map(Arc::clone).map_err(|error| error.code));
    let searched = call.node.pools.blocking_work.run(move || {
        let (replica, offsets) = (replica?, Offset(request.start_offset.max(0))..Offset(request.end_offset));
        replica.verify_from(offsets.start);
        if offsets.is_empty() {
            return Ok(Vec::new());
        }
        replica.scrub().ok_or(ErrorCode::REPLICA_NOT_AVAILABLE)?.salvage(&offsets).map_err(|error| {
            tracing::warn!(%error, "a replica could not be searched for records that its leader has lost");
            ErrorCode::REPLICA_NOT_AVAILABLE
        })
    });
    HandlerResult::Later(Box::pin(async move {
        let (error_code, batches) = match searched.await {
            Ok(Ok(batches)) => (ErrorCode::NONE, batches),
            Ok(Err(code)) => (code, Vec::new()),
            Err(unfinished) => return unfinished.close(),
        };
        DeferredResponse::write(move |outbox| {
            responder.respond(outbox, &SalvageBatchesResponse { error_code, batches: &batches });
        })
    }))
}
