//! Tests that topics get the settings in their own configs, and that wrong or unsupported values are refused.

use record::CompressionSetting;

use super::*;

#[test]
fn wrong_and_unsupported_values_of_topics_are_refused() {
    let defaults = TopicConfig::default();
    assert!(defaults.with([("cleanup.policy", Some("delete")), ("min.insync.replicas", Some("2"))]).is_ok());
    for (key, value, hint) in [
        ("local.retention.ms", Some("-3"), "Value must be at least -2"),
        ("preallocate", Some("yes"), "Expected value to be either true or false"),
        ("compression.type", Some("foo"), "String must be one of: uncompressed, zstd, lz4, snappy, gzip, producer"),
        ("compression.gzip.level", Some("0"), "Value must be between 1 and 9 or equal to -1"),
        ("min.cleanable.dirty.ratio", Some("2"), "Value must be no more than 1"),
        ("cleanup.policy", Some("delete,foo"), "Invalid value foo for configuration cleanup.policy"),
        ("retention.ms", Some("-2"), "Value must be at least -1"),
        ("flush.messages", Some("0"), "Value must be at least 1"),
        ("leader.replication.throttled.replicas", Some("1:1,x"), "Invalid value [1:1, x] for"),
        ("no.such", Some("1"), "Unknown topic config name: no.such"),
        ("segment.bytes", Some("x"), "Invalid value x for configuration segment.bytes"),
        ("segment.bytes", None, "Null value not supported"),
    ] {
        let message = defaults.with([(key, value)]).unwrap_err().to_string();
        assert!(message.contains(hint), "{key}: {message}");
    }
}

#[test]
fn without_a_cleanup_policy_no_records_are_deleted() {
    let defaults = TopicConfig::default();
    let kept = defaults.with([("cleanup.policy", Some("")), ("retention.bytes", Some("1000"))]).unwrap().log_config();
    assert_eq!((kept.retention_ms, kept.retention_bytes), (-1, -1));
    assert_eq!(defaults.log_config().retention_ms, 604_800_000);
}

#[test]
fn retention_applies_with_the_policy_delete_only() {
    for (policy, compacts, deletes) in [
        ("compact", true, false),
        ("compact,delete", true, true),
        (" delete , compact ", true, true),
        ("delete", false, true),
        ("", false, false),
        ("compact,burn", false, false),
    ] {
        let stored = [("cleanup.policy", policy), ("retention.ms", "1"), ("retention.bytes", "2")];
        let (config, _) = TopicConfig::default().with_stored(stored);
        let log = config.log_config();
        let expected = if deletes { (1, 2) } else { (-1, -1) };
        assert_eq!(
            (config.cleanup.compacts, (log.retention_ms, log.retention_bytes)),
            (compacts, expected),
            "{policy:?}"
        );
    }
}

#[test]
fn compression_and_timestamp_type_are_read_from_the_topics_configs() {
    let defaults = TopicConfig::default();
    let with = |pairs: &[(&'static str, &'static str)]| {
        defaults.with(pairs.iter().map(|(key, value)| (*key, Some(*value)))).map_err(|error| error.to_string())
    };
    let encoding = |pairs: &[(&'static str, &'static str)]| with(pairs).unwrap().encoding();
    assert_eq!((encoding(&[]), encoding(&[("compression.type", "producer")])), (None, None));
    assert_eq!(encoding(&[("compression.type", "uncompressed")]), Some(CompressionSetting::of(Compression::None)));
    let levels = [("compression.gzip.level", "9"), ("compression.zstd.level", "-7"), ("compression.lz4.level", "17")];
    let leveled = |name| encoding(&[&[("compression.type", name)], &levels[..]].concat());
    for (name, compression, level) in [
        ("gzip", Compression::Gzip, Some(9)),
        ("snappy", Compression::Snappy, None),
        ("lz4", Compression::Lz4, None),
        ("zstd", Compression::Zstd, Some(-7)),
    ] {
        assert_eq!(leveled(name), Some(CompressionSetting { compression, level }));
    }
    let append_time = with(&[("message.timestamp.type", "LogAppendTime")]).unwrap();
    assert_eq!(append_time.timestamp_type, TimestampType::LogAppendTime);
    for wrong in [
        ("compression.type", "none"),
        ("compression.type", "GZIP"),
        ("compression.gzip.level", "0"),
        ("compression.gzip.level", "10"),
        ("compression.lz4.level", "18"),
        ("compression.zstd.level", "23"),
        ("compression.zstd.level", "-131073"),
        ("message.timestamp.type", "createtime"),
        ("min.insync.replicas", "0"),
    ] {
        assert!(with(&[wrong]).is_err(), "{wrong:?}");
    }
}
