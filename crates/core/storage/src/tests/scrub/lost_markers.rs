//! Tests of transactions whose markers may have been in a segment that no replica has.

use record::TransactionResult::{Abort, Commit};
use record::{BatchBuilder, ProducerEpoch, ProducerId};

use super::*;
use crate::TransactionEnd;
use crate::tests::transactions::Action::{self, End, Plain, Write};
use crate::tests::transactions::{TransactionModel, committed, end};

/// The second segment has two abort markers.
const ABORTS: [&[Action]; 3] =
    [&[Write(1), Write(2), Write(3)], &[End(1, Abort), End(2, Abort)], &[Write(2), End(2, Commit), End(3, Commit)]];

/// Returns a closed log whose second segment has only `log_len` bytes left, and `index_len` of its `.txnindex`.
fn shortened(segments: [&[Action]; 3], log_len: u64, index_len: u64) -> (SimDisk, TransactionModel) {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
    for segment in segments {
        segment.iter().for_each(|action| model.run(&mut log, *action));
        log.seal().unwrap();
    }
    log.flush().unwrap();
    log.dir().write_checkpoints().unwrap();
    log.close().unwrap();
    for (path, len) in [(&files(&sim, ".log")[1], log_len), (&files(&sim, ".txnindex")[0], index_len)] {
        Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap().set_len(len).unwrap();
    }
    (sim, model)
}

pub(super) fn give_up(log: &Log) -> Result<(), SegmentRepairError> {
    let run = repair_run(log, &|_| Err(io::ErrorKind::NotFound.into()), NOW);
    let Some(damage) = log.damage().pop() else { return Ok(()) };
    log.scrub().repair_uncleanly(damage.segment, &run, &|_| Ok(Default::default()), &|_| Ok(())).map(drop)
}

fn committed_after_restart(sim: &SimDisk) -> (Vec<i64>, i64) {
    let log = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    give_up(&log).unwrap();
    committed(&log.reader())
}

#[test]
fn transactions_keep_their_results_whatever_is_left_of_a_segments_files() {
    for (log_len, index_len) in [(0, 0), (0, 34), (0, 68), (100, 0)] {
        let (sim, model) = shortened(ABORTS, log_len, index_len);
        let log = open(&sim, small(), LastShutdown::Clean);
        let read = log.reader().read_committed(Offset(0), ReadOptions::up_to(log.reader().end()));
        assert!(matches!(read, Err(ReadError::Corrupt { .. })), "{log_len} {index_len}");
        sim.forget_history();
        give_up(&log).unwrap();
        assert_eq!(committed(&log.reader()), model.expected(), "{log_len} {index_len}");
        for (at, crashed) in sim.crash_points().enumerate() {
            assert_eq!(committed_after_restart(&crashed), model.expected(), "{log_len} {index_len}, crash {at}");
        }
    }
}

#[test]
fn a_lack_of_descriptors_aborts_no_committed_transaction() {
    for opens in 0.. {
        let (sim, model) = shortened([&[Write(1), Write(2)], &[End(1, Abort), End(2, Commit)], &[Plain]], 0, 34);
        let log = open(&sim, small(), LastShutdown::Clean);
        let before = sim.call_count(DiskOperationKind::Open);
        sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::NoDescriptors).after(opens));
        let repaired = give_up(&log);
        assert_eq!(committed_after_restart(&sim), model.expected(), "{repaired:?} after {opens} calls");
        if sim.call_count(DiskOperationKind::Open) - before <= opens {
            break;
        }
    }
}

/// Appends one batch for each character: `w` has a record of producer 1, `+` commits and `-` aborts its transaction,
/// and `x` aborts one of producer 2. `|` begins a segment. Each transaction has its own epoch (KIP-890),
/// unless `a` aborts it. `!` announces a repair.
fn write_with_epochs(log: &mut Log, steps: &str) {
    let (id, mut epoch, mut sequence) = (ProducerId(1), ProducerEpoch(0), 0);
    for step in steps.chars() {
        match step {
            'w' => {
                if let Some(guard) = log.begin_verification(id, epoch, sequence, NOW).unwrap() {
                    log.confirm_verification(id, guard);
                }
                let mut builder = BatchBuilder::new(Compression::None);
                builder.producer(id, epoch, sequence).transactional(true);
                builder.append(NOW, None, None, &[]);
                append(log, &[builder.build()]);
                sequence += 1;
            }
            'x' => _ = log.end_transaction(&end(2, Abort), EPOCH, NOW).unwrap(),
            'a' => _ = log.end_transaction(&end(1, Abort), EPOCH, NOW).unwrap(),
            '!' => announce(log, Offset(0)..Offset(0)),
            '|' => log.seal().unwrap(),
            _ => {
                (epoch, sequence) = (ProducerEpoch(epoch.0 + 1), 0);
                let result = if step == '+' { Commit } else { Abort };
                let marker = TransactionEnd { producer_epoch: epoch, has_own_epoch: true, ..end(1, result) };
                log.end_transaction(&marker, EPOCH, NOW).unwrap();
            }
        }
    }
}

#[test]
fn the_epoch_of_a_transaction_shows_that_it_spans_a_gap() {
    for (steps, expected) in
        [("w|x|w+|", &[0, 2][..]), ("w|x|!w+|", &[0, 3]), ("w|x|w-|", &[]), ("w|-|w+|", &[2]), ("w|-w|+|", &[])]
    {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        write_with_epochs(&mut log, steps);
        log.close().unwrap();
        let segments = files(&sim, ".log");
        let is_lost = |path: &PathBuf| {
            path.file_stem() == segments[1].file_stem()
                || *path == segments[2].with_extension("snapshot")
                || path.ends_with("sealed-segments")
        };
        files(&sim, "").into_iter().filter(is_lost).for_each(|path| Disk::sim(sim.clone()).remove_file(&path).unwrap());
        let log = open(&sim, small(), LastShutdown::Clean);
        give_up(&log).unwrap();
        assert_eq!(committed(&log.reader()).0, expected, "{steps}");
    }
}

#[test]
fn a_new_epoch_behind_another_gap_proves_nothing() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    write_with_epochs(&mut log, "w|a|w|+w|+|");
    let segments = files(&sim, ".log");
    for lost in [&segments[3], &segments[1]] {
        log.close().unwrap();
        let paths = files(&sim, "").into_iter().filter(|path| path.file_stem() == lost.file_stem());
        paths.for_each(|path| Disk::sim(sim.clone()).remove_file(&path).unwrap());
        log = open(&sim, small(), LastShutdown::Clean);
        give_up(&log).unwrap();
    }
    assert_eq!(committed(&log.reader()).0, [2]);
}
