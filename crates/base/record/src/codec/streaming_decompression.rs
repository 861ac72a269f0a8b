//! Decompression of records in pieces, with memory that does not grow with the decompressed data.

use super::compression::Compression;
use super::error::CodecError;
use super::output_buffer::{DecompressionBuffer, PIECE_LEN};
use super::{gzip, lz4, snappy, zstd};

/// The records of a batch, which are decompressed piece by piece.
pub(crate) struct Decompressor<'a> {
    codec: Compression,
    source: CodecDecoder<'a>,
    bytes: Vec<u8>,
    /// The position in `bytes` of the first decompressed byte that the caller has not read yet.
    at: usize,
    /// The position in `bytes` after the last decompressed byte.
    end: usize,
    /// The largest allowed size of the decompressed data, in bytes.
    allowed: usize,
    /// The number of bytes that may still be decompressed before the limit `allowed` is reached.
    left: usize,
    /// The number of bytes that stay in `bytes` although the caller has read them.
    kept_max: usize,
}

enum CodecDecoder<'a> {
    /// Records that are not compressed, and are returned as they are.
    Plain(&'a [u8]),
    Gzip(gzip::GzipDecoder<'a>),
    Snappy(snappy::SnappyDecoder<'a>),
    Lz4(lz4::Lz4Decoder<'a>),
    Zstd(zstd::ZstdDecoder<'a>),
}

impl<'a> Decompressor<'a> {
    /// Starts the decompression of `input`. More than `allowed` decompressed bytes are an error.
    pub(crate) fn new(codec: Compression, input: &'a [u8], allowed: usize) -> Result<Decompressor<'a>, CodecError> {
        let source = match codec {
            Compression::None => CodecDecoder::Plain(input),
            Compression::Gzip => CodecDecoder::Gzip(gzip::GzipDecoder::new(input)),
            Compression::Snappy => CodecDecoder::Snappy(snappy::SnappyDecoder::new(input)),
            Compression::Lz4 => CodecDecoder::Lz4(lz4::Lz4Decoder::new(input)),
            Compression::Zstd => CodecDecoder::Zstd(zstd::ZstdDecoder::new(input)?),
        };
        Ok(Decompressor { codec, source, bytes: Vec::new(), at: 0, end: 0, allowed, left: allowed, kept_max: 0 })
    }

    /// Returns a decompressor that removes nothing before it has `bytes` that the caller has read.
    pub(crate) fn keeping(self, bytes: usize) -> Decompressor<'a> {
        Decompressor { kept_max: bytes, ..self }
    }

    /// Makes all decompressed bytes unread again. Returns `false`, and changes nothing, if some are removed.
    pub(crate) fn rewind(&mut self) -> bool {
        let is_whole = self.end == self.allowed - self.left;
        self.at = if is_whole { 0 } else { self.at };
        is_whole
    }

    /// Returns the decompressed bytes that the caller has not [passed](Stream::pass).
    #[inline]
    pub(crate) fn unread(&self) -> &[u8] {
        &self.bytes[self.at..self.end]
    }

    /// Removes the first `len` bytes of [`Decompressor::unread`], because the caller has read them.
    #[inline]
    pub(crate) fn pass(&mut self, len: usize) {
        self.at += len;
        debug_assert!(self.at <= self.end);
    }

    /// Returns the number of bytes that may still be decompressed before the limit that [`Decompressor::new`] got is
    /// reached.
    pub(crate) fn left(&self) -> usize {
        self.left
    }

    #[cfg(test)]
    pub(crate) fn capacity(&self) -> usize {
        self.bytes.capacity()
    }

    /// Decompresses another piece and appends it to [`Decompressor::unread`]. Returns `false` at the end of the input.
    pub(crate) fn more(&mut self) -> Result<bool, CodecError> {
        self.make_room();
        let before = self.end;
        // The limit counts all pieces together, although the buffer holds only the last ones.
        let mut output = DecompressionBuffer { bytes: &mut self.bytes, len: before, allowed: before + self.left };
        let mut is_over = false;
        // An empty block or the end of a frame gives no bytes, and isn't the end of the input.
        while !is_over && output.len == before {
            is_over = !self.source.more(&mut output).map_err(|error| match error {
                CodecError::TooLarge { .. } => CodecError::TooLarge { codec: self.codec, allowed: self.allowed },
                corrupt => corrupt,
            })?;
        }
        self.end = output.len;
        self.left -= self.end - before;
        Ok(self.end > before)
    }

    /// Removes the decompressed bytes that the caller has read. For LZ4, keeps the last 64 KiB, to which the next
    /// blocks may refer, and waits until three times as much can be removed.
    fn make_room(&mut self) {
        let window = match self.source {
            CodecDecoder::Lz4(_) => lz4::WINDOW_LEN,
            _ => 0,
        };
        let start = self.at.min(self.end.saturating_sub(window));
        if start > self.kept_max && start >= 3 * window {
            self.bytes.copy_within(start..self.end, 0);
            (self.at, self.end) = (self.at - start, self.end - start);
        }
    }
}

impl CodecDecoder<'_> {
    /// Appends another piece of decompressed data, which may be empty, to `output`. Returns `false` at the end of the
    /// input.
    fn more(&mut self, output: &mut DecompressionBuffer<'_>) -> Result<bool, CodecError> {
        match self {
            CodecDecoder::Plain(input) => {
                let (piece, rest) = input.split_at(input.len().min(PIECE_LEN));
                if piece.len() > output.left() {
                    return Err(CodecError::TooLarge { codec: Compression::None, allowed: output.allowed });
                }
                output.room(piece.len()).copy_from_slice(piece);
                output.len += piece.len();
                *input = rest;
                Ok(!piece.is_empty())
            }
            CodecDecoder::Gzip(members) => members.more(output),
            CodecDecoder::Snappy(blocks) => blocks.more(output),
            CodecDecoder::Lz4(frames) => frames.more(output),
            CodecDecoder::Zstd(frames) => frames.more(output),
        }
    }
}
