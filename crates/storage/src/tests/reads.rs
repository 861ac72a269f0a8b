//! Tests of reads by offset and by timestamp, compared with a search through all records.

mod by_offset;
mod by_timestamp;
mod damaged_indexes;
