//! Tests that a manifest survives its file, and that damaged or edited ones are refused.

use std::path::Path;

use client::{Operation, Pattern, Permission, ResourceType, ScramHash};
use record::{BatchBuilder, Compression, STAMP_LEN, Uuid};

use super::*;
use crate::error::BackupError;

/// Returns batches of one record at each of `offsets`, whose timestamps are 1,000 times their offsets.
pub fn batches_at(offsets: &[i64]) -> Vec<u8> {
    let batch = |offset: &i64| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(Timestamp(offset * 1_000), Some(b"key"), Some(b"value"), &[]);
        let mut bytes = builder.build();
        let header = BatchHeader::decode(bytes.first_chunk().unwrap());
        bytes[..STAMP_LEN].copy_from_slice(&record::stamp(&header, Offset(*offset), LeaderEpoch(0)));
        bytes
    };
    offsets.iter().flat_map(batch).collect()
}

/// Returns the manifest of `run` with the topic `orders`, whose only partition has `files`.
pub fn manifest_with(run: u32, files: Vec<DataFile>) -> Manifest {
    let end = files.last().map_or(Offset(0), |file| file.end);
    let topic = TopicCopy {
        name: "orders".into(),
        id: Uuid([7; 16]),
        state: CopyState::Current,
        first_run: 1,
        time: Timestamp(run.into()),
        replication_factor: 3,
        is_growing: Some(false),
        configs: [("retention.ms".to_owned(), "10000".to_owned())].into(),
        defaults: [("cleanup.policy".to_owned(), "delete".to_owned())].into(),
        partitions: vec![PartitionCopy { end, files, ..PartitionCopy::default() }],
        offsets: Vec::new(),
        held: None,
        was_uncompacted: Some(true),
        is_superseded: false,
        mirror: None,
    };
    Manifest { cluster_id: "cluster".into(), run, time: topic.time, topics: vec![topic], ..Manifest::default() }
}

fn full_manifest() -> Manifest {
    let files = [&[0, 1][..], &[5]].map(|offsets| DataFile::describe(1, &batches_at(offsets)).unwrap());
    let mut manifest = manifest_with(1, files.to_vec());
    let (group, metadata) = ("readers".to_owned(), "\"é\n".to_owned());
    let offset = GroupOffset { group, is_share: false, partition: PartitionIndex(0), offset: Offset(1), metadata };
    manifest.topics[0].offsets.push(offset.clone());
    manifest.topics[0].held = Some(HeldOffsets { time: None, starts: vec![Offset(0)], latest: vec![offset] });
    manifest.topics[0].mirror = Some(MirrorCheckpoint { time: Some(Timestamp(1)), is_fresh: true });
    manifest.failures.push(FailedTopic { name: "audit".into(), reason: "audit-0 has no leader".into() });
    let owner = QuotaOwner { properties: vec![("client-id".into(), None), ("user".into(), Some("alice".into()))] };
    let (salt, stored_key, server_key) = (vec![1; 16], vec![2; 32], vec![3; 32]);
    let user = "alice".to_owned();
    manifest.cluster = ClusterState {
        settings: vec![Setting { group: None, key: "log.retention.ms".into(), value: "-1".into() }],
        quotas: vec![Quota { owner, key: "request_percentage".into(), value: 0.1 + 0.2 }],
        users: vec![ScramCredential { user, hash: ScramHash::Sha256, iterations: 4096, salt, stored_key, server_key }],
        acls: vec![Acl {
            resource_type: ResourceType::TransactionalId,
            pattern: Pattern::Prefixed,
            resource_name: "pay".into(),
            principal: "User:alice".into(),
            host: "*".into(),
            operation: Operation::Write,
            permission: Permission::Deny,
        }],
    };
    manifest
}

fn decode(bytes: &[u8]) -> Result<Manifest, BackupError> {
    Manifest::decode(bytes, Path::new("manifest.json"))
}

#[test]
fn a_manifest_is_read_as_it_was_written_and_any_changed_byte_is_noticed() {
    let (manifest, bytes) = (full_manifest(), full_manifest().encode());
    assert_eq!(decode(&bytes).unwrap(), manifest);
    for position in 0..bytes.len() - 1 {
        let mut changed = bytes.clone();
        changed[position] ^= 1;
        assert!(decode(&changed).is_err(), "byte {position}");
    }
    assert!(matches!(decode(br#"{"format":3}"#), Err(BackupError::UnknownFormat(3))));
}

/// A renamed field would be read as missing from existing backups, and get its default without an error.
#[test]
fn fields_that_may_be_missing_keep_their_stored_names() {
    let file = String::from_utf8(full_manifest().encode()).unwrap();
    let names = "read_by failures left_out has_limited_rights schema_topic is_cut_pending earlier_runs held starts \
                 latest was_uncompacted is_superseded high_watermark missed_end markers_from has_late_commit markers \
                 given_up mirror names_all_hidden hidden_topics hidden_groups";
    names.split(' ').for_each(|name| assert!(file.contains(&format!("\"{name}\":")), "{name}"));
}

#[test]
fn impossible_numbers_are_refused_even_with_a_right_checksum() {
    let edits: [fn(&mut TopicCopy); 8] = [
        |topic| topic.partitions.clear(),
        |topic| topic.replication_factor = 0,
        |topic| topic.offsets[0].partition = PartitionIndex(1),
        |topic| topic.partitions[0].start = Offset(-1),
        |topic| topic.partitions[0].end = Offset(i64::MAX),
        |topic| topic.partitions[0].files.reverse(),
        |topic| topic.partitions[0].files[0].bytes = u32::MAX,
        |topic| topic.partitions[0].files[0].run = 2,
    ];
    for (number, edit) in edits.into_iter().enumerate() {
        let mut manifest = full_manifest();
        edit(&mut manifest.topics[0]);
        assert!(matches!(decode(&manifest.encode()), Err(BackupError::Damaged { .. })), "edit {number}");
    }
}

#[test]
fn a_topic_id_cannot_be_a_path() {
    let mut file: serde_json::Value = serde_json::from_slice(&full_manifest().encode()).unwrap();
    file["backup"]["topics"][0]["id"] = "../../../../../../etc/".into();
    file["crc32c"] = record::crc32c(file["backup"].to_string().as_bytes()).into();
    let error = decode(format!("{file:#}").as_bytes()).unwrap_err().to_string();
    assert_eq!(error, "manifest.json is damaged: the field `topics.id` is missing or invalid");
}

#[test]
fn only_whole_batches_in_order_are_a_data_file() {
    let bytes = batches_at(&[3, 4, 9]);
    let file = DataFile::describe(1, &bytes).unwrap();
    assert_eq!((file.start, file.end, file.records, file.max_timestamp), (Offset(3), Offset(10), 3, Timestamp(9_000)));
    for bytes in [&[][..], &bytes[..bytes.len() - 1], &batches_at(&[4, 3]), &batches_at(&[4, 4])] {
        assert_eq!(DataFile::describe(1, bytes), None);
    }
}
