//! One state of the cluster, and the effect of each event on it.

use std::cmp::Ordering;

use record::{BrokerId, Offset};
use replica::{IsrAlteration, IsrAlterationOutcome};

use crate::controller::{BROKERS, Controller, IsrRequest, Metadata, Request};
use crate::interned::{Interned, Interner};
use crate::log::Record;
use crate::memo::Memo;
use crate::node::{Fetch, FetchResponse, Input, Lagging, Node};

/// A state of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Cluster {
    pub(crate) metadata: Interned<Metadata>,
    nodes: [Interned<Node>; BROKERS.len()],
    /// The message that the network holds back.
    pub(crate) late: Option<Interned<LateMessage>>,
    /// The records below the highest high watermark that any leader has had.
    pub(crate) committed: Interned<Vec<Record>>,
    pub(crate) counts: EventCounts,
}

/// The numbers of the events so far that the bounds of a search limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct EventCounts {
    pub(crate) records: u8,
    pub(crate) partition_changes: u8,
    pub(crate) elections: u8,
    pub(crate) leader_moves: u8,
    pub(crate) log_comparisons: u8,
    pub(crate) isr_shrinks: u8,
    pub(crate) isr_expansions: u8,
    pub(crate) crashes: u8,
}

/// Something that happens in the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// A node that takes itself for the leader gets a record.
    Produce(BrokerId),
    /// A follower fetches all records that it lacks, or at most `records_max`.
    Fetch { follower: BrokerId, records_max: Option<usize>, delivery: Delivery },
    /// A leader checks its ISR, perhaps when the time of followers has run out.
    CheckIsr { leader: BrokerId, lagging: Lagging },
    /// A leader sends its request to change the ISR, for the first time or again.
    SendIsrRequest { leader: BrokerId, suspects_followers: bool, delivery: Delivery },
    /// A node gets the newest metadata.
    ApplyMetadata(BrokerId),
    /// The newest metadata are sent to a node, and are late.
    DelayMetadata(BrokerId),
    /// The controller decides on something other than a change of the ISR.
    Decide(Request),
    /// A machine loses power, and starts again.
    Crash { node: BrokerId, log_end: Offset, checkpoint: Offset },
    /// The late message arrives.
    DeliverLateMessage,
}

/// The fate of a request and its response. A request that is lost changes nothing, and so is no event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    Prompt,
    ResponseLost,
    ResponseLate,
    /// The sender gives the request up, and will get no response to it.
    RequestLate,
}

/// A message that may arrive at any later time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum LateMessage {
    Fetch(Fetch),
    FetchResponse(Fetch, Interned<FetchResponse>),
    IsrRequest(IsrRequest),
    IsrResponse(BrokerId, IsrAlteration, IsrAlterationOutcome),
    Metadata(BrokerId, Interned<Metadata>),
}

/// The parts that all states of a search share.
#[derive(Default)]
pub(crate) struct Shared {
    controller: Controller,
    nodes: Interner<Node>,
    /// Equal inputs to equal nodes have equal results.
    reactions: Memo<(Interned<Node>, Input), Reaction>,
    responses: Interner<FetchResponse>,
    messages: Interner<LateMessage>,
    records: Interner<Vec<Record>>,
}

/// The result of an [`Input`].
#[derive(Clone)]
struct Reaction {
    node: Interned<Node>,
    response: Option<Interned<FetchResponse>>,
}

impl Shared {
    fn react(&self, node: &Interned<Node>, input: Input) -> Reaction {
        self.reactions.get_or_compute((node.clone(), input), |(node, input)| {
            let mut node = Node::clone(node);
            let response = node.handle(input).map(|response| self.responses.intern(response));
            Reaction { node: self.nodes.intern(node), response }
        })
    }
}

impl Cluster {
    /// Returns a cluster without records, whose followers are in sync and have fetched.
    pub(crate) fn new(shared: &Shared) -> Cluster {
        let metadata = shared.controller.bootstrap();
        let mut cluster = Cluster {
            nodes: BROKERS.map(|id| shared.nodes.intern(Node::new(id, &metadata))),
            metadata,
            late: None,
            committed: shared.records.intern(Vec::new()),
            counts: EventCounts::default(),
        };
        for follower in &BROKERS[1..] {
            cluster.fetch(*follower, None, Delivery::Prompt, shared);
        }
        cluster
    }

    pub(crate) fn node(&self, id: BrokerId) -> &Node {
        &self.nodes[id.0 as usize]
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().map(|node| &**node)
    }

    /// Lets `event` happen, which must be possible in this state.
    pub(crate) fn step(&mut self, event: Event, shared: &Shared) {
        match event {
            Event::Produce(leader) => {
                let value = self.counts.records;
                self.counts.records += 1;
                self.pass(leader, Input::Produce(value), shared);
            }
            Event::Fetch { follower, records_max, delivery } => self.fetch(follower, records_max, delivery, shared),
            Event::CheckIsr { leader, lagging } => self.check_isr(leader, lagging, shared),
            Event::SendIsrRequest { leader, suspects_followers, delivery } => {
                self.send_isr_request(leader, suspects_followers, delivery, shared);
            }
            Event::ApplyMetadata(id) => {
                // A node never goes back to older metadata.
                self.late.take_if(|late| matches!(**late, LateMessage::Metadata(receiver, _) if receiver == id));
                self.pass(id, Input::Apply(self.metadata.clone()), shared);
            }
            Event::DelayMetadata(id) => self.delay(LateMessage::Metadata(id, self.metadata.clone()), shared),
            Event::Decide(request) => _ = self.decide(request, shared),
            Event::Crash { node, log_end, checkpoint } => {
                self.counts.crashes += 1;
                self.pass(node, Input::Crash { log_end, checkpoint }, shared);
            }
            Event::DeliverLateMessage => self.deliver_late_message(shared),
        }
        self.unfence_bystanders(shared);
    }

