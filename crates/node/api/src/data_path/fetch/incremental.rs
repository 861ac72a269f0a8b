//! Makes an incremental fetch: it reads the partitions of a fetch session, and its response contains only what has
//! changed.

use std::sync::Arc;
use std::task::Context;

use net::Outbox;
use replica_runtime::fetch::{
    FetchLimits, FetchRequester, FetchSession, SessionPartitionChange, SessionPartitions, UpdatedFetchSession,
};
use storage::ReadMode;
use wire::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};
use wire::{Array, ErrorCode};

use super::park::{FetchAttemptResult, ParkableFetch};
use super::{leader_hints, topic_notes};
use crate::call::{Call, Responder};
use crate::listener_view::ListenerClusterView;
use crate::node::Node;

/// A fetch of the partitions of a fetch session.
pub struct IncrementalFetch {
    node: Arc<Node>,
    session: Arc<FetchSession>,
    sender: FetchRequester,
    /// The session epoch that the fetch session expects as long as no later fetch of the session has overtaken this
    /// one.
    next_epoch: i32,
    responder: Responder,
    limits: FetchLimits,
    /// The index of the listener at which the request arrived. The response may contain addresses of that listener.
    listener: usize,
}

/// The kind of fetch that a request of an existing fetch session makes.
pub enum SessionFetchKind {
    /// An incremental fetch, which reads the partitions of the fetch session.
    Fetch(IncrementalFetch),
    /// A full fetch: the request has removed all partitions from its fetch session, which closed the session.
    Closed,
}

/// The content of the response to an incremental fetch.
pub enum IncrementalFetchResponse {
    /// The partitions that have changed since the latest response.
    Changes(Vec<SessionPartitionChange>),
    /// The error for a fetch that a later one of the same fetch session has overtaken.
    Overtaken,
    /// The pause for a client in debt. The session keeps its changes for a later fetch.
    InDebt,
}

