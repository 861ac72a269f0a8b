//! Tests of the logs on disk: their directories and format, retention, compaction and repair.

mod compaction;
mod delete_records;
mod deletion_lines;
mod erasure;
mod indexes;
pub mod kafka_dump_log;
pub mod kafka_logs;
pub mod log_dirs;
mod lost_logs;
mod retention;
mod scrubber;
mod slow_disk;
pub mod snapshots;
mod tiering;
mod wrong_clock;
