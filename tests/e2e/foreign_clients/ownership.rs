//! A model of the partitions that the members of a group own. It reads the members' events and reports what no
//! coordinator may allow:
//!
//! - A partition must not have two owners at one time, or in one generation. A stopped or killed member owns nothing as
//!   soon as its session can have expired. A member that reports a partition as lost no longer owns it. A member that
//!   was killed before it could report a loss has lost its partitions if it had no response from the broker for a
//!   session: a client may search for a broker that long.
//! - A committed offset must not move back, and a new owner must not start below an offset that was committed before.
//! - An owner must read the records of a partition in order, without a gap or a repetition. Some clients are allowed to
//!   repeat records after a rebalance has paused them: they go back to the last record that the application took.

use std::collections::BTreeMap;

use super::member_events::{EventKind, MemberEvent, TopicPartition};

/// The ownership of a partition by a group member, from its assignment until it gives up or loses the partition.
struct Claim {
    member: String,
    /// The offset of the last record that the owner read from the partition; `None` before the first one.
    last: Option<i64>,
    /// The highest offset that was committed for the partition before the member became its owner.
    floor: i64,
    /// The time when the member was last stopped with SIGSTOP while it owned the partition, in nanoseconds; `None` if
    /// it was not.
    stopped: Option<i64>,
    /// True if a rebalance has paused the owner since its last record, so that some clients may read records again.
    was_paused: bool,
    /// The lowest offset at which the owner has read records again after a rebalance; `None` if it has not.
    went_back_to: Option<i64>,
}

/// The differences between client libraries that the model of a group's owners allows for, so that it reports no
/// correct client.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClientQuirks {
    /// True if the members report generations of the group. An epoch, which others report, may last over several
    /// assignments.
    pub tell_generations: bool,
    /// True if the members may read records again after a rebalance has paused them.
    pub go_back: bool,
}

/// The state of a group after the events so far: the owners of the partitions, and the committed offsets.
struct OwnershipModel<'a> {
    /// The events of all members, sorted by time.
    said: &'a [MemberEvent],
    session_ns: i64,
    manners: ClientQuirks,
    claims: BTreeMap<TopicPartition, Claim>,
    generations: BTreeMap<(TopicPartition, i64), String>,
    /// The successful commits of each partition: the offset, and the time when the response arrived, in nanoseconds.
    committed: BTreeMap<TopicPartition, Vec<(i64, i64)>>,
    wrong: Vec<String>,
}

/// Checks the events of a group's members, `said`, which must be sorted by time. Returns a description of each
/// violation, such as two owners of a partition.
pub fn check(said: &[MemberEvent], session_ms: u32, manners: ClientQuirks) -> Vec<String> {
    let mut model = OwnershipModel {
        said,
        session_ns: i64::from(session_ms) * 1_000_000,
        manners,
        claims: BTreeMap::new(),
        generations: BTreeMap::new(),
        committed: BTreeMap::new(),
        wrong: Vec::new(),
    };
    for (at, event) in said.iter().enumerate() {
        model.apply(at, event);
    }
    model.wrong
}

