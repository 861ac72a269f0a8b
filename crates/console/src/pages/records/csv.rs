//! Records as CSV in which each key, value and header stays text in a spreadsheet.
//!
//! A spreadsheet runs a cell that begins like a formula, rounds long numbers, and turns many short texts into dates. An
//! apostrophe before the cell prevents all three. The format is for people: JSON lines keep the exact bytes.

use client::ConsumerRecord;
use tooling::escape::{KeptControlChars, escaped};
use tooling::formatting::time;

/// The first line of a file. Its byte-order mark tells spreadsheets that the file is UTF-8.
pub(super) const HEADING: &str = "\u{feff}partition,offset,time,key,value,headers\r\n";
/// The first number that a spreadsheet rounds.
const EXACT_NUMBERS_END: i64 = 1_000_000_000_000_000;

/// Appends the line for `record` to `out`.
pub(super) fn append(out: &mut Vec<u8>, record: &ConsumerRecord) {
    let mark = if record.offset.0 < EXACT_NUMBERS_END { "" } else { "'" };
    out.extend(format!("{},{mark}{},{}", record.partition, record.offset, time(record.timestamp)).bytes());
    let header = |(name, value): &(bytes::Bytes, Option<bytes::Bytes>)| match value {
        Some(value) => [&name[..], &value[..]].join(&b'='),
        None => name.to_vec(),
    };
    let headers = record.headers.iter().map(header).collect::<Vec<_>>().join(&b", "[..]);
    for bytes in [record.key.as_deref(), record.value.as_deref(), (!record.headers.is_empty()).then_some(&headers[..])]
    {
        out.push(b',');
        // Null is a cell without any character.
        out.extend(bytes.map(cell).unwrap_or_default().bytes());
    }
    out.extend(b"\r\n");
}

fn cell(bytes: &[u8]) -> String {
    let text = escaped(bytes, KeptControlChars::Nothing);
    let mut cell = String::from(if stays_text(&text) { "\"" } else { "\"'" });
    // Where the semicolon separates cells, a spreadsheet ignores these quotes and begins a cell after each semicolon.
    for (index, part) in text.split(';').enumerate() {
        if index > 0 {
            let is_formula = part.trim_start_matches([' ', '"']).starts_with(['=', '+', '-', '@']);
            cell.push_str(if is_formula { ";'" } else { ";" });
        }
        cell.push_str(&part.replace('"', "\"\""));
    }
    cell.push('"');
    cell
}

/// Returns whether a spreadsheet takes `text` as it is.
fn stays_text(text: &str) -> bool {
    const CONVERTED: [&str; 14] =
        ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "true", "false"];
    let begins_with = |word: &&str| text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    let may_be_converted = text.len() < 24 && CONVERTED.iter().any(begins_with);
    text.starts_with(|first: char| first.is_alphabetic() || matches!(first, '{' | '[')) && !may_be_converted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cell_becomes_a_formula_a_number_or_a_further_line() {
        let cases: [(&[u8], &str); 11] = [
            (b"order-1", r#""order-1""#),
            (br#"{"a":1}"#, r#""{""a"":1}""#),
            (b"", r#""'""#),
            (b"=1+1", r#""'=1+1""#),
            (b" @SUM(A1)", r#""' @SUM(A1)""#),
            (b"\t=1", r#""'\t=1""#),
            (b"9007199254740993", r#""'9007199254740993""#),
            (b"SEPT2", r#""'SEPT2""#),
            (b"a\r\n=1\xff", r#""a\r\n=1\xff""#),
            (b"a;b;\"=1", r#""a;b;'""=1""#),
            (b"'a", r#""''a""#),
        ];
        for (bytes, expected) in cases {
            assert_eq!(cell(bytes), expected);
        }
    }
}
