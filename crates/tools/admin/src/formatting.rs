//! Formatting of times, sizes, numbers, and bytes that may not be text, for people to read.

use std::fmt::Write;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::Timestamp;
use serde_json::{Map, Value};
use time::UtcDateTime;

/// Formats a timestamp as a UTC time such as `2026-11-21T03:00:00.123Z`. Returns `-` for [`Timestamp::NONE`].
pub fn time(timestamp: Timestamp) -> String {
    // `time` ends with the year 9999, but a record may have any timestamp. The calendar repeats after 400 years.
    const CYCLE_MS: i64 = 146_097 * 86_400_000;
    if timestamp == Timestamp::NONE {
        return "-".to_owned();
    }
    let at = UtcDateTime::UNIX_EPOCH + time::Duration::milliseconds(timestamp.0 % CYCLE_MS);
    let year = i64::from(at.year()) + timestamp.0 / CYCLE_MS * 400;
    let (month, day, (hour, minute, second, ms)) = (u8::from(at.month()), at.day(), at.as_hms_milli());
    let mut text = String::with_capacity(32);
    write!(text, "{year:04}").expect("a string takes all text");
    // `ottla consume` formats a time for each record, for which `write!` would need longer than for all the rest.
    let digit = |number: u16| char::from(b'0' + (number % 10) as u8);
    for (mark, number) in [('-', month), ('-', day), ('T', hour), (':', minute), (':', second)] {
        text.extend([mark, digit(u16::from(number) / 10), digit(number.into())]);
    }
    text.extend(['.', digit(ms / 100), digit(ms / 10), digit(ms), 'Z']);
    text
}

/// Formats a number of bytes with a binary unit, such as `1.5 MiB`.
pub fn size(bytes: u64) -> String {
    let units = ["KiB", "MiB", "GiB", "TiB"];
    let mut size = bytes as f64;
    let mut unit = "B";
    for next in units {
        if size < 1024.0 {
            break;
        }
        size /= 1024.0;
        unit = next;
    }
    if unit == "B" { format!("{bytes} B") } else { format!("{size:.1} {unit}") }
}

/// Formats a time with its two largest units, such as `45 s`, `2 min 13 s` and `3 h 5 min`. Parts of a second are left
/// out.
pub fn duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    match (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60) {
        (0, 0, 0, seconds) => format!("{seconds} s"),
        (0, 0, minutes, seconds) => format!("{minutes} min {seconds} s"),
        (0, hours, minutes, _) => format!("{hours} h {minutes} min"),
        (days, hours, ..) => format!("{days} d {hours} h"),
    }
}

/// Formats a number with commas between groups of three digits, such as `1,234,567`.
pub fn count(count: u64) -> String {
    let digits = count.to_string();
    let groups: Vec<&str> =
        digits.as_bytes().rchunks(3).rev().map(|group| std::str::from_utf8(group).expect("digits are ASCII")).collect();
    groups.join(",")
}

/// Formats a number with its noun, such as `1 record` and `2 records`.
pub fn plural(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", count(number), if number == 1 { "" } else { "s" })
}

/// Adds bytes to a JSON object: as text in the field `name`, or as base64 in `name_base64` if they aren't UTF-8.
pub fn insert_bytes(object: &mut Map<String, Value>, name: &str, bytes: Option<&[u8]>) {
    match bytes.map(|bytes| std::str::from_utf8(bytes).map_err(|_| STANDARD.encode(bytes))) {
        None => object.insert(name.to_owned(), Value::Null),
        Some(Ok(text)) => object.insert(name.to_owned(), text.into()),
        Some(Err(base64)) => object.insert(format!("{name}_base64"), base64.into()),
    };
}

/// Returns `text`, or `-` if it is empty, so that no cell of a table is empty.
pub fn or_dash(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_shown_in_utc() {
        let cases = [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_709_251_199_999, "2024-02-29T23:59:59.999Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (-86_400_000, "1969-12-31T00:00:00.000Z"),
            (i64::MAX, "292278994-08-17T07:12:55.807Z"),
            (i64::MIN, "-292275055-05-16T16:47:04.192Z"),
            (-1, "-"),
        ];
        for (ms, text) in cases {
            assert_eq!(time(Timestamp(ms)), text);
        }
    }

    #[test]
    fn sizes_and_numbers_are_shown_with_units_and_separators() {
        assert_eq!([size(0), size(1023), size(1536), size(5 << 30)], ["0 B", "1023 B", "1.5 KiB", "5.0 GiB"]);
        assert_eq!([count(0), count(999), count(1_000), count(1_234_567)], ["0", "999", "1,000", "1,234,567"]);
        assert_eq!([plural(1, "record"), plural(0, "record")], ["1 record", "0 records"]);
    }

    #[test]
    fn times_have_their_two_largest_units() {
        let cases = [(0, "0 s"), (59, "59 s"), (133, "2 min 13 s"), (11_100, "3 h 5 min"), (180_000, "2 d 2 h")];
        for (seconds, text) in cases {
            assert_eq!(duration(Duration::from_secs(seconds)), text);
        }
    }

    #[test]
    fn bytes_that_are_not_utf_8_are_shown_in_base64() {
        let mut object = Map::new();
        insert_bytes(&mut object, "a", Some(b"text"));
        insert_bytes(&mut object, "b", Some(&[0xff]));
        insert_bytes(&mut object, "c", None);
        assert_eq!(Value::from(object).to_string(), r#"{"a":"text","b_base64":"/w==","c":null}"#);
    }
}
