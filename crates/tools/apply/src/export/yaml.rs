//! Writes entries as YAML that versions 1.1 and 1.2 read alike.

use admin::escape::{escaped_json, on_one_line};
use serde_json::Value;

use super::entries::Entry;

/// The words that YAML 1.1 doesn't read as text.
const RESERVED: [&str; 9] = ["false", "n", "no", "null", "off", "on", "true", "y", "yes"];
/// The characters that JSON allows in a string, but YAML forbids or reads as the end of a line.
const ONLY_IN_JSON: [char; 5] = ['\u{2028}', '\u{2029}', '\u{feff}', '\u{fffe}', '\u{ffff}'];

/// Returns the file without the end of its last line.
pub fn document(warnings: &[String], sections: &[(&str, Vec<Entry>)]) -> String {
    let comment = |warning: &String| format!("# warning: {}", on_one_line(warning).replace(ONLY_IN_JSON, " "));
    let mut lines: Vec<String> = warnings.iter().map(comment).collect();
    for (name, entries) in sections {
        lines.push(format!("{name}:{}", if entries.is_empty() { " []" } else { "" }));
        for (index, (key, value)) in entries.iter().flat_map(|entry| entry.iter().enumerate()) {
            let start = if index == 0 { "  - " } else { "    " };
            if let Value::Object(map) = value {
                lines.push(format!("{start}{key}:"));
                lines.extend(map.iter().map(|(key, value)| format!("      {}: {}", text(key), inline(value))));
            } else {
                lines.push(format!("{start}{key}: {}", inline(value)));
            }
        }
    }
    lines.join("\n")
}

fn inline(value: &Value) -> String {
    match value {
        Value::String(string) => text(string),
        Value::Array(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        other => other.to_string(),
    }
}

fn text(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|one| one.is_ascii_alphanumeric() || matches!(one, '.' | '_' | '-'))
        && !RESERVED.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain {
        return text.to_owned();
    }
    let quoted = escaped_json(&Value::from(text).to_string());
    ONLY_IN_JSON.iter().fold(quoted, |quoted, one| quoted.replace(*one, &format!("\\u{:04x}", u32::from(*one))))
}
