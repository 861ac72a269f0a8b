//! The members of the quorum as a node knows them, and the conclusions from the knowledge of another node.
//!
//! Raft trusts each member's own list of voters. That fails when a directory goes back in time or exists twice: a
//! backup from the time of a single node elects itself, and its terms say nothing about who is right. So nodes exchange
//! their rosters before they act, and compare the log indexes since which their lists of voters have been in force.

#[cfg(test)]
mod tests;

use metadata::Voter;
use metadata::codec::{DecodeError, Reader, Writer};
use record::Uuid;
use record::planted::{self, Bug};

use super::member;
use super::member::{MemberId, is_same_place};
use super::quorum_status::{MemberSyncState, QuorumReplica, QuorumStatus};
use super::term_history::TermHistory;

/// The members of the quorum, as one node knows them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Roster {
    /// The node itself, with its present endpoints.
    pub own: Voter,
    /// The directory id that the node had when it first became a member. A recovery gives it another one in the quorum.
    pub first_directory: Uuid,
    /// `true` if the node has moved, and has found that no process with its identity listens at its old address.
    pub has_vacated: bool,
    /// `true` if the operator has said at this start that all controllers are back from a backup.
    pub is_restored: bool,
    /// The members that vote.
    pub voters: Vec<Voter>,
    /// The members that replicate the log but don't vote.
    pub learners: Vec<Voter>,
    /// The age of the node's knowledge, and its contact with the others.
    pub standing: MemberSyncState,
}

/// The conclusion of a node from the roster of another node of its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RosterComparisonResult {
    /// Nothing keeps the node from going on. If it is behind, Raft brings it up to date.
    Current,
    /// The node could decide by a list of voters or a log that the cluster has left behind. It must join as a new
    /// member.
    Outdated,
    /// The quorum no longer has the node. It must join as a new member.
    Forgotten,
    /// The quorum has taken another process with a copy of the node's directory, at another address.
    Displaced,
    /// The node's directory is a copy of that of the other node, which runs.
    Copy,
    /// The logs of the two nodes have forked, so they must not exchange messages. The other node has to yield, or it
    /// isn't known yet which one.
    Forked,
    /// The logs have forked, and a majority continues with that of the other node.
    Outvoted,
}

impl Roster {
    /// Returns the roster of the running node `own`, whose quorum is in the state `status`.
    pub fn of(status: &QuorumStatus, own: Voter, first_directory: Uuid) -> Roster {
        let members = |replicas: &[QuorumReplica]| replicas.iter().map(|replica| replica.member.clone()).collect();
        let (voters, learners) = (members(&status.voters), members(&status.learners));
        Roster { own, first_directory, voters, learners, standing: status.standing.clone(), ..Roster::default() }
    }

    /// Returns what the node with this roster must conclude from `theirs`.
    pub fn judge(&self, theirs: &Roster) -> RosterComparisonResult {
        if planted::is(Bug::OwnVotersAreTrusted) || planted::is(Bug::CopiesAreTaken) {
            return RosterComparisonResult::Current;
        }
        // The first directory id is compared, because a recovery gives one of the two another id in the quorum.
        if theirs.own.node == self.own.node && theirs.first_directory == self.first_directory {
            return if self.is_copy_of(theirs) {
                RosterComparisonResult::Copy
            } else {
                RosterComparisonResult::Current
            };
        }
        let Some(listed) = theirs.member(self.id()) else {
            // A sole voter would elect itself, so it can't wait until the others have a leader.
            let is_replaced = self.votes_alone() && theirs.members().any(|member| member.node == self.own.node);
            let is_forgotten =
                (theirs.standing.is_active || is_replaced) && !self.has_outlived(theirs) && self.is_left_behind(theirs);
            return if is_forgotten { RosterComparisonResult::Forgotten } else { RosterComparisonResult::Current };
        };
        // Only an active leader that is ahead of this node knows the addresses that count.
        let is_newer = theirs.standing.is_active && theirs.standing.applied > self.standing.applied;
        // A backup from before a move is at an address that its own list has, and that the leader is about to commit.
        let is_here = |moved: &Voter| MemberId::from(moved) == self.id() && is_same_place(moved, &self.own);
        let is_moving_here = theirs.standing.moved.iter().any(is_here);
        if self.is_outdated_by(theirs) {
            RosterComparisonResult::Outdated
        } else if self.has_forked_from(theirs) {
            self.after_fork(theirs)
        } else if is_newer && self.standing.is_settled && !is_same_place(listed, &self.own) && !is_moving_here {
            RosterComparisonResult::Displaced
        } else {
            RosterComparisonResult::Current
        }
    }

