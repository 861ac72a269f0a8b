use metadata::VoterEndpoint;

use super::*;
use record::BrokerId;

/// Returns the member in `word`: a node id, with `'` if it has its second directory.
fn member(word: &str) -> Voter {
    let node: u8 = word[..1].parse().unwrap();
    let endpoints = vec![VoterEndpoint { listener: "L".into(), host: "h".into(), port: node.into() }];
    let directory = Uuid([node + if word.contains('\'') { 100 } else { 0 }; 16]);
    Voter { node: BrokerId(node.into()), directory, endpoints, ..Voter::default() }
}

/// Returns the roster in `text`: the node, its voters, its learners, and the range of indexes for which it knows those
/// voters. `leads` or `follows` at the end says that it has a leader.
fn roster(text: &str) -> Roster {
    let parts: Vec<&str> = text.split('|').map(str::trim).collect();
    let members = |part: &str| part.split_whitespace().map(member).collect();
    let (since, applied) = parts[3].split_once("..").unwrap();
    let (voters_since, applied) = (since.parse().unwrap(), applied.parse().unwrap());
    let (is_active, has_leader) = (parts.get(4) == Some(&"leads"), parts.len() > 4);
    Roster {
        own: member(parts[0]),
        first_directory: member(&parts[0][..1]).directory,
        has_vacated: false,
        is_restored: false,
        voters: members(parts[1]),
        learners: members(parts[2]),
        standing: MemberSyncState {
            applied,
            stored: applied,
            voters_since,
            is_active,
            has_leader,
            ..MemberSyncState::default()
        },
    }
}

#[test]
fn the_side_that_went_back_in_time_gives_way() {
    use RosterComparisonResult::*;
    for (case, one, other, verdicts) in [
        ("in step", "1|1 2 3||9..20|leads", "2|1 2 3||9..19|follows", [Current, Current]),
        ("behind", "1|1 2 3||9..20|leads", "2|1|2 3|1..5", [Current, Current]),
        ("new member", "1|1|2|1..20|leads", "2|||0..0", [Current, Current]),
        ("shrunk to one", "1|1|2 3|30..40|leads", "2|1 2 3||9..20|leads", [Current, Current]),
        ("backup from the time alone", "1|1||1..5", "2|1 2 3||9..20", [Outdated, Current]),
        ("that has run long", "1|1||1..900|leads", "2|1 2 3||9..20|leads", [Outdated, Current]),
        ("and the others lack a leader", "1|1||1..900|leads", "2|1 2 3||9..20", [Outdated, Current]),
        ("and its disk was replaced", "1|1||1..900|leads", "2|1' 2 3||15..20|leads", [Forgotten, Current]),
        ("the same without a leader", "1|1||1..900|leads", "2|1' 2 3||15..20", [Forgotten, Current]),
        ("backup of the only voter", "1|1|2|1..10", "2|1|2|1..20", [Outdated, Current]),
        ("two backups", "2|1 2 3|4 5|9..40|leads", "4|1 4 5|2 3|30..35|leads", [Outdated, Current]),
        ("removed learner", "4|1 2 3|4|9..20", "1|1 2 3||9..30|leads", [Forgotten, Current]),
        ("removed voter", "3|1 2 3||9..20", "1|1 2 4||25..30|leads", [Forgotten, Current]),
        ("deposed leader", "4|1 2 3|4|22..30", "1|1 2 3||9..20|leads", [Current, Current]),
        ("recovered from a lagging node", "4|1 2 3|4|25..30", "1'|1'||20..22|leads", [Forgotten, Current]),
        ("lost voters return", "2|1 2 3||9..90|leads", "1'|1'||20..22|leads", [Forgotten, Current]),
        ("to a rejoined node", "2|1 2 3|4|25..90|leads", "4'|1' 4' 5||22..30", [Current, Current]),
    ] {
        let (one, other) = (roster(one), roster(other));
        assert_eq!([one.judge(&other), other.judge(&one)], verdicts, "{case}");
    }
}

#[test]
fn a_roster_is_decoded_as_encoded_and_a_part_of_one_is_refused() {
    let mut sent = Roster { has_vacated: true, is_restored: true, ..roster("2'|1 2' 3|4|9..20|follows") };
    sent.standing.moved.push(member("3"));
    let bytes = sent.encode();
    assert_eq!(Roster::decode(&bytes), Ok(sent.clone()));
    assert_eq!(Roster::decode(&[&bytes[..], b"later fields"].concat()), Ok(sent.clone()));
    assert!((0..bytes.len()).all(|len| Roster::decode(&bytes[..len]).is_err()));
}

#[test]
fn a_learner_gives_way_to_restored_voters_although_it_hears_their_leader() {
    for (voters, is_restored, verdict) in [
        ("1 2 3", false, RosterComparisonResult::Outdated),
        ("1", true, RosterComparisonResult::Outdated),
        ("1", false, RosterComparisonResult::Forked),
    ] {
        let mut own = roster(&format!("4|{voters}|4|9..30|follows"));
        let mut leader = Roster { is_restored, ..roster(&format!("1|{voters}|4|9..20|leads")) };
        let begins = |term| TermHistory::of(&[raft::eraftpb::Entry { term, index: 10, ..Default::default() }], (2, 9));
        (own.standing.terms, leader.standing.terms) = (begins(3), begins(4));
        assert_eq!(own.judge(&leader), verdict, "{voters}");
    }
}

#[test]
fn a_node_that_joined_after_the_backup_of_the_voters_joins_again() {
    let (mut own, mut leader) = (roster("4|1 2 3|4|22..30"), roster("1|1 2 3||9..20|leads"));
    assert!(!own.is_unknown_to_most(&[&leader, &leader, &roster("2|1 2 3|4|9..30|follows")]));
    assert!(own.is_unknown_to_most(&[&leader, &roster("2|1 2 3||9..20|follows")]));
    own.standing.terms = TermHistory::of(&[], (3, 30));
    for (term, verdict) in [(2, RosterComparisonResult::Current), (3, RosterComparisonResult::Forgotten)] {
        leader.standing.terms = TermHistory::of(&[], (term, 20));
        assert_eq!(own.judge(&leader), verdict);
    }
}
