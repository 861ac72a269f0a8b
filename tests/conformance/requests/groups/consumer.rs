//! Requests to a consumer group with a static member (KIP-848), and requests of the classic protocol to the same group.
//! Ottla's responses are compared with Kafka's.

use kafka_protocol::messages::{ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest};

use super::*;

const K: &str = "consumer";

pub fn cases() -> Vec<RequestCase> {
    [refused(), member(), classic_requests(), leaving()].into_iter().flatten().collect()
}

type Heartbeat = ConsumerGroupHeartbeatRequest;

fn heartbeat_from(member: &str, epoch: i32) -> Heartbeat {
    Heartbeat::default().with_group_id(group(K)).with_member_id(text(member)).with_member_epoch(epoch)
}

fn named(member: &str, epoch: i32) -> Heartbeat {
    heartbeat_from(member, epoch).with_instance_id(Some(text("i")))
}

/// Adds the fields to a heartbeat that a member must send when it joins a consumer group: its rebalance timeout, its
/// subscription to [`TOPIC`], and that it owns no partitions.
fn joining(heartbeat: Heartbeat) -> Heartbeat {
    heartbeat
        .with_rebalance_timeout_ms(10_000)
        .with_subscribed_topic_names(Some(vec![topic(TOPIC)]))
        .with_topic_partitions(Some(Vec::new()))
}

fn heartbeat_case(name: &str, heartbeat: Heartbeat) -> RequestCase {
    case(name, 1..=1, move |_, _| RequestKind::ConsumerGroupHeartbeat(heartbeat.clone()))
}

fn refused() -> Vec<RequestCase> {
    vec![
        heartbeat_case("go on in a group that is missing", heartbeat_from("m1", 3)),
        heartbeat_case("leave a group that is missing", heartbeat_from("m1", -1)),
        heartbeat_case("join without a timeout", joining(heartbeat_from("m1", 0)).with_rebalance_timeout_ms(-1)),
        heartbeat_case("join without partitions", joining(heartbeat_from("m1", 0)).with_topic_partitions(None)),
        heartbeat_case(
            "join without a subscription",
            joining(heartbeat_from("m1", 0)).with_subscribed_topic_names(None),
        ),
        heartbeat_case(
            "join as if it had been there",
            heartbeat_from("m1", 0).with_subscribed_topic_names(Some(vec![topic(TOPIC)])),
        ),
        heartbeat_case("join without an id", joining(heartbeat_from("", 0))),
        heartbeat_case(
            "join with an unknown assignor",
            joining(heartbeat_from("m1", 0)).with_server_assignor(Some(text("zz"))),
        ),
        heartbeat_case(
            "join with half an expression",
            joining(heartbeat_from("m1", 0)).with_subscribed_topic_regex(Some(text("a("))),
        ),
        heartbeat_case("epoch -3", heartbeat_from("m1", -3)),
        heartbeat_case("leave for a while without a name", heartbeat_from("m1", -2)),
    ]
}

fn member() -> Vec<RequestCase> {
    vec![
        heartbeat_case("join", joining(named("m1", 0))),
        heartbeat_case("go on", named("m1", 2)),
        heartbeat_case("go on in an epoch to come", named("m1", 99)),
        heartbeat_case("go on as a stranger", heartbeat_from("m9", 2)),
        heartbeat_case("go on by a name that nobody has", heartbeat_from("m1", 2).with_instance_id(Some(text("z")))),
        heartbeat_case("join by a name that is taken", joining(named("m2", 0))),
        heartbeat_case("join again", joining(named("m1", 0))),
        case("describe", 0..=1, |_, _| describe_consumer(&[K, "missing", "classic"])),
    ]
}

fn describe_consumer(groups: &[&str]) -> RequestKind {
    let request = ConsumerGroupDescribeRequest::default()
        .with_group_ids(groups.iter().map(|name| group(name)).collect())
        .with_include_authorized_operations(true);
    RequestKind::ConsumerGroupDescribe(request)
}

fn classic_requests() -> Vec<RequestCase> {
    let m1 = |epoch| who(K, &text("m1"), epoch);
    let nobody = || who(K, &text(""), -1);
    vec![
        case("Heartbeat", 0..=4, move |_, _| m1(2).heartbeat()),
        case("SyncGroup", 0..=5, move |_, _| m1(2).sync(Some(("consumer", "range")), None)),
        case("JoinGroup of another type", 4..=9, move |_, _| nobody().join("connect", &["range"])),
        case("JoinGroup of another type by a member", 4..=9, move |_, _| m1(2).join("connect", &["range"])),
        case("JoinGroup", 9..=9, move |_, _| nobody().join("consumer", &["range"])),
        case("commit", 2..=9, move |_, _| m1(2).commit(TOPIC, &[(0, 5)])),
        case("commit in an older epoch", 9..=9, move |_, _| m1(0).commit(TOPIC, &[(0, 5)])),
        case("commit in an epoch to come", 9..=9, move |_, _| m1(77).commit(TOPIC, &[(0, 5)])),
        case("commit to a partition that is missing", 9..=9, move |_, _| m1(2).commit(TOPIC, &[(9, 5)])),
        case("commit of nobody", 9..=9, move |_, _| nobody().commit(TOPIC, &[(0, 5)])),
        case("fetch in another epoch", 9..=9, move |_, _| m1(55).fetch(Some(TOPIC))),
        case("fetch as a stranger", 9..=9, |_, _| who(K, &text("m7"), 2).fetch(Some(TOPIC))),
        case("DescribeGroups", 0..=6, |v, _| describe(v, &[K])),
        case("delete with members", 0..=2, |_, _| delete(&[K])),
        case("delete offsets that are read", 0..=0, |_, _| forget(K)),
        case("a connector joins a group of its own", 3..=3, |_, _| {
            who("workers", &text(""), -1).join("connect", &["v1"])
        }),
        heartbeat_case("a consumer joins connectors", joining(heartbeat_from("m1", 0)).with_group_id(group("workers"))),
    ]
}

fn leaving() -> Vec<RequestCase> {
    vec![
        heartbeat_case("leave for a while", named("m1", -2)),
        case("describe who is away", 0..=1, |_, _| describe_consumer(&[K])),
        heartbeat_case("take the place of who is away", joining(named("m3", 0))),
        heartbeat_case("go on after another took the place", named("m1", 2)),
        heartbeat_case("leave after another took the place", named("m1", -1)),
        case("LeaveGroup by name", 5..=5, |_, _| who(K, &text(""), -1).named("i").leave()),
        case("describe without members", 0..=1, |_, _| describe_consumer(&[K])),
        case("commit of nobody without members", 2..=9, |_, _| who(K, &text(""), -1).commit(TOPIC, &[(0, 5)])),
    ]
}
