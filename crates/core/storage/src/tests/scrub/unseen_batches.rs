//! Tests of repairs that bring records or markers of transactions which the log has never seen.

use proptest::prelude::*;
use record::TransactionResult::{Abort, Commit};
use record::{Batch, ReplicatedBatches};

use super::*;
use crate::tests::transactions::Action::{self, End, Plain, Write};
use crate::tests::transactions::{TransactionModel, action, committed};

/// Returns a log with the batches of `leader`, but with only a marker at the offsets `gap`, which it has disowned.
fn copy_without(sim: &SimDisk, leader: &Log, gap: &Range<i64>) -> Log {
    let note = GivenUpAnnouncement { offsets: Offset(gap.start)..Offset(gap.end), compacted_to: Offset(0) };
    let mut marker = record::with_given_up(&record::placeholder_marker(Offset(gap.end - 1)), &note, 0);
    marker[12..16].copy_from_slice(&EPOCH.0.to_be_bytes());
    let mut copy = create(sim, small());
    for batch in read_all(&leader.reader()).unwrap() {
        let bytes = if batch.base == gap.end - 1 { &marker } else { &batch.bytes };
        if !gap.contains(&batch.next) || batch.next == gap.start {
            copy.append_as_follower(&ReplicatedBatches::check(bytes).unwrap(), NOW).unwrap();
        }
    }
    assert!(copy.revoke_markers(&note.offsets));
    copy
}

/// Repairs all segments of `log` with the records of `leader`, also those behind an open transaction.
fn repair_from(log: &mut Log, leader: &Log, is_compacted: bool) {
    let (batches, end) = (read_all(&leader.reader()).unwrap(), leader.reader().end().offset);
    let replica = |from: Offset| {
        let rest = batches.iter().filter(|batch| batch.next > from.0).flat_map(|batch| batch.bytes.clone());
        Ok(RepairSourceRecords { batches: rest.collect(), aborted: Vec::new(), end })
    };
    let run = SegmentRepairOptions { is_compacted, stable: end, ..repair_run(log, &replica, NOW) };
    for segment in log.reader().sealed_segments().into_iter().filter(|segment| segment.is_damaged) {
        repair_as_follower(log, run, |scrub, run| scrub.repair(segment.base_offset, run)).unwrap();
    }
}

/// Checks that a copy without the offsets `gap` has the results of the `actions` after its repair, whatever crashes.
fn assert_gets_results(actions: &[Action], gap: &Range<i64>) {
    let (mut leader, mut model, sim) = (create(&SimDisk::new(), small()), TransactionModel::default(), SimDisk::new());
    actions.iter().for_each(|action| model.run(&mut leader, *action));
    let mut copy = copy_without(&sim, &leader, gap);
    sim.forget_history();
    repair_from(&mut copy, &leader, false);
    assert_eq!(committed(&copy.reader()), model.expected());
    for (at, crashed) in sim.crash_points().enumerate() {
        let lost_all = crashed.power_failure(PowerLossOutcome::None);
        for (disk, stop) in [(&crashed, LastShutdown::ProcessCrash), (&lost_all, LastShutdown::PowerFailure)] {
            let mut restarted = open(disk, small(), stop);
            restarted.flush().unwrap();
            // As the comparison does that follows each start.
            assert!(restarted.revoke_markers(&(Offset(gap.start)..Offset(gap.end))));
            repair_from(&mut restarted, &leader, false);
            assert_eq!(committed(&restarted.reader()), model.expected(), "{stop:?} at {at}");
        }
    }
    // The transactions that are still open end as they do on the leader.
    let end = leader.reader().end().offset.0;
    (1..5).for_each(|id| model.run(&mut leader, End(id, Abort)));
    let later = read_all(&leader.reader()).unwrap().split_off(end as usize);
    assert!(later.iter().all(|one| Batch::parse(&one.bytes).unwrap().header().attributes.is_control()));
    copy.append_as_follower(&ReplicatedBatches::check(&bytes_of(&later)).unwrap(), NOW).unwrap();
    assert_eq!(committed(&copy.reader()), model.expected());
}

#[test]
fn records_and_markers_that_come_back_have_their_effect_on_later_segments() {
    let (plain, later) = ([Plain; 12], [Write(2), End(2, Abort), Write(1)]);
    for (first, last) in [
        ([Plain, Write(1), Plain], End(1, Abort)),
        ([Plain, Write(1), Plain], Plain),
        ([Write(1), End(1, Commit), Plain], End(1, Abort)),
        ([Write(1), End(1, Abort), Plain], End(1, Commit)),
    ] {
        assert_gets_results(&[&first[..], &plain, &later, &plain, &[last]].concat(), &(1..3));
    }
}

#[test]
fn records_in_front_of_a_transaction_are_served_if_a_repair_shows_that_it_begins_later() {
    assert_gets_results(&[&[Write(1), End(1, Commit)][..], &[Plain; 15], &[Write(1)]].concat(), &(1..2));
}

#[test]
fn a_compacted_log_hides_aborted_records_that_come_back_but_waits_for_no_marker_that_is_gone() {
    let (mut leader, mut model) = (create(&SimDisk::new(), small()), TransactionModel::default());
    let actions = [&[Plain, Write(1), Write(2), Plain][..], &[Plain; 12], &[End(1, Abort)]].concat();
    actions.iter().for_each(|action| model.run(&mut leader, *action));
    let mut copy = copy_without(&SimDisk::new(), &leader, &(1..4));
    repair_from(&mut copy, &leader, true);
    assert_eq!(committed(&copy.reader()), ([0].into_iter().chain(2..16).collect(), 17));
}

