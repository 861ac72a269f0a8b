//! The parsers for times, durations and sizes in options and forms, in the formats of Kafka's tools and shorter ones.

use std::time::Duration;

use client::Timestamp;
use config::units;
use host::Clock;
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;
use time::parsing::Parsed;

use crate::invalid_input::InvalidInput;

/// A date with an optional time and zone. The formats of RFC 3339 and ISO 8601 in `time` each lack some of these forms.
const FORMAT: &[BorrowedFormatItem<'_>] = format_description!(
    version = 2,
    "[year]-[month]-[day][optional [[first [T][ ]][hour]:[minute][optional [:[second]]][optional [.[subsecond]]]\
     [optional [[first [Z][[optional [ ]][offset_hour sign:mandatory][optional [[optional [:]][offset_minute]]]]]]]]]"
);

/// Parses a time and returns it in milliseconds since 1970.
///
/// Times have the form `2026-11-21T14:02:00.500`, in UTC unless an offset such as `+01:00` follows, or `@` and
/// milliseconds. Earlier times than 1970 are returned as 0, because negative numbers have other meanings in requests.
pub fn parse(text: &str) -> Result<i64, InvalidInput> {
    let parsed = match text.strip_prefix('@') {
        Some(ms) => ms.parse().ok(),
        None => calendar(text),
    };
    parsed.map(|ms: i64| ms.max(0)).ok_or_else(|| {
        InvalidInput::new("a time such as 2026-11-21T14:02:00.000Z, or @ and milliseconds since 1970, is expected")
    })
}

/// Parses the time in an option or a form: a time as for [`parse`], or a duration before now, such as `-1h` or `1h`.
///
/// # Errors
/// The text is neither, or has seconds since 1970 in place of milliseconds.
pub fn parse_time(text: &str) -> Result<Timestamp, InvalidInput> {
    let text = text.trim();
    let now_ms = Clock::real().now_ms();
    if let Some(ago) = text.strip_prefix('-') {
        return Ok(Timestamp(before(now_ms, parse_duration(ago)?)));
    }
    if text != "0"
        && let Some(ago_ms) = units::duration_ms(text)
    {
        return Ok(Timestamp(before(now_ms, ago_ms)));
    }

    let ms = parse(text)?;
    if text.starts_with('@') && is_recent_as_seconds(ms) {
        return Err(InvalidInput::new(format!(
            "@ takes milliseconds, so {text} is in 1970; you probably mean {text}000"
        )));
    }
    Ok(Timestamp(ms))
}

/// Returns whether `number` is a time from 2001 to a year from now if it is read as seconds since 1970. As
/// milliseconds, it is one in January 1970.
pub fn is_recent_as_seconds(number: i64) -> bool {
    const SEPTEMBER_2001: i64 = 1_000_000_000;
    const YEAR: i64 = 366 * 24 * 60 * 60;
    // Most numbers need no clock.
    (SEPTEMBER_2001..10 * SEPTEMBER_2001).contains(&number) && number <= Clock::real().now_ms() / 1_000 + YEAR
}

/// Parses a date with an optional time, such as `2026-11-21T14:02:00.500+01:00`, and returns it in milliseconds
/// since 1970. The time is in UTC unless an offset follows. Returns `None` for any other text.
fn calendar(text: &str) -> Option<i64> {
    let mut parsed = Parsed::new().with_hour_24(0)?.with_minute(0)?.with_second(0)?.with_offset_hour(0)?;
    let rest = parsed.parse_items(text.as_bytes(), FORMAT).ok()?;
    // `time` takes a sign before the year.
    let is_whole = rest.is_empty() && !text.starts_with(['+', '-']);
    let time = OffsetDateTime::try_from(parsed).ok().filter(|_| is_whole)?;
    Some(time.unix_timestamp() * 1_000 + i64::from(time.millisecond()))
}

/// Returns the time that is `ago_ms` before `now_ms`, in milliseconds since 1970; 0 if that would be earlier.
pub fn before(now_ms: i64, ago_ms: i64) -> i64 {
    now_ms.saturating_sub(ago_ms).max(0)
}

