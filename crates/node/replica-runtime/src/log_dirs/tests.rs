use std::path::Path;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Disk, SimDisk};
use record::{BatchBuilder, Compression, LeaderEpoch, Offset, ProduceRules, Timestamp};
use storage::{AppendError, AppendOutcomes, LastShutdown, Log, LogConfig};

use super::*;

const TOPIC: Uuid = Uuid([7; 16]);
const OTHER: Uuid = Uuid([8; 16]);

fn dir_on(sim: &SimDisk, path: &str) -> Arc<LogDir> {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new(path)).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    Arc::new(LogDir::new(disk, PathBuf::from(path)))
}

fn three(sim: &SimDisk) -> LogDirs {
    LogDirs::new(["/a", "/b", "/c"].map(|path| dir_on(sim, path)).to_vec(), Some(0), false)
}

fn append(log: &mut Log) -> Result<(), AppendError> {
    let now = Timestamp(1_000_000);
    let rules = ProduceRules::lenient(now);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(now, None, Some(b"value"), &[]);
    let bytes = builder.build();
    log.append(&[record::validate(&bytes, &rules).unwrap()], LeaderEpoch(0), now, &mut AppendOutcomes::new())
}

/// Makes a log directory full by an append for which its disk has no space. The directory must be the only one on the
/// disk.
fn fill(sim: &SimDisk, dir: &Arc<LogDir>) {
    let mut log = Log::create(dir, "fills-0", OTHER, LogConfig::default()).unwrap();
    sim.set_capacity(1 << 20);
    append(&mut log).unwrap_err();
    assert!(dir.is_full() && !dir.failed());
}

/// Leaves the log `t-0` in both log directories, as a power failure between the two renames of a move from `from` to
/// `to` does.
fn cut_move(from: &Arc<LogDir>, to: &Arc<LogDir>) {
    for dir in [from, to] {
        let mut log = Log::create(dir, "t-0", TOPIC, LogConfig::default()).unwrap();
        append(&mut log).unwrap();
        log.close().unwrap();
    }
    to.disk().write_atomic(&to.path().join("t-0/partition.moved"), b"copied\n").unwrap();
}

/// Makes a log directory fail with an I/O error.
fn fail(sim: &SimDisk, dir: &Arc<LogDir>) {
    sim.inject(DiskFault::next(DiskOperationKind::CreateDir, InjectedDiskFailure::Io));
    Log::create(dir, "fails-0", OTHER, LogConfig::default()).unwrap_err();
    assert!(dir.failed());
}

#[test]
fn a_new_log_goes_to_the_first_directory_with_the_fewest_logs() {
    let dirs = three(&SimDisk::new());
    assert_eq!(dirs.choose("t-0", &[0, 0, 0]), Some(0));
    assert_eq!(dirs.choose("t-0", &[5, 3, 3]), Some(1));
    assert_eq!(dirs.choose("t-0", &[5, 3, 2]), Some(2));
}

#[test]
fn a_preferred_directory_counts_once_and_only_while_it_works() {
    let sim = SimDisk::new();
    let dirs = three(&sim);
    dirs.prefer("t-0".to_owned(), 2);
    assert_eq!(dirs.choose("t-1", &[0, 0, 0]), Some(0), "the choice is for another log");
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(2));
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(0), "the choice was used");
    dirs.prefer("t-0".to_owned(), 2);
    fail(&sim, &dirs.all()[2]);
    assert_eq!(dirs.choose("t-0", &[0, 0, 0]), Some(0));
}

#[test]
fn a_cordoned_directory_gets_only_new_logs_that_prefer_it_or_have_no_other() {
    let dirs = three(&SimDisk::new());
    dirs.cordon(&["/a".to_owned(), "/b".to_owned()]);
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(2));
    assert!(dirs.is_cordoned(&dirs.all()[0]) && !dirs.is_cordoned(&dirs.all()[2]));
    assert_eq!(dirs.check_new_logs(), Ok(()));
    dirs.prefer("t-0".to_owned(), 1);
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(1));
    dirs.cordon(&["*".to_owned()]);
    assert_eq!(dirs.check_new_logs(), Err(NoDirForNewLogs::Cordoned));
    assert_eq!(dirs.choose("t-0", &[5, 0, 9]), Some(1));
    dirs.cordon(&[]);
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(0));
}

