//! Decides from the results of probes which nodes have probably failed, long before their sessions expire.
//!
//! Only a node that has answered a probe can become a suspect. A firewall that has always kept probes away thus changes
//! nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::decide::ReplaceSuspectedBrokers;
use metadata::features::WHOLE_SESSION;
use metadata::{Broker, Image};
use record::BrokerId;

use super::probe::ProbeResult;
use super::stalls::{StalledBrokers, are_many};

/// The number of unanswered probes in a row from which on a node is not known to run.
const DOUBT: u32 = 2;
/// The number of unanswered probes in a row from which on a node counts as one of many that have fallen silent
/// together.
const QUIET: u32 = 4;
/// The number of unanswered probes in a row that makes a node a suspect: 2 s.
const SILENT: u32 = 8;
/// The number that replaces [`SILENT`] while many nodes are silent: 6 s. The cause is then more likely near this node,
/// or passes soon.
const SILENT_AMONG_MANY: u32 = 24;
/// The time after a refusal in which messages of the node prove nothing, because it may have sent them before it died.
const STRAGGLERS: Duration = Duration::from_millis(250);

/// The knowledge of one controller about the processes of other nodes.
#[derive(Debug)]
pub(crate) struct FailureDetector {
    /// `false` if silence makes no suspects, because the operator has chosen a session timeout.
    suspects_silent: bool,
    nodes: BTreeMap<BrokerId, NodeLiveness>,
    /// The number of probes since a node has answered one, or has sent a message of the quorum.
    unreached: BTreeMap<BrokerId, u32>,
    pub(crate) stalled: StalledBrokers,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NodeLiveness {
    /// The node has answered a probe. `unanswered` is the number of probes since its last sign of life.
    Trusted { unanswered: u32 },
    /// The node has given no sign of life for too long.
    Silent,
    /// The node closed its connection at this time, and refuses new ones.
    Refusing { since: Duration },
}

impl FailureDetector {
    pub(crate) fn new(suspects_silent: bool) -> FailureDetector {
        FailureDetector {
            suspects_silent,
            nodes: BTreeMap::new(),
            unreached: BTreeMap::new(),
            stalled: StalledBrokers::default(),
        }
    }

    /// Takes the result of a probe. `image` tells how many brokers there are.
    pub(crate) fn probed(&mut self, node: BrokerId, probe: ProbeResult, image: &Image, now: Duration) {
        let unreached = self.unreached.entry(node).or_default();
        *unreached = if probe == ProbeResult::Answered { 0 } else { unreached.saturating_add(1) };
        let next = match (probe, self.nodes.get(&node)) {
            (ProbeResult::Answered, _) => NodeLiveness::Trusted { unanswered: 0 },
            // A node that has never answered may lie behind a firewall, and stays unknown.
            (ProbeResult::Refused, Some(_)) => NodeLiveness::Refusing { since: now },
            (ProbeResult::Unanswered, Some(&NodeLiveness::Trusted { unanswered })) => {
                match unanswered.saturating_add(1) {
                    unanswered if self.is_too_long(unanswered, image) => NodeLiveness::Silent,
                    unanswered => NodeLiveness::Trusted { unanswered },
                }
            }
            _ => return,
        };
        self.nodes.insert(node, next);
    }

    fn is_too_long(&self, unanswered: u32, image: &Image) -> bool {
        self.suspects_silent && unanswered >= SILENT && (unanswered >= SILENT_AMONG_MANY || !self.are_many_quiet(image))
    }

    /// Returns whether many brokers have fallen silent or wait for their disks. A disk that blocks an event loop
    /// silences its node, or keeps this one from hearing.
    fn are_many_quiet(&self, image: &Image) -> bool {
        let is_quiet = |id| {
            matches!(self.nodes.get(&id), Some(NodeLiveness::Silent | NodeLiveness::Trusted { unanswered: QUIET.. }))
        };
        are_many(image, |id| is_quiet(id) || self.stalled.has_reported(id))
    }

    /// Takes another sign of life than the answer to a probe: a heartbeat, or a message of the quorum. If it comes from
    /// a suspect, probes have misjudged the node, and don't count until it answers one again.
    pub(crate) fn heard(&mut self, node: BrokerId, now: Duration) {
        match self.nodes.get_mut(&node) {
            Some(NodeLiveness::Trusted { unanswered }) => *unanswered = 0,
            Some(NodeLiveness::Refusing { since }) if now < *since + STRAGGLERS => {}
            Some(NodeLiveness::Refusing { .. } | NodeLiveness::Silent) => drop(self.nodes.remove(&node)),
            None => {}
        }
    }

    /// Takes a message of the quorum from `node`.
    pub(crate) fn reached(&mut self, node: BrokerId, now: Duration) {
        self.unreached.remove(&node);
        self.heard(node, now);
    }

