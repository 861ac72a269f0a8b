//! The descriptions of closed logs. A clean shutdown writes them, so that the next start reads no file of a log before
//! the log is used.
//!
//! ```text
//! .ottla-closed-logs   CRC-32C in hex and a line break, then for each log its name and the fields of ClosedLogSummary
//! number               LEB128 of the zigzagged value, at most 10 bytes
//! text, list           the number of bytes or items, then those
//! ```
//!
//! The file is written before the mark of a clean shutdown, and the next start removes it before it changes anything
//! else. Each description is used once. It counts only if the names in the log's directory and the files of batches are
//! unchanged. If there is any doubt, the log is opened as if the file didn't exist.

use std::collections::HashMap;
use std::io;
use std::path::Path;

use deletion::{DirKind, Reason, delete_file};
use host::Disk;
use parking_lot::Mutex;
use record::{LeaderEpoch, Offset, Timestamp, Uuid};

use crate::files;
use crate::leader_epochs::EpochStart;
use crate::segment::ClosedSegmentSizes;
use crate::segment::index::TimeIndexEntry;

/// The name of the file in a log directory that describes all logs which a clean shutdown has closed.
pub(crate) const CLOSED_LOGS: &str = ".ottla-closed-logs";

/// The version of the rules by which a log counts as whole. A start ignores descriptions of other versions.
const RULES_VERSION: u64 = 2;

/// The description of a closed log: everything that the next start needs to use the log, except for its settings and
/// its log start offset.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClosedLogSummary {
    /// The id of the log's topic, from `partition.metadata`.
    pub(crate) topic_id: Option<Uuid>,
    /// A number that changes with the log's directory and its files of batches. If the next start computes another
    /// number, it ignores the description. See [`fingerprint`].
    pub(crate) fingerprint: u64,
    /// The segments of the log in ascending order; at least one.
    pub(crate) segments: Vec<ClosedSegmentSizes>,
    pub(crate) next_offset: Offset,
    /// The number of bytes in the last segment since its last index entry. The next entry is due after
    /// `index.interval.bytes`.
    pub(crate) unindexed_bytes: u32,
    /// The largest timestamp in the last segment, as an entry of its time index.
    pub(crate) largest: TimeIndexEntry,
    /// The largest timestamp of the last segment's first batch. `segment.ms` counts from there.
    pub(crate) first_timestamp: Option<Timestamp>,
    /// The number of bytes of the last segment that the newest snapshot of the producers covers. When 64 MiB more are
    /// written, the log takes another one.
    pub(crate) snapshot_position: u32,
    pub(crate) epochs: Vec<EpochStart>,
    /// The contents of the two files of the log's producer snapshot, empty if there are no producers.
    pub(crate) producers: [Vec<u8>; 2],
}

/// The descriptions of the logs that the last process closed, by name. Each stays here until its log is opened.
#[derive(Debug, Default)]
pub(crate) struct ClosedLogSummaries(Mutex<HashMap<String, ClosedLogSummaryEntry>>);

#[derive(Debug)]
struct ClosedLogSummaryEntry {
    log: ClosedLogSummary,
    /// `true` if the log's files were already found to be unchanged since the description was written.
    is_checked: bool,
}

impl ClosedLogSummaries {
    /// Reads and removes the file in `dir` that describes the closed logs. The removal is durable after a sync of
    /// `dir`.
    pub(crate) fn read_and_remove(&self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let path = dir.join(CLOSED_LOGS);
        let Some(bytes) = files::read_if_there(disk, &path)? else { return Ok(()) };
        // The descriptions are wrong as soon as a log changes, so no later start may find them.
        delete_file(disk, DirKind::Data, &path, &Reason::Outdated)?;
        *self.0.lock() = crate::files::checkpoint::without_checksum(&bytes).and_then(decode).unwrap_or_default();
        Ok(())
    }

