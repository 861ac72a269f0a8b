//! Tests with a store that is away, and with lost or damaged objects and segments.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::{Command, Stdio};

use super::*;
use crate::storage::scrubber::removed_files::clean_up;

/// Flips a bit in the middle of a file.
fn damage(path: &Path) {
    let (bytes, file) = (fs::read(path).unwrap(), File::options().write(true).open(path).unwrap());
    file.write_all_at(&[bytes[bytes.len() / 2] ^ 4], bytes.len() as u64 / 2).unwrap();
}

/// KAFKA-15351: OFFSET_OUT_OF_RANGE, or a higher log start offset, would reset the groups.
#[test]
fn a_broker_that_starts_without_its_store_keeps_its_offsets_and_takes_records() {
    let (store, mut broker) = in_both_tiers();
    assert!(broker.stop().success());
    store.unmount();
    broker.start_again();
    assert_eq!(fetch_error(&broker, 0), "KafkaStorageError");
    succeed(&broker, "topic alter t --set local.retention.ms=1");
    write(&broker, "t", 9..10);
    crash(&mut broker);
    write(&broker, "t", 10..12);
    let mut connection = Connection::open(&broker);
    assert_eq!(connection.earliest_offset("t", 0), Ok(0));
    assert_eq!(connection.listed("t", 0, time_of(1)), Err("KafkaStorageError".to_owned()));
    assert_eq!(fetch_error(&broker, 5), "KafkaStorageError");
    await_report(&broker, 1, "marker");
    assert_reads(&broker, "t --from 6", 6..12);

    store.mount();
    await_status(&broker, "t", "earliest_local", 12);
    assert_reads(&broker, "t", 0..12);
}

#[test(long)]
fn a_missing_or_damaged_object_is_named_until_it_is_restored() {
    let (store, mut broker) = in_both_tiers();
    for (suffix, fault) in [(".log", "missing"), (".log", "damaged"), (".meta", "missing"), (".meta", "damaged")] {
        broker.kill();
        let object = store.objects(suffix).remove(0);
        let bytes = fs::read(&object).unwrap();
        match fault {
            "missing" => fs::remove_file(&object).unwrap(),
            _ => damage(&object),
        }
        broker.start_again();
        assert_eq!(fetch_error(&broker, 1), "CorruptMessage", "{suffix} is {fault}");
        await_report(&broker, 1, &format!("{} is {fault}", object.display()));
        assert_reads(&broker, "t --from 3", 3..9);

        fs::write(&object, bytes).unwrap();
        await_report(&broker, 0, "");
        testkit::wait_until("the object is read again", || fetch_error(&broker, 1) == "None");
        assert_reads(&broker, "t", 0..9);
    }
}

#[test(long)]
fn a_lost_object_fails_backups_until_its_records_are_deleted() {
    let (store, broker) = in_both_tiers();
    fs::remove_file(&store.objects(".log")[0]).unwrap();
    let backup = format!("backup {}/backup", broker.home().display());
    let (code, said) = ended(&broker, &words(&backup));
    assert!(code == Some(1) && said.contains("`ottla cluster` reports"), "{said}");
    await_report(&broker, 1, "is missing");
    succeed(&broker, "topic delete-records t -p 0 --before 3");
    await_report(&broker, 0, "");
    succeed(&broker, &backup);
}

#[test(long)]
fn a_lost_or_old_manifest_is_written_again() {
    let (store, mut broker) = in_both_tiers();
    let manifest = store.objects("/manifest").remove(0);
    let old = fs::read(&manifest).unwrap();
    fs::remove_file(&manifest).unwrap();
    move_to_store(&broker, "t");
    assert_reads(&broker, "t", 0..9);

    broker.kill();
    fs::write(&manifest, &old).unwrap();
    broker.start_again();
    testkit::wait_until("a new manifest", || fs::read(&manifest).unwrap() != old);
    assert_reads(&broker, "t", 0..9);

    // Without the replica's copy, only the other objects are left as a source.
    broker.kill();
    fs::remove_file(&manifest).and_then(|()| fs::remove_file(broker.partition_dir("t", 0).join("remote-log"))).unwrap();
    broker.start_again();
    assert_ne!(fetch_error(&broker, 0), "OffsetOutOfRange");
    assert_reads(&broker, "t", 0..9);
    await_report(&broker, 0, "");
    assert!(manifest.exists());
}

