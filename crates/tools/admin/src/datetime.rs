//! Parsers for times and durations in arguments, in the formats of Kafka's tools and in shorter ones.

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

/// Parses a time like [`parse`], or `-` and a duration before now, such as `-1h`.
pub fn parse_or_ago(text: &str) -> Result<i64, InvalidInput> {
    text.strip_prefix('-').map_or_else(|| parse(text), |ago| Ok(before(Clock::real().now_ms(), parse_duration(ago)?)))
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

/// Parses a duration such as `90s`, `15m`, `2h`, `7d`, or `P1DT2H30M` as in Kafka's tools, and returns it in
/// milliseconds.
pub fn parse_duration(text: &str) -> Result<i64, InvalidInput> {
    let parsed = if text.starts_with('P') { iso_duration(text) } else { short_duration(text) };
    parsed.ok_or_else(|| InvalidInput::new("a duration such as 90s, 15m, 2h, 7d or P1DT2H30M is expected"))
}

fn short_duration(text: &str) -> Option<i64> {
    let (amount, unit) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit())?);
    let unit = match unit {
        "ms" => 1,
        "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    amount.parse::<i64>().ok()?.checked_mul(unit)
}

fn iso_duration(text: &str) -> Option<i64> {
    let (date, time) = text.strip_prefix('P')?.split_once('T').unwrap_or((&text[1..], ""));
    let units = [(date, 'D', 86_400_000.0), (time, 'H', 3_600_000.0), (time, 'M', 60_000.0), (time, 'S', 1_000.0)];
    let (mut rest, mut part, mut ms, mut any) = (date, date, 0.0, false);
    for (of, letter, unit) in units {
        if !std::ptr::eq(of, part) {
            if !rest.is_empty() {
                return None;
            }
            (rest, part) = (of, of);
        }
        if let Some((amount, behind)) = rest.split_once(letter) {
            ms += amount.parse::<f64>().ok().filter(|amount| amount.is_finite() && *amount >= 0.0)? * unit;
            (rest, any) = (behind, true);
        }
    }
    (any && rest.is_empty() && ms < 9e15).then_some(ms as i64)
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
            ("PT0.5S", 500),
            ("P1DT2H30M", 95_400_000),
            ("P1D", 86_400_000),
        ];
        for (text, ms) in cases {
            assert_eq!(parse_duration(text), Ok(ms), "{text}");
        }
        for wrong in ["", "5", "h", "P", "PT", "P1H", "PT1D", "-5s", "1w", "PT1S2H"] {
            assert!(parse_duration(wrong).is_err(), "{wrong}");
        }
    }
}
