//! The part of a controller that tells load from death: the time, probes and heartbeats. None of it waits for a
//! decision.

use std::time::Duration;

use metadata::{LogEnd, MetadataOp, Reply};
use quorum::{RaftMessage, RaftMessageError};
use record::BrokerId;
use record::planted::{self, Bug};

use super::{Controller, ControllerEffects, CurrentTime, TICK, check_epoch};
use crate::failure_detection::broker_sessions::BrokerTransition;
use crate::failure_detection::probe;
use crate::failure_detection::probe::{ProbeResult, ProbeTarget};
use crate::failure_detection::stalls::StallReport;
use crate::pending_answers::{PendingRequest, PendingResponse};
use crate::request::{ControllerResponse, Request, RequestError};

impl Controller {
    /// Returns the time on the monotonic clock at which the owner must call [`Controller::pass_time`] and then let the
    /// controller work;
    /// `None` while the controller needs no ticks.
    pub fn due_at(&self) -> Option<Duration> {
        self.needs_ticks().then(|| self.failover.due_at().map_or(self.next_tick, |at| at.min(self.next_tick)))
    }

    /// Makes a tick if one is due, and returns whether it was. The owner calls this before each piece of work, however
    /// busy it is.
    ///
    /// A call that comes late shows a stall of this controller, in which it couldn't hear other nodes. The stall counts
    /// as one tick, and not against sessions.
    pub fn pass_time(&mut self, now: CurrentTime) -> bool {
        let Some(late) = now.monotonic.checked_sub(self.next_tick) else { return false };
        if late > TICK {
            self.sessions.discount(late, now.monotonic);
            self.former = self.former.map(|(node, heard_at)| (node, (heard_at + late).min(now.monotonic)));
        }
        // Missed ticks aren't made up for: a burst of them would end the election timeout at once.
        self.next_tick = now.monotonic + TICK;
        self.detector.stalled.tick();
        if self.quorum.leader().is_none() {
            self.detector.stalled.lost_contact(self.quorum.member().node);
        }
        self.tick();
        true
    }

    /// Passes a message from another controller to the quorum. [`Controller::work`] must follow.
    pub fn receive(&mut self, message: RaftMessage, now: CurrentTime) -> Result<(), RaftMessageError> {
        let sender = message.from().node;
        self.detector.reached(sender, now.monotonic);
        if let Some((_, heard_at)) = self.former.as_mut().filter(|(node, _)| *node == sender)
            && !planted::is(Bug::FormerLeaderStaysSilent)
        {
            *heard_at = now.monotonic;
        }
        // Before the step: a follower ignores candidates for as long as it trusts its leader.
        if self.quorum.shows_resignation(&message) {
            self.quorum.forget_leader();
        }
        self.quorum.step(message)
    }

    /// Returns the nodes that the owner must probe.
    pub fn probe_targets(&self) -> Vec<ProbeTarget> {
        probe::targets(self.quorum.member().node, &self.quorum.voters(), &self.quorum.image())
    }

    /// Takes the result of a probe of `node`. [`Controller::work`] must follow, unless the node has answered.
    pub fn probed(&mut self, node: BrokerId, probe: ProbeResult, now: CurrentTime) {
        self.detector.probed(node, probe, &self.quorum.image(), now.monotonic);
        // A refusal counts only from a node that has answered before.
        if probe == ProbeResult::Refused && self.detector.refuses(node) {
            self.failover.refused(node, &mut self.quorum, &self.detector, now.monotonic);
        }
    }

    /// Takes a broker's report that one of its disks stalls. [`Controller::work`] must follow.
    pub fn stalled(&mut self, report: StallReport) {
        self.detector.stalled.reported(report, &self.quorum.image());
    }

    /// Tells the upkeep which brokers are in service.
    pub(super) fn watch_brokers(&mut self, now: CurrentTime) {
        let image = self.quorum.image();
        self.upkeep.observe(&image, &self.detector.unfit(&image), now.monotonic);
    }

    /// Renews the sessions of the brokers whose heartbeats wait for the quorum. A broker counts the pause before its
    /// next heartbeat from the answer, so a slow voter would otherwise get it fenced.
    pub(super) fn prolong_waiting_sessions(&mut self, now: CurrentTime) {
        let in_flight = self.in_flight.as_ref().and_then(|decision| decision.asked.as_ref());
        for broker in self.unconfirmed.iter().chain(in_flight).filter_map(PendingRequest::waiting_broker) {
            self.sessions.renew(broker, now.monotonic);
        }
    }