/// Creates `t` with the segment `0..3` in both tiers, and one more record on the disk.
fn upload_and_keep(broker: &Broker) {
    succeed(broker, "topic create t -c remote.storage.enable=true -c segment.bytes=1048576");
    for number in 0..4 {
        let batch = batch::encode(Identity::NONE, &[Record::of("0".repeat(300_000) + &number.to_string())]);
        Connection::open(broker).produce("t", 0, batch).unwrap();
    }
    await_status(broker, "t", "uploaded_end", 3);
}

#[test(long)]
fn a_segment_and_its_object_repair_each_other() {
    let store = DirectoryStore::new();
    let broker = store.broker(&["ottla.scrub.interval.ms=300", "log.flush.offset.checkpoint.interval.ms=50"]);
    upload_and_keep(&broker);
    let (segment, written) = (broker.partition_dir("t", 0).join("00000000000000000000.log"), broker.segment("t", 0));
    damage(&segment);
    testkit::wait_until("the segment is repaired", || fs::read(&segment).is_ok_and(|bytes| bytes == written));

    fs::remove_file(&store.objects(".log")[0]).unwrap();
    move_to_store(&broker, "t");
    assert_reads(&broker, "t", 0..4);
}

#[test(long)]
fn a_damaged_object_is_uploaded_again_before_its_segment_is_released() {
    let store = DirectoryStore::new();
    let broker = store.broker(&[]);
    upload_and_keep(&broker);
    damage(&store.objects(".log")[0]);
    move_to_store(&broker, "t");
    assert_eq!(fetch_error(&broker, 0), "None");
    assert_reads(&broker, "t", 0..4);
}

#[test(long)]
fn a_topic_that_was_created_during_an_outage_takes_records_after_a_restart() {
    let (store, mut broker) = in_both_tiers();
    broker.kill();
    store.unmount();
    broker.start_again();
    Connection::open(&broker).create_topic_with("new", 1, &TIERED);
    assert!(broker.stop().success());
    broker.start_again();
    write(&broker, "new", 0..3);
    assert_reads(&broker, "new", 0..3);
}

/// The node gives the offsets and the leader epoch of uploaded records to other ones, and passes their end.
#[test(long)]
fn a_node_from_an_older_snapshot_keeps_both_histories() {
    let (store, mut broker) = in_both_tiers();
    let snapshot = broker.home().join("snapshot");
    assert!(broker.stop().success());
    output_of(Command::new("cp").arg("-a").args([&broker.data_dir(), &snapshot]), b"");
    broker.start_again();
    write(&broker, "t", 9..12);
    move_to_store(&broker, "t");
    broker.kill();
    let uploaded = store.objects(".log");
    fs::remove_dir_all(broker.data_dir()).and_then(|()| fs::rename(snapshot, broker.data_dir())).unwrap();
    store.unmount();
    broker.start_again();
    write(&broker, "t", 20..25);
    succeed(&broker, "topic alter t --set local.retention.ms=1");
    store.mount();
    await_report(&broker, 1, "different records");

    let mut download = ottla(&broker, &["tier", "download", "t"]).stderr(Stdio::piped()).spawn().unwrap();
    let said = harness::lines_of(download.stderr.take().unwrap()).recv_timeout(testkit::PATIENCE);
    download.kill().and_then(|()| download.wait()).unwrap();
    assert!(said.as_ref().is_ok_and(|said| said.contains("different records")), "{said:?}");
    assert_eq!(store.objects(".log"), uploaded);
    assert_reads(&broker, "t", (0..9).chain(20..25));
    succeed(&broker, "tier attach t saved");
    assert_reads(&broker, "saved", 0..12);
}

