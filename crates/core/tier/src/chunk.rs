//! A downloaded chunk: its batches in a file, from which `sendfile` takes them, and their headers in memory.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use host::{File, FileSlice};
use record::{Batch, BatchHeader, DecompressionLimits, Offset, RecordError, Timestamp};

/// The batches of one chunk. Finding some of them reads no file.
#[derive(Debug)]
pub struct Chunk {
    file: Arc<File>,
    /// The header of each batch, and its position in the file.
    pub(crate) batches: Vec<(BatchHeader, u32)>,
}

impl Chunk {
    /// Writes `bytes`, which are whole batches, to the empty `file`.
    pub(crate) fn new(bytes: &[u8], file: File) -> io::Result<Chunk> {
        file.write_all_at(bytes, 0)?;
        let mut end = 0;
        let batches = record::batches(bytes).map_while(Result::ok).map(|batch| {
            let position = end;
            end += batch.bytes().len() as u32;
            (*batch.header(), position)
        });
        Ok(Chunk { file: Arc::new(file), batches: batches.collect() })
    }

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
