//! The bounds of a search, the events that are possible within them, and the promises that each state must keep.

use std::collections::BTreeSet;

use record::planted::{self, Bug};
use record::{BrokerId, Offset};
use stateright::{Checker, HasDiscoveries, Model, Property};

use crate::cluster::{Cluster, Delivery, Event, EventCounts, Shared};
use crate::controller::{BROKERS, Request};
use crate::node::{Lagging, Node};

/// The name of the property that shows that a search is not empty.
const REACHES_BOUNDS: &str = "all records are committed after as many faults as the bounds allow";

/// The largest numbers of events in one history. Messages may be lost, and requests repeated, any number of times.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    pub records: u8,
    /// The decisions that change the partition in the metadata: its leader, its ISR, or only its partition epoch.
    pub partition_changes: u8,
    /// The changes that give the partition a leader.
    pub elections: u8,
    /// The elections by an operator. The others take the former leader out of the ISR, or bring the preferred one back.
    pub leader_moves: u8,
    /// The elections after the ISR was empty, which compare the logs (KIP-966).
    pub log_comparisons: u8,
    /// The requests of leaders to take followers out of the ISR. The controller also does that by itself.
    pub isr_shrinks: u8,
    /// The requests of leaders to take a follower into the ISR.
    pub isr_expansions: u8,
    /// The power failures, in each of which a node loses any number of its last records.
    pub crashes: u8,
    /// The kind of the messages that may be late. The network holds one back at a time.
    pub late: Option<Message>,
}

/// A kind of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Message {
    /// The fetch of a follower.
    Fetch,
    /// The response of a leader to its follower.
    FetchResponse,
    /// The request of a leader to change the ISR.
    AlterPartition,
    /// The controller's response to that.
    AlterPartitionResponse,
    /// New cluster metadata on their way to a broker.
    Metadata,
}

/// A rule that must hold in every state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// The elected leader has all committed records.
    CommittedRecordsSurvive,
    /// All replicas have the same records below their high watermarks.
    LogsAgree,
    /// Each replica that a clean election may choose has all committed records.
    CandidatesAreComplete,
    /// No follower tells its operator that acknowledged records are lost.
    NoLossIsReported,
}

/// The result of a search.
#[derive(Debug)]
pub struct SearchResult {
    /// The number of different states that were visited.
    pub states: usize,
    /// A promise that is broken, with the events that lead there.
    pub violation: Option<(Promise, String)>,
    /// `true` if all records were committed in a history with as many faults as the bounds allow.
    pub has_reached_bounds: bool,
}

struct Search {
    bounds: Bounds,
    promises: Vec<Promise>,
    bug: Option<Bug>,
    shared: Shared,
}

/// Visits all states within `bounds`, until one breaks one of the `promises`. The product has the planted `bug`, if
/// there is one.
pub fn search(bounds: Bounds, promises: &[Promise], bug: Option<Bug>) -> SearchResult {
    let checker = || {
        let names: BTreeSet<&str> = promises.iter().map(|promise| promise.name()).collect();
        let search = Search { bounds, promises: promises.to_vec(), bug, shared: Shared::default() };
        search.checker().finish_when(HasDiscoveries::AnyOf(names))
    };

    // Depth first needs far less memory, but only breadth first finds a shortest way to a violation.
    if bug.is_none() {
        let result = result_of(checker().spawn_dfs(), promises);
        if result.violation.is_none() {
            return result;
        }
    }
    result_of(checker().spawn_bfs(), promises)
}

fn result_of(checker: impl Checker<Search>, promises: &[Promise]) -> SearchResult {
    let checker = checker.join();
    let mut discoveries = checker.discoveries();
    let violation = promises.iter().find_map(|promise| {
        let events = discoveries.remove(promise.name())?.into_actions();
        Some((*promise, events.iter().map(|event| format!("  {event:?}\n")).collect()))
    });
    SearchResult {
        states: checker.unique_state_count(),
        violation,
        has_reached_bounds: discoveries.contains_key(REACHES_BOUNDS),
    }
}

impl Promise {
    /// All promises.
    pub const ALL: [Promise; 4] = [
        Promise::CommittedRecordsSurvive,
        Promise::LogsAgree,
        Promise::CandidatesAreComplete,
        Promise::NoLossIsReported,
    ];

