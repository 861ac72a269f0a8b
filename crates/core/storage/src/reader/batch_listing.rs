//! Lists the batches of a range of offsets by their headers, for readers that must know which records they send: the
//! leaders of share partitions (KIP-932).

use std::ops::Range;

use host::FileSlice;
use record::{Batch, BatchHeader, Offset};

use super::{LogReader, ReadOptions, within};
use crate::log_position::LogPosition;
use crate::read_error::{BatchHeaderScanError, ReadError};
use crate::segment::header_scan::BatchHeaderScan;
use crate::transactions::AbortedTransaction;

/// The largest number of batches in a listing, which bounds its memory and the time that it takes.
const BATCHES_MAX: usize = 4096;

/// Whole batches that follow each other in one segment.
#[derive(Clone, Debug)]
pub struct BatchListing {
    /// The offsets that the listing covers. Those in no batch have no records.
    pub offsets: Range<Offset>,
    /// The batches, in the order of the log. The first one may begin below `offsets`.
    pub batches: Vec<ListedBatch>,
    /// `true` once [`BatchListing::verify`] has found all batches intact.
    pub is_verified: bool,
    /// The base offset of the segment, and a range of its file; `None` without batches.
    source: Option<(Offset, FileSlice)>,
}

/// One batch of a [`BatchListing`].
#[derive(Clone, Debug)]
pub struct ListedBatch {
    pub header: BatchHeader,
    /// The offsets of the batch. They never overlap those of the next batch, even if the disk has changed the header.
    pub offsets: Range<Offset>,
    /// `true` if the batch has records of an aborted transaction, and the listing was asked to find those.
    pub is_aborted: bool,
    position: u32,
}

impl BatchListing {
    /// Returns the listing from the offset `from` on of the batches in `slice`, which is no part of a segment.
    pub fn outside_of_log(
        from: Offset,
        slice: FileSlice,
        headers: impl Iterator<Item = BatchHeader>,
        aborted: &[AbortedTransaction],
    ) -> BatchListing {
        let mut end = slice.position as u32;
        let listed = headers.map(|header| {
            let (position, offsets) = (end, header.base_offset..header.next_offset());
            end += header.total_len() as u32;
            ListedBatch { header, offsets, is_aborted: is_aborted(&header, aborted), position }
        });
        let batches: Vec<_> = listed.collect();
        let until = batches.last().map_or(from, |last| last.offsets.end);
        // No segment has this base offset, so no read takes a position in the listing for a hint.
        BatchListing { is_verified: false, offsets: from..until, batches, source: Some((Offset(-1), slice)) }
    }

    /// Returns the size of all listed batches in bytes.
    pub fn bytes(&self) -> u32 {
        self.batches.first().zip(self.batches.last()).map_or(0, |(first, last)| last.end() - first.position)
    }

    /// Returns the file range of the batches with these indexes; `None` if there are none.
    pub fn slice(&self, indexes: Range<usize>) -> Option<FileSlice> {
        let (batches, (_, listed)) = (self.batches.get(indexes)?, self.source.as_ref()?);
        let (position, end) = (batches.first()?.position, batches.last()?.end());
        Some(FileSlice { position: position.into(), len: end - position, ..listed.clone() })
    }

    /// Returns whether each listed offset has one record. Otherwise the log has gaps, or a header is damaged.
    pub fn is_regular(&self) -> bool {
        let mut next = self.offsets.start;
        self.batches.iter().all(|batch| {
            let Range { start, end } = batch.offsets;
            let follows = start <= std::mem::replace(&mut next, end);
            follows && !batch.is_cut() && end - start == i64::from(batch.header.record_count)
        })
    }

    /// Reads the batches, and checks their checksums and their offsets, which those don't cover. Blocks.
    ///
    /// # Errors
    /// [`ReadError::Corrupt`] at the first wrong one, or an I/O error.
    pub fn verify(&mut self) -> Result<(), ReadError> {
        let mut bytes = Vec::new();
        for (index, batch) in self.batches.iter().enumerate() {
            let Some((slice, at)) = self.slice(index..index + 1).zip(self.position(index)) else { break };
            bytes.clear();
            slice.read_into(&mut bytes)?;
            if batch.is_cut() || !Batch::parse(&bytes).is_ok_and(|batch| batch.crc_ok()) {
                return Err(ReadError::Corrupt { segment: at.segment, position: at.position });
            }
        }
        self.is_verified = true;
        Ok(())
    }

