//! Finds batches and records by offset and by time: manifest, page, index, chunk, with at most one request for each.

use std::cell::Cell;
use std::ops::Range;
use std::sync::Arc;

use host::FileSlice;
use record::{Offset, Timestamp};
use storage::{AbortedTransaction, BatchListing, ProducerReplay};

use crate::chunk::Chunk;
use crate::error::TierError;
use crate::manifest::{Extent, Manifest, Page};
use crate::names::Place;
use crate::part::{Loaded, Part};
use crate::segment_index::{ChunkEntry, SegmentIndex};

type Found<T> = Result<Option<T>, TierError>;

/// A reader of the records that one manifest lists.
pub struct RemoteReader<'a> {
    pub place: Place,
    pub manifest: &'a Manifest,
    /// Returns a part: after a download, or from a cache that fails with [`TierError::Pending`] until it has the part.
    pub load: Box<dyn Fn(Part) -> Result<Loaded, TierError> + 'a>,
}

/// One or more whole batches of one chunk.
pub struct RemoteBatches {
    pub part: Part,
    /// The offset after the chunk.
    pub chunk_end: Offset,
    index: Arc<SegmentIndex>,
    chunk: Arc<Chunk>,
    numbers: Range<usize>,
}

impl RemoteReader<'_> {
    /// Returns the first batches with any of these offsets: at least one, and more up to `max_bytes`.
    pub fn read(&self, offsets: Range<Offset>, max_bytes: u32) -> Found<RemoteBatches> {
        self.find_segment(&offsets, &|_| true, &mut |segment| {
            let (index, offsets) = (self.index(segment)?, within(&offsets, segment.start..segment.end));
            let Some(entry) = index.chunks_in(offsets.clone()).next() else { return Ok(None) };
            let (chunk, part) = (self.chunk(segment, entry)?, self.chunk_part(segment, entry));
            let (numbers, chunk_end) = (chunk.batches_in(&offsets), entry.end.min(segment.end));
            let numbers = (!numbers.is_empty()).then(|| chunk.fitting(numbers, max_bytes));
            Ok(numbers.map(|numbers| RemoteBatches { part, chunk_end, index: Arc::clone(&index), chunk, numbers }))
        })
    }

    /// Asks for the first `count` chunks with any of these offsets, or for the indexes that are missing for that.
    pub fn read_ahead(&self, offsets: Range<Offset>, mut count: usize) {
        // The read that needs a part gets its error.
        let _ = self.find_segment(&offsets, &|_| true, &mut |segment| {
            let asked = self.index(segment).map_or(0, |index| {
                let entries = index.chunks_in(within(&offsets, segment.start..segment.end)).take(count);
                entries.inspect(|entry| _ = self.chunk(segment, entry)).count()
            });
            count = count.saturating_sub(asked.max(1));
            Ok((count == 0).then_some(()))
        });
    }

    /// Returns the first record in `offsets` whose timestamp is at least `timestamp`.
    pub fn offset_for_timestamp(&self, offsets: Range<Offset>, timestamp: Timestamp) -> Found<(Offset, Timestamp)> {
        self.find_record(&offsets, &|largest, _| largest >= timestamp)
    }

    /// Returns the largest timestamp in `offsets`. Downloads only what the ends of the range cut.
    pub fn max_timestamp(&self, offsets: Range<Offset>) -> Result<Timestamp, TierError> {
        let best = Cell::new(Timestamp::NONE);
        self.find_record(&offsets, &|largest, is_within| {
            if is_within {
                best.set(best.get().max(largest));
            }
            largest > best.get()
        })?;
        Ok(best.get())
    }

    /// Returns the first record in `offsets` that `enters` accepts, as it does the page, segment, chunk and batch of
    /// the record. `enters` gets the largest timestamp of each, and whether all of it lies within `offsets`.
    fn find_record(
        &self,
        offsets: &Range<Offset>,
        enters: &dyn Fn(Timestamp, bool) -> bool,
    ) -> Found<(Offset, Timestamp)> {
        let enters_part =
            |largest, own: Range<Offset>, all: &Range<Offset>| enters(largest, within(all, own.clone()) == own);
        let enters_extent = |extent: &Extent| enters_part(extent.max_timestamp, extent.start..extent.end, offsets);
        self.find_segment(offsets, &enters_extent, &mut |segment| {
            let (index, offsets) = (self.index(segment)?, within(offsets, segment.start..segment.end));
            let entries = index.chunks_in(offsets.clone());
            for entry in entries.filter(|entry| enters_part(entry.max_timestamp, entry.start..entry.end, &offsets)) {
                let chunk = self.chunk(segment, entry)?;
                for (header, _) in &chunk.batches[chunk.batches_in(&offsets)] {
                    let own = header.base_offset..header.next_offset();
                    if enters_part(header.max_timestamp, own.clone(), &offsets)
                        && let Some(found) = chunk.find_record(&within(&offsets, own), &|time| enters(time, true))?
                    {
                        return Ok(Some(found));
                    }
                }
            }
            Ok(None)
        })
    }

    /// Calls `visit` for the segments with any of these offsets until it finds something. Passes over the pages and
    /// segments that `enters` refuses.
    pub fn find_segment<T>(
        &self,
        offsets: &Range<Offset>,
        enters: &dyn Fn(&Extent) -> bool,
        visit: &mut dyn FnMut(&Extent) -> Found<T>,
    ) -> Found<T> {
        let is_wanted = |extent: &&Extent| !within(offsets, extent.start..extent.end).is_empty() && enters(extent);
        for extent in self.manifest.from(offsets.start).iter().filter(is_wanted) {
            let found = match extent.is_page {
                true => self.page(extent)?.segments.iter().filter(is_wanted).find_map(|one| visit(one).transpose()),
                false => visit(extent).transpose(),
            };
            if found.is_some() {
                return found.transpose();
            }
        }
        Ok(None)
    }

    /// Returns the last segment that begins below `offset`.
    pub fn segment_before(&self, offset: Offset) -> Found<Extent> {
        let last = |extents: &[Extent]| extents.iter().rfind(|extent| extent.start < offset).copied();
        match last(&self.manifest.extents) {
            Some(page) if page.is_page => Ok(last(&self.page(&page)?.segments)),
            segment => Ok(segment),
        }
    }

    /// Returns the producer state at `offset` in `segment`.
    /// The state is complete at the end of the uploaded segment. At other offsets it covers only open transactions.
    pub fn producers_at(&self, segment: &Extent, offset: Offset) -> Result<ProducerReplay, TierError> {
        let index = self.index(segment)?;
        let damaged = || TierError::Damaged { object: self.home(segment).key(&segment.name.index()) };
        let Some(entry) = index.chunks_in(offset..segment.name.end).next() else {
            return ProducerReplay::decode(&index.producers).ok_or_else(damaged);
        };
        let mut producers = ProducerReplay::decode(&entry.open).ok_or_else(damaged)?;
        if entry.start < offset {
            let bytes = self.chunk(segment, entry)?.bytes_in(&(entry.start..offset))?;
            record::batches(&bytes).map_while(Result::ok).for_each(|batch| producers.see(&batch));
        }
        Ok(producers.only_open())
    }

    /// Returns whether a read from the offset `start` on may need `part`.
    pub fn needs(&self, part: Part, start: Offset) -> Result<bool, TierError> {
        let (Part::Page(place, name, _) | Part::Index(place, name, _) | Part::Chunk(place, name, _)) = part;
        let is_it = |extent: &Extent| extent.name == name && self.home(extent) == place;
        let found =
            self.find_segment(&(start.max(name.start)..name.end), &|_| true, &mut |one| Ok(is_it(one).then_some(())));
        Ok(found?.is_some())
    }

    /// Returns the prefix that has the objects of `extent`.
    pub fn home(&self, extent: &Extent) -> Place {
        if extent.start < self.manifest.borrowed_below { self.manifest.source } else { self.place }
    }

    pub(crate) fn page(&self, page: &Extent) -> Result<Arc<Page>, TierError> {
        match (self.load)(Part::Page(self.home(page), page.name, page.index_bytes as u64))? {
            Loaded::Page(page) => Ok(page),
            _ => unreachable!("a page is loaded as a page"),
        }
    }

    pub fn index(&self, segment: &Extent) -> Result<Arc<SegmentIndex>, TierError> {
        match (self.load)(Part::Index(self.home(segment), segment.name, segment.index_bytes as u64))? {
            Loaded::Index(index) => Ok(index),
            _ => unreachable!("an index is loaded as an index"),
        }
    }

    pub fn chunk(&self, segment: &Extent, entry: &ChunkEntry) -> Result<Arc<Chunk>, TierError> {
        match (self.load)(self.chunk_part(segment, entry))? {
            Loaded::Chunk(chunk) => Ok(chunk),
            _ => unreachable!("a chunk is loaded as a chunk"),
        }
    }

    pub fn chunk_part(&self, segment: &Extent, entry: &ChunkEntry) -> Part {
        Part::Chunk(self.home(segment), segment.name, entry.range)
    }
}