    fn name(self) -> &'static str {
        match self {
            Promise::CommittedRecordsSurvive => "committed records survive",
            Promise::LogsAgree => "logs agree",
            Promise::CandidatesAreComplete => "candidates are complete",
            Promise::NoLossIsReported => "no loss is reported",
        }
    }

    fn condition(self) -> fn(&Search, &Cluster) -> bool {
        match self {
            Promise::CommittedRecordsSurvive => {
                |_, cluster| cluster.metadata.partition().leader.is_none_or(|leader| is_complete(cluster, leader))
            }
            Promise::LogsAgree => |_, cluster| {
                cluster.nodes().all(|node| cluster.committed.starts_with(node.log.below(node.high_watermark)))
            },
            Promise::CandidatesAreComplete => |_, cluster| {
                let partition = cluster.metadata.partition();
                partition.isr.iter().chain(partition.elr()).all(|candidate| is_complete(cluster, *candidate))
            },
            Promise::NoLossIsReported => |_, cluster| cluster.nodes().all(|node| !node.has_reported_loss),
        }
    }
}

/// Returns whether the replica on `broker` has all committed records, or belongs to a process that the controller
/// doesn't know yet. Such a process serves nobody, and its registration takes the replica out of the ISR.
fn is_complete(cluster: &Cluster, broker: BrokerId) -> bool {
    let node = cluster.node(broker);
    node.log.0.starts_with(&cluster.committed) || !cluster.metadata.has_registered(broker, node.process)
}

impl Model for Search {
    type State = Cluster;
    type Action = Event;

    fn init_states(&self) -> Vec<Cluster> {
        vec![Cluster::new(&self.shared)]
    }

    fn actions(&self, cluster: &Cluster, events: &mut Vec<Event>) {
        for node in cluster.nodes() {
            self.add_leader_events(cluster, node, events);
            self.add_follower_events(cluster, node, events);
            self.add_crashes(cluster, node, events);
            add_broker_decisions(cluster, node, events);
            self.add_metadata_events(cluster, node, events);
        }
        self.add_leader_moves(cluster, events);
        add_elections(cluster, events);
        if cluster.late.is_some() {
            events.push(Event::DeliverLateMessage);
        }
    }

    fn next_state(&self, cluster: &Cluster, event: Event) -> Option<Cluster> {
        let mut next = cluster.clone();
        match self.bug {
            // A bug is planted in one thread, and the search has its own.
            Some(bug) => planted::with(bug, || next.step(event, &self.shared)),
            None => next.step(event, &self.shared),
        }
        (next != *cluster).then_some(next)
    }

    fn within_boundary(&self, cluster: &Cluster) -> bool {
        let (counts, bounds) = (cluster.counts, self.bounds);
        let partition_epoch = cluster.metadata.partition().partition_epoch;
        // A request for the present partition epoch needs another change, or the controller could only refuse it.
        let mut requests = cluster.nodes().filter_map(Node::requested_alteration);
        let has_request = requests.any(|request| request.partition_epoch == partition_epoch);

        counts.partition_changes + u8::from(has_request) <= bounds.partition_changes
            && counts.elections <= bounds.elections
            && counts.log_comparisons <= bounds.log_comparisons
            && counts.isr_shrinks <= bounds.isr_shrinks
            && counts.isr_expansions <= bounds.isr_expansions
    }

    fn properties(&self) -> Vec<Property<Search>> {
        let promises = self.promises.iter().map(|promise| Property::always(promise.name(), promise.condition()));
        promises.chain([Property::sometimes(REACHES_BOUNDS, Search::has_reached_bounds)]).collect()
    }
}

impl Search {
    fn has_reached_bounds(&self, cluster: &Cluster) -> bool {
        let bounds = self.bounds;
        let all_events = EventCounts {
            records: bounds.records,
            partition_changes: bounds.partition_changes,
            elections: bounds.elections,
            leader_moves: bounds.leader_moves,
            log_comparisons: bounds.log_comparisons,
            isr_shrinks: bounds.isr_shrinks,
            isr_expansions: bounds.isr_expansions,
            crashes: bounds.crashes,
        };
        let has_all_faults = cluster.counts == all_events && cluster.late.is_some() == bounds.late.is_some();
        has_all_faults && cluster.committed.len() == usize::from(bounds.records)
    }

    fn may_delay(&self, cluster: &Cluster, message: Message) -> bool {
        cluster.late.is_none() && self.bounds.late == Some(message)
    }

