//! Fetch (key 1), versions 4-18: reads record batches, for consumers and for followers. v5 log start offset, v7
//! sessions (KIP-227), v9 leader epochs (KIP-320), v11 reads from the closest replica (KIP-392), v12 flexible, v13
//! topic ids (KIP-516), v15 broker epochs of followers (KIP-903), v18 their high watermarks.
//!
//! A *full* fetch names every partition that it reads ([`full`]). With epoch 0 it also opens a session; later fetches
//! of the session name only what has changed ([`incremental`]).
//!
//! Both kinds find batches by their headers and indexes, and verify those that may have come from the disk (ADR 49).
//! The connection sends them from the segment files. A fetch with fewer than `min_bytes` parks until its partitions
//! grow or `max_wait_ms` is over ([`park`]).

mod full;
mod incremental;
mod leader_hints;
mod metadata_log;
mod park;
mod topic_notes;

use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use net::{DeferredResponse, Outbox};
use record::BrokerId;
use replica_runtime::fetch::{
    FINAL_EPOCH, FetchRequester, INITIAL_EPOCH, LeaderFetchContext, READ_COMMITTED, READ_UNCOMMITTED, is_from_follower,
};
use security::listeners::audience::ListenerAudience;
use wire::messages::fetch::{FetchRequest, FetchResponse};
use wire::{ErrorCode, Reader};

use crate::call::{Call, Connection, HandlerResult};
use crate::listener_view::ListenerClusterView;
use crate::node::Node;
use full::FullFetch;
use incremental::SessionFetchKind;

/// Decodes the request in `body`, and handles it.
pub fn decode_and_handle(
    call: &Call<'_>,
    body: wire::Reader<'_>,
    outbox: &mut Outbox,
) -> Result<HandlerResult, wire::DecodeError> {
    Ok(handle(call, wire::decode_request(body, call.version())?, outbox))
}

/// Responds with records of the requested partitions at once, or parks the fetch until there are enough.
fn handle(call: &Call<'_>, request: FetchRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if !matches!(request.isolation_level, READ_UNCOMMITTED | READ_COMMITTED) || request.max_bytes < 0 {
        return reject(call, ErrorCode::INVALID_REQUEST, outbox);
    }
    let (admission, Connection { listener, peer, .. }) = (&call.node.cluster.peer_admission, call.connection);
    let (audience, authorization) = (admission.audience(*listener), call.authorization());
    match metadata_log::requested(&request) {
        // The metadata contain settings that DescribeConfigs hides from clients, such as passwords.
        Some(_) if admission.check(*listener, peer.ip(), call.view.image()).is_err() => {
            return reject(call, ErrorCode::CLUSTER_AUTHORIZATION_FAILED, outbox);
        }
        Some(partition) if audience != ListenerAudience::Clients => {
            call.exempt_node();
            call.connection.tracker.note_node_request();
            return match authorization.check(Operation::ClusterAction, Resource::CLUSTER) {
                Ok(()) => metadata_log::handle(call, &request, partition, outbox),
                Err(error_code) => reject(call, error_code, outbox),
            };
        }
        None if audience == ListenerAudience::Controllers => return reject(call, ErrorCode::INVALID_REQUEST, outbox),
        // At a listener for clients the metadata log is a topic that doesn't exist.
        Some(_) | None => {}
    }
    if is_from_follower(call.version(), &request) {
        // It would fall out of sync.
        call.exempt_node();
        call.connection.tracker.note_node_request();
    }
    let sender = FetchRequester::of(
        call.version(),
        &request,
        authorization,
        call.node.cluster.peers.lease().lacking_at(&call.node.clock),
        || leader_side(call.node),
        |rack| nearer(call, rack),
    );
    if let FetchRequester::Follower(_) = sender {
        let connection = call.connection;
        // A false follower would make producers believe that their records are safe.
        if let Err(reason) =
            call.node.cluster.peer_admission.check(connection.listener, connection.peer.ip(), call.view.image())
        {
            return HandlerResult::Later(Box::pin(async move { DeferredResponse::Close(reason.to_string().into()) }));
        }
    }
    let max_wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
    if let INITIAL_EPOCH | FINAL_EPOCH = request.session_epoch {
        // Both epochs end the session that the request names, and epoch 0 asks for a new one (KIP-227).
        call.node.partitions.fetch_sessions.close(request.session_id);
        let opens_session = request.session_epoch == INITIAL_EPOCH && sender.may_open_session();
        let fetch = FullFetch::new(call, &request, sender, opens_session);
        return park::serve(fetch, max_wait, call.node, call.node, outbox);
    }
    match incremental::resume(call, &request, &sender) {
        Ok(SessionFetchKind::Fetch(fetch)) => park::serve(fetch, max_wait, &(), call.node, outbox),
        Ok(SessionFetchKind::Closed) => {
            park::serve(FullFetch::new(call, &request, sender, false), max_wait, call.node, call.node, outbox)
        }
        Err(error_code) => reject(call, error_code, outbox),
    }
}

/// Returns whether `body` is that of a Fetch request for the metadata log.
pub fn is_of_metadata_log(body: Reader<'_>, version: i16) -> bool {
    wire::decode_request(body, version).is_ok_and(|request| metadata_log::requested(&request).is_some())
}

fn leader_side(node: &Node) -> LeaderFetchContext {
    LeaderFetchContext {
        id: node.config.node_id,
        clock: node.clock.clone(),
        throttles: Arc::clone(&node.partitions.throttles),
    }
}

/// Returns the brokers in the consumer's `rack`, whose replicas are closer to it than this node's (KIP-392). Empty if
/// this node is in that rack, or if `replica.selector.class` is empty.
fn nearer(call: &Call<'_>, rack: &str) -> Box<[BrokerId]> {
    if !call.node.config.replication.reads_from_closest {
        return Box::default();
    }
    let cluster = ListenerClusterView::new(call.view, call.node, call.connection.listener);
    let is_near = |broker: &metadata::Broker| !broker.fenced && broker.rack.as_deref() == Some(rack);
    let near: Box<[BrokerId]> =
        cluster.brokers().filter(|(broker, _)| is_near(broker)).map(|(broker, _)| broker.id).collect();
    // A consumer in the leader's rack gains nothing from a follower, whose high watermark lags.
    if near.contains(&call.node.config.node_id) { Box::default() } else { near }
}

fn reject(call: &Call<'_>, error_code: ErrorCode, outbox: &mut Outbox) -> HandlerResult {
    call.respond(outbox, &FetchResponse { error_code, ..Default::default() });
    HandlerResult::Done
}
