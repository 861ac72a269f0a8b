//! Tests of transactions whose markers may have been in a segment that no replica has.

use proptest::prelude::*;
use record::TransactionResult::{Abort, Commit};
use record::{ProducerId, ReplicatedBatches};

use super::*;
use crate::LogConfig;
use crate::tests::transactions::Action::{self, End, Plain, Write};
use crate::tests::transactions::{TransactionModel, action, committed};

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
    log.dir().checkpoints().write_checkpoints().unwrap();
    log.close().unwrap();
    for (path, len) in [(&files(&sim, ".log")[1], log_len), (&files(&sim, ".txnindex")[0], index_len)] {
        Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap().set_len(len).unwrap();
    }
    (sim, model)
}

/// Salvages the log. Its operator knows that the transactions of the `aborted` producers were aborted.
fn give_up(log: &mut Log, aborted: &[i64]) -> Result<SalvagePlan, RepairError> {
    salvage(log, &aborted.iter().map(|id| (ProducerId(*id), Abort)).collect())
}

/// Returns the results of the transactions in the first segment of [`ABORTS`].
fn chosen() -> TransactionResults {
    [(ProducerId(1), Abort), (ProducerId(2), Abort), (ProducerId(3), Commit)].into()
}

fn committed_after_restart(sim: &SimDisk, chosen: &TransactionResults) -> (Vec<i64>, i64) {
    let mut log = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    salvage(&mut log, chosen).unwrap();
    committed(&log.reader())
}

#[test]
fn transactions_keep_their_results_whatever_is_left_of_a_segments_files() {
    for (log_len, index_len) in [(0, 0), (0, 34), (0, 68), (100, 0)] {
        let (sim, model) = shortened(ABORTS, log_len, index_len);
        let mut log = open(&sim, small(), LastShutdown::Clean);
        // The marker of the second producer is lost in each case.
        let read = log.reader().read_committed(Offset(1), ReadOptions::up_to(log.reader().end()));
        assert!(matches!(read, Err(ReadError::Corrupt { .. })), "{log_len} {index_len}");
        if let Ok(Some((_, aborted))) = log.reader().read_committed(Offset(0), ReadOptions::up_to(log.reader().end())) {
            assert!(aborted.iter().any(|one| one.first_offset == Offset(0)), "{log_len} {index_len}");
        }
        sim.forget_history();
        salvage(&mut log, &chosen()).unwrap();
        assert_eq!(committed(&log.reader()), model.expected(), "{log_len} {index_len}");
        for (at, crashed) in sim.crash_points().enumerate() {
            assert_eq!(
                committed_after_restart(&crashed, &chosen()),
                model.expected(),
                "{log_len} {index_len}, crash {at}"
            );
        }
    }
}

#[test]
fn a_lack_of_descriptors_aborts_no_committed_transaction() {
    for opens in 0.. {
        let (sim, model) = shortened([&[Write(1), Write(2)], &[End(1, Abort), End(2, Commit)], &[Plain]], 0, 34);
        let mut log = open(&sim, small(), LastShutdown::Clean);
        let before = sim.call_count(DiskOperationKind::Open);
        sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::NoDescriptors).after(opens));
        let repaired = give_up(&mut log, &[]);
        assert_eq!(
            committed_after_restart(&sim, &TransactionResults::new()),
            model.expected(),
            "{repaired:?} after {opens} calls"
        );
        if sim.call_count(DiskOperationKind::Open) - before <= opens {
            break;
        }
    }
}

#[test]
fn committed_records_in_front_of_a_lost_result_are_served() {
    let (sim, _) = shortened([&[Write(1), End(1, Commit), Write(2)], &[End(2, Abort)], &[Plain]], 0, 0);
    let reader = open(&sim, small(), LastShutdown::Clean).reader();
    let is_served = |offset| reader.read_committed(Offset(offset), ReadOptions::up_to(reader.end())).is_ok();
    assert_eq!([0, 1, 2].map(is_served), [true, true, false]);
}

#[test]
fn only_an_operator_knows_the_results_that_are_lost_with_their_index() {
    let (sim, model) = shortened(ABORTS, 0, 0);
    let mut log = open(&sim, small(), LastShutdown::Clean);
    let refused = give_up(&mut log, &[1]);
    assert!(matches!(refused, Err(RepairError::Undecided(ProducerId(2)))), "{refused:?}");
    assert_eq!(log.reader().damaged_segments(), 1);
    salvage(&mut log, &chosen()).unwrap();
    assert_eq!(committed(&log.reader()), model.expected());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(100, 2_000)))]

    /// A follower has nothing but the batches, so it shows that the markers are right and not only the index.
    #[test(long)]
    fn a_salvage_changes_the_result_of_no_intact_record(
        actions in prop::collection::vec(action(), 5..60),
        segment_len in 2..20_usize,
        damaged in prop::collection::btree_set(0..60_i64, 1..8),
    ) {
        let sim = SimDisk::new();
        let (mut log, mut model) = (create(&sim, LogConfig::default()), TransactionModel::default());
        for segment in actions.chunks(segment_len) {
            segment.iter().for_each(|action| model.run(&mut log, *action));
            log.seal().unwrap();
        }
        log.flush().unwrap();
        let reader = log.reader();
        for offset in damaged.range(..actions.len() as i64) {
            let (at, slice) = reader.read_at(Offset(*offset), ReadOptions::up_to(reader.end())).unwrap().unwrap();
            let path = first_segment().with_file_name(format!("{:020}.log", at.segment.0));
            let file = Disk::sim(sim.clone()).open(&path, OpenMode::ReadWrite).unwrap();
            file.write_all_at(b"bad", slice.position + 30).unwrap();
        }
        check_all(&log);
        give_up(&mut log, &[]).unwrap();
        // The transactions that are still open commit.
        (1..5).for_each(|id| model.run(&mut log, End(id, Commit)));
        let (mut expected, stable) = model.expected();
        expected.retain(|offset| !damaged.contains(offset) || *offset >= actions.len() as i64);
        let mut follower = create(&SimDisk::new(), LogConfig::default());
        for batch in read_all(&reader).unwrap() {
            follower.append_as_follower(&ReplicatedBatches::check(&batch.bytes).unwrap(), NOW).unwrap();
        }
        let restarted = open(&sim.fork_after_process_crash(), LogConfig::default(), LastShutdown::ProcessCrash);
        for log in [log, restarted, follower] {
            prop_assert_eq!(committed(&log.reader()), (expected.clone(), stable));
        }
    }
}
