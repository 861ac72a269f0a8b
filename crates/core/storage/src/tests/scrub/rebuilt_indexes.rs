//! Tests indexes of aborted transactions that are lost, and made again from damaged batches.

use record::ProducerId;
use record::TransactionResult::{Abort, Commit};

use super::replicas::Action::{self, Compact, End, Plain, Write};
use super::replicas::{Replicas, config, with_damage};
use super::*;
use crate::tests::transactions::committed;
use crate::{AbortedTransaction, files};

/// The files that are gone with the indexes of the damaged segments.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Loss {
    OnlyIndexes,
    /// The lists of damaged bytes, as before any check.
    AlsoDamage,
    /// The lists of damaged bytes and the inventory, as after a run of Kafka.
    AlsoInventory,
}

const LOSSES: [Loss; 3] = [Loss::OnlyIndexes, Loss::AlsoDamage, Loss::AlsoInventory];

/// The positions of the last bytes of a producer id, and of the type of a marker, in their batch.
const PRODUCER_ID: u64 = 50;
const MARKER_TYPE: u64 = 69;

/// The abort at offset 2 is the marker that the tests damage.
const ABORTED: [Action; 6] = [Plain(0, 1), Write(1, 1, 1), End(1, Abort), Write(1, 2, 1), End(1, Commit), Plain(3, 1)];

/// Restarts the log with this `number` without the indexes of its damaged segments.
fn lose_indexes(replicas: &mut Replicas, number: usize, loss: Loss) {
    let damaged = replicas.logs[number].reader().sealed_segments().into_iter().filter(|segment| segment.is_damaged);
    let dir = first_segment().with_file_name("");
    let mut paths = Vec::from_iter((loss == Loss::AlsoInventory).then(|| dir.join(files::INVENTORY)));
    for segment in damaged {
        paths.push(files::path(&dir, segment.base_offset, files::TXN_INDEX));
        paths.extend((loss != Loss::OnlyIndexes).then(|| files::path(&dir, segment.base_offset, files::DAMAGE)));
    }
    restart_without(replicas, number, &paths);
}

fn restart_without(replicas: &mut Replicas, number: usize, paths: &[PathBuf]) {
    let (log, sim) = (&mut replicas.logs[number], &mut replicas.sims[number]);
    log.dir().checkpoints().write_checkpoints().unwrap();
    std::mem::replace(log, create(&SimDisk::new(), config())).close().unwrap();
    for path in paths {
        let _ = Disk::sim(sim.clone()).remove_file(path);
    }
    *sim = sim.fork_after_process_crash();
    *log = open(sim, config(), LastShutdown::Clean);
}

/// Checks that no consumer of committed records gets those at offset 1, and that the damage is reported.
#[track_caller]
fn assert_holds_back(log: &Log) {
    let reader = log.reader();
    let read = reader.read_committed(Offset(1), ReadOptions::up_to(reader.last_stable(reader.end())));
    let aborted = read.map(|read| read.map(|(_, aborted)| aborted));
    assert!(matches!(aborted, Err(ReadError::Corrupt { .. })), "{aborted:?}");
    assert!(reader.damaged_segments() == 1 && reader.has_known_damage(Offset(0)));
}

/// Returns two logs with [`ABORTED`] in their active segments. The first one has damage in the abort marker.
fn with_unnoticed_damage() -> Replicas {
    let mut replicas = Replicas::with(&config());
    ABORTED[..4].iter().for_each(|action| replicas.run(*action));
    flip(&replicas, 0, 2, MARKER_TYPE);
    replicas
}

/// Flips the lowest bit of the byte `at` in the batch at `offset` of the first segment. No check follows.
fn flip(replicas: &Replicas, number: usize, offset: i64, at: u64) {
    let reader = replicas.logs[number].reader();
    let (_, batch) = reader.read_at(Offset(offset), ReadOptions::up_to(reader.end())).unwrap().unwrap();
    let file = Disk::sim(replicas.sims[number].clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, batch.position + at).unwrap();
    file.write_all_at(&[byte[0] ^ 1], batch.position + at).unwrap();
}