impl OwnershipModel<'_> {
    fn apply(&mut self, at: usize, event: &MemberEvent) {
        let member = &event.member;
        if let EventKind::Assigned { .. } | EventKind::Revoked(_) = event.what {
            let own = self.claims.values_mut().filter(|claim| claim.member == *member);
            own.for_each(|claim| claim.was_paused = true);
        }
        match &event.what {
            EventKind::Assigned { places, generation } => {
                places.iter().for_each(|place| self.claim(at, event, place));
                if let (true, Some(generation)) = (self.manners.tell_generations, generation) {
                    places.iter().for_each(|place| self.check_generation(member, place, *generation));
                }
            }
            EventKind::Revoked(places) | EventKind::Lost(places) => {
                places.iter().for_each(|place| self.release(member, place));
            }
            EventKind::Closed | EventKind::Killed => self.claims.retain(|_, claim| claim.member != *member),
            EventKind::Stopped => {
                let own = self.claims.values_mut().filter(|claim| claim.member == *member);
                own.for_each(|claim| claim.stopped = Some(event.at));
            }
            EventKind::Record(place, offset) => self.record(member, place, *offset),
            EventKind::Committed(positions, began) => {
                positions.iter().for_each(|(place, offset)| self.commit(event, place, *offset, *began));
            }
            EventKind::Refused(_) | EventKind::Error(_) | EventKind::Continued => {}
        }
    }

    fn claim(&mut self, at: usize, event: &MemberEvent, place: &TopicPartition) {
        if let Some(earlier) = self.claims.get(place).filter(|claim| claim.member != event.member)
            && !self.can_have_expired(at, event, place, earlier)
        {
            self.wrong.push(format!("{place:?} is assigned to {} while {} owns it", event.member, earlier.member));
        }
        let answered = self.committed.get(place).into_iter().flatten().filter(|(_, then)| *then < event.at);
        let floor = answered.map(|(offset, _)| *offset).max().unwrap_or(0);
        let member = event.member.clone();
        let claim = Claim { member, last: None, floor, stopped: None, was_paused: false, went_back_to: None };
        self.claims.insert(place.clone(), claim);
    }

    /// Returns whether the session of the group member `earlier` can have expired before the event `taken`, which gave
    /// its partition `place` to another member. `earlier` never gave up the partition itself. `at` is the index of
    /// `taken` in the events.
    fn can_have_expired(&self, at: usize, taken: &MemberEvent, place: &TopicPartition, earlier: &Claim) -> bool {
        // Members send ten heartbeats per session timeout, so the broker can have received the last one some time
        // before the stop. A fifth of the timeout allows for that.
        let expired = |stopped: i64| taken.at - stopped >= self.session_ns - self.session_ns / 5;
        if earlier.stopped.is_some_and(expired) {
            return true;
        }
        let own = self.said[at..].iter().filter(|said| said.member == earlier.member);
        let next = own.map(|said| &said.what).find(|what| match what {
            EventKind::Lost(places) | EventKind::Revoked(places) => places.contains(place),
            EventKind::Assigned { .. } | EventKind::Closed | EventKind::Killed => true,
            _ => false,
        });
        match next {
            Some(EventKind::Lost(_)) => true,
            Some(EventKind::Killed) => self.answered(at, &earlier.member).is_some_and(expired),
            _ => false,
        }
    }

    /// Returns the time in nanoseconds when `member` last reported an assignment or a commit, which need a response
    /// from the broker, before the event at index `at`; `None` if it has reported neither.
    fn answered(&self, at: usize, member: &str) -> Option<i64> {
        let is_answer = |what: &EventKind| matches!(what, EventKind::Assigned { .. } | EventKind::Committed(..));
        self.said[..at].iter().rfind(|said| said.member == member && is_answer(&said.what)).map(|said| said.at)
    }

    fn check_generation(&mut self, member: &str, place: &TopicPartition, generation: i64) {
        let owner = self.generations.entry((place.clone(), generation)).or_insert_with(|| member.to_owned());
        if owner != member {
            self.wrong.push(format!("{place:?} has two owners in generation {generation}: {owner} and {member}"));
        }
    }

    fn release(&mut self, member: &str, place: &TopicPartition) {
        if self.claims.get(place).is_some_and(|claim| claim.member == member) {
            self.claims.remove(place);
        }
    }

    fn record(&mut self, member: &str, place: &TopicPartition, offset: i64) {
        // When a stopped member resumes, it still reads the records that it had received before.
        let Some(claim) = self.claims.get_mut(place).filter(|claim| claim.member == member) else { return };
        let may_go_back = self.manners.go_back && std::mem::take(&mut claim.was_paused);
        match claim.last {
            Some(last) if may_go_back && offset <= last && offset >= claim.floor => {
                claim.went_back_to = Some(claim.went_back_to.map_or(offset, |before| before.min(offset)));
            }
            Some(last) if offset != last + 1 => {
                self.wrong.push(format!("{member} reads {offset} after {last} of {place:?}"));
            }
            None if offset < claim.floor => {
                let floor = claim.floor;
                self.wrong.push(format!("{member} starts reading {place:?} at {offset}, but {floor} was committed"));
            }
            _ => {}
        }
        claim.last = Some(offset);
    }

    fn commit(&mut self, event: &MemberEvent, place: &TopicPartition, offset: i64, began: i64) {
        let member = &event.member;
        let claim = self.claims.get(place).filter(|claim| claim.member == *member);
        let went_back = claim.and_then(|claim| claim.went_back_to).is_some_and(|to| offset > to);
        let answered = self.committed.entry(place.clone()).or_default();
        let later = answered.iter().find(|(earlier, then)| *then < began && *earlier > offset);
        if let Some((earlier, _)) = later.filter(|_| !went_back) {
            self.wrong
                .push(format!("{member} moves the committed offset of {place:?} back from {earlier} to {offset}"));
        }
        answered.push((offset, event.at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place() -> TopicPartition {
        ("t".to_owned(), 0)
    }

    fn story(events: &[(i64, &str, EventKind)]) -> Vec<MemberEvent> {
        let said = |(at, member, what): &(i64, &str, EventKind)| MemberEvent {
            member: (*member).to_owned(),
            at: at * 1_000_000,
            what: what.clone(),
        };
        events.iter().map(said).collect()
    }

    fn assigned(generation: i64) -> EventKind {
        EventKind::Assigned { places: vec![place()], generation: Some(generation) }
    }

    fn revoked() -> EventKind {
        EventKind::Revoked(vec![place()])
    }

    fn committed(offset: i64, began_ms: i64) -> EventKind {
        EventKind::Committed(vec![(place(), offset)], began_ms * 1_000_000)
    }

    fn wrong(events: &[(i64, &str, EventKind)]) -> usize {
        check(&story(events), 1000, ClientQuirks { tell_generations: true, go_back: false }).len()
    }

    #[test]
    fn a_revoked_partition_may_get_a_new_owner() {
        assert_eq!(wrong(&[(0, "a", assigned(1)), (1, "a", revoked()), (2, "b", assigned(2))]), 0);
    }

    #[test]
    fn two_owners_at_one_time_are_found() {
        assert_eq!(wrong(&[(0, "a", assigned(1)), (1, "b", assigned(2)), (2, "a", revoked())]), 1);
    }

    #[test]
    fn two_owners_in_one_generation_are_found() {
        assert_eq!(wrong(&[(0, "a", assigned(1)), (1, "a", revoked()), (2, "b", assigned(1))]), 1);
    }

    #[test]
    fn a_stopped_owner_keeps_its_partition_until_its_session_expires() {
        let taken_at = |at| [(0, "a", assigned(1)), (1, "a", EventKind::Stopped), (at, "b", assigned(2))];
        assert_eq!((wrong(&taken_at(100)), wrong(&taken_at(1100))), (1, 0));
    }

    #[test]
    fn a_killed_owner_has_lost_its_partition_after_a_session_without_responses() {
        let heard_at = |at| {
            [
                (0, "a", assigned(1)),
                (at, "a", committed(5, at)),
                (1500, "b", assigned(2)),
                (1510, "a", EventKind::Killed),
            ]
        };
        assert_eq!((wrong(&heard_at(1000)), wrong(&heard_at(500))), (1, 0));
    }

    #[test]
    fn a_committed_offset_that_moves_back_is_found() {
        let second = |offset| [(0, "a", committed(5, 0)), (2, "b", committed(offset, 1))];
        assert_eq!((wrong(&second(4)), wrong(&second(6))), (1, 0));
        // Both commits were in flight at the same time.
        assert_eq!(wrong(&[(3, "a", committed(5, 0)), (4, "b", committed(4, 1))]), 0);
    }

    #[test]
    fn reading_below_a_committed_offset_is_found() {
        let then = |offset| {
            [
                (0, "a", assigned(1)),
                (1, "a", committed(5, 0)),
                (2, "a", EventKind::Killed),
                (3, "b", assigned(2)),
                (4, "b", EventKind::Record(place(), offset)),
            ]
        };
        assert_eq!((wrong(&then(4)), wrong(&then(5))), (1, 0));
    }

    #[test]
    fn clients_that_go_back_after_a_rebalance_may_repeat_records_but_skip_none() {
        let paused = || EventKind::Assigned { places: vec![], generation: None };
        let record = |offset| EventKind::Record(place(), offset);
        let told = |then, offset| {
            story(&[
                (0, "a", assigned(1)),
                (1, "a", record(0)),
                (2, "a", record(1)),
                (3, "a", committed(2, 2)),
                (4, "a", then),
                (5, "a", record(offset)),
                (6, "a", committed(offset + 1, 5)),
            ])
        };
        let wrong = |then, offset, go_back| {
            check(&told(then, offset), 1000, ClientQuirks { tell_generations: true, go_back }).len()
        };
        assert_eq!((wrong(paused(), 0, true), wrong(paused(), 0, false)), (0, 2));
        assert_eq!((wrong(paused(), 3, true), wrong(committed(2, 3), 0, true)), (1, 2));
    }

    #[test]
    fn a_skipped_record_is_found() {
        let second = |offset| {
            [
                (0, "a", assigned(1)),
                (1, "a", EventKind::Record(place(), 0)),
                (2, "a", EventKind::Record(place(), offset)),
            ]
        };
        assert_eq!((wrong(&second(2)), wrong(&second(1))), (1, 0));
    }
}
