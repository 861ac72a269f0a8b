//! The frame of manifests, pages and indexes.
//!
//! ```text
//! CRC-32C of the rest u32 | format version u8 | the fields, in Kafka's flexible encoding (KIP-482)
//! ```
//!
//! A later release adds tagged fields, and raises the version only for what an earlier one must not ignore.

use record::crc32c;
use wire::{Message, Reader, Writer};

use crate::error::TierError;

const VERSION: u8 = 1;

/// Returns the content of the object or the file for `value`.
pub fn encode<'a>(value: &impl Message<'a>) -> Vec<u8> {
    let (mut bytes, mut cuts) = (vec![0, 0, 0, 0, VERSION], Vec::new());
    let mut writer = Writer::new(&mut bytes, &mut cuts);
    writer.set_flexible(true);
    value.encode(&mut writer, 0);
    let checksum = crc32c(&bytes[4..]);
    bytes[..4].copy_from_slice(&checksum.to_be_bytes());
    bytes
}

/// Reads the result of [`encode`]. An error names `object`.
pub fn decode<T: for<'a> Message<'a>>(bytes: &[u8], object: String) -> Result<T, TierError> {
    let checked = bytes.split_first_chunk().filter(|(checksum, rest)| u32::from_be_bytes(**checksum) == crc32c(rest));
    match checked.and_then(|(_, rest)| rest.split_first()) {
        Some((&VERSION, fields)) => {
            let mut reader = Reader::new(fields);
            reader.set_flexible(true);
            T::decode(&mut reader, 0).map_err(|_| TierError::Damaged { object })
        }
        Some(_) => Err(TierError::LaterFormat { object }),
        None => Err(TierError::Damaged { object }),
    }
}
