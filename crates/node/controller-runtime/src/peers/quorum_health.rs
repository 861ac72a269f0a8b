//! Notes the messages of the quorum as they arrive, and tells from them whether the quorum works.

use std::sync::Arc;
use std::time::Duration;

use quorum::RaftMessage;
use record::BrokerId;

use super::Peers;
use super::last_quorum_contact::QuorumHealth;

impl Peers {
    /// Takes note that `message` has arrived from the controller of another node.
    pub fn heard_from(&self, message: &RaftMessage, now: Duration) {
        let state = Arc::clone(&self.0.quorum.borrow());
        self.0.contact.lock().note(&state, self.0.node, (message.from().node, message.is_from_follower()), now);
    }

    /// Takes note that the active controller has served the metadata log to this node, which isn't in the quorum.
    pub(super) fn heard_from_active(&self, now: Duration) {
        self.0.contact.lock().confirmed = Some(now);
    }

    /// Returns the time since the latest message of the controller on node `from`; `None` if none has arrived.
    pub fn silence_of(&self, from: BrokerId, now: Duration) -> Option<Duration> {
        self.0.contact.lock().heard.get(&from).map(|heard| now.saturating_sub(*heard))
    }

    /// Returns the state of the quorum at the time `now` of the monotonic clock.
    pub fn quorum_health(&self, now: Duration) -> QuorumHealth {
        let state = Arc::clone(&self.0.quorum.borrow());
        // A node outside the quorum publishes the state only when the metadata changes.
        let followed = || self.0.active.borrow().as_ref().map(|active| active.node);
        let leader = if state.status.voters.is_empty() { followed() } else { state.status.leader };
        self.0.contact.lock().health(state, self.0.node, leader, now)
    }
}
