//! Moves the batches of a turn to the pool when decompressing them takes too long for the event loop. The pool then
//! appends them, too.
//!
//! All later batches of the turn go there too, so that those of a connection stay in order, while the loop serves other
//! connections. The batches of requests with `acks=0` are appended even if the connection closes meanwhile, because
//! their producer doesn't send them again.

use std::sync::Arc;

use net::{CloseReason, DeferredResponse, PendingResponse};
use record::Timestamp;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::append::BulkAppends;
use super::decompress::DecompressionAllowance;
use super::requests::{ProduceCall, ProduceRequests, settle};
use super::wait_for_acks;
use crate::node::Node;

/// Reserves memory for the turn's batches on the pool. When other turns hold too much of it, decompresses the batches
/// on the event loop and returns `None`: their producer waits, but need not send them again.
///
/// # Errors
/// There is no memory, and the batches would take too long on the event loop. The connection has to close.
pub fn reserve_or_decompress(
    node: &Node,
    appends: &mut BulkAppends<'_>,
) -> Result<Option<OwnedSemaphorePermit>, CloseReason> {
    let reserved = node.clients.recompression_budget.try_reserve(appends.bytes());
    if reserved.is_none() {
        if appends.must_recompress() {
            return Err("too many batches wait to be recompressed; the producer has to send this request again".into());
        }
        let mut allowance = DecompressionAllowance::on_loop(node.config.max_request_bytes);
        appends.decompress_all(&mut allowance, || true);
        // The pool may take these batches, so they must not be refused permanently.
        if allowance.is_used_up() {
            return Err("too many batches wait to be decompressed; the producer has to send this request again".into());
        }
    }
    Ok(reserved)
}

/// Decompresses and appends the batches on a thread of the pool, then responds to the Produce requests. `reserved` is
/// the memory for the batches.
pub fn append_on_pool(
    node: &Arc<Node>,
    requests: ProduceRequests<'_>,
    appends: BulkAppends<'_>,
    reserved: OwnedSemaphorePermit,
) -> PendingResponse {
    let mut requests: ProduceRequests<'static> = requests.into_iter().map(ProduceCall::into_owned).collect();
    let has_acks_0 = requests.iter().any(|request| request.acks == 0);
    let (clock, responding) = (node.clock.clone(), Arc::clone(node));
    // The batches borrow the connection's read buffer, which is reused after the turn.
    let appended = decompress_then(node, appends.into_owned(), reserved, has_acks_0, move |mut appends| {
        // Other batches may have been appended meanwhile, with later times than that of this turn.
        appends.set_pool_append_time(Timestamp(clock.stamp_ms()));
        appends.append_all()
    });
    Box::pin(async move {
        let Ok(appended) = appended.await else { return DeferredResponse::Close("the node stops".into()) };
        let close_reason = settle(&mut requests, &appended);
        wait_for_acks::respond_when_safe(responding, requests, appended, close_reason).await
    })
}

/// Decompresses the batches without appending them, because their schema ids must be checked in between.
///
/// # Errors
/// The node stops, or [`reserve_or_decompress`] has failed. The connection has to close.
pub async fn decompress(
    node: &Arc<Node>,
    mut appends: BulkAppends<'static>,
) -> Result<BulkAppends<'static>, CloseReason> {
    let Some(reserved) = reserve_or_decompress(node, &mut appends)? else { return Ok(appends) };
    decompress_then(node, appends, reserved, false, |appends| appends).await.map_err(|_| "the node stops".into())
}

/// Decompresses the batches on a thread of the pool, and passes them to `then` there. Gives up when the receiver of the
/// result is dropped, unless it `must_finish`.
fn decompress_then<T: Send + 'static>(
    node: &Arc<Node>,
    mut appends: BulkAppends<'static>,
    reserved: OwnedSemaphorePermit,
    must_finish: bool,
    then: impl FnOnce(BulkAppends<'static>) -> T + Send + 'static,
) -> oneshot::Receiver<T> {
    let (node, (done, result)) = (Arc::clone(node), oneshot::channel());
    // A task of its own, because the receiver is dropped with the connection, and `acks=0` must still append.
    tokio::task::spawn_local(async move {
        let turn = node.clients.recompression_budget.pool_turn().await;
        let mut allowance = DecompressionAllowance::on_pool(node.config.max_request_bytes);
        node.pools.general.run(Box::new(move || {
            // The budget stays reserved until the job ends, even if the connection closes before.
            let _held = (reserved, turn);
            if appends.decompress_all(&mut allowance, || must_finish || !done.is_closed()) {
                // Fails when the connection has closed.
                let _ = done.send(then(appends));
            }
        }));
    });
    result
}
