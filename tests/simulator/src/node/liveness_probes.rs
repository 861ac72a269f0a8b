//! The probes by which a voter learns whether the processes of other nodes run.

use std::collections::BTreeMap;
use std::time::Duration;

use controller::{Controller, CurrentTime, PROBE_INTERVAL, ProbeResult, ProbedListeners};
use record::BrokerId;

use super::request_ids::RequestIds;
use crate::network::packet::{MachineId, Outbox, Packet, Request};

/// The probes of one process.
#[derive(Default)]
pub(crate) struct LivenessProbes {
    targets: BTreeMap<MachineId, ProbedNode>,
    next_round: Duration,
}

struct ProbedNode {
    id: BrokerId,
    /// `true` if the latest probe has no answer yet.
    is_awaited: bool,
    /// `true` if the node has answered since it last refused.
    is_connected: bool,
}

impl LivenessProbes {
    /// Reports the probes without an answer and sends the next ones, if that is due.
    pub(crate) fn work(
        &mut self,
        controller: &mut Controller,
        now: CurrentTime,
        request_ids: &mut RequestIds,
        out: &mut Outbox,
    ) {
        if now.monotonic < self.next_round {
            return;
        }
        self.next_round = now.monotonic + PROBE_INTERVAL;
        let before = std::mem::take(&mut self.targets);
        for target in controller.probe_targets() {
            let port = match &target.listeners {
                ProbedListeners::Voter(endpoints) => endpoints.first().map(|endpoint| endpoint.port),
                ProbedListeners::Broker(endpoints) => endpoints.first().map(|endpoint| endpoint.port),
            };
            let Some(address) = port.map(MachineId::from) else { continue };
            let known = before.get(&address);
            if known.is_some_and(|known| known.is_awaited) {
                controller.probed(target.node, ProbeResult::Unanswered, now);
            }
            let is_connected = known.is_some_and(|known| known.is_connected);
            self.targets.insert(address, ProbedNode { id: target.node, is_awaited: true, is_connected });
            out.push((address, Packet::Request(request_ids.next(), Request::Probe)));
        }
    }

    /// Takes the answer from the address `from`. `runs` is `false` if the machine has refused the connection.
    pub(crate) fn answered(&mut self, controller: &mut Controller, from: MachineId, runs: bool, now: CurrentTime) {
        let Some(target) = self.targets.get_mut(&from) else { return };
        target.is_awaited = !runs;
        if std::mem::replace(&mut target.is_connected, runs) || runs {
            controller.probed(target.id, if runs { ProbeResult::Answered } else { ProbeResult::Refused }, now);
        }
    }
}
