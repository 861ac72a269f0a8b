//! Tests that clients can set valid configs at run time, and get Kafka's errors for the others.

use metadata::Image;
use record::BrokerId;

use super::*;

/// Returns the rules of a broker that has other bounds for groups than the default ones.
fn rules() -> DynamicConfigValidator {
    let mut config = Config::default();
    for (key, value) in [
        ("group.consumer.min.session.timeout.ms", "40000"),
        ("group.consumer.max.session.timeout.ms", "50000"),
        ("group.consumer.min.heartbeat.interval.ms", "1"),
        ("group.consumer.max.assignment.interval.ms", "0"),
        ("group.share.min.session.timeout.ms", "1"),
        ("group.share.max.delivery.count.limit", "20"),
    ] {
        config.originals.insert(key.to_owned(), value.to_owned());
    }
    DynamicConfigValidator {
        bounds: GroupBounds::new(&config),
        log_dirs: Vec::new(),
        defaults_at_start: config.topic_defaults.clone(),
        defaults_of_cluster: config.topic_defaults.clone(),
        topic_defaults: config.topic_defaults,
    }
}

/// Checks one config as if a client had set it at run time. An error is a text with the name of Kafka's error code and
/// the message for the client.
fn verdict(resource: &ConfigResource, key: &str, value: &str) -> Result<(), String> {
    rules().check(resource, &BTreeMap::from([(key, value)])).map_err(|refusal| match refusal {
        ConfigRefusal::InvalidRequest(text) => format!("INVALID_REQUEST {text}"),
        ConfigRefusal::InvalidConfig(text) => format!("INVALID_CONFIG {text}"),
        other => format!("{other:?}"),
    })
}

#[test]
fn a_topic_accepts_valid_values_of_its_own_keys() {
    let topic = ConfigResource::Topic("t".into());
    assert_eq!(verdict(&topic, "segment.bytes", "2000000"), Ok(()));
    assert_eq!(
        verdict(&topic, "log.segment.bytes", "2000000"),
        Err("INVALID_CONFIG Unknown topic config name: log.segment.bytes".into())
    );
    assert!(
        verdict(&topic, "segment.bytes", "many")
            .unwrap_err()
            .starts_with("INVALID_CONFIG Invalid value many for configuration")
    );
}

#[test]
fn a_broker_accepts_defaults_of_topics_and_unknown_keys() {
    for resource in [ConfigResource::DefaultBroker, ConfigResource::Broker(BrokerId(1))] {
        assert_eq!(verdict(&resource, "log.segment.bytes", "2000000"), Ok(()));
        assert_eq!(verdict(&resource, "no.such.key", "1"), Ok(()), "Kafka stores it too");
    }
}

#[test]
fn the_number_of_a_brokers_configs_is_limited() {
    let names: Vec<String> = (0..=BROKER_KEYS_MAX).map(|number| format!("no.such.key.{number}")).collect();
    let all: BTreeMap<&str, &str> = names.iter().map(|name| (&**name, "1")).collect();
    assert!(matches!(rules().check(&ConfigResource::DefaultBroker, &all), Err(ConfigRefusal::PolicyViolation(_))));
    let fewer = all.into_iter().skip(1).collect();
    assert_eq!(rules().check(&ConfigResource::DefaultBroker, &fewer), Ok(()));
}

#[test]
fn the_number_and_length_of_client_patterns_are_limited() {
    let metrics = ConfigResource::ClientMetrics("m".into());
    let long = format!("client_id={}", "x".repeat(1100));
    let many = ["client_id=x"; 7].join(",");
    for value in [long, many] {
        assert!(verdict(&metrics, "match", &value).unwrap_err().contains("at most 6 patterns and 1024 bytes"));
    }
}