/// Applies the changes of a fetch request to its session, and returns the fetch to make. Returns the error code for the
/// client if the session doesn't exist or expects another request. `sender` is the client that has sent the request.
pub fn resume(
    call: &Call<'_>,
    request: &FetchRequest<'_>,
    sender: &FetchRequester,
) -> Result<SessionFetchKind, ErrorCode> {
    let sessions = &call.node.partitions.fetch_sessions;
    let session = sessions.find(request.session_id).ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
    let version = call.version();
    let update = |partitions: &mut SessionPartitions| partitions.update(call.view, version, request);
    let Some(UpdatedFetchSession { next_epoch, size }) = session.advance(request.session_epoch, version, update)?
    else {
        sessions.close(session.id());
        return Ok(SessionFetchKind::Closed);
    };
    // The session may have been evicted since it was found. The client then begins again with a full fetch.
    if !sessions.touch(session.id(), call.node.clock.now_ms(), size) {
        return Err(ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
    }
    let responder = call.responder();
    Ok(SessionFetchKind::Fetch(IncrementalFetch {
        node: Arc::clone(call.node),
        session,
        sender: sender.clone(),
        next_epoch,
        limits: FetchLimits::new(request, responder.fetch_bytes_max(call.node.config.fetch_max_bytes)),
        responder,
        listener: call.connection.listener,
    }))
}

impl IncrementalFetch {
    fn read(
        &self,
        partitions: &mut SessionPartitions,
        is_expired: bool,
        mode: ReadMode,
    ) -> FetchAttemptResult<IncrementalFetchResponse> {
        // An attempt that may block continues one that has stopped half-way.
        if !is_expired && mode == ReadMode::CachedOnly && partitions.has_only_high_watermarks() {
            return FetchAttemptResult::OnlyOffsets;
        }
        let result = partitions.read(&self.node.view(), &self.sender, &self.limits, mode);
        match is_expired || result.is_response_due(&self.limits) {
            _ if result.needs_disk => FetchAttemptResult::NeedsDisk,
            _ if !is_expired && result.totals.awaits_download() => FetchAttemptResult::Downloading,
            true if !is_expired && result.has_only_offsets(&self.limits) => FetchAttemptResult::OnlyOffsets,
            // Only a completing attempt takes the changes: the session counts them as sent from then on.
            true => FetchAttemptResult::Complete(IncrementalFetchResponse::Changes(
                partitions.take_changes(result, &self.sender),
            )),
            false => FetchAttemptResult::Incomplete,
        }
    }

    fn write_changes(&self, changes: &[SessionPartitionChange], outbox: &mut Outbox) {
        let responses = changes.iter().map(|one| one.read.response(one.index, self.limits.read_committed));
        let mut partitions: Vec<PartitionData<'_>> = responses.collect();
        let view;
        let mut node_endpoints = Array::EMPTY;
        if partitions
            .iter()
            .any(|partition| leader_hints::is_named_beside(self.responder.version(), partition.error_code))
        {
            view = self.node.view();
            let named = changes.iter().map(|one| &one.topic).zip(&mut partitions);
            node_endpoints = leader_hints::add(ListenerClusterView::new(&view, &self.node, self.listener), named);
        }
        let mut rest = &*partitions;
        let by_topic = changes.chunk_by(|one, next| one.topic.key == next.topic.key);
        let topics = by_topic.map(|changes| {
            let (partitions, later) = rest.split_at(changes.len());
            rest = later;
            let topic = &changes[0].topic;
            FetchableTopicResponse { topic: topic.name(), topic_id: topic.id(), partitions: Array::Slice(partitions) }
        });
        let session_id = self.session.id();
        let response = FetchResponse { session_id, responses: topics.collect(), node_endpoints, ..Default::default() };
        let files = changes.iter().filter_map(|partition| partition.read.records.clone());
        self.responder.respond_with_files(outbox, &response, files);
        topic_notes::add(&response, &self.sender, outbox);
    }
}

impl ParkableFetch for IncrementalFetch {
    type Data = IncrementalFetchResponse;
    type Context = ();

    /// Makes one attempt to read the session's partitions: under the lock of the session, or with the partitions
    /// checked out if the read may block on the disk.
    fn attempt(&self, is_expired: bool, mode: ReadMode) -> FetchAttemptResult<IncrementalFetchResponse> {
        // Before the read, so that the session keeps its changes for a later fetch.
        if self.responder.is_in_debt() {
            return FetchAttemptResult::Complete(IncrementalFetchResponse::InDebt);
        }
        let attempt = match mode {
            ReadMode::CachedOnly => {
                let read = |partitions: &mut SessionPartitions| self.read(partitions, is_expired, mode);
                self.session.with_partitions(self.next_epoch, read)
            }
            ReadMode::MayBlock => {
                // An event loop may need the session's lock, so it must not be held while the disk is read.
                let checked_out = self.session.check_out(self.next_epoch);
                checked_out.map(|mut checked_out| self.read(&mut checked_out.partitions, is_expired, mode))
            }
        };
        attempt.unwrap_or(FetchAttemptResult::Complete(IncrementalFetchResponse::Overtaken))
    }

    fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool) {
        let wait = |partitions: &mut SessionPartitions| partitions.wake_on_change(cx, responds_soon);
        // An overtaken fetch doesn't wait: its next attempt completes it.
        if self.session.with_partitions(self.next_epoch, wait).is_none() {
            cx.waker().wake_by_ref();
        }
    }

    fn respond(&self, reply: IncrementalFetchResponse, (): &(), outbox: &mut Outbox) {
        let session_id = self.session.id();
        match reply {
            IncrementalFetchResponse::Changes(changes) => self.write_changes(&changes, outbox),
            IncrementalFetchResponse::InDebt => self.responder.respond_in_debt(session_id, outbox),
            IncrementalFetchResponse::Overtaken => {
                let error_code = ErrorCode::INVALID_FETCH_SESSION_EPOCH;
                self.responder.respond(outbox, &FetchResponse { error_code, session_id, ..Default::default() });
            }
        }
    }
}