/// Returns the paths of the first log's files with these `extensions`.
fn files_with(replicas: &Replicas, extensions: &[&str]) -> Vec<PathBuf> {
    let (disk, dir) = (Disk::sim(replicas.sims[0].clone()), first_segment().with_file_name(""));
    let paths =
        |extension| files::offsets(&disk, &dir, extension).unwrap().into_iter().map(move |base| (base, extension));
    extensions.iter().flat_map(|one| paths(*one)).map(|(base, extension)| files::path(&dir, base, extension)).collect()
}

/// Checks the first log, and repairs its first segment with the second one.
fn repair_first(replicas: &mut Replicas) {
    replicas.seal();
    assert_eq!(check_all(&replicas.logs[0]).len(), 1);
    let [damaged, intact] = &mut replicas.logs;
    repair_all(damaged, &intact.reader()).unwrap();
}

#[test]
fn no_abort_becomes_a_commit_if_all_replicas_have_lost_it() {
    for loss in LOSSES {
        let mut replicas = with_damage(&ABORTED, 6, [&[2], &[2]]);
        for number in 0..2 {
            lose_indexes(&mut replicas, number, loss);
            assert_holds_back(&replicas.logs[number]);
            restart_without(&mut replicas, number, &[first_segment().with_extension(files::TXN_NOTE)]);
        }
        check_all(&replicas.logs[0]);
        let refused = salvage(&mut replicas.logs[0], &TransactionResults::new());
        assert!(matches!(refused, Err(RepairError::Undecided(ProducerId(1)))), "{loss:?}: {refused:?}");
        assert_holds_back(&replicas.logs[0]);
        salvage(&mut replicas.logs[0], &[(ProducerId(1), Abort)].into()).unwrap();
        assert_eq!(committed(&replicas.logs[0].reader()).0[..3], [0, 3, 5], "{loss:?}");
    }
}

#[test]
fn consumers_wait_for_the_repair_of_a_segment_that_has_lost_an_abort_twice() {
    for (is_sealed, restarts) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut replicas = with_unnoticed_damage();
        let seal = |log: &mut Log| (log.seal().unwrap(), log.flush().unwrap());
        replicas.logs.iter_mut().filter(|_| is_sealed).for_each(|log| _ = seal(log));
        let index = first_segment().with_extension(files::TXN_INDEX);
        if restarts {
            restart_without(&mut replicas, 0, &[index]);
        } else {
            Disk::sim(replicas.sims[0].clone()).open(&index, OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
        }
        assert_holds_back(&replicas.logs[0]);

        replicas.run(End(1, Commit));
        repair_first(&mut replicas);
        assert_eq!(committed(&replicas.logs[0].reader()).0, [0, 3], "{is_sealed}, {restarts}");
        restart_without(&mut replicas, 0, &[]);
        assert_eq!(
            (committed(&replicas.logs[0].reader()).0, replicas.logs[0].reader().damaged_segments()),
            (vec![0, 3], 0)
        );
    }
}

