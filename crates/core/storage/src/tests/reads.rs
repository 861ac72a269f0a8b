//! Tests of reads by offset and by timestamp, compared with a search through all records.

mod batch_listing;
mod by_offset;
mod by_timestamp;
mod damaged_indexes;
mod verification;
