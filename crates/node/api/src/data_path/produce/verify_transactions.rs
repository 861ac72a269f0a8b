//! Verifies transactions (KIP-890), the second step of Produce: before the first batch of a transaction enters a
//! partition, the producer's coordinator must know that the partition belongs to the transaction.

use std::sync::Arc;

use net::{DeferredResponse, PendingResponse};
use wire::{ErrorCode, KafkaError};

use super::append::BulkAppends;
use super::pending_verifications::ProduceTxnVerifications;
use super::requests::{ProduceCall, ProduceRequests, settle};
use super::{offload, wait_for_acks};
use crate::node::Node;

/// The first version of Produce whose producers know TRANSACTION_ABORTABLE.
const ABORTABLE_FROM: i16 = 11;

/// Asks the coordinators that are on this node and answer at once. Returns whether all batches may be appended now.
pub fn complete_verification_at_once(node: &Node, appends: &mut BulkAppends<'_>) -> bool {
    let mut waiting = std::mem::take(&mut appends.verifications);
    waiting.0.retain(|request| {
        match node.coordinators.transactions.complete_verification_at_once(&request.verification) {
            Some(answers) => {
                apply(request, &answers, appends);
                false
            }
            None => true,
        }
    });
    appends.verifications = waiting;
    appends.verifications.is_empty()
}

/// Waits for the coordinators of the producers and for the registry, then appends the batches and responds to the
/// Produce requests.
pub fn append_when_verified(
    node: &Arc<Node>,
    requests: ProduceRequests<'_>,
    appends: BulkAppends<'_>,
) -> PendingResponse {
    let mut requests: ProduceRequests<'static> = requests.into_iter().map(ProduceCall::into_owned).collect();
    let (node, mut appends) = (Arc::clone(node), appends.into_owned());
    Box::pin(async move {
        for request in std::mem::take(&mut appends.verifications).0 {
            let answers = node.coordinators.transactions.complete_verification(&request.verification).await;
            apply(&request, &answers, &mut appends);
        }
        if !appends.schema_checks.is_empty() && appends.needs_decompression() {
            appends = match offload::decompress(&node, appends).await {
                Ok(appends) => appends,
                Err(reason) => return DeferredResponse::Close(reason),
            };
        }
        for (position, check) in std::mem::take(&mut appends.schema_checks) {
            // A batch without ids was refused when it was decompressed.
            if let Err(refusal) = check.finish(&node, appends.schema_ids(position).unwrap_or_default()).await {
                appends.refuse(position, refusal);
            }
        }
        if appends.needs_decompression() {
            match offload::reserve_or_decompress(&node, &mut appends) {
                Ok(None) => {}
                Ok(Some(reserved)) => return offload::append_on_pool(&node, requests, appends, reserved).await,
                Err(reason) => return DeferredResponse::Close(reason),
            }
        }
        let appended = appends.append_all();
        let close_reason = settle(&mut requests, &appended);
        wait_for_acks::respond_when_safe(node, requests, appended, close_reason).await
    })
}

/// Refuses the batches of a request whose producer may not begin a transaction.
fn apply(request: &ProduceTxnVerifications, answers: &[Result<(), ErrorCode>], appends: &mut BulkAppends<'_>) {
    for (batch, answer) in request.batches.iter().zip(answers) {
        if let Err(code) = answer {
            appends.refuse(*batch, refusal(request, *code).into());
        }
    }
}

/// Converts the error code of a coordinator to one after which the producer does the right thing.
fn refusal(request: &ProduceTxnVerifications, code: ErrorCode) -> KafkaError {
    match code {
        // Producers retry after it, and don't look for another leader.
        ErrorCode::NETWORK_EXCEPTION
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => unverified(code),
        ErrorCode::CONCURRENT_TRANSACTIONS if !request.verification.adds => unverified(code),
        ErrorCode::TRANSACTION_ABORTABLE if request.version < ABORTABLE_FROM => {
            KafkaError::new(ErrorCode::INVALID_TXN_STATE, "the partition was not added to the transaction")
        }
        // PRODUCER_FENCED belongs to responses of the coordinator; Produce keeps the older code (KIP-588).
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH.into(),
        code => code.into(),
    }
}

fn unverified(code: ErrorCode) -> KafkaError {
    let message = format!("Unable to verify the partition has been added to the transaction. Underlying error: {code}");
    KafkaError::new(ErrorCode::NOT_ENOUGH_REPLICAS, message)
}
