//! Changes the logs of a simulated broker: batches of producers, markers of transactions, and compactions.

use std::sync::{Arc, Mutex};

use arc_swap::ArcSwap;
use config::CleanerConfig;
use host::Rng;
use partitions::maintenance::cleaner::Cleaner;
use partitions::maintenance::stop_signal::StopSignal;
use partitions::partition::{AckCondition, Partition};
use partitions::replica_fetcher::FollowerAppender;
use partitions::replication_throttle::Throttle;
use partitions::view::View;
use record::{Offset, Timestamp};
use storage::{AppendOutcome, AppendOutcomes, TransactionEnd};

/// A batch that was appended, and is not acknowledged yet.
pub struct UnacknowledgedBatch {
    /// The offset of the batch.
    pub offset: Offset,
    partition: Arc<Partition>,
    point: AckCondition,
}

impl UnacknowledgedBatch {
    /// Appends a batch of a producer with `acks=all`. A batch of a transaction begins it. Returns `None` if the
    /// partition refuses.
    pub fn batch(partition: &Arc<Partition>, batch: &[u8], now: Timestamp) -> Option<UnacknowledgedBatch> {
        partition.check_in_sync().ok()?;
        let header = *record::Batch::parse(batch).expect("the simulator makes valid batches").header();
        if header.attributes.is_transactional() {
            let verification_guard =
                partition.begin_verification(header.producer_id, header.producer_epoch, 0, now).ok()?;
            verification_guard
                .into_iter()
                .for_each(|verification_guard| partition.complete_verification(header.producer_id, verification_guard));
        }
        let batch = record::validate(batch, &partition.rules(now)).expect("the simulator makes valid batches");
        let mut outcomes = AppendOutcomes::new();
        let point = partition.append(&[batch], now, &mut outcomes).ok()?;
        match outcomes.first() {
            Some(AppendOutcome::Appended { base_offset }) => {
                Some(UnacknowledgedBatch { offset: *base_offset, partition: Arc::clone(partition), point })
            }
            _ => None,
        }
    }

    /// Appends the marker that ends a transaction. Returns `None` if the partition refuses.
    pub fn marker(partition: &Arc<Partition>, end: &TransactionEnd, now: Timestamp) -> Option<UnacknowledgedBatch> {
        partition.check_in_sync().ok()?;
        let offset = partition.reader().end().offset;
        let point = partition.end_transaction(end, now).ok()?;
        Some(UnacknowledgedBatch { offset, partition: Arc::clone(partition), point })
    }

    /// Returns `true` once the batch may be acknowledged, `false` if it never may, and `None` while neither is known.
    pub fn acknowledgement(&self) -> Option<bool> {
        let reached = self.partition.acknowledgement(&self.point)?;
        Some(reached.is_ok() && self.partition.check_in_sync().is_ok())
    }
}

/// Lets the log cleaner compact the dirtiest log in `view`. Returns `false` if no log needs that.
pub fn compact(view: &View, appender: &FollowerAppender, rng: &Rng) -> bool {
    let settings = CleanerConfig { dedupe_bytes: 4_096, buffer_bytes: 0, ..CleanerConfig::default() };
    let cleaner = Cleaner {
        settings: settings.clone(),
        broker: appender.this,
        published: Arc::new(ArcSwap::from_pointee(view.clone())),
        clock: appender.clock().clone(),
        rng: rng.clone(),
        metrics: Arc::clone(&appender.metrics),
        freshness: Arc::default(),
        throttle: Throttle::default(),
        stop: StopSignal::default(),
        threads: Mutex::default(),
    };
    cleaner.clean_dirtiest(&settings, &mut Vec::new())
}
