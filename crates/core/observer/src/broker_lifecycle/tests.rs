use metadata::records::RegisterBrokerRecord;
use metadata::{Batch, Record};
use proptest::collection::vec;
use proptest::prelude::*;
use record::LeaderEpoch;

use super::*;
use crate::error_codes::{INCONSISTENT_CLUSTER_ID, INVALID_REGISTRATION, NOT_CONTROLLER, UNSUPPORTED_VERSION};

const NODE: BrokerId = BrokerId(3);
const INCARNATION: Uuid = Uuid([9; 16]);

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn lifecycle() -> BrokerLifecycleStateMachine {
    BrokerLifecycleStateMachine::new(NODE, INCARNATION, -1, BrokerLifecycleTimeouts::default(), ms(0))
}

/// Returns the metadata after the registration of this node with `epoch`.
fn registered(epoch: i64) -> Image {
    let record = RegisterBrokerRecord {
        broker_id: NODE,
        is_migrating_zk_broker: false,
        incarnation_id: INCARNATION,
        broker_epoch: epoch,
        end_points: Vec::new(),
        features: Vec::new(),
        rack: None,
        fenced: true,
        in_controlled_shutdown: false,
        log_dirs: Vec::new(),
        ..Default::default()
    };
    let image = Image::new(Uuid::ZERO);
    let batch =
        Batch { base_offset: Offset(0), epoch: LeaderEpoch(1), timestamp_ms: 0, records: vec![Record::from(record)] };
    image.after(&batch).unwrap().unwrap()
}

fn heartbeat(action: BrokerLifecycleAction) -> Heartbeat {
    match action {
        BrokerLifecycleAction::Heartbeat(heartbeat) => heartbeat,
        other => panic!("not a heartbeat: {other:?}"),
    }
}

fn accepted(epoch: i64, is_fenced: bool) -> BrokerLifecycleResponse {
    BrokerLifecycleResponse::Heartbeat { epoch, error_code: NONE, is_fenced, should_shut_down: false }
}

/// Returns a lifecycle that is registered with epoch 5 and unfenced at 0 ms.
fn unfenced() -> BrokerLifecycleStateMachine {
    let mut lifecycle = lifecycle();
    lifecycle.next(ms(0));
    lifecycle.received(BrokerLifecycleResponse::Registration { error_code: NONE, epoch: 5 }, ms(0));
    lifecycle.applied(&registered(5));
    lifecycle.logs_opened();
    assert!(!heartbeat(lifecycle.next(ms(0))).want_fence);
    lifecycle.received(accepted(5, false), ms(0));
    lifecycle
}

#[test]
fn a_broker_is_unfenced_when_it_has_its_registration_and_its_logs() {
    let mut lifecycle = lifecycle();
    assert_eq!(
        lifecycle.next(ms(0)),
        BrokerLifecycleAction::Register(Registration { incarnation: INCARNATION, previous_epoch: -1 })
    );
    lifecycle.received(BrokerLifecycleResponse::Registration { error_code: NONE, epoch: 5 }, ms(3));
    assert_eq!(lifecycle.epoch(), Some(5));
    assert!(heartbeat(lifecycle.next(ms(3))).want_fence);
    lifecycle.received(accepted(5, true), ms(4));
    assert_eq!(lifecycle.next(ms(4)), BrokerLifecycleAction::Wait(ms(2_004)));
    lifecycle.logs_opened();
    assert_eq!(lifecycle.next(ms(4)), BrokerLifecycleAction::Wait(ms(2_004)), "the metadata are missing");
    lifecycle.applied(&registered(4));
    assert!(!lifecycle.registration_applied(), "this is the registration of an earlier process");
    lifecycle.applied(&registered(5));
    assert!(lifecycle.registration_applied());
    let expected = Heartbeat {
        epoch: 5,
        metadata_offset: Offset(0),
        want_fence: false,
        want_shut_down: false,
        offline_log_dirs: Vec::new(),
        cordoned_log_dirs: None,
    };
    assert_eq!(heartbeat(lifecycle.next(ms(5))), expected, "without waiting for the interval");
    assert!(lifecycle.fenced_from() <= ms(5));
    lifecycle.received(accepted(5, false), ms(6));
    assert!(lifecycle.fenced_from() > ms(6));
    assert_eq!(lifecycle.next(ms(6)), BrokerLifecycleAction::Wait(ms(2_006)));
}

#[test]
fn a_broker_without_heartbeats_counts_itself_as_fenced() {
    let mut lifecycle = unfenced();
    lifecycle.next(ms(2_000));
    lifecycle.received(BrokerLifecycleResponse::Nothing, ms(2_100));
    assert!(lifecycle.fenced_from() > ms(8_999));
    assert!(lifecycle.fenced_from() <= ms(9_000));
    assert!(!heartbeat(lifecycle.next(ms(9_100))).want_fence, "the next heartbeat ends it");
    lifecycle.received(accepted(5, false), ms(9_100));
    assert!(lifecycle.fenced_from() > ms(9_100));
}

