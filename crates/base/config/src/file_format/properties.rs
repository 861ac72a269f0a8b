//! Reads Java's `.properties` format, with the rules of `java.util.Properties`.
//!
//! Lines end with LF, CRLF or CR. Comments begin with `#` or `!`. A key ends at `=`, `:` or a blank, a backslash at the
//! end of a line continues it on the next one, and other backslashes begin an escape.
//!
//! Java reads the bytes as Latin-1. [`read`] also accepts the encodings that editors write today, see
//! [`text_encoding::decode_properties`].

#[cfg(test)]
mod tests;

use crate::error::ConfigError;
use crate::file_format::text_encoding;

/// The characters that Java treats as blanks in a `.properties` file. A non-breaking space is part of a key.
const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// Returns the keys and values of a `.properties` file in their order. A repeated key is returned each time; its last
/// value counts.
///
/// # Errors
/// The bytes can't be decoded, a line has no key, or an escape is malformed. The error contains the name `file` and the
/// line.
pub fn read(file: &str, bytes: &[u8]) -> Result<Vec<(String, String)>, ConfigError> {
    parse(file, &decode(file, bytes)?)
}

/// Decodes the bytes of the `.properties` file `file` to text, see [`text_encoding::decode_properties`].
///
/// # Errors
/// The bytes can't be decoded. The error contains the name `file` and the line.
pub fn decode(file: &str, bytes: &[u8]) -> Result<String, ConfigError> {
    let refused = |text_encoding::TextDecodeError { line, reason }| syntax(file, line, reason);
    text_encoding::decode_properties(bytes).map(|text| text.into_owned()).map_err(refused)
}

/// Returns the keys and values of a `.properties` file whose `text` is decoded already, like [`read`].
pub fn parse(file: &str, text: &str) -> Result<Vec<(String, String)>, ConfigError> {
    let pair = |PropertiesLogicalLine { number, text }: &PropertiesLogicalLine| {
        let (key, value) = split(text);
        if key.is_empty() {
            return Err(syntax(file, *number, "a line must be key=value"));
        }
        let unescape = |text| unescape(text).map_err(|reason| syntax(file, *number, reason));
        Ok((unescape(key)?, unescape(value)?))
    };
    logical_lines(text).iter().map(pair).collect()
}

fn syntax(file: &str, line: usize, reason: &str) -> ConfigError {
    ConfigError::Syntax { file: file.to_owned(), line, reason: reason.to_owned() }
}

/// A line of a `.properties` file, together with the lines that continue it.
struct PropertiesLogicalLine {
    /// The number of the line in the file, from 1; for a line that was continued, that of its first part.
    number: usize,
    text: String,
}

/// Returns the lines of a `.properties` file that are neither blank nor comments. A line that ends with a backslash is
/// joined with the next one.
fn logical_lines(text: &str) -> Vec<PropertiesLogicalLine> {
    let mut lines: Vec<PropertiesLogicalLine> = Vec::new();
    let mut continues = false;
    for (index, natural) in text_encoding::lines(text).enumerate() {
        let piece = natural.trim_start_matches(BLANKS);
        // The line after an empty continued line starts over, so it may be a comment.
        continues &= lines.last().is_some_and(|line| !line.text.is_empty());
        if !continues {
            if piece.is_empty() || piece.starts_with(['#', '!']) {
                continue;
            }
            lines.push(PropertiesLogicalLine { number: index + 1, text: String::new() });
        }
        continues = ends_with_escape(piece);
        let line = lines.last_mut().expect("a line is pushed before the first one continues it");
        line.text.push_str(if continues { &piece[..piece.len() - 1] } else { piece });
    }
    lines.retain(|line| !line.text.is_empty());
    lines
}

/// Returns whether the line continues on the next one: the number of backslashes at its end is odd.
pub(crate) fn ends_with_escape(piece: &str) -> bool {
    piece.bytes().rev().take_while(|&byte| byte == b'\\').count() % 2 == 1
}

/// Splits a line of a `.properties` file into key and value, both still with their escapes. Blanks around the separator
/// are dropped, those after the value belong to it.
fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.find(|c: char| {
        let separates = !escaped && (matches!(c, '=' | ':') || BLANKS.contains(&c));
        escaped = c == '\\' && !escaped;
        separates
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(BLANKS))
}

/// Replaces the escapes, such as `\n` and `\u0041`, in a key or a value of a `.properties` file.
pub(crate) fn unescape(text: &str) -> Result<String, &'static str> {
    // Java's escapes are UTF-16 units: a character beyond the first 65,536 has two of them.
    let mut units = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let escaped = if c == '\\' { chars.next() } else { None };
        let c = match escaped {
            Some('u') => {
                units.push(unit(&mut chars).ok_or(r"\u needs four hexadecimal digits; write a backslash as \\")?);
                continue;
            }
            Some('n') => '\n',
            Some('t') => '\t',
            Some('r') => '\r',
            Some('f') => '\u{c}',
            Some(other) => other,
            None => c,
        };
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16(&units).map_err(|_| r"\u encodes half of a character: the other half is missing")
}

/// Reads the four hexadecimal digits after `\u` and returns the UTF-16 code unit that they stand for; `None` for any
/// other text.
fn unit(chars: &mut std::str::Chars<'_>) -> Option<u16> {
    (0..4).try_fold(0, |unit, _| Some(unit << 4 | chars.next()?.to_digit(16)? as u16))
}
