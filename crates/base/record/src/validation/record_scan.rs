//! The check of all records in a produced batch: their structure, offset deltas, timestamps, keys and schema ids.

use super::fast_path::{UncheckedRecords, check_fast};
use super::invalid_batch::InvalidBatch;
use super::produce_rules::ProduceRules;
use super::record_checks::{CheckedRecordFields, RecordValidator};
use super::schema_ids::{SchemaIdCollector, SchemaIdUse};
use crate::batch::header::BatchHeader;
use crate::batch::malformed_record::MalformedRecord;
use crate::batch::records::RecordFields;
use crate::batch::varint::ByteCursor;
use crate::codec::{CodecError, Compression, Decompressor};
use crate::ids::Timestamp;

/// The results of reading all records of a valid batch.
pub(crate) struct Findings {
    /// The largest timestamp.
    pub(crate) largest: Timestamp,
    /// The first use of each schema id; `None` unless the rules require ids.
    pub(crate) schema_ids: Option<Box<[SchemaIdUse]>>,
}

impl Findings {
    fn of(checks: RecordValidator, ids: Option<SchemaIdCollector>) -> Result<Findings, InvalidBatch> {
        Ok(Findings { largest: checks.finish()?, schema_ids: ids.map(SchemaIdCollector::finish) })
    }
}

/// Checks every record of an uncompressed `body`.
pub(crate) fn walk(header: &BatchHeader, body: &[u8], rules: &ProduceRules) -> Result<Findings, InvalidBatch> {
    let (mut checks, mut ids) = (RecordValidator::new(header, rules), SchemaIdCollector::new(rules));
    let mut rest = UncheckedRecords { index: 0, bytes: body };
    loop {
        rest = match &mut ids {
            None => check_fast(&mut checks, rest, header.record_count, &mut ()),
            Some(ids) => check_fast(&mut checks, rest, header.record_count, ids),
        };
        if rest.index >= header.record_count {
            break;
        }
        // The fast check stops at an uncommon or invalid record. This one takes it, or finds its error.
        rest = check_next(&mut checks, ids.as_mut(), rest)?;
    }
    if rest.bytes.is_empty() { Findings::of(checks, ids) } else { Err(trailing_bytes(header)) }
}

/// Checks the next record of a batch and returns the ones after it. Unlike [`check_fast`], it takes records of any
/// size, and returns the error of an invalid one.
#[inline(always)]
fn check_next<'a>(
    checks: &mut RecordValidator,
    ids: Option<&mut SchemaIdCollector>,
    rest: UncheckedRecords<'a>,
) -> Result<UncheckedRecords<'a>, InvalidBatch> {
    let UncheckedRecords { index, bytes } = rest;
    let mut cursor = ByteCursor::new(bytes);
    let fields = RecordFields::read(&mut cursor).map_err(|reason| InvalidBatch::Record { index, reason })?;
    checks.add(index, &CheckedRecordFields::of(&fields))?;
    if let Some(ids) = ids {
        ids.add(index, [fields.key, fields.value], fields.headers)?;
    }
    Ok(UncheckedRecords { index: index + 1, bytes: cursor.remaining() })
}

/// Checks every record of a batch whose records `codec` has compressed to `body`.
/// The records are decompressed in pieces and not kept. The number of decompressed bytes is subtracted from `left`,
/// even if the batch is rejected; more than `left` bytes are the error [`CodecError::TooLarge`].
pub(crate) fn walk_compressed(
    header: &BatchHeader,
    codec: Compression,
    body: &[u8],
    rules: &ProduceRules,
    left: &mut usize,
) -> Result<Findings, InvalidBatch> {
    let mut stream = Decompressor::new(codec, body, *left)?;
    let findings = walk_stream(header, &mut stream, rules);
    // A rejected batch has cost the work, too, so it counts against the budget of the request.
    *left = match findings {
        Err(InvalidBatch::Compressed(CodecError::TooLarge { .. })) => 0,
        _ => stream.left(),
    };
    findings
}

/// Checks the size of each record in `body`, the decompressed records of a batch that [`walk`] has accepted.
pub(crate) fn check_sizes(header: &BatchHeader, mut body: &[u8], rules: &ProduceRules) -> Result<(), InvalidBatch> {
    for index in (0..header.record_count).take_while(|_| rules.max_decompressed_record_bytes.is_some()) {
        let mut cursor = ByteCursor::new(body);
        let size = declared_size(&mut cursor).map_err(|reason| InvalidBatch::Record { index, reason })?;
        rules.check_decompressed_size(index, size)?;
        body = cursor.remaining().get(size..).unwrap_or_default();
    }
    Ok(())
}

fn walk_stream(
    header: &BatchHeader,
    stream: &mut Decompressor<'_>,
    rules: &ProduceRules,
) -> Result<Findings, InvalidBatch> {
    let (mut checks, mut ids) = (RecordValidator::new(header, rules), SchemaIdCollector::new(rules));
    for index in 0..header.record_count {
        if ids.is_some() {
            let bytes = whole_next(stream, index, rules)?;
            let len =
                bytes.len() - check_next(&mut checks, ids.as_mut(), UncheckedRecords { index, bytes })?.bytes.len();
            stream.pass(len);
        } else {
            let (fields, size) = read_next(stream).map_err(|error| error.at(index))?;
            rules.check_decompressed_size(index, size)?;
            checks.add(index, &fields)?;
        }
    }
    // Reading to the end also makes the codec verify its own checksum.
    if !stream.unread().is_empty() || stream.more()? {
        return Err(trailing_bytes(header));
    }
    Findings::of(checks, ids)
}