/// Wrong configs of brokers get the error codes and texts of Apache Kafka 4.3.1, except where Ottla lacks the feature.
#[test]
fn wrong_configs_of_brokers_have_kafkas_errors() {
    let (one, all) = (ConfigResource::Broker(BrokerId(1)), ConfigResource::DefaultBroker);
    let invalid = |value: &str, key: &str, why: &str| {
        Err(format!("INVALID_REQUEST Invalid value {value} for configuration {key}: {why}"))
    };
    let fixed = |key: &str| Err(format!("INVALID_REQUEST Cannot update these configs dynamically: [{key}]"));
    let words = "String must be one of: uncompressed, zstd, lz4, snappy, gzip, producer";
    for resource in [&one, &all] {
        let verdict = |key, value| verdict(resource, key, value);
        assert_eq!(verdict("num.io.threads", "9"), Ok(()));
        assert_eq!(verdict("num.io.threads", "x"), invalid("x", "num.io.threads", "Not a number of type INT"));
        assert_eq!(verdict("num.io.threads", "0"), invalid("0", "num.io.threads", "Value must be at least 1"));
        assert_eq!(
            verdict("log.segment.bytes", "3"),
            invalid("3", "log.segment.bytes", "Value must be at least 1048576")
        );
        assert_eq!(verdict("compression.type", "bogus"), invalid("bogus", "compression.type", words));
        assert_eq!(verdict("leader.replication.throttled.rate", "1000"), Ok(()));
        assert_eq!(verdict("producer.id.expiration.ms", "5000"), Ok(()));
        assert_eq!(verdict("node.id", "7"), fixed("node.id"));
        assert_eq!(verdict("log.retention.hours", "7"), fixed("log.retention.hours"));
        assert!(verdict("log.retention.ms", "0").is_err());
        assert!(verdict("ssl.keystore.location", "/x").unwrap_err().contains("only per-listener"));
        assert!(verdict("listener.name.ssl.ssl.allow.dn.changes", "true").unwrap_err().contains("at startup"));
        assert!(verdict("listener.name.ssl.ssl.keystore.colour", "x").unwrap_err().contains("not supported yet"));
        assert!(verdict("listener.name.ssl.max.connections.per.ip", "5").unwrap_err().contains("not supported yet"));
        assert!(verdict("num.network.threads", "4").unwrap_err().contains("can only be changed at startup"));
        assert_eq!(verdict("max.connection.creation.rate", "5"), Ok(()));
        assert_eq!(verdict("max.connections.per.ip.overrides", "10.0.0.1:5"), Ok(()));
        for closes_all in ["max.connections", "max.connection.creation.rate", "max.connections.per.ip"] {
            assert!(verdict(closes_all, "0").unwrap_err().contains("would let nobody connect"));
            assert_eq!(verdict(closes_all, "1"), Ok(()));
        }
    }
    let of_listener = "listener.name.ssl.max.connections";
    assert_eq!(verdict(&one, of_listener, "5"), Ok(()));
    assert!(
        verdict(&all, of_listener, "5")
            .unwrap_err()
            .ends_with("broker id must be specified: [listener.name.ssl.max.connections]")
    );
    let of_one = Err("INVALID_REQUEST Cannot update these configs at default cluster level, \
                      broker id must be specified: [cordoned.log.dirs]"
        .to_owned());
    assert_eq!(verdict(&all, "cordoned.log.dirs", ""), of_one);
    // The broker checks the store itself: the controller may run on another machine.
    let store = "listener.name.ssl.ssl.keystore.location";
    assert!(
        verdict(&all, store, "/x")
            .unwrap_err()
            .ends_with("broker id must be specified: [listener.name.ssl.ssl.keystore.location]")
    );
    assert_eq!(verdict(&one, store, "/x"), Ok(()));
    assert_eq!(verdict(&one, "cordoned.log.dirs", ""), Ok(()));
    assert_eq!(verdict(&one, "cordoned.log.dirs", "*"), Ok(()));
    assert!(verdict(&one, "cordoned.log.dirs", "/x").unwrap_err().starts_with("INVALID_REQUEST Invalid entry"));
}

#[test]
fn wrong_configs_of_groups_and_subscriptions_have_kafkas_errors() {
    let (group, metrics) = (ConfigResource::Group("g".into()), ConfigResource::ClientMetrics("m".into()));
    for (resource, key, value, refusal) in [
        (&group, "consumer.session.timeout.ms", "46000", ""),
        (
            &group,
            "consumer.session.timeout.ms",
            "1",
            "INVALID_CONFIG consumer.session.timeout.ms must be greater than or equal to \
             group.consumer.min.session.timeout.ms",
        ),
        (
            &group,
            "consumer.session.timeout.ms",
            "50001",
            "INVALID_CONFIG consumer.session.timeout.ms must be less than or equal to \
             group.consumer.max.session.timeout.ms",
        ),
        (&group, "consumer.heartbeat.interval.ms", "2", ""),
        (
            &group,
            "consumer.assignment.interval.ms",
            "1",
            "INVALID_CONFIG consumer.assignment.interval.ms must be less than or equal to \
             group.consumer.max.assignment.interval.ms",
        ),
        (
            &group,
            "streams.num.standby.replicas",
            "3",
            "INVALID_CONFIG streams.num.standby.replicas must be less than or equal to \
             group.streams.max.standby.replicas",
        ),
        (&group, "share.auto.offset.reset", "by_duration:PT1H", ""),
        (
            &group,
            "share.isolation.level",
            "bogus",
            "INVALID_CONFIG Invalid value bogus for configuration share.isolation.level: \
             String must be one of: read_committed, read_uncommitted",
        ),
        (&group, "foo", "1", "INVALID_CONFIG Unknown group config name: foo"),
        (&metrics, "metrics", "a.b,c", ""),
        (&metrics, "interval.ms", "100", ""),
        (
            &metrics,
            "interval.ms",
            "50",
            "INVALID_REQUEST Invalid value 50 for interval.ms, interval must be between 100 and 3600000 (1 hour)",
        ),
        (
            &metrics,
            "interval.ms",
            "x",
            "INVALID_CONFIG Invalid value x for configuration interval.ms: Not a number of type INT",
        ),
        (&metrics, "match", "client_id=a.*,client_software_name=x", ""),
        (&metrics, "match", "bogus=1", "INVALID_CONFIG Illegal client matching pattern: bogus=1"),
        (&metrics, "match", "client_id=(", "INVALID_CONFIG Illegal client matching pattern: client_id=("),
        (&metrics, "foo", "1", "INVALID_REQUEST Unknown client metrics configuration: foo"),
    ] {
        let verdict = verdict(resource, key, value).err().unwrap_or_default();
        assert_eq!(verdict, refusal, "{key}={value}");
    }
}

