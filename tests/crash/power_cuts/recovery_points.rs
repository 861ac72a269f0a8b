//! Checks after a power failure that all records that the broker's checkpoints call flushed are on the disk. The check
//! reads the files as the power failure left them, before the next start. A record counts if it is in its segment or in
//! the flush journal.

use std::fs;
use std::path::{Path, PathBuf};

use harness::batch::{self, crc32c};

use super::flush_journal::FlushJournal;
use crate::load::records;

/// Checks every log in the data directory `data` that has flushed records, and returns the number of these logs. Fails
/// if a flushed record is missing.
pub fn check(data: &Path) -> usize {
    let starts = checkpoint(data, "log-start-offset-checkpoint");
    let flushed = checkpoint(data, "recovery-point-offset-checkpoint");
    let (journal, mut checked) = (FlushJournal::read(data), 0);
    for (log, flushed) in flushed.into_iter().filter(|(log, flushed)| *flushed > 0 && data.join(log).is_dir()) {
        let start = starts.iter().find(|(other, _)| *other == log).map_or(0, |(_, start)| *start);
        let segments = segments(&data.join(&log));
        let end = end_of(&segments, start, &journal);
        assert!(end.is_none_or(|end| end >= flushed), "{log} was flushed up to {flushed}, but ends at {end:?}");
        checked += 1;
    }
    checked
}

/// Returns the end offset of the contiguous batches in a log on the disk, from the start of the segment that contains
/// `start`. `segments` has the base offset and path of each segment. If the batches end before `start`, the search
/// continues with the batch that contains `start`. Returns `None` without a segment.
fn end_of(segments: &[(i64, PathBuf)], start: i64, journal: &FlushJournal) -> Option<i64> {
    let first = segments.iter().rposition(|(base, _)| *base <= start).unwrap_or(0);
    let mut end = segments.get(first)?.0;
    for (base, path) in &segments[first..] {
        if *base != end {
            break;
        }
        let bytes = journal.complete(path);
        let mut is_unbroken;
        (end, is_unbroken) = follow(&bytes, end);
        if end < start
            && let Some(at) = batch_of(&bytes, start)
        {
            (end, is_unbroken) = follow(&bytes[at..], batch::base_offset(&bytes[at..]));
        }
        if !is_unbroken {
            return Some(end);
        }
    }
    Some(end)
}

/// Returns the offset after the last of the contiguous batches in `bytes`, the first of which should begin at offset
/// `end`. The flag is false if a batch with an unexpected offset follows them.
fn follow(bytes: &[u8], mut end: i64) -> (i64, bool) {
    for batch in records::split(bytes).into_iter().take_while(|batch| is_whole(batch)) {
        if batch::base_offset(batch) != end {
            return (end, false);
        }
        end = batch::next_offset(batch);
    }
    (end, true)
}

/// Returns the position in bytes, within the segment `bytes`, of the batch that contains `offset`.
fn batch_of(bytes: &[u8], offset: i64) -> Option<usize> {
    let is_it = |at: &usize| {
        let rest = &bytes[*at..];
        (0..=offset).contains(&batch::base_offset(rest))
            && rest[16] == 2
            && records::split(rest).first().is_some_and(|batch| is_whole(batch) && batch::next_offset(batch) > offset)
    };
    (0..bytes.len().saturating_sub(batch::HEADER_LEN)).find(is_it)
}

fn is_whole(batch: &[u8]) -> bool {
    batch.len() > batch::HEADER_LEN && batch[16] == 2 && crc32c(&batch[21..]).to_be_bytes() == batch[17..21]
}

fn segments(dir: &Path) -> Vec<(i64, PathBuf)> {
    let paths = fs::read_dir(dir).expect("the log exists").map(|entry| entry.expect("the log can be listed").path());
    let logs = paths.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    let named = logs.filter_map(|path| Some((path.file_stem()?.to_str()?.parse().ok()?, path)));
    let mut segments: Vec<_> = named.collect();
    segments.sort();
    segments
}

/// Returns the logs (`TOPIC-PARTITION`) and their offsets from Kafka's checkpoint file `name`, or nothing if the file
/// doesn't exist.
fn checkpoint(data: &Path, name: &str) -> Vec<(String, i64)> {
    let text = fs::read_to_string(data.join(name)).unwrap_or_default();
    let line = |line: &str| {
        let mut words = line.split(' ');
        let (topic, partition) = (words.next()?, words.next()?);
        Some((format!("{topic}-{partition}"), words.next()?.parse().ok()?))
    };
    text.lines().skip(2).map(|text| line(text).expect("a topic, a partition and an offset")).collect()
}
