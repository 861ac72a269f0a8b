//! Tests of replicas that have missed an unclean repair, or whose leader has.

use std::cell::RefCell;

use record::{LeaderEpoch, ReplicatedBatches};

use super::compacted_logs::Action::Plain;
use super::compacted_logs::Replicas;
use super::lost_markers::give_up;
use super::returned_files::assert_repairs;
use super::returned_records::{config, run_sealed};
use super::*;
use crate::LogConfig;
use crate::tests::compaction::{begin_segment, compact, header, keyed, try_compact};
use crate::tests::forks::fork;

/// Returns a log that has given up its first batch and announced that, and a copy of its disk from before the damage.
fn repaired(sim: &SimDisk, config: LogConfig) -> (Log, SimDisk) {
    let mut log = create(sim, config);
    (0..3).for_each(|key| _ = append(&mut log, &[keyed(Compression::None, &[(&key.to_string(), Some("value"))])]));
    log.flush().unwrap();
    let snapshot = sim.fork_after_process_crash();
    log.seal().unwrap();
    log.flush().unwrap();
    overwrite(sim, 65, |byte| !byte, 1);
    check_all(&log);
    let (scrub, run) = (log.scrub(), repair_run(&log, &|_| Err(io::ErrorKind::NotFound.into()), NOW));
    let log = RefCell::new(log);
    let announce = |lost: &[_]| Ok(log.borrow_mut().announce_given_up(lost, EPOCH, NOW).map_err(io::Error::other)?);
    scrub.repair_uncleanly(Offset(0), &run, &|_| Ok(Default::default()), &announce).unwrap();
    (log.into_inner(), snapshot)
}

fn catch_up(follower: &mut Log, leader: &Log) {
    copy_below(follower, leader, i64::MAX);
}

fn copy_below(follower: &mut Log, leader: &Log, end: i64) {
    let mut batches = read_all(&leader.reader()).unwrap();
    batches.retain(|batch| (follower.reader().end().offset.0..end).contains(&batch.base));
    let bytes = bytes_of(&batches);
    let batches = ReplicatedBatches::check(&bytes).unwrap();
    let announcements: Vec<_> = batches.iter().filter_map(|batch| GivenUpAnnouncement::read(&batch)).collect();
    follower.follow_announcements(&announcements, false).unwrap();
    follower.append_as_follower(&batches, NOW).unwrap();
}

/// Does what the scrubber does if the leader has no markers.
fn revoke_all(follower: &mut Log) {
    assert!(follower.listed_repairs().unwrap().iter().all(|repair| follower.revoke_markers(&repair.offsets)));
}

#[track_caller]
fn assert_becomes_equal(follower: &mut Log, leader: &Log) {
    catch_up(follower, leader);
    repair_all(follower, &leader.reader()).unwrap();
    assert_eq!(
        (read_all(&follower.reader()).unwrap(), follower.damage()),
        (read_all(&leader.reader()).unwrap(), vec![])
    );
}

#[test]
fn a_replica_from_before_the_repair_gives_up_the_same_records_whatever_crashes() {
    let (leader, snapshot) = repaired(&SimDisk::new(), small());
    let original = Disk::sim(snapshot.clone()).read(&first_segment()).unwrap();
    let mut follower = open(&snapshot, small(), LastShutdown::ProcessCrash);
    snapshot.forget_history();
    catch_up(&mut follower, &leader);
    assert!(matches!(read_batch(&follower.reader(), Offset(0)), Err(ReadError::Corrupt { .. })));
    assert_becomes_equal(&mut follower, &leader);
    for crashed in snapshot.crash_points() {
        let lost_all = crashed.power_failure(PowerLossOutcome::None);
        assert_becomes_equal(&mut open(&crashed, small(), LastShutdown::ProcessCrash), &leader);
        assert_becomes_equal(&mut open(&lost_all, small(), LastShutdown::PowerFailure), &leader);
    }
    let kept = Path::new("/data/quarantine").join(NAME).join(first_segment().file_name().unwrap());
    assert_eq!(Disk::sim(snapshot).read(&kept).unwrap(), original);
}

