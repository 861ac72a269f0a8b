//! The sessions of brokers with the active controller: which of them are alive, and how far they are.
//!
//! Sessions are soft state. Only their consequences, such as fencing a broker, reach the metadata log. A new active
//! controller gives each broker a fresh session.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::Image;
use record::{BrokerId, Offset};

/// A heartbeat, by which a broker proves that it is alive and requests a change of its state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    /// The id of the broker that sends the heartbeat.
    pub broker: BrokerId,
    /// The epoch of the broker's registration.
    pub epoch: i64,
    /// The offset of the last metadata record that the broker has applied.
    pub applied: Offset,
    /// `true` while the broker can't serve partitions, for example because its logs are not open yet.
    pub wants_fence: bool,
    /// `true` once the broker wants to stop.
    pub wants_shut_down: bool,
}

/// The state in which a broker is after a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// `true` if the broker has applied its own registration. One that announces quick failover must also know of all
    /// leaderships that it has lost.
    pub is_caught_up: bool,
    /// `true` if the broker is fenced, so it leads no partitions and clients don't see it.
    pub is_fenced: bool,
    /// `true` if the broker may stop now.
    pub should_shut_down: bool,
}

/// The change of a broker's state that follows from a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokerTransition {
    /// The broker stays in its state.
    None,
    /// The broker is fenced: it leads no more partitions.
    Fence,
    /// The broker may lead partitions.
    Unfence,
    /// The broker shuts down gracefully: other brokers take over the partitions that it leads.
    BeginShutDown,
}

/// The state of a broker as the cluster metadata shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BrokerState {
    Fenced,
    Serving,
    ShuttingDown,
}

#[derive(Debug, Clone, Copy)]
struct BrokerSession {
    epoch: i64,
    last_heartbeat: Duration,
    applied: Offset,
    /// The end of the metadata log when the broker's last partition got another leader. The broker may stop once all
    /// others know that.
    moved_at: Option<Offset>,
    /// The end of the metadata log after the last decision that may have taken leaderships from the broker without its
    /// consent.
    deposed_at: Offset,
}

/// The sessions of all brokers with this controller, while it is the active one.
#[derive(Debug)]
pub struct BrokerSessions {
    /// The id of the broker that runs in the same process and needs no heartbeats; [`BrokerId::NONE`] if there is none.
    own: BrokerId,
    timeout: Duration,
    brokers: BTreeMap<BrokerId, BrokerSession>,
}

impl BrokerSessions {
    /// Creates the sessions for a controller on the node `own`. A broker without a heartbeat for `timeout` is fenced.
    pub fn new(own: BrokerId, timeout: Duration) -> BrokerSessions {
        BrokerSessions { own, timeout, brokers: BTreeMap::new() }
    }

    /// Gives each broker that isn't fenced a fresh session. A new active controller calls this before its first
    /// decision.
    ///
    /// `former` is the node of the former active controller, with the time at which this one last heard from it. The
    /// session of that node's broker began then: both are one process.
    pub fn begin(&mut self, image: &Image, former: Option<(BrokerId, Duration)>, now: Duration) {
        self.brokers.clear();
        for broker in image.brokers().filter(|broker| !broker.fenced) {
            let heard_at = former.filter(|(node, _)| *node == broker.id).map_or(now, |(_, heard_at)| heard_at);
            // The former controller may have taken leaderships from any broker, up to its last decision.
            let session =
                BrokerSession { deposed_at: image.end().offset, ..BrokerSession::new(broker.epoch, heard_at) };
            self.brokers.insert(broker.id, session);
        }
    }

    /// Prolongs all sessions by `stall`, a time in which this controller couldn't take heartbeats.
    pub fn discount(&mut self, stall: Duration, now: Duration) {
        for session in self.brokers.values_mut() {
            session.last_heartbeat = (session.last_heartbeat + stall).min(now);
        }
    }

    /// Lets the session of `broker` count from `now`.
    pub fn renew(&mut self, broker: BrokerId, now: Duration) {
        self.brokers.entry(broker).and_modify(|session| session.last_heartbeat = now);
    }

    /// Takes note of a decision that takes leaderships from `broker`. The metadata log ends at `end` with it.
    pub fn depose(&mut self, broker: BrokerId, end: Offset) {
        self.brokers.entry(broker).and_modify(|session| session.deposed_at = end);
    }

