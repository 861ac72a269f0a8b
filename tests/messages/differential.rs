//! Compares `wire` with `kafka-protocol`, the oracle: both must decode valid and damaged bytes to the same messages.

use harness::message_types::{MESSAGE_TYPES, MessageType, Value};
use proptest::prelude::*;
use testkit::Random;
use wire::{ApiKey, DecodeError, DecodeErrorKind, ErrorCode};

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn the_same_bytes_are_the_same_value(seed: u64) {
        MESSAGE_TYPES.iter().for_each(|subject| subject.each(seed, |version, value, _| {
            let ours = (subject.decode)(&value.bytes, version).unwrap();
            assert_eq!(ours.bytes, value.bytes, "{} v{version}: {}", subject.name, value.text);
            if is_own(subject) {
                return;
            }
            let theirs = (subject.oracle)(&value.bytes, version).unwrap();
            assert_eq!(ours, theirs, "{} v{version}", subject.name);
        }));
    }

    #[test]
    fn damaged_bytes_have_the_same_result(seed: u64) {
        MESSAGE_TYPES.iter().for_each(|subject| subject.each(seed, |version, value, random| {
            for _ in 0..if is_own(subject) { 0 } else { 8 } {
                let bytes = damage(&value.bytes, random);
                judge(subject, &bytes, version);
            }
        }));
    }
}

#[test]
fn the_oracle_has_all_versions() {
    for subject in MESSAGE_TYPES.iter().filter(|subject| !is_own(subject)) {
        assert!(subject.oracle_max >= subject.versions.max, "{}", subject.name);
    }
}

#[test]
fn the_table_of_keys_covers_the_messages() {
    for subject in MESSAGE_TYPES {
        let known = subject.key.versions().unwrap();
        assert!(known.min == subject.versions.min && known.max >= subject.versions.max, "{}", subject.name);
        for version in known.min..=known.max {
            assert_eq!(subject.key.is_flexible(version), version >= subject.flexible, "{} v{version}", subject.name);
        }
    }
}

#[test]
fn error_codes_have_kafkas_names_and_are_retriable_where_kafkas_are() {
    for code in (-1..=136).filter(|code| *code != 0) {
        let theirs = kafka_protocol::ResponseError::try_from_code(code).unwrap();
        let ours = ErrorCode(code);
        assert_eq!(ours.name().replace('_', "").to_lowercase(), format!("{theirs:?}").to_lowercase());
        // Kafka's exception for this code is retriable. The oracle still has the old value.
        let retriable = theirs.is_retriable() || ours == ErrorCode::CONCURRENT_TRANSACTIONS;
        assert_eq!(ours.is_retriable(), retriable, "{ours}");
    }
    assert!(
        kafka_protocol::ResponseError::try_from_code(137).is_some_and(|error| format!("{error:?}").contains("Unknown"))
    );
}

/// Returns whether the message belongs to an API that only Ottla has.
fn is_own(subject: &MessageType) -> bool {
    subject.key.0 > ApiKey::OWN_FROM
}

/// Returns valid bytes with one byte replaced, inserted or removed, or with the end cut off.
fn damage(bytes: &[u8], random: &mut Random) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    let at = random.index(bytes.len() + 1);
    let any = random.next_u64() as u8;
    let byte = [0, 1, 2, 0x7f, 0x80, 0xff, any][random.index(7)];
    match random.below(5) {
        0 if at < bytes.len() => drop(bytes.remove(at)),
        1 => bytes.truncate(at),
        2 => bytes.insert(at, byte),
        _ if at < bytes.len() => bytes[at] = byte,
        _ => bytes.push(byte),
    }
    bytes
}

fn judge(subject: &MessageType, bytes: &[u8], version: i16) {
    let ours = (subject.decode)(bytes, version);
    let oracle = || (subject.oracle)(bytes, version);
    let context = || format!("{} v{version}: {ours:?} of {bytes:?}", subject.name);
    match (&ours, ours.as_ref().err().and_then(stricter)) {
        (_, Some(OracleExpectation::NotCompared)) => {}
        (Ok(Value { text, .. }), _) => match oracle() {
            Ok(theirs) => assert_eq!(*text, theirs.text, "{}", context()),
            Err(error) => assert!(is_accepted_by_kafka(&error), "{error}: {}", context()),
        },
        (Err(_), Some(OracleExpectation::Accepted)) => {
            let refused = oracle().err().filter(|error| !is_accepted_by_kafka(error));
            assert!(refused.is_none(), "{refused:?}: {}", context());
        }
        (Err(_), None) => assert!(oracle().is_err(), "{}", context()),
    }
}