/// Returns the unread bytes of `stream` once they have all of the record `index`, or all that there is of it. A schema
/// id may be anywhere among the headers, so the record can't be skipped in pieces.
#[inline(always)]
fn whole_next<'s>(
    stream: &'s mut Decompressor<'_>,
    index: i32,
    rules: &ProduceRules,
) -> Result<&'s [u8], InvalidBatch> {
    loop {
        let mut cursor = ByteCursor::new(stream.unread());
        let is_cut = match declared_size(&mut cursor) {
            Ok(size) => rules.check_decompressed_size(index, size).map(|()| size > cursor.remaining().len())?,
            Err(reason) => reason == MalformedRecord::Truncated,
        };
        if !is_cut || !stream.more()? {
            return Ok(stream.unread());
        }
    }
}

fn trailing_bytes(header: &BatchHeader) -> InvalidBatch {
    InvalidBatch::Record { index: header.record_count - 1, reason: MalformedRecord::TrailingBytes }
}

/// An error of reading a record from a stream of decompressed records.
enum RecordStreamError {
    Record(MalformedRecord),
    Stream(CodecError),
}

impl RecordStreamError {
    fn at(self, index: i32) -> InvalidBatch {
        match self {
            RecordStreamError::Record(reason) => InvalidBatch::Record { index, reason },
            RecordStreamError::Stream(error) => InvalidBatch::Compressed(error),
        }
    }
}

impl From<MalformedRecord> for RecordStreamError {
    fn from(reason: MalformedRecord) -> RecordStreamError {
        RecordStreamError::Record(reason)
    }
}

impl From<CodecError> for RecordStreamError {
    fn from(error: CodecError) -> RecordStreamError {
        RecordStreamError::Stream(error)
    }
}

/// Reads the next record of `stream`, and returns the fields that a broker checks, and the record's size.
fn read_next(stream: &mut Decompressor<'_>) -> Result<(CheckedRecordFields, usize), RecordStreamError> {
    let unread = stream.unread();
    let mut cursor = ByteCursor::new(unread);
    if let Ok(fields) = RecordFields::read(&mut cursor) {
        let (checked, len) = (CheckedRecordFields::of(&fields), unread.len() - cursor.remaining().len());
        let size = declared_size(&mut ByteCursor::new(unread))?;
        stream.pass(len);
        return Ok((checked, size));
    }
    // The record is invalid, or its end is in a later piece.
    let mut rest = PartlyReadRecord { stream, left: usize::MAX };
    let size = rest.read(declared_size)?;
    rest.left = size;
    Ok((rest.read_fields()?, size))
}

/// Reads the length field with which a record begins.
fn declared_size(cursor: &mut ByteCursor<'_>) -> Result<usize, MalformedRecord> {
    usize::try_from(cursor.varint()?).map_err(|_| MalformedRecord::NegativeLength)
}

/// The unread part of a record that spans several decompressed pieces. Keys, values and headers are skipped, so none of
/// them has to fit into memory.
struct PartlyReadRecord<'s, 'a> {
    stream: &'s mut Decompressor<'a>,
    /// The number of bytes of the record that are not read yet.
    left: usize,
}

impl PartlyReadRecord<'_, '_> {
    fn read_fields(&mut self) -> Result<CheckedRecordFields, RecordStreamError> {
        self.read(|rest| rest.byte())?;
        let (timestamp_delta, offset_delta) = (self.read(|rest| rest.varlong())?, self.read(|rest| rest.varint())?);
        let has_key = self.pass_nullable()?;
        self.pass_nullable()?;
        let headers = usize::try_from(self.read(|rest| rest.varint())?).map_err(|_| MalformedRecord::HeaderCount)?;
        // Each header has two lengths.
        if headers > self.left / 2 {
            return Err(MalformedRecord::HeaderCount.into());
        }
        for _ in 0..headers {
            if !self.pass_nullable()? {
                return Err(MalformedRecord::NegativeLength.into());
            }
            self.pass_nullable()?;
        }
        if self.left > 0 {
            return Err(MalformedRecord::TrailingBytes.into());
        }
        Ok(CheckedRecordFields { timestamp_delta, offset_delta, has_key })
    }

    /// Reads a number from the record. Its bytes may span two decompressed pieces.
    fn read<T>(
        &mut self,
        number: impl Fn(&mut ByteCursor<'_>) -> Result<T, MalformedRecord>,
    ) -> Result<T, RecordStreamError> {
        loop {
            let unread = self.stream.unread();
            let unread = &unread[..unread.len().min(self.left)];
            let mut cursor = ByteCursor::new(unread);
            match number(&mut cursor) {
                Ok(number) => {
                    let len = unread.len() - cursor.remaining().len();
                    self.stream.pass(len);
                    self.left -= len;
                    return Ok(number);
                }
                Err(MalformedRecord::Truncated) if unread.len() < self.left && self.stream.more()? => {}
                Err(reason) => return Err(reason.into()),
            }
        }
    }

    /// Skips a length and as many bytes, such as a key or a value. Returns `false` if the length is -1, which stands
    /// for null.
    fn pass_nullable(&mut self) -> Result<bool, RecordStreamError> {
        let len = self.read(|rest| rest.varint())?;
        if len == -1 {
            return Ok(false);
        }
        let mut len = usize::try_from(len).map_err(|_| MalformedRecord::NegativeLength)?;
        self.left = self.left.checked_sub(len).ok_or(MalformedRecord::Truncated)?;
        while len > 0 {
            let passed = self.stream.unread().len().min(len);
            self.stream.pass(passed);
            len -= passed;
            if len > 0 && !self.stream.more()? {
                return Err(MalformedRecord::Truncated.into());
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
