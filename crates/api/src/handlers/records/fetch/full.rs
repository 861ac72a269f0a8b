//! Makes a full fetch, which names every partition that it reads, and may open a fetch session.

use std::cell::Cell;
use std::sync::Arc;
use std::task::Context;

use net::Outbox;
use net::wake::Wake;
use partitions::fetch::{
    FetchLimits, FetchReadTotals, FetchRequester, FetchSessionOwner, FetchedTopic, NewSessionPartition,
    PartitionFetchRequest, PartitionRead, ReadAttemptOptions, TOPIC_IDS_FROM,
};
use partitions::partition::{Partition, ReadUpperBound, WaiterId};
use smallvec::SmallVec;
use storage::{LogPosition, ReadMode};
use wire::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse, PartitionData,
};
use wire::{Array, ErrorCode};

use super::leader_hints;
use super::park::{FetchAttemptResult, ParkableFetch};
use crate::call::{Call, Responder};
use crate::listener_view::ListenerView;
use crate::node::Node;

/// A full fetch with its partitions looked up, so that several read attempts can use them. Reading a single partition,
/// as most consumers do that keep up, allocates no memory.
pub struct FullFetch {
    responder: Responder,
    sender: FetchRequester,
    topics: SmallVec<[TopicFetch; 1]>,
    limits: FetchLimits,
    /// `true` when the fetch opens a fetch session.
    opens_session: bool,
    /// The index of the listener at which the request arrived. The response may contain addresses of that listener.
    listener: usize,
    registrations: WaiterRegistrations,
}

/// The registrations of a parked fetch with its partitions, whose changes wake it, each with the end that the fetch
/// waits for. Dropping them withdraws them.
#[derive(Default)]
struct WaiterRegistrations(Vec<(Arc<Partition>, ReadUpperBound, WaiterId)>);

struct TopicFetch {
    topic: FetchedTopic,
    partitions: SmallVec<[PartitionFetch; 1]>,
}

struct PartitionFetch {
    request: PartitionFetchRequest,
    /// The partition to read, or the error code that the client gets instead.
    partition: Result<Arc<Partition>, ErrorCode>,
    /// The file position at which the partition's next record will be written, if an earlier read attempt reached the
    /// end of the partition. It saves a lookup in the offset index. With `None`, the next read makes that lookup.
    next_position: Cell<Option<LogPosition>>,
    /// `true` until a read attempt has succeeded.
    is_first: Cell<bool>,
}

/// The result of one read attempt of a full fetch, with the partitions in the order of the request.
pub struct FullRead {
    parts: SmallVec<[PartitionRead; 1]>,
    totals: FetchReadTotals,
}

impl FullFetch {
    /// Looks up the topics and partitions of `request`, which comes from `sender`, in the view of the cluster that
    /// belongs to `call`. With `opens_session`, the fetch also opens a fetch session.
    pub fn new(call: &Call<'_>, request: &FetchRequest<'_>, sender: FetchRequester, opens_session: bool) -> FullFetch {
        let topics = request.topics.iter().map(|topic| TopicFetch::new(call, &topic, &sender)).collect();
        let responder = call.responder();
        FullFetch {
            sender,
            topics,
            limits: FetchLimits::new(request, responder.fetch_bytes_max(call.node.config.fetch_max_bytes)),
            responder,
            opens_session,
            listener: call.connection.listener,
            registrations: WaiterRegistrations::default(),
        }
    }

    /// Reads all partitions of the fetch: finds the ranges of segment files with the records to return. Returns `None`
    /// when a read would have blocked on the disk.
    ///
    /// The first partition with records returns at least one batch, so that consumers get past a batch that is larger
    /// than every limit (KIP-74).
    fn read(&self, mode: ReadMode) -> Option<FullRead> {
        let parts = SmallVec::with_capacity(self.partitions().count());
        let mut result = FullRead { parts, totals: FetchReadTotals::default() };
        for partition in self.partitions() {
            let max_bytes = self.limits.remaining(result.totals.bytes, partition.request.max_bytes());
            let read = partition.read(&self.sender, max_bytes, result.totals.bytes == 0, mode);
            if read.needs_disk {
                return None;
            }
            result.totals.add(&partition.request, &read, max_bytes);
            result.parts.push(read);
        }
        Some(result)
    }

