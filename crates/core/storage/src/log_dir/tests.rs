use host::SimDisk;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use record::Offset;

use super::offset_checkpoints::{HIGH_WATERMARKS, LOG_START_OFFSETS, LOG_START_OFFSETS_COPY, RECOVERY_POINTS};
use super::*;

fn dir() -> LogDir {
    dir_on(&SimDisk::new())
}

fn dir_on(sim: &SimDisk) -> LogDir {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    LogDir::new(disk, PathBuf::from("/data"))
}

#[test]
fn recovery_points_have_kafkas_format_and_are_removed_on_disk() {
    let dir = dir();
    dir.checkpoints().note_recovery_point("a-b-0", Offset(12)).unwrap();
    dir.checkpoints().note_recovery_point("c-11", Offset(5)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    let path = dir.path().join(RECOVERY_POINTS);
    assert_eq!(dir.disk().read(&path).unwrap(), b"0\n2\na-b 0 12\nc 11 5\n");
    let again = || LogDir::new(dir.disk().clone(), dir.path().to_owned());
    assert_eq!(again().checkpoints().recovery_point("a-b-0").unwrap(), Some(Offset(12)));
    again().forget_logs(["a-b-0"]).unwrap();
    assert_eq!(
        again().checkpoints().recovery_point("a-b-0").unwrap(),
        Some(Offset(0)),
        "it may be younger than the checkpoint"
    );
    assert_eq!(again().checkpoints().recovery_point("c-11").unwrap(), Some(Offset(5)));
}

#[test]
fn names_of_leftovers_are_short_enough_and_are_recognised() {
    for name in ["orders-3".to_owned(), format!("{}-12345", "é".repeat(124))] {
        for kind in
            [LeftoverPartitionDirKind::Stray, LeftoverPartitionDirKind::Deleted, LeftoverPartitionDirKind::Future]
        {
            let leftover = leftover_names::leftover(&name, Uuid([0xAB; 16]), 0, kind);
            assert!(leftover.len() <= leftover_names::NAME_BYTES_MAX, "{leftover}");
            assert_eq!(leftover_names::leftover_kind(&leftover), Some(kind), "{leftover}");
            assert_eq!(leftover_names::id_in(&leftover), Some(Uuid([0xAB; 16])), "{leftover}");
        }
    }
    let stray = leftover_names::leftover("orders-3", Uuid([0xAB; 16]), 0, LeftoverPartitionDirKind::Stray);
    assert_eq!(stray, format!("orders-3.{}-stray", "ab".repeat(16)));
    for other in ["orders-3", "a-delete", "orders-3.0123-delete", "x.zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz-delete"] {
        assert!(leftover_names::leftover_kind(other).is_none(), "{other}");
    }
}

#[test]
fn a_failed_directory_is_not_marked_clean() {
    let dir = dir();
    let failed: io::Result<()> = Err(io::ErrorKind::Other.into());
    dir.watch(failed).unwrap_err();
    assert!(dir.failed() && dir.mark_clean_shutdown().is_err());
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::Unknown);
}

