//! A record batch as a view of borrowed bytes.
//!
//! The modules below have the format: the header, the records with their varints, and transaction markers. `builder`
//! writes new batches, and `remove_records` rewrites stored ones for a compaction.

pub(crate) mod builder;
pub(crate) mod given_up;
pub(crate) mod header;
pub(crate) mod malformed_record;
pub(crate) mod record_pieces;
pub(crate) mod records;
pub(crate) mod remove_records;
pub(crate) mod restored;
pub(crate) mod transaction_marker;
pub(crate) mod varint;

use crate::codec::DecompressionLimits;
use crate::crc::crc32c;
use header::{BatchHeader, CRC_COVERS_FROM, HEADER_LEN, LOG_OVERHEAD, MAGIC};
use record_pieces::RecordPieces;
use records::{RecordError, Records};

/// A complete batch of format v2. Its length is checked, but not its checksum and its records.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl<'a> Batch<'a> {
    /// Returns the first batch in `bytes`, and ignores the bytes after it.
    pub fn parse(bytes: &'a [u8]) -> Result<Batch<'a>, BatchError> {
        let Some(header) = bytes.first_chunk::<HEADER_LEN>() else {
            return Err(BatchError::Partial { needed: HEADER_LEN, present: bytes.len() });
        };
        let header = BatchHeader::decode(header);
        // The magic byte has the same position in all formats. The other fields mean something only in v2.
        if header.magic != MAGIC {
            return Err(BatchError::Magic { magic: header.magic });
        }
        let len = header.total_len();
        if len < HEADER_LEN {
            return Err(BatchError::Length { batch_length: header.batch_length });
        }
        match bytes.get(..len) {
            Some(bytes) => Ok(Batch { header, bytes }),
            None => Err(BatchError::Partial { needed: len, present: bytes.len() }),
        }
    }

    /// Returns the decoded header of the batch.
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the bytes of the whole batch, including the header.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the bytes of the records, compressed as the attributes of the batch state.
    pub fn body(&self) -> &'a [u8] {
        &self.bytes[HEADER_LEN..]
    }

    /// Returns whether the checksum of the batch is correct.
    pub fn crc_ok(&self) -> bool {
        self.computed_crc() == self.header.crc
    }

    /// Returns an iterator over the records, those of control batches too. Compressed records are decompressed into
    /// `scratch`, whose old contents are lost, and may not exceed `limits`. Others are borrowed from the batch.
    ///
    /// Check [`Batch::crc_ok`] first: a damaged batch can still contain well-formed records.
    pub fn records<'s>(
        &self,
        limits: &DecompressionLimits,
        scratch: &'s mut Vec<u8>,
    ) -> Result<Records<'s>, RecordError>
    where
        'a: 's,
    {
        Records::decompress(&self.header, self.body(), limits, scratch)
    }

    /// Returns a reader of the records that decompresses only a few at a time. It fails at a compressed record for
    /// which it would have to hold much more than `record_bytes_max`. Check [`Batch::crc_ok`] first.
    pub fn record_pieces(&self, record_bytes_max: usize) -> Result<RecordPieces<'a>, RecordError> {
        RecordPieces::new(self.header, self.body(), record_bytes_max)
    }

    pub(crate) fn computed_crc(&self) -> u32 {
        crc32c(&self.bytes[CRC_COVERS_FROM..])
    }
}

/// The reason why bytes don't start with a complete batch of format v2.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The available bytes end within the batch, or within its header.
    #[error("the batch needs {needed} bytes and {present} are present")]
    Partial {
        /// The size of the whole batch in bytes. If even its header is incomplete, the size of a header.
        needed: usize,
        /// The number of bytes that are available.
        present: usize,
    },
    /// The batch has another message format than v2.
    #[error("batch format {magic} is not 2")]
    Magic {
        /// The message format of the batch.
        magic: i8,
    },
    /// The batch length in the header is too small: the header alone is longer.
    #[error("batch length {batch_length} is below that of a header ({})", HEADER_LEN - LOG_OVERHEAD)]
    Length {
        /// The batch length in the header, in bytes.
        batch_length: i32,
    },
}

/// Returns an iterator over the consecutive batches in `bytes`, which are those of a segment or a Fetch response.
pub fn batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes }
}

/// An iterator over complete batches. It ends before an incomplete one, which a Fetch response may have at its end. It
/// returns any other error once, and then ends.
#[derive(Clone, Debug)]
pub struct Batches<'a> {
    rest: &'a [u8],
}

impl<'a> Batches<'a> {
    /// Returns the bytes that the iterator hasn't returned yet. At its end these are an incomplete batch, or none.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<Batch<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match Batch::parse(self.rest) {
            Ok(batch) => {
                self.rest = &self.rest[batch.bytes.len()..];
                Some(Ok(batch))
            }
            // A Fetch response may end within a batch, because the broker cuts it at a number of bytes.
            Err(BatchError::Partial { .. }) => None,
            Err(error) => {
                self.rest = &[];
                Some(Err(error))
            }
        }
    }
}

#[cfg(test)]
mod tests;