#[test]
fn new_logs_are_refused_when_only_cordoned_directories_have_room() {
    let (roomy, full, other) = (SimDisk::new(), SimDisk::new(), SimDisk::new());
    let all = vec![dir_on(&roomy, "/a"), dir_on(&full, "/b"), dir_on(&other, "/c")];
    let dirs = LogDirs::new(all, Some(0), false);
    dirs.cordon(&["/a".to_owned()]);
    fill(&full, &dirs.all()[1]);
    assert_eq!(dirs.check_new_logs(), Ok(()), "/c has room");
    assert_eq!(dirs.choose("t-0", &[0, 0, 9]), Some(2), "a directory with room comes before a full one");
    fill(&other, &dirs.all()[2]);
    assert_eq!(dirs.check_new_logs(), Err(NoDirForNewLogs::Full));
    assert_eq!(
        dirs.choose("t-0", &[0, 5, 9]),
        Some(1),
        "a log that must be created goes to a full directory, not to the cordoned /a"
    );
    dirs.cordon(&["/b".to_owned(), "/c".to_owned()]);
    assert_eq!((dirs.check_new_logs(), dirs.choose("t-0", &[9, 0, 0])), (Ok(()), Some(0)));
    fail(&roomy, &dirs.all()[0]);
    assert_eq!((dirs.check_new_logs(), dirs.choose("t-0", &[9, 0, 0])), (Err(NoDirForNewLogs::Cordoned), Some(1)));
    dirs.cordon(&["/b".to_owned()]);
    full.set_capacity(1 << 30);
    assert_eq!(dirs.check_new_logs(), Err(NoDirForNewLogs::Full), "the directory with room is cordoned");
    other.set_capacity(1 << 30);
    assert_eq!(dirs.check_new_logs(), Ok(()), "the check finds the new room");
}

#[test]
fn a_directory_that_cannot_be_listed_opens_no_logs() {
    let sim = SimDisk::new();
    let dirs = three(&sim);
    cut_move(&dirs.all()[0], &dirs.all()[1]);
    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::NoDescriptors));
    dirs.resolve_duplicates().unwrap_err();
    assert!(!dirs.all()[0].failed(), "the disk is in order");
    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::Io));
    assert!(dirs.resolve_duplicates().unwrap().is_empty());
    assert!(dirs.all()[0].failed());
    assert_eq!(dirs.find("t-0", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::Found(1));
}

#[test]
fn a_log_that_was_served_while_the_newer_one_was_missing_is_not_removed() {
    let sim = SimDisk::new();
    for is_dir_missing in [true, false] {
        let (a, b) = (dir_on(&sim, "/a"), dir_on(&sim, "/b"));
        cut_move(&a, &b);
        let away = match is_dir_missing {
            true => vec![Arc::clone(&a)],
            false => vec![
                Arc::clone(&a),
                Arc::new(LogDir::unusable(b.disk().clone(), "/b".into(), &io::Error::other("away"))),
            ],
        };
        let without = LogDirs::new(away, Some(0), is_dir_missing);
        without.resolve_duplicates().unwrap();
        assert!(without.may_be_older());
        let mut log = Log::open(&a, "t-0", LogConfig::default(), LastShutdown::Clean).unwrap();
        append(&mut log).unwrap();
        log.close().unwrap();
        let cut = sim.power_failure(host::sim::PowerLossOutcome::None);
        let both = LogDirs::new(vec![dir_on(&cut, "/a"), dir_on(&cut, "/b")], Some(0), false);
        let error = both.resolve_duplicates().unwrap_err().to_string();
        assert!(error.contains("the partition t-0 lies in both /a and /b"), "{error}");
        // The operator removes one of the two.
        drop(dir_on(&sim, "/b").set_aside("t-0").unwrap());
        let whole = LogDirs::new(vec![dir_on(&sim, "/a"), dir_on(&sim, "/b")], Some(0), false);
        assert!(whole.resolve_duplicates().unwrap().is_empty() && !whole.may_be_older());
        let log = Log::open(&whole.all()[0], "t-0", LogConfig::default(), LastShutdown::Clean).unwrap();
        assert_eq!(log.reader().end().offset, Offset(2));
        drop(log);
        drop(dir_on(&sim, "/a").set_aside("t-0").unwrap());
    }
}

