//! A fast check for the common records of an uncompressed batch.
//!
//! A produce request needs no other work for each record but the checksum, so this check decides what small records
//! cost. A record is common if its varints have at most two bytes: its length is below 8 KiB, its timestamp within 8
//! seconds of the base timestamp, and its index in the batch below 8,192.
//!
//! There are two ways to check a common record. [`RecordLayout::read`] decodes it, which takes about 100 instructions.
//! [`SameSizePattern::check`] takes about 25 for a record that has the size of the one before: most of its first bytes
//! are known beforehand. An invalid record is left to the caller, who finds the error.

use super::record_checks::RecordValidator;
use super::schema_ids::SchemaIdCollector;
use crate::batch::records::Headers;
use crate::batch::varint::{ByteCursor, unzigzag};

/// The records of a batch that are not checked yet.
#[derive(Clone, Copy)]
pub(crate) struct UncheckedRecords<'a> {
    /// The index in the batch of the first unchecked record.
    pub(crate) index: i32,
    pub(crate) bytes: &'a [u8],
}

/// A further check of each record that has passed the others. The loops are compiled for each kind, so `()` is free.
pub(crate) trait FurtherCheck {
    /// Returns whether the record `index` at the start of `bytes` is valid. May be called twice for a record.
    fn passes(&mut self, index: i32, layout: &RecordLayout, bytes: &[u8]) -> bool;
}

impl FurtherCheck for () {
    #[inline(always)]
    fn passes(&mut self, _: i32, _: &RecordLayout, _: &[u8]) -> bool {
        true
    }
}

impl FurtherCheck for SchemaIdCollector {
    #[inline(always)]
    fn passes(&mut self, index: i32, layout: &RecordLayout, bytes: &[u8]) -> bool {
        let key = layout.has_key.then(|| &bytes[layout.key_at..layout.value_len_at]);
        let value = &bytes[layout.value_at..layout.headers_at];
        self.add(index, [key, Some(value)], Headers::of_valid(&bytes[layout.headers_at..layout.len])).is_ok()
    }
}

/// Checks records up to the end of the batch, which has `count` records, or up to the first one that is invalid or has
/// a varint of more than two bytes. Returns the records that are not checked yet.
pub(crate) fn check_fast<'a>(
    checks: &mut RecordValidator,
    mut rest: UncheckedRecords<'a>,
    count: i32,
    further: &mut impl FurtherCheck,
) -> UncheckedRecords<'a> {
    loop {
        let start = rest.index;
        rest = check_common(checks, rest, count, further);
        rest = check_same_size(checks, rest, count, further);
        if rest.index == start {
            return rest;
        }
    }
}

/// Checks common records, which have only short varints, until two in a row seem to have the same size. Returns the
/// records that are not checked yet.
///
/// Not inlined, nor is [`check_same_size`]: each of the two loops needs all registers.
#[inline(never)]
fn check_common<'a>(
    checks: &mut RecordValidator,
    rest: UncheckedRecords<'a>,
    count: i32,
    further: &mut impl FurtherCheck,
) -> UncheckedRecords<'a> {
    // A local copy, which the compiler can keep in registers.
    let mut sums = *checks;
    let UncheckedRecords { mut index, mut bytes } = rest;
    while index < count {
        let Some(layout) = RecordLayout::read(bytes, index) else { break };
        if !sums.try_add(layout.timestamp_delta, layout.has_key) || !further.passes(index, &layout, bytes) {
            break;
        }
        let (record, next) = bytes.split_at(layout.len);
        (index, bytes) = (index + 1, next);
        // The next record begins with the same length, so the cheaper check of `SameSizePattern` may apply.
        if record.first_chunk::<2>() == next.first_chunk() {
            break;
        }
    }
    *checks = sums;
    UncheckedRecords { index, bytes }
}

/// Checks the next record, if its varints have at most two bytes, and those after it that have the same size. Returns
/// the records that are not checked yet.
#[inline(never)]
fn check_same_size<'a>(
    checks: &mut RecordValidator,
    rest: UncheckedRecords<'a>,
    count: i32,
    further: &mut impl FurtherCheck,
) -> UncheckedRecords<'a> {
    let UncheckedRecords { index, bytes } = rest;
    if index >= count {
        return rest;
    }
    let Some(layout) = RecordLayout::read(bytes, index) else { return rest };
    if !checks.try_add(layout.timestamp_delta, layout.has_key) || !further.passes(index, &layout, bytes) {
        return rest;
    }
    let (record, next) = bytes.split_at(layout.len);
    let rest = UncheckedRecords { index: index + 1, bytes: next };
    match SameSizePattern::of(&layout, record, rest.index) {
        Some(pattern) => pattern.check(checks, rest, count, &layout, further),
        None => rest,
    }
}

