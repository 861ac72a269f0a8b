//! Bytes as hexadecimal digits, two for each byte.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};

use crate::invalid_input::InvalidInput;

/// Returns the digits of `bytes`, in lower case and without separators.
pub fn encode(bytes: &[u8]) -> Vec<u8> {
    HEXLOWER.encode(bytes).into_bytes()
}

/// Returns `0x` and the digits of `bytes`, so that the text is never empty.
pub fn literal(bytes: &[u8]) -> String {
    format!("0x{}", HEXLOWER.encode_display(bytes))
}

/// Returns the bytes for digits in either case. `0x` may come first, and spaces may separate the bytes.
pub fn decode(text: &str) -> Result<Vec<u8>, InvalidInput> {
    let words = text.strip_prefix("0x").unwrap_or(text).split_ascii_whitespace();
    let parts: Result<Vec<Vec<u8>>, _> = words.map(|word| HEXLOWER_PERMISSIVE.decode(word.as_bytes())).collect();
    Ok(parts
        .map_err(|_| InvalidInput::new("two hexadecimal digits are expected for each byte, such as 00ff"))?
        .concat())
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