    fn count_sent(&self, result: &FullRead) {
        for (partition, read) in self.partitions().zip(&result.parts) {
            if let (Ok(partition), Some(records)) = (&partition.partition, &read.records) {
                self.sender.count_sent(partition, records.len.into());
            }
        }
    }

    /// Opens a fetch session with the partitions of the fetch and returns its id; 0 when there is no room.
    fn open_session(&self, node: &Node, result: &FullRead) -> i32 {
        let partitions = self
            .topics
            .iter()
            .flat_map(|fetch| fetch.partitions.iter().map(move |partition| (&fetch.topic, partition)));
        let partitions = partitions.zip(&result.parts).map(|((topic, partition), read)| NewSessionPartition {
            topic: topic.clone(),
            request: partition.request,
            partition: partition.partition.clone(),
            read,
        });
        let uses_topic_ids = self.responder.version() >= TOPIC_IDS_FROM;
        let is_other_broker = |id| id != node.config.node_id && node.view().image().broker(id).is_some();
        // Followers have room of their own for sessions, which a client must not get by sending a replica id.
        let owner = match &self.sender {
            FetchRequester::Follower(follower) if is_other_broker(follower.id) => FetchSessionOwner::Follower,
            _ => FetchSessionOwner::Consumer,
        };
        node.partitions.fetch_sessions.open(owner, node.clock.now_ms(), &node.rng, uses_topic_ids, partitions)
    }

    fn partitions(&self) -> impl Iterator<Item = &PartitionFetch> {
        self.topics.iter().flat_map(|topic| &topic.partitions)
    }
}

impl ParkableFetch for FullFetch {
    /// The records; `None` for a client in debt.
    type Data = Option<FullRead>;
    type Context = Arc<Node>;

    fn attempt(&self, is_expired: bool, mode: ReadMode) -> FetchAttemptResult<Option<FullRead>> {
        // Each attempt checks that, because other clients of the same quota may have got records while this one waited.
        if self.responder.is_in_debt() {
            return FetchAttemptResult::Complete(None);
        }
        let Some(result) = self.read(mode) else { return FetchAttemptResult::NeedsDisk };
        match is_expired || result.parts.is_empty() || result.totals.is_response_due(&self.limits) {
            true if !is_expired && result.totals.has_only_offsets(&self.limits) => FetchAttemptResult::OnlyOffsets,
            true => FetchAttemptResult::Complete(Some(result)),
            false => FetchAttemptResult::Incomplete,
        }
    }

    fn register(&mut self, cx: &Context<'_>) {
        let mut registrations = std::mem::take(&mut self.registrations);
        // Each attempt registers anew, and waiters of earlier attempts would pile up in idle partitions.
        registrations.withdraw();
        for fetch in self.partitions() {
            let (Ok(partition), end) = (&fetch.partition, fetch.request.end) else { continue };
            let Some(waiters) = partition.waiters(end) else { continue };
            // An earlier attempt has found everything below this end.
            let beyond = fetch.request.fetch_offset.max(partition.read_end(end).offset);
            registrations.0.push((Arc::clone(partition), end, waiters.register(beyond, Wake::of(cx))));
        }
        self.registrations = registrations;
    }