impl RemoteBatches {
    pub fn offsets(&self) -> Range<Offset> {
        self.chunk.batches[self.numbers.start].0.base_offset..self.chunk.batches[self.numbers.end - 1].0.next_offset()
    }

    pub fn slice(&self) -> FileSlice {
        self.chunk.slice(self.numbers.clone())
    }

    pub fn aborted(&self) -> Vec<AbortedTransaction> {
        self.index.aborted_in(self.offsets())
    }

    /// Leaves out the batches from the offset `end` on, except for the first one.
    pub fn truncate(&mut self, end: Offset) {
        let wanted = self.chunk.batches_in(&(Offset(0)..end)).end;
        self.numbers.end = wanted.clamp(self.numbers.start + 1, self.numbers.end);
    }

    /// Returns the batches as the listing from the offset `from` on.
    pub fn listing(&self, from: Offset, finds_aborted: bool) -> BatchListing {
        let headers = self.chunk.batches[self.numbers.clone()].iter().map(|(header, _)| *header);
        let aborted = if finds_aborted { self.aborted() } else { Vec::new() };
        BatchListing::outside_of_log(from, self.slice(), headers, &aborted)
    }
}

fn within(limits: &Range<Offset>, offsets: Range<Offset>) -> Range<Offset> {
    offsets.start.max(limits.start)..offsets.end.min(limits.end)
}
