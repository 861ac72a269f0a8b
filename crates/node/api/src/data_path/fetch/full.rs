//! Makes a full fetch, which names every partition that it reads, and may open a fetch session.

use std::sync::Arc;
use std::task::Context;

use net::Outbox;
use parking_lot::{Mutex, MutexGuard};
use replica_runtime::fetch::{
    FetchLimits, FetchRequester, FetchSessionOwner, FullFetchPartitions, FullFetchRead, TOPIC_IDS_FROM,
};
use smallvec::SmallVec;
use storage::ReadMode;
use wire::Array;
use wire::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};

use super::park::{FetchAttemptResult, ParkableFetch};
use super::{leader_hints, topic_notes};
use crate::call::{Call, Responder};
use crate::listener_view::ListenerClusterView;
use crate::node::Node;

/// A full fetch with its partitions looked up, so that several read attempts can use them.
pub struct FullFetch {
    responder: Responder,
    sender: FetchRequester,
    /// Shared with the connection, which handles no other request meanwhile. So nobody ever waits for the lock.
    partitions: Arc<Mutex<FullFetchPartitions>>,
    limits: FetchLimits,
    /// `true` when the fetch opens a fetch session.
    opens_session: bool,
    /// The index of the listener at which the request arrived. The response may contain addresses of that listener.
    listener: usize,
}

impl FullFetch {
    /// Looks up the topics and partitions of `request`, which comes from `sender`, in the view of the cluster that
    /// belongs to `call`. With `opens_session`, the fetch also opens a fetch session.
    pub fn new(call: &Call<'_>, request: &FetchRequest<'_>, sender: FetchRequester, opens_session: bool) -> FullFetch {
        let partitions = match sender.may_reuse_reads() && host::Shortcut::KeptFetches.is_on() {
            true => Arc::clone(call.connection.fetched.get_or_init(Arc::default)),
            false => Arc::default(),
        };
        let responder = call.responder();
        let limits = FetchLimits::new(request, responder.fetch_bytes_max(call.node.config.fetch_max_bytes));
        let listener = call.connection.listener;
        let fetch = FullFetch { responder, sender, partitions, limits, opens_session, listener };
        fetch.partitions().begin(call.view, call.version(), request, &fetch.sender);
        fetch
    }

    /// Opens a fetch session with the partitions of the fetch and returns its id; 0 when there is no room.
    fn open_session(&self, node: &Node, partitions: &FullFetchPartitions, result: &FullFetchRead) -> i32 {
        let uses_topic_ids = self.responder.version() >= TOPIC_IDS_FROM;
        let is_other_broker = |id| id != node.config.node_id && node.view().image().broker(id).is_some();
        // Followers have room of their own for sessions, which a client must not get by sending a replica id.
        let owner = match &self.sender {
            FetchRequester::Follower(follower) if is_other_broker(follower.id) => FetchSessionOwner::Follower,
            _ => FetchSessionOwner::Consumer,
        };
        let partitions = partitions.for_session(result);
        node.partitions.fetch_sessions.open(owner, node.clock.now_ms(), &node.rng, uses_topic_ids, partitions)
    }

    fn write_response(
        &self,
        node: &Node,
        partitions: &FullFetchPartitions,
        result: &FullFetchRead,
        session_id: i32,
        outbox: &mut Outbox,
    ) {
        let mut responses: SmallVec<PartitionData<'_>, 1> = partitions.responses(result).collect();
        let view;
        let mut node_endpoints = Array::EMPTY;
        if result.reads().any(|read| leader_hints::is_named_beside(self.responder.version(), read.error_code)) {
            // The latest view, because the leader may have changed while the fetch was parked (KIP-951).
            view = node.view();
            let topics = partitions.topics().flat_map(|(topic, len)| std::iter::repeat_n(topic, len));
            node_endpoints =
                leader_hints::add(ListenerClusterView::new(&view, node, self.listener), topics.zip(&mut responses));
        }
        let mut rest = &*responses;
        let topics = partitions.topics().map(|(topic, len)| {
            let (own, later) = rest.split_at(len);
            rest = later;
            FetchableTopicResponse { topic: topic.name(), topic_id: topic.id(), partitions: Array::Slice(own) }
        });
        let topics: SmallVec<FetchableTopicResponse<'_>, 1> = topics.collect();
        let response =
            FetchResponse { session_id, responses: Array::Slice(&topics), node_endpoints, ..Default::default() };
        // In the order of the response: each range fills the next place that the encoder leaves for records.
        let files = result.reads().filter_map(|read| read.records.clone());
        self.responder.respond_with_files(outbox, &response, files);
        match result.reads().next() {
            None if self.sender.may_reuse_reads() => topic_notes::add_idle(&response, outbox),
            _ => topic_notes::add(&response, &self.sender, outbox),
        }
    }

    fn partitions(&self) -> MutexGuard<'_, FullFetchPartitions> {
        self.partitions.lock()
    }
}

impl ParkableFetch for FullFetch {
    /// The records; `None` for a client in debt.
    type Data = Option<FullFetchRead>;
    type Context = Arc<Node>;

    fn attempt(&self, is_expired: bool, mode: ReadMode) -> FetchAttemptResult<Option<FullFetchRead>> {
        // Each attempt checks that, because other clients of the same quota may have got records while this one waited.
        if self.responder.is_in_debt() {
            return FetchAttemptResult::Complete(None);
        }
        let mut partitions = self.partitions();
        let Some(result) = partitions.read(&self.sender, &self.limits, mode) else {
            return FetchAttemptResult::NeedsDisk;
        };
        match is_expired || partitions.is_empty() || result.totals.is_response_due(&self.limits) {
            _ if !is_expired && result.totals.awaits_download() => FetchAttemptResult::Downloading,
            true if !is_expired && result.totals.has_only_offsets(&self.limits) => FetchAttemptResult::OnlyOffsets,
            true => FetchAttemptResult::Complete(Some(result)),
            false => FetchAttemptResult::Incomplete,
        }
    }

    fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool) {
        self.partitions().wake_on_change(cx, responds_soon);
    }

    fn respond(&self, result: Option<FullFetchRead>, node: &Arc<Node>, outbox: &mut Outbox) {
        let Some(result) = result else {
            return self.responder.respond_in_debt(0, outbox);
        };
        let mut partitions = self.partitions();
        // Only now, because a session remembers what this response tells the client about each partition.
        let session_id = if self.opens_session { self.open_session(node, &partitions, &result) } else { 0 };
        self.write_response(node, &partitions, &result, session_id, outbox);
        partitions.count_sent(&result, &self.sender);
        if session_id != 0 {
            // The session watches the partitions from now on.
            *partitions = FullFetchPartitions::default();
        }
    }
}

impl Drop for FullFetch {
    fn drop(&mut self) {
        self.partitions().end();
    }
}
