//! Tests unclean repairs of logs whose replicas are both damaged, and may have been compacted at different times.

use std::collections::BTreeMap;

use proptest::prelude::*;
use record::TransactionResult::{Abort, Commit};
use record::{Batch, ReplicatedBatches, TransactionMarker};

use super::compacted_logs::Action::{self, Compact, Damage, End, Plain, Write};
use super::compacted_logs::{Replicas, action};
use super::rebuilt_indexes::{LOSSES, lose_indexes};
use super::returned_records::{FORGET, config, copy_of, damage_in, run_sealed};
use super::*;
use crate::SalvagedBatches;
use crate::files::checkpoint;
use crate::tests::compaction::{header, records_of};
use crate::tests::transactions::committed;

/// The way in which the leader gets the follower's batches.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Source {
    Served,
    /// Salvage alone, as from a follower whose high watermark is behind.
    Salvaged,
    /// Salvage from a follower that has restarted, and has set them aside from its first damage on.
    SetAside,
    /// Salvage from a follower that knows no results of transactions.
    WithoutResults,
}

/// Repairs the first log uncleanly with the second one, and returns the announcements.
pub(super) fn repair_leader(
    Replicas { logs: [leader, follower], now, .. }: &mut Replicas,
    is_compacted: bool,
    how: Source,
) -> Vec<GivenUpAnnouncement> {
    if how == Source::SetAside {
        follower.truncate_damage().unwrap();
    }
    let (served, other, announced) = (replica(follower.reader()), follower.scrub(), RefCell::new(Vec::new()));
    let source = |from| {
        let is_useful = |records: &RepairSourceRecords| {
            ReplicatedBatches::check(&records.batches).is_ok_and(|batches| batches.first().is_some())
        };
        served(from)
            .ok()
            .filter(|records| how == Source::Served && is_useful(records))
            .ok_or(io::ErrorKind::NotFound.into())
    };
    let salvage = |offsets: &_| {
        other
            .salvage(offsets)
            .map(|all| if how == Source::WithoutResults { SalvagedBatches::of(all.bytes) } else { all })
    };
    let announce = |lost: &[GivenUpAnnouncement]| {
        announced.borrow_mut().extend_from_slice(lost);
        Ok(())
    };
    for (base_offset, _) in check_all(leader) {
        let run = SegmentRepairOptions { is_compacted, ..repair_run(leader, &source, Timestamp(*now)) };
        repair_as_follower(leader, run, |scrub, run| {
            scrub.repair_uncleanly(base_offset, run, &salvage, &announce).unwrap()
        });
    }
    announced.into_inner()
}

/// Repairs the second log with the first one; uncleanly if it must, as while that is allowed.
fn repair_follower(replicas: &mut Replicas, is_compacted: bool) {
    try_repair_follower(replicas, is_compacted).for_each(Result::unwrap);
}

fn try_repair_follower(
    Replicas { logs: [leader, follower], now, .. }: &mut Replicas,
    is_compacted: bool,
) -> impl Iterator<Item = Result<(), SegmentRepairError>> {
    let source = replica(leader.reader());
    check_all(follower).into_iter().map(move |(base_offset, _)| {
        let run = SegmentRepairOptions { is_compacted, ..repair_run(follower, &source, Timestamp(*now)) };
        repair_as_follower(follower, run, |scrub, run| match scrub.repair(base_offset, run) {
            Err(SegmentRepairError::Replica(_)) => {
                scrub.repair_uncleanly(base_offset, run, &|_| Err(io::ErrorKind::Other.into()), &|_| Ok(())).map(drop)
            }
            repaired => repaired.map(drop),
        })
    })
}

/// Checks that all records that are left have their results, after each log has lost the batches at its `damaged`
/// offsets. The segments have `segment_len` of the `actions` each.
fn assert_keeps_results(actions: &[Action], segment_len: usize, damaged: [&[i64]; 2]) {
    for how in [Source::Served, Source::Salvaged, Source::SetAside, Source::WithoutResults] {
        assert_keeps_results_if(how, actions, segment_len, damaged);
    }
}

fn assert_keeps_results_if(how: Source, actions: &[Action], segment_len: usize, damaged: [&[i64]; 2]) {
    let (mut replicas, whole, is_compacted) = with_damage(actions, segment_len, damaged);
    let needed = needed_records(&whole, &replicas.logs);
    assert_repairs_keep(how, &mut replicas, is_compacted, &whole, &needed);
}