#[test]
fn an_announcement_changes_nothing_in_a_replica_that_has_the_markers_or_the_damage() {
    let sim = SimDisk::new();
    let (leader, snapshot) = repaired(&sim, small());
    let mut log = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    log.truncate_to(Offset(3)).unwrap();
    overwrite(&snapshot, 65, |byte| !byte, 1);
    for mut follower in [log, open(&snapshot, small(), LastShutdown::Clean), create(&SimDisk::new(), small())] {
        catch_up(&mut follower, &leader);
        assert!(!follower.reader().is_overwritten(Offset(0)));
    }
}

#[test]
fn a_replica_takes_the_records_back_if_its_leader_is_from_before_the_repair() {
    let sim = SimDisk::new();
    let (follower, snapshot) = repaired(&sim, small());
    let leader = open(&snapshot, small(), LastShutdown::ProcessCrash);
    // The list may be lost, or lack a repair after a crash.
    let unlisted = sim.fork_after_process_crash();
    Disk::sim(unlisted.clone()).remove_file(&files(&unlisted, "unclean-repairs")[0]).unwrap();
    for mut follower in [follower, open(&unlisted, small(), LastShutdown::ProcessCrash)] {
        follower.truncate_to_quarantine(Offset(3)).unwrap();
        assert!(follower.damage().is_empty(), "the leader may need the markers");
        revoke_all(&mut follower);
        assert_becomes_equal(&mut follower, &leader);
    }
}

#[test]
fn a_truncation_within_a_disowned_or_damaged_segment_keeps_its_bytes() {
    for (is_disowned, to_quarantine) in [(true, true), (true, false), (false, true), (false, false)] {
        let sim = SimDisk::new();
        let (mut follower, snapshot) = repaired(&sim, small());
        let leader = open(&snapshot, small(), LastShutdown::ProcessCrash);
        if is_disowned {
            revoke_all(&mut follower);
        } else {
            overwrite(&sim, 65, |byte| !byte, 1);
            check_all(&follower);
        }
        let original = Disk::sim(sim.clone()).read(&first_segment()).unwrap();
        match to_quarantine {
            true => _ = follower.truncate_to_quarantine(Offset(1)).unwrap(),
            false => _ = follower.truncate_to(Offset(1)).unwrap(),
        }
        let (disk, quarantine) = (Disk::sim(sim), Path::new("/data/quarantine").join(NAME));
        let mut kept = disk.read_dir(&quarantine).unwrap().into_iter();
        assert!(kept.any(|entry| disk.read(&quarantine.join(entry.name)).unwrap() == original));
        follower.seal().unwrap();
        assert_becomes_equal(&mut follower, &leader);
    }
}

