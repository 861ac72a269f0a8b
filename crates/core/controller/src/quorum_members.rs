//! Changes the members of the quorum: those that somebody asked for, and those that [`voter_selection`] finds
//! necessary.
//!
//! A node that joins the cluster first replicates the metadata log without a vote. Each change of the voters follows a
//! roll call, so that it counts only on members that answer at that moment.
//!
//! A member's range of `kraft.version` stores what the operator wants for it. With level 0 alone it gets no vote by
//! itself: its node lacks the role of a controller, or somebody has taken the vote away. With level 1 alone somebody
//! has given it the vote.

mod voter_selection;

use std::collections::VecDeque;

use metadata::Voter;
use quorum::{MemberId, MembershipChange, MembershipChangeError, Quorum, QuorumReplica, QuorumStatus};
use record::BrokerId;
use record::planted::{self, Bug};

use crate::request::{ControllerRequestId, ControllerResponse, RequestError};
use voter_selection::{VoterCandidate, VoterChange};

/// The largest number of metadata records that a member may lack to count as caught up.
const LAG_MAX: i64 = 100;

/// The answers to requests, with the tickets of the requests.
type Answers = Vec<(ControllerRequestId, Result<ControllerResponse, RequestError>)>;

/// The changes of the quorum's members that are under way.
#[derive(Debug, Default)]
pub struct QuorumMemberChanges {
    /// The changes that somebody asked for, in order.
    waiting: VecDeque<(ControllerRequestId, MembershipChange)>,
    /// The change that somebody asked for, and that the quorum commits now.
    in_progress: Option<(ControllerRequestId, MembershipChange)>,
    /// The change for which a roll call is under way.
    calling: Option<VoterChange>,
    /// The node whose former member has just lost its vote, with the number of voters before. Its new member gets the
    /// vote.
    vote_successor: Option<(BrokerId, usize)>,
}

/// The state of the roll call before a change of the voters.
enum VoterRollCallState {
    /// The quorum must make a turn to send its heartbeats.
    Begun,
    Waiting,
    Passed,
    Failed,
}

impl QuorumMemberChanges {
    /// Adds a change that somebody asked for.
    pub fn request(&mut self, ticket: ControllerRequestId, change: MembershipChange) {
        self.waiting.push_back((ticket, change));
    }

    /// Answers the change that is committed, and proposes the next one. Returns `true` if the quorum must make a turn.
    /// Only the leader may call this.
    pub fn advance(&mut self, quorum: &mut Quorum, answers: &mut Answers) -> bool {
        // Raft allows one change of the members at a time.
        if quorum.is_changing_members() {
            return false;
        }
        let status = quorum.status();
        if let Some((ticket, change)) = self.in_progress.take() {
            let dropped = || RequestError::NotCommitted("the quorum dropped the change".to_owned());
            answers
                .push((ticket, is_done(&change, &status).then_some(ControllerResponse::Members).ok_or_else(dropped)));
        }
        // Addresses go first. Until they are committed, a restart would forget them.
        if let Some(update) = moved(&status, quorum) {
            return propose(quorum, &VoterChange::One(update)).is_ok();
        }
        while let Some((ticket, change)) = self.waiting.pop_front() {
            // A repeated request succeeds without another entry.
            if is_done(&change, &status) {
                answers.push((ticket, Ok(ControllerResponse::Members)));
                continue;
            }
            match self.begin_requested_change(quorum, &status, (ticket, change)) {
                Ok(needs_turn) => return needs_turn,
                Err(refused) => answers.push((ticket, Err(refused))),
            }
        }
        self.begin_chosen(quorum, &status)
    }

    /// Proposes a change that somebody asked for, or what must precede it. Returns whether the quorum must make a turn,
    /// or the reason why the change is refused.
    fn begin_requested_change(
        &mut self,
        quorum: &mut Quorum,
        status: &QuorumStatus,
        asked: (ControllerRequestId, MembershipChange),
    ) -> Result<bool, RequestError> {
        if let Some(old) = replaced(&asked.1, status) {
            self.waiting.push_front(asked);
            return Ok(propose(quorum, &VoterChange::One(old)).is_ok());
        }
        let step = VoterChange::One(asked.1.clone());
        // A majority of the new voters must answer now, or the quorum would stop and couldn't take the change back.
        if changes_voters(&asked.1, status) {
            let rejection_reason =
                rejection_reason(&asked.1, &self.candidates(quorum, status, |id| quorum.has_answered(id)));
            match self.call_roll(quorum, &step, rejection_reason.is_none()) {
                VoterRollCallState::Passed => {}
                VoterRollCallState::Failed => {
                    return Err(RequestError::NotCommitted(rejection_reason.unwrap_or_default()));
                }
                pending => {
                    // The request keeps its place, so that changes are made in the order in which they came.
                    self.waiting.push_front(asked);
                    return Ok(matches!(pending, VoterRollCallState::Begun));
                }
            }
        }
        propose(quorum, &step).map_err(|error| RequestError::NotCommitted(error.to_string()))?;
        self.in_progress = Some(asked);
        Ok(true)
    }

