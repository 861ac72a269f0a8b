//! Chooses the voters of the quorum.
//!
//! - The voters that the operator names get votes, up to [`VOTERS_MAX`].
//! - The cluster picks others until there are three. It never picks a second one without a third, because two voters
//!   must both run.
//! - A picked voter yields to a named one, and to a member in a rack with fewer voters.
//! - A node that lost its directory comes back as a new member, and takes the place of the one that it was before.
//!
//! Only members that answer get votes, and no step leaves the quorum without a majority that answers.

use std::sync::Arc;

use metadata::Voter;
use quorum::{MemberId, MembershipChange, VOTERS_MAX};
use record::BrokerId;

/// The number of voters that a cluster gets by itself. More would make decisions slower.
const VOTERS: usize = 3;

/// A member of the quorum, with the facts that decide on its vote.
#[derive(Debug, Clone)]
pub struct VoterCandidate {
    pub member: Voter,
    /// The rack of the member's broker; `None` if it has none.
    pub rack: Option<Arc<str>>,
    /// `true` if the member answers the leader.
    pub is_present: bool,
    /// `true` if the member has nearly all metadata, may vote, and isn't about to stop.
    pub is_fit: bool,
    /// `true` if the member has nearly all metadata.
    pub is_current: bool,
    /// `true` if the operator has named the member as a voter.
    pub is_named: bool,
    /// `true` if the cluster may take the member's vote: it doesn't lead, and nobody has asked for its vote.
    pub is_movable: bool,
}

/// A change of the voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VoterChange {
    /// A change of one member.
    One(MembershipChange),
    /// A change of several members that takes effect as a whole.
    Exchange { promoted: Vec<MemberId>, demoted: Vec<MemberId> },
}

/// Returns the next change that the voters need; `None` if they are as they should be. `named` is the number of voters
/// that the operator wants.
pub fn next(voters: &[VoterCandidate], learners: &[VoterCandidate], named: usize) -> Option<VoterChange> {
    let present = || learners.iter().filter(|learner| learner.is_present);
    let former_self = |new: &VoterCandidate| voters.iter().find(|old| old.member.node == new.member.node);
    // The old member goes first: two voters can't have one node id, and its directory is gone.
    if let Some(old) = present().filter(|learner| learner.is_current).find_map(former_self) {
        let others = voters.iter().filter(|voter| voter.id() != old.id());
        return has_majority(others).then(|| VoterChange::One(MembershipChange::Remove(old.id())));
    }
    let mut fit: Vec<&VoterCandidate> = present().filter(|learner| learner.is_fit).collect();
    fit.sort_by_key(|learner| preference(learner, voters.iter()));
    let best = *fit.first()?;
    let wanted = if best.is_named { named.clamp(VOTERS, VOTERS_MAX) } else { VOTERS };
    if voters.len() >= wanted {
        return fit.iter().find_map(|learner| exchange(voters, learner));
    }
    let second = fit[1..].iter().min_by_key(|learner| preference(learner, voters.iter().chain([best])));
    match (voters.len(), second) {
        // From one voter to three in one step, because two voters must both run.
        (1, Some(second)) => {
            Some(VoterChange::Exchange { promoted: vec![best.id(), second.id()], demoted: Vec::new() })
        }
        // Two voters stop if either fails, so only the operator can ask for two.
        (1, None) if !(best.is_named && named == 2) => None,
        _ => has_majority(voters.iter().chain([best]))
            .then(|| VoterChange::One(MembershipChange::AddVoter(best.member.clone()))),
    }
}

/// Returns the order in which learners get votes, the lowest first.
fn preference<'c>(
    learner: &VoterCandidate,
    voters: impl Iterator<Item = &'c VoterCandidate>,
) -> (bool, usize, BrokerId) {
    (!learner.is_named, in_rack_of(learner, voters).unwrap_or(usize::MAX), learner.member.node)
}

/// Returns the step by which `learner` takes the place of a voter that the cluster has picked; `None` if that improves
/// nothing.
fn exchange(voters: &[VoterCandidate], learner: &VoterCandidate) -> Option<VoterChange> {
    let crowd = |member: &VoterCandidate| in_rack_of(member, voters.iter());
    // Strictly fewer voters in the rack afterwards, so that two members never swap back and forth.
    let spreads = |voter: &VoterCandidate| crowd(learner).zip(crowd(voter)).is_some_and(|(new, old)| new + 1 < old);
    let movable = voters.iter().filter(|voter| voter.is_movable && !voter.is_named);
    let movable = movable.filter(|voter| learner.is_named || spreads(voter));
    // An absent voter goes first, then one in the fullest rack.
    let old = movable.max_by_key(|voter| (!voter.is_present, crowd(voter), voter.member.node))?;
    // Votes stay where they are while a voter is away, for example during a rolling restart.
    let are_ready = voters.iter().chain([learner]).all(|one| one.is_present || one.id() == old.id());
    are_ready.then(|| VoterChange::Exchange { promoted: vec![learner.id()], demoted: vec![old.id()] })
}

/// Returns the number of `voters` in the rack of `member`; `None` if it has no rack.
fn in_rack_of<'c>(member: &VoterCandidate, voters: impl Iterator<Item = &'c VoterCandidate>) -> Option<usize> {
    member.rack.as_ref().map(|_| voters.filter(|voter| voter.rack == member.rack).count())
}