    /// Renews the sessions of all brokers whose heartbeats have arrived, and answers those that need no decision.
    /// Returns whether any had arrived; the quorum must then make a turn.
    pub(super) fn take_signs_of_life(&mut self, effects: &mut ControllerEffects, now: CurrentTime) -> bool {
        let has_any = !self.waiting.signs_of_life.is_empty();
        while let Some(waiting) = self.waiting.signs_of_life.pop_front() {
            let ticket = waiting.ticket;
            match self.answer_without_decision(&waiting.request, now).transpose() {
                // Neither the answer to a report nor a refusal gives a lease.
                Some(Ok(PendingResponse::Reply(reply))) => {
                    effects.answers.push((ticket, Ok(ControllerResponse::Change(reply))));
                }
                Some(Err(refused)) => effects.answers.push((ticket, Err(refused))),
                Some(Ok(outcome)) => self.unconfirmed.hold(&mut self.quorum, PendingRequest { ticket, outcome }),
                None => self.waiting.of_nodes.push_back(waiting),
            }
        }
        has_any
    }

    /// Returns the answer to a heartbeat or to the report that precedes it; `None` if the request changes the cluster
    /// metadata.
    fn answer_without_decision(
        &mut self,
        request: &Request,
        now: CurrentTime,
    ) -> Result<Option<PendingResponse>, RequestError> {
        let image = self.quorum.image();
        match request {
            Request::Heartbeat(heartbeat) => {
                // Before the session is renewed: a former process must not keep its successor's session alive
                // (KIP-631).
                check_epoch(&image, heartbeat.broker, heartbeat.epoch)?;
                match self.gets_no_metadata(heartbeat.broker) {
                    true => self.detector.expect_answers(heartbeat.broker),
                    false => self.detector.heard(heartbeat.broker, now.monotonic),
                }
                self.reported_logs.heard(heartbeat.broker, &image);
                // The session is renewed even if the heartbeat must wait for a decision.
                let is_routine = self.sessions.beat(&image, heartbeat, now.monotonic) == BrokerTransition::None;
                Ok(is_routine.then(|| PendingResponse::Heartbeat(heartbeat.clone())))
            }
            Request::Change(report) => match metadata::decide(&image, &self.replicas, report) {
                Ok(decision) if !decision.records.is_empty() => Ok(None),
                // The heartbeat that follows gets the same refusal.
                decided => Ok(Some(PendingResponse::Reply(decided?.reply))),
            },
            _ => Ok(None),
        }
    }

    /// Returns whether `broker` is a learner of the quorum that this controller can't call. Unlike a voter it keeps
    /// sending heartbeats. They give no lease and are no sign of life, so that it becomes a suspect.
    pub(super) fn gets_no_metadata(&self, broker: BrokerId) -> bool {
        self.detector.is_unreachable(broker, &self.quorum.image())
            && self.quorum.status().learners.iter().any(|learner| learner.member.node == broker)
    }

    /// Lets other replicas take over from suspects, also in partitions that were created after the suspicion arose.
    /// Returns the end of the log with that change; `None` if nothing changes.
    pub(super) fn replace_suspects(&mut self, now: CurrentTime) -> Option<LogEnd> {
        let image = self.quorum.image();
        let present = (self.detector.to_replace(&image), image.end());
        // The decision visits all partitions, so it runs only if the suspects or the metadata have changed.
        let is_new = self.replaced != present;
        self.replaced = present;
        let brokers = [&self.replaced.0.suspects[..], &self.replaced.0.stalled].concat();
        if !is_new || brokers.is_empty() {
            return None;
        }
        let symptoms: Vec<String> = brokers.iter().filter_map(|broker| self.detector.symptom(*broker)).collect();
        let intent = MetadataOp::ReplaceSuspectedBrokers(self.replaced.0.clone());
        // After a failure, such as a full disk, the end of the session takes care of the partitions.
        let changed = self.change_because(&intent, &symptoms.join("; "), now);
        let Ok((Reply::ReplaceSuspectedBrokers(partitions), Some(end))) = changed else { return None };
        // The change itself is no reason to look again, unless it has left the stalled brokers for later.
        if self.replaced.0.stalled.is_empty() {
            self.replaced.1 = end;
        }
        for broker in brokers {
            let sign = match self.detector.refuses(broker) {
                true => "refuses connections",
                false if self.detector.stalled.is_denied_lease(broker) => "has a disk that stalls",
                false => "is silent",
            };
            tracing::warn!(broker = broker.0, partitions, "the broker {sign}; other replicas in sync take over");
            self.sessions.depose(broker, end.offset);
        }
        Some(end)
    }
}

#[cfg(test)]
mod tests;