    /// Proposes the change that the voters need although nobody asked for it. Returns whether the quorum must make a
    /// turn.
    fn begin_chosen(&mut self, quorum: &mut Quorum, status: &QuorumStatus) -> bool {
        self.vote_successor.take_if(|(node, _)| status.learners.iter().all(|learner| learner.member.node != *node));
        let Some(step) = self.choose(quorum, status, |id| !status.standing.silent.contains(&id)) else {
            self.calling = None;
            return false;
        };
        // The same step must follow from the answers to the roll call alone. "Not silent" can be two seconds old.
        let is_confirmed = self.choose(quorum, status, |id| quorum.has_answered(id)).as_ref() == Some(&step);
        match self.call_roll(quorum, &step, is_confirmed) {
            VoterRollCallState::Begun => true,
            VoterRollCallState::Waiting | VoterRollCallState::Failed => false,
            VoterRollCallState::Passed => {
                if let VoterChange::One(MembershipChange::Remove(old)) = step {
                    // The quorum is to get back to its size, even if that is more than three.
                    self.vote_successor = Some((old.node, status.voters.len()));
                }
                propose(quorum, &step).is_ok()
            }
        }
    }

    fn choose(
        &self,
        quorum: &Quorum,
        status: &QuorumStatus,
        is_present: impl Fn(MemberId) -> bool,
    ) -> Option<VoterChange> {
        status.learners.first()?;
        let (voters, learners) = self.candidates(quorum, status, is_present);
        let named = quorum.named_voters().len().max(self.vote_successor.map_or(0, |(_, voters)| voters));
        voter_selection::next(&voters, &learners, if planted::is(Bug::NamedVotersAreIgnored) { 0 } else { named })
    }

    /// Begins or continues the roll call for `step`. `is_confirmed` says whether enough members have answered the
    /// latest one.
    fn call_roll(&mut self, quorum: &mut Quorum, step: &VoterChange, is_confirmed: bool) -> VoterRollCallState {
        // Answers count only for the step for which they were asked.
        if self.calling.as_ref() != Some(step) {
            self.calling = Some(step.clone());
            quorum.call_roll();
            return VoterRollCallState::Begun;
        }
        if !is_confirmed && !quorum.is_roll_call_over() {
            return VoterRollCallState::Waiting;
        }
        self.calling = None;
        if is_confirmed { VoterRollCallState::Passed } else { VoterRollCallState::Failed }
    }

    /// Returns the voters and the learners, with the facts that decide on their votes.
    fn candidates(
        &self,
        quorum: &Quorum,
        status: &QuorumStatus,
        is_present: impl Fn(MemberId) -> bool,
    ) -> (Vec<VoterCandidate>, Vec<VoterCandidate>) {
        let image = quorum.image();
        let candidate = |QuorumReplica { member, log_end, .. }: &QuorumReplica| {
            let (node, versions) = (member.node, member.kraft_versions);
            let broker = image.broker(node).filter(|_| !image.is_only_controller(node));
            let is_current = log_end.is_some_and(|end| status.high_watermark.0.saturating_sub(end.0) <= LAG_MAX);
            // A vote for a node that is about to stop would weaken the quorum at once.
            let is_stopping = broker.is_some_and(|broker| broker.in_controlled_shutdown);
            VoterCandidate {
                member: member.clone(),
                rack: broker.and_then(|broker| broker.rack.clone()).filter(|_| !planted::is(Bug::RacksAreIgnored)),
                is_present: is_present(member.into()) || planted::is(Bug::SilentMembersGetVotes),
                is_fit: is_current && versions.max_supported_version > 0 && !is_stopping,
                is_current,
                is_named: quorum.named_voters().contains(&node)
                    || self.vote_successor.is_some_and(|(vote_successor, _)| vote_successor == node),
                is_movable: versions.min_supported_version == 0 && status.leader != Some(node),
            }
        };
        (status.voters.iter().map(candidate).collect(), status.learners.iter().map(candidate).collect())
    }