    /// Handles a heartbeat that belongs to the present registration of its broker. Returns the transition that the
    /// controller must commit before it answers with [`BrokerSessions::reply`].
    pub fn beat(&mut self, image: &Image, heartbeat: &Heartbeat, now: Duration) -> BrokerTransition {
        let session = self.brokers.entry(heartbeat.broker).or_insert_with(|| BrokerSession::new(heartbeat.epoch, now));
        // A new process has applied nothing of what the former one knew.
        if session.epoch != heartbeat.epoch {
            *session = BrokerSession::new(heartbeat.epoch, now);
        }
        (session.last_heartbeat, session.applied) = (now, heartbeat.applied);
        let wants_out = heartbeat.wants_fence || heartbeat.wants_shut_down;
        // A broker of Ottla wants a fence only until it is ready, so a heartbeat that would end its service is a late
        // one. The controller's own broker can be in service before it is ready, and sends nothing over the network.
        let is_ottla = image.broker(heartbeat.broker).is_some_and(|broker| broker.is_ottla());
        let ends_service = heartbeat.wants_fence && (!is_ottla || heartbeat.broker == self.own);
        match state_of(image, heartbeat.broker) {
            // The epoch is the offset of the registration. A broker that has applied it knows its partitions (KIP-631).
            BrokerState::Fenced if !wants_out && heartbeat.applied.0 >= heartbeat.epoch => BrokerTransition::Unfence,
            BrokerState::Serving if heartbeat.wants_shut_down => BrokerTransition::BeginShutDown,
            BrokerState::Serving | BrokerState::ShuttingDown if ends_service => BrokerTransition::Fence,
            // The broker ends when it reads the answer, so nobody should wait until its session expires.
            BrokerState::ShuttingDown
                if heartbeat.wants_shut_down && self.all_know_new_leaders(image, heartbeat.broker) =>
            {
                BrokerTransition::Fence
            }
            BrokerState::Fenced | BrokerState::Serving | BrokerState::ShuttingDown => BrokerTransition::None,
        }
    }

    /// Returns the answer to a heartbeat, for the cluster metadata `image` that includes its transition.
    pub fn reply(&self, image: &Image, heartbeat: &Heartbeat) -> HeartbeatReply {
        let is_fenced = state_of(image, heartbeat.broker) == BrokerState::Fenced;
        let is_ottla = image.broker(heartbeat.broker).is_some_and(|broker| broker.is_ottla());
        let session = self.brokers.get(&heartbeat.broker).filter(|_| is_ottla);
        // A deposed leader must not get its lease back before it knows which partitions it has lost.
        let knows_leaders = session.is_none_or(|session| heartbeat.applied.0 >= session.deposed_at.0 - 1);
        HeartbeatReply {
            is_caught_up: heartbeat.applied.0 >= heartbeat.epoch && knows_leaders,
            is_fenced,
            should_shut_down: is_fenced && heartbeat.wants_shut_down,
        }
    }

    /// Returns whether `broker` leads no partition any more and all other live brokers know the new leaders. Until then
    /// clients may still be sent to it.
    fn all_know_new_leaders(&mut self, image: &Image, broker: BrokerId) -> bool {
        if leads_any(image, broker) {
            return false;
        }
        let end = image.end().offset;
        let Some(session) = self.brokers.get_mut(&broker) else { return true };
        // Fixed at the first check, or later records would keep the others behind for ever.
        let moved_at = *session.moved_at.get_or_insert(end);
        let others = self.brokers.iter().filter(|(id, _)| **id != broker && **id != self.own);
        let mut live = others.filter(|(id, _)| state_of(image, **id) == BrokerState::Serving);
        // `applied` is the offset of a record, and `moved_at` the offset after one.
        live.all(|(_, session)| session.applied.0 + 1 >= moved_at.0)
    }

    /// Returns a broker that sent no heartbeat for the session time-out, with the epoch of its registration; `None` if
    /// all are alive. The controller fences it.
    pub fn expired(&self, image: &Image, now: Duration) -> Option<(BrokerId, i64)> {
        let is_expired = |(id, session): &(&BrokerId, &BrokerSession)| {
            **id != self.own
                && now.saturating_sub(session.last_heartbeat) >= self.timeout
                // The session of a former process must not fence the one that has registered since.
                && image.broker(**id).is_some_and(|broker| !broker.fenced && broker.epoch == session.epoch)
        };
        self.brokers.iter().find(is_expired).map(|(id, session)| (*id, session.epoch))
    }

    /// Returns whether `broker` has sent a heartbeat within the session time-out. The controller's own broker is always
    /// alive.
    pub fn is_alive(&self, broker: BrokerId, now: Duration) -> bool {
        let beats = |session: &BrokerSession| now.saturating_sub(session.last_heartbeat) < self.timeout;
        broker == self.own || self.brokers.get(&broker).is_some_and(beats)
    }

    /// Returns whether other brokers have sessions, so that the controller must look for expired ones.
    pub fn has_others(&self) -> bool {
        self.brokers.keys().any(|id| *id != self.own)
    }
}

impl BrokerSession {
    fn new(epoch: i64, now: Duration) -> BrokerSession {
        BrokerSession { epoch, last_heartbeat: now, applied: Offset(-1), moved_at: None, deposed_at: Offset(0) }
    }
}

fn state_of(image: &Image, broker: BrokerId) -> BrokerState {
    match image.broker(broker) {
        Some(broker) if broker.fenced => BrokerState::Fenced,
        Some(broker) if broker.in_controlled_shutdown => BrokerState::ShuttingDown,
        Some(_) => BrokerState::Serving,
        None => BrokerState::Fenced,
    }
}

fn leads_any(image: &Image, broker: BrokerId) -> bool {
    image.topics().iter().any(|topic| topic.partitions.iter().any(|partition| partition.leader == Some(broker)))
}

#[cfg(test)]
mod tests;