#[test]
fn failures_are_repeated_with_growing_pauses() {
    let mut lifecycle = unfenced();
    let (mut now, mut pauses) = (ms(2_000), Vec::new());
    for _ in 0..6 {
        heartbeat(lifecycle.next(now));
        lifecycle.received(
            BrokerLifecycleResponse::Heartbeat {
                epoch: 5,
                error_code: NOT_CONTROLLER,
                is_fenced: true,
                should_shut_down: false,
            },
            now,
        );
        let BrokerLifecycleAction::Wait(next) = lifecycle.next(now) else { panic!("the broker doesn't wait") };
        pauses.push((next - now).as_millis());
        now = next;
    }
    assert_eq!(pauses, [50, 100, 200, 400, 500, 500]);
}

#[test]
fn a_stale_epoch_leads_to_a_new_registration() {
    let mut lifecycle = unfenced();
    lifecycle.next(ms(2_000));
    let stale = BrokerLifecycleResponse::Heartbeat {
        epoch: 5,
        error_code: STALE_BROKER_EPOCH,
        is_fenced: true,
        should_shut_down: false,
    };
    lifecycle.received(stale, ms(2_000));
    assert_eq!((lifecycle.epoch(), lifecycle.registration_applied()), (None, false));
    assert_eq!(
        lifecycle.next(ms(2_050)),
        BrokerLifecycleAction::Register(Registration { incarnation: INCARNATION, previous_epoch: 5 })
    );
    lifecycle.received(BrokerLifecycleResponse::Registration { error_code: NONE, epoch: 9 }, ms(2_060));
    assert!(heartbeat(lifecycle.next(ms(2_060))).want_fence, "the metadata have only the old registration");
    lifecycle.received(accepted(5, false), ms(2_061));
    assert!(lifecycle.fenced_from() <= ms(2_061), "this is the response to an old heartbeat");
}

#[test]
fn a_refused_registration_ends_the_process_with_a_reason() {
    for (error_code, refusal) in [
        (INCONSISTENT_CLUSTER_ID, RegistrationError::OtherCluster),
        (UNSUPPORTED_VERSION, RegistrationError::Feature),
        (INVALID_REGISTRATION, RegistrationError::Directories),
    ] {
        let mut lifecycle = lifecycle();
        lifecycle.next(ms(0));
        lifecycle.received(BrokerLifecycleResponse::Registration { error_code, epoch: -1 }, ms(0));
        assert_eq!(lifecycle.next(ms(0)), BrokerLifecycleAction::End(BrokerLifecycleOutcome::Refused(refusal)));
    }
}

#[test]
fn a_node_waits_for_a_controller_for_any_time() {
    let refused = |error_code| BrokerLifecycleResponse::Registration { error_code, epoch: -1 };
    let mut lifecycle = lifecycle();
    let answers = [refused(DUPLICATE_BROKER_REGISTRATION), BrokerLifecycleResponse::Nothing, refused(NOT_CONTROLLER)];
    for (now, answer) in (0..).map(|turn| ms(turn * 25_000)).zip(answers.repeat(10)) {
        assert!(matches!(lifecycle.next(now), BrokerLifecycleAction::Register(_)), "at {now:?}");
        lifecycle.received(answer, now);
    }
}

#[test]
fn a_registration_is_tried_for_a_minute() {
    for (answer, refusal) in [
        (BrokerLifecycleResponse::Nothing, RegistrationError::NoController),
        (
            BrokerLifecycleResponse::Registration { error_code: DUPLICATE_BROKER_REGISTRATION, epoch: -1 },
            RegistrationError::IdInUse(NODE),
        ),
        (
            BrokerLifecycleResponse::Registration { error_code: NOT_CONTROLLER, epoch: -1 },
            RegistrationError::Error(NOT_CONTROLLER),
        ),
    ] {
        let timing = BrokerLifecycleTimeouts { awaits_controller: !answer.lacks_controller(), ..Default::default() };
        let (mut lifecycle, mut now) = (BrokerLifecycleStateMachine::new(NODE, INCARNATION, -1, timing, ms(0)), ms(0));
        let end = loop {
            match lifecycle.next(now) {
                BrokerLifecycleAction::Register(_) => lifecycle.received(answer, now),
                BrokerLifecycleAction::Wait(until) => now = until,
                BrokerLifecycleAction::Heartbeat(_) => panic!("the broker isn't registered"),
                BrokerLifecycleAction::End(end) => break end,
            }
        };
        assert_eq!(end, BrokerLifecycleOutcome::Refused(refusal));
        assert!((ms(60_000)..ms(60_500)).contains(&now), "{now:?}");
    }
}

