//! The sizes and durations of the cases.

use std::path::PathBuf;

use clap::value_parser;

use crate::programs::everyday::{PYTHON, keyed_records};

/// The options that the cases share.
#[derive(clap::Args)]
pub struct Plan {
    /// The size of the partition, in MB. `seek` takes at most 300.
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u64).range(20..=3_000))]
    megabytes: u64,
    /// The size of the partition in `replace`, in MB. With a small one, the start of the node takes most of the time.
    #[arg(long, default_value_t = 10_000, value_parser = value_parser!(u64).range(40..=20_000))]
    pub replaced_megabytes: u64,
    /// The time that the proxy adds to each request, in milliseconds.
    #[arg(long, default_value_t = 30)]
    pub delay_ms: u64,
    /// The number of rounds of each figure that has several.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..))]
    pub rounds: u64,
    /// The duration of a round of `neighbour`, and of the wait in `unused`.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..))]
    pub seconds: u64,
    /// The number of objects in `objects`.
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u64).range(10..))]
    pub objects: u64,
    /// The rate of the reader in `neighbour`, in MB/s. The producer of the uploaded records has half of it.
    #[arg(long, default_value_t = 40, value_parser = value_parser!(u64).range(2..))]
    pub reader_rate: u64,
    /// The number of records a second in the everyday load.
    #[arg(long, default_value_t = keyed_records::PER_SECOND, value_parser = value_parser!(u64).range(100..))]
    pub rate: u64,
    /// The number of partitions of the everyday load.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(i32).range(1..))]
    pub partitions: i32,
    /// A Python that has the package `confluent_kafka`. tests/foreign/setup.sh installs the default.
    #[arg(long, default_value = PYTHON)]
    pub python: PathBuf,
}

impl Plan {
    pub fn bytes(&self) -> u64 {
        self.megabytes * 1_000_000
    }

    /// Returns the size of a segment, which is 64 MB by default.
    pub fn segment_bytes(&self) -> u64 {
        self.megabytes * 64_000
    }

    /// Returns a size for the cache of downloaded records into which the partition doesn't fit.
    pub fn small_cache_bytes(&self) -> u64 {
        (self.bytes() / 4).max(16 << 20)
    }
}
