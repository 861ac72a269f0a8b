//! Tests that no client gets a batch that the disk has changed, and that trusted bytes cost no second look.

use std::path::Path;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset, STAMP_LEN};

use crate::tests::compaction::{MEMORY, begin_segment, keyed, try_compact};
use crate::tests::scrub::{check_all, filled};
use crate::tests::support::*;
use crate::{CompactionError, LastShutdown, Log, LogReader, ReadError, Verification};

fn options(reader: &LogReader, max_bytes: u32, mode: ReadMode) -> ReadOptions {
    ReadOptions { max_bytes, mode, verification: Verification::Untrusted, ..ReadOptions::up_to(reader.end()) }
}

fn read(reader: &LogReader, from: i64, options: ReadOptions) -> Result<Vec<u8>, ReadError> {
    let mut bytes = Vec::new();
    reader.read(Offset(from), options)?.expect("the offset has a record").read_into(&mut bytes)?;
    Ok(bytes)
}

/// Returns whether an event loop can serve the batch at `offset`.
fn is_trusted(reader: &LogReader, offset: i64) -> bool {
    // Opens the files.
    read_batch(reader, Offset(offset)).unwrap();
    match read(reader, offset, options(reader, 1, ReadMode::CachedOnly)) {
        Err(ReadError::NotCached) => false,
        read => read.map(|_| true).unwrap(),
    }
}

fn flip(sim: &SimDisk, path: &Path, position: usize, mask: u8) {
    let (file, mut byte) = (Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap(), [0]);
    file.read_exact_at(&mut byte, position as u64).unwrap();
    file.write_all_at(&[byte[0] ^ mask], position as u64).unwrap();
}

/// Reads from each offset of `batches`, of which the one with the index `damaged` has changed.
fn assert_only_intact_is_served(log: &Log, batches: &[ExpectedBatch], damaged: usize, case: &str) {
    let reader = log.reader();
    for (index, wanted) in batches.iter().enumerate() {
        let intact = bytes_of(&batches[index..if index < damaged { damaged } else { batches.len() }]);
        for (offset, max_bytes) in [(wanted.base, u32::MAX), (wanted.next - 1, 200)] {
            match read(&reader, offset, options(&reader, max_bytes, ReadMode::MayBlock)) {
                Ok(bytes) => assert!(index != damaged && intact.starts_with(&bytes), "{case}: offset {offset}"),
                // A damaged header may hide its neighbours until the scrubber has marked it.
                Err(ReadError::Corrupt { .. }) => assert!(index + 2 >= damaged, "{case}: offset {offset}"),
                Err(error) => panic!("{case}: offset {offset}: {error}"),
            }
        }
    }
}

#[test]
fn no_flipped_bit_reaches_a_reader_and_the_scrubber_confirms_each_refusal() {
    let healthy = SimDisk::new();
    let (log, batches) = filled(&healthy);
    let (paths, mut index) = (files(&healthy, ".log"), 0);
    log.close().unwrap();
    for (number, path) in paths.iter().enumerate() {
        let (len, mut position) = (Disk::sim(healthy.clone()).metadata_len(path).unwrap() as usize, 0);
        while position < len {
            let batch_len = batches[index].bytes.len();
            // The offset, the length, the magic byte, the attributes, the last offset, and a record.
            let places =
                [(6, 1), (7, 1), (7, 2), (7, 4), (11, 1), (11, 64), (STAMP_LEN, 1), (22, 32), (26, 1), (26, 8)];
            let is_sampled = number < 2 || number + 1 == paths.len();
            for (at, mask) in places.into_iter().chain([(batch_len - 1, 1)]).filter(|_| is_sampled) {
                let sim = healthy.fork_after_process_crash();
                let (mut log, case) = (open(&sim, small(), LastShutdown::Clean), format!("byte {at} of batch {index}"));
                flip(&sim, path, position + at, mask);
                assert_only_intact_is_served(&log, &batches, index, &case);
                let suspects = log.reader().suspects();
                log.seal().unwrap();
                log.flush().unwrap();
                assert_eq!(suspects, Vec::from_iter(check_all(&log).into_iter().map(|(base, _)| base)), "{case}");
                assert_eq!(suspects.len(), 1, "{case}");
            }
            (position, index) = (position + batch_len, index + 1);
        }
    }
    assert_eq!(index, batches.len());
}

#[test]
fn bytes_are_trusted_for_two_periods_after_they_were_written_or_verified_for_any_reader() {
    let (mut log, _) = filled(&SimDisk::new());
    let reader = log.reader();
    reader.age_trust();
    assert!(is_trusted(&reader, 0));
    let fresh = append(&mut log, &[batch(Compression::None, &[1], 1)]).0;
    reader.age_trust();
    assert_eq!([0, fresh - 1, fresh].map(|offset| is_trusted(&reader, offset)), [false, false, true]);

    read(&reader, 0, options(&reader, 1, ReadMode::MayBlock)).unwrap();
    reader.age_trust();
    assert_eq!([0, 1, fresh].map(|offset| is_trusted(&reader.clone(), offset)), [true, true, false]);
    reader.age_trust();
    assert!(!is_trusted(&reader, 0));
    assert_eq!(reader.suspects(), []);
}

#[test]
fn a_start_trusts_only_what_is_appended_after_it() {
    let sim = SimDisk::new();
    filled(&sim).0.close().unwrap();
    let mut log = open(&sim, small(), LastShutdown::Clean);
    let fresh = append(&mut log, &[batch(Compression::None, &[1], 1)]).0;
    assert_eq!([0, fresh - 1, fresh].map(|offset| is_trusted(&log.reader(), offset)), [false, false, true]);
}

#[test]
fn a_doubt_of_one_reader_protects_the_others() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    let reader = log.reader();
    flip(&sim, &files(&sim, ".log")[0], batches[0].bytes.len() - 1, 1);
    let trusting = options(&reader, 1, ReadMode::MayBlock);
    assert!(read(&reader, 0, trusting).is_ok(), "bytes that were just written are sent unseen");
    for options in [ReadOptions { verification: Verification::All, ..trusting }, trusting] {
        assert!(matches!(read(&reader, 0, options), Err(ReadError::Corrupt { .. })));
    }
    let listed = reader.list_batches(Offset(0)..Offset(1), trusting, false);
    assert!(matches!(listed, Err(ReadError::Corrupt { .. })));
}

#[test]
fn bytes_that_the_disk_cannot_read_make_their_segment_suspect() {
    let sim = SimDisk::new();
    let reader = filled(&sim).0.reader();
    (0..2).for_each(|_| reader.age_trust());
    read_batch(&reader, Offset(0)).unwrap();
    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::Io).times(u64::MAX));
    assert!(read(&reader, 0, options(&reader, 1, ReadMode::MayBlock)).is_err());
    assert_eq!(reader.suspects(), [Offset(0)]);
}

#[test]
fn a_compaction_takes_no_record_whose_offset_has_changed() {
    // The old value gets an offset behind the new one, in a later segment, or beyond all that an index can hold.
    for (number, at, mask) in [(0, 7, 2), (1, 7, 8), (0, 2, 1)] {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        let batches = ["old", "new"].map(|value| keyed(Compression::None, &[("key", Some(value))]));
        append(&mut log, &batches);
        begin_segment(&mut log);
        log.flush().unwrap();
        flip(&sim, &files(&sim, ".log")[0], number * batches[0].len() + at, mask);
        assert!(matches!(try_compact(&log, NOW, MEMORY), Err(CompactionError::Damaged { .. })), "{number} {at}");
        assert_eq!(log.reader().suspects(), [Offset(0)]);
    }
}
