//! Requests to a classic group from its first member to its last, and to another one with a static member. Ottla's
//! responses are compared with Kafka's.

use super::*;
use crate::compared_broker::ComparedBroker;

const G: &str = "classic";
const RANGE: Option<(&str, &str)> = Some(("consumer", "range"));

pub fn cases() -> Vec<RequestCase> {
    let parts = [refused(), assigned(), stable(), offsets(), rebalancing(), empty(), statics()];
    parts.into_iter().flatten().collect()
}

/// Returns the identity of the first member that joined the classic group [`G`], with the number `generation`, for use
/// in requests.
fn a(subject: &ComparedBroker, generation: i32) -> GroupMember {
    who(G, &subject.member(G, 0), generation)
}

fn b(subject: &ComparedBroker, generation: i32) -> GroupMember {
    who(G, &subject.member(G, 1), generation)
}

fn nobody(group: &'static str) -> GroupMember {
    who(group, &text(""), -1)
}

fn stranger(group: &'static str, generation: i32) -> GroupMember {
    who(group, &text("who"), generation)
}

fn refused() -> Vec<RequestCase> {
    let short = || match nobody(G).join("consumer", &["range"]) {
        RequestKind::JoinGroup(request) => RequestKind::JoinGroup(request.with_session_timeout_ms(1)),
        other => other,
    };
    vec![
        case("(find the coordinator)", 4..=4, |_, subject| subject.await_coordinator()),
        case("join without a protocol", 0..=9, |_, _| nobody(G).join("consumer", &[])),
        case("join a group without a name", 0..=9, |_, _| nobody("").join("consumer", &["range"])),
        case("join with a session of 1 ms", 0..=9, move |_, _| short()),
        case("join with an id that nobody gave", 0..=9, |_, _| stranger("missing", -1).join("consumer", &["range"])),
        case("join with a static id that nobody gave", 5..=9, |_, _| {
            stranger("missing", -1).named("i").join("consumer", &["range"])
        }),
        case("join nothing at all", 0..=9, |_, _| RequestKind::JoinGroup(JoinGroupRequest::default())),
    ]
}

fn assigned() -> Vec<RequestCase> {
    vec![
        case("join", 9..=9, |_, _| nobody(G).join("consumer", &["range", "sticky"])),
        case("join with the id", 9..=9, |_, s| a(s, -1).join("consumer", &["range", "sticky"])),
        case("heartbeat before it is assigned", 0..=4, |_, s| a(s, 1).heartbeat()),
        case("commit before it is assigned", 2..=9, |_, s| a(s, 1).commit(TOPIC, &[(0, 5)])),
        case("describe before it is assigned", 0..=6, |v, _| describe(v, &[G])),
        case("join again before it is assigned", 0..=9, |_, s| a(s, -1).join("consumer", &["range", "sticky"])),
        case("sync in another generation", 0..=5, |_, s| a(s, 7).sync(RANGE, None)),
        case("sync another protocol", 5..=5, |_, s| a(s, 1).sync(Some(("consumer", "sticky")), None)),
        case("sync no protocol", 5..=5, |_, s| a(s, 1).sync(None, None)),
        case("sync", 5..=5, |_, s| a(s, 1).sync(RANGE, Some(s.member(G, 0)))),
        case("sync again", 0..=5, |_, s| a(s, 1).sync(RANGE, None)),
    ]
}

fn stable() -> Vec<RequestCase> {
    vec![
        case("heartbeat", 0..=4, |_, s| a(s, 1).heartbeat()),
        case("heartbeat in another generation", 0..=4, |_, s| a(s, 9).heartbeat()),
        case("heartbeat of a stranger", 0..=4, |_, _| stranger(G, 1).heartbeat()),
        case("heartbeat with an instance that nobody has", 3..=4, |_, s| a(s, 1).named("i").heartbeat()),
        case("heartbeat in a group that is missing", 0..=4, |_, _| stranger("missing", 1).heartbeat()),
        case("heartbeat in a group without a name", 0..=4, |_, _| stranger("", 1).heartbeat()),
        case("join with another type", 9..=9, |_, _| nobody(G).join("connect", &["range"])),
        case("join with another protocol", 9..=9, |_, _| nobody(G).join("consumer", &["mine"])),
        case("describe", 0..=6, |v, _| describe(v, &[G, "missing", ""])),
        case("delete groups that have members or are missing", 0..=2, |_, _| delete(&[G, "missing", ""])),
        case("delete offsets that are read", 0..=0, |_, _| forget(G)),
        case("delete offsets of a group that is missing", 0..=0, |_, _| forget("missing")),
    ]
}

