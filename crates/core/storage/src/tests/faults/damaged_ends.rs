//! Tests that a start takes no damaged batch at the end of a log for an interrupted write.

use std::path::Path;

use host::{Disk, SimDisk};
use record::{Compression, Offset};

use crate::LastShutdown::{Clean, PowerFailure, ProcessCrash, Unknown};
use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig, LossKind, LossNote};

const END: Offset = Offset(9);

fn one_batch() -> Vec<u8> {
    batch(Compression::None, &[NOW.0; 3], 5)
}

/// Returns a disk with a log of three batches. Its checkpoints have their end only if it `was_closed`.
fn written(was_closed: bool) -> SimDisk {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &[one_batch(), one_batch(), one_batch()]);
    let dir = log.dir().clone();
    if was_closed {
        log.close().unwrap();
    }
    dir.checkpoints().write_checkpoints().unwrap();
    sim
}

/// Changes the segment on a copy of the disk, and opens the log there. Also returns the changed bytes.
fn changed(sim: &SimDisk, stop: LastShutdown, change: impl FnOnce(&mut Vec<u8>)) -> (SimDisk, Log, Vec<u8>) {
    let sim = sim.fork_after_process_crash();
    let mut bytes = segment(&sim);
    change(&mut bytes);
    Disk::sim(sim.clone()).write_atomic(&files(&sim, ".log")[0], &bytes).unwrap();
    let log = open(&sim, LogConfig::default(), stop);
    (sim, log, bytes)
}

fn segment(sim: &SimDisk) -> Vec<u8> {
    Disk::sim(sim.clone()).read(&files(sim, ".log")[0]).unwrap()
}

#[test]
fn no_flipped_bit_in_the_last_batch_takes_its_bytes_or_its_offsets() {
    let len = one_batch().len();
    let closed = [Clean, ProcessCrash, PowerFailure, Unknown].map(|stop| (stop, true));
    for (stop, was_closed) in closed.into_iter().chain([(ProcessCrash, false)]) {
        let sim = written(was_closed);
        for (at, mask) in (0..len).flat_map(|at| [(at, 0x01), (at, 0x10), (at, 0x80)]) {
            let case = format!("byte {at}, mask {mask}, {stop:?}, closed: {was_closed}");
            let (sim, log, bytes) = changed(&sim, stop, |bytes| bytes[2 * len + at] ^= mask);
            assert_eq!(log.reader().end().offset, END, "{case}");
            assert!(
                stop != ProcessCrash || !log.dir().session().has_cut(NAME),
                "it must win against shorter logs: {case}"
            );
            let again = open(&sim, LogConfig::default(), PowerFailure);
            assert_eq!((again.reader().end().offset, segment(&sim)), (END, bytes), "{case}");
        }
    }
}

#[test]
fn a_checkpoint_tells_the_end_of_batches_that_have_lost_their_headers() {
    let (sim, len) = (written(true), one_batch().len());
    for stop in [Clean, ProcessCrash, PowerFailure] {
        for (from, byte) in [(0, 0), (len + 30, 0), (2 * len, 0xEE)] {
            let (_, mut log, _) = changed(&sim, stop, |bytes| bytes[from..].fill(byte));
            assert_eq!((log.damage().len(), append(&mut log, &[one_batch()])), (1, END), "{stop:?}, from {from}");
            assert_eq!(log.dir().losses().has_lost_end(NAME), stop != Clean, "a checkpoint may be old");
        }
    }
}

#[test]
fn bytes_that_nothing_explains_are_kept_in_the_quarantine() {
    let len = one_batch().len();
    let (sim, log, _) = changed(&written(false), ProcessCrash, |bytes| bytes[2 * len..].fill(0xEE));
    let copy = format!("/data/quarantine/{NAME}/{:020}-{}-{len}", 0, 2 * len);
    assert_eq!(Disk::sim(sim).read(Path::new(&copy)).unwrap(), vec![0xEE; len]);
    assert!(log.dir().losses().has_lost_end(NAME));
    let (_, log, _) = changed(&written(false), ProcessCrash, |bytes| bytes[2 * len..].fill(0));
    assert!(log.dir().losses().has_lost_end(NAME), "only a power failure leaves zeros");
}

