//! The check of all records in a produced batch: their structure, offset deltas, timestamps and keys.

use super::fast_path::{Unchecked, check_fast};
use super::invalid_batch::Invalid;
use super::produce_rules::Rules;
use super::record_checks::{CheckedFields, RecordChecks};
use crate::batch::header::BatchHeader;
use crate::batch::malformed_record::Malformed;
use crate::batch::records::Fields;
use crate::batch::varint::Cursor;
use crate::codec::{CodecError, Compression, Stream};
use crate::ids::Timestamp;

/// Checks every record of an uncompressed `body` and returns the largest timestamp.
pub(crate) fn walk(header: &BatchHeader, body: &[u8], rules: &Rules) -> Result<Timestamp, Invalid> {
    let mut checks = RecordChecks::new(header, rules);
    let mut rest = Unchecked { index: 0, bytes: body };
    loop {
        rest = check_fast(&mut checks, rest, header.record_count);
        if rest.index >= header.record_count {
            break;
        }
        // The fast check stops at an uncommon or invalid record. This one takes it, or finds its error.
        rest = check_next(&mut checks, rest)?;
    }
    if rest.bytes.is_empty() { checks.finish() } else { Err(trailing_bytes(header)) }
}

/// Checks the next record of a batch and returns the ones after it. Unlike [`check_fast`], it takes records of any size, and
/// returns the error of an invalid one.
fn check_next<'a>(checks: &mut RecordChecks, rest: Unchecked<'a>) -> Result<Unchecked<'a>, Invalid> {
    let Unchecked { index, bytes } = rest;
    let mut cursor = Cursor::new(bytes);
    let fields = Fields::read(&mut cursor).map_err(|reason| Invalid::Record { index, reason })?;
    checks.add(index, &CheckedFields::of(&fields))?;
    Ok(Unchecked { index: index + 1, bytes: cursor.remaining() })
}

/// Checks every record of a batch whose records `codec` has compressed to `body`, and returns the largest timestamp. The records
/// are decompressed in pieces and not kept. The number of decompressed bytes is subtracted from `left`, even if the batch is
/// rejected; more than `left` bytes are the error [`CodecError::TooLarge`].
pub(crate) fn walk_compressed(
    header: &BatchHeader,
    codec: Compression,
    body: &[u8],
    rules: &Rules,
    left: &mut usize,
) -> Result<Timestamp, Invalid> {
    let mut stream = Stream::open(codec, body, *left)?;
    let largest = walk_stream(header, &mut stream, rules);
    // A rejected batch has cost the work, too, so it counts against the budget of the request.
    *left = match largest {
        Err(Invalid::Compressed(CodecError::TooLarge { .. })) => 0,
        _ => stream.left(),
    };
    largest
}

fn walk_stream(header: &BatchHeader, stream: &mut Stream<'_>, rules: &Rules) -> Result<Timestamp, Invalid> {
    let mut checks = RecordChecks::new(header, rules);
    for index in 0..header.record_count {
        checks.add(index, &read_next(stream).map_err(|error| error.at(index))?)?;
    }
    // Reading to the end also makes the codec verify its own checksum.
    if !stream.unread().is_empty() || stream.more()? {
        return Err(trailing_bytes(header));
    }
    checks.finish()
}

fn trailing_bytes(header: &BatchHeader) -> Invalid {
    Invalid::Record { index: header.record_count - 1, reason: Malformed::TrailingBytes }
}

/// An error of reading a record from a stream of decompressed records.
enum ReadError {
    Record(Malformed),
    Stream(CodecError),
}

impl ReadError {
    fn at(self, index: i32) -> Invalid {
        match self {
            ReadError::Record(reason) => Invalid::Record { index, reason },
            ReadError::Stream(error) => Invalid::Compressed(error),
        }
    }
}

impl From<Malformed> for ReadError {
    fn from(reason: Malformed) -> ReadError {
        ReadError::Record(reason)
    }
}

impl From<CodecError> for ReadError {
    fn from(error: CodecError) -> ReadError {
        ReadError::Stream(error)
    }
}

/// Reads the next record of `stream`, and returns the fields that a broker checks.
fn read_next(stream: &mut Stream<'_>) -> Result<CheckedFields, ReadError> {
    let unread = stream.unread();
    let mut cursor = Cursor::new(unread);
    if let Ok(fields) = Fields::read(&mut cursor) {
        let (checked, len) = (CheckedFields::of(&fields), unread.len() - cursor.remaining().len());
        stream.pass(len);
        return Ok(checked);
    }
    // The record is invalid, or its end is in a later piece.
    let mut rest = UnreadRecord { stream, left: usize::MAX };
    let len = rest.read(|rest| rest.varint())?;
    rest.left = usize::try_from(len).map_err(|_| Malformed::NegativeLength)?;
    rest.read_fields()
}

/// The unread part of a record that spans several decompressed pieces. Keys, values and headers are skipped, so none of them has
/// to fit into memory.
struct UnreadRecord<'s, 'a> {
    stream: &'s mut Stream<'a>,
    /// The number of bytes of the record that are not read yet.
    left: usize,
}

impl UnreadRecord<'_, '_> {
    fn read_fields(&mut self) -> Result<CheckedFields, ReadError> {
        self.read(|rest| rest.byte())?;
        let (timestamp_delta, offset_delta) = (self.read(|rest| rest.varlong())?, self.read(|rest| rest.varint())?);
        let has_key = self.pass_nullable()?;
        self.pass_nullable()?;
        let headers = usize::try_from(self.read(|rest| rest.varint())?).map_err(|_| Malformed::HeaderCount)?;
        // Each header has two lengths.
        if headers > self.left / 2 {
            return Err(Malformed::HeaderCount.into());
        }
        for _ in 0..headers {
            if !self.pass_nullable()? {
                return Err(Malformed::NegativeLength.into());
            }
            self.pass_nullable()?;
        }
        if self.left > 0 {
            return Err(Malformed::TrailingBytes.into());
        }
        Ok(CheckedFields { timestamp_delta, offset_delta, has_key })
    }

    /// Reads a number from the record. Its bytes may span two decompressed pieces.
    fn read<T>(&mut self, number: impl Fn(&mut Cursor<'_>) -> Result<T, Malformed>) -> Result<T, ReadError> {
        loop {
            let unread = self.stream.unread();
            let unread = &unread[..unread.len().min(self.left)];
            let mut cursor = Cursor::new(unread);
            match number(&mut cursor) {
                Ok(number) => {
                    let len = unread.len() - cursor.remaining().len();
                    self.stream.pass(len);
                    self.left -= len;
                    return Ok(number);
                }
                Err(Malformed::Truncated) if unread.len() < self.left && self.stream.more()? => {}
                Err(reason) => return Err(reason.into()),
            }
        }
    }

    /// Skips a length and as many bytes, such as a key or a value. Returns `false` if the length is -1, which stands for null.
    fn pass_nullable(&mut self) -> Result<bool, ReadError> {
        let len = self.read(|rest| rest.varint())?;
        if len == -1 {
            return Ok(false);
        }
        let mut len = usize::try_from(len).map_err(|_| Malformed::NegativeLength)?;
        self.left = self.left.checked_sub(len).ok_or(Malformed::Truncated)?;
        while len > 0 {
            let passed = self.stream.unread().len().min(len);
            self.stream.pass(passed);
            len -= passed;
            if len > 0 && !self.stream.more()? {
                return Err(Malformed::Truncated.into());
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