#[test]
fn a_doubtful_index_is_made_again_when_the_damage_is_gone() {
    let mut replicas = with_unnoticed_damage();
    replicas.logs[0].seal().unwrap();
    restart_without(&mut replicas, 0, &[first_segment().with_extension(files::TXN_INDEX)]);
    let intact = replicas.logs[1].reader().read_bytes(Offset(0), u32::MAX).unwrap();
    let file = Disk::sim(replicas.sims[0].clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
    file.write_all_at(&intact, 0).unwrap();

    assert_eq!(check_all(&replicas.logs[0]), [(Offset(0), vec![])]);
    patch_all(&mut replicas.logs[0], &[]).unwrap();
    assert_eq!((committed(&replicas.logs[0].reader()).0, replicas.logs[0].reader().damaged_segments()), (vec![0], 0));
}

#[test]
fn a_segment_without_any_index_is_doubtful_if_its_only_abort_is_damaged() {
    for is_sealed in [false, true] {
        let mut replicas = with_unnoticed_damage();
        replicas.logs.iter_mut().filter(|_| is_sealed).for_each(|log| log.seal().unwrap());
        let mut paths =
            files_with(&replicas, &[files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_INDEX, files::TXN_NOTE]);
        paths.push(first_segment().with_file_name(files::INVENTORY));
        restart_without(&mut replicas, 0, &paths);
        assert_holds_back(&replicas.logs[0]);
    }
}

#[test]
fn damage_behind_the_loss_of_the_active_index_is_noticed() {
    let replicas = with_unnoticed_damage();
    flip(&replicas, 0, 2, MARKER_TYPE);
    let index = first_segment().with_extension(files::TXN_INDEX);
    Disk::sim(replicas.sims[0].clone()).open(&index, OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    assert_eq!(committed(&replicas.logs[0].reader()).0, [0]);
    flip(&replicas, 0, 2, MARKER_TYPE);
    assert_holds_back(&replicas.logs[0]);
}

#[test]
fn damage_outside_of_all_transactions_holds_back_no_other_record() {
    let mut replicas = with_damage(&ABORTED, 6, [&[0], &[]]);
    lose_indexes(&mut replicas, 0, Loss::AlsoInventory);
    let reader = replicas.logs[0].reader();
    let (_, aborted) = reader.read_committed(Offset(1), ReadOptions::up_to(reader.end())).unwrap().unwrap();
    assert_eq!(Vec::from_iter(aborted.iter().map(|one| one.first_offset.0)), [1]);
}

#[test]
fn a_start_without_snapshots_takes_no_lasting_transaction_from_a_damaged_header() {
    let actions = [Plain(0, 1), Write(2, 1, 1), End(2, Commit), Write(2, 2, 1), End(2, Abort), Plain(3, 1)];
    for damaged in [1, 2] {
        let mut replicas = Replicas::with(&config());
        for segment in actions.chunks(3) {
            segment.iter().for_each(|action| replicas.run(*action));
            replicas.logs.iter_mut().for_each(|log| log.seal().unwrap());
        }
        flip(&replicas, 0, damaged, PRODUCER_ID);
        let paths = files_with(&replicas, &[files::SNAPSHOT, files::TXN_INDEX]);
        restart_without(&mut replicas, 0, &paths);
        if damaged == 2 {
            assert_holds_back(&replicas.logs[0]);
        }
        repair_first(&mut replicas);
        assert_eq!(committed(&replicas.logs[0].reader()), (vec![0, 1, 5], 6), "{damaged}");
    }
}

/// Checks that a consumer of committed records that begins at `offset` gets the right result, or has to wait.
#[track_caller]
fn assert_result_or_waits(log: &Log, offset: i64, producer: i64, is_aborted: bool, case: &str) {
    let reader = log.reader();
    let options = ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.last_stable(reader.end())) };
    match reader.read_committed(Offset(offset), options) {
        Ok(Some((_, aborted))) => {
            let covers = |one: &AbortedTransaction| one.producer_id.0 == producer && one.first_offset.0 <= offset;
            assert_eq!(aborted.iter().any(covers), is_aborted, "offset {offset} {case}");
        }
        Ok(None) | Err(ReadError::Corrupt { .. }) => {}
        Err(error) => panic!("{error} at offset {offset} {case}"),
    }
}