/// Parses a duration such as `90s`, `1h 30m`, `7d`, or `P1DT2H30M` as in Kafka's tools, and returns it in milliseconds.
pub fn parse_duration(text: &str) -> Result<i64, InvalidInput> {
    let parsed = units::duration_ms(text.trim());
    parsed.ok_or_else(|| InvalidInput::new("a duration such as 90s, 15m, 2h, 7d or P1DT2H30M is expected"))
}

/// Parses a duration like [`parse_duration`], or a plain number of times `unit`.
pub fn parse_duration_or_count(text: &str, unit: Duration) -> Result<Duration, InvalidInput> {
    match text.trim().parse::<u32>() {
        Ok(count) => Ok(unit * count),
        Err(_) => parse_duration(text).map(|ms| Duration::from_millis(ms.unsigned_abs())),
    }
}

/// Parses a size such as `512`, `10MB` or `1.5GiB`, and returns it in bytes.
pub fn parse_size(text: &str) -> Result<i64, InvalidInput> {
    units::size_bytes(text.trim()).ok_or_else(|| InvalidInput::new("a size such as 512, 10MB or 1.5GiB is expected"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_in_utc_or_have_an_offset() {
        let cases = [
            ("1970-01-01", 0),
            ("1970-01-01T00:00", 0),
            ("2000-02-29T00:00:00.000Z", 951_782_400_000),
            ("2024-02-29T23:59:59.999", 1_709_251_199_999),
            ("2024-03-01T00:59:59.9+01:00", 1_709_251_199_900),
            ("2024-02-29T18:59:59-0500", 1_709_251_199_000),
            ("2024-02-29 23:29:59 -00:30", 1_709_251_199_000),
            ("2024-03-01T01:59+02", 1_709_251_140_000),
            ("2024-02-29T23:59:59.9999999999Z", 1_709_251_199_999),
            ("1969-12-31T23:59:59Z", 0),
            ("1970-01-01T00:00+01:00", 0),
            ("@-1", 0),
            ("@-2", 0),
            ("@1709251199999", 1_709_251_199_999),
        ];
        for (text, ms) in cases {
            assert_eq!(parse(text), Ok(ms), "{text}");
        }
        for wrong in
            ["", "2024", "2023-02-29", "2024-13-01", "2024-01-01T24:00", "2024-1-1", "@", "2024-01-01T00:00:00.x"]
        {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_time_in_an_option_may_lie_before_now_and_is_not_in_seconds() {
        let hour_ago = Clock::real().now_ms() - 3_600_000;
        for text in ["-1h", "1h", " -PT60M"] {
            assert!((hour_ago..hour_ago + 600_000).contains(&parse_time(text).unwrap().0), "{text}");
        }
        assert_eq!(parse_time("@1700000000000"), Ok(Timestamp(1_700_000_000_000)));
        assert_eq!(parse_time("@5000"), Ok(Timestamp(5_000)));
        assert!(parse_time("@1700000000").unwrap_err().to_string().ends_with("@1700000000000"));
    }

    #[test]
    fn a_part_of_a_time_is_not_enough() {
        for wrong in ["T", "T14", "T14:00:", "T14:00:60", "T14:00+", "T14:00+01:", "T14:00+01:0", "T14:00Z+01", "Z"] {
            assert!(parse(&format!("2024-01-01{wrong}")).is_err(), "{wrong}");
        }
        assert!(parse("-2024-01-01").is_err());
    }

    #[test]
    fn times_before_1970_become_0() {
        for (now, ago, ms) in [(5_000, 2_000, 3_000), (5_000, 5_000, 0), (5_000, 5_001, 0), (0, i64::MAX, 0)] {
            assert_eq!(before(now, ago), ms, "{now} {ago}");
        }
    }

    #[test]
    fn durations_have_a_short_and_an_iso_form() {
        let cases = [
            ("90s", 90_000),
            ("2h", 7_200_000),
            ("7d", 604_800_000),
            ("250ms", 250),
            ("1h 30m", 5_400_000),
            ("PT0.5S", 500),
            ("P1DT2H30M", 95_400_000),
            ("P1D", 86_400_000),
        ];
        for (text, ms) in cases {
            assert_eq!(parse_duration(text), Ok(ms), "{text}");
        }
        for wrong in ["", "5", "h", "P", "PT", "P1H", "PT1D", "-5s", "1M", "PT1S2H"] {
            assert!(parse_duration(wrong).is_err(), "{wrong}");
        }
    }
}
