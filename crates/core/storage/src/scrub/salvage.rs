//! Finds intact batches for the unclean repair of another replica, also those that no fetch gets: behind damage, above
//! the high watermark, and in the directory `previous`.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use host::{FileSlice, OpenMode};
use record::{Batch, BatchHeader, Offset, TransactionResult};

use super::LogScrub;
use super::salvaged_batches::SalvagedBatches;
use crate::files::bad_sectors::BadSectorReader;
use crate::files::offset_gaps;
use crate::files::open_files::ReadMode;
use crate::reader::batch_listing::has_transactional_records;
use crate::segment::Segment;
use crate::segment::batch_scan::find_batches;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::removed_batches::{PREVIOUS, segments_in};
use crate::transactions::TransactionResults;

/// The size in bytes from which on no further batch is added to the result.
const RESULT_BYTES: u32 = 8 << 20;

impl LogScrub {
    /// Returns the first intact batch with records at `offsets`, and those that follow it without damage in between.
    /// Returns no bytes if this replica has none. Blocks, and may read whole segments.
    ///
    /// # Errors
    /// A file can't be read, or has changed meanwhile.
    pub fn salvage(&self, offsets: &Range<Offset>) -> io::Result<SalvagedBatches> {
        let (disk, log) = (self.dir.disk(), self.dir.path().join(self.reader.log_name()));
        let has_gaps = offset_gaps::are_allowed(disk, &log)?;
        // Before the batches, because a compaction removes an abort together with its records.
        let own = self.reader.known_results(offsets, (&self.open_transactions, self.end))?;
        // In this order, because segments may move from the log to `previous` meanwhile.
        let in_log = self.run_in_log(offsets, has_gaps)?;
        let segments = unless_missing(segments_in(disk, &log.join(PREVIOUS)))?.unwrap_or_default();
        let (in_previous, own_end) = self.run_in_previous(&segments, offsets, has_gaps)?.unzip();
        let copied_from = segments.first().map_or(Offset(0), |(_, first)| *first);
        let old = TransactionResults::load(disk, &log.join(PREVIOUS))?;
        if self.reader.end().offset < self.end {
            return Err(io::Error::other("the log was truncated meanwhile"));
        }
        let in_log = with_results(in_log, |header| {
            // The marker may be among the old batches.
            let or_old = || old.of(header).filter(|_| header.base_offset < copied_from);
            own.of(header).filter(|_| header.base_offset < self.end).or_else(or_old)
        })?;
        // A file that was added later may reach into an older one, whose log may have forgotten aborts.
        let in_previous =
            with_results(in_previous, |header| old.of(header).filter(|_| Some(header.base_offset) < own_end))?;
        let first = |bytes: &[u8]| Batch::parse(bytes).map_or(Offset(i64::MAX), |first| first.header().base_offset);
        Ok(SalvagedBatches::best(vec![in_log, in_previous], first))
    }

    fn run_in_log(&self, offsets: &Range<Offset>, has_gaps: bool) -> io::Result<Option<FileSlice>> {
        let (end, list) = (self.reader.end(), self.reader.segment_list());
        let segments = list.from(offsets.start);
        for (index, segment) in segments.iter().enumerate().take_while(|(_, one)| one.base_offset < offsets.end) {
            let Some(file) = unless_missing(segment.log())? else { continue };
            let size = segment.bytes_before(end).min(file.len()? as u32);
            let (position, first) = batch_before(segment, size, offsets.start)
                .map_or((0, segment.base_offset), |batch| (batch.position, batch.header.base_offset));
            let part = FileSlice { file, position: position.into(), len: size - position };
            // An overwritten file may reach into the next segment.
            let own_end = segments.get(index + 1).map_or(offsets.end, |next| next.base_offset.min(offsets.end));
            if let Some(run) = first_run(&part, first, &(offsets.start..own_end), has_gaps)? {
                segment.salvaged_at.store(run.position as u32, Relaxed);
                return Ok(Some(run));
            }
        }
        Ok(None)
    }