#[test]
fn after_an_interrupted_move_the_complete_copy_is_used() {
    let dirs = three(&SimDisk::new());
    cut_move(&dirs.all()[0], &dirs.all()[1]);
    assert_eq!(dirs.resolve_duplicates().unwrap().len(), 1);
    assert_eq!(dirs.find("t-0", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::Found(1));
    drop(Log::open(&dirs.all()[1], "t-0", LogConfig::default(), LastShutdown::Clean).unwrap());
    assert!(!dirs.may_be_older() && !dirs.all()[1].move_markers().was_moved_here("t-0").unwrap());
}

#[test]
fn a_failed_directory_gets_no_new_logs_and_may_hide_logs() {
    let sim = SimDisk::new();
    let dirs = three(&sim);
    assert!(!dirs.may_hide_logs() && !dirs.have_failed());
    fail(&sim, &dirs.all()[1]);
    assert_eq!(dirs.choose("t-0", &[5, 0, 9]), Some(0));
    assert!(
        dirs.may_hide_logs() && !dirs.have_failed(),
        "two directories work, and one of them holds the metadata log"
    );
    fail(&sim, &dirs.all()[0]);
    assert!(dirs.have_failed(), "it holds the metadata log");
    fail(&sim, &dirs.all()[2]);
    assert_eq!(dirs.choose("t-0", &[0, 0, 0]), None);
}

#[test]
fn a_log_is_found_and_one_of_another_topic_with_its_name_is_renamed() {
    let dirs = three(&SimDisk::new());
    drop(Log::create(&dirs.all()[2], "t-0", TOPIC, LogConfig::default()).unwrap());
    drop(Log::create(&dirs.all()[1], "t-0", OTHER, LogConfig::default()).unwrap());
    assert_eq!(dirs.find("t-1", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::NotFound);
    let twice = dirs.resolve_duplicates().unwrap_err().to_string();
    assert!(twice.contains("the partition t-0 lies in both /b and /c"), "{twice}");
    assert_eq!(dirs.find("t-0", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::Found(2));
    let left = dirs.all()[1].root().contents().unwrap().leftovers;
    assert_eq!(left.iter().map(|leftover| leftover.kind).collect::<Vec<_>>(), [LeftoverPartitionDirKind::Stray]);
    assert!(dirs.resolve_duplicates().unwrap().is_empty());
}

#[test]
fn a_log_without_a_topic_id_is_found_by_its_name() {
    let sim = SimDisk::new();
    let dirs = three(&sim);
    drop(Log::create(&dirs.all()[1], "t-0", TOPIC, LogConfig::default()).unwrap());
    let disk = Disk::sim(sim);
    for file in ["partition.metadata", "partition.metadata.copy"] {
        disk.remove_file(&Path::new("/b/t-0").join(file)).unwrap();
    }
    assert_eq!(dirs.find("t-0", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::FoundWithoutId(1));
}

#[test]
fn an_unreadable_directory_does_not_hide_the_logs_of_others() {
    let sim = SimDisk::new();
    let dirs = three(&sim);
    drop(Log::create(&dirs.all()[2], "t-0", TOPIC, LogConfig::default()).unwrap());
    sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::Io));
    assert_eq!(dirs.find("t-0", TOPIC, &LogsFoundAtStartup::default()).unwrap(), LogLocation::Found(2));
    sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::Io));
    dirs.find("t-1", TOPIC, &LogsFoundAtStartup::default()).unwrap_err();
}

#[test]
fn in_parallel_runs_all_items_at_once_and_keeps_their_order() {
    let barrier = std::sync::Barrier::new(3);
    let doubled = in_parallel(vec![1, 2, 3], |item| {
        barrier.wait();
        item * 2
    });
    assert_eq!(doubled, [2, 4, 6]);
}

#[test]
fn directories_are_reported_by_their_ids() {
    let sim = SimDisk::new();
    let id = |number| Some(Uuid([number; 16]));
    let dirs = three(&sim).with_ids(vec![id(1), id(2), None]);
    dirs.cordon(&["/b".to_owned(), "/c".to_owned()]);
    assert_eq!((dirs.cordoned_ids(), dirs.failed_ids()), (vec![Uuid([2; 16])], Vec::new()));
    fail(&sim, &dirs.all()[0]);
    assert_eq!(dirs.failed_ids(), [Uuid([1; 16])]);
}

#[test]
fn the_epoch_of_the_last_broker_counts_if_it_closed_all_directories() {
    let sim = SimDisk::new();
    let (one, other) = (dir_on(&sim, "/a"), dir_on(&sim, "/b"));
    for (epochs, last) in [([7, 7], 7), ([7, 5], -1), ([-1, -1], -1)] {
        for (dir, epoch) in [&one, &other].into_iter().zip(epochs) {
            dir.session().set_broker_epoch(epoch);
            dir.mark_clean_shutdown().unwrap();
            dir.begin_session().unwrap();
        }
        assert_eq!(LogDirs::new(vec![Arc::clone(&one), Arc::clone(&other)], Some(0), false).last_broker_epoch(), last);
    }
    one.begin_session().unwrap();
    assert_eq!(LogDirs::new(vec![one], Some(0), false).last_broker_epoch(), -1, "the process died");
}