    /// Returns the topic id of the log `name` in `dir` from the description that the last process stored. Returns
    /// `None` if there is none or the log's files have changed since.
    pub(crate) fn topic_id(&self, disk: &Disk, dir: &Path, name: &str) -> Option<Uuid> {
        let log = self.take(disk, dir, name)?;
        let id = log.topic_id;
        self.0.lock().insert(name.to_owned(), ClosedLogSummaryEntry { log, is_checked: true });
        id
    }

    /// Removes the description of the log `name`, and returns it if the log's files are unchanged. It can't be used
    /// again, because the caller opens the log and changes it.
    pub(crate) fn take(&self, disk: &Disk, dir: &Path, name: &str) -> Option<ClosedLogSummary> {
        let ClosedLogSummaryEntry { log, is_checked } = self.0.lock().remove(name)?;
        let bases = log.segments.iter().map(|segment| segment.base_offset);
        let holds = is_checked || fingerprint(disk, &dir.join(name), bases).is_ok_and(|found| found == log.fingerprint);
        holds.then_some(log)
    }

    /// Drops the description of the log `name`, whose directory is renamed. Another log may get that name.
    pub(crate) fn forget(&self, name: &str) {
        self.0.lock().remove(name);
    }

    pub(crate) fn clear(&self) {
        *self.0.lock() = HashMap::new();
    }
}

/// Returns a number for the files of a closed log. It changes with any name in the log's directory, and with the
/// length, modification time or identity of any file of batches. Index files are not included: they count only where
/// they agree with the batches.
pub(crate) fn fingerprint(disk: &Disk, log: &Path, bases: impl Iterator<Item = Offset>) -> io::Result<u64> {
    bases.map(|base| files::path(log, base, files::LOG)).try_fold(
        disk.fingerprint(log)? ^ RULES_VERSION,
        |sum, path| {
            // Rotates instead of just adding, so that the order of the files counts.
            Ok(sum.rotate_left(17).wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ disk.fingerprint(&path)?)
        },
    )
}

/// Returns the content of `.ottla-closed-logs`: a checksum, and the name and state of each closed log. A clean shutdown
/// writes this file, so that the next start reads no file of a log before the log is used.
pub(crate) fn encode<'a>(logs: impl Iterator<Item = (&'a str, &'a ClosedLogSummary)>) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, log) in logs {
        put_bytes(&mut out, name.as_bytes());
        log.encode(&mut out);
    }
    crate::files::checkpoint::with_checksum(&out)
}

fn decode(bytes: &[u8]) -> Option<HashMap<String, ClosedLogSummaryEntry>> {
    let (mut fields, mut logs) = (FieldReader(bytes), HashMap::new());
    while !fields.0.is_empty() {
        let name = String::from_utf8(fields.bytes()?.to_vec()).ok()?;
        logs.insert(name, ClosedLogSummaryEntry { log: ClosedLogSummary::decode(&mut fields)?, is_checked: false });
    }
    Some(logs)
}