#[test(long)]
fn a_copy_of_the_cluster_changes_no_object_of_the_original() {
    let store = DirectoryStore::new();
    let mut original = store.broker(&[]);
    Connection::open(&original).create_topic("t", 1);
    write(&original, "t", 0..3);
    move_to_store(&original, "t");
    assert!(original.stop().success());
    let mut copy = Broker::unstarted(Default::default());
    output_of(Command::new("cp").arg("-aT").args([original.data_dir(), copy.data_dir()]), b"");
    // The copy waits for three of these intervals, in which the original must get its turn on a busy machine too.
    original.set_options(store.options(&["remote.log.manager.task.interval.ms=2000"]));
    original.start_again();
    write(&original, "t", 3..4);
    move_to_store(&original, "t");

    copy.set_options(store.options(&[]));
    copy.start_again();
    let (code, said) = ended(&copy, &words("tier attach t early"));
    assert!(code == Some(1) && said.contains("only reads"), "{said}");
    assert_reads(&copy, "t", 0..3);
    succeed(&copy, "topic delete-records t -p 0 --before 3");
    succeed(&copy, "topic delete --now t");
    await_report(&copy, 1, "only reads from the store");
    let (code, said) = ended(&copy, &words("tier attach t other"));
    assert!(code == Some(1) && said.contains("only reads"), "{said}");
    write(&original, "t", 4..6);
    move_to_store(&original, "t");
    assert_reads(&original, "t", 0..6);
    await_report(&original, 0, "");
}

#[test]
fn an_only_replica_gets_its_removed_oldest_files_back_from_the_store() {
    let (_store, mut broker) = in_both_tiers();
    succeed(&broker, "topic alter t --set segment.ms=1");
    write(&broker, "t", 9..10);
    await_status(&broker, "t", "uploaded_end", 9);
    broker.kill();
    let segment = broker.partition_dir("t", 0).join(format!("{:020}.log", 6));
    let batches = fs::read(&segment).unwrap();
    clean_up(&broker.partition_dir("t", 0), 9);

    broker.start_again();
    assert_reads(&broker, "t", 0..10);
    await_report(&broker, 0, "");
    assert_eq!(crate::replication::log_bytes(&broker.partition_dir("t", 0))[..batches.len()], batches);
}

#[test(long)]
fn readers_never_pass_records_that_were_lost_with_all_manifests() {
    let (store, mut broker) = in_both_tiers();
    broker.kill();
    let note = broker.partition_dir("t", 0).join("remote-log");
    for file in [&store.objects("/manifest")[0], &store.objects(".meta")[1], &note] {
        fs::remove_file(file).unwrap();
    }
    broker.start_again();
    await_report(&broker, 1, "is missing");
    crash(&mut broker);
    await_report(&broker, 1, "is missing, or the offsets 3 to 5 were deleted before their upload");
    assert_eq!([0, 3, 6].map(|offset| fetch_error(&broker, offset)), ["None", "CorruptMessage", "None"]);
    succeed(&broker, "topic delete-records t -p 0 --before 6");
    await_report(&broker, 0, "");
}

#[test(long)]
fn records_that_older_metadata_lacks_are_named() {
    let store = DirectoryStore::new();
    let mut broker = store.broker(&[]);
    Connection::open(&broker).create_topic("t", 1);
    assert!(broker.stop().success());
    let mut restored = Broker::unstarted(Default::default());
    output_of(Command::new("cp").arg("-aT").args([broker.data_dir(), restored.data_dir()]), b"");
    broker.start_again();
    write(&broker, "t", 0..3);
    move_to_store(&broker, "t");
    drop(broker);

    restored.set_options(store.options(&["ottla.metadata.rolled.back.ms=1"]));
    store.unmount();
    restored.start_again();
    await_report(&restored, 1, "unknown whether the store has records that the metadata lacks");
    store.mount();
    await_report(&restored, 1, "records that the metadata lacks, so no consumer gets them: of the topic t;");
    succeed(&restored, "config alter --broker-defaults --unset ottla.metadata.rolled.back.ms");
    succeed(&restored, "tier attach t saved");
    assert_reads(&restored, "saved", 0..3);
}

#[test(long)]
fn a_topic_is_downloaded_from_a_store_that_takes_no_writes() {
    let (store, mut broker) = in_both_tiers();
    broker.kill();
    // Permissions don't stop root.
    let claim = store.objects("/marker")[0].with_file_name("claim.1");
    fs::remove_file(&claim).and_then(|()| fs::create_dir(&claim)).unwrap();
    let objects = store.objects("");
    broker.start_again();
    await_report(&broker, 1, "only reads from the store");
    succeed(&broker, "tier download t");
    broker.kill();
    assert_eq!(store.objects(""), objects);
    store.unmount();
    broker.start_again();
    assert_reads(&broker, "t", 0..9);
}
