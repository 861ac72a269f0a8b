//! The checks of a produced batch for which its compressed records must be read.

use super::invalid_batch::InvalidBatch;
use super::produce_rules::{ProduceRules, TimestampType};
use super::produced_batch::ProducedBatch;
use super::recompress::recompress;
use super::record_scan::{Findings, walk_compressed};
use crate::batch::header::BatchHeader;
use crate::codec::Compression;

impl ProduceRules {
    /// Returns whether [`decompress_and_check`] must read the records of a batch that [`validate`](crate::validate())
    /// has accepted.
    ///
    /// [`validate`](crate::validate()) has already read uncompressed records. Compressed records must be read if the
    /// topic has another codec, if each record needs a key or a schema id or has a limit on its size, or if
    /// `max_timestamp` may be wrong or does not suffice to check the topic's bounds.
    pub fn must_decompress(&self, header: &BatchHeader) -> bool {
        match header.attributes.compression() {
            Ok(compression) if self.recompresses(compression) => true,
            Ok(Compression::None) | Err(_) => false,
            Ok(_) => {
                self.keys_required
                    || self.requires_schema_ids()
                    || self.max_decompressed_record_bytes.is_some()
                    || !self.has_sufficient_times(header)
            }
        }
    }

    /// Returns whether `max_timestamp` in the header can be stored without reading the compressed records. That is
    /// wrong for a largest timestamp that is unset or below the first one.
    fn has_sufficient_times(&self, header: &BatchHeader) -> bool {
        let BatchHeader { base_timestamp, max_timestamp, .. } = *header;
        let looks_right = max_timestamp.0 > 0 && max_timestamp >= base_timestamp;
        let is_in_bounds = self.timestamp_before_max_ms == i64::MAX && self.allows(max_timestamp);
        self.timestamp_type == TimestampType::LogAppendTime || self.headers_are_valid && looks_right && is_in_bounds
    }
}

/// Reads the records of `batch`, and changes the batch to what `rules` require in the log: the largest timestamp in the
/// header, and the codec of the topic. The size of the uncompressed records is subtracted from `left`, even if the
/// batch is rejected. A rejected batch is unchanged.
///
/// # Errors
/// Returns [`CodecError::TooLarge`](crate::CodecError::TooLarge) if the uncompressed records have more than `left`
/// bytes.
pub fn decompress_and_check(
    batch: &mut ProducedBatch<'_>,
    rules: &ProduceRules,
    left: &mut usize,
) -> Result<(), InvalidBatch> {
    let header = *batch.header();
    let compression = header.attributes.compression().map_err(|id| InvalidBatch::UnknownCodec { id })?;
    // Recompression reads and checks the records, too, so they are decompressed only once.
    if rules.recompresses(compression) {
        *batch = recompress(batch, rules, left)?;
        return Ok(());
    }
    let Findings { largest, schema_ids } = walk_compressed(&header, compression, batch.body(), rules, left)?;
    let (attributes, max_timestamp) = rules.stored_fields(header.attributes, largest);
    batch.set_header(BatchHeader { attributes, max_timestamp, ..header });
    batch.schema_ids = schema_ids;
    Ok(())
}

#[cfg(test)]
mod tests;