/// Returns both damaged logs, one that was neither damaged nor compacted, and whether there was a compaction.
pub(super) fn with_damage(actions: &[Action], segment_len: usize, damaged: [&[i64]; 2]) -> (Replicas, Log, bool) {
    let (mut replicas, mut whole) = (Replicas::with(&config()), Replicas::with(&config()));
    let actions = [actions, &[End(1, Abort), End(2, Commit), End(3, Abort), Plain(8, 1)]].concat();
    for segment in actions.chunks(segment_len) {
        let (last, others) = segment.split_last().unwrap();
        others.iter().for_each(|action| replicas.run(*action));
        run_sealed(&mut replicas, &[*last]);
    }
    actions.iter().filter(|one| !matches!(one, Compact(..))).for_each(|action| whole.run(*action));
    for (number, offsets) in damaged.into_iter().enumerate() {
        let reader = replicas.logs[number].reader();
        reader.shared().update_inventory(&mut reader.shared().sealed()).unwrap();
        offsets.iter().for_each(|offset| damage_in(&replicas, number, Offset(*offset)));
    }
    let [whole, _] = whole.logs;
    (replicas, whole, actions.iter().any(|one| matches!(one, Compact(..))))
}

fn assert_repairs_keep(how: Source, replicas: &mut Replicas, is_compacted: bool, whole: &Log, needed: &[i64]) {
    let before = describe_intact(replicas);
    let announced = repair_leader(replicas, is_compacted, how);
    let (seen, _) = committed(&replicas.logs[0].reader());
    let lost = Vec::from_iter(needed.iter().filter(|offset| !seen.contains(offset)));
    assert!(lost.is_empty() || how == Source::WithoutResults, "{how:?} loses {lost:?}: {before}");
    if how == Source::SetAside {
        // The follower copies the rest again.
        replicas.sims[1] = SimDisk::new();
        replicas.logs[1] = copy_of(&replicas.sims[1], &replicas.logs[0]);
    }
    repair_follower(replicas, is_compacted);
    replicas.logs[1].follow_announcements(&announced, false).unwrap();
    repair_follower(replicas, is_compacted);

    let (visible, end) = committed(&whole.reader());
    let copies = replicas.logs.each_ref().map(|log| copy_of(&SimDisk::new(), log));
    for (number, log) in replicas.logs.iter().chain(&copies).enumerate() {
        let batches = read_all(&log.reader()).unwrap();
        let has_records = |one: &&ExpectedBatch| header(one).record_count > 0 && !header(one).attributes.is_control();
        let present = Vec::from_iter(batches.iter().filter(has_records).map(|one| one.base));
        let among = |offsets: &[i64]| Vec::from_iter(present.iter().filter(|offset| offsets.contains(offset)));
        let (seen, stable) = committed(&log.reader());
        assert_eq!((among(&seen), stable), (among(&visible), end), "{how:?}, log {number}: {}", describe(replicas));
        // Otherwise each comparison with the leader would disown the segment again.
        let is_given_up = |one: &&ExpectedBatch| announced.iter().any(|note| note.offsets.contains(&Offset(one.base)));
        let is_marker = |one: &ExpectedBatch| record::given_up_offsets(&Batch::parse(&one.bytes).unwrap()).is_some();
        assert!(batches.iter().filter(is_given_up).all(is_marker), "{how:?}, log {number}: {}", describe(replicas));
    }
}

/// Checks the repairs if the log with the number `forgetful` has also lost the indexes of its damaged segments. They
/// must keep the committed records of the other log, and show no aborted one.
fn assert_needs_no_index(forgetful: usize, actions: &[Action], segment_len: usize, damaged: [&[i64]; 2]) {
    let sources = [Source::Served, Source::Salvaged, Source::SetAside];
    for (how, loss) in sources.into_iter().flat_map(|how| LOSSES.map(|loss| (how, loss))) {
        let (mut replicas, whole, is_compacted) = with_damage(actions, segment_len, damaged);
        lose_indexes(&mut replicas, forgetful, loss);
        let needed = needed_records(&whole, &replicas.logs[1 - forgetful..][..1]);
        let (before, (visible, end)) = (describe_intact(&replicas), committed(&whole.reader()));
        if forgetful == 1 && how == Source::Served {
            try_repair_follower(&mut replicas, is_compacted).for_each(drop);
        }
        repair_leader(&mut replicas, is_compacted, how);
        let (seen, stable) = committed(&copy_of(&SimDisk::new(), &replicas.logs[0]).reader());
        let has_records = |at: &&i64| {
            replicas.logs[0]
                .reader()
                .read_bytes(Offset(**at), 1)
                .is_ok_and(|bytes| Batch::parse(&bytes).unwrap().header().record_count > 0)
        };
        let lost = Vec::from_iter(needed.iter().filter(|offset| !seen.contains(offset)));
        let aborted = Vec::from_iter(seen.iter().filter(has_records).filter(|offset| !visible.contains(offset)));
        let batches = describe_log(&replicas.logs[0]);
        assert_eq!((lost, aborted, stable), (vec![], vec![], end), "{how:?}, {loss:?}: {before} give {batches}");
    }
}