    /// Refuses all changes, because this controller isn't the active one.
    pub fn give_up(&mut self, answers: &mut Answers) {
        (self.calling, self.vote_successor) = (None, None);
        let tickets = self.in_progress.take().into_iter().chain(self.waiting.drain(..));
        answers.extend(tickets.map(|(ticket, _)| (ticket, Err(RequestError::NotController))));
    }
}

fn propose(quorum: &mut Quorum, step: &VoterChange) -> Result<(), MembershipChangeError> {
    match step {
        VoterChange::One(change) => {
            quorum.change(change)?;
            tracing::info!(member = %change.member(), "changes the members of the metadata quorum");
        }
        VoterChange::Exchange { promoted, demoted } => {
            quorum.exchange(promoted, demoted)?;
            let nodes = |members: &[MemberId]| members.iter().map(|member| member.node.0).collect::<Vec<_>>();
            tracing::info!(
                promoted = ?nodes(promoted),
                demoted = ?nodes(demoted),
                "changes the voters of the metadata quorum"
            );
        }
    }
    Ok(())
}

fn find(replicas: &[QuorumReplica], id: MemberId) -> Option<&Voter> {
    replicas.iter().map(|replica| &replica.member).find(|member| MemberId::from(*member) == id)
}

/// Returns whether the quorum's members are as `change` wants them.
fn is_done(change: &MembershipChange, status: &QuorumStatus) -> bool {
    let (voter, learner) = (find(&status.voters, change.member()), find(&status.learners, change.member()));
    match change {
        MembershipChange::AddVoter(_) => voter.is_some(),
        MembershipChange::AddLearner(_) => voter.or(learner).is_some(),
        MembershipChange::Demote(_) => learner.is_some(),
        MembershipChange::Remove(_) => voter.or(learner).is_none(),
        MembershipChange::Update(member) => voter.or(learner).is_none_or(|known| known == member),
    }
}

fn changes_voters(change: &MembershipChange, status: &QuorumStatus) -> bool {
    match change {
        MembershipChange::AddVoter(_) => true,
        MembershipChange::Demote(_) | MembershipChange::Remove(_) => find(&status.voters, change.member()).is_some(),
        MembershipChange::AddLearner(_) | MembershipChange::Update(_) => false,
    }
}

/// Returns the reason why a change of the voters that somebody asked for would stop the quorum; `None` if it wouldn't.
fn rejection_reason(
    change: &MembershipChange,
    (voters, learners): &(Vec<VoterCandidate>, Vec<VoterCandidate>),
) -> Option<String> {
    let id = change.member();
    let new = learners.iter().find(|learner| learner.id() == id && learner.is_present);
    if matches!(change, MembershipChange::AddVoter(_)) && new.is_none() {
        return Some(format!("node {} doesn't answer, so it gets no vote: start it first", id.node));
    }
    let after = || voters.iter().filter(|voter| voter.id() != id).chain(new);
    let absent: Vec<String> =
        after().filter(|voter| !voter.is_present).map(|voter| voter.member.node.to_string()).collect();
    (!absent.is_empty() && !voter_selection::has_majority(after())).then(|| {
        format!("no majority of the controllers would be left: first start or remove node {}", absent.join(" and "))
    })
}

/// Returns the change that stores the new addresses of the leader, or of a member that has answered from them; `None`
/// if the quorum has all addresses.
fn moved(status: &QuorumStatus, quorum: &Quorum) -> Option<MembershipChange> {
    let own = quorum.member();
    let mut members = std::iter::once(&own).chain(&status.standing.moved);
    members.find_map(|member| {
        let id = MemberId::from(member);
        let known = find(&status.voters, id).or_else(|| find(&status.learners, id))?;
        // An address is committed only after the member has answered from it.
        (known.endpoints != member.endpoints && quorum.has_answered(id))
            .then(|| MembershipChange::Update(Voter { endpoints: member.endpoints.clone(), ..known.clone() }))
    })
}

/// Returns the removal of the learner that the new member in `change` replaces: the same node with the directory that
/// it lost.
fn replaced(change: &MembershipChange, status: &QuorumStatus) -> Option<MembershipChange> {
    let MembershipChange::AddLearner(new) = change else { return None };
    let old =
        status.learners.iter().find(|old| old.member.node == new.node && old.member.directory != new.directory)?;
    Some(MembershipChange::Remove(MemberId::from(&old.member)))
}
