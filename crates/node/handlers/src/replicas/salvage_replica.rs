//! SalvageReplica (key 20039, Ottla's own), version 0: gives up the damaged records of this node's replica that no
//! other one has, or tells which those are. The scrubber does the work, and the response waits for it.

use std::ops::Range;

use api::call::{Call, HandlerResult};
use net::{DeferredResponse, Outbox};
use record::{PartitionIndex, ProducerId, TransactionResult};
use replica_runtime::partition::{SalvageOrder, SalvageOutcome};
use storage::{TransactionAtGap, Verdict};
use wire::ErrorCode;
use wire::messages::describe_damage::OffsetRange;
use wire::messages::salvage_replica::{
    SalvageReplicaRequest, SalvageReplicaResponse, TransactionAtLoss, state, verdict,
};

/// Passes the request to the scrubber.
pub fn handle(call: &Call<'_>, request: SalvageReplicaRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let topic = call.view.topic_by_id(request.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID);
    let replica = match topic
        .and_then(|topic| topic.replica(PartitionIndex(request.partition_index)).map_err(|error| error.code))
    {
        Ok(replica) => replica,
        Err(error_code) => {
            call.respond(outbox, &SalvageReplicaResponse { error_code, ..Default::default() });
            return HandlerResult::Done;
        }
    };
    let committed = request.committed_producers.iter().map(|id| (ProducerId(id), TransactionResult::Commit));
    let aborted = request.aborted_producers.iter().map(|id| (ProducerId(id), TransactionResult::Abort));
    let accepted = (!request.validate_only).then(|| request.lost.iter().map(Range::from).collect());
    let outcome = replica.order_salvage(SalvageOrder { accepted, chosen: committed.chain(aborted).collect() });
    let (responder, is_compacted) = (call.responder(), replica.cleanup().compacts);
    HandlerResult::Later(Box::pin(async move {
        let outcome = outcome.await;
        DeferredResponse::write(move |outbox| {
            responder.respond(outbox, &SalvageReplicaResponse { is_compacted, ..response(&outcome) });
        })
    }))
}

fn response(outcome: &SalvageOutcome) -> SalvageReplicaResponse<'_> {
    let plain = SalvageReplicaResponse::default();
    match outcome {
        SalvageOutcome::Intact => SalvageReplicaResponse { state: state::INTACT, ..plain },
        SalvageOutcome::Busy(why) => SalvageReplicaResponse { state: state::BUSY, error_message: Some(why), ..plain },
        SalvageOutcome::Copying(why) => {
            SalvageReplicaResponse { state: state::COPYING, error_message: Some(why), ..plain }
        }
        SalvageOutcome::Refused(why) => {
            SalvageReplicaResponse { error_code: ErrorCode::INVALID_REQUEST, error_message: Some(why), ..plain }
        }
        SalvageOutcome::Salvaged(plan) => SalvageReplicaResponse {
            state: state::SALVAGED,
            lost: plan.lost.iter().map(OffsetRange::from).collect(),
            transactions: plan.transactions.iter().map(transaction).collect(),
            ..plain
        },
    }
}

fn transaction(found: &TransactionAtGap) -> TransactionAtLoss {
    let verdict = match found.verdict {
        Verdict::Ended(TransactionResult::Commit) => verdict::COMMITTED,
        Verdict::Ended(TransactionResult::Abort) => verdict::ABORTED,
        Verdict::Open => verdict::OPEN,
        Verdict::Unknown => verdict::UNKNOWN,
    };
    TransactionAtLoss { producer_id: found.producer_id.0, first_offset: found.first_offset.0, verdict }
}
