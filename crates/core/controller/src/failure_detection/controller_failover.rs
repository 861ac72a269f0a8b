//! Adapts the elections of the quorum to what probes show: a dead leader is replaced at once, and a busy one gets more
//! time.

use std::time::Duration;

use quorum::Quorum;
use record::{BrokerId, LeaderEpoch};

use super::detector::FailureDetector;
use super::election_backoff::ElectionBackoff;

/// The largest number of ticks by which an election timeout grows while the awaited processes run: 4 s, and more after
/// failed elections. A controller that is stuck for longer, for example on its disk, is replaced.
const TIMEOUT_TICKS: u32 = 40;
/// The time before the first candidacy, in which the other voters notice the leader's death, too.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
/// The time between the candidacies of two voters. They take turns, so that they don't split the votes.
const TURN: Duration = Duration::from_millis(50);
/// The time for which a vote that has begun is left alone. It includes a sync on the candidate and one on each voter.
const VOTE: Duration = Duration::from_millis(400);
/// The time after which only Raft's own timeouts start elections again.
const FAST_ELECTION_MAX: Duration = Duration::from_millis(1500);

/// The state by which one member of the quorum departs from Raft's own timeouts.
#[derive(Debug, Default)]
pub(crate) struct ControllerFailover {
    /// The number of ticks by which the present election timeout has grown.
    prolonged: u32,
    election: Option<FastControllerElection>,
    backoff: ElectionBackoff,
}

/// The search for the successor of a dead leader.
#[derive(Debug)]
struct FastControllerElection {
    dead: BrokerId,
    /// The epoch in which the dead node led.
    led_in: LeaderEpoch,
    /// The newest epoch that this member has seen.
    epoch: LeaderEpoch,
    /// The time from the beginning of a round of candidacies to that of this member.
    own_turn: Duration,
    round: Duration,
    campaigns_at: Duration,
    ends_at: Duration,
}

impl ControllerFailover {
    /// Advances the clock of the quorum by a tick. Its election timeout doesn't pass while the awaited processes run:
    /// that of the leader, or on the leader those of a majority.
    pub(crate) fn tick(&mut self, quorum: &mut Quorum, detector: &FailureDetector) {
        self.backoff.tick(quorum.epoch(), quorum.is_leader() || quorum.followed_leader().is_some());
        let factor = self.backoff.factor();
        if quorum.leader().is_none() {
            // Only one of `factor` ticks counts.
            self.prolonged = (self.prolonged + 1) % factor;
            if self.prolonged > 0 {
                quorum.prolong_timeout();
            }
        } else if !quorum.nears_timeout() {
            self.prolonged = 0;
        } else if self.prolonged < TIMEOUT_TICKS * factor && awaited_run(quorum, detector) {
            self.prolonged += 1;
            quorum.prolong_timeout();
        }
        quorum.tick();
    }

    /// Reacts to the refusal of `node`. Its followers elect a successor, and a leader without a majority steps down.
    pub(crate) fn refused(&mut self, node: BrokerId, quorum: &mut Quorum, detector: &FailureDetector, now: Duration) {
        let (own, voters) = (quorum.member().node, quorum.voters());
        let mut left: Vec<_> = voters.iter().map(|voter| voter.node).filter(|id| !detector.refuses(*id)).collect();
        // All voters compute the same order, and so take turns without a message.
        left.sort_unstable();
        let Some(rank) = left.iter().position(|id| *id == own) else { return };
        if quorum.leader() == Some(own) && 2 * left.len() <= voters.len() {
            tracing::warn!("most controllers refuse connections, so this one is no longer the active one");
            quorum.step_down();
        } else if quorum.leader() == Some(node) {
            tracing::info!(node = node.0, "the active controller refuses connections; electing another one");
            let (epoch, own_turn, round) = (quorum.epoch(), TURN * rank as u32, TURN * left.len() as u32);
            let (campaigns_at, ends_at) = (now + FIRST_PAUSE + own_turn, now + FAST_ELECTION_MAX);
            self.election = Some(FastControllerElection {
                dead: node,
                led_in: epoch,
                epoch,
                own_turn,
                round,
                campaigns_at,
                ends_at,
            });
        }
    }

    /// Makes this member a candidate if its leader is dead and it is its turn.
    pub(crate) fn advance(&mut self, quorum: &mut Quorum, detector: &FailureDetector, now: Duration) {
        let Some(election) = &mut self.election else { return };
        // A message that the leader sent before its death makes it the leader again.
        let has_successor =
            quorum.leader().is_some_and(|leader| (leader, quorum.epoch()) != (election.dead, election.led_in));
        if has_successor || !detector.refuses(election.dead) || now >= election.ends_at {
            self.election = None;
            return;
        }
        // Otherwise this member would ignore the other candidates for a whole election timeout.
        quorum.forget_leader();
        // A new epoch shows a vote in progress, which another candidacy would spoil.
        if quorum.epoch() != election.epoch {
            (election.epoch, election.campaigns_at) = (quorum.epoch(), now + VOTE + election.own_turn);
        }
        if now >= election.campaigns_at {
            election.campaigns_at = now + election.round;
            if let Err(error) = quorum.campaign() {
                tracing::debug!(%error, "this controller can't be a candidate now");
            }
        }
    }

    /// Returns the time at which [`ControllerFailover::advance`] has something to do; `None` while the leader lives.
    pub(crate) fn due_at(&self) -> Option<Duration> {
        self.election.as_ref().map(|election| election.campaigns_at)
    }
}

fn awaited_run(quorum: &Quorum, detector: &FailureDetector) -> bool {
    match quorum.followed_leader() {
        Some((leader, _)) => detector.runs(leader),
        None => {
            let voters = quorum.voters();
            let others = voters.iter().filter(|voter| detector.runs(voter.node)).count();
            // This node doesn't probe itself, and counts as one.
            2 * (others + 1) > voters.len()
        }
    }
}