#[test]
fn a_broker_stops_when_the_controller_permits_it() {
    let mut lifecycle = unfenced();
    lifecycle.stop(ms(100));
    assert!(heartbeat(lifecycle.next(ms(100))).want_shut_down);
    lifecycle.received(accepted(5, false), ms(100));
    assert_eq!(lifecycle.next(ms(100)), BrokerLifecycleAction::Wait(ms(200)));
    assert!(heartbeat(lifecycle.next(ms(200))).want_shut_down);
    lifecycle.received(
        BrokerLifecycleResponse::Heartbeat { epoch: 5, error_code: NONE, is_fenced: true, should_shut_down: true },
        ms(201),
    );
    assert_eq!(
        lifecycle.next(ms(201)),
        BrokerLifecycleAction::End(BrokerLifecycleOutcome::Stopped { is_permitted: true })
    );
}

#[test]
fn a_broker_stops_without_permission_if_no_controller_responds() {
    let mut lifecycle = unfenced();
    lifecycle.stop(ms(1_000));
    lifecycle.next(ms(1_000));
    lifecycle.received(BrokerLifecycleResponse::Nothing, ms(1_000));
    lifecycle.next(ms(5_499));
    assert_eq!(
        lifecycle.next(ms(5_500)),
        BrokerLifecycleAction::End(BrokerLifecycleOutcome::Stopped { is_permitted: false })
    );
}

#[test]
fn a_controller_that_never_permits_the_stop_can_t_prevent_it() {
    let (mut lifecycle, mut now) = (unfenced(), ms(0));
    lifecycle.stop(now);
    while lifecycle.next(now) != BrokerLifecycleAction::End(BrokerLifecycleOutcome::Stopped { is_permitted: false }) {
        lifecycle.received(accepted(5, false), now);
        now += ms(100);
    }
    assert_eq!(now, ms(300_000));
}

#[test]
fn a_failed_or_cordoned_directory_is_reported_at_once() {
    let mut lifecycle = unfenced();
    let directory = Uuid([4; 16]);
    lifecycle.directory_failed(directory);
    lifecycle.directory_failed(directory);
    assert_eq!(heartbeat(lifecycle.next(ms(1))).offline_log_dirs, [directory]);
    lifecycle.received(accepted(5, false), ms(1));
    assert_eq!(lifecycle.next(ms(1)), BrokerLifecycleAction::Wait(ms(2_001)));
    lifecycle.directories_cordoned(vec![directory]);
    assert_eq!(heartbeat(lifecycle.next(ms(2))).cordoned_log_dirs, Some(vec![directory]));
    lifecycle.received(accepted(5, false), ms(2));
    assert_eq!(lifecycle.next(ms(2)), BrokerLifecycleAction::Wait(ms(2_002)));
}

fn answers() -> impl Strategy<Value = Vec<(BrokerLifecycleResponse, u64)>> {
    let epoch = 4..7_i64;
    let error = prop_oneof![4 => Just(NONE), 1 => Just(NOT_CONTROLLER), 1 => Just(STALE_BROKER_EPOCH), 1 => Just(DUPLICATE_BROKER_REGISTRATION)];
    let answer = prop_oneof![
        1 => Just(BrokerLifecycleResponse::Nothing),
        2 => (error.clone(), epoch.clone()).prop_map(|(error_code, epoch)| BrokerLifecycleResponse::Registration { error_code, epoch }),
        4 => (epoch, error, any::<bool>(), any::<bool>()).prop_map(|(epoch, error_code, is_fenced, should_shut_down)| {
            BrokerLifecycleResponse::Heartbeat { epoch, error_code, is_fenced, should_shut_down }
        }),
    ];
    vec((answer, 0..5_000_u64), 1..60)
}

proptest! {
    #[test]
    fn a_broker_never_asks_to_serve_without_its_registration_whatever_the_answers(answers in answers(), applied in 4..7_i64) {
        let (mut lifecycle, mut now) = (lifecycle(), ms(0));
        lifecycle.logs_opened();
        lifecycle.applied(&registered(applied));
        for (answer, pause) in answers {
            if let BrokerLifecycleAction::Heartbeat(heartbeat) = lifecycle.next(now) {
                prop_assert_eq!(Some(heartbeat.epoch), lifecycle.epoch());
                prop_assert_eq!(heartbeat.want_fence, heartbeat.epoch != applied);
            }
            lifecycle.received(answer, now);
            now += ms(pause);
        }
        // Whatever came before: a controller that accepts everything makes the broker serve.
        for _ in 0..50 {
            match lifecycle.next(now) {
                BrokerLifecycleAction::Register(_) => lifecycle.received(BrokerLifecycleResponse::Registration { error_code: NONE, epoch: applied }, now),
                BrokerLifecycleAction::Heartbeat(sent) => lifecycle.received(accepted(sent.epoch, sent.want_fence), now),
                BrokerLifecycleAction::Wait(until) => now = until,
                BrokerLifecycleAction::End(end) => {
                    prop_assert!(matches!(end, BrokerLifecycleOutcome::Refused(_)), "{end:?}");
                    return Ok(());
                }
            }
            if lifecycle.epoch().is_some_and(|epoch| epoch != applied) {
                lifecycle.applied(&registered(lifecycle.epoch().unwrap()));
            }
        }
        prop_assert!(lifecycle.fenced_from() > now);
    }
}