/// Returns the offsets of the last committed values in the whole `log` that one of the `replicas` has intact.
fn needed_records(log: &Log, replicas: &[Log]) -> Vec<i64> {
    let (visible, batches) = (committed(&log.reader()).0, read_all(&log.reader()).unwrap());
    let records = batches.iter().filter(|batch| visible.contains(&batch.base)).flat_map(records_of);
    let by_key = BTreeMap::from_iter(records.map(|(offset, key, value)| (key, value.map(|_| offset))));
    by_key.into_values().flatten().filter(|offset| replicas.iter().any(|log| has(log, *offset))).collect()
}

/// Returns whether `log` has an intact batch at `offset`.
fn has(log: &Log, offset: i64) -> bool {
    let bytes = log.reader().read_bytes(Offset(offset), 1).unwrap_or_default();
    Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok() && batch.header().base_offset.0 == offset)
}

fn describe_intact(replicas: &Replicas) -> String {
    let intact = |log: &Log| Vec::from_iter((0..log.reader().end().offset.0).filter(|offset| has(log, *offset)));
    format!("{:?}", replicas.logs.each_ref().map(intact))
}

fn describe(replicas: &Replicas) -> String {
    replicas.logs.each_ref().map(describe_log).join("\n")
}

/// Lists the offset, the producer and the kind of each batch. A star marks those for given-up offsets.
fn describe_log(log: &Log) -> String {
    let describe = |one: &ExpectedBatch| {
        let batch = Batch::parse(&one.bytes).unwrap();
        let kind = TransactionMarker::read(&batch)
            .map_or(format!("{} records", header(one).record_count), |marker| format!("{:?}", marker.result));
        format!(
            "{} p{} {kind}{}",
            one.base,
            header(one).producer_id.0,
            record::given_up_offsets(&batch).map_or("", |_| "*")
        )
    };
    Vec::from_iter(read_all(&log.reader()).unwrap().iter().map(describe)).join(", ")
}

#[test]
fn a_transaction_that_only_the_leader_has_compacted_away_stays_aborted() {
    let actions =
        [&[Plain(0, 1), Write(1, 0, 2), End(1, Abort), Plain(1, 1), Write(1, 2, 1), End(1, Commit)][..], &FORGET];
    for segment_len in [2, 6] {
        for follower in [2, 3] {
            assert_keeps_results(&actions.concat(), segment_len, [&[0, 3], &[follower]]);
        }
    }
}

#[test]
fn a_lost_commit_is_written_again_if_the_other_replica_may_have_a_later_abort() {
    let actions = [Write(1, 0, 1), End(1, Commit), End(1, Abort), Write(1, 1, 1), End(1, Commit)];
    assert_keeps_results(&actions, 5, [&[1, 2], &[1]]);
}

#[test]
fn the_only_offset_of_a_gap_goes_to_the_marker_that_no_replica_has() {
    for (lost, kept) in [(1, 2), (2, 1)] {
        let ends = [End(lost, Commit), End(kept, Commit), End(kept, Abort), End(lost, Abort)];
        assert_keeps_results(&[&[Write(1, 0, 1), Write(2, 1, 1)][..], &ends].concat(), 4, [&[2, 3], &[2]]);
    }
}

