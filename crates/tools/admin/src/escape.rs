//! Makes text that others have chosen safe to print. Control characters could move the cursor, hide lines or set the
//! clipboard.

use std::borrow::Cow;
use std::fmt::Write;

/// The control characters that stay as they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptControlChars {
    /// No control character stays, so the text is one field of one line.
    Nothing,
    /// Line feeds and tabs stay.
    Layout,
}

/// Returns `bytes` as text, with escapes such as `\n` and `\u{1b}` for control characters, and `\xff` for bytes that
/// aren't UTF-8.
pub fn escaped(bytes: &[u8], keep: KeptControlChars) -> Cow<'_, str> {
    let is_safe = |one: char| !is_control(one) || keep == KeptControlChars::Layout && matches!(one, '\n' | '\t');
    // Without an early exit, the compiler tests many bytes at a time.
    let is_plain = || bytes.iter().fold(true, |is_plain, byte| is_plain & (b' '..=b'~').contains(byte));
    if let Some(text) = std::str::from_utf8(bytes).ok().filter(|text| is_plain() || text.chars().all(is_safe)) {
        return Cow::Borrowed(text);
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for one in chunk.valid().chars() {
            if is_safe(one) { text.push(one) } else { text.extend(one.escape_default()) }
        }
        write!(text, "{}", chunk.invalid().escape_ascii()).expect("a string takes all text");
    }
    Cow::Owned(text)
}

/// Returns a name that a client has chosen with all control characters escaped, so that it begins no further line.
pub fn on_one_line(name: &str) -> Cow<'_, str> {
    escaped(name.as_bytes(), KeptControlChars::Nothing)
}

/// Returns valid `json` with escapes such as `\u009b` for the control characters that JSON allows in strings. The
/// result stands for the same value.
pub fn escaped_json(json: &str) -> String {
    let mut text = String::with_capacity(json.len());
    for one in json.chars() {
        match one > ' ' && is_control(one) {
            true => write!(text, "\\u{:04x}", u32::from(one)).expect("a string takes all text"),
            false => text.push(one),
        }
    }
    text
}

/// Returns whether a terminal obeys the character instead of showing it. That includes those that reverse the direction
/// of the text.
fn is_control(one: char) -> bool {
    one.is_control() || matches!(one, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_control_characters_and_invalid_bytes_change() {
        let text = "\"größe\" \\ 日本";
        assert_eq!(escaped(text.as_bytes(), KeptControlChars::Nothing), text);
        let hostile = ["a\x1b[2J\r\n\t\u{9b}\u{202e}".as_bytes(), b"\x9bz"].concat();
        assert_eq!(escaped(&hostile, KeptControlChars::Nothing), r"a\u{1b}[2J\r\n\t\u{9b}\u{202e}\x9bz");
        assert_eq!(escaped(b"a\r\n\tb", KeptControlChars::Layout), "a\\r\n\tb");
    }
}
