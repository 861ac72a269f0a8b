//! Divides an input into its JSON objects, and notes their lines.
//!
//! The objects may stand one in a line, be indented over several lines, or be the elements of an array. The splitter
//! checks no syntax. It returns damaged text too, and continues after it, so that each mistake gets its line.

use super::encoding::Utf8Converter;
use crate::invalid_input::InvalidInput;

/// The length of the longest object in bytes. Brokers take requests of 100 MiB by default, and hexadecimal digits
/// need two bytes for one.
const LEN_MAX: usize = 256 << 20;
/// The largest room in bytes with which a text begins.
const RESERVED_MAX: usize = 4 << 10;

/// A part of the input that should be one JSON object.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct JsonText {
    /// The number of the line in which the text begins, from 1.
    pub line: u64,
    /// The number of the line in which the text ends.
    pub last_line: u64,
    /// The text, which may be neither JSON nor UTF-8.
    pub bytes: Vec<u8>,
}

/// A splitter of an input that comes in chunks.
#[derive(Default)]
pub struct JsonSplitter {
    converter: Utf8Converter,
    state: SplitterState,
    /// The number of objects and arrays that are open in `text`.
    depth: usize,
    text: JsonText,
    /// The length of the previous text, in bytes. The next one is probably as long.
    last_len: usize,
    /// The number of line ends so far: LF, CRLF or CR.
    line_ends: u64,
    follows_cr: bool,
    /// The last byte of `text` that is not white space.
    last_mark: u8,
    /// The line in which the array around the objects begins, while that array is open.
    array_line: Option<u64>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum SplitterState {
    #[default]
    BetweenObjects,
    InObject,
    InString,
    AfterBackslash,
    /// The state for text that is no object, up to the end of its line.
    InOtherText,
}

impl JsonSplitter {
    /// Returns a splitter for the rest of an input of which `lines` lines were read.
    pub fn after_lines(lines: u64) -> JsonSplitter {
        JsonSplitter { line_ends: lines, ..JsonSplitter::default() }
    }

    /// Takes the next `chunk` of the input, which may end anywhere. Returns the texts that it completes.
    ///
    /// # Errors
    /// An object that began in an earlier chunk is longer than 256 MiB.
    pub fn push(&mut self, chunk: &[u8]) -> Result<Vec<JsonText>, InvalidInput> {
        if self.text.bytes.len() > LEN_MAX {
            let (line, max) = (self.text.line, LEN_MAX >> 20);
            return Err(InvalidInput::new(format!("line {line} is longer than {max} MiB, the limit of this command")));
        }
        let (chunk, mut texts) = (self.converter.convert(chunk), Vec::new());
        let mut rest = &*chunk;
        while let [byte, after @ ..] = rest {
            if let Some(text) = self.step(*byte) {
                texts.push(text);
            }
            rest = self.take_inside(after);
        }
        Ok(texts)
    }

    /// Returns the texts that the end of the input has cut off.
    pub fn finish(&mut self) -> Vec<JsonText> {
        let mut texts: Vec<JsonText> = self.converter.finish().into_iter().filter_map(|byte| self.step(byte)).collect();
        texts.extend((self.state != SplitterState::BetweenObjects).then(|| self.end()));
        texts
    }

    /// Checks after [`JsonSplitter::finish`] that the input was not cut off between two elements of an array.
    pub fn check_end(&self) -> Result<(), InvalidInput> {
        match self.array_line {
            Some(line) => {
                Err(InvalidInput::new(format!("the array of line {line} has no `]`: the input is incomplete")))
            }
            None => Ok(()),
        }
    }

