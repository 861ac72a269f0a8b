//! Keeps a restored schema registry from giving out the ids that the lost cluster gave after the backup.
//!
//! Producers that keep running still write with those ids. The restored topic therefore ends with the record in which
//! the registry stores its highest id. That record is there before the topic serves clients, and later backups have it.

use record::{
    Batch, BatchBuilder, BatchHeader, Compression, DecompressionLimits, LeaderEpoch, Offset, RecordError, STAMP_LEN,
    Timestamp,
};
use serde_json::{Value, json};

use crate::cut::decisions::SKIPPED_SCHEMA_IDS;

/// The key and the field of the registry's record with the highest id (`crates/core/registry/src/records.rs`).
const HIGHEST_ID_KEY: &str = r#"{"keytype": "NOOP", "magic": 0}"#;
const HIGHEST_ID_FIELD: &str = "highestSchemaId";

/// Returns the highest id that the `batches` of the registry's topic name; 0 if they name none.
pub fn highest_id(batches: &[u8]) -> i32 {
    let mut highest = 0;
    for batch in record::batches(batches).map_while(Result::ok) {
        // A registry that can't read a record gives out no ids at all.
        let _ = raise_to_ids(&mut highest, &batch);
    }
    highest
}

fn raise_to_ids(highest: &mut i32, batch: &Batch<'_>) -> Result<(), RecordError> {
    let mut pieces = batch.record_pieces(DecompressionLimits::default().max_decompressed_bytes)?;
    while let Some(records) = pieces.next_piece()? {
        for record in records {
            *highest = record?.value.and_then(id_in).unwrap_or(0).max(*highest);
        }
    }
    Ok(())
}

fn id_in(value: &[u8]) -> Option<i32> {
    let fields: Value = serde_json::from_slice(value).ok()?;
    fields["id"].as_i64().or(fields[HIGHEST_ID_FIELD].as_i64())?.try_into().ok()
}

/// Returns the batch at `offset` after which a registry with the id `highest` skips [`SKIPPED_SCHEMA_IDS`] ids.
pub fn skipping_batch(highest: i32, offset: Offset, now: Timestamp) -> Vec<u8> {
    let value = json!({HIGHEST_ID_FIELD: highest.saturating_add(SKIPPED_SCHEMA_IDS)}).to_string();
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(now, Some(HIGHEST_ID_KEY.as_bytes()), Some(value.as_bytes()), &[]);
    let mut batch = builder.build();
    let header = BatchHeader::decode(batch.first_chunk().expect("a batch has a header"));
    batch[..STAMP_LEN].copy_from_slice(&record::stamp(&header, offset, LeaderEpoch::NONE));
    batch
}
