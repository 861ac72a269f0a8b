//! Bytes as hexadecimal digits, two for each byte.

use crate::invalid_input::InvalidInput;

/// Returns the digits of `bytes`, in lower case and without separators.
pub fn encode(bytes: &[u8]) -> Vec<u8> {
    let digit = |half: u8| b"0123456789abcdef"[usize::from(half)];
    bytes.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 15)]).collect()
}

/// Returns `0x` and the digits of `bytes`, so that the text is never empty.
pub fn literal(bytes: &[u8]) -> String {
    format!("0x{}", String::from_utf8_lossy(&encode(bytes)))
}

/// Returns the bytes for digits in either case. `0x` may come first, and spaces may separate the bytes.
pub fn decode(text: &str) -> Result<Vec<u8>, InvalidInput> {
    let digit = |digit: &u8| char::from(*digit).to_digit(16);
    let byte = |pair: &[u8]| u8::try_from(digit(pair.first()?)? * 16 + digit(pair.get(1)?)?).ok();
    let words = text.strip_prefix("0x").unwrap_or(text).split_ascii_whitespace();
    let bytes: Option<Vec<u8>> = words.flat_map(|word| word.as_bytes().chunks(2)).map(byte).collect();
    bytes.ok_or_else(|| InvalidInput::new("two hexadecimal digits are expected for each byte, such as 00ff"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_bytes_come_back_and_half_bytes_are_refused() {
        let all: Vec<u8> = (0..=255).collect();
        assert_eq!(decode(std::str::from_utf8(&encode(&all)).unwrap()), Ok(all));
        assert_eq!(decode("0x00 Ff1a"), Ok(vec![0, 255, 26]));
        for wrong in ["f", "0 0", "+1", "zz", "ü"] {
            assert!(decode(wrong).is_err(), "{wrong}");
        }
    }
}