    /// Unfences the running brokers on whose return no election depends. Such a fence only keeps a broker out of the
    /// ISR, as a suspicion does at any moment.
    fn unfence_bystanders(&mut self, shared: &Shared) {
        for id in BROKERS {
            let partition = self.metadata.partition();
            let is_bystander = partition.leader.is_some() && !partition.elr().contains(&id);
            if self.metadata.broker(id).fenced && self.node(id).replica.is_some() && is_bystander {
                self.decide(Request::Unfence(id), shared);
            }
        }
    }

    fn fetch(&mut self, follower: BrokerId, records_max: Option<usize>, delivery: Delivery, shared: &Shared) {
        let fetch = self.node(follower).next_fetch().expect("the node follows a leader");
        if delivery == Delivery::RequestLate {
            return self.delay(LateMessage::Fetch(fetch), shared);
        }

        let response = self.pass(fetch.leader, Input::Serve { fetch, records_max }, shared);
        match (delivery, response) {
            (Delivery::Prompt, Some(response)) => _ = self.pass(follower, Input::Receive(fetch, response), shared),
            (Delivery::ResponseLate, Some(response)) => self.delay(LateMessage::FetchResponse(fetch, response), shared),
            _ => {}
        }
    }

    fn check_isr(&mut self, leader: BrokerId, lagging: Lagging, shared: &Shared) {
        let before = self.nodes[leader.0 as usize].clone();
        self.pass(leader, Input::CheckIsr(lagging), shared);

        let requested = self.node(leader).requested_alteration();
        let Some(alteration) = requested.filter(|_| requested != before.requested_alteration()) else { return };
        match alteration.isr.len().cmp(&before.isr_len()) {
            Ordering::Less => self.counts.isr_shrinks += 1,
            Ordering::Greater => self.counts.isr_expansions += 1,
            // The leader outdates a request that the controller has refused.
            Ordering::Equal => {}
        }
    }

    fn send_isr_request(&mut self, leader: BrokerId, suspects_followers: bool, delivery: Delivery, shared: &Shared) {
        let request = self.node(leader).isr_request().expect("the leader has a request");
        if delivery == Delivery::RequestLate {
            return self.delay(LateMessage::IsrRequest(request), shared);
        }

        let alteration = request.alteration.clone();
        let outcome = self.decide(Request::ChangeIsr { request, suspects_followers }, shared);
        let outcome = outcome.expect("the controller responds to a change of the ISR");
        match delivery {
            Delivery::Prompt => {
                self.pass(leader, Input::AwaitIsrResponse, shared);
                self.pass(leader, Input::IsrChanged(alteration, outcome), shared);
            }
            Delivery::ResponseLate => {
                self.pass(leader, Input::AwaitIsrResponse, shared);
                self.delay(LateMessage::IsrResponse(leader, alteration, outcome), shared);
            }
            Delivery::ResponseLost | Delivery::RequestLate => {}
        }
    }

    fn delay(&mut self, message: LateMessage, shared: &Shared) {
        assert!(self.late.is_none(), "the network holds one message back at a time");
        self.late = Some(shared.messages.intern(message));
    }

    fn deliver_late_message(&mut self, shared: &Shared) {
        let message = self.late.take().expect("a message is late");
        match &*message {
            LateMessage::Fetch(fetch) => {
                _ = self.pass(fetch.leader, Input::Serve { fetch: *fetch, records_max: Some(0) }, shared)
            }
            LateMessage::FetchResponse(fetch, response) => {
                self.pass(fetch.follower, Input::Receive(*fetch, response.clone()), shared);
            }
            LateMessage::IsrRequest(request) => {
                self.decide(Request::ChangeIsr { request: request.clone(), suspects_followers: false }, shared);
            }
            LateMessage::IsrResponse(leader, alteration, outcome) => {
                self.pass(*leader, Input::IsrChanged(alteration.clone(), outcome.clone()), shared);
            }
            LateMessage::Metadata(id, metadata) => _ = self.pass(*id, Input::Apply(metadata.clone()), shared),
        }
    }

    fn decide(&mut self, request: Request, shared: &Shared) -> Option<IsrAlterationOutcome> {
        let is_move = matches!(request, Request::MoveLeader(_));
        let decision = shared.controller.decide(&self.metadata, request);

        let before = self.metadata.partition();
        let after = decision.metadata.partition();
        if after.leader.is_some() && after.leader_epoch != before.leader_epoch {
            self.counts.elections += 1;
            self.counts.leader_moves += u8::from(is_move);
            self.counts.log_comparisons += u8::from(before.leader.is_none());
        }
        self.counts.partition_changes += u8::from(after.partition_epoch != before.partition_epoch);

        self.metadata = decision.metadata;
        decision.outcome
    }

    /// Passes `input` to the node `id`, and notes the records that the node commits by it. Returns its response.
    fn pass(&mut self, id: BrokerId, input: Input, shared: &Shared) -> Option<Interned<FetchResponse>> {
        let Reaction { node, response } = shared.react(&self.nodes[id.0 as usize], input);

        // Records that contradict the committed ones stay out, and so break a promise.
        let committed = node.log.below(node.high_watermark);
        let commits_more = committed.len() > self.committed.len() && committed.starts_with(&self.committed);
        if commits_more && node.leads_in().is_some() {
            self.committed = shared.records.intern(committed.to_vec());
        }

        self.nodes[id.0 as usize] = node;
        response
    }
}