/// Returns whether most of `voters` answer.
pub fn has_majority<'c>(voters: impl Iterator<Item = &'c VoterCandidate>) -> bool {
    voters.map(|voter| if voter.is_present { 1 } else { -1 }).sum::<i32>() > 0
}

impl VoterCandidate {
    pub fn id(&self) -> MemberId {
        MemberId::from(&self.member)
    }
}

#[cfg(test)]
mod tests {
    use record::Uuid;

    use super::*;

    /// Returns the members in `text`. Each is a node id, followed by letters: its rack `a` to `c`, `N` if it is named,
    /// `D` if it is dead, `B` if it is behind, `F` if it must only follow, `H` if it got its vote by hand, and `'`
    /// if it has a new directory. Node 1 leads.
    fn members(text: &str) -> Vec<VoterCandidate> {
        let member = |word: &str| {
            let (node, directory) = (BrokerId(word[..1].parse().unwrap()), Uuid([word.contains('\'').into(); 16]));
            VoterCandidate {
                member: Voter { node, directory, ..Voter::default() },
                rack: word.chars().find(char::is_ascii_lowercase).map(|rack| rack.to_string().into()),
                is_present: !word.contains('D'),
                is_fit: !word.contains(['B', 'F']),
                is_current: !word.contains('B'),
                is_named: word.contains('N'),
                is_movable: !word.contains(['1', 'H']),
            }
        };
        text.split_whitespace().map(member).collect()
    }

    fn check(rows: &[(&str, &str, usize, &str)]) {
        for (voters, learners, named, expected) in rows {
            let ids = |sign: char, ids: Vec<MemberId>| ids.into_iter().map(move |id| format!("{sign}{}", id.node));
            let step = match next(&members(voters), &members(learners), *named) {
                None => String::new(),
                Some(VoterChange::One(MembershipChange::AddVoter(member))) => format!("+{}", member.node),
                Some(VoterChange::One(MembershipChange::Remove(id))) => {
                    format!("remove {} in {}", id.node, id.directory.0[0])
                }
                Some(VoterChange::One(other)) => format!("{other:?}"),
                Some(VoterChange::Exchange { promoted, demoted }) => {
                    ids('+', promoted).chain(ids('-', demoted)).collect()
                }
            };
            assert_eq!(step, *expected, "voters {voters}, learners {learners}");
        }
    }

    #[test]
    fn one_voter_becomes_three_and_never_two() {
        check(&[
            ("1", "", 0, ""),
            ("1", "2", 0, ""),
            ("1", "2 3B", 0, ""),
            ("1", "2 3", 0, "+2+3"),
            ("1 2", "3", 0, "+3"),
            ("1 2", "3F", 0, ""),
            ("1 2", "3F 4", 0, "+4"),
            ("1 2 3", "4 5", 0, ""),
        ]);
    }

    #[test]
    fn only_members_that_answer_get_votes() {
        check(&[
            ("1", "2D 3", 0, ""),
            ("1", "2D 3 4", 0, "+3+4"),
            ("1N 2N 3N", "4ND", 5, ""),
            ("1N 2N 3ND", "4N", 5, "+4"),
            ("1 2D 3D", "3'", 0, ""),
        ]);
    }

    #[test]
    fn a_node_with_a_new_directory_replaces_its_old_self() {
        check(&[
            ("1 2 3D", "3'B", 0, ""),
            ("1 2 3D", "3'D", 0, ""),
            ("1 2 3D", "3'", 0, "remove 3 in 0"),
            ("1 2 3D", "3'F", 0, "remove 3 in 0"),
            ("1 2", "3'", 0, "+3"),
        ]);
    }

    #[test]
    fn named_voters_get_votes_up_to_seven() {
        check(&[
            ("1N", "2N", 2, "+2"),
            ("1N", "2N", 5, ""),
            ("1N", "2 3N 4N", 5, "+3+4"),
            ("1N 2N 3N", "4 5N", 5, "+5"),
            ("1N 2N 3N 5N", "4", 5, ""),
            ("1N 2N 3N 4N 5N 6N", "7N 8N", 8, "+7"),
            ("1N 2N 3N 4N 5N 6N 7N", "8N", 8, ""),
            ("1N 2N 4", "3N", 3, "+3-4"),
            ("1N 2N 4H", "3N", 3, ""),
        ]);
    }

    #[test]
    fn picked_voters_are_spread_over_racks() {
        check(&[
            ("1a", "2a 3b 4b 5c", 0, "+3+5"),
            ("1a 2b", "3a 4c", 0, "+4"),
            ("1a 2a 3b", "4b", 0, ""),
            ("1a 2a 3b", "4b 5c", 0, "+5-2"),
            ("1a 2a 3a", "4b", 0, "+4-3"),
            ("1a 2aD 3a", "4b", 0, "+4-2"),
            ("1a 2b 3c", "4a 5", 0, ""),
            ("1a 2a 3bD", "4c", 0, ""),
            ("1a 2aH 3b", "4c", 0, ""),
            ("1aN 2aN 3bN", "4c", 3, ""),
        ]);
    }
}
