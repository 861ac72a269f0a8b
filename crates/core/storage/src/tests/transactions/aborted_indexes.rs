//! Tests that consumers of committed records get no others if an index of aborted transactions is missing, cut or
//! damaged, and that the next start rebuilds the file. Nothing but the batches is irreplaceable.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::sim::{DiskOperationKind, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::Offset;
use record::TransactionResult::{Abort, Commit};

use super::{Action, TransactionModel, committed};
use crate::tests::compaction::{begin_segment, compact};
use crate::tests::forks::fork;
use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig, NewLog, ReadError};

const STOPS: [LastShutdown; 3] = [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure];

/// The steps of three producers whose transactions overlap, and span several segments of [`small`].
const STEPS: [Action; 9] = [
    Action::Write(1),
    Action::Write(2),
    Action::Plain,
    Action::End(1, Abort),
    Action::Write(3),
    Action::End(2, Abort),
    Action::Write(1),
    Action::End(3, Commit),
    Action::End(1, Abort),
];

fn write(log: &mut Log, model: &mut TransactionModel) {
    STEPS.iter().cycle().take(5 * STEPS.len()).for_each(|step| model.run(log, *step));
}

/// Returns a disk with a log of several segments with aborted transactions, and the records that consumers should get.
fn written(is_closed: bool) -> (SimDisk, TransactionModel) {
    let (sim, mut model) = (SimDisk::new(), TransactionModel::default());
    let mut log = create(&sim, small());
    write(&mut log, &mut model);
    if is_closed {
        log.close().unwrap();
    }
    (sim, model)
}

/// A function that damages the content of an index.
type IndexDamage = fn(Vec<u8>) -> Option<Vec<u8>>;

/// The ways in which an index may be lost. Each returns the changed bytes, or `None` if the file is to be removed.
const LOSSES: [(&str, IndexDamage); 8] = [
    ("missing", |_| None),
    ("empty", |_| Some(Vec::new())),
    ("without its last entry", |bytes| Some(bytes[..bytes.len() - 34].to_vec())),
    ("cut", |bytes| Some(bytes[..bytes.len() - 5].to_vec())),
    ("zeroed", |bytes| Some(vec![0; bytes.len()])),
    ("with another producer", |bytes| changed(bytes, 9)),
    ("with another start", |bytes| changed(bytes, 17)),
    ("with garbage behind", |bytes| Some([&bytes[..], &[0xEE; 34]].concat())),
];

fn changed(mut bytes: Vec<u8>, at: usize) -> Option<Vec<u8>> {
    bytes[at] ^= 1;
    Some(bytes)
}

fn lose(sim: &SimDisk, path: &Path, loss: IndexDamage) {
    let disk = Disk::sim(sim.clone());
    let Some(bytes) = loss(disk.read(path).unwrap()) else { return disk.remove_file(path).unwrap() };
    let file = disk.open(path, OpenMode::ReadWrite).unwrap();
    file.set_len(0).unwrap();
    file.write_all_at(&bytes, 0).unwrap();
}

/// The offset index leads to the end of a read, up to which the aborted transactions are listed.
#[test]
fn a_damaged_offset_index_hides_no_aborted_transaction() {
    let config = LogConfig { index_interval_bytes: 1, ..LogConfig::default() };
    let (sim, mut model) = (SimDisk::new(), TransactionModel::default());
    let mut log = create(&sim, config);
    write(&mut log, &mut model);
    let path = &files(&sim, ".index")[0];
    let index = Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap();
    let intact = Disk::sim(sim.clone()).read(path).unwrap();
    assert!(intact.len() >= 32 * 8);
    for (at, byte) in (0..).zip(intact) {
        for bit in 0..8 {
            index.write_all_at(&[byte ^ (1 << bit)], at).unwrap();
            assert_eq!(committed(&log.reader()), model.expected(), "bit {bit} of byte {at}");
        }
        index.write_all_at(&[byte], at).unwrap();
    }
}

#[test]
fn a_start_rebuilds_each_lost_index() {
    for is_closed in [true, false] {
        let (sim, model) = written(is_closed);
        let indexes = files(&sim, ".txnindex");
        assert!(indexes.len() > 3, "{indexes:?}");
        // A log that was not closed was never shut down gracefully.
        let stops = if is_closed { &STOPS[..] } else { &STOPS[1..] };
        for (stop, path) in stops.iter().flat_map(|stop| indexes.iter().map(move |path| (*stop, path))) {
            for (what, loss) in LOSSES {
                let copy = sim.fork_after_process_crash();
                let before = Disk::sim(copy.clone()).read(path).unwrap();
                lose(&copy, path, loss);
                let log = open(&copy, small(), stop);
                let context = format!("closed: {is_closed}, {stop:?}, {} {what}", path.display());
                assert_eq!(committed(&log.reader()), model.expected(), "{context}");
                assert!(Disk::sim(copy).read(path).unwrap() == before, "{context}");
            }
        }
    }
}