    /// Returns whether most voters of this node have a leader, and lack this node. Only a restore of the voters can
    /// undo a join, and it takes their terms back too, so that a single roster looks like that of a deposed leader.
    pub fn is_unknown_to_most(&self, others: &[&Roster]) -> bool {
        let denies = |theirs: &Roster| {
            theirs.standing.has_leader && self.has_voters_of(theirs) && theirs.member(self.id()).is_none()
        };
        let has_denied = |voter: &&Voter| others.iter().any(|one| one.id() == MemberId::from(*voter) && denies(one));
        2 * self.voters.iter().filter(has_denied).count() > self.voters.len()
    }

    /// Returns the active leader among `others` whose quorum is back in a time before this node joined.
    pub fn disowning_leader<'r>(&self, others: &[&'r Roster]) -> Option<&'r Roster> {
        let mut leaders = others.iter().copied().filter(|theirs| theirs.standing.is_active);
        let is_backed = leaders.clone().any(|theirs| theirs.member(self.id()).is_some());
        leaders.next().filter(|_| !is_backed && self.is_unknown_to_most(others))
    }

    /// Returns whether the voters have continued with `theirs` from an older state than this node without a vote has.
    pub fn shows_rollback_of(&self, theirs: &Roster) -> bool {
        self.is_learner() && theirs.standing.has_leader && self.has_forked_from(theirs)
    }

    /// Returns the identity of the node in the quorum.
    pub fn id(&self) -> MemberId {
        MemberId::from(&self.own)
    }

    /// Returns the voters, then the learners.
    pub fn members(&self) -> impl Iterator<Item = &Voter> {
        self.voters.iter().chain(&self.learners)
    }

    /// Returns the member with this identity.
    pub fn member(&self, id: MemberId) -> Option<&Voter> {
        self.members().find(|member| MemberId::from(*member) == id)
    }

    /// Returns whether the node is the only voter, so that it needs nobody to decide.
    pub fn votes_alone(&self) -> bool {
        self.has_voters(&[self.id()])
    }

    /// Returns the node with the endpoints that its list of members has, if it is at another address now.
    pub fn former_self(&self) -> Option<&Voter> {
        self.member(self.id()).filter(|listed| !is_same_place(listed, &self.own))
    }

    /// Returns whether the node has become a new member since it first joined, as it does in a recovery of the quorum.
    pub fn is_renewed(&self) -> bool {
        self.own.directory != self.first_directory
    }

    /// Returns whether the voters are exactly those in `ids`, which are sorted.
    pub(crate) fn has_voters(&self, ids: &[MemberId]) -> bool {
        self.voters.iter().map(MemberId::from).eq(ids.iter().copied())
    }

    fn has_voters_of(&self, other: &Roster) -> bool {
        self.voters.iter().map(MemberId::from).eq(other.voters.iter().map(MemberId::from))
    }

    /// Returns whether the logs of two members with the same voters have forked. Where the voters differ, the lists of
    /// voters tell who is right.
    fn has_forked_from(&self, theirs: &Roster) -> bool {
        let (own, other) = (&self.standing, &theirs.standing);
        self.has_voters_of(theirs) && own.terms.has_forked_from(&other.terms, own.applied.min(other.applied))
    }

    /// Returns what this node must do after its log has forked from that of `theirs`.
    fn after_fork(&self, theirs: &Roster) -> RosterComparisonResult {
        // A learner hears the leader of the restored voters, too. Only a sole voter could be a copy beside its own one.
        let is_only_quorum = self.is_learner() && (theirs.voters.len() > 1 || theirs.is_restored);
        let has_other_leader = self.standing.has_leader && !is_only_quorum;
        if !theirs.standing.has_leader || has_other_leader || self.votes_alone() || theirs.is_outdated_by(self) {
            RosterComparisonResult::Forked
        } else if self.is_learner() {
            // All brokers are in this case after a restore of the controllers. Their registrations show the rollback.
            RosterComparisonResult::Outdated
        } else {
            RosterComparisonResult::Outvoted
        }
    }

    fn is_learner(&self) -> bool {
        self.learners.iter().any(|learner| MemberId::from(learner) == self.id())
    }

    fn has_older_voters_than(&self, theirs: &Roster) -> bool {
        !self.has_voters_of(theirs) && theirs.standing.voters_since > self.standing.voters_since
    }

    /// Returns whether this node has to yield to `twin`, which has the same directory.
    fn is_copy_of(&self, twin: &Roster) -> bool {
        // The process in the quorum wins. Between two starting ones, the one at the listed address does.
        let has_better_right =
            twin.standing.is_settled || (twin.former_self().is_none() && self.former_self().is_some());
        !is_same_place(&self.own, &twin.own) && !self.standing.is_settled && has_better_right
    }

    /// Returns whether this node could decide although `theirs`, which has the node as a member, shows that it must
    /// not.
    fn is_outdated_by(&self, theirs: &Roster) -> bool {
        let (own, other) = (&self.standing, &theirs.standing);
        match (self.votes_alone(), self.has_voters_of(theirs)) {
            // Everything that a sole voter has ever committed is in its log, unless the log went back in time. If the
            // operator wants that, the learners yield.
            (true, true) => other.applied > own.stored && !self.is_restored,
            // A member that is only behind has its list from before this node's.
            (true, false) => other.applied >= own.voters_since,
            // Two lists for one index of the log: both sides have decided apart.
            (false, _) => {
                self.has_older_voters_than(theirs) && own.applied >= other.voters_since && theirs.voters.len() > 1
            }
        }
    }

    /// Returns whether `theirs` is a roster of the quorum that this node has left in a recovery.
    fn has_outlived(&self, theirs: &Roster) -> bool {
        let was_self = |member: &Voter| {
            member.node == self.own.node && (member.directory == self.first_directory || self.votes_alone())
        };
        self.is_renewed() && theirs.members().any(was_self)
    }

    /// Returns whether the leader with the roster `theirs`, which lacks this node, is the later one. An old backup that
    /// has elected itself lacks this node, too.
    fn is_left_behind(&self, theirs: &Roster) -> bool {
        let has_older_voters = self.has_older_voters_than(theirs);
        // A node in a working quorum doesn't yield to a sole voter, unless an operator has recovered that one.
        if self.standing.has_leader && !self.votes_alone() {
            return has_older_voters && (theirs.voters.len() > 1 || theirs.is_renewed());
        }
        let is_removed = self.has_voters_of(theirs) && theirs.standing.applied > self.standing.applied;
        let is_stranger = |voter: &Voter| self.member(MemberId::from(voter)).is_none();
        let is_recovered = theirs.is_renewed() && theirs.voters.iter().all(is_stranger);
        // The voters are back in a time before this node joined. A deposed leader would have an earlier term.
        let terms = theirs.standing.terms.latest().zip(self.standing.terms.latest());
        let is_unknown = self.has_voters_of(theirs) && terms.is_some_and(|(theirs, own)| theirs >= own);
        has_older_voters || is_removed || is_recovered || is_unknown
    }

    /// Encodes the roster for another node, without [`MemberSyncState::silent`].
    pub fn encode(&self) -> Vec<u8> {
        let MemberSyncState { applied, stored, voters_since, is_active, has_leader, is_settled, moved, .. } =
            &self.standing;
        let mut w = Writer::new();
        member::put_member(&mut w, &self.own);
        w.uuid(self.first_directory);
        [&self.voters, &self.learners, moved].into_iter().for_each(|members| w.list(members, member::put_member));
        [applied, stored, voters_since].into_iter().for_each(|index| w.u64(*index));
        [&self.has_vacated, is_active, has_leader, is_settled].into_iter().for_each(|flag| w.bool(*flag));
        self.standing.terms.encode(&mut w);
        w.bool(self.is_restored);
        w.into_bytes()
    }

    /// Decodes a roster that [`Roster::encode`] encoded. Skips bytes at the end, so that later versions can add fields.
    pub fn decode(bytes: &[u8]) -> Result<Roster, DecodeError> {
        let mut r = Reader::new(bytes);
        let (own, first_directory) = (member::member(&mut r)?, r.uuid()?);
        let (voters, learners, moved) = (r.list(member::member)?, r.list(member::member)?, r.list(member::member)?);
        let (applied, stored, voters_since) = (r.u64()?, r.u64()?, r.u64()?);
        let (has_vacated, is_active, has_leader, is_settled) = (r.bool()?, r.bool()?, r.bool()?, r.bool()?);
        let (terms, is_restored) = (TermHistory::decode(&mut r)?, r.bool()?);
        let silent = Vec::new();
        let standing =
            MemberSyncState { applied, stored, voters_since, is_active, has_leader, is_settled, moved, silent, terms };
        Ok(Roster { own, first_directory, has_vacated, is_restored, voters, learners, standing })
    }
}
