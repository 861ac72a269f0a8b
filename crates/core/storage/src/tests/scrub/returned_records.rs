//! Tests compacted logs that get given-up records back after they were compacted without them.

use proptest::prelude::*;
use record::ReplicatedBatches;
use record::TransactionResult::{Abort, Commit};

use super::compacted_logs::Action::{self, Compact, Damage, End, Plain, Write};
use super::compacted_logs::{Replicas, action, table};
use super::*;
use crate::LogConfig;
use crate::tests::transactions::committed;

/// Long enough for tombstones and markers to expire.
pub(super) const FORGET: [Action; 6] =
    [Compact(0, 2_000), Plain(9, 1), Compact(0, 2_000), Plain(9, 1), Compact(0, 2_000), Plain(9, 1)];

pub(super) fn config() -> LogConfig {
    LogConfig { is_compacted: true, ..small() }
}

/// Runs each action in a segment of its own.
pub(super) fn run_sealed(replicas: &mut Replicas, actions: &[Action]) {
    for action in actions {
        replicas.run(*action);
        replicas.logs.iter_mut().for_each(seal);
    }
}

fn seal(log: &mut Log) {
    log.seal().unwrap();
    log.flush().unwrap();
}

/// Returns a log that never had the `lost` actions, because its leader gave them up, and a replica that has them.
fn without(before: &[Action], lost: &[Action], after: &[Action]) -> (Replicas, Range<Offset>) {
    let mut replicas = Replicas::with(&config());
    run_sealed(&mut replicas, before);
    let start = replicas.logs[0].reader().end().offset;
    lost.iter().for_each(|action| replicas.run(*action));
    run_sealed(&mut replicas, &[Plain(8, 1)]);
    let offsets = start..replicas.logs[0].reader().end().offset;
    let file = Disk::sim(replicas.sims[0].clone());
    for segment in replicas.logs[0].reader().sealed_segments().iter().filter(|one| offsets.contains(&one.base_offset)) {
        file.open(&path_of(segment.base_offset), OpenMode::ReadWrite)
            .unwrap()
            .write_all_at(&vec![0; segment.bytes as usize], 0)
            .unwrap();
    }
    let run = repair_run(&replicas.logs[0], &|_| Err(io::ErrorKind::NotFound.into()), NOW);
    for (base_offset, _) in check_all(&replicas.logs[0]) {
        give_up_with(&mut replicas.logs[0], base_offset, run, &[]);
    }
    replicas.sims[0] = SimDisk::new();
    replicas.logs[0] = copy_of(&replicas.sims[0], &replicas.logs[0]);
    for action in after {
        replicas.copy_after(*action);
    }
    (replicas, offsets)
}

fn path_of(base_offset: Offset) -> PathBuf {
    first_segment().with_file_name(format!("{:020}.log", base_offset.0))
}

impl Replicas {
    /// Runs `action` in a segment of its own. The first log copies it, because it lacks the sequence numbers.
    fn copy_after(&mut self, action: Action) {
        if let Compact(..) = action {
            return self.run(action);
        }
        let end = self.logs[1].reader().end().offset;
        self.run_in(action, 1..2);
        let bytes = self.logs[1].reader().read_bytes(end, u32::MAX).unwrap();
        self.logs[0].append_as_follower(&ReplicatedBatches::check(&bytes).unwrap(), NOW).unwrap();
        self.logs.iter_mut().for_each(seal);
    }
}

/// Repairs a segment uncleanly with the `salvaged` batches.
fn give_up_with(log: &mut Log, base_offset: Offset, run: SegmentRepairOptions<'_>, salvaged: &[ExpectedBatch]) {
    let salvage = |lost: &Range<Offset>| {
        let wanted = salvaged.iter().filter(|one| one.next > lost.start.0 && one.base < lost.end.0);
        Ok(crate::SalvagedBatches::of(wanted.flat_map(|one| one.bytes.clone()).collect()))
    };
    repair_as_follower(log, SegmentRepairOptions { is_compacted: true, ..run }, |scrub, run| {
        scrub.repair_uncleanly(base_offset, run, &salvage, &|_| Ok(())).unwrap()
    });
}

/// Returns a new replica of `log`.
pub(super) fn copy_of(sim: &SimDisk, log: &Log) -> Log {
    let (mut copy, bytes) = (create(sim, config()), bytes_of(&read_all(&log.reader()).unwrap()));
    copy.append_as_follower(&ReplicatedBatches::check(&bytes).unwrap(), NOW).unwrap();
    seal(&mut copy);
    copy
}

