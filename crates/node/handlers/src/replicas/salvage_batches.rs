//! SalvageBatches (key 20037, Ottla's own), version 0: returns intact batches of a replica for the unclean repair of
//! its leader, and looks for unknown damage at them. Only brokers send it.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use net::{DeferredResponse, Outbox};
use record::{LeaderEpoch, Offset, PartitionIndex, TransactionResult};
use storage::SalvagedBatches;
use wire::ErrorCode;
use wire::messages::salvage_batches::{BatchResult, SalvageBatchesRequest, SalvageBatchesResponse};

/// The number of bytes that each request has verified, which a repair gets with one fetch.
const VERIFIED_BYTES: u32 = 1 << 20;

/// Searches the replica on a pool thread.
pub fn handle(call: &Call<'_>, request: SalvageBatchesRequest, _outbox: &mut Outbox) -> HandlerResult {
    call.exempt_node();
    let (responder, index) = (call.responder(), PartitionIndex(request.partition_index));
    let topic = call.view.topic_by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID);
    let replica = topic.and_then(|topic| topic.replica(index).map(Arc::clone).map_err(|error| error.code));
    let searched = call.node.pools.blocking_work.run(move || {
        let (replica, offsets) = (replica?, Offset(request.start_offset.max(0))..Offset(request.end_offset));
        replica.verify_from(offsets.start, VERIFIED_BYTES);
        if offsets.is_empty() {
            return Ok(SalvagedBatches::default());
        }
        replica.scrub().ok_or(ErrorCode::REPLICA_NOT_AVAILABLE)?.salvage(&offsets).map_err(|error| {
            tracing::warn!(%error, "a replica could not be searched for records that its leader has lost");
            ErrorCode::REPLICA_NOT_AVAILABLE
        })
    });
    HandlerResult::Later(Box::pin(async move {
        let (error_code, salvaged) = match searched.await {
            Ok(Ok(salvaged)) => (ErrorCode::NONE, salvaged),
            Ok(Err(code)) => (code, SalvagedBatches::default()),
            Err(unfinished) => return unfinished.close(),
        };
        DeferredResponse::write(move |outbox| {
            let results = salvaged.results.into_iter().map(to_wire).collect();
            responder.respond(outbox, &SalvageBatchesResponse { error_code, batches: &salvaged.bytes, results });
        })
    }))
}

fn to_wire(
    ((Offset(base_offset), LeaderEpoch(leader_epoch)), result): ((Offset, LeaderEpoch), TransactionResult),
) -> BatchResult {
    BatchResult { base_offset, leader_epoch, is_committed: result == TransactionResult::Commit }
}
