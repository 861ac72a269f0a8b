//! Reads the values in a message, such as numbers and strings, from its bytes.

use thiserror::Error;

use crate::Versions;

/// The largest length of a string in a message, in bytes. The compact encoding allows more, but Kafka rejects that too.
pub(crate) const MAX_STRING_LEN: usize = i16::MAX as usize;

/// Reads the values of a message from the bytes of a frame. Checks every length against the remaining bytes.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    flexible: bool,
    only_checks: bool,
}

impl<'a> Reader<'a> {
    /// Returns a reader at the start of `bytes`, which reads the non-flexible encoding until [`Reader::set_flexible`]
    /// is called.
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader { bytes, at: 0, flexible: false, only_checks: false }
    }

    /// Returns a reader at the same position that checks owned strings and arrays, but leaves them empty.
    pub(crate) fn checker(&self) -> Reader<'a> {
        Reader { only_checks: true, ..*self }
    }

    /// Returns whether the reader comes from [`Reader::checker`], so that no field may allocate.
    pub(crate) fn only_checks(&self) -> bool {
        self.only_checks
    }

    /// Returns whether the message has the flexible encoding, in which lengths are compact and structs end with tagged
    /// fields (KIP-482).
    #[inline]
    pub fn is_flexible(&self) -> bool {
        self.flexible
    }

    /// Chooses the encoding in which the following bytes are read: the flexible one (KIP-482) or the older one.
    pub fn set_flexible(&mut self, flexible: bool) {
        self.flexible = flexible;
    }

    /// Returns the number of bytes that are not yet read.
    #[inline]
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Starts to read a request or response: checks that `version` is in `versions`, and sets the encoding. From
    /// version `flexible` on, it is the flexible one (KIP-482).
    ///
    /// # Errors
    /// `version` is not in `versions`.
    pub fn begin(&mut self, version: i16, versions: Versions, flexible: i16) -> Result<(), DecodeError> {
        if !versions.contains(version) {
            return Err(self.error(DecodeErrorKind::UnsupportedVersion));
        }
        self.flexible = version >= flexible;
        Ok(())
    }

    /// Checks that all bytes of the message were read.
    ///
    /// # Errors
    /// There are unread bytes.
    pub fn finish(&self) -> Result<(), DecodeError> {
        if self.remaining() == 0 { Ok(()) } else { Err(self.error(DecodeErrorKind::TrailingBytes)) }
    }

    /// Reads the next `len` bytes.
    ///
    /// # Errors
    /// There are fewer unread bytes.
    #[inline]
    pub fn take(&mut self, len: usize) -> Result<&'a [u8], DecodeError> {
        match self.bytes[self.at..].get(..len) {
            Some(taken) => {
                self.at += len;
                Ok(taken)
            }
            None => Err(self.error(DecodeErrorKind::Truncated)),
        }
    }

    /// Reads `N` bytes as an array.
    ///
    /// # Errors
    /// There are fewer unread bytes.
    #[inline]
    pub fn take_array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        match self.bytes[self.at..].first_chunk::<N>() {
            Some(taken) => {
                self.at += N;
                Ok(*taken)
            }
            None => Err(self.error(DecodeErrorKind::Truncated)),
        }
    }

    /// Reads an unsigned integer that takes 1 to 5 bytes, with 7 bits in each.
    ///
    /// # Errors
    /// The integer is longer than 5 bytes, wider than 32 bits, or incomplete.
    #[inline]
    pub fn unsigned_varint(&mut self) -> Result<u32, DecodeError> {
        match self.bytes.get(self.at) {
            Some(&byte) if byte < 0x80 => {
                self.at += 1;
                Ok(u32::from(byte))
            }
            _ => self.long_varint(),
        }
    }

    #[cold]
    fn long_varint(&mut self) -> Result<u32, DecodeError> {
        let mut value = 0;
        for shift in [0, 7, 14, 21] {
            let [byte] = self.take_array()?;
            value |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        match self.take_array()? {
            // Four bytes have given 28 bits, so the fifth may have only four.
            [byte] if byte < 0x10 => Ok(value | u32::from(byte) << 28),
            _ => Err(self.error(DecodeErrorKind::LongVarint)),
        }
    }

    /// Reads a string or null. Every negative length stands for null, as in Apache Kafka.
    ///
    /// # Errors
    /// The string is longer than 32,767 bytes or than the unread bytes, or is not UTF-8.
    pub fn nullable_string(&mut self) -> Result<Option<&'a str>, DecodeError> {
        let Some(bytes) = self.nullable_text()? else { return Ok(None) };
        std::str::from_utf8(bytes).map(Some).map_err(|_| self.error(DecodeErrorKind::InvalidUtf8))
    }

    /// Reads a string that need not be UTF-8, or null. Every negative length stands for null.
    ///
    /// # Errors
    /// The string is longer than 32,767 bytes or than the unread bytes.
    #[inline]
    pub fn nullable_text(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        let len = match self.flexible {
            true => self.compact_len()?,
            false => self.signed_len(|r| r.take_array().map(i16::from_be_bytes).map(i32::from))?,
        };
        let Some(len) = len else { return Ok(None) };
        if len > MAX_STRING_LEN {
            return Err(self.error(DecodeErrorKind::LongString));
        }
        self.take(len).map(Some)
    }

    /// Reads a byte string or null. Every negative length stands for null.
    ///
    /// # Errors
    /// The string is longer than the unread bytes.
    pub fn nullable_bytes(&mut self) -> Result<Option<&'a [u8]>, DecodeError> {
        match self.len()? {
            Some(len) => self.take(len).map(Some),
            None => Ok(None),
        }
    }

    /// Reads the number of elements before an array. Returns `None` if the array is null.
    ///
    /// # Errors
    /// The number exceeds that of the unread bytes, although each element has at least one byte.
    pub fn count(&mut self) -> Result<Option<usize>, DecodeError> {
        match self.len()? {
            // A false count must not decide how long a caller loops or how much it allocates.
            Some(count) if count > self.remaining() => Err(self.error(DecodeErrorKind::FalseCount)),
            count => Ok(count),
        }
    }

    fn len(&mut self) -> Result<Option<usize>, DecodeError> {
        match self.flexible {
            true => self.compact_len(),
            false => self.signed_len(|r| r.take_array().map(i32::from_be_bytes)),
        }
    }

    #[inline]
    fn compact_len(&mut self) -> Result<Option<usize>, DecodeError> {
        // The compact encoding stores the length plus one, and 0 for null (KIP-482).
        Ok((self.unsigned_varint()? as usize).checked_sub(1))
    }

    #[inline]
    fn signed_len(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<i32, DecodeError>,
    ) -> Result<Option<usize>, DecodeError> {
        Ok(usize::try_from(read(self)?).ok())
    }

    /// Reads the number of tagged fields at the end of a struct. Returns 0 in the non-flexible encoding, which has
    /// none.
    ///
    /// # Errors
    /// The number exceeds half of that of the unread bytes, although each field has at least two.
    #[inline]
    pub fn tag_count(&mut self) -> Result<u32, DecodeError> {
        if !self.flexible {
            return Ok(0);
        }
        let count = self.unsigned_varint()?;
        if count as usize > self.remaining() / 2 { Err(self.error(DecodeErrorKind::FalseCount)) } else { Ok(count) }
    }

    /// Reads a tagged field. Returns its tag, and a reader of its bytes.
    ///
    /// # Errors
    /// The field is incomplete.
    pub fn tagged(&mut self) -> Result<(u32, Reader<'a>), DecodeError> {
        let tag = self.unsigned_varint()?;
        let len = self.unsigned_varint()? as usize;
        let at = self.at;
        self.take(len).map_err(|_| self.error(DecodeErrorKind::TagTruncated))?;
        // The earlier bytes stay in the slice, so that errors have positions in the whole frame.
        Ok((tag, Reader { bytes: &self.bytes[..at + len], at, ..*self }))
    }

    /// Skips the tagged fields at the end of a struct for which this crate declares none.
    ///
    /// # Errors
    /// A field is incomplete.
    #[inline]
    pub fn skip_tags(&mut self) -> Result<(), DecodeError> {
        match self.tag_count()? {
            0 => Ok(()),
            count => self.skip_unknown_tags(count),
        }
    }

    #[cold]
    fn skip_unknown_tags(&mut self, count: u32) -> Result<(), DecodeError> {
        (0..count).try_for_each(|_| self.tagged().map(|_| ()))
    }

    /// Skips a struct whose fields take `len` bytes. Returns `false`, and skips nothing, if it is incomplete or has
    /// tagged fields.
    #[inline]
    pub(crate) fn skip_untagged(&mut self, len: usize) -> bool {
        let is_plain = if self.flexible { self.bytes.get(self.at + len) == Some(&0) } else { len <= self.remaining() };
        if is_plain {
            self.at += len + usize::from(self.flexible);
        }
        is_plain
    }

    /// Returns the bytes that were read since `start`, which is an earlier copy of this reader.
    pub(crate) fn bytes_since(&self, start: &Reader<'a>) -> &'a [u8] {
        &self.bytes[start.at..self.at]
    }

    /// Returns an error with this reason at the current position in the frame.
    #[cold]
    pub fn error(&self, reason: DecodeErrorKind) -> DecodeError {
        DecodeError { reason, at: self.at, field: "" }
    }
}

