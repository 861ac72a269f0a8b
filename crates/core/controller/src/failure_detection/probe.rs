//! Probes: small requests by which each voter learns whether the processes of other nodes run.
//!
//! The owner of a controller keeps a connection to each [`ProbeTarget`], and reports a [`ProbeResult`] for it. An event
//! loop of the other node answers, so a probe waits for no disk and no decision on either side.

use std::time::Duration;

use metadata::{Endpoint, Image, Voter, VoterEndpoint};
use record::BrokerId;

/// The time between two probes of one node.
pub const PROBE_INTERVAL: Duration = Duration::from_millis(250);

/// The result of probing a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeResult {
    /// The node has answered.
    Answered,
    /// The node has not answered for one [`PROBE_INTERVAL`]. A longer stall of the prober counts as one interval.
    Unanswered,
    /// The node has closed the connection, and has refused the attempts to connect again. Reported once for each
    /// connection.
    Refused,
}

/// A node that the owner of a controller must probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeTarget {
    pub node: BrokerId,
    /// The epoch of the registration of the node's broker; -1 without one. A new process is worth an attempt to connect
    /// at once.
    pub broker_epoch: i64,
    /// The listeners of the node.
    pub listeners: ProbedListeners,
}

/// The listeners at which a node answers probes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbedListeners {
    /// The listeners of a voter for other controllers.
    Voter(Vec<VoterEndpoint>),
    /// The listeners of a broker that doesn't vote.
    Broker(Vec<Endpoint>),
}

/// Returns the nodes that the node `own` probes: none unless it votes, otherwise all that announce quick failover.
/// Followers probe, too, so that a new active controller knows at once who has failed.
pub(crate) fn targets(own: BrokerId, voters: &[Voter], image: &Image) -> Vec<ProbeTarget> {
    let votes = |node: BrokerId| voters.iter().any(|voter| voter.node == node);
    if !votes(own) {
        return Vec::new();
    }
    let voters = voters.iter().filter(|voter| image.is_ottla(voter.node));
    let voters = voters.map(|voter| (voter.node, ProbedListeners::Voter(voter.endpoints.clone())));
    let brokers = image.brokers().filter(|broker| broker.is_ottla() && !votes(broker.id));
    let brokers = brokers.map(|broker| (broker.id, ProbedListeners::Broker(broker.endpoints.clone())));
    let target = |(node, listeners)| {
        // A new epoch makes the owner connect at once, without the pause after earlier failures.
        let broker_epoch = image.broker(node).map_or(-1, |broker| broker.epoch);
        ProbeTarget { node, broker_epoch, listeners }
    };
    voters.chain(brokers).filter(|(node, _)| *node != own).map(target).collect()
}