    fn respond(&self, result: Option<FullRead>, node: &Arc<Node>, outbox: &mut Outbox) {
        let Some(result) = result else { return self.responder.respond_in_debt(0, outbox) };
        let mut parts = result.parts.iter();
        let read_committed = self.limits.read_committed;
        let partitions = self.topics.iter().map(|topic| topic.responses(&mut parts, read_committed));
        let mut partitions: SmallVec<[_; 1]> = partitions.collect();
        let view;
        let mut node_endpoints = Array::EMPTY;
        if result.parts.iter().any(|read| leader_hints::is_named_beside(self.responder.version(), read.error_code)) {
            // The latest view, because the leader may have changed while the fetch was parked (KIP-951).
            view = node.view();
            let responses = self.topics.iter().zip(&mut partitions);
            let named = responses
                .flat_map(|(fetch, partitions)| partitions.iter_mut().map(move |partition| (&fetch.topic, partition)));
            node_endpoints = leader_hints::add(ListenerView::new(&view, node, self.listener), named);
        }
        let topics = self.topics.iter().zip(&partitions).map(|(TopicFetch { topic, .. }, partitions)| {
            FetchableTopicResponse { topic: topic.name(), topic_id: topic.id(), partitions: Array::Slice(partitions) }
        });
        let topics: SmallVec<[FetchableTopicResponse<'_>; 1]> = topics.collect();
        // Only now, because a session remembers what this response tells the client about each partition.
        let session_id = if self.opens_session { self.open_session(node, &result) } else { 0 };
        let response =
            FetchResponse { session_id, responses: Array::Slice(&topics), node_endpoints, ..Default::default() };
        // In the order of the response: each range fills the next place that the encoder leaves for records.
        let files = result.parts.iter().filter_map(|read| read.records.clone());
        self.responder.respond_with_files(outbox, &response, files);
        self.count_sent(&result);
    }
}

impl WaiterRegistrations {
    fn withdraw(&mut self) {
        for (partition, end, ticket) in self.0.drain(..) {
            partition.waiters(end).into_iter().for_each(|waiters| waiters.withdraw(ticket));
        }
    }
}

impl Drop for WaiterRegistrations {
    fn drop(&mut self) {
        self.withdraw();
    }
}

impl TopicFetch {
    fn new(call: &Call<'_>, topic: &FetchTopic<'_>, sender: &FetchRequester) -> TopicFetch {
        let mut fetched = FetchedTopic::of_request(call.view, call.version(), topic);
        let (checked, is_follower) = (fetched.check_sender(sender), matches!(sender, FetchRequester::Follower(_)));
        let resolve = |partition: FetchPartition| {
            let request = PartitionFetchRequest::new(&partition, call.version(), is_follower);
            let partition = checked.and_then(|()| fetched.partition(call.view, &request).map(Arc::clone));
            PartitionFetch { request, partition, next_position: Cell::new(None), is_first: Cell::new(true) }
        };
        let partitions = topic.partitions.iter().map(resolve).collect();
        TopicFetch { topic: fetched, partitions }
    }

    /// Builds the topic's part of the fetch response. Takes from `parts` the read results of the topic's partitions,
    /// one for each, and leaves those of later topics.
    fn responses<'p>(
        &self,
        parts: &mut impl Iterator<Item = &'p PartitionRead>,
        read_committed: bool,
    ) -> SmallVec<[PartitionData<'p>; 1]> {
        let read = self.partitions.iter().zip(parts);
        read.map(|(partition, read)| read.response(partition.request.index, read_committed)).collect()
    }
}

impl PartitionFetch {
    fn read(&self, sender: &FetchRequester, max_bytes: u32, at_least_one_batch: bool, mode: ReadMode) -> PartitionRead {
        match &self.partition {
            Ok(partition) => {
                let (is_first, position) = (self.is_first.get(), self.next_position.get());
                let options = ReadAttemptOptions { sender, is_first, position, max_bytes, at_least_one_batch, mode };
                let read = PartitionRead::new(partition, &self.request, options);
                self.next_position.set(read.next_position(self.request.fetch_offset));
                self.is_first.set(is_first && !read.has_succeeded());
                read
            }
            Err(code) => PartitionRead::failed(*code),
        }
    }
}
