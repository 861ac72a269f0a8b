//! Tells the messages that Kafka wrote before version 0.11 from damaged batches, whose magic byte may look the same.
//!
//! ```text
//! offset: i64   size: i32   CRC-32 of the rest: u32   magic: 0 or 1   ...
//! ```

/// Returns whether `bytes` begin with a complete message of format 0 or 1 whose checksum is right.
pub fn is_old_message(bytes: &[u8]) -> bool {
    let message = || {
        let (size, rest) = bytes.get(8..)?.split_first_chunk()?;
        rest.get(..u32::from_be_bytes(*size) as usize)?.split_first_chunk()
    };
    message().is_some_and(|(crc, checked)| {
        matches!(checked.first(), Some(0 | 1)) && u32::from_be_bytes(*crc) == crc_fast::crc32_iso_hdlc(checked)
    })
}
