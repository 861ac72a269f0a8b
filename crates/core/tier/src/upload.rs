//! Writes the objects of one segment: its batches, then its index. Only the manifest makes them count.
//!
//! An upload splits batches into objects deterministically, so any replica with the segment can replace a lost object.

use record::{Batch, ReplicatedBatches, Timestamp, crc32c};
use storage::{AbortedTransaction, LogReader, ProducerReplay, ReadError, ReadOptions, ReadPurpose};

use crate::encoding::encode;
use crate::error::TierError;
use crate::manifest::{EpochStart, Extent};
use crate::names::ObjectName;
use crate::partition_objects::PartitionObjects;
use crate::segment_index::{ChunkEntry, ChunkRange, SegmentIndex};

/// The largest size of a chunk with several batches.
const CHUNK_BYTES: usize = 4 << 20;
/// The largest number of batches in a chunk, which bounds the memory for their headers.
const CHUNK_BATCHES: usize = 4096;
/// The largest size of an object with several batches. One request writes it, so there are no multipart uploads.
const OBJECT_BYTES: usize = 16 << 20;
const READ_BYTES: u32 = 1 << 20;

/// A segment that is being written to the store.
pub struct SegmentUpload<'a> {
    objects: PartitionObjects<'a>,
    index: SegmentIndex,
    aborted: Vec<AbortedTransaction>,
    producers: ProducerReplay,
    /// The batches of the object that is not written yet.
    buffer: Vec<u8>,
    batches_in_chunk: usize,
}

impl<'a> SegmentUpload<'a> {
    /// Uploads the batches of `log` with the offsets in `name`, which lie below the last stable offset, and checks them
    /// on the way. `pace` gets the size of each piece, and may wait or end the upload.
    pub fn of_log(
        objects: PartitionObjects<'a>,
        name: ObjectName,
        log: &LogReader,
        now: Timestamp,
        pace: &dyn Fn(u64) -> Result<(), TierError>,
    ) -> Result<SegmentIndex, TierError> {
        let (aborted, producers) = (log.aborted_among(&(name.start..name.end))?, log.producers_at(name.start)?);
        let (mut upload, mut next, mut bytes) =
            (SegmentUpload::new(objects, name, producers, aborted), name.start, Vec::new());
        let upper = log.position_of(name.end, storage::ReadMode::MayBlock)?;
        let options = ReadOptions { max_bytes: READ_BYTES, purpose: ReadPurpose::Copy, ..ReadOptions::up_to(upper) };
        while next < name.end {
            let slice = match log.read(next, options) {
                Err(ReadError::Corrupt { .. }) => return Err(TierError::LocalDamage(next)),
                read => read?,
            };
            let Some(slice) = slice else { break };
            pace(slice.len.into())?;
            bytes.clear();
            slice.read_into(&mut bytes)?;
            let batches = ReplicatedBatches::check(&bytes).map_err(|_| TierError::LocalDamage(next))?;
            let end = batches.last().map(|last| last.next_offset()).filter(|end| *end > next);
            // No checksum covers the offsets of a batch.
            let segment_end =
                log.segment_around(batches.first().map_or(next, |first| first.base_offset.min(name.end + -1))).1;
            next =
                end.filter(|end| segment_end.is_none_or(|limit| *end <= limit)).ok_or(TierError::LocalDamage(next))?;
            // A read of a repaired segment goes on to its end.
            let mut wanted = batches.iter().take_while(|batch| batch.header().base_offset < name.end);
            wanted.try_for_each(|batch| upload.add(&batch))?;
        }
        upload.finish(now)
    }

    /// Begins a segment with the state of the `producers` at its start, and the `aborted` transactions that overlap it.
    pub fn new(
        objects: PartitionObjects<'a>,
        name: ObjectName,
        producers: ProducerReplay,
        aborted: Vec<AbortedTransaction>,
    ) -> SegmentUpload<'a> {
        let (ObjectName { start, end, .. }, none) = (name, Timestamp::NONE);
        let extent = Extent { name, start, end, first_timestamp: none, max_timestamp: none, ..Extent::default() };
        let index = SegmentIndex { extent, aborted: aborted.iter().map(Into::into).collect(), ..Default::default() };
        SegmentUpload { objects, index, aborted, producers, buffer: Vec::new(), batches_in_chunk: 0 }
    }

    pub fn add(&mut self, batch: &Batch<'_>) -> Result<(), TierError> {
        let (header, len) = (batch.header(), batch.bytes().len());
        if self.buffer.len() + len > OBJECT_BYTES {
            self.write_object()?;
        }
        let SegmentIndex { extent, epochs, chunks, .. } = &mut self.index;
        let has_room = |last: &ChunkEntry| last.range.len as usize + len <= CHUNK_BYTES;
        if self.buffer.is_empty() || self.batches_in_chunk == CHUNK_BATCHES || !chunks.last().is_some_and(has_room) {
            let range = ChunkRange { object: extent.objects, position: self.buffer.len() as i32, len: 0, crc: 0 };
            let (start, open) = (header.base_offset, self.producers.only_open().encode().into());
            chunks.push(ChunkEntry { start, end: start, max_timestamp: Timestamp::NONE, range, open });
            self.batches_in_chunk = 0;
        }
        let chunk = chunks.last_mut().expect("a chunk has been begun");
        (chunk.end, chunk.max_timestamp) = (header.next_offset(), chunk.max_timestamp.max(header.max_timestamp));
        chunk.range.len += len as i32;
        if epochs.last().is_none_or(|last| last.epoch < header.partition_leader_epoch) {
            epochs.push(EpochStart { epoch: header.partition_leader_epoch, start: header.base_offset });
        }
        if extent.first_timestamp == Timestamp::NONE {
            extent.first_timestamp = header.max_timestamp;
        }
        if !header.attributes.is_control() && header.record_count > 0 && !storage::is_aborted(header, &self.aborted) {
            extent.records_end = header.next_offset();
        }
        (extent.bytes, extent.max_timestamp) =
            (extent.bytes + len as i64, extent.max_timestamp.max(header.max_timestamp));
        (extent.last_batch_end, extent.last_batch_crc) = (header.next_offset(), header.crc as i32);
        self.batches_in_chunk += 1;
        self.producers.see(batch);
        self.buffer.extend_from_slice(batch.bytes());
        Ok(())
    }

    fn write_object(&mut self) -> Result<(), TierError> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let SegmentIndex { extent, chunks, .. } = &mut self.index;
        for ChunkEntry { range, .. } in chunks.iter_mut().rev().take_while(|one| one.range.object == extent.objects) {
            range.crc = crc32c(&self.buffer[range.position as usize..][..range.len as usize]) as i32;
        }
        self.objects.put(&extent.name.batches(extent.objects), &self.buffer)?;
        extent.objects += 1;
        self.buffer.clear();
        Ok(())
    }

    /// Writes the rest, and returns the index. A segment without timestamps counts as written at `now`.
    pub fn finish(mut self, now: Timestamp) -> Result<SegmentIndex, TierError> {
        self.write_object()?;
        let mut index = SegmentIndex { producers: self.producers.encode().into(), ..self.index };
        index.extent.youngest = Some(index.extent.max_timestamp).filter(|time| *time > Timestamp::NONE).unwrap_or(now);
        index.extent.index_bytes = encode(&index).len() as i64;
        self.objects.put(&index.extent.name.index(), &encode(&index))?;
        Ok(index)
    }
}
