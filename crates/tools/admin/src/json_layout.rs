//! Changes the white space of JSON and nothing else, so that numbers keep their digits and fields their order.

use serde_json::Value;

/// The deepest level that is indented. Deeper values stay on one line, which bounds the growth of the text.
const DEPTH_MAX: usize = 32;

/// Returns `bytes` with one line for each field and element; `None` unless they are a JSON object or array.
pub fn indented(bytes: &[u8]) -> Option<String> {
    let json = std::str::from_utf8(bytes).ok().filter(|text| text.trim_start().starts_with(['{', '[']))?;
    serde_json::from_str::<Value>(json).ok()?;
    let mut out = String::with_capacity(json.len() * 2);
    let (mut depth, mut previous) = (0, "");
    for token in tokens(json) {
        let (follows_start, is_end) = (matches!(previous, "{" | "["), matches!(token, "}" | "]"));
        // An empty object or array stays on its line.
        let begins_line = depth <= DEPTH_MAX && (previous == "," || follows_start != is_end);
        depth -= usize::from(is_end);
        if begins_line {
            out.push('\n');
            out.extend(std::iter::repeat_n("  ", depth));
        } else if previous == ":" {
            out.push(' ');
        }
        out.push_str(token);
        depth += usize::from(matches!(token, "{" | "["));
        previous = token;
    }
    Some(out)
}

/// Returns valid `json` without the white space between its tokens.
pub fn compact(json: &str) -> String {
    let (bytes, mut out, mut kept_from, mut at) = (json.as_bytes(), String::with_capacity(json.len()), 0, 0);
    while let Some(byte) = bytes.get(at) {
        if byte.is_ascii_whitespace() {
            out.push_str(&json[kept_from..at]);
            kept_from = at + 1;
        }
        at += if *byte == b'"' { string_len(&json[at..]).unwrap_or(json.len()) } else { 1 };
    }
    out + &json[kept_from..]
}

/// Returns valid `json` on one line, with a space after each comma and colon, as Python writes it.
pub fn spaced(json: &str) -> String {
    let mut out = String::with_capacity(json.len());
    for token in tokens(json) {
        out.push_str(token);
        if matches!(token, "," | ":") {
            out.push(' ');
        }
    }
    out
}

/// Returns the tokens of valid `json`: each string with its quotes, and every other character but white space.
fn tokens(json: &str) -> impl Iterator<Item = &str> {
    let mut rest = json;
    std::iter::from_fn(move || {
        rest = rest.trim_ascii_start();
        let len = if rest.starts_with('"') { string_len(rest)? } else { 1 };
        let token;
        (token, rest) = rest.split_at_checked(len)?;
        Some(token)
    })
}

/// Returns the length in bytes of the string at the start of `json`, with both quotes.
fn string_len(json: &str) -> Option<usize> {
    let mut is_escaped = false;
    let inside = json.bytes().skip(1).position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some(inside + 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_white_space_changes() {
        let json = r#"{"z":12345678901234567890123.10,"a":[1E5,{},[],"x\\"],"a":{"ü, \"{":null}}"#;
        let expected = r#"{
  "z": 12345678901234567890123.10,
  "a": [
    1E5,
    {},
    [],
    "x\\"
  ],
  "a": {
    "ü, \"{": null
  }
}"#;
        assert_eq!(indented(json.as_bytes()).as_deref(), Some(expected));
        assert_eq!(compact(expected), json);
    }

    #[test]
    fn other_values_are_not_indented() {
        for other in [&b""[..], b"17", b"\"a\"", b"{", b"}", b"[1 2]", b"{} {}", b"[INFO] started", b"[\"\xff\"]"] {
            assert_eq!(indented(other), None, "{}", other.escape_ascii());
        }
    }

    #[test]
    fn nesting_is_bounded() {
        let nested = |depth: usize| format!("{}1,2{}", "[".repeat(depth), "]".repeat(depth));
        let deep = indented(nested(100).as_bytes()).unwrap();
        assert_eq!((deep.lines().count(), compact(&deep)), (2 * DEPTH_MAX + 1, nested(100)));
        assert_eq!(indented(nested(100_000).as_bytes()), None);
    }
}
