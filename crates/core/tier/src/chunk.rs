//! A downloaded chunk: its batches in a file, from which `sendfile` takes them, and their headers in memory.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use host::{File, FileSlice};
use record::{Batch, BatchHeader, DecompressionLimits, HEADER_LEN, Offset, RecordError, Timestamp};

/// The batches of one chunk. Finding some of them reads no file.
#[derive(Debug)]
pub struct Chunk {
    file: Arc<File>,
    /// The header of each batch, and its position in the file.
    pub(crate) batches: Vec<(BatchHeader, u32)>,
}

/// A chunk whose bytes are arriving. They are not checked yet, so a header may have any content.
pub(crate) struct ChunkWriter {
    chunk: Chunk,
    len: usize,
    /// The position of the next batch, and the part of its header that has arrived.
    next: (usize, Vec<u8>),
    written: io::Result<()>,
}

impl ChunkWriter {
    pub(crate) fn new(empty: File) -> ChunkWriter {
        let chunk = Chunk { file: Arc::new(empty), batches: Vec::new() };
        ChunkWriter { chunk, len: 0, next: (0, Vec::new()), written: Ok(()) }
    }

    pub(crate) fn add(&mut self, piece: &[u8]) {
        if self.written.is_ok() {
            self.written = self.chunk.file.write_all_at(piece, self.len as u64);
        }
        let (position, arrived) = &mut self.next;
        while let Some(rest) = piece.get(*position + arrived.len() - self.len..) {
            arrived.extend_from_slice(&rest[..rest.len().min(HEADER_LEN - arrived.len())]);
            let Some(header) = arrived.first_chunk().map(BatchHeader::decode) else { break };
            self.chunk.batches.push((header, *position as u32));
            *position += header.total_len().max(HEADER_LEN);
            arrived.clear();
        }
        self.len += piece.len();
    }

    pub(crate) fn finish(self) -> io::Result<Chunk> {
        self.written.map(|()| self.chunk)
    }
}

impl Chunk {
    /// Returns the numbers of the batches with any of these offsets.
    pub(crate) fn batches_in(&self, offsets: &Range<Offset>) -> Range<usize> {
        let first = self.batches.partition_point(|(header, _)| header.next_offset() <= offsets.start);
        first..self.batches.partition_point(|(header, _)| header.base_offset < offsets.end).max(first)
    }

    /// Returns the first of the batches with these `numbers` that fit into `max_bytes`, but at least one.
    pub(crate) fn fitting(&self, numbers: Range<usize>, max_bytes: u32) -> Range<usize> {
        let start = self.batches[numbers.start].1;
        let fits = |(header, position): &(BatchHeader, u32)| position - start + header.total_len() as u32 <= max_bytes;
        numbers.start..numbers.start + self.batches[numbers].partition_point(fits).max(1)
    }

    pub(crate) fn slice(&self, numbers: Range<usize>) -> FileSlice {
        let (start, (last, position)) = (self.batches[numbers.start].1, self.batches[numbers.end - 1]);
        FileSlice {
            file: Arc::clone(&self.file),
            position: start.into(),
            len: position - start + last.total_len() as u32,
        }
    }

    /// Returns the batches with any of these offsets.
    pub fn bytes_in(&self, offsets: &Range<Offset>) -> io::Result<Vec<u8>> {
        let (numbers, mut bytes) = (self.batches_in(offsets), Vec::new());
        if !numbers.is_empty() {
            self.slice(numbers).read_into(&mut bytes)?;
        }
        Ok(bytes)
    }

    /// Returns the first record in `offsets` whose timestamp satisfies `is_wanted`. The offsets must lie in one batch.
    /// Treats a batch that can't be decoded as one record with the header's timestamp, as a local lookup does.
    pub(crate) fn find_record(
        &self,
        offsets: &Range<Offset>,
        is_wanted: &dyn Fn(Timestamp) -> bool,
    ) -> io::Result<Option<(Offset, Timestamp)>> {
        let bytes = self.bytes_in(offsets)?;
        let batch = Batch::parse(&bytes).map_err(io::Error::other)?;
        let search = || -> Result<_, RecordError> {
            let mut pieces = batch.record_pieces(DecompressionLimits::default().max_decompressed_bytes)?;
            while let Some(piece) = pieces.next_piece()? {
                for record in piece {
                    let record = record?;
                    if offsets.contains(&record.offset) && is_wanted(record.timestamp) {
                        return Ok(Some((record.offset, record.timestamp)));
                    }
                }
            }
            Ok(None)
        };
        let of_header = batch.header().max_timestamp;
        Ok(search().unwrap_or_else(|_| is_wanted(of_header).then_some((offsets.start, of_header))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn positions(bytes: &[u8], piece_len: usize) -> Vec<u32> {
        let mut writer = ChunkWriter::new(host::Disk::real().unnamed_file(None).unwrap());
        bytes.chunks(piece_len).for_each(|piece| writer.add(piece));
        writer.finish().unwrap().batches.iter().map(|(_, position)| *position).collect()
    }

    #[test]
    fn headers_are_found_wherever_the_pieces_end() {
        let batch = |len: usize| [&[0; 8][..], &(len as i32 - 12).to_be_bytes(), &vec![0; len - 12]].concat();
        let bytes = [100, 61, 200, 61].map(batch).concat();
        (1..=bytes.len()).for_each(|len| assert_eq!(positions(&bytes, len), [0, 100, 161, 361], "pieces of {len}"));
    }

    #[test]
    fn damaged_lengths_end_the_search() {
        assert_eq!([0, 0x7f, 0xff].map(|byte| positions(&[byte; 130], 50).len()), [2, 1, 2]);
    }
}
