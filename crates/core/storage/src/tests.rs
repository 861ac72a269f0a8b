//! Tests of whole logs. Many compare a log with a model that keeps everything in memory.

mod bulk_operations;
mod compaction;
mod descriptor_shortage;
mod disk_call_counts;
mod faults;
mod file_descriptors;
mod flush;
mod flush_journal;
mod forks;
mod kept_logs;
mod log_dir_move;
mod producer_id_limit;
mod reads;
mod regressions;
mod reopen;
mod replication;
mod retention;
mod scrub;
mod startup;
pub(crate) mod support;
mod transactions;