/// Returns whether Apache Kafka and `wire` accept the bytes that `kafka-protocol` rejected with `error`: a
/// length below -1, which stands for null, or text that is not UTF-8.
fn is_accepted_by_kafka(error: &str) -> bool {
    error.contains("length is negative") || error.contains("utf-8")
}

/// The result that is expected from the `kafka-protocol` crate for bytes that `wire` rejects.
enum OracleExpectation {
    /// The oracle accepts the bytes as a message.
    Accepted,
    /// The test doesn't call the oracle, because it would continue after the error and allocate whatever a count
    /// claims, or abort.
    NotCompared,
}

fn stricter(error: &DecodeError) -> Option<OracleExpectation> {
    match error.reason {
        DecodeErrorKind::TrailingBytes if error.field.is_empty() => Some(OracleExpectation::Accepted),
        DecodeErrorKind::FalseCount => Some(OracleExpectation::NotCompared),
        // The oracle reads the first five bytes and drops the bits above 32.
        DecodeErrorKind::LongVarint => Some(OracleExpectation::NotCompared),
        // The oracle has no limit for compact strings.
        DecodeErrorKind::LongString => Some(OracleExpectation::NotCompared),
        // The oracle allows null in all versions if a field is nullable in some.
        DecodeErrorKind::Null if NULL_IN_OTHER_VERSIONS.contains(&error.field) => Some(OracleExpectation::NotCompared),
        // The oracle reads every marker except 1 as null.
        DecodeErrorKind::InvalidMarker => Some(OracleExpectation::NotCompared),
        // The oracle ignores the size of known tagged fields.
        DecodeErrorKind::TagTruncated => Some(OracleExpectation::NotCompared),
        _ if in_tagged_field(error) => Some(OracleExpectation::NotCompared),
        _ => None,
    }
}

const NULL_IN_OTHER_VERSIONS: [&str; 7] = [
    "DeletableTopicResult.name",
    "JoinGroupResponse.protocol_name",
    "MetadataRequest.topics",
    "MetadataRequestTopic.name",
    "MetadataResponseTopic.name",
    "OffsetFetchRequest.topics",
    "PartitionData.records",
];

fn in_tagged_field(error: &DecodeError) -> bool {
    let fields = [
        "ApiVersionsResponse.supported_features",
        "ApiVersionsResponse.finalized_features",
        "ApiVersionsResponse.finalized_features_epoch",
        "ApiVersionsResponse.zk_migration_ready",
        "BrokerHeartbeatRequest.cordoned_log_dirs",
        "BrokerHeartbeatRequest.offline_log_dirs",
        "CreatableTopicResult.topic_config_error_code",
        "FetchPartition.replica_directory_id",
        "FetchPartition.high_watermark",
        "FetchRequest.cluster_id",
        "FetchRequest.replica_state",
        "FetchResponse.node_endpoints",
        "FetchSnapshotRequest.cluster_id",
        "FetchSnapshotResponse.node_endpoints",
        "PartitionData.diverging_epoch",
        "PartitionData.current_leader",
        "PartitionData.snapshot_id",
        "PartitionProduceResponse.current_leader",
        "PartitionSnapshot.current_leader",
        "PartitionSnapshot.replica_directory_id",
        "ProduceResponse.node_endpoints",
        "UpdateRaftVoterResponse.current_leader",
    ];
    let structs = [
        "CurrentLeader",
        "EpochEndOffset",
        "FinalizedFeatureKey",
        "LeaderIdAndEpoch",
        "NodeEndpoint",
        "ReplicaState",
        "SnapshotId",
        "SupportedFeatureKey",
    ];
    let of_struct = error.field.split_once('.').is_some_and(|(name, _)| structs.contains(&name));
    of_struct || fields.contains(&error.field)
}