#[test]
fn a_follower_copies_the_rest_of_a_file_that_is_cut_short_while_it_runs() {
    let sim = SimDisk::new();
    let ((mut follower, batches), (leader, _)) = (filled(&sim), filled(&SimDisk::new()));
    let file = Disk::sim(sim.clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
    file.set_len(batches[0].bytes.len() as u64 + 20).unwrap();
    check_all(&follower);
    follower.truncate_damage().unwrap();
    assert_becomes_equal(&mut follower, &leader);
}

#[test]
fn a_replica_with_the_markers_alone_announces_them_or_takes_the_records_back_whatever_crashes() {
    let ((leader, snapshot), sim) = (repaired(&SimDisk::new(), small()), SimDisk::new());
    let old = || open(&snapshot.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    let mut copy = create(&sim, small());
    sim.forget_history();
    copy_below(&mut copy, &leader, 3);
    copy.flush().unwrap();
    let mut with_markers = 0;
    for crashed in sim.crash_points() {
        let start = || open(&crashed.power_failure(PowerLossOutcome::All), small(), LastShutdown::PowerFailure);
        let mut outdated = start();
        revoke_all(&mut outdated);
        assert_becomes_equal(&mut outdated, &old());
        let (mut elected, mut follower) = (start(), old());
        follower.truncate_to(elected.reader().end().offset).unwrap();
        with_markers += usize::from(elected.announce_unannounced(LeaderEpoch(EPOCH.0 + 1), NOW).unwrap());
        assert!(!elected.announce_unannounced(LeaderEpoch(EPOCH.0 + 1), NOW).unwrap());
        assert_becomes_equal(&mut follower, &elected);
    }
    assert!(with_markers > 0);
}

#[test]
fn a_replica_that_has_the_announcement_does_not_repeat_it() {
    let (mut leader, _) = repaired(&SimDisk::new(), small());
    let sim = SimDisk::new();
    let mut copy = create(&sim, small());
    copy_below(&mut copy, &leader, 3);
    catch_up(&mut copy, &leader);
    let mut restarted = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    for log in [&mut leader, &mut copy, &mut restarted] {
        assert!(!log.announce_unannounced(EPOCH, NOW).unwrap());
    }
}

#[test]
fn a_copy_that_has_compacted_behind_the_markers_keeps_its_segments_when_they_are_announced() {
    let config = LogConfig { is_compacted: true, segment_bytes: 100, ..small() };
    let sim = SimDisk::new();
    let leader = &mut create(&sim, config.clone());
    for key in ["first", "lost", "last"] {
        append(leader, &[keyed(Compression::None, &[(key, Some("value"))])]);
        leader.seal().unwrap();
    }
    leader.flush().unwrap();
    Disk::sim(sim.clone()).open(&files(&sim, ".log")[1], OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    check_all(leader);
    give_up(leader).unwrap();
    let mut copy = create(&SimDisk::new(), config);
    catch_up(&mut copy, leader);
    copy.flush().unwrap();
    compact(&mut copy, NOW.0);
    announce(leader, Offset(1)..Offset(2));
    catch_up(&mut copy, leader);
    assert_eq!(copy.reader().damaged_segments(), 0);
}

#[test]
fn an_announcement_that_is_given_up_is_made_again() {
    let sim = SimDisk::new();
    let (mut leader, snapshot) = repaired(&sim, small());
    leader.seal().unwrap();
    leader.flush().unwrap();
    Disk::sim(sim.clone()).open(&files(&sim, ".log")[1], OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    check_all(&leader);
    announce(&mut leader, Offset(3)..Offset(4));
    give_up(&leader).unwrap();
    assert!(leader.announce_unannounced(EPOCH, NOW).unwrap());
    assert_becomes_equal(&mut open(&snapshot, small(), LastShutdown::ProcessCrash), &leader);
}

#[test]
fn the_entry_of_a_repair_that_was_truncated_does_not_hide_an_announcement() {
    let (mut log, _) = repaired(&SimDisk::new(), small());
    log.postpone_announcements(&[GivenUpAnnouncement { offsets: Offset(2)..Offset(9), compacted_to: Offset(0) }])
        .unwrap();
    assert!(!log.announce_unannounced(EPOCH, NOW).unwrap());
}

/// Repairs the first segment uncleanly with the `others` batches of another replica. Returns the given-up offsets.
fn give_up_with(log: &mut Log, others: &[ExpectedBatch]) -> Vec<Range<Offset>> {
    give_up_as(false, log, others)
}

fn give_up_as(is_compacted: bool, log: &mut Log, others: &[ExpectedBatch]) -> Vec<Range<Offset>> {
    check_all(log);
    let salvage = |lost: &Range<Offset>| {
        let is_wanted = |one: &&ExpectedBatch| header(one).next_offset() > lost.start && one.base < lost.end.0;
        Ok(crate::SalvagedBatches::of(others.iter().filter(is_wanted).flat_map(|one| one.bytes.clone()).collect()))
    };
    let (scrub, run, log) =
        (log.scrub(), repair_run(log, &|_| Err(io::ErrorKind::NotFound.into()), NOW), RefCell::new(log));
    let announce = |lost: &[_]| Ok(log.borrow_mut().postpone_announcements(lost).map_err(io::Error::other)?);
    scrub.repair_uncleanly(Offset(0), &SegmentRepairOptions { is_compacted, ..run }, &salvage, &announce).unwrap().1
}

/// Returns a log that has given up three batches of three records, and these batches.
fn given_up_whole(sim: &SimDisk) -> (Log, Vec<ExpectedBatch>) {
    let mut log = create(sim, LogConfig { segment_bytes: 1 << 20, ..small() });
    (0..3).for_each(|_| _ = append(&mut log, &[batch(Compression::None, &[1, 2, 3], 20)]));
    log.seal().unwrap();
    log.flush().unwrap();
    let originals = read_all(&log.reader()).unwrap();
    Disk::sim(sim.clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    assert_eq!(give_up_with(&mut log, &[]), [Offset(0)..Offset(9)]);
    (log, originals)
}

#[test]
fn a_second_repair_leaves_out_an_old_batch_that_overlaps_a_marker() {
    // The list may be lost, or lack a repair after a crash.
    for removed in [&["sealed-segments"][..], &["sealed-segments", "unclean-repairs"]] {
        let sim = SimDisk::new();
        let (mut log, originals) = given_up_whole(&sim);
        // Another marker stands in front, as for a transaction that ended in the gap, and is damaged.
        let (disk, note) = (Disk::sim(sim.clone()), log.listed_repairs().unwrap().remove(0));
        let mut front = record::with_given_up(&record::placeholder_marker(Offset(0)), &note, 0);
        front[12..16].copy_from_slice(&EPOCH.0.to_be_bytes());
        front[70] ^= 1;
        log.close().unwrap();
        disk.write_atomic(&first_segment(), &[front, disk.read(&first_segment()).unwrap()].concat()).unwrap();
        removed.iter().for_each(|name| disk.remove_file(&files(&sim, name)[0]).unwrap());
        let mut log = open(&sim, small(), LastShutdown::Unknown);
        assert_eq!(give_up_with(&mut log, &originals), [Offset(6)..Offset(8)]);
        assert_eq!((&read_all(&log.reader()).unwrap()[..2], log.damage()), (&originals[..2], vec![]));
    }
}

#[test]
fn a_second_repair_marks_what_stays_given_up_when_other_records_come_back() {
    for is_compacted in [false, true] {
        let (mut log, originals) = given_up_whole(&SimDisk::new());
        revoke_all(&mut log);
        assert_eq!(give_up_as(is_compacted, &mut log, &originals[1..]), [Offset(0)..Offset(3)]);
        assert_eq!(read_all(&log.reader()).unwrap()[1..], originals[1..]);
        let compared: Vec<_> = log.listed_repairs().unwrap().into_iter().map(|repair| repair.offsets).collect();
        assert_eq!(compared, [Offset(0)..Offset(3), Offset(3)..Offset(9)]);
    }
}

#[test]
fn a_fork_announces_the_markers_that_it_has_without_their_announcement() {
    for (end, expected) in [(3, true), (4, false)] {
        let mut fork = fork(&repaired(&SimDisk::new(), small()).0, end);
        assert_eq!(fork.announce_unannounced(LeaderEpoch(EPOCH.0 + 1), NOW).unwrap(), expected);
    }
}

#[test]
fn a_replica_that_was_repaired_with_markers_announces_them() {
    let (leader, snapshot) = repaired(&SimDisk::new(), small());
    let mut returning = open(&snapshot.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    let mut log = open(&snapshot, small(), LastShutdown::ProcessCrash);
    log.seal().unwrap();
    log.flush().unwrap();
    overwrite(&snapshot, 65, |byte| !byte, 1);
    check_all(&log);
    let source = replica(leader.reader());
    let (scrub, run, log) = (log.scrub(), repair_run(&log, &source, NOW), RefCell::new(log));
    let expect = |markers: &[_]| Ok(log.borrow_mut().expect_markers(markers, true).map_err(io::Error::other)?);
    scrub.repair(Offset(0), &SegmentRepairOptions { expect_markers: &expect, ..run }).unwrap();
    let mut elected = log.into_inner();
    elected.announce_unannounced(LeaderEpoch(EPOCH.0 + 1), NOW).unwrap();
    assert_becomes_equal(&mut returning, &elected);
}

#[test]
fn a_replica_that_has_never_stopped_gives_up_the_same_records() {
    let (leader, snapshot) = repaired(&SimDisk::new(), small());
    let mut follower = create(&SimDisk::new(), small());
    catch_up(&mut follower, &open(&snapshot, small(), LastShutdown::ProcessCrash));
    assert_becomes_equal(&mut follower, &leader);
}

#[test]
fn a_replica_gets_the_values_back_that_only_it_has_compacted_away_for_given_up_records() {
    // The first segment becomes empty, or keeps another key.
    for first_keys in [&["key"][..], &["key", "other"]] {
        let (config, sim) = (LogConfig { is_compacted: true, segment_bytes: 100, ..small() }, SimDisk::new());
        let mut leader = create(&sim, config.clone());
        for keys in [first_keys, &["key"]] {
            append(&mut leader, &[keyed(Compression::None, &Vec::from_iter(keys.iter().map(|key| (*key, Some("v")))))]);
            leader.seal().unwrap();
        }
        leader.flush().unwrap();
        let copies = [(); 3].map(|()| sim.fork_after_process_crash());
        let [mut further, mut equal, mut compacted] =
            copies.each_ref().map(|copy| open(copy, config.clone(), LastShutdown::ProcessCrash));
        [&mut further, &mut equal, &mut compacted].into_iter().for_each(|log| _ = compact(log, NOW.0));
        let lost = Offset(first_keys.len() as i64)..Offset(first_keys.len() as i64 + 1);
        Disk::sim(sim.clone()).open(&files(&sim, ".log")[1], OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
        check_all(&leader);
        give_up(&leader).unwrap();
        [&mut leader, &mut compacted].into_iter().for_each(|log| announce(log, lost.clone()));

        catch_up(&mut further, &leader);
        assert_repairs(&open(&copies[0].fork_after_process_crash(), config, LastShutdown::ProcessCrash), &leader);
        assert_repairs(&further, &leader);
        catch_up(&mut equal, &compacted);
        assert!(!equal.reader().has_known_damage(Offset(0)));
    }
}

#[test]
fn a_compaction_that_has_failed_at_the_damage_outdates_no_segment() {
    let (sim, config) = (SimDisk::new(), LogConfig { is_compacted: true, ..small() });
    let mut follower = create(&sim, config.clone());
    for _ in 0..2 {
        append(&mut follower, &[keyed(Compression::None, &[("key", Some("value"))])]);
        follower.seal().unwrap();
    }
    follower.flush().unwrap();
    let mut leader = open(&sim.fork_after_process_crash(), config, LastShutdown::ProcessCrash);
    announce(&mut leader, Offset(1)..Offset(2));
    Disk::sim(sim.clone()).open(&files(&sim, ".log")[1], OpenMode::ReadWrite).unwrap().write_all_at(b"x", 30).unwrap();
    try_compact(&follower, NOW, MEMORY).unwrap_err();
    catch_up(&mut follower, &leader);
    assert!(!follower.reader().has_known_damage(Offset(0)));
}

#[test]
fn compactions_keep_an_announcement() {
    let (mut log, _) = repaired(&SimDisk::new(), LogConfig { is_compacted: true, ..small() });
    for round in 0..3 {
        begin_segment(&mut log);
        log.seal().unwrap();
        compact(&mut log, NOW.0 + round * 2 * RULES.delete_retention_ms);
    }
    let marker = read_all(&log.reader()).unwrap().into_iter().find(|batch| header(batch).base_offset == Offset(3));
    let announced = record::GivenUpAnnouncement::read(&record::Batch::parse(&marker.unwrap().bytes).unwrap());
    assert_eq!(announced.map(|one| one.offsets), Some(Offset(0)..Offset(1)));
}

#[test]
fn a_segment_is_still_checked_when_a_truncation_has_made_it_the_active_one() {
    let mut replicas = Replicas::with(&config());
    (0..3).for_each(|key| replicas.run(Plain(key, 1)));
    run_sealed(&mut replicas, &[Plain(3, 1)]);
    let file = Disk::sim(replicas.sims[0].clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
    file.write_all_at(b"bad", 30).unwrap();
    for (log, is_damaged) in replicas.logs.iter_mut().zip([true, false]) {
        log.truncate_to(Offset(2)).unwrap();
        assert_eq!(log.scrub().finds_damage_in_active_segment(Timestamp(i64::MIN), &|_| Ok(())).unwrap(), is_damaged);
    }
}