    fn step(&mut self, byte: u8) -> Option<JsonText> {
        use SplitterState::{AfterBackslash, BetweenObjects, InObject, InOtherText, InString};
        let line = self.line_ends + 1;
        self.line_ends += u64::from(byte == b'\r' || (byte == b'\n' && !self.follows_cr));
        self.follows_cr = byte == b'\r';
        match (self.state, byte) {
            (BetweenObjects, b'[' | b']') => {
                self.array_line = (byte == b'[').then_some(line);
                return None;
            }
            // The last three are the bytes of a byte-order mark, which joined files have in their middle.
            (BetweenObjects, b' ' | b'\t' | b'\r' | b'\n' | b',' | 0xef | 0xbb | 0xbf) => return None,
            (BetweenObjects, _) => self.begin(byte, line),
            (InOtherText, b'\r' | b'\n') => return Some(self.end()),
            (InString | AfterBackslash, b'\r' | b'\n') if line == self.text.line => return Some(self.end()),
            (InString | AfterBackslash, b'\r' | b'\n') | (InString, b'"') => self.state = InObject,
            (InString, b'\\') => self.state = AfterBackslash,
            (InObject, b'"') | (AfterBackslash, _) => self.state = InString,
            // No value can begin here, so the object lacks its end, and this line has the next one.
            (InObject, b'{') if line > self.text.last_line && !matches!(self.last_mark, b':' | b'[' | b',') => {
                let unfinished = self.end();
                self.step(byte);
                return Some(unfinished);
            }
            (InObject, b'{' | b'[') => self.depth += 1,
            (InObject, b'}' | b']') => self.depth -= 1,
            _ => {}
        }
        self.text.bytes.push(byte);
        if !byte.is_ascii_whitespace() {
            (self.last_mark, self.text.last_line) = (byte, line);
        }
        (self.state == InObject && self.depth == 0).then(|| self.end())
    }

    /// Takes the start of `bytes` that ends neither the object nor the line, as [`JsonSplitter::step`] would, but at
    /// once. Returns the rest.
    fn take_inside<'b>(&mut self, bytes: &'b [u8]) -> &'b [u8] {
        use SplitterState::{InObject, InString};
        if !matches!(self.state, InObject | InString) || self.text.last_line <= self.line_ends {
            return bytes;
        }
        let (mut rest, mut is_string) = (bytes, self.state == InString);
        let is_mark = |byte: &u8| matches!(byte, b'"' | b'\\' | b'{' | b'}' | b'[' | b']' | b'\r' | b'\n');
        loop {
            rest = &rest[rest.iter().position(is_mark).unwrap_or(rest.len())..];
            match (is_string, rest) {
                (_, [] | [b'\r' | b'\n', ..]) | (true, [b'\\'] | [b'\\', b'\r' | b'\n', ..]) => break,
                (false, [b'}' | b']', ..]) if self.depth == 1 => break,
                (true, [b'\\', ..]) => rest = &rest[1..],
                (_, [b'"', ..]) => is_string = !is_string,
                (false, [b'{' | b'[', ..]) => self.depth += 1,
                (false, [b'}' | b']', ..]) => self.depth -= 1,
                _ => {}
            }
            rest = &rest[1..];
        }
        let taken = &bytes[..bytes.len() - rest.len()];
        self.text.bytes.extend_from_slice(taken);
        self.last_mark = taken.trim_ascii_end().last().copied().unwrap_or(self.last_mark);
        self.state = if is_string { InString } else { InObject };
        rest
    }

    fn begin(&mut self, byte: u8, line: u64) {
        self.state = if byte == b'{' { SplitterState::InObject } else { SplitterState::InOtherText };
        // In a line such as `[INFO] text`, the bracket began no array.
        self.array_line = self.array_line.filter(|&first| byte == b'{' || first < line);
        (self.depth, self.text.line, self.text.last_line) = (1, line, line);
        self.text.bytes.reserve((self.last_len * 5 / 4).min(RESERVED_MAX));
    }

    fn end(&mut self) -> JsonText {
        (self.state, self.last_len) = (SplitterState::BetweenObjects, self.text.bytes.len());
        std::mem::take(&mut self.text)
    }
}

#[cfg(test)]
mod tests;
