//! Tests of the client library's group members in both protocols: shared topics, handover, fencing, slow callers, and
//! random changes of membership.

mod churn;
mod scenarios;

use client::{Assignor, GroupProtocol};
use harness::{Broker, unique};

use super::block_on;

const BOTH: [GroupProtocol; 2] = [GroupProtocol::Classic, GroupProtocol::Consumer];

/// Starts a broker whose groups rebalance without delay. If `OTTLA_TEST_BOOTSTRAP` is set, returns that broker as it
/// is.
fn broker() -> Broker {
    broker_of(6000)
}

/// Starts a broker like [`broker`], where members of consumer groups have a session timeout of `session_ms`
/// milliseconds.
fn broker_of(session_ms: u32) -> Broker {
    let session = format!("group.consumer.session.timeout.ms={session_ms}");
    let settings = [
        "group.initial.rebalance.delay.ms=0",
        "group.consumer.min.heartbeat.interval.ms=100",
        "group.consumer.heartbeat.interval.ms=100",
        "group.consumer.min.session.timeout.ms=1000",
        &session,
        "group.consumer.assignment.interval.ms=0",
    ];
    let options: Vec<&str> = settings.iter().flat_map(|&setting| ["--set", setting]).collect();
    Broker::start_with(&options)
}

#[test(long)]
fn members_share_a_topic_and_a_new_member_continues_at_their_offsets() {
    let broker = broker();
    for assignor in [Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky] {
        let (name, protocol) = (unique(assignor.name()), GroupProtocol::Classic);
        block_on(scenarios::members_share_and_a_new_member_continues(broker.bootstrap(), &name, protocol, assignor));
    }
    let (name, protocol) = (unique("consumer"), GroupProtocol::Consumer);
    block_on(scenarios::members_share_and_a_new_member_continues(broker.bootstrap(), &name, protocol, Assignor::Range));
}

#[test]
fn partitions_that_a_member_keeps_are_not_revoked() {
    let broker = broker();
    for protocol in BOTH {
        block_on(scenarios::kept_partitions_are_not_revoked(broker.bootstrap(), &unique("stays"), protocol));
    }
}

#[test]
fn a_static_member_gets_its_partitions_back_and_a_duplicate_is_fenced() {
    let broker = broker();
    for protocol in BOTH {
        block_on(scenarios::a_static_member_comes_back(broker.bootstrap(), &unique("static"), protocol));
    }
}

#[test]
fn a_static_member_that_unsubscribes_keeps_its_partitions() {
    let broker = broker();
    block_on(scenarios::a_static_member_that_unsubscribes_keeps_its_partitions(broker.bootstrap(), &unique("place")));
}

#[test]
fn a_caller_that_polls_too_rarely_loses_its_partitions() {
    let broker = broker();
    for protocol in BOTH {
        block_on(scenarios::a_caller_that_polls_too_rarely_loses_its_partitions(
            broker.bootstrap(),
            &unique("slow"),
            protocol,
        ));
    }
}

#[test]
fn a_member_that_unsubscribes_leaves_after_giving_up_its_partitions() {
    let broker = broker_of(1000);
    block_on(scenarios::a_member_that_unsubscribes_leaves_after_giving_up_its_partitions(
        &broker,
        &unique("unsubscribed"),
    ));
}

#[test]
fn offsets_are_committed_explicitly() {
    let broker = broker();
    for protocol in BOTH {
        block_on(scenarios::offsets_are_committed_explicitly(broker.bootstrap(), &unique("hand"), protocol));
    }
}

#[test]
fn an_earlier_leader_resets_no_position() {
    block_on(scenarios::an_earlier_leader_resets_no_position(broker().bootstrap(), &unique("earlier")));
}

#[test]
fn the_admin_client_manages_groups() {
    let broker = broker();
    for protocol in BOTH {
        block_on(scenarios::groups_are_managed(broker.bootstrap(), &unique("admin"), protocol));
    }
}

#[test]
fn a_pattern_selects_the_matching_topics() {
    let broker = broker();
    block_on(scenarios::a_pattern_selects_the_matching_topics(broker.bootstrap(), &unique("pattern")));
}

#[test(long)]
fn random_membership_changes_never_give_a_partition_two_owners() {
    let broker = broker();
    let kinds: [(GroupProtocol, &[Assignor]); 3] = [
        (GroupProtocol::Classic, &[Assignor::Range]),
        (GroupProtocol::Classic, &[Assignor::CooperativeSticky]),
        (GroupProtocol::Consumer, &[Assignor::Range]),
    ];
    for (seed, (protocol, assignors)) in (1..).zip(kinds) {
        let handovers = block_on(churn::run(broker.bootstrap(), &unique("storm"), seed, protocol, assignors));
        assert!(handovers > 6, "expected more than 6 handovers of partitions, got {handovers}");
    }
}
