//! The simulated network: it delays, loses and duplicates messages, and cuts links in one direction or both.

pub(crate) mod packet;

use std::collections::BTreeSet;
use std::time::Duration;

use host::Rng;

use crate::network::packet::{CLIENT, MachineId, Packet, PacketKind, Request, Response};

/// The state of all links between nodes.
#[derive(Debug)]
pub(crate) struct Network {
    /// The links that lose everything, as sender and receiver.
    pub(crate) cut: BTreeSet<(MachineId, MachineId)>,
    /// The share of lost messages, in percent.
    pub(crate) loss: u64,
    /// The share of messages of the quorum that arrive twice, in percent. Requests and responses travel over TCP.
    pub(crate) duplicates: u64,
    /// The longest time that a message needs.
    pub(crate) delay: Duration,
}

impl Default for Network {
    fn default() -> Network {
        Network { cut: BTreeSet::new(), loss: 0, duplicates: 0, delay: CALM_DELAY }
    }
}

/// The longest time that a message needs without faults.
const CALM_DELAY: Duration = Duration::from_millis(2);

impl Network {
    /// Returns the times that the copies of a message need; none if the message is lost.
    pub(crate) fn delays(&self, rng: &Rng, from: MachineId, to: MachineId, packet: &Packet) -> Vec<Duration> {
        if from == to {
            return vec![Duration::ZERO];
        }
        let is_client = from == CLIENT || to == CLIENT;
        if self.cut.contains(&(from, to)) || (!is_client && rng.below(100) < self.loss) {
            return Vec::new();
        }
        let copies = if matches!(packet, Packet::Quorum(_)) && rng.below(100) < self.duplicates { 2 } else { 1 };
        let micros = u64::try_from(self.delay.as_micros()).expect("delays are short");
        (0..copies).map(|_| Duration::from_micros(100 + rng.below(micros))).collect()
    }
}

/// The faults that hit one kind of messages, as a proxy or a firewall between the nodes causes them.
#[derive(Debug, Default)]
pub(crate) struct PacketFilters {
    /// The senders and kinds of the messages that are lost.
    pub(crate) lost: BTreeSet<(MachineId, PacketKind)>,
    /// The senders and kinds of the messages that go to `held`.
    pub(crate) holding: BTreeSet<(MachineId, PacketKind)>,
    /// The messages that are held back until a scenario delivers them, with their senders and receivers.
    pub(crate) held: Vec<(MachineId, MachineId, Packet)>,
    /// The nodes whose probes a firewall refuses, although they run.
    pub(crate) refusing: BTreeSet<MachineId>,
    /// `true` while all messages between the members of the quorum are lost.
    pub(crate) cuts_quorum: bool,
    /// `true` if requests to change ISRs arrive once more, seconds later.
    pub(crate) repeats_alterations: bool,
    /// The share of the requests between nodes that are late, in percent. For fetches and reports it is a tenth.
    pub(crate) late: u64,
}

/// The longest time for which the network keeps a late request. That outlasts all time-outs, and a restart of a node.
pub(crate) const LATE_MAX: Duration = Duration::from_secs(12);

fn late_delay(rng: &Rng) -> Duration {
    Duration::from_millis(rng.below(LATE_MAX.as_millis() as u64))
}

impl PacketFilters {
    /// Returns a message from `from` as it arrives.
    pub(crate) fn rewrite(&self, from: MachineId, packet: Packet) -> Packet {
        match packet {
            Packet::Response(id, Response::Probe(_)) if self.refusing.contains(&from) => {
                Packet::Response(id, Response::Probe(false))
            }
            packet => packet,
        }
    }

    /// Changes the times that the copies of a message need.
    pub(crate) fn apply(
        &mut self,
        rng: &Rng,
        (from, to): (MachineId, MachineId),
        packet: &Packet,
        delays: &mut Vec<Duration>,
    ) {
        if self.cuts_quorum && matches!(packet, Packet::Quorum(_)) {
            return delays.clear();
        }
        let Some(kind) = packet.kind() else { return };
        if self.lost.contains(&(from, kind)) {
            return delays.clear();
        }
        if self.holding.contains(&(from, kind)) {
            self.held.push((from, to, packet.clone()));
            return delays.clear();
        }
        if kind == PacketKind::IsrChange && self.repeats_alterations {
            delays.push(late_delay(rng));
        }
    }

    /// Decides whether the network keeps a late copy of `packet`, and returns the time that it needs. Then the `delays`
    /// of the prompt copies may be cleared.
    pub(crate) fn keep_late(&self, rng: &Rng, packet: &Packet, delays: &mut Vec<Duration>) -> Option<Duration> {
        if delays.is_empty() || !self.is_late(packet.kind()?, rng) {
            return None;
        }
        // The sender's retry may arrive at once, or only after its time-out.
        if rng.below(2) == 0 {
            delays.clear();
        }
        Some(late_delay(rng))
    }

    fn is_late(&self, kind: PacketKind, rng: &Rng) -> bool {
        match kind {
            // A response can't arrive after its sender has closed the connection.
            PacketKind::ReplicaFetchResponse => false,
            PacketKind::ReplicaFetch | PacketKind::Report => self.late > 0 && rng.below(1_000) < self.late,
            PacketKind::Marker | PacketKind::Registration | PacketKind::IsrChange | PacketKind::Change => {
                self.late > 0 && rng.below(100) < self.late
            }
        }
    }
}

/// Returns the answer of a machine without a process to a message; `None` if the sender can't tell that from a loss.
pub(crate) fn refusal(packet: &Packet) -> Option<Packet> {
    match packet {
        Packet::Request(id, Request::State(_)) => Some(Packet::Response(*id, Response::Refused)),
        Packet::Request(id, Request::Probe) => Some(Packet::Response(*id, Response::Probe(false))),
        _ => None,
    }
}