#[test]
fn records_that_come_back_are_held_back_while_later_damage_hides_their_result() {
    for result in [Abort, Commit] {
        let (mut leader, mut model) = (create(&SimDisk::new(), small()), TransactionModel::default());
        let actions = [&[Plain, Write(1), Plain][..], &[Plain; 24], &[End(1, result)]].concat();
        actions.iter().for_each(|action| model.run(&mut leader, *action));
        let sim = SimDisk::new();
        let mut copy = copy_without(&sim, &leader, &(1..3));
        let later = Disk::sim(sim.clone()).open(&files(&sim, ".log")[2], OpenMode::ReadWrite).unwrap();
        later.write_all_at(b"damage", 70).unwrap();
        assert_eq!(check_all(&copy).len(), 2);
        let source = replica(leader.reader());
        let run = repair_run(&copy, &source, NOW);
        repair_as_follower(&mut copy, run, |scrub, run| scrub.repair(Offset(0), run)).unwrap();
        for mut log in [open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash), copy] {
            let reader = log.reader();
            let read = |from| {
                reader.read_committed(Offset(from), ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.end()) })
            };
            assert!(read(0).is_ok() && matches!(read(1), Err(ReadError::Corrupt { .. })), "{:?}", read(1));
            repair_from(&mut log, &leader, false);
            assert_eq!(committed(&reader), model.expected());
        }
    }
}

/// Returns a log with these segments, of which the second one is damaged in its batch with this `number`.
fn damaged_at(sim: &SimDisk, segments: [&[Action]; 3], number: usize) -> (Log, TransactionModel) {
    let (mut log, mut model) = (create(sim, small()), TransactionModel::default());
    for segment in segments {
        segment.iter().for_each(|action| model.run(&mut log, *action));
        log.seal().unwrap();
    }
    log.flush().unwrap();
    let (disk, path) = (Disk::sim(sim.clone()), &files(sim, ".log")[1]);
    let bytes = disk.read(path).unwrap();
    let end: usize = record::batches(&bytes).take(number + 1).map(|batch| batch.unwrap().bytes().len()).sum();
    disk.open(path, OpenMode::ReadWrite).unwrap().write_all_at(&[!bytes[end - 1]], end as u64 - 1).unwrap();
    (log, model)
}

/// Repairs the second segment from a replica that has nothing there; uncleanly, unless the log `is_compacted`.
fn repair_without_source(log: &mut Log, is_compacted: bool) {
    let (base_offset, end) = (check_all(log)[0].0, log.reader().end().offset);
    let nothing = |_| Ok(RepairSourceRecords { end, ..RepairSourceRecords::default() });
    let run = SegmentRepairOptions { is_compacted, ..repair_run(log, &nothing, NOW) };
    repair_as_follower(log, run, |scrub, run| match is_compacted {
        true => _ = scrub.repair(base_offset, run).unwrap(),
        false => _ = scrub.repair_uncleanly(base_offset, run, &|_| Ok(Default::default()), &|_| Ok(())).unwrap(),
    });
}

#[test]
fn a_lost_commit_marker_is_written_again_in_front_of_any_abort() {
    for later in [&[End(1, Abort)][..], &[Write(1), End(1, Abort)], &[Plain]] {
        for is_compacted in [false, true] {
            let (mut log, model) = damaged_at(&SimDisk::new(), [&[Write(1)], &[End(1, Commit)], later], 0);
            repair_without_source(&mut log, is_compacted);
            let mut copy = create(&SimDisk::new(), small());
            let bytes = bytes_of(&read_all(&log.reader()).unwrap());
            copy.append_as_follower(&ReplicatedBatches::check(&bytes).unwrap(), NOW).unwrap();
            for replica in [log, copy] {
                assert_eq!(committed(&replica.reader()), model.expected(), "{later:?} {is_compacted}");
            }
        }
    }
}

#[test]
fn a_transaction_stays_ended_if_its_records_are_deleted_and_its_marker_is_lost() {
    // The marker is above the log start offset, or below.
    for (start, expected) in [(1, &[1, 3, 4][..]), (3, &[3, 4])] {
        let segments = [&[Write(1)][..], &[Plain, End(1, Commit), Plain], &[Plain]];
        let (mut log, _) = damaged_at(&SimDisk::new(), segments, 1);
        let lost = check_all(&log);
        log.advance_start(Offset(start)).unwrap();
        let run = repair_run(&log, &|_| Err(io::ErrorKind::NotFound.into()), NOW);
        repair_as_follower(&mut log, run, |scrub, run| {
            scrub.repair_uncleanly(lost[0].0, run, &|_| Ok(Default::default()), &|_| Ok(())).unwrap()
        });
        assert_eq!(committed(&log.reader()), (expected.to_vec(), 5), "{start}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(2, 12)))]

    #[test(long)]
    fn any_batches_may_come_back(actions in prop::collection::vec(action(), 20..50), start in 0..12_i64, len in 1..8_i64) {
        assert_gets_results(&actions, &(start..start + len));
    }
}
