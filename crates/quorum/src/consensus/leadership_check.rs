//! Lets a leader find out whether it still leads, without a write (ReadIndex: Ongaro's thesis on Raft, section 6.4).
//!
//! A leader that was frozen or cut off takes itself for the leader until a message or a timeout shows otherwise. So it
//! sends a round of numbered heartbeats. If a majority responds, no successor was elected before that round began. No
//! clock is involved, and responses that were sent before a freeze don't count, because they have older numbers.

use raft::ReadState;

use super::raft_node::Quorum;

/// The question whether a member was the leader at the time of [`Quorum::check_leadership`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeadershipCheck {
    term: u64,
    round: u64,
}

/// The state of a [`LeadershipCheck`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeadershipCheckResult {
    /// No majority has responded yet.
    Pending,
    /// The member was the leader when the check began.
    Confirmed,
    /// The leadership has ended, maybe before the check began.
    Lost,
}

/// The numbers of the latest rounds in one term. One round runs at a time, and the next one serves all checks that
/// began meanwhile.
#[derive(Debug, Default)]
pub(crate) struct LeadershipRounds {
    term: u64,
    wanted: u64,
    begun: u64,
    confirmed: u64,
}

impl LeadershipRounds {
    /// Takes the rounds to which a majority has responded.
    pub(super) fn confirm(&mut self, states: Vec<ReadState>) {
        if states.iter().any(|state| state.request_ctx == self.context()) {
            self.confirmed = self.begun;
        }
    }

    /// Returns the bytes that mark the heartbeats of the latest round, and that followers send back.
    fn context(&self) -> Vec<u8> {
        [self.term.to_be_bytes(), self.begun.to_be_bytes()].concat()
    }
}

impl Quorum {
    /// Begins to check that this member is the leader now. [`Quorum::ready`] must follow, in which a sole voter
    /// confirms itself.
    pub fn check_leadership(&mut self) -> LeadershipCheck {
        let term = self.engine.raft.term;
        if self.rounds.term != term {
            self.rounds = LeadershipRounds { term, ..LeadershipRounds::default() };
        }
        // A round that runs already may have reached the others before they elected a successor.
        self.rounds.wanted = self.rounds.begun + 1;
        LeadershipCheck { term, round: self.rounds.wanted }
    }

    /// Returns the state of `check`.
    pub fn result_of(&self, check: LeadershipCheck) -> LeadershipCheckResult {
        if !self.leads_in(check.term) {
            LeadershipCheckResult::Lost
        } else if self.rounds.confirmed >= check.round {
            LeadershipCheckResult::Confirmed
        } else {
            LeadershipCheckResult::Pending
        }
    }

    /// Begins a round if a check waits for one and none is running. Returns whether one has begun.
    pub(super) fn begin_round(&mut self) -> bool {
        let LeadershipRounds { term, wanted, begun, confirmed } = self.rounds;
        let is_due = wanted > begun && confirmed == begun && self.leads_in(term);
        if is_due {
            self.rounds.begun = wanted;
            // The engine's periodic heartbeats repeat the context, so a lost message only delays the round.
            self.engine.read_index(self.rounds.context());
        }
        is_due
    }

    fn leads_in(&self, term: u64) -> bool {
        self.is_leader() && self.engine.raft.term == term
    }
}
