//! x

pub(crate) mod decompress;
pub(crate) mod fast_path;
pub(crate) mod invalid_batch;
pub(crate) mod produce_rules;
pub(crate) mod produced_batch;
pub(crate) mod recompress;
pub(crate) mod record_checks;
pub(crate) mod record_errors;
pub(crate) mod record_scan;
