//! The checks of a batch that a producer sends, and the changes that its topic requires.
//!
//! `produced_batch` checks everything that needs no decompression, by the `produce_rules` of the topic. `decompress`
//! checks compressed records, and `recompress` changes their codec. `record_scan` reads the records, with a `fast_path`
//! for common ones, and collects their `schema_ids`. A rejected batch gets an `invalid_batch` error, and
//! `record_errors` lists its invalid records.

pub(crate) mod decompress;
pub(crate) mod fast_path;
pub(crate) mod invalid_batch;
pub(crate) mod produce_rules;
pub(crate) mod produced_batch;
pub(crate) mod recompress;
pub(crate) mod record_checks;
pub(crate) mod record_errors;
pub(crate) mod record_scan;
pub(crate) mod schema_ids;