    fn deliveries(&self, cluster: &Cluster, request: Message, response: Message) -> &'static [Delivery] {
        if self.may_delay(cluster, request) {
            &[Delivery::Prompt, Delivery::ResponseLost, Delivery::RequestLate]
        } else if self.may_delay(cluster, response) {
            &[Delivery::Prompt, Delivery::ResponseLost, Delivery::ResponseLate]
        } else {
            &[Delivery::Prompt, Delivery::ResponseLost]
        }
    }

    fn add_leader_events(&self, cluster: &Cluster, node: &Node, events: &mut Vec<Event>) {
        if node.leads_in().is_none() {
            return;
        }
        let leader = node.id;
        if cluster.counts.records < self.bounds.records {
            events.push(Event::Produce(leader));
        }

        events.push(Event::CheckIsr { leader, lagging: Lagging::None });
        events.push(Event::CheckIsr { leader, lagging: Lagging::All });
        for follower in BROKERS.into_iter().filter(|id| *id != leader) {
            events.push(Event::CheckIsr { leader, lagging: Lagging::One(follower) });
        }

        if node.requested_alteration().is_some() {
            for &delivery in self.deliveries(cluster, Message::AlterPartition, Message::AlterPartitionResponse) {
                events.push(Event::SendIsrRequest { leader, suspects_followers: false, delivery });
                events.push(Event::SendIsrRequest { leader, suspects_followers: true, delivery });
            }
        }
    }

    fn add_follower_events(&self, cluster: &Cluster, node: &Node, events: &mut Vec<Event>) {
        let Some(fetch) = node.next_fetch() else { return };
        let follower = node.id;
        for &delivery in self.deliveries(cluster, Message::Fetch, Message::FetchResponse) {
            events.push(Event::Fetch { follower, records_max: None, delivery });
        }
        if cluster.node(fetch.leader).log.end() > node.log.end() + 1 {
            events.push(Event::Fetch { follower, records_max: Some(1), delivery: Delivery::Prompt });
        }
    }

    fn add_metadata_events(&self, cluster: &Cluster, node: &Node, events: &mut Vec<Event>) {
        if !node.is_concerned_by(&cluster.metadata) {
            return;
        }
        events.push(Event::ApplyMetadata(node.id));
        if self.may_delay(cluster, Message::Metadata) {
            events.push(Event::DelayMetadata(node.id));
        }
    }

    fn add_leader_moves(&self, cluster: &Cluster, events: &mut Vec<Event>) {
        if cluster.counts.leader_moves == self.bounds.leader_moves {
            return;
        }
        let partition = cluster.metadata.partition();
        let followers = partition.isr.iter().filter(|id| Some(**id) != partition.leader);
        events.extend(followers.map(|id| Event::Decide(Request::MoveLeader(*id))));
    }

    fn add_crashes(&self, cluster: &Cluster, node: &Node, events: &mut Vec<Event>) {
        if cluster.counts.crashes == self.bounds.crashes {
            return;
        }
        for log_end in (0..=node.log.end().0).map(Offset) {
            for checkpoint in [Offset(0), node.high_watermark] {
                events.push(Event::Crash { node: node.id, log_end, checkpoint });
            }
        }
    }
}

/// Adds the decisions that the controller may make about the broker of `node`.
fn add_broker_decisions(cluster: &Cluster, node: &Node, events: &mut Vec<Event>) {
    if !cluster.metadata.has_registered(node.id, node.process) {
        events.push(Event::Decide(Request::Register { broker: node.id, process: node.process }));
    }

    if !cluster.metadata.broker(node.id).fenced {
        // The controller can't tell a dead broker from a slow one.
        events.push(Event::Decide(Request::Fence(node.id)));
        events.push(Event::Decide(Request::Suspect(node.id)));
    } else if node.replica.is_some() {
        events.push(Event::Decide(Request::Unfence(node.id)));
    }
}

/// Adds the elections that no change of a broker causes.
fn add_elections(cluster: &Cluster, events: &mut Vec<Event>) {
    if cluster.metadata.partition().leader.is_some() {
        events.push(Event::Decide(Request::ElectPreferredLeader));
        return;
    }

    // Any of the descriptions may have reached the controller so far.
    let mut subsets = vec![Vec::new()];
    for described in cluster.nodes().filter_map(|node| node.describe_log(&cluster.metadata)) {
        let mut with_log = subsets.clone();
        for subset in &mut with_log {
            subset.push(described.clone());
        }
        subsets.append(&mut with_log);
    }
    events.extend(subsets.into_iter().skip(1).map(|logs| Event::Decide(Request::CompareLogs(logs))));
}
