//! The thread `controller` of a node, as the broker runs it: time passes, and each decision for a client takes a while.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use controller::{Controller, ControllerEffects, ControllerRequestId, CurrentTime, Request};
use host::Rng;
use metadata::MetadataOp;
use quorum::RaftMessage;
use record::Offset;

use super::process_exit::ProcessExit;
use crate::network::packet::{MachineId, Outbox, Packet, Response};
use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;

/// The time that the controller needs to validate the topics of one request.
const VALIDATION: Duration = Duration::from_millis(40);

/// The requests that a controller works on.
#[derive(Default)]
pub(crate) struct ControllerThread {
    tickets: u64,
    /// The senders of the requests, with the numbers of their requests.
    asked: BTreeMap<ControllerRequestId, (MachineId, u64)>,
    /// The requests that take [`VALIDATION`]. All others take no time.
    costly: BTreeSet<ControllerRequestId>,
    busy_until: Duration,
}

impl ControllerThread {
    /// Passes a request to the controller. `call` is the sender with its number of the request. `seen` is the
    /// end of the metadata log that the request names.
    pub(crate) fn request(
        &mut self,
        controller: &mut Controller,
        call: (MachineId, u64),
        seen: Option<Offset>,
        request: Request,
    ) {
        self.tickets += 1;
        let ticket = ControllerRequestId(self.tickets);
        if matches!(&request, Request::Change(MetadataOp::CreateTopics(wanted)) if wanted.validate_only) {
            self.costly.insert(ticket);
        }
        self.asked.insert(ticket, call);
        match seen {
            Some(seen) => controller.request_after(seen, ticket, request),
            None => controller.request(ticket, request),
        }
    }

    /// Returns the number of waiting requests that take time.
    pub(crate) fn backlog(&self) -> usize {
        self.costly.len()
    }

    /// Lets the controller work unless it is busy, and sends its answers. Returns the other effects.
    pub(crate) fn work(
        &mut self,
        controller: &mut Controller,
        (now, rng): (CurrentTime, &Rng),
        out: &mut Outbox,
    ) -> Result<ControllerEffects, ProcessExit> {
        if now.monotonic < self.busy_until {
            return Ok(ControllerEffects::default());
        }
        if self.costly.is_empty() || !protocol_rules::is_broken(ProtocolRule::TicksWaitForNoRequest) {
            // The time-out comes from the seed, so that elections repeat with it.
            controller.quorum_mut().set_election_timeout(10 + rng.below(10) as usize);
            controller.pass_time(now);
        }
        let seen = match protocol_rules::is_broken(ProtocolRule::SilentBrokersAreFenced) {
            true => CurrentTime { monotonic: Duration::ZERO, ..now },
            false => now,
        };
        let mut effects = controller.work_briefly(seen, if self.costly.is_empty() { usize::MAX } else { 1 })?;
        for (ticket, answer) in effects.answers.drain(..) {
            let (from, id) = self.asked.remove(&ticket).expect("each ticket is answered once");
            // One confirmation of the leadership may release several answers.
            if self.costly.remove(&ticket) && answer.is_ok() {
                self.busy_until = self.busy_until.max(now.monotonic) + VALIDATION;
            }
            out.push((from, Packet::Response(id, Response::Controller(answer))));
        }
        Ok(effects)
    }
}

/// Tells the quorum whether the network took a message. A real connection reports this, too.
pub(crate) fn report(controller: &mut Controller, message: &RaftMessage, is_sent: bool) {
    let to = message.to().into();
    if message.is_snapshot() {
        controller.quorum_mut().report_snapshot(to, is_sent);
    } else if !is_sent {
        controller.quorum_mut().report_unreachable(to);
    }
}
