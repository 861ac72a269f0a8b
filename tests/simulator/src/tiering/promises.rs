//! The records that must be readable: all that a leader has committed, until retention or DeleteRecords ends them.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use broker::simulated::Partition;
use config::TopicConfig;
use record::{Offset, ProducerId};
use storage::{ReadError, ReadOptions};

use crate::invariants::violation::Violation;

/// The largest size of a batch for each of its offsets, by which `retention.bytes` promises a number of offsets.
pub(super) const BYTES_PER_OFFSET: usize = 80;

/// Returns whether the one transaction of `producer` is aborted.
pub(super) fn aborts(producer: ProducerId) -> bool {
    producer.0 % 2 == 1
}

/// The committed batches of the partition.
#[derive(Default)]
pub(super) struct Promises {
    /// The checksum of each batch, with its header, by base offset.
    sums: BTreeMap<Offset, u32>,
    /// The offset below which records may be gone.
    pub(super) start: Offset,
    pub(super) end: Offset,
    /// The highest log end offset that any replica has had.
    pub(super) highest_end: Offset,
    /// Earlier values of `highest_end` with their times.
    earlier_ends: VecDeque<(Duration, Offset)>,
}

impl Promises {
    /// Notes that a log ends at `end`, and gives up the records whose retention is over.
    pub(super) fn expire(&mut self, end: Offset, settings: &TopicConfig, now: Duration) {
        self.highest_end = self.highest_end.max(end);
        self.earlier_ends.push_back((now, self.highest_end));
        let retention = u64::try_from(settings.retention_ms).map_or(Duration::MAX, Duration::from_millis);
        while let Some((_, end)) = self.earlier_ends.pop_front_if(|(at, _)| now - *at >= retention) {
            self.start = self.start.max(end);
        }
        if settings.retention_bytes >= 0 {
            self.start = self.start.max(Offset(end.0 - settings.retention_bytes / BYTES_PER_OFFSET as i64));
        }
    }

    /// Gives up the records that an unclean election may lose. The uploaded ones must survive it.
    pub(super) fn keep_only_uploaded(&mut self, uploaded_end: Offset) {
        self.end = self.end.min(uploaded_end);
        self.sums.retain(|offset, _| *offset < uploaded_end);
    }

    /// Promises the records that the present `leader` has committed. `acks=all` acknowledges no others.
    pub(super) fn extend(&mut self, leader: &Partition) -> Result<(), Violation> {
        let end = leader.reader().end().offset;
        if end < self.end {
            return Err(Violation(format!("the leader ends at {end}, and lacks records up to {}", self.end)));
        }
        let offsets = self.end.max(leader.log_start_offset())..leader.high_watermark().offset;
        self.end = self.compare(leader, offsets)?;
        Ok(())
    }

    /// Reads `offsets` of a replica like a consumer, and compares them with the committed batches. Returns the offset
    /// at which the consumer has finished, or has to wait for the store.
    pub(super) fn compare(&mut self, replica: &Partition, offsets: Range<Offset>) -> Result<Offset, Violation> {
        let (mut next, start, stable) = (offsets.start, replica.log_start_offset(), replica.last_stable());
        if start > self.start {
            return Err(Violation(format!("a log starts at {start}, but must keep the records from {}", self.start)));
        }
        while next < offsets.end {
            let is_stable = next < stable.offset;
            let upper = if is_stable { stable } else { replica.high_watermark() };
            let (slice, aborted) = match replica.read(next, ReadOptions::up_to(upper), is_stable) {
                Ok(Some(read)) => read,
                Err(ReadError::Downloading | ReadError::StoreUnavailable(_)) if next < replica.local_start() => break,
                other => return Err(Violation(format!("offset {next} can't be read: {:?}", other.err()))),
            };
            let mut bytes = Vec::new();
            slice.read_into(&mut bytes).map_err(Violation::unexpected)?;
            for batch in record::batches(&bytes) {
                let batch = batch.map_err(Violation::unexpected)?;
                let (header, sum) = (batch.header(), record::crc32c(batch.bytes()));
                let base = header.base_offset;
                if base > next.max(self.start) {
                    return Err(Violation(format!("a consumer skips the records from {next} to {base}")));
                }
                if *self.sums.entry(base).or_insert(sum) != sum {
                    return Err(Violation(format!("another batch than the committed one lies at offset {base}")));
                }
                let has_result = is_stable && header.attributes.is_transactional() && !header.attributes.is_control();
                if has_result && storage::is_aborted(header, &aborted) != aborts(header.producer_id) {
                    return Err(Violation(format!("the transaction at {base} has the wrong result: {aborted:?}")));
                }
                next = header.next_offset();
            }
        }
        Ok(next)
    }
}
