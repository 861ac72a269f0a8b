//! Parses a duration such as `7d` or a size such as `100MB`, and converts it into the number that a config holds.
//!
//! Only Ottla's commands, files and forms do that. The cluster stores and returns plain numbers, as clients expect.

use std::borrow::Cow;

use bytesize::ByteSize;

/// The endings of the keys that are times, with the milliseconds of their units.
const TIMES: [(&str, i64); 5] =
    [(".ms", 1), (".seconds", 1_000), (".secs", 1_000), (".minutes", 60_000), (".hours", 3_600_000)];
/// The endings of the keys that are sizes, or bytes per second.
const SIZES: [&str; 5] = [".bytes", ".size", ".bytes.per.second", ".throttled.rate", "_byte_rate"];

/// Returns `value` as a plain number if `key` is a time or a size, and `value` has a unit that fits. Any other value
/// stays as it is, for the config's own check.
pub fn in_base_unit<'v>(key: &str, value: &'v str) -> Cow<'v, str> {
    let text = value.trim();
    if !text.ends_with(|last: char| last.is_ascii_alphabetic()) {
        return value.into();
    }

    let number = match TIMES.iter().find(|(ending, _)| key.ends_with(ending)) {
        Some((_, unit_ms)) => duration_ms(text).filter(|ms| ms % unit_ms == 0).map(|ms| ms / unit_ms),
        None if SIZES.iter().any(|ending| key.ends_with(ending)) => size_bytes(text),
        None => None,
    };
    number.map_or(value.into(), |number| number.to_string().into())
}

/// Parses a duration such as `90s`, `1h 30m`, or `P1DT2H30M` as in Kafka's tools. Returns whole milliseconds.
pub fn duration_ms(text: &str) -> Option<i64> {
    if let Some(iso) = text.strip_prefix('P') {
        return iso_duration_ms(iso);
    }
    // `M` would be months, and is more likely meant as minutes.
    if text.contains('M') {
        return None;
    }

    let duration = humantime::parse_duration(text).ok()?;
    if duration.subsec_nanos().is_multiple_of(1_000_000) { duration.as_millis().try_into().ok() } else { None }
}

/// Parses a number of bytes, which may have a unit such as `MB` or `GiB`.
pub fn size_bytes(text: &str) -> Option<i64> {
    text.parse::<ByteSize>().ok()?.as_u64().try_into().ok()
}

/// Parses the part of an ISO 8601 duration that follows its `P`.
fn iso_duration_ms(text: &str) -> Option<i64> {
    let (mut date, mut time) = text.split_once('T').unwrap_or((text, ""));
    if date.is_empty() && time.is_empty() {
        return None;
    }

    let mut ms = take_amount(&mut date, 'D')? * 86_400_000.0;
    for (letter, unit_ms) in [('H', 3_600_000.0), ('M', 60_000.0), ('S', 1_000.0)] {
        ms += take_amount(&mut time, letter)? * unit_ms;
    }
    (date.is_empty() && time.is_empty() && ms < 9e15).then_some(ms as i64)
}

/// Removes a number and `letter` from the start of `text`. Returns 0 if `text` lacks the letter, and `None` if the
/// number is invalid.
fn take_amount(text: &mut &str, letter: char) -> Option<f64> {
    let Some((amount, rest)) = text.split_once(letter) else { return Some(0.0) };
    *text = rest;
    amount.parse().ok().filter(|amount: &f64| amount.is_finite() && *amount >= 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_unit_that_fits_is_converted() {
        for (key, value, expected) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", "1h 30m", "5400000"),
            ("retention.ms", "P1DT2H", "93600000"),
            ("log.retention.hours", "2d", "48"),
            ("segment.bytes", "100MB", "100000000"),
            ("retention.bytes", "1.5GiB", "1610612736"),
            ("producer_byte_rate", "10 MB", "10000000"),
        ] {
            assert_eq!(in_base_unit(key, value), expected);
        }
        for (key, value) in [
            ("retention.ms", "-1"),
            ("retention.ms", "100MB"),
            ("retention.ms", "5M"),
            ("retention.ms", "9999999999999999h"),
            ("log.retention.hours", "90m"),
            ("retention.bytes", "7d"),
            ("retention.bytes", "-5MB"),
            ("retention.bytes", "99999999999PB"),
            ("ssl.key.password", "7d"),
        ] {
            assert_eq!(in_base_unit(key, value), value);
        }
    }
}