/// The positions of the parts of a record whose varints have at most two bytes, in bytes from the start of the record.
pub(crate) struct RecordLayout {
    timestamp_delta: i64,
    has_key: bool,
    timestamp_at: usize,
    offset_at: usize,
    key_at: usize,
    value_len_at: usize,
    value_at: usize,
    headers_at: usize,
    len: usize,
}

impl RecordLayout {
    /// Decodes the record at the start of `bytes`. Returns `None` if it is malformed, if one of its varints has more
    /// than two bytes, or if its offset delta is not `index`.
    #[inline(always)]
    fn read(bytes: &[u8], index: i32) -> Option<RecordLayout> {
        let start = bytes.first_chunk::<16>()?;
        let (record_len, attributes_at) = short_varint(start, 0)?;
        let timestamp_at = attributes_at + 1;
        let (timestamp_delta, offset_at) = short_varint(start, timestamp_at)?;
        let (offset_delta, key_len_at) = short_varint(start, offset_at)?;
        let (key_len, key_at) = short_varint(start, key_len_at)?;
        // Zigzag encoding makes 1 of -1, a null key.
        let has_key = key_len != 1;
        let (value_len_at, value_len, value_at) = if has_key {
            let value_len_at = key_at + key_len / 2;
            let (value_len, width) = short_varint(bytes.get(value_len_at..)?.first_chunk::<2>()?, 0)?;
            (value_len_at, value_len, value_len_at + width)
        } else {
            let (value_len, value_at) = short_varint(start, key_at)?;
            (key_at, value_len, value_at)
        };
        // Odd numbers are negative lengths.
        let is_negative = (record_len | value_len | if has_key { key_len } else { 0 }) % 2 == 1;
        if is_negative || offset_delta != index as usize * 2 {
            return None;
        }
        let (headers_at, len) = (value_at + value_len / 2, attributes_at + record_len / 2);
        if !are_headers(bytes.get(headers_at..len)?) {
            return None;
        }
        let timestamp_delta = unzigzag(timestamp_delta as u64);
        Some(RecordLayout {
            timestamp_delta,
            has_key,
            timestamp_at,
            offset_at,
            key_at,
            value_len_at,
            value_at,
            headers_at,
            len,
        })
    }
}

/// The expected first bytes of the next records, provided that their parts have the same lengths as those of the last
/// record.
struct SameSizePattern {
    /// The bytes in front of the last record's key, at most 8, as a little-endian number.
    head: u64,
    head_mask: u64,
    /// The bits of `head` that hold the timestamp delta, without the continuation bits.
    timestamp_mask: u64,
    timestamp_shift: usize,
    /// The number to add to `head` for the offset delta of the next record.
    step: u64,
    /// The continuation bit of a two-byte offset delta. An addition that carries into the second byte clears it, so it
    /// is set again each time.
    continuation: u64,
    /// The index in the batch of the first record whose offset delta needs another byte. The pattern holds only for
    /// records before it.
    end: i32,
    value_len_at: usize,
    value_len: u16,
    value_len_mask: u16,
    headers_at: usize,
    record_len: usize,
}

impl SameSizePattern {
    /// Returns the first bytes that the records from `index` on should have if their parts are as long as those of
    /// `record`, the one before. Returns `None` if the key starts after 8 bytes, or if the offset delta gets longer at
    /// `index`.
    #[inline(always)]
    fn of(layout: &RecordLayout, record: &[u8], index: i32) -> Option<SameSizePattern> {
        let &RecordLayout { timestamp_at, offset_at, key_at, value_len_at, value_at, headers_at, len, .. } = layout;
        // An offset delta needs a second byte from 64 on, because zigzag encoding doubles it.
        if key_at > 8 || index == 64 {
            return None;
        }
        let head_mask = u64::MAX >> (64 - 8 * key_at);
        let (continuation, end) = if index < 64 { (0, 64) } else { (0x80 << (8 * offset_at), 8192) };
        let value_len_mask = if value_at - value_len_at == 1 { 0xFF } else { 0xFFFF };
        Some(SameSizePattern {
            head: u64::from_le_bytes(*record.first_chunk()?) & head_mask,
            head_mask,
            timestamp_mask: (0x7F7F << (8 * timestamp_at)) & ((1 << (8 * offset_at)) - 1),
            timestamp_shift: 8 * timestamp_at,
            step: 2 << (8 * offset_at),
            continuation,
            end,
            value_len_at,
            value_len: u16::from_le_bytes(*record.get(value_len_at..)?.first_chunk()?) & value_len_mask,
            value_len_mask,
            headers_at,
            record_len: len,
        })
    }

