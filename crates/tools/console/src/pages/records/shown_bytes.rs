//! Shows keys, values and headers as text. All that isn't the content itself has a mark of its own, so null differs
//! from the word "null", and a line feed from a backslash with an "n".

use std::fmt::Write;

use admin::formatting::size;
use admin::json_layout::indented;
use maud::{Html, html};

/// The number of bytes in a line of a hex dump.
const HEX_LINE_BYTES: usize = 16;

/// Shows up to `len_max` bytes on one line. `null` is the word for missing bytes.
pub(super) fn line(bytes: Option<&[u8]>, null: &str, len_max: usize) -> Html {
    match bytes.map(|bytes| (bytes, std::str::from_utf8(bytes))) {
        None => mark(null),
        Some(([], _)) => mark("empty"),
        Some((_, Ok(text))) => {
            let shown = &text[..text.floor_char_boundary(len_max)];
            html! { (with_escapes(shown, false)) @if shown.len() < text.len() { (mark("…")) } }
        }
        Some((bytes, Err(_))) => {
            let shown = &bytes[..bytes.len().min(len_max / 3)];
            html! { (mark("hex")) " " (hex_digits(shown)) @if shown.len() < bytes.len() { (mark("…")) } }
        }
    }
}

/// Shows up to `len_max` bytes with their line ends: JSON with indentation, and bytes that aren't UTF-8 as a hex dump.
pub(super) fn block(bytes: Option<&[u8]>, null: &str, len_max: usize) -> Html {
    let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else { return html! { p { (line(bytes, null, 0)) } } };
    let Ok(text) = std::str::from_utf8(bytes) else { return hex_block(bytes, len_max / 4) };
    let shown = &text[..text.floor_char_boundary(len_max)];
    let json = if shown.len() == text.len() { indented(bytes) } else { None };
    html! {
        pre.record-text tabindex="0" { code { (with_escapes(json.as_deref().unwrap_or(shown), true)) } }
        (cut_note(shown.len(), bytes.len()))
    }
}

/// Shows up to `len_max` bytes in lines with their position, their digits, and the characters of ASCII among them.
pub(super) fn hex_block(bytes: &[u8], len_max: usize) -> Html {
    let (shown, mut dump) = (&bytes[..bytes.len().min(len_max)], String::new());
    for (index, line) in shown.chunks(HEX_LINE_BYTES).enumerate() {
        let ascii: String = line.iter().map(|&byte| if byte.is_ascii_graphic() { byte.into() } else { '.' }).collect();
        let (position, digits) = (index * HEX_LINE_BYTES, hex_digits(line));
        writeln!(dump, "{position:06x}  {digits:47}  {ascii}").expect("a string takes all text");
    }
    html! { pre.record-text.record-hex tabindex="0" { code { (dump) } } (cut_note(shown.len(), bytes.len())) }
}

/// Returns two digits for each byte, with spaces between the bytes.
pub(super) fn hex_digits(bytes: &[u8]) -> String {
    let mut digits = String::with_capacity(bytes.len() * 3);
    bytes.iter().for_each(|byte| write!(digits, "{byte:02x} ").expect("a string takes all text"));
    digits.pop();
    digits
}

/// Returns whether a character is invisible, or changes how other characters are shown.
pub(super) fn is_hidden(one: char) -> bool {
    one.is_control()
        || matches!(one, '\u{ad}' | '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
        || matches!(one, '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
}

fn mark(word: &str) -> Html {
    html! { span.record-mark { (word) } }
}

fn cut_note(shown: usize, len: usize) -> Html {
    html! { @if shown < len { p.note { "The first " (size(shown as u64)) " of " (size(len as u64)) " are shown." } } }
}

/// Shows `text` with a marked escape for each hidden character. With `keeps_layout`, line feeds and tabs stay.
fn with_escapes(mut text: &str, keeps_layout: bool) -> Html {
    let is_escaped = |one: char| is_hidden(one) && !(keeps_layout && matches!(one, '\n' | '\t'));
    let runs = std::iter::from_fn(|| {
        let (plain, rest) = text.split_at(text.find(is_escaped).unwrap_or(text.len()));
        let hidden;
        (hidden, text) = rest.split_at(rest.find(|one| !is_escaped(one)).unwrap_or(rest.len()));
        (!plain.is_empty() || !hidden.is_empty()).then_some((plain, hidden))
    });
    html! {
        @for (plain, hidden) in runs {
            (plain)
            @if !hidden.is_empty() { span.record-escape { (hidden.escape_default().to_string()) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn different_bytes_look_different_and_stay_text() {
        let texts =
            ["", " ", "null", "empty", "\n", r"\n", "\r", "\u{202e}", r"\u{202e}", "ff", r"\xff", "hex ff", "<b>"];
        let all: Vec<Option<&[u8]>> =
            texts.iter().map(|text| Some(text.as_bytes())).chain([None, Some(&[0xff][..])]).collect();
        for show in [line, block] {
            let shown: BTreeSet<String> = all.iter().map(|bytes| show(*bytes, "null", 100).into_string()).collect();
            assert_eq!(shown.len(), all.len(), "{shown:?}");
            assert!(shown.iter().all(|html| !html.contains("<b>") && !html.contains(['\r', '\u{202e}'])), "{shown:?}");
        }
    }

    #[test]
    fn long_values_are_cut_between_characters_and_json_keeps_its_digits() {
        let long = "ü".repeat(1000);
        assert!(line(Some(long.as_bytes()), "", 5).into_string().starts_with("üü<span"));
        assert!(block(Some(long.as_bytes()), "", 5).into_string().contains("The first 4 B of 2.0 KiB"));
        let json = block(Some(br#"{"z":9007199254740993.10,"a":[]}"#), "", 100).into_string();
        assert!(json.contains("{\n  &quot;z&quot;: 9007199254740993.10,\n  &quot;a&quot;: []\n}"), "{json}");
    }
}