    /// Lets the unanswered probes of `node` count from now on, even if it has never answered one.
    pub(crate) fn expect_answers(&mut self, node: BrokerId) {
        self.nodes.entry(node).or_insert(NodeLiveness::Trusted { unanswered: 0 });
    }

    /// Returns whether no call of this controller arrives at `node`, while most other brokers answer.
    pub(crate) fn is_unreachable(&self, node: BrokerId, image: &Image) -> bool {
        let has_missed = |id, probes| self.unreached.get(&id).is_some_and(|unreached| *unreached >= probes);
        self.suspects_silent && has_missed(node, SILENT) && !are_many(image, |id| has_missed(id, QUIET))
    }

    /// Returns whether the process of `node` has given a sign of life a moment ago, and is worth waiting for.
    pub(crate) fn runs(&self, node: BrokerId) -> bool {
        matches!(self.nodes.get(&node), Some(NodeLiveness::Trusted { unanswered: ..DOUBT }))
            && !self.stalled.is_denied_lease(node)
    }

    /// Returns in words what is wrong with `node`; `None` if nothing is known to be.
    pub(crate) fn symptom(&self, node: BrokerId) -> Option<String> {
        match self.nodes.get(&node) {
            Some(NodeLiveness::Refusing { .. }) => {
                Some(format!("node {node} refuses connections, so its process has ended"))
            }
            _ if self.stalled.is_denied_lease(node) => Some(format!("a disk of node {node} stalls")),
            Some(NodeLiveness::Silent | NodeLiveness::Trusted { unanswered: DOUBT.. }) => {
                Some(format!("no answer from node {node}, which may be frozen, turned off or cut off"))
            }
            _ => None,
        }
    }

    /// Returns the brokers from which others should take over.
    pub(crate) fn to_replace(&self, image: &Image) -> ReplaceSuspectedBrokers {
        ReplaceSuspectedBrokers { suspects: self.suspects(image), stalled: self.stalled.replaceable() }
    }

    /// Returns the brokers that should get no further leaderships or replicas for now.
    pub(crate) fn unfit(&self, image: &Image) -> Vec<BrokerId> {
        [self.suspects(image), self.stalled.replaceable()].concat()
    }

    /// Returns whether `node` has closed its connection and refuses new ones.
    pub(crate) fn refuses(&self, node: BrokerId) -> bool {
        matches!(self.nodes.get(&node), Some(NodeLiveness::Refusing { .. }))
    }

    /// Returns the brokers that have probably failed and aren't fenced yet, in the order of their ids.
    pub(crate) fn suspects(&self, image: &Image) -> Vec<BrokerId> {
        let is_suspect = |broker: &Broker, contact: &NodeLiveness| match contact {
            NodeLiveness::Trusted { .. } => false,
            // The lease of such a broker lasts its whole session. A second leader before its end could serve beside it.
            NodeLiveness::Silent => !broker.supports(WHOLE_SESSION, 1),
            NodeLiveness::Refusing { .. } => true,
        };
        let known = self.nodes.iter().filter_map(|(id, contact)| Some((image.broker(*id)?, contact)));
        let serving = known.filter(|(broker, _)| !broker.fenced && broker.is_ottla());
        serving.filter(|(broker, contact)| is_suspect(broker, contact)).map(|(broker, _)| broker.id).collect()
    }
}

#[cfg(test)]
mod tests {
    use metadata::LogEnd;
    use metadata::records::RegisterBrokerRecord;
    use record::Uuid;

    use super::*;
    use crate::failure_detection::stalls::{StallLevel, StallReport};

    #[test]
    fn a_silent_node_gets_more_time_while_the_disk_of_another_one_is_slow() {
        let broker = |id| RegisterBrokerRecord { broker_id: BrokerId(id), fenced: false, ..Default::default() }.into();
        let image = Image::restore(Uuid::ZERO, LogEnd::START, &[1, 2, 3].map(broker)).unwrap();
        let (silent, now) = (BrokerId(2), Duration::ZERO);
        for (slow, expected) in [(2, SILENT), (1, SILENT_AMONG_MANY)] {
            let mut detector = FailureDetector::new(true);
            let report = StallReport { broker: BrokerId(slow), level: StallLevel::Slow, has_lease: true };
            detector.stalled.reported(report, &image);
            detector.probed(silent, ProbeResult::Answered, &image, now);
            let probes = (1..=SILENT_AMONG_MANY).find(|_| {
                detector.probed(silent, ProbeResult::Unanswered, &image, now);
                detector.nodes[&silent] == NodeLiveness::Silent
            });
            assert_eq!(probes, Some(expected), "the disk of node {slow} is slow");
        }
    }
}