/// Damages the batch at or behind `offset` in the log with this `number`, unless that is known to be damaged.
pub(super) fn damage_in(replicas: &Replicas, number: usize, offset: Offset) {
    let reader = replicas.logs[number].reader();
    let Ok(Some((at, slice))) = reader.read_at(offset, ReadOptions::up_to(reader.end())) else { return };
    let file = Disk::sim(replicas.sims[number].clone()).open(&path_of(at.segment), OpenMode::ReadWrite).unwrap();
    file.write_all_at(b"bad", slice.position + 30).unwrap();
    check_all(&replicas.logs[number]);
}

/// Repairs the first log with the records of the second one, as the scrubber does in several rounds.
fn repair_first(replicas: &mut Replicas) {
    let Replicas { logs: [log, good], now, .. } = replicas;
    let source = replica(good.reader());
    for _ in 0..3 {
        for segment in log.reader().sealed_segments().into_iter().filter(|segment| segment.is_damaged) {
            let run = SegmentRepairOptions { is_compacted: true, ..repair_run(log, &source, Timestamp(*now)) };
            let repaired = repair_as_follower(log, run, |scrub, run| scrub.repair(segment.base_offset, run));
            assert!(matches!(repaired, Ok(_) | Err(SegmentRepairError::GivenUp)), "{repaired:?}");
        }
    }
    assert_eq!(log.reader().damaged_segments(), 0);
}

/// Checks that the first log and a new replica of it have the keys of the second log, also after compactions.
fn assert_keys(replicas: &mut Replicas) {
    for action in FORGET {
        for log in [&replicas.logs[0], &copy_of(&SimDisk::new(), &replicas.logs[0])] {
            let reader = log.reader();
            assert_eq!(
                (table(&reader), committed(&reader).1),
                (table(&replicas.logs[1].reader()), reader.end().offset.0)
            );
        }
        replicas.copy_after(action);
    }
}

/// Lets the first log take the records back after a comparison, or because its marker `is_damaged`.
fn assert_takes_back(before: &[Action], lost: &[Action], after: &[Action], is_damaged: bool) {
    let (mut replicas, offsets) = without(before, lost, after);
    if is_damaged {
        damage_in(&replicas, 0, offsets.end + -1);
    } else {
        assert!(replicas.logs[0].revoke_markers(&offsets));
    }
    repair_first(&mut replicas);
    // The comparison that follows each repair.
    if is_damaged && has_markers(&replicas.logs[0]) {
        assert!(replicas.logs[0].revoke_markers(&offsets));
        repair_first(&mut replicas);
    }
    assert_keys(&mut replicas);
}

fn has_markers(log: &Log) -> bool {
    let is_marker =
        |one: &ExpectedBatch| record::given_up_offsets(&record::Batch::parse(&one.bytes).unwrap()).is_some();
    read_all(&log.reader()).unwrap().iter().any(is_marker)
}

#[test]
fn records_come_back_with_the_tombstones_and_markers_that_were_compacted_away() {
    for (lost, later) in [
        (Plain(0, 1), &[Plain(0, 3)][..]),
        (Plain(1, 3), &[]),
        (Plain(1, 3), &[Compact(1, 0)]),
        (Plain(1, 3), &[Compact(1, 0), Plain(7, 1), Compact(1, 2_000)]),
        (Write(1, 0, 1), &[End(1, Abort)]),
        (Write(1, 0, 1), &[End(1, Commit)]),
    ] {
        for is_damaged in [false, true] {
            let last = [Write(1, 2, 1), End(1, Abort)];
            assert_takes_back(&[Plain(1, 1)], &[lost], &[later, &FORGET, &last].concat(), is_damaged);
        }
    }
}

#[test]
fn records_that_are_back_are_repaired_like_others() {
    for is_unclean in [false, true] {
        let (mut replicas, offsets) = without(&[], &[Write(1, 0, 1)], &[End(1, Commit)]);
        assert!(replicas.logs[0].revoke_markers(&offsets));
        repair_first(&mut replicas);
        FORGET.into_iter().for_each(|action| replicas.copy_after(action));
        damage_in(&replicas, 0, offsets.start);
        let Replicas { logs: [log, other], .. } = &mut replicas;
        let source = replica(other.reader());
        let run = SegmentRepairOptions { is_compacted: true, ..repair_run(log, &source, NOW) };
        match is_unclean {
            true => give_up_with(log, Offset(0), run, &[]),
            false => _ = repair_as_follower(log, run, |scrub, run| scrub.repair(Offset(0), run)).unwrap(),
        }
        assert_eq!(log.reader().damaged_segments(), 0);
        assert_keys(&mut replicas);
    }
}