#[test]
fn partition_metadata_has_kafkas_format() {
    let dir = dir();
    dir.disk().create_dir_all(&dir.path().join("t-0")).unwrap();
    assert_eq!(dir.topic_id("t-0").unwrap(), None);
    dir.write_topic_id("t-0", Uuid([0; 16])).unwrap();
    let bytes = dir.disk().read(&dir.path().join("t-0").join(files::PARTITION_METADATA)).unwrap();
    assert_eq!(bytes, b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA");
    assert_eq!(dir.topic_id("t-0").unwrap(), Some(Uuid([0; 16])));
    assert_eq!(partition_metadata::decode(b"version: 1\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA"), None);
}

#[test]
fn a_log_that_is_deleted_twice_has_two_directories() {
    let dir = dir();
    let mut paths = Vec::new();
    for _ in 0..3 {
        dir.disk().create_dir_all(&dir.path().join("t-0")).unwrap();
        dir.write_topic_id("t-0", Uuid([5; 16])).unwrap();
        paths.push(dir.set_aside("t-0").unwrap());
    }
    paths.sort_unstable();
    assert_eq!(dir.root().deleted_logs().unwrap(), paths, "all have names of deleted logs");
    paths.dedup();
    assert_eq!(paths.len(), 3);
}

#[test]
fn only_changed_checkpoints_are_written() {
    let dir = dir();
    dir.checkpoints().note_log_start_offset("t-0", Offset(3)).unwrap();
    dir.checkpoints().note_high_watermark("t-0", Offset(9)).unwrap();
    dir.checkpoints().note_recovery_point("t-0", Offset(8)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    for (name, offset) in [(LOG_START_OFFSETS, 3), (HIGH_WATERMARKS, 9), (RECOVERY_POINTS, 8)] {
        let text = dir.disk().read(&dir.path().join(name)).unwrap();
        assert_eq!(text, format!("0\n1\nt 0 {offset}\n").as_bytes());
        dir.disk().remove_file(&dir.path().join(name)).unwrap();
    }
    dir.checkpoints().note_log_start_offset("t-0", Offset(3)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    assert!(!dir.disk().exists(&dir.path().join(LOG_START_OFFSETS)).unwrap(), "nothing has changed");
    dir.checkpoints().note_high_watermark("t-0", Offset(10)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    assert!(dir.disk().exists(&dir.path().join(HIGH_WATERMARKS)).unwrap());
    dir.forget_logs(["t-0"]).unwrap();
    let again = LogDir::new(dir.disk().clone(), dir.path().to_owned());
    assert_eq!(again.checkpoints().high_watermark("t-0").unwrap(), None);
    assert_eq!(again.checkpoints().log_start_offset("t-0").unwrap(), Offset(0));
}

/// The name of each new log is forgotten, and the files grow with the number of logs.
#[test]
fn forgetting_writes_a_checkpoint_only_while_a_removal_is_not_on_disk() {
    let sim = SimDisk::new();
    let dir = dir_on(&sim);
    let stored = || dir.disk().read(&dir.path().join(HIGH_WATERMARKS)).unwrap();
    dir.checkpoints().note_high_watermark("t-0", Offset(9)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    dir.checkpoints().note_high_watermark("t-0", Offset(10)).unwrap();
    dir.forget_logs(["new-0"]).unwrap();
    assert_eq!(stored(), b"0\n1\nt 0 9\n");

    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    dir.forget_deleted(["t-0"]).unwrap();
    assert_eq!(stored(), b"0\n1\nt 0 9\n");
    dir.forget_logs(["t-0"]).unwrap();
    assert_eq!(stored(), b"0\n0\n");
}

#[test]
fn a_flipped_bit_never_changes_a_log_start_offset() {
    let sim = SimDisk::new();
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = |sim: &SimDisk| LogDir::new(Disk::sim(sim.clone()), PathBuf::from("/data"));
    let first = dir(&sim);
    first.checkpoints().note_log_start_offset("t-0", Offset(1234)).unwrap();
    first.checkpoints().write_checkpoints().unwrap();
    for name in [LOG_START_OFFSETS, LOG_START_OFFSETS_COPY] {
        let path = Path::new("/data").join(name);
        let bytes = disk.read(&path).unwrap();
        for bit in 0..bytes.len() * 8 {
            let copy = sim.fork_after_process_crash();
            let flipped = bytes[bit / 8] ^ (1 << (bit % 8));
            let file = Disk::sim(copy.clone()).open(&path, host::OpenMode::ReadWrite).unwrap();
            file.write_all_at(&[flipped], (bit / 8) as u64).unwrap();
            assert_eq!(dir(&copy).checkpoints().log_start_offset("t-0").unwrap(), Offset(1234), "{name} bit {bit}");
        }
    }
    disk.remove_file(&Path::new("/data").join(LOG_START_OFFSETS_COPY)).unwrap();
    assert_eq!(dir(&sim).checkpoints().log_start_offset("t-0").unwrap(), Offset(1234));
}

#[test]
fn a_full_disk_leaves_the_old_checkpoints_and_the_directory_works_on() {
    for kind in
        [DiskOperationKind::Open, DiskOperationKind::Write, DiskOperationKind::SetLen, DiskOperationKind::Rename]
    {
        let sim = SimDisk::new();
        let dir = dir_on(&sim);
        dir.checkpoints().note_recovery_point("t-0", Offset(1)).unwrap();
        dir.checkpoints().write_checkpoints().unwrap();
        dir.checkpoints().note_recovery_point("t-0", Offset(2)).unwrap();
        sim.inject(DiskFault::next(kind, InjectedDiskFailure::NoSpace));
        let error = dir.checkpoints().write_checkpoints().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        let again = LogDir::new(Disk::sim(sim.clone()), PathBuf::from("/data"));
        assert_eq!(again.checkpoints().recovery_point("t-0").unwrap(), Some(Offset(1)), "{kind:?}");
        assert!(!dir.failed());
        dir.checkpoints().write_checkpoints().unwrap();
        let again = LogDir::new(Disk::sim(sim.clone()), PathBuf::from("/data"));
        assert_eq!(again.checkpoints().recovery_point("t-0").unwrap(), Some(Offset(2)), "{kind:?}");
    }
}

#[test]
fn the_kind_of_the_last_stop_is_recognised() {
    let sim = SimDisk::new();
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    let dir = |sim: SimDisk| LogDir::new(Disk::sim(sim), PathBuf::from("/data"));
    assert_eq!(
        dir(sim.clone()).begin_session().unwrap(),
        LastShutdown::Unknown,
        "no process has used the directory before"
    );
    assert_eq!(dir(sim.clone()).begin_session().unwrap(), LastShutdown::Unknown, "recovery is not complete");
    dir(sim.clone()).recovery_is_complete().unwrap();
    assert_eq!(dir(sim.clone()).begin_session().unwrap(), LastShutdown::ProcessCrash);
    assert_eq!(dir(sim.clone()).begin_session().unwrap(), LastShutdown::ProcessCrash, "killed again at once");
    for subset in sim.subsets(8) {
        let cut = sim.power_failure(subset);
        assert_eq!(dir(cut.clone()).begin_session().unwrap(), LastShutdown::PowerFailure);
        assert_eq!(
            dir(cut.clone()).begin_session().unwrap(),
            LastShutdown::PowerFailure,
            "killed during the recovery after the cut"
        );
    }
    dir(sim.clone()).mark_clean_shutdown().unwrap();
    let cut = sim.power_failure(host::sim::PowerLossOutcome::None);
    assert_eq!(dir(cut.clone()).begin_session().unwrap(), LastShutdown::Clean, "a clean shutdown survives a cut");
    assert_eq!(dir(cut).begin_session().unwrap(), LastShutdown::ProcessCrash, "everything was durable");
    assert_eq!(dir(sim.clone()).begin_session().unwrap(), LastShutdown::Clean);
    let failing = dir(sim.clone());
    let _ = failing.watch_sync::<()>(Err(io::ErrorKind::Other.into()));
    assert_eq!(
        dir(sim).begin_session().unwrap(),
        LastShutdown::Unknown,
        "the cache is not trusted after a failed sync"
    );
}

/// Tests that a start with the metadata log beside the partitions completes the recovery. Otherwise each later crash of
/// the process would count as a power failure.
#[test]
fn the_metadata_log_is_no_log_that_has_to_be_opened() {
    let dir = std::sync::Arc::new(dir());
    dir.disk().create_dir_all(&dir.path().join("__cluster_metadata-0")).unwrap();
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::Unknown);
    assert!(dir.open_logs(&[], LastShutdown::Unknown, 1, &|_| {}).is_empty());
    let again = LogDir::new(dir.disk().clone(), dir.path().to_owned());
    assert_eq!(again.begin_session().unwrap(), LastShutdown::ProcessCrash);
}

#[test]
fn a_damaged_session_file_is_ignored() {
    let dir = dir();
    let session = dir.path().join(".ottla-session");
    for (text, stop) in [
        ("0\nboot 17\n", LastShutdown::PowerFailure),
        ("0\nnone\n", LastShutdown::PowerFailure),
        ("", LastShutdown::Unknown),
        ("0\n\n", LastShutdown::Unknown),
        ("0\nboot 17", LastShutdown::Unknown),
        ("1\nboot 17\n", LastShutdown::Unknown),
    ] {
        dir.disk().write_atomic(&session, text.as_bytes()).unwrap();
        assert_eq!(dir.begin_session().unwrap(), stop, "{text:?}");
    }
}

#[test]
fn the_session_file_is_written_after_the_recovery_points() {
    let dir = dir();
    assert_eq!(dir.checkpoints().recovery_point("t-0").unwrap(), None, "no checkpoint");
    dir.checkpoints().note_recovery_point("t-1", Offset(3)).unwrap();
    dir.begin_session().unwrap();
    dir.recovery_is_complete().unwrap();
    let again = LogDir::new(dir.disk().clone(), dir.path().to_owned());
    assert_eq!(again.checkpoints().recovery_point("t-1").unwrap(), Some(Offset(3)));
    assert_eq!(again.checkpoints().recovery_point("t-0").unwrap(), Some(Offset(0)));
    dir.disk().write_atomic(&dir.path().join(RECOVERY_POINTS), b"garbage").unwrap();
    let again = LogDir::new(dir.disk().clone(), dir.path().to_owned());
    assert_eq!(again.checkpoints().recovery_point("t-1").unwrap(), None);
}

#[test]
fn a_topic_id_that_changed_on_the_disk_is_restored() {
    let (dir, id, other) = (dir(), Uuid([5; 16]), Uuid([6; 16]));
    dir.disk().create_dir_all(&dir.path().join("t-0")).unwrap();
    dir.write_topic_id("t-0", id).unwrap();
    let is_ours = |found| found == id;
    assert_eq!(
        dir.settled_topic_id("t-0", |found| found == other).unwrap(),
        Some(id),
        "the id is that of a deleted topic"
    );
    for file in [files::PARTITION_METADATA, files::PARTITION_METADATA_COPY] {
        let path = dir.path().join("t-0").join(file);
        let whole = dir.disk().read(&path).unwrap();
        for at in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            dir.disk().open(&path, host::OpenMode::ReadWrite).unwrap().write_all_at(&flipped, 0).unwrap();
            assert_eq!(dir.settled_topic_id("t-0", is_ours).unwrap(), Some(id), "{file} byte {at}");
        }
        dir.write_topic_id("t-0", id).unwrap();
    }
}

/// Apache Kafka removes the mark of a clean shutdown when it starts, and writes one with another epoch when it stops.
/// It ignores Ottla's files.
#[test]
fn a_directory_that_kafka_has_used_since_is_recognized() {
    let dir = dir();
    dir.begin_session().unwrap();
    dir.checkpoints().raise_log_start_offset("t-0", Offset(5)).unwrap();
    dir.recovery_is_complete().unwrap();
    dir.session().set_broker_epoch(7);
    dir.mark_clean_shutdown().unwrap();
    let last = |stop, broker_epoch, is_foreign| LastDirUse { stop, broker_epoch, is_foreign, is_copy: false };
    let found = || last_use(dir.disk(), dir.path()).unwrap();
    assert_eq!(found(), last(LastShutdown::Clean, 7, false));
    let mark = dir.path().join(".kafka_cleanshutdown");
    dir.disk().remove_file(&mark).unwrap();
    assert_eq!(found(), last(LastShutdown::Unknown, -1, true), "Kafka runs, or was killed");
    dir.disk().write_atomic(&mark, br#"{"version":0,"brokerEpoch":9}"#).unwrap();
    assert_eq!(found(), last(LastShutdown::Clean, 9, true));

    dir.disk().write_atomic(&dir.path().join(LOG_START_OFFSETS), b"0\n1\nt 0 8\n").unwrap();
    let again = || LogDir::new(dir.disk().clone(), dir.path().to_owned());
    let (next, killed) = (again(), again());
    assert_eq!(next.begin_session().unwrap(), LastShutdown::Clean);
    assert_eq!(next.checkpoints().log_start_offset("t-0").unwrap(), Offset(8), "Kafka's checkpoint counts");
    assert_eq!(next.session().last_broker_epoch(), 9);
    assert_eq!(found(), last(LastShutdown::PowerFailure, -1, true), "killed before all logs were open");
    assert_eq!(killed.begin_session().unwrap(), LastShutdown::PowerFailure);
    killed.recovery_is_complete().unwrap();
    assert!(!found().is_foreign);
}
