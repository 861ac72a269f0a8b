//! Converts JSON in UTF-16, as Windows PowerShell saves it, to UTF-8 while it is read.

use std::borrow::Cow;

/// A byte that UTF-8 never has. It replaces damaged UTF-16, so that the record with the damage is refused.
const NOT_UTF_8: u8 = 0xff;

/// A converter of JSON to UTF-8. The first two bytes decide the encoding: a byte-order mark, or a character of ASCII.
#[derive(Default)]
pub struct Utf8Converter {
    /// The encoding of the input; `None` before its second byte.
    encoding: Option<Encoding>,
    /// The bytes of a character that the next chunk completes.
    rest: Vec<u8>,
}

#[derive(Clone, Copy)]
enum Encoding {
    Utf8,
    /// UTF-16, with the function for its order of bytes.
    Utf16(fn([u8; 2]) -> u16),
}

impl Utf8Converter {
    /// Returns the next `chunk` of the input in UTF-8. A chunk may end anywhere.
    pub fn convert<'c>(&mut self, chunk: &'c [u8]) -> Cow<'c, [u8]> {
        if matches!(self.encoding, Some(Encoding::Utf8)) {
            return Cow::Borrowed(chunk);
        }
        self.rest.extend_from_slice(chunk);
        self.encoding = self.encoding.or(match self.rest[..] {
            [] | [_] => None,
            [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Some(Encoding::Utf16(u16::from_le_bytes)),
            [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Some(Encoding::Utf16(u16::from_be_bytes)),
            _ => Some(Encoding::Utf8),
        });
        Cow::Owned(match self.encoding {
            None => Vec::new(),
            Some(Encoding::Utf8) => std::mem::take(&mut self.rest),
            Some(Encoding::Utf16(unit)) => self.take_utf16(unit),
        })
    }

    /// Returns the bytes that are left at the end of the input.
    pub fn finish(&mut self) -> Vec<u8> {
        let rest = std::mem::take(&mut self.rest);
        if self.encoding.is_none() || rest.is_empty() { rest } else { vec![NOT_UTF_8] }
    }

    fn take_utf16(&mut self, unit: fn([u8; 2]) -> u16) -> Vec<u8> {
        let mut units: Vec<u16> = self.rest.as_chunks::<2>().0.iter().copied().map(unit).collect();
        // The first half of a surrogate pair waits for the second one.
        units.pop_if(|last| (0xd800..0xdc00).contains(last));
        self.rest.drain(..units.len() * 2);
        let mut utf8 = Vec::with_capacity(units.len());
        for decoded in char::decode_utf16(units) {
            match decoded {
                Ok(one) => utf8.extend_from_slice(one.encode_utf8(&mut [0; 4]).as_bytes()),
                Err(_) => utf8.push(NOT_UTF_8),
            }
        }
        utf8
    }
}