#[test]
fn no_repair_invents_a_result_for_a_transaction_that_it_has_compacted_away() {
    // The segments are too large to be merged, so the second one begins with a snapshot.
    let others = |keys: Range<u8>| Vec::from_iter(keys.map(|key| Plain(key, 1)));
    let later = [Write(1, 1, 1), End(1, Abort), Plain(1, 1), Compact(0, 0), Plain(1, 1), Compact(0, 0)];
    let actions =
        [&[Write(1, 0, 1)][..], &others(10..16), &[Plain(1, 1), Plain(16, 1), End(1, Abort)], &others(17..21), &later];
    assert_keeps_results(&actions.concat(), 7, [&[8, 9], &[9]]);

    let mut replicas = Replicas::with(&config());
    for segment in actions.concat().chunks(7) {
        segment.iter().for_each(|action| replicas.run(*action));
        run_sealed(&mut replicas, &[Compact(1, 0)]);
    }
    run_sealed(&mut replicas, &[Compact(0, 0), Compact(1, 0)]);
    damage_in(&replicas, 1, Offset(8));
    repair_follower(&mut replicas, true);
    assert!(!describe(&replicas).contains("Commit"), "{}", describe(&replicas));
}

#[test]
fn a_salvaged_batch_is_kept_if_the_log_has_the_rest_of_its_transaction() {
    let mut replicas = Replicas::with(&config());
    let actions = [Write(1, 0, 1), Write(1, 1, 1), Plain(2, 1), End(1, Commit), Plain(2, 2), Compact(0, 0)];
    run_sealed(&mut replicas, &actions);
    damage_in(&replicas, 0, Offset(0));
    assert_eq!(
        (repair_leader(&mut replicas, true, Source::WithoutResults), committed(&replicas.logs[0].reader()).0),
        (vec![], vec![0, 1, 4])
    );
}

#[test]
fn a_salvaged_batch_is_kept_if_only_its_replica_knows_that_it_is_committed() {
    let (write, other) = ([Write(1, 0, 1), Plain(1, 1)], [Plain(2, 1), Compact(0, 0)]);
    // The follower loses a batch in front of the transaction, one within it, or its marker.
    for follower in [&[2][..], &[0, 2], &[3], &[0, 3]] {
        let actions = [&[Plain(2, 2)][..], &write, &[End(1, Commit)], &other].concat();
        assert_keeps_results(&actions, 4, [&[1, 2, 3], follower]);
    }
}

