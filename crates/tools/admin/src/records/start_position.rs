//! [`StartPosition`]: the value of `ottla consume --from`, and of the console's parameter `from`.

use client::{Offset, Start};

use crate::datetime;
use crate::invalid_input::InvalidInput;

const EXPECTED: &str = "expected beginning, end, an offset, -N for the last N records, a time such as 2026-11-21T14:00 \
                        or -1h, or @ and milliseconds since 1970";

/// The first record that a consumer reads in each partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartPosition {
    /// A start that holds for all partitions: an offset, a time, the beginning or the end.
    At(Start),
    /// A start that lies this number of offsets before the end of each partition.
    Last(i64),
}

/// Parses the value of the option `--from`: an offset, a time, `beginning`, `end`, or a number of last records.
pub fn read_from(text: &str) -> Result<StartPosition, InvalidInput> {
    let start = match (text, text.parse::<i64>()) {
        ("beginning", _) => Start::Beginning,
        ("end", _) => Start::End,
        (_, Ok(number)) if text.starts_with('-') => return Ok(StartPosition::Last(number.saturating_neg())),
        (_, Ok(offset)) => Start::Offset(Offset(offset)),
        _ if text.starts_with('@') && !text.starts_with("@-") => Start::Timestamp(datetime::parse_time(text)?),
        _ => match datetime::parse_time(text) {
            Ok(time) if !text.starts_with('@') => Start::Timestamp(time),
            _ => return Err(InvalidInput::new(EXPECTED)),
        },
    };
    Ok(StartPosition::At(start))
}

#[cfg(test)]
mod tests {
    use client::Timestamp;

    use super::*;

    #[test]
    fn all_forms_of_from_are_read() {
        let at = |start| Ok(StartPosition::At(start));
        assert_eq!(read_from("beginning"), at(Start::Beginning));
        assert_eq!(read_from("end"), at(Start::End));
        assert_eq!(read_from("17"), at(Start::Offset(Offset(17))));
        assert_eq!(read_from("-10"), Ok(StartPosition::Last(10)));
        assert_eq!(read_from("-0"), Ok(StartPosition::Last(0)));
        let time = at(Start::Timestamp(Timestamp(1_700_000_000_000)));
        for text in ["@1700000000000", "2023-11-14T22:13:20Z", "2023-11-14 23:13:20+01:00", "2023-11-14T22:13:20"] {
            assert_eq!(read_from(text), time, "{text}");
        }
        for wrong in ["", "-", "--10", "@", "@-1", "first", "1.5", "14.11.2023"] {
            assert!(read_from(wrong).is_err(), "{wrong}");
        }
    }
}