#[test]
fn a_start_rebuilds_an_index_that_is_gone_with_its_note() {
    // Each of these is enough to show the loss.
    let signs = ["sealed-segments", "last-abort", ".index"];
    for (is_closed, stop) in [(true, STOPS[0]), (true, STOPS[2]), (false, STOPS[1]), (false, STOPS[2])] {
        let (sim, model) = written(is_closed);
        let indexes = files(&sim, ".txnindex");
        let cases = indexes.chunks(1).chain([&indexes[..]]).flat_map(|lost| signs.map(|sign| (lost, sign)));
        for (lost, sign) in cases {
            // Only a graceful shutdown has listed segments, and only sealed ones.
            if sign == signs[0] && (!is_closed || lost.last() == indexes.last()) {
                continue;
            }
            let copy = sim.fork_after_process_crash();
            let mut gone: BTreeSet<_> = lost.iter().flat_map(|path| with_note(path)).collect();
            gone.extend(lost.iter().filter(|_| sign == signs[2]).map(|path| path.with_extension("index")));
            gone.extend(signs[..2].iter().filter(|other| **other != sign).flat_map(|other| files(&copy, other)));
            remove(&copy, &gone);
            assert_eq!(committed(&open(&copy, small(), stop).reader()), model.expected(), "{stop:?} {gone:?}");
            assert_eq!(files(&copy, ".txnindex"), files(&sim, ".txnindex"));
        }
    }
}

fn with_note(index: &Path) -> [PathBuf; 2] {
    [index.to_owned(), index.with_extension("aborted")]
}

/// Removes those of the files that exist.
fn remove<'p>(sim: &SimDisk, paths: impl IntoIterator<Item = &'p PathBuf>) {
    let disk = Disk::sim(sim.clone());
    paths.into_iter().filter(|path| disk.exists(path).unwrap()).for_each(|path| disk.remove_file(path).unwrap());
}

fn remove_all_with_notes(sim: &SimDisk) {
    files(sim, ".txnindex").iter().for_each(|path| remove(sim, &with_note(path)));
}

#[test]
fn the_log_of_an_earlier_version_is_protected_from_its_first_start_on() {
    let sim = SimDisk::new();
    with_abort(&sim).close().unwrap();
    remove(&sim, &files(&sim, "last-abort"));
    open(&sim, LogConfig::default(), LastShutdown::Clean).close().unwrap();
    remove_all_with_notes(&sim);
    assert_eq!(committed(&open(&sim, LogConfig::default(), LastShutdown::Clean).reader()), (vec![2], 3));
}

#[test]
fn indexes_and_notes_may_be_removed_before_their_first_use() {
    type Use = fn(&SimDisk, Vec<Log>) -> Log;
    let uses: [Use; 4] = [
        |_, mut logs| logs.remove(0),
        |_, logs| fork(&logs[0], i64::MAX),
        |sim, _| open(sim, small(), LastShutdown::ProcessCrash),
        |sim, logs| {
            close_all(logs);
            open_all(sim).remove(0)
        },
    ];
    for (number, used) in uses.into_iter().enumerate() {
        let (sim, model) = many();
        let logs = open_all(&sim);
        logs[0].reader().segment_list().all().iter().for_each(|segment| segment.close_files());
        remove_all_with_notes(&sim);
        assert_eq!(committed(&used(&sim, logs).reader()), model.expected(), "use {number}");
    }
}

#[test]
fn an_index_and_its_note_may_be_removed_after_a_compaction() {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, LogConfig::default()), TransactionModel::default());
    for action in [Action::Plain, Action::Write(1), Action::End(1, Abort)] {
        model.run(&mut log, action);
        log.seal().unwrap();
    }
    begin_segment(&mut log);
    compact(&mut log, NOW.0);
    let aborted = |log: &Log| log.reader().aborted_among(&(Offset(0)..Offset(3))).unwrap().len();
    assert_eq!((files(&sim, ".txnindex").len(), log.reader().segment_count()), (1, 2));
    remove_all_with_notes(&sim);
    assert_eq!(aborted(&log), 1);
}

