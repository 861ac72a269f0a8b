//! The log of one partition of the floor: one file of record batches, with an index in memory.

use std::fs::{File, OpenOptions};
use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use record::HEADER_LEN;
use wire::ErrorCode;

/// The maximum number of parts of a buffer that one call of `writev` writes.
const SLICES_MAX: usize = 512;
// The positions of fields in the header of a batch.
const BASE_OFFSET: usize = 0;
const BATCH_LENGTH: usize = 8;
const LEADER_EPOCH: usize = 12;
const CRC: usize = 17;
const CRC_COVERED: usize = 21;
const LAST_OFFSET_DELTA: usize = 23;
const PRODUCER_ID: usize = 43;
const PRODUCER_EPOCH: usize = 51;
const BASE_SEQUENCE: usize = 53;

/// The place between two batches of a log.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Boundary {
    /// The offset of the next record.
    pub offset: i64,
    /// The position of the next batch in the file, in bytes.
    pub position: u64,
}

/// The file of a partition, with the offset and position of each batch.
pub struct Log {
    /// The file, from which followers and consumers are served.
    pub file: File,
    /// The end of the last batch.
    pub end: Boundary,
    /// The end of the batches that all replicas have.
    pub high_watermark: Boundary,
    /// The beginning of each batch.
    index: Vec<Boundary>,
    /// The id and epoch of each idempotent producer, with the sequence number that its next batch must have.
    sequences: Vec<((i64, i16), i32)>,
}

impl Log {
    /// Creates an empty log in the file `path`, whose old content is removed.
    pub fn create(path: &Path) -> Result<Log> {
        let file = OpenOptions::new().read(true).append(true).create(true).open(path);
        let file = file.with_context(|| format!("cannot create {}", path.display()))?;
        // ext4 writes a file to the disk at its close if it was truncated to nothing, even if it was empty before.
        if file.metadata()?.len() > 0 {
            file.set_len(0)?;
        }
        let start = Boundary::default();
        Ok(Log { file, end: start, high_watermark: start, index: Vec::new(), sequences: Vec::new() })
    }

    /// Removes all records from the log. The next record gets offset 0 again.
    pub fn clear(&mut self) -> Result<()> {
        self.index.clear();
        self.sequences.clear();
        (self.end, self.high_watermark) = Default::default();
        Ok(self.file.set_len(0)?)
    }

    /// Checks the checksum and the sequence number of a producer's batch, and gives the batch the next offset, which it
    /// returns. The caller still has to write the batch to the file.
    #[inline(always)]
    pub fn assign_offset(&mut self, batch: &mut [u8]) -> Result<i64, ErrorCode> {
        let (_, records) = check(batch).filter(|&(len, _)| len == batch.len()).ok_or(ErrorCode::CORRUPT_MESSAGE)?;
        self.follow_sequence(batch, records)?;
        let offset = self.end.offset;
        batch[BASE_OFFSET..BASE_OFFSET + 8].copy_from_slice(&offset.to_be_bytes());
        batch[LEADER_EPOCH..LEADER_EPOCH + 4].fill(0);
        self.push(batch.len(), records);
        Ok(offset)
    }

    /// Checks the checksums and offsets of `batches`, which come from the leader, and appends them with one write.
    pub fn append_copied(&mut self, batches: &[u8]) -> Result<()> {
        let mut rest = batches;
        while !rest.is_empty() {
            let (len, records) = check(rest).context("the leader sent a damaged batch")?;
            ensure!(i64::from_be_bytes(field(rest, BASE_OFFSET)) == self.end.offset, "the leader left out a batch");
            self.push(len, records);
            rest = &rest[len..];
        }
        self.write(std::iter::once(batches))
    }

    #[inline(always)]
    fn follow_sequence(&mut self, batch: &[u8], records: i32) -> Result<(), ErrorCode> {
        let id = i64::from_be_bytes(field(batch, PRODUCER_ID));
        if id < 0 {
            return Ok(());
        }
        let producer = (id, i16::from_be_bytes(field(batch, PRODUCER_EPOCH)));
        let sequence = i32::from_be_bytes(field(batch, BASE_SEQUENCE));
        let after = sequence.wrapping_add(records) & i32::MAX;
        match self.sequences.iter_mut().rfind(|(known, _)| *known == producer) {
            Some((_, next)) if sequence == *next => *next = after,
            Some((_, next)) if sequence < *next => return Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER),
            Some(_) => return Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
            None => self.sequences.push((producer, after)),
        }
        Ok(())
    }

    #[inline(always)]
    fn push(&mut self, len: usize, records: i32) {
        self.index.push(self.end);
        self.end.offset += i64::from(records);
        self.end.position += len as u64;
    }

    /// Appends `parts` to the file, with one write for up to 512 of them.
    pub fn write<'a>(&self, mut parts: impl ExactSizeIterator<Item = &'a [u8]>) -> Result<()> {
        while parts.len() > 0 {
            let (written, len) = if parts.len() == 1 {
                let part = parts.next().unwrap_or_default();
                (rustix::io::write(&self.file, part)?, part.len())
            } else {
                let mut slices = Vec::with_capacity(parts.len().min(SLICES_MAX));
                slices.extend(parts.by_ref().take(SLICES_MAX).map(IoSlice::new));
                (rustix::io::writev(&self.file, &slices)?, slices.iter().map(|slice| slice.len()).sum())
            };
            ensure!(written == len, "the disk took {written} of {len} bytes");
        }
        Ok(())
    }

    /// Returns the positions of the bytes for a consumer's fetch from `offset`, which must be below the high watermark:
    /// at most `bytes_max`, but the whole first batch.
    pub fn committed_from(&self, offset: i64, bytes_max: u64) -> Range<u64> {
        let next = self.count_batches(|batch| batch.offset <= offset).max(1);
        let begin = self.index[next - 1].position;
        let first_end = self.index.get(next).unwrap_or(&self.end).position;
        begin..self.high_watermark.position.min(begin + bytes_max).max(first_end)
    }

    /// Returns the end of the whole batches that a follower gets from `begin` on: the first boundary after `bytes_max`,
    /// or the end of the log.
    pub fn boundary_after(&self, begin: Boundary, bytes_max: u64) -> Boundary {
        let next = self.count_batches(|batch| batch.position <= begin.position + bytes_max);
        *self.index.get(next).unwrap_or(&self.end)
    }

    /// Returns the number of batches at the beginning of the log that are `is_before` a place.
    fn count_batches(&self, is_before: impl Fn(&Boundary) -> bool) -> usize {
        // Most readers are at the end, where a binary search would miss the cache at each step.
        match self.index.last() {
            Some(last) if is_before(last) => self.index.len(),
            _ => self.index.partition_point(is_before),
        }
    }
}

/// Returns the size and the number of offsets of the first batch in `bytes`; `None` if the batch is incomplete or its
/// checksum is wrong.
#[inline(always)]
fn check(bytes: &[u8]) -> Option<(usize, i32)> {
    let header = bytes.get(..HEADER_LEN)?;
    let len = record::LOG_OVERHEAD + u32::from_be_bytes(field(header, BATCH_LENGTH)) as usize;
    let is_intact = record::crc32c(bytes.get(CRC_COVERED..len)?) == u32::from_be_bytes(field(header, CRC));
    let records = i32::from_be_bytes(field(header, LAST_OFFSET_DELTA)).checked_add(1)?;
    (is_intact && len >= HEADER_LEN && records > 0).then_some((len, records))
}

#[inline(always)]
fn field<const N: usize>(header: &[u8], at: usize) -> [u8; N] {
    *header[at..].first_chunk().expect("the header is complete")
}