#[test]
fn a_damaged_marker_changes_no_result_whichever_files_are_lost() {
    let first = [Write(1, 1, 1), End(1, Abort), Write(2, 2, 1), End(2, Commit), Plain(0, 1)];
    let second = [Write(2, 3, 1), End(2, Abort), Write(1, 4, 1), End(1, Commit)];
    let kinds = [files::OFFSET_INDEX, files::TXN_INDEX, files::TXN_NOTE, files::SNAPSHOT];
    let damages = [(1, PRODUCER_ID), (1, MARKER_TYPE), (3, PRODUCER_ID), (3, MARKER_TYPE)];
    for (case, (marker, at)) in (0..1 << 6).flat_map(|case| damages.map(|damage| (case, damage))) {
        let has = |bit: usize| case >> bit & 1 == 1;
        let mut replicas = Replicas::with(&config());
        for (actions, is_sealed) in [(&first[..], true), (&second, has(4))] {
            actions.iter().for_each(|action| replicas.run(*action));
            replicas.logs.iter_mut().filter(|_| is_sealed).for_each(|log| log.seal().unwrap());
        }
        flip(&replicas, 0, marker, at);
        let mut paths = files_with(&replicas, &Vec::from_iter((0..4).filter(|bit| has(*bit)).map(|bit| kinds[bit])));
        paths.extend(has(5).then(|| first_segment().with_file_name(files::INVENTORY)));
        let case = format!("with damage at byte {at} of offset {marker}, sealed: {}, without {paths:?}", has(4));
        for lost in [&paths[..], &[]] {
            restart_without(&mut replicas, 0, lost);
            for (offset, producer, is_aborted) in [(0, 1, true), (2, 2, false), (5, 2, true), (7, 1, false)] {
                assert_result_or_waits(&replicas.logs[0], offset, producer, is_aborted, &case);
            }
        }
        repair_first(&mut replicas);
        assert_eq!(committed(&replicas.logs[0].reader()), (vec![2, 4, 7], 9), "{case}");
    }
}

#[test]
fn a_gap_in_front_of_the_last_batch_is_no_damage_without_the_note_about_compactions() {
    let mut replicas = Replicas::with(&config());
    [Write(1, 1, 1), Write(1, 2, 1), End(1, Commit), Plain(3, 1), Plain(3, 2)]
        .into_iter()
        .for_each(|one| replicas.run(one));
    replicas.logs[0].seal().unwrap();
    replicas.run(Compact(0));
    let mut paths = files_with(&replicas, &[files::OFFSET_INDEX, files::TIME_INDEX, files::TXN_INDEX]);
    paths.extend([files::OFFSET_GAPS, files::INVENTORY].map(|name| first_segment().with_file_name(name)));
    restart_without(&mut replicas, 0, &paths);
    assert_eq!(
        (committed(&replicas.logs[0].reader()).0, replicas.logs[0].reader().damaged_segments()),
        (vec![0, 1, 4], 0)
    );
}

#[test]
fn the_only_offset_of_a_gap_has_room_for_one_marker() {
    for (lost, other) in [(1, 2), (2, 1)] {
        let ends = [End(lost, Abort), Write(lost, 3, 1), End(lost, Commit), End(other, Commit)];
        let actions = [&[Write(lost, 1, 1), Write(other, 2, 1)][..], &ends].concat();
        let mut replicas = with_damage(&actions, 6, [&[], &[]]);
        (0..2).for_each(|number| flip(&replicas, number, 2, MARKER_TYPE));
        replicas.logs.iter().for_each(|log| _ = check_all(log));
        (0..2).for_each(|number| lose_indexes(&mut replicas, number, Loss::AlsoInventory));
        check_all(&replicas.logs[0]);
        let impossible =
            salvage(&mut replicas.logs[0], &[(ProducerId(lost), Abort), (ProducerId(other), Abort)].into());
        assert!(matches!(impossible, Err(RepairError::NoRoom(_))), "{impossible:?}");
        salvage(&mut replicas.logs[0], &[(ProducerId(lost), Abort), (ProducerId(other), Commit)].into()).unwrap();
        assert_eq!(committed(&replicas.logs[0].reader()).0[..2], [1, 3], "{lost}");
    }
}