/// Some filesystems leave any bytes in a write that wasn't synced, and that must stop no consumer.
#[test]
fn a_wrong_batch_that_a_power_failure_may_have_taken_is_set_aside_and_reported() {
    let (sim, len) = (written(false), one_batch().len());
    // The leader epoch makes no batch invalid.
    for at in (0..12).chain(16..len) {
        let (sim, log, bytes) = changed(&sim, PowerFailure, |bytes| bytes[2 * len + at] ^= 0x10);
        let copy = format!("/data/quarantine/{NAME}/{:020}-{}-{len}", 0, 2 * len);
        assert_eq!(Disk::sim(sim).read(Path::new(&copy)).unwrap(), bytes[2 * len..], "byte {at}");
        assert!(log.dir().losses().has_lost_end(NAME) && log.damage().is_empty(), "byte {at}");
    }
    let (_, log, _) = changed(&sim, PowerFailure, |bytes| bytes[3 * len - 20..].fill(0));
    assert!(!log.dir().losses().has_lost_end(NAME));
}

#[test]
fn a_shorter_file_is_a_loss_only_below_a_checkpoint() {
    let len = one_batch().len();
    for (stop, was_closed) in [(Clean, true), (ProcessCrash, true), (PowerFailure, true), (ProcessCrash, false)] {
        for left in [0, 10, len - 1] {
            let (_, log, _) = changed(&written(was_closed), stop, |bytes| bytes.truncate(2 * len + left));
            assert_eq!((log.reader().end().offset, log.damage()), (Offset(6), vec![]));
            assert_eq!(log.dir().losses().has_lost_end(NAME), was_closed, "{stop:?}, {left} bytes left");
        }
    }
}

#[test]
fn a_replica_that_leads_before_it_has_copied_its_damaged_end_again_notes_the_loss() {
    let (sim, mut log, _) = changed(&written(false), ProcessCrash, |bytes| *bytes.last_mut().unwrap() ^= 1);
    log.truncate_damage().unwrap();
    log.abandon_previous().unwrap();
    let dir = log_dir(&sim);
    dir.losses().read_loss_notes().unwrap();
    assert_eq!(dir.losses().loss_notes(), [LossNote { log: NAME.to_owned(), kind: LossKind::Truncated, end: END }]);
}

#[test]
fn a_lost_end_is_known_after_further_starts_until_another_log_gets_the_name() {
    let (sim, log, _) = changed(&written(true), Clean, |bytes| bytes.truncate(10));
    let is_known = || {
        let dir = log_dir(&sim);
        dir.losses().read_loss_notes().unwrap();
        dir.losses().has_lost_end(NAME)
    };
    assert!(is_known());
    log.mark_deleted().unwrap();
    assert!(!is_known());
}

#[test]
fn bytes_that_nothing_explains_stay_in_the_log_while_the_disk_is_full() {
    let sim = written(false);
    let mut bytes = segment(&sim);
    bytes[2 * one_batch().len()..].fill(0xEE);
    Disk::sim(sim.clone()).write_atomic(&files(&sim, ".log")[0], &bytes).unwrap();
    let dir = log_dir(&sim);
    sim.set_capacity(0);
    assert!(Log::open(&dir, NAME, LogConfig::default(), ProcessCrash).is_err());
    assert_eq!((segment(&sim), dir.failed()), (bytes, false));
}

#[test]
fn a_stored_high_watermark_falls_with_the_end_of_its_log() {
    let steps: [fn(SimDisk, Log) -> SimDisk; 3] = [
        |sim, _| changed(&sim, PowerFailure, Vec::clear).0,
        |sim, mut log| log.truncate_to(Offset(3)).map(|_| sim).unwrap(),
        |sim, mut log| log.start_recopy(Offset(0)).map(|_| sim).unwrap(),
    ];
    for (case, shorten) in steps.into_iter().enumerate() {
        let sim = written(false);
        let log = open(&sim, LogConfig::default(), ProcessCrash);
        log.dir().checkpoints().note_high_watermark(NAME, END).unwrap();
        log.dir().checkpoints().write_checkpoints().unwrap();
        let sim = shorten(sim, log);
        let stored = log_dir(&sim).checkpoints().high_watermark(NAME).unwrap();
        let log = open(&sim, LogConfig::default(), ProcessCrash);
        assert_eq!(
            (stored, log.dir().losses().has_lost_end(NAME)),
            (Some(log.reader().end().offset), false),
            "case {case}"
        );
    }
}