    /// Also returns the first offset of the file that follows the run's among the old `segments`.
    fn run_in_previous(
        &self,
        segments: &[(String, Offset)],
        offsets: &Range<Offset>,
        has_gaps: bool,
    ) -> io::Result<Option<(FileSlice, Offset)>> {
        let (disk, dir) = (self.dir.disk(), self.dir.path().join(self.reader.log_name()).join(PREVIOUS));
        let from = segments.iter().map(|(_, first)| *first).rfind(|first| *first <= offsets.start).unwrap_or_default();
        for (name, first) in segments.iter().filter(|(_, first)| (from..offsets.end).contains(first)) {
            let file = Arc::new(disk.open(&dir.join(name), OpenMode::Read)?);
            let whole = FileSlice { position: 0, len: file.len()? as u32, file };
            if let Some(run) = first_run(&whole, *first, offsets, has_gaps)? {
                let next = segments.iter().map(|(_, next)| *next).find(|next| next > first);
                return Ok(Some((run, next.unwrap_or(Offset(i64::MAX)))));
            }
        }
        Ok(None)
    }
}

/// Reads the batches of `run`, and adds the `result` of each that has records of a transaction.
fn with_results(
    run: Option<FileSlice>,
    result: impl Fn(&BatchHeader) -> Option<TransactionResult>,
) -> io::Result<SalvagedBatches> {
    let mut bytes = Vec::new();
    run.map(|run| run.read_into(&mut bytes)).transpose()?;
    let headers = record::batches(&bytes).map_while(Result::ok).map(|batch| *batch.header());
    let known = |header: BatchHeader| Some(((header.base_offset, header.partition_leader_epoch), result(&header)?));
    let results = headers.filter(has_transactional_records).filter_map(known).collect();
    Ok(SalvagedBatches { bytes, results })
}

/// Returns a batch in the first `size` bytes of `segment` at which a search for `offset` can begin.
fn batch_before(segment: &Segment, size: u32, offset: Offset) -> Option<LocatedBatch> {
    if segment.is_overwritten() {
        let last = segment.bare_file(size).scan(segment.salvaged_at.load(Relaxed), size).next().ok()?;
        return last.filter(|batch| batch.position > 0 && batch.header.base_offset <= offset);
    }
    let scan = segment.scan_for(offset.max(segment.base_offset), size, ReadMode::MayBlock).ok();
    scan.filter(|scan| scan.position() > 0)?.next().ok()?
}

/// Returns the first intact batches with records at `offsets` in `part`, whose own offsets begin at `first`.
fn first_run(
    part: &FileSlice,
    first: Offset,
    offsets: &Range<Offset>,
    has_gaps: bool,
) -> io::Result<Option<FileSlice>> {
    let (mut run, is_done, start) = (None::<FileSlice>, Cell::new(false), part.position as u32);
    let bytes = BadSectorReader {
        read: &|buffer, position| part.file.read_exact_at(buffer, position),
        pace: &|_| if is_done.get() { Err(ErrorKind::Interrupted.into()) } else { Ok(()) },
    };
    let scanned =
        find_batches(&bytes, start, start + part.len, first..Offset(i64::MAX), has_gaps, |header, position| {
            let (position, len) = (u64::from(position), header.total_len() as u32);
            match &mut run {
                _ if header.next_offset() <= offsets.start => {}
                _ if header.base_offset >= offsets.end => is_done.set(true),
                None => run = Some(FileSlice { position, len, ..part.clone() }),
                Some(run) if run.position + u64::from(run.len) == position && run.len < RESULT_BYTES => run.len += len,
                Some(_) => is_done.set(true),
            }
        });
    if is_done.get() { Ok(run) } else { scanned.map(|_| run) }
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    result.map(Some).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(None) } else { Err(error) })
}
