//! DescribeDamage (key 20038, Ottla's own), version 0: returns the known damage of a replica, by which another one
//! decides on its repair. Only brokers send it.

use std::sync::Arc;

use api::call::{Call, HandlerResult};
use net::{DeferredResponse, Outbox};
use record::PartitionIndex;
use wire::ErrorCode;
use wire::messages::describe_damage::{DescribeDamageRequest, DescribeDamageResponse, OffsetRange};

/// Describes the replica on a pool thread.
pub fn handle(call: &Call<'_>, request: DescribeDamageRequest, _outbox: &mut Outbox) -> HandlerResult {
    call.exempt_node();
    let (responder, index) = (call.responder(), PartitionIndex(request.partition_index));
    let topic = call.view.topic_by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID);
    let replica = topic.and_then(|topic| topic.replica(index).map(Arc::clone).map_err(|error| error.code));
    let described = call.node.pools.blocking_work.run(move || {
        let replica = replica?;
        let (awaits_check, is_damaged) = (replica.awaits_check(), replica.reader().damaged_segments() > 0);
        // Loaded last, so that a replica which empties its log meanwhile counts as damaged or as copying.
        let is_copying = replica.follower_status().is_withdrawn();
        let lacking = replica.reader().lacking_offsets().ok().filter(|_| !replica.dir().failed());
        let lacking = lacking.ok_or(ErrorCode::KAFKA_STORAGE_ERROR)?.iter().map(OffsetRange::from).collect();
        Ok(DescribeDamageResponse { error_code: ErrorCode::NONE, is_damaged, awaits_check, is_copying, lacking })
    });
    HandlerResult::Later(Box::pin(async move {
        let response = match described.await {
            Ok(response) => {
                response.unwrap_or_else(|error_code| DescribeDamageResponse { error_code, ..Default::default() })
            }
            Err(unfinished) => return unfinished.close(),
        };
        DeferredResponse::write(move |outbox| responder.respond(outbox, &response))
    }))
}