#[test]
fn a_lost_segment_that_comes_back_without_its_indexes_shows_no_aborted_record() {
    let (sim, model) = written(true);
    let segments = files(&sim, ".log");
    for path in &segments[..segments.len() - 1] {
        let copy = sim.fork_after_process_crash();
        let disk = Disk::sim(copy.clone());
        let bytes = disk.read(path).unwrap();
        let own = files(&copy, "").into_iter().filter(|other| other.file_stem() == path.file_stem());
        own.for_each(|other| disk.remove_file(&other).unwrap());
        open(&copy, small(), LastShutdown::Clean).close().unwrap();
        disk.write_atomic(path, &bytes).unwrap();
        assert_eq!(committed(&open(&copy, small(), LastShutdown::Clean).reader()), model.expected(), "{path:?}");
    }
}

/// The indexes of Apache Kafka and of earlier versions have no notes beside them. The first start that looks at them
/// adds these.
#[test]
fn an_index_without_a_note_is_used_as_it_is_and_protected_from_then_on() {
    let (sim, model) = written(true);
    let disk = Disk::sim(sim.clone());
    let (notes, indexes) = (files(&sim, ".aborted"), files(&sim, ".txnindex"));
    assert_eq!(notes.len(), indexes.len());
    notes.iter().for_each(|path| disk.remove_file(path).unwrap());
    let log = open(&sim, small(), LastShutdown::Clean);
    assert_eq!(committed(&log.reader()), model.expected());
    log.close().unwrap();
    assert_eq!(files(&sim, ".aborted"), notes);
    indexes.iter().for_each(|path| disk.remove_file(path).unwrap());
    assert_eq!(committed(&open(&sim, small(), LastShutdown::Clean).reader()), model.expected());
    assert_eq!(files(&sim, ".txnindex"), indexes);
}

/// Returns many logs, which a start opens without looking at their files, and the committed records of the first one.
fn many() -> (SimDisk, TransactionModel) {
    let (sim, mut model) = (SimDisk::new(), TransactionModel::default());
    let dir = log_dir(&sim);
    dir.begin_session().unwrap();
    let names = [NAME, "b-0", "c-0", "d-0", "e-0", "f-0"];
    let wanted =
        names.map(|name| NewLog { name: name.to_owned(), topic_id: TOPIC_ID, config: small().into() }).to_vec();
    let mut logs: Vec<Log> = dir.create_logs(wanted, 1).into_iter().map(Result::unwrap).collect();
    write(&mut logs[0], &mut model);
    close_all(logs);
    (sim, model)
}

fn close_all(logs: Vec<Log>) {
    let dir = Arc::clone(logs[0].dir());
    assert!(dir.close_logs(logs, 1).iter().all(Result::is_ok));
    dir.mark_clean_shutdown().unwrap();
}

/// Opens all logs after a graceful shutdown. The one with transactions comes first.
fn open_all(sim: &SimDisk) -> Vec<Log> {
    let dir = log_dir(sim);
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::Clean);
    let mut wanted: Vec<_> = dir.root().logs().unwrap().into_iter().map(|name| (name, small().into())).collect();
    wanted.sort_by_key(|(name, _)| name != NAME);
    dir.open_logs(&wanted, LastShutdown::Clean, 1, &|_| {}).into_iter().map(Result::unwrap).collect()
}

#[test]
fn a_start_that_looks_at_no_file_serves_no_aborted_record_either() {
    let (sim, model) = many();
    let indexes = files(&sim, ".txnindex");
    for path in &indexes {
        for (what, loss) in LOSSES {
            let copy = sim.fork_after_process_crash();
            let before = Disk::sim(copy.clone()).read(path).unwrap();
            lose(&copy, path, loss);
            for round in 0..2 {
                let logs = open_all(&copy);
                assert_eq!(committed(&logs[0].reader()), model.expected(), "round {round}, {} {what}", path.display());
                close_all(logs);
            }
            let now = Disk::sim(copy).read(path).unwrap();
            assert!(now == before || what == "with garbage behind", "{} {what}", path.display());
        }
    }
}

#[test]
fn an_index_may_be_removed_while_its_log_is_open() {
    let (sim, mut model) = written(true);
    let mut log = open(&sim, small(), LastShutdown::Clean);
    let reader = log.reader();
    assert_eq!(committed(&reader), model.expected());
    let disk = Disk::sim(sim.clone());
    for round in 0..2 {
        log.reader().segment_list().all().iter().for_each(|segment| segment.close_files());
        files(&sim, ".txnindex").iter().for_each(|path| disk.remove_file(path).unwrap());
        let options = ReadOptions { max_bytes: 100, ..ReadOptions::up_to(reader.end()) };
        // Opens the other files of the segment again.
        reader.read(Offset(0), options).unwrap();
        let cached = reader.read_committed(Offset(0), ReadOptions { mode: ReadMode::CachedOnly, ..options });
        // In the second round the entries are in memory.
        assert!(round == 1 || matches!(cached, Err(ReadError::NotCached)), "{cached:?}");
        assert_eq!(committed(&reader), model.expected());
        assert_eq!(committed(&reader), model.expected(), "and again");
        write(&mut log, &mut model);
        assert_eq!(committed(&reader), model.expected());
    }
    let killed = sim.fork_after_process_crash();
    assert_eq!(committed(&open(&killed, small(), LastShutdown::ProcessCrash).reader()), model.expected());
    log.close().unwrap();
    assert_eq!(committed(&open(&sim, small(), LastShutdown::Clean).reader()), model.expected());
}