    /// Returns the position of the batch with this index, as a hint for a later read.
    pub fn position(&self, index: usize) -> Option<LogPosition> {
        let (batch, (segment, _)) = (self.batches.get(index)?, self.source.as_ref()?);
        Some(LogPosition { offset: batch.offsets.start, segment: *segment, position: batch.position })
    }
}

impl ListedBatch {
    /// Returns whether the header claims offsets of the next batch, or beyond the end of the log.
    fn is_cut(&self) -> bool {
        self.offsets.end < self.header.next_offset()
    }

    fn end(&self) -> u32 {
        self.position + self.header.total_len() as u32
    }
}

impl LogReader {
    /// Lists the batches that hold `offsets`, up to `options.upper`. The listing ends earlier at the end of a segment
    /// and at `options.max_bytes`, but it has at least one batch if there is one. With `finds_aborted` it marks the
    /// batches of aborted transactions; `options.upper` must then not be above the last stable offset.
    ///
    /// # Errors
    /// Those of [`LogReader::read`].
    pub fn list_batches(
        &self,
        offsets: Range<Offset>,
        options: ReadOptions,
        finds_aborted: bool,
    ) -> Result<BatchListing, ReadError> {
        let (from, upper) = (offsets.start, within(options.upper, self.end()));
        // One list serves all searches: a position means nothing in a segment that a compaction has written since.
        let list = self.shared.segments.load();
        let Some(found) = self.search(&list, from, ReadOptions { at_least_one_batch: true, ..options })? else {
            return Ok(BatchListing {
                is_verified: false,
                offsets: from..from.max(upper.offset),
                batches: Vec::new(),
                source: None,
            });
        };
        let segment = found.segment;
        let scan = segment.scan_with(found.start.position, segment.bytes_before(upper), options.mode);
        let mut batches =
            list_from(scan, found.end(), offsets.end, upper.offset).map_err(|error| segment.scan_error(error))?;
        let (start, slice) = found.verified(batches.last().map_or(u32::MAX, ListedBatch::end))?;
        batches.retain(|batch| batch.end() <= start.position + slice.len);
        let until = batches.last().map_or(from, |last| last.offsets.end);
        if finds_aborted && batches.iter().any(|batch| has_transactional_records(&batch.header)) {
            let aborted = self.aborted_in(&list, start.segment, &(start.offset..until), options.mode)?;
            batches.iter_mut().for_each(|batch| batch.is_aborted = is_aborted(&batch.header, &aborted));
        }
        Ok(BatchListing { is_verified: false, offsets: from..until, batches, source: Some((start.segment, slice)) })
    }
}

/// Returns the batches of `scan` up to the one that reaches the offset `until`, as far as they end at or before the
/// position `end`. No batch has offsets from `upper` on. Reads one more header, which shows damaged offsets.
fn list_from(
    mut scan: BatchHeaderScan<'_>,
    end: u32,
    until: Offset,
    upper: Offset,
) -> Result<Vec<ListedBatch>, BatchHeaderScanError> {
    let mut batches: Vec<ListedBatch> = Vec::new();
    loop {
        let located = match scan.next() {
            Ok(Some(located)) => located,
            Err(error) if batches.is_empty() => return Err(error),
            // The next listing begins here, and meets the error again.
            Ok(None) | Err(_) => return Ok(batches),
        };
        let (header, is_full) = (located.header, batches.len() == BATCHES_MAX);
        if let Some(previous) = batches.last_mut() {
            previous.offsets.end = previous.offsets.end.min(header.base_offset);
            if previous.offsets.end >= until || located.end() > end || is_full {
                return Ok(batches);
            }
        }
        let offsets = header.base_offset..header.next_offset().min(upper);
        batches.push(ListedBatch { header, offsets, is_aborted: false, position: located.position });
    }
}

/// Returns whether the batch has records of one of the `aborted` transactions, which are ordered by their markers.
pub fn is_aborted(batch: &BatchHeader, aborted: &[AbortedTransaction]) -> bool {
    let later = &aborted[aborted.partition_point(|one| one.last_offset <= batch.base_offset)..];
    let next_of_producer = || later.iter().find(|one| one.producer_id == batch.producer_id);
    has_transactional_records(batch) && next_of_producer().is_some_and(|one| one.first_offset <= batch.base_offset)
}

pub(crate) fn has_transactional_records(header: &BatchHeader) -> bool {
    header.attributes.is_transactional() && !header.attributes.is_control()
}
