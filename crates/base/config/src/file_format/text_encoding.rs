//! Decodes the text files that people write. They are UTF-8, or UTF-16 with a byte-order mark.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

/// The error for a text file whose bytes cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct TextDecodeError {
    /// The number of the line with the first wrong byte, from 1.
    pub line: usize,
    /// The cause of the error, and the way to repair the file.
    pub reason: &'static str,
}

const NUL: &str =
    "a NUL character: the file is damaged, or it is UTF-32, or UTF-16 without a byte-order mark; save it as UTF-8";

/// Decodes the bytes of a text file without comments. A byte-order mark is not part of the text.
///
/// # Errors
/// The file has bytes that are no text, or a NUL character.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextDecodeError> {
    decode_with_comments(bytes, |_| false)
}

/// Decodes a text file like [`decode`], but replaces bytes that are no text by U+FFFD. The caller checks its values.
///
/// # Errors
/// The file has a NUL character.
pub fn decode_lossy(bytes: &[u8]) -> Result<Cow<'_, str>, TextDecodeError> {
    decode_with_comments(bytes, |_| true)
}

/// Decodes a text file like [`decode`], but accepts any bytes in comments. `has_comment` gets the beginning of a line,
/// and returns whether a comment has begun in it.
///
/// # Errors
/// The file has bytes that are no text outside its comments, or a NUL character.
pub fn decode_with_comments(bytes: &[u8], has_comment: fn(&str) -> bool) -> Result<Cow<'_, str>, TextDecodeError> {
    let (text, encoding, has_replacements) = UTF_8.decode(bytes);
    let reason = match Encoding::for_bom(bytes) {
        None => "this line is not UTF-8; save the file as UTF-8",
        Some(_) if encoding == UTF_8 => {
            "the byte-order mark says UTF-8, but this line has other bytes; save the file as UTF-8"
        }
        Some(_) => "the byte-order mark says UTF-16, but this line has other bytes; save the file as UTF-8",
    };
    for (line, content) in (1..).zip(lines(&text)) {
        if content.contains('\0') {
            return Err(TextDecodeError { line, reason: NUL });
        }
        let replaced = content.split_once(char::REPLACEMENT_CHARACTER).filter(|_| has_replacements);
        if replaced.is_some_and(|(before, _)| !has_comment(before)) {
            return Err(TextDecodeError { line, reason });
        }
    }
    Ok(text)
}

/// Decodes a `.properties` file like [`decode_with_comments`]. Such a file may also be Latin-1, which Java writes.
///
/// # Errors
/// A key or value has bytes that don't fit the byte-order mark, or the file has a NUL character.
pub fn decode_properties(bytes: &[u8]) -> Result<Cow<'_, str>, TextDecodeError> {
    if Encoding::for_bom(bytes).is_none() && str::from_utf8(bytes).is_err() {
        return Ok(decode(encoding_rs::mem::decode_latin1(bytes).as_bytes())?.into_owned().into());
    }
    decode_with_comments(bytes, |line| line.trim_start().starts_with(['#', '!']))
}

/// Returns whether `line` is a comment of a format in which comments begin with `#`.
pub fn is_hash_comment(line: &str) -> bool {
    line.trim_start().starts_with('#')
}

/// Returns the lines of a text, which end with LF, CRLF or CR. The text after the last line end is a line too, even if
/// it is empty.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let Some((line, behind)) = text.split_once(['\n', '\r']) else { return rest.take() };
        let is_crlf = text[line.len()..].starts_with("\r\n");
        rest = Some(if is_crlf { &behind[1..] } else { behind });
        Some(line)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_comments_may_have_bytes_that_are_no_text() {
        let line_of_error = |bytes| decode_with_comments(bytes, is_hash_comment).err().map(|error| error.line);
        assert_eq!(line_of_error(b" # M\xfcller\ra"), None);
        assert_eq!(line_of_error(b" # M\xfcller\ra\r\n\xfc # b"), Some(3));
        assert_eq!(line_of_error(b"a\n# \0"), Some(2));
        assert_eq!(decode("\u{feff}\u{fffd}".as_bytes()).as_deref(), Ok("\u{fffd}"));
    }
}
