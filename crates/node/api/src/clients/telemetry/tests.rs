use super::*;

const CLIENT: Uuid = Uuid([7; 16]);

fn at(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn push() -> PushTelemetryFields {
    PushTelemetryFields {
        subscription_id: ClientMetricsSubscription::none().id(CLIENT),
        terminating: false,
        compression_type: 4,
        len: 10,
    }
}

#[test]
fn a_client_may_subscribe_and_push_once_an_interval() {
    let (telemetry, none) = (ClientTelemetryRegistry::default(), ClientMetricsSubscription::none());
    assert_eq!(telemetry.subscribe(CLIENT, &none, at(0)), Ok(()));
    assert_eq!(telemetry.subscribe(CLIENT, &none, at(299)), Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    assert_eq!(telemetry.subscribe(Uuid([8; 16]), &none, at(299)), Ok(()), "another client");
    assert_eq!(telemetry.push(CLIENT, push(), &none, at(10)), Ok(()), "the client chooses the time of the first push");
    assert_eq!(telemetry.push(CLIENT, push(), &none, at(309)), Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    assert_eq!(telemetry.push(CLIENT, push(), &none, at(310)), Ok(()));
    assert_eq!(telemetry.subscribe(CLIENT, &none, at(609)), Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    assert_eq!(telemetry.subscribe(CLIENT, &none, at(610)), Ok(()));
    assert_eq!(telemetry.pushed_bytes.load(Ordering::Relaxed), 20);
}

#[test]
fn a_push_against_the_subscription_is_rejected_and_the_client_may_subscribe_again() {
    let none = ClientMetricsSubscription::none();
    for (wrong, error, may_subscribe) in [
        (PushTelemetryFields { subscription_id: 1, ..push() }, ErrorCode::UNKNOWN_SUBSCRIPTION_ID, true),
        (PushTelemetryFields { compression_type: 5, ..push() }, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE, true),
        (PushTelemetryFields { compression_type: -1, ..push() }, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE, true),
        (PushTelemetryFields { len: MAX_BYTES + 1, ..push() }, ErrorCode::TELEMETRY_TOO_LARGE, false),
    ] {
        let telemetry = ClientTelemetryRegistry::default();
        assert_eq!(telemetry.subscribe(CLIENT, &none, at(0)), Ok(()));
        assert_eq!(telemetry.push(CLIENT, wrong, &none, at(1)), Err(error));
        assert_eq!(telemetry.subscribe(CLIENT, &none, at(2)).is_ok(), may_subscribe, "after {error}");
        assert_eq!(telemetry.pushed_bytes.load(Ordering::Relaxed), 0);
    }
}

#[test]
fn a_terminating_client_may_push_early_but_only_once() {
    let (telemetry, none) = (ClientTelemetryRegistry::default(), ClientMetricsSubscription::none());
    assert_eq!(telemetry.push(CLIENT, push(), &none, at(0)), Ok(()));
    let last = PushTelemetryFields { terminating: true, ..push() };
    assert_eq!(telemetry.push(CLIENT, last, &none, at(1)), Ok(()));
    assert_eq!(telemetry.push(CLIENT, last, &none, at(1000)), Err(ErrorCode::INVALID_REQUEST));
}

#[test]
fn the_longest_inactive_clients_are_removed_when_there_are_too_many() {
    let (telemetry, none) = (ClientTelemetryRegistry::default(), ClientMetricsSubscription::none());
    for number in 0..INSTANCES_MAX as u128 + 10 {
        let client = Uuid(number.to_be_bytes());
        assert_eq!(telemetry.subscribe(client, &none, Duration::from_millis(number as u64)), Ok(()));
    }
    let instances = telemetry.instances.lock();
    assert_eq!(instances.len(), INSTANCES_MAX - REMOVED_AT_ONCE + 10);
    assert!(!instances.contains_key(&Uuid(0u128.to_be_bytes())), "the longest inactive client is removed");
    assert!(instances.contains_key(&Uuid((REMOVED_AT_ONCE as u128).to_be_bytes())), "the next one is kept");
}

#[test]
fn the_subscription_id_depends_on_the_metrics_and_the_client() {
    let none = ClientMetricsSubscription::none();
    let some = ClientMetricsSubscription { metrics: vec!["org.apache.kafka.".to_owned()], ..none.clone() };
    assert_eq!(none.id(CLIENT), ClientMetricsSubscription::none().id(CLIENT));
    assert_ne!(none.id(CLIENT), some.id(CLIENT));
    assert_ne!(none.id(CLIENT), none.id(Uuid([8; 16])));
}

#[test]
fn subscriptions_are_compiled_once_for_each_change() {
    let telemetry = ClientTelemetryRegistry::default();
    let (before, after) = (Arc::new(ConfigsByResourceName::default()), Arc::new(ConfigsByResourceName::default()));
    let first = telemetry.subscriptions(&before);
    assert!(Arc::ptr_eq(&first, &telemetry.subscriptions(&before)));
    assert!(!Arc::ptr_eq(&first, &telemetry.subscriptions(&after)), "other configs");
}