#[test]
fn a_copy_of_a_compacted_leader_gets_the_tombstones_back_too() {
    let (mut replicas, offsets) = without(&[], &[Plain(0, 1)], &[&[Plain(7, 1), Plain(0, 3)][..], &FORGET].concat());
    let (sim, batches) = (SimDisk::new(), read_all(&replicas.logs[0].reader()).unwrap());
    let mut copy = create(&sim, config());
    for batch in batches {
        copy.append_as_follower(&ReplicatedBatches::check(&batch.bytes).unwrap(), NOW).unwrap();
        seal(&mut copy);
    }
    assert!(copy.revoke_markers(&offsets));
    (replicas.sims[0], replicas.logs[0]) = (sim, copy);
    repair_first(&mut replicas);
    assert_keys(&mut replicas);
}

#[test]
fn aborted_records_stay_out_if_later_damage_keeps_the_log_from_learning_their_result() {
    let (mut replicas, offsets) = without(&[], &[Write(1, 0, 1)], &[Plain(7, 1), End(1, Abort)]);
    damage_in(&replicas, 0, offsets.end);
    assert!(replicas.logs[0].revoke_markers(&offsets));
    repair_first(&mut replicas);
    assert_keys(&mut replicas);
}

#[test]
fn an_unclean_repair_brings_back_no_transaction_that_was_compacted_away() {
    for end in [&[End(1, Abort), Write(1, 6, 1), End(1, Commit)][..], &[End(1, Commit), Plain(0, 4)]] {
        let mut replicas = Replicas::with(&config());
        [Plain(0, 1), Write(1, 0, 2), Plain(7, 1)].into_iter().for_each(|action| replicas.run(action));
        run_sealed(&mut replicas, &[&[Plain(8, 1)], end].concat());
        if let [End(_, Commit), ..] = end {
            replicas.logs[0].expire_producers(Timestamp(i64::MAX / 2));
        }
        run_sealed(&mut replicas, &FORGET);
        damage_in(&replicas, 0, Offset(2));
        let Replicas { logs: [log, other], .. } = &mut replicas;
        let source = replica(other.reader());
        give_up_with(log, Offset(0), repair_run(log, &source, NOW), &[]);
        assert_keys(&mut replicas);
    }
}

#[test]
fn an_unclean_repair_brings_back_no_records_of_a_transaction_whose_result_is_unknown() {
    for (later, last) in [(&[][..], &[End(1, Abort)][..]), (&[&[End(1, Abort)][..], &FORGET].concat(), &[])] {
        let (mut replicas, offsets) = without(&[Plain(0, 1)], &[Write(1, 0, 2)], later);
        damage_in(&replicas, 0, offsets.end + -1);
        let Replicas { logs: [log, old], .. } = &mut replicas;
        let (base_offset, run) = (check_all(log)[0].0, repair_run(log, &|_| Err(io::ErrorKind::NotFound.into()), NOW));
        give_up_with(log, base_offset, run, &read_all(&old.reader()).unwrap());
        last.iter().for_each(|action| replicas.copy_after(*action));
        replicas.copy_after(Plain(8, 1));
        assert_keys(&mut replicas);
    }
}

/// Returns up to `len` actions without damage, and without compactions unless `compacts`.
fn actions(len: usize, compacts: bool) -> impl Strategy<Value = Vec<Action>> {
    let is_wanted = move |one: &Action| !matches!(one, Damage(_)) && (compacts || !matches!(one, Compact(..)));
    prop::collection::vec(action(), 0..len).prop_map(move |all| all.into_iter().filter(is_wanted).collect())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(25, ProptestConfig::default().cases.max(200))))]

    #[test(long)]
    fn any_records_may_come_back(
        before in actions(10, false),
        lost in actions(8, false),
        after in actions(40, true),
        is_damaged: bool,
    ) {
        assert_takes_back(&before, &lost, &[&after[..], &[End(1, Abort), End(2, Commit), End(3, Abort)]].concat(), is_damaged);
    }
}