#[test]
fn lists_have_the_default_to_which_clients_append() {
    let topic = ConfigResource::Topic("t".into());
    assert_eq!(rules().list_default(&topic, "cleanup.policy"), Some("delete"));
    assert_eq!(rules().list_default(&ConfigResource::DefaultBroker, "log.cleanup.policy"), Some("delete"));
    assert_eq!(rules().list_default(&topic, "segment.bytes"), None);
    assert_eq!(rules().list_default(&ConfigResource::ClientMetrics("m".into()), "metrics"), None, "as Kafka has it");
    assert_eq!(rules().list_default(&topic, "no.such.key"), None);
}

#[test]
fn configs_of_protection_are_stored_unless_a_listener_would_ignore_them() {
    let file = Some(("f".to_owned(), "listeners=SSL://:1,PLAINTEXT://:2".to_owned()));
    let config =
        Config::load(&crate::StartupConfigSources { file, ..crate::StartupConfigSources::default() }).unwrap().config;
    let broker = ConfigResource::Broker(config.node_id);
    for (name, value, is_stored) in [
        ("sasl.enabled.mechanisms", "", true),
        ("sasl.kerberos.min.time.before.relogin", "58000", true),
        ("listener.name.plaintext.ssl.client.auth", "required", true),
        ("listener.name.plaintext.ssl.keystore.location", "/k", true),
        ("listener.name.ssl.ssl.keystore.location", "/k", true),
        ("listener.name.sls.ssl.keystore.location", "/k", false),
        ("listener.name.sls.ssl.client.auth", "required", false),
        ("listener.name.ssl.ssl.client.auth", "required", false),
        ("ssl.client.auth", "required", false),
    ] {
        assert_eq!(verdict(&broker, name, value), Ok(()), "{name}");
        assert_eq!(check_protection(&config, name, value).is_ok(), is_stored, "{name}");
    }
    let stored = |name| {
        let record = metadata::records::ConfigRecord::new(&broker, name, Some("required".into()));
        let image = Image::restore(record::Uuid::ZERO, metadata::LogEnd::START, &[record.into()]).unwrap();
        ignored_protection(&config, &image).len()
    };
    assert_eq!((stored("ssl.client.auth"), stored("listener.name.plaintext.ssl.client.auth")), (1, 0));
}

#[test]
fn share_and_streams_groups_stay_within_the_brokers_bounds() {
    let group = ConfigResource::Group("g".into());
    for (key, accepted, refused, reason) in [
        ("share.delivery.count.limit", "20", "21", "less than or equal to group.share.max.delivery.count.limit"),
        ("share.record.lock.duration.ms", "15000", "14999", "equal to group.share.min.record.lock.duration.ms"),
        ("share.session.timeout.ms", "5001", "5000", "must be greater than share.heartbeat.interval.ms"),
        ("streams.task.offset.interval.ms", "15000", "14999", "equal to group.streams.min.task.offset.interval.ms"),
        ("streams.num.warmup.replicas", "20", "21", "less than or equal to group.streams.max.warmup.replicas"),
        ("errors.deadletterqueue.topic.name", "dlq.a", "__consumer_offsets", "begin with __ are internal"),
        ("ottla.share.retry.backoff.ms", "0", "-1", "Value must be at least 0"),
    ] {
        assert_eq!(verdict(&group, key, accepted), Ok(()), "{key}");
        let refusal = verdict(&group, key, refused).unwrap_err();
        assert!(refusal.starts_with("INVALID_CONFIG") && refusal.ends_with(reason), "{refusal}");
    }
}