    /// Checks the next records of a batch and returns those that are not checked yet. Stops at the first record that is
    /// invalid, or whose parts, such as key and value, have other lengths than in the record from which the pattern was
    /// made. The timestamps may differ.
    #[inline(always)]
    fn check<'a>(
        mut self,
        checks: &mut RecordValidator,
        rest: UncheckedRecords<'a>,
        count: i32,
        layout: &RecordLayout,
        further: &mut impl FurtherCheck,
    ) -> UncheckedRecords<'a> {
        let UncheckedRecords { mut index, mut bytes } = rest;
        let end = count.min(self.end);
        while index < end {
            let Some((record, next)) = bytes.split_at_checked(self.record_len) else { break };
            let Some(head) = record.first_chunk() else { break };
            let head = u64::from_le_bytes(*head) & self.head_mask;
            self.head = (self.head + self.step) | self.continuation;
            if self.value_len(record) != Some(self.value_len) || !are_headers(&record[self.headers_at..]) {
                break;
            }
            // If the heads are equal, the timestamp is that of the last record, which was checked.
            if head != self.head {
                let has_same_size = (head ^ self.head) & !self.timestamp_mask == 0;
                if !has_same_size || !checks.try_add(self.timestamp_delta(head), layout.has_key) {
                    break;
                }
                self.head = head;
            }
            if !further.passes(index, layout, record) {
                break;
            }
            (index, bytes) = (index + 1, next);
        }
        UncheckedRecords { index, bytes }
    }

    #[inline(always)]
    fn value_len(&self, record: &[u8]) -> Option<u16> {
        Some(u16::from_le_bytes(*record.get(self.value_len_at..)?.first_chunk()?) & self.value_len_mask)
    }

    #[inline(always)]
    fn timestamp_delta(&self, head: u64) -> i64 {
        let bits = (head & self.timestamp_mask) >> self.timestamp_shift;
        unzigzag(bits & 0x7F | bits >> 1 & 0x3F80)
    }
}

/// Returns whether `bytes`, the last part of a record, are a valid number of headers, followed by exactly as many
/// headers.
#[inline(always)]
fn are_headers(bytes: &[u8]) -> bool {
    bytes == [0] || are_some_headers(bytes)
}

#[inline(never)]
fn are_some_headers(bytes: &[u8]) -> bool {
    are_short_headers(bytes) == Some(true) || {
        let mut cursor = ByteCursor::new(bytes);
        cursor.varint().is_ok_and(|count| Headers::check(count, cursor.remaining()).is_ok())
    }
}

/// Returns whether `bytes` are a number of headers, followed by exactly as many headers. Returns `None` if
/// [`are_some_headers`] must decide that more slowly: because the number or a length has more than one byte, because a
/// value is null, or because `bytes` end too early.
#[inline(always)]
fn are_short_headers(bytes: &[u8]) -> Option<bool> {
    let (&count, mut rest) = bytes.split_first()?;
    if count & 0x81 != 0 {
        return None;
    }
    // There are two parts for each header, and `count` is twice the number of headers because of its zigzag encoding.
    for _ in 0..count {
        let (&len, part) = rest.split_first()?;
        if len & 0x81 != 0 {
            return None;
        }
        rest = part.get(usize::from(len) / 2..)?;
    }
    Some(rest.is_empty())
}

/// Returns the varint at `at`, still in zigzag encoding, and the position after it; `None` if it has more than two
/// bytes.
#[inline(always)]
fn short_varint<const N: usize>(bytes: &[u8; N], at: usize) -> Option<(usize, usize)> {
    let first = bytes[at];
    if first < 0x80 {
        return Some((first.into(), at + 1));
    }
    let second = bytes[at + 1];
    if second < 0x80 {
        return Some((usize::from(first & 0x7F) | usize::from(second) << 7, at + 2));
    }
    None
}

#[cfg(test)]
mod tests;
