//! Holds the settings of the log cleaner, the threads that compact logs.

use std::time::Duration;

/// The settings of the log cleaner. Clients may change all but [`CleanerConfig::is_enabled`] at run time.
#[derive(Debug, Clone, PartialEq)]
pub struct CleanerConfig {
    /// `true` if logs are compacted at all (`log.cleaner.enable`).
    pub is_enabled: bool,
    /// The number of logs that are compacted at the same time (`log.cleaner.threads`).
    pub threads: usize,
    /// The memory in bytes for the keys of all these logs (`log.cleaner.dedupe.buffer.size`).
    pub dedupe_bytes: u64,
    /// The part of that memory that may be filled, between 0 and 1 (`log.cleaner.io.buffer.load.factor`).
    pub load_factor: f64,
    /// The memory in bytes for reading and writing all these logs (`log.cleaner.io.buffer.size`).
    pub buffer_bytes: u32,
    /// The largest number of bytes per second that the cleaner reads and writes
    /// (`log.cleaner.io.max.bytes.per.second`).
    pub bytes_per_second: f64,
    /// The time for which a thread waits when no log needs it (`log.cleaner.backoff.ms`).
    pub backoff: Duration,
}

impl Default for CleanerConfig {
    fn default() -> CleanerConfig {
        CleanerConfig {
            is_enabled: true,
            threads: 1,
            dedupe_bytes: host::memory_budget(128 << 20) as u64,
            load_factor: 0.9,
            buffer_bytes: 512 << 10,
            bytes_per_second: f64::MAX,
            backoff: Duration::from_secs(15),
        }
    }
}

/// The configuration keys of the log cleaner that Ottla obeys not only at startup, but also at run time.
pub const RUN_TIME_KEYS: &[&str] = &[
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.io.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.threads",
];