/// The reason and the place of an error in a received message. Creating it is cheap, because the text is only formatted
/// for display.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{reason} at byte {at} of the frame{}{field}", if field.is_empty() { "" } else { ", in " })]
pub struct DecodeError {
    /// The rule of the protocol that the bytes violate.
    pub reason: DecodeErrorKind,
    /// The position of the error, in bytes from the start of the frame without its size.
    pub at: usize,
    /// The name of the field that has the error, as `Struct.field`; empty if the error is in no field.
    pub field: &'static str,
}

impl DecodeError {
    /// Adds the name of the field in which the error occurred. If the error already names a field, which is then nested
    /// in `field`, that name stays.
    #[cold]
    pub fn in_field(mut self, field: &'static str) -> DecodeError {
        if self.field.is_empty() {
            self.field = field;
        }
        self
    }
}

/// A violation of the protocol in the bytes of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeErrorKind {
    /// A value or its length exceeds the bytes that the message has left.
    #[error("a value goes beyond the end")]
    Truncated,
    /// The number of elements that an array or a list of tagged fields claims to have is larger than the remaining
    /// bytes allow.
    #[error("a count is more than the bytes could hold")]
    FalseCount,
    /// The size of a tagged field exceeds the bytes that the message has left.
    #[error("a tagged field goes beyond the end")]
    TagTruncated,
    /// The message has a tagged field that exists only in other versions.
    #[error("a tagged field is not in this version")]
    TagVersion,
    /// Bytes follow the last field of the message or of a tagged field.
    #[error("bytes follow the last field")]
    TrailingBytes,
    /// A field is null although this version of the message does not allow it.
    #[error("null is not allowed")]
    Null,
    /// A string is longer than 32,767 bytes.
    #[error("a string is longer than 32767 bytes")]
    LongString,
    /// A variable-length integer is longer than 5 bytes or wider than 32 bits.
    #[error("a varint is too long")]
    LongVarint,
    /// A string is not UTF-8.
    #[error("a string is not valid UTF-8")]
    InvalidUtf8,
    /// The marker byte before a nullable struct is neither -1 nor 1.
    #[error("the marker of a nullable struct is neither -1 nor 1")]
    InvalidMarker,
    /// The API key in the request header does not exist in Kafka, or no longer.
    #[error("unknown API key")]
    UnknownApiKey,
    /// The API or the message does not have the requested version.
    #[error("unsupported version")]
    UnsupportedVersion,
}

#[cfg(test)]
mod tests;