/// Most logs have no aborted transactions, and nothing is written about them.
#[test]
fn a_log_without_aborted_transactions_has_no_such_files() {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
    for _ in 0..20 {
        [Action::Write(1), Action::Plain, Action::End(1, Commit)].iter().for_each(|step| model.run(&mut log, *step));
    }
    log.close().unwrap();
    assert_eq!((files(&sim, ".txnindex"), files(&sim, ".aborted")), (vec![], vec![]));
    let before = sim.call_count(DiskOperationKind::Write);
    let log = open(&sim, small(), LastShutdown::Clean);
    assert_eq!(committed(&log.reader()), model.expected());
    assert_eq!(sim.call_count(DiskOperationKind::Write), before);
}

/// Returns a log with an aborted transaction in its only segment.
fn with_abort(sim: &SimDisk) -> Log {
    let (mut log, mut model) = (create(sim, LogConfig::default()), TransactionModel::default());
    [Action::Write(1), Action::End(1, Abort), Action::Plain].into_iter().for_each(|step| model.run(&mut log, step));
    log
}

#[test]
fn a_flush_makes_a_new_index_durable_also_that_of_the_last_process() {
    for crashes in 0..3 {
        let sim = SimDisk::new();
        let mut log = with_abort(&sim);
        log.dir().checkpoints().write_checkpoints().unwrap();
        for _ in 0..crashes {
            log = open(&sim, LogConfig::default(), LastShutdown::ProcessCrash);
        }
        log.flush().unwrap();
        let left = Disk::sim(sim.power_failure(PowerLossOutcome::None)).read(&files(&sim, ".txnindex")[0]);
        assert_eq!(left.ok().map(|bytes| bytes.len()), Some(34), "after {crashes} crashes");
    }
}

#[test]
fn no_power_failure_after_a_start_keeps_its_snapshot_without_the_aborts_below() {
    for (stop, is_lost) in STOPS[1..].iter().flat_map(|stop| [(*stop, false), (*stop, true)]) {
        let sim = SimDisk::new();
        let mut log = with_abort(&sim);
        log.flush().unwrap();
        if is_lost {
            lose(&sim, &files(&sim, ".txnindex")[0], |_| None);
        }
        log.dir().checkpoints().write_checkpoints().unwrap();
        let sim = sim.power_failure(PowerLossOutcome::All);
        drop(open(&sim, LogConfig::default(), stop));
        for (ops, crashed) in sim.crash_points().enumerate() {
            for seed in 0..20 {
                let disk = crashed.power_failure(PowerLossOutcome::Random(ops as u64 * 20 + seed));
                let log = open(&disk, LogConfig::default(), LastShutdown::PowerFailure);
                assert_eq!(committed(&log.reader()), (vec![2], 3), "{stop:?}, lost: {is_lost}, {ops}, {seed}");
            }
        }
    }
}

#[test]
fn an_entry_that_the_disk_changes_in_an_open_log_counts_for_nothing() {
    for (number, is_read_first) in [(0, true), (0, false), (1, true), (1, false)] {
        let sim = SimDisk::new();
        let (mut log, mut model) = (create(&sim, LogConfig::default()), TransactionModel::default());
        for seals in [true, false] {
            [Action::Write(1), Action::End(1, Abort)].into_iter().for_each(|action| model.run(&mut log, action));
            if seals {
                log.seal().unwrap();
            }
        }
        let index = Disk::sim(sim.clone()).open(&files(&sim, ".txnindex")[number], OpenMode::ReadWrite).unwrap();
        // A byte of the producer id.
        index.write_all_at(&[1], 8).unwrap();
        log.reader().age_trust();
        if is_read_first {
            assert_eq!(committed(&log.reader()), model.expected(), "index {number}");
        }
        log.seal().unwrap();
        let again = open(&sim.fork_after_process_crash(), LogConfig::default(), LastShutdown::ProcessCrash);
        assert_eq!(committed(&again.reader()), model.expected(), "index {number} after a restart");
    }
}