#[test]
fn a_repair_finds_further_damage_in_its_own_segment() {
    let actions = [Write(1, 0, 1), Plain(1, 1), End(1, Commit), Plain(2, 1), Plain(3, 1)];
    for is_unclean in [false, true] {
        let (mut replicas, whole, _) = with_damage(&actions, 5, [&[3], if is_unclean { &[3] } else { &[] }]);
        let file = Disk::sim(replicas.sims[0].clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
        file.write_all_at(&[0; 30], 0).unwrap();
        let [log, other] = &mut replicas.logs;
        let (source, scrub) = (replica(other.reader()), other.scrub());
        let run = SegmentRepairOptions { is_compacted: true, ..repair_run(log, &source, NOW) };
        repair_as_follower(log, run, |own, run| match is_unclean {
            true => {
                let run = SegmentRepairOptions { replica: &|_| Err(io::ErrorKind::NotFound.into()), ..*run };
                own.repair_uncleanly(Offset(0), &run, &|offsets| scrub.salvage(offsets), &|_| Ok(())).map(drop)
            }
            false => own.repair(Offset(0), run).map(drop),
        })
        .unwrap();
        let expected = committed(&whole.reader()).0.into_iter().filter(|offset| !is_unclean || *offset != 3);
        assert_eq!(committed(&log.reader()).0, Vec::from_iter(expected));
    }
}

#[test]
fn no_results_are_trusted_unless_the_range_of_the_old_segments_says_so() {
    let (mut replicas, ..) = with_damage(&[Plain(0, 1), Write(1, 1, 1), End(1, Commit)], 3, [&[], &[0]]);
    let (follower, disk) = (&mut replicas.logs[1], Disk::sim(replicas.sims[1].clone()));
    follower.truncate_damage().unwrap();
    let known = || follower.scrub().salvage(&(Offset(1)..Offset(2))).unwrap().results.len();
    assert_eq!(known(), 1);

    let path = follower.previous_dir().unwrap().join("range");
    let bytes = crate::files::read_if_there(&disk, &path).unwrap().unwrap();
    let numbers = checkpoint::decode(checkpoint::without_checksum(&bytes).unwrap(), checkpoint::number::<i64>).unwrap();
    disk.write_atomic(&path, &checkpoint::with_checksum(&checkpoint::encode(numbers.iter()))).unwrap();
    assert_eq!(known(), 0);
}

#[test]
fn a_leader_without_its_index_gets_the_results_from_the_follower() {
    let actions = [Write(1, 0, 1), Write(2, 1, 1), Plain(2, 1), End(1, Commit), End(2, Abort), Plain(3, 1)];
    for follower in [2, 3] {
        assert_needs_no_index(0, &actions, 6, [&[0, 2, 3, 4], &[follower]]);
    }
}

#[test]
fn the_only_offset_of_a_gap_goes_to_the_abort_that_the_segment_lacks() {
    let actions = [Write(2, 0, 1), Write(1, 1, 1), End(2, Abort), End(1, Abort), Write(2, 2, 1), End(2, Commit)];
    assert_needs_no_index(0, &actions, 6, [&[1, 2], &[2]]);
    // Nobody knows the result of the first one, but its marker may be the one behind the gap.
    let actions = [Write(1, 0, 1), Write(3, 1, 1), End(3, Abort), End(1, Commit), Write(3, 2, 1), End(3, Commit)];
    assert_needs_no_index(0, &actions, 6, [&[2], &[0, 2]]);
}

#[test]
fn an_index_that_is_made_from_damaged_batches_aborts_nothing_that_the_other_replica_knows_as_committed() {
    let actions = [Write(1, 0, 1), Write(2, 1, 1), End(1, Commit), End(2, Abort), Write(1, 2, 1), End(1, Abort)];
    assert_needs_no_index(0, &actions, 6, [&[2], &[2]]);
    assert_needs_no_index(1, &actions, 6, [&[0, 2], &[2]]);
}

#[test]
fn a_log_without_its_index_aborts_a_transaction_that_the_other_one_has_compacted_away() {
    let actions = [
        Plain(0, 1),
        Write(1, 0, 2),
        Plain(1, 1),
        End(1, Abort),
        Plain(2, 1),
        Plain(3, 1),
        Write(1, 4, 1),
        End(1, Commit),
    ];
    let forget = |number| FORGET.map(|one| if let Compact(_, ms) = one { Compact(number, ms) } else { one });
    assert_needs_no_index(0, &[&actions[..], &forget(1), &forget(1), &forget(1)].concat(), 8, [&[0, 3], &[0]]);
}

#[test]
fn a_follower_that_sets_its_records_aside_twice_keeps_their_results() {
    let actions = [Plain(0, 1), Plain(1, 1), Write(1, 2, 1), Plain(3, 1), End(1, Commit), Plain(0, 2), Compact(0, 0)];
    let (mut replicas, whole, _) = with_damage(&actions, 2, [&[2, 3], &[3]]);
    replicas.logs[1].truncate_damage().unwrap();
    damage_in(&replicas, 1, Offset(1));
    assert_repairs_keep(Source::SetAside, &mut replicas, true, &whole, &[2]);
}

#[test]
fn a_followers_marker_names_a_gap_that_ends_in_its_next_segment() {
    let actions = [Write(1, 0, 1), End(1, Abort), Plain(0, 1), Write(1, 2, 1), End(1, Commit), Plain(1, 1)];
    assert_keeps_results(&[&actions[..], &FORGET].concat(), 2, [&[0], &[1, 2]]);
}

#[test]
fn a_needless_commit_marker_does_not_take_the_offset_of_an_abort_that_only_the_follower_needs() {
    let actions = [Write(1, 0, 1), Write(2, 1, 1), End(2, Abort), End(1, Commit), Write(2, 2, 1), End(2, Commit)];
    assert_keeps_results(&[&actions[..], &[Compact(0, 0); 2]].concat(), 6, [&[2, 3], &[2]]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(25, ProptestConfig::default().cases.max(200))))]

    #[test(long)]
    fn any_batches_may_be_lost(
        mut actions in prop::collection::vec(action(), 10..50),
        compacts in prop::bool::weighted(0.8),
        segment_len in 1..8_usize,
        [leader, follower] in [prop::collection::vec(0..20_i64, 1..6), prop::collection::vec(0..20_i64, 1..6)],
    ) {
        actions.retain(|one| !matches!(one, Damage(_)) && (compacts || !matches!(one, Compact(..))));
        assert_keeps_results(&actions, segment_len, [&leader, &follower]);
        (0..2).for_each(|forgetful| assert_needs_no_index(forgetful, &actions, segment_len, [&leader, &follower]));
    }
}
