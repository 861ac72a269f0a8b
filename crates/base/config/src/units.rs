//! Converts a time such as `7d` or a size such as `100MB` into the number that a config holds.
//!
//! Only Ottla's commands, files and forms do that. The cluster stores and returns plain numbers, as clients expect.

use std::borrow::Cow;

use bytesize::ByteSize;

/// The endings of the keys that are times, with the milliseconds of their units.
const TIMES: [(&str, u128); 5] =
    [(".ms", 1), (".seconds", 1_000), (".secs", 1_000), (".minutes", 60_000), (".hours", 3_600_000)];
/// The endings of the keys that are sizes, or bytes per second.
const SIZES: [&str; 5] = [".bytes", ".size", ".bytes.per.second", ".throttled.rate", "_byte_rate"];

/// Returns `value` as a plain number if `key` is a time or a size, and `value` has a unit that fits. Any other value
/// stays as it is, for the config's own check.
pub fn in_base_unit<'v>(key: &str, value: &'v str) -> Cow<'v, str> {
    let text = value.trim();
    let number = || match TIMES.iter().find(|(ending, _)| key.ends_with(ending)) {
        Some((_, unit)) => {
            // `M` would be months, and is more likely meant as minutes.
            let nanos = humantime::parse_duration(text).ok().filter(|_| !text.contains('M'))?.as_nanos();
            nanos.is_multiple_of(unit * 1_000_000).then(|| nanos / (unit * 1_000_000))
        }
        None if SIZES.iter().any(|ending| key.ends_with(ending)) => {
            Some(text.parse::<ByteSize>().ok()?.as_u64().into())
        }
        None => None,
    };
    let has_unit = text.ends_with(|last: char| last.is_ascii_alphabetic());
    let number = has_unit.then(number).flatten().and_then(|number| i64::try_from(number).ok());
    number.map_or(value.into(), |number| number.to_string().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_unit_that_fits_is_converted() {
        for (key, value, expected) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", "1h 30m", "5400000"),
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