fn offsets() -> Vec<RequestCase> {
    let long = "x".repeat(4097);
    vec![
        case("commit in another generation", 2..=9, |_, s| a(s, 9).commit(TOPIC, &[(0, 5)])),
        case("commit of nobody to a group with members", 2..=9, |_, _| nobody(G).commit(TOPIC, &[(0, 5)])),
        case("commit without a generation", 2..=9, |_, s| a(s, -1).commit(TOPIC, &[(0, 5)])),
        case("commit of a stranger to a group that is missing", 2..=9, |_, _| {
            stranger("missing", 3).commit(TOPIC, &[(0, 5)])
        }),
        case("commit with an instance that nobody has", 7..=9, |_, s| a(s, 1).named("i").commit(TOPIC, &[(0, 5)])),
        case("commit to a topic that is missing", 2..=9, |_, s| a(s, 1).commit("missing", &[(0, 5)])),
        case("commit to a partition that is missing", 2..=9, |_, s| a(s, 1).commit(TOPIC, &[(9, 5)])),
        case("commit to partitions that are missing beside one that is there", 2..=9, |_, s| {
            a(s, 1).commit(TOPIC, &[(-1, 1), (0, 5), (9, 7)])
        }),
        case("commit with long metadata", 2..=9, move |_, s| a(s, 1).commit_with(TOPIC, &[(0, 5)], &long)),
        case("commit", 2..=9, |_, s| a(s, 1).commit_with(TOPIC, &[(0, 5), (1, 6)], "some")),
        case("commit a negative offset", 2..=9, |_, s| a(s, 1).commit(TOPIC, &[(1, -1)])),
        case("commit to a group without a name", 2..=9, |_, _| nobody("").commit(TOPIC, &[(0, 5)])),
        case("fetch", 1..=7, |_, _| fetch_one(G, Some(TOPIC))),
        case("fetch all", 2..=7, |_, _| fetch_one(G, None)),
        case("fetch of a topic that is missing", 1..=7, |_, _| fetch_one(G, Some("missing"))),
        case("fetch of a group that is missing", 1..=7, |_, _| fetch_one("missing", Some(TOPIC))),
        case("fetch", 8..=9, |_, _| nobody(G).fetch(Some(TOPIC))),
        case("fetch all", 8..=9, |_, _| nobody(G).fetch(None)),
        case("fetch as a member", 9..=9, |_, s| a(s, 1).fetch(Some(TOPIC))),
        case("fetch as a stranger", 9..=9, |_, _| stranger(G, 7).fetch(Some(TOPIC))),
        case("fetch of a group that is missing", 8..=9, |_, _| nobody("missing").fetch(Some(TOPIC))),
    ]
}

fn rebalancing() -> Vec<RequestCase> {
    vec![
        case("another joins", 9..=9, |_, _| nobody(G).join("consumer", &["range"])),
        case("heartbeat while another was only given an id", 4..=4, |_, s| a(s, 1).heartbeat()),
        sent("another joins with its id", 9, |_, s| b(s, -1).join("consumer", &["range"])),
        case("heartbeat while others join", 0..=4, |_, s| {
            s.await_state(G, "PreparingRebalance");
            a(s, 1).heartbeat()
        }),
        case("heartbeat of who joins", 4..=4, |_, s| b(s, 1).heartbeat()),
        case("sync while others join", 0..=5, |_, s| a(s, 1).sync(RANGE, None)),
        case("commit while others join", 2..=9, |_, s| a(s, 1).commit(TOPIC, &[(0, 5)])),
        case("describe while others join", 0..=6, |v, _| describe(v, &[G])),
        case("the leader joins again", 9..=9, |_, s| a(s, -1).join("consumer", &["range"])),
        answered("another has joined"),
        sent("another waits for its assignment", 5, |_, s| b(s, 2).sync(RANGE, None)),
        case("the leader leaves", 5..=5, |_, s| a(s, 2).leave()),
        answered("another gets no assignment"),
        case("another joins again", 9..=9, |_, s| b(s, -1).join("consumer", &["range"])),
        case("leave twice, and as a stranger", 5..=5, |_, s| {
            leave(G, &[(s.member(G, 1), None), (s.member(G, 1), None), (text("who"), None)])
        }),
        case("leave as a stranger", 0..=2, |_, _| leave_alone(G)),
        case("leave a group that is missing", 0..=2, |_, _| leave_alone("missing")),
        case("leave a group that is missing", 3..=5, |_, _| stranger("missing", 1).leave()),
    ]
}

/// Returns a request to remove the unknown member `who` from the group `of` (LeaveGroup). The request is valid up to
/// version 2.
fn leave_alone(of: &str) -> RequestKind {
    RequestKind::LeaveGroup(LeaveGroupRequest::default().with_group_id(group(of)).with_member_id(text("who")))
}

fn empty() -> Vec<RequestCase> {
    vec![
        case("describe without members", 0..=6, |v, _| describe(v, &[G])),
        case("heartbeat without members", 4..=4, |_, s| b(s, 4).heartbeat()),
        case("sync without members", 5..=5, |_, s| b(s, 4).sync(RANGE, None)),
        case("join with an old id", 9..=9, |_, s| b(s, -1).join("consumer", &["range"])),
        case("commit of an old member", 9..=9, |_, s| b(s, 4).commit(TOPIC, &[(0, 5)])),
        case("commit of nobody", 2..=9, |_, _| nobody(G).commit(TOPIC, &[(0, 5)])),
        case("delete offsets that nobody reads", 0..=0, |_, _| forget(G)),
    ]
}

fn statics() -> Vec<RequestCase> {
    const S: &str = "static";
    let old = |s: &ComparedBroker| who(S, &s.member(S, 0), 1);
    vec![
        case("join as a static member", 9..=9, |_, _| nobody(S).named("i").join("consumer", &["range"])),
        case("sync of a static member", 5..=5, move |_, s| old(s).named("i").sync(RANGE, Some(s.member(S, 0)))),
        case("a static member comes back", 5..=9, |_, _| nobody(S).named("i").join("consumer", &["range"])),
        case("heartbeat of who was replaced", 3..=4, move |_, s| old(s).named("i").heartbeat()),
        case("heartbeat of who was replaced, without its name", 0..=4, move |_, s| old(s).heartbeat()),
        case("commit of who was replaced", 7..=9, move |_, s| old(s).named("i").commit(TOPIC, &[(0, 5)])),
        case("join of who was replaced", 5..=9, move |_, s| old(s).named("i").join("consumer", &["range"])),
        case("leave with another's name", 3..=5, |_, _| stranger(S, 1).named("i").leave()),
        case("leave by a name that nobody has", 3..=5, |_, _| nobody(S).named("k").leave()),
        case("leave by name", 5..=5, |_, _| nobody(S).named("i").leave()),
    ]
}
