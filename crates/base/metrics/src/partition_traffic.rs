//! Counts the traffic of one partition, from the opening of its log on.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};

use net::Counter;
use record::ProducedBatch;

/// The counters of the records that were appended to a partition and fetched from it.
#[derive(Debug)]
pub struct PartitionTraffic {
    /// The number of records that were appended to the partition.
    pub records_in: Counter,
    /// The number of batches that were appended to the partition.
    pub batches_in: Counter,
    /// The number of bytes that were appended to the partition.
    pub bytes_in: Counter,
    /// The number of bytes that were copied from the partition's leader.
    pub bytes_copied: Counter,
    bytes_replicated: AtomicU64,
    bytes_consumed: AtomicU64,
    /// The number of committed records that the leader had and this replica lacked after the latest fetch; -1 if
    /// unknown.
    lag: AtomicI64,
}

impl Default for PartitionTraffic {
    fn default() -> PartitionTraffic {
        PartitionTraffic {
            records_in: Counter::default(),
            batches_in: Counter::default(),
            bytes_in: Counter::default(),
            bytes_copied: Counter::default(),
            bytes_replicated: AtomicU64::new(0),
            bytes_consumed: AtomicU64::new(0),
            lag: AtomicI64::new(UNKNOWN_LAG),
        }
    }
}

const UNKNOWN_LAG: i64 = -1;

impl PartitionTraffic {
    /// Counts the records, batches and bytes of those `batches` for which `were_appended` has `true`. The caller holds
    /// the lock of the log, so one thread at a time counts.
    pub fn appended(&self, batches: &[ProducedBatch<'_>], were_appended: impl Iterator<Item = bool>) {
        let (mut records, mut count, mut bytes) = (0, 0, 0);
        for (batch, was_appended) in batches.iter().zip(were_appended) {
            if was_appended {
                records += u64::from(batch.header().record_count.unsigned_abs());
                count += 1;
                bytes += batch.header().total_len() as u64;
            }
        }
        self.records_in.add(records);
        self.batches_in.add(count);
        self.bytes_in.add(bytes);
    }

    /// Counts the bytes of records that this replica has copied from its leader. The caller holds the lock of the log.
    pub fn copied(&self, bytes: u64) {
        self.bytes_copied.add(bytes);
    }

    /// Stores how many committed records of the leader this replica lacks; `None` if that is unknown, or if there is no
    /// leader to copy from.
    pub fn set_lag(&self, records: Option<i64>) {
        self.lag.store(records.map_or(UNKNOWN_LAG, |records| records.max(0)), Relaxed);
    }

    /// Returns the number of committed records that the leader had and this replica lacked after the latest fetch;
    /// `None` if that is unknown, or if this node leads the partition.
    pub fn lag(&self) -> Option<i64> {
        Some(self.lag.load(Relaxed)).filter(|lag| *lag != UNKNOWN_LAG)
    }

    /// Counts the bytes of records that a consumer has got from the partition. Event loops share this counter: it costs
    /// one relaxed atomic addition for each partition with records in a response.
    pub fn consumed(&self, bytes: u64) {
        self.bytes_consumed.fetch_add(bytes, Relaxed);
    }

    /// Counts the bytes of records that a follower has got from the partition.
    pub fn replicated(&self, bytes: u64) {
        self.bytes_replicated.fetch_add(bytes, Relaxed);
    }

    /// Returns the number of bytes of records that consumers have got from the partition.
    pub fn bytes_consumed(&self) -> u64 {
        self.bytes_consumed.load(Relaxed)
    }

    /// Returns the number of bytes of records that fetches returned from the partition, also those of followers.
    pub fn bytes_out(&self) -> u64 {
        self.bytes_consumed() + self.bytes_replicated.load(Relaxed)
    }
}