impl ClosedLogSummary {
    fn encode(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.topic_id.as_ref().map_or(&[][..], |id| &id.0[..]));
        put(out, self.fingerprint as i64);
        put(out, self.segments.len() as i64);
        for segment in &self.segments {
            put(out, segment.base_offset.0);
            let sizes = [segment.size, segment.offset_entries, segment.time_entries, segment.aborted_entries];
            sizes.into_iter().for_each(|size| put(out, i64::from(size)));
        }
        put(out, self.next_offset.0);
        put(out, i64::from(self.unindexed_bytes));
        put(out, self.largest.timestamp.0);
        put(out, i64::from(self.largest.relative_offset));
        put(out, self.first_timestamp.unwrap_or(Timestamp::NONE).0);
        put(out, i64::from(self.snapshot_position));
        put(out, self.epochs.len() as i64);
        for start in &self.epochs {
            put(out, i64::from(start.epoch.0));
            put(out, start.start_offset.0);
        }
        self.producers.iter().for_each(|file| put_bytes(out, file));
    }

    fn decode(fields: &mut FieldReader<'_>) -> Option<ClosedLogSummary> {
        Some(ClosedLogSummary {
            topic_id: fields.bytes()?.try_into().ok().map(Uuid),
            fingerprint: fields.number()? as u64,
            segments: fields.list(|fields| {
                Some(ClosedSegmentSizes {
                    base_offset: Offset(fields.number()?),
                    size: fields.small()?,
                    offset_entries: fields.small()?,
                    time_entries: fields.small()?,
                    aborted_entries: fields.small()?,
                })
            })?,
            next_offset: Offset(fields.number()?),
            unindexed_bytes: fields.small()?,
            largest: TimeIndexEntry { timestamp: Timestamp(fields.number()?), relative_offset: fields.small()? },
            first_timestamp: Some(Timestamp(fields.number()?)).filter(|timestamp| *timestamp > Timestamp::NONE),
            snapshot_position: fields.small()?,
            epochs: fields.list(|fields| {
                let epoch = LeaderEpoch(i32::try_from(fields.number()?).ok()?);
                Some(EpochStart { epoch, start_offset: Offset(fields.number()?) })
            })?,
            producers: [fields.bytes()?.to_vec(), fields.bytes()?.to_vec()],
        })
    }
}

fn put(out: &mut Vec<u8>, value: i64) {
    let mut rest = ((value << 1) ^ (value >> 63)) as u64;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put(out, bytes.len() as i64);
    out.extend_from_slice(bytes);
}

/// The remaining bytes of the encoded descriptions of closed logs. The methods return `None` for malformed bytes.
struct FieldReader<'a>(&'a [u8]);

impl<'a> FieldReader<'a> {
    fn number(&mut self) -> Option<i64> {
        let mut value = 0;
        for shift in (0..70).step_by(7) {
            let (byte, rest) = self.0.split_first()?;
            self.0 = rest;
            value |= u64::from(byte & 0x7F) << shift;
            if byte & 0x80 == 0 {
                return Some((value >> 1) as i64 ^ -((value & 1) as i64));
            }
        }
        None
    }

    fn small(&mut self) -> Option<u32> {
        u32::try_from(self.number()?).ok()
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = usize::try_from(self.number()?).ok()?;
        let (bytes, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(bytes)
    }

    fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.number()?).map(|_| item(self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log() -> ClosedLogSummary {
        let segment = |base| ClosedSegmentSizes {
            base_offset: Offset(base),
            size: u32::MAX,
            offset_entries: 300,
            time_entries: 0,
            aborted_entries: 2,
        };
        ClosedLogSummary {
            topic_id: Some(Uuid([7; 16])),
            fingerprint: u64::MAX - 5,
            segments: vec![segment(0), segment(1 << 40)],
            next_offset: Offset(i64::MAX - 1),
            unindexed_bytes: 127,
            largest: TimeIndexEntry { timestamp: Timestamp(-1), relative_offset: 128 },
            first_timestamp: None,
            snapshot_position: 64,
            epochs: vec![EpochStart { epoch: LeaderEpoch(0), start_offset: Offset(3) }],
            producers: [vec![1, 2, 3], vec![]],
        }
    }

    #[test]
    fn a_damaged_file_is_rejected() {
        let other = ClosedLogSummary { topic_id: None, first_timestamp: Some(Timestamp(9)), ..log() };
        let bytes = encode([("a-0", &log()), ("b-1", &other)].into_iter());
        let body = crate::files::checkpoint::without_checksum(&bytes).unwrap();
        let read = decode(body).unwrap();
        assert_eq!((&read["a-0"].log, &read["b-1"].log), (&log(), &other));
        let whole = [0, encode([("a-0", &log())].into_iter()).len() - 9, body.len()];
        for cut in (0..=body.len()).filter(|cut| !whole.contains(cut)) {
            assert!(decode(&body[..cut]).is_none(), "{cut} bytes");
        }
    }
}
