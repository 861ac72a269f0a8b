//! The change of a produced batch to the codec of its topic, if `compression.type` is not `producer`.
//!
//! The records stay the same, byte for byte. In the header only the codec, the length, the checksum and the largest
//! timestamp change: a retried batch is recognised by its producer id, epoch and sequence numbers.

use super::invalid_batch::InvalidBatch;
use super::produce_rules::ProduceRules;
use super::produced_batch::ProducedBatch;
use super::record_scan::{Findings, check_sizes, walk};
use crate::batch::header::{BatchHeader, HEADER_LEN};
use crate::codec::{CodecError, Compression, DecompressionLimits, decompress};

/// Returns `batch` in the codec that `rules` require. [`validate`](crate::validate()) has accepted the batch under the
/// same rules; compressed records are checked only here. The size of the uncompressed records is subtracted from
/// `left`, even if the batch is rejected.
///
/// # Errors
/// Returns [`CodecError::TooLarge`](crate::CodecError::TooLarge) if the uncompressed records have more than `left`
/// bytes; no more memory is used for them. The new batch must meet the same size limits as the old one.
pub(crate) fn recompress(
    batch: &ProducedBatch<'_>,
    rules: &ProduceRules,
    left: &mut usize,
) -> Result<ProducedBatch<'static>, InvalidBatch> {
    let header = *batch.header();
    let compression = header.attributes.compression().map_err(|id| InvalidBatch::UnknownCodec { id })?;
    let Some(encoding) = rules.encoding.filter(|_| rules.recompresses(compression)) else {
        return Ok(batch.clone().into_owned());
    };
    let mut scratch = Vec::new();
    let (body, Findings { largest, schema_ids }) = if compression == Compression::None {
        *left = left
            .checked_sub(batch.body().len())
            .ok_or_else(|| CodecError::TooLarge { codec: Compression::None, allowed: std::mem::take(left) })?;
        (batch.body(), Findings { largest: header.max_timestamp, schema_ids: batch.schema_ids.clone() })
    } else {
        let decompressed = decompress(compression, batch.body(), &limits(*left), &mut scratch);
        *left = left.saturating_sub(match decompressed {
            Ok(()) => scratch.len(),
            Err(CodecError::TooLarge { .. }) => *left,
            // The number of bytes before the damage is unknown, so the reserved memory counts.
            Err(CodecError::Corrupt { .. }) => scratch.capacity(),
        });
        decompressed?;
        let findings = walk(&header, &scratch, rules)?;
        check_sizes(&header, &scratch, rules)?;
        (&scratch[..], findings)
    };
    let mut bytes = vec![0; HEADER_LEN];
    encoding.compress(body, &mut bytes);
    // The producer's batch may fit and the new one not, because the topic's codec may compress less.
    rules.check_message_size(bytes.len())?;
    rules.check_fits_segment(bytes.len())?;
    let attributes = header.attributes.with_compression(encoding.compression);
    let (attributes, max_timestamp) = rules.stored_fields(attributes, largest);
    let header = BatchHeader { attributes, max_timestamp, ..header };
    Ok(ProducedBatch::rebuilt(header, bytes, schema_ids))
}

/// Returns the limits for decompressing one batch: at most `most` bytes of decompressed records. Any compression ratio
/// is allowed, because `most` already bounds the memory.
fn limits(most: usize) -> DecompressionLimits {
    DecompressionLimits { max_decompressed_bytes: most, max_ratio: usize::MAX, ratio_free_bytes: most }
}

#[cfg(test)]
mod tests;
