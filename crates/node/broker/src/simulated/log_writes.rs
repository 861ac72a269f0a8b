//! Changes the logs of a simulated broker: the work of transaction coordinators, and compactions.

use std::sync::Arc;

use arc_swap::ArcSwap;
use config::CleanerConfig;
use host::Rng;
use parking_lot::Mutex;
use record::{Offset, ProducerEpoch, ProducerId, Timestamp};
use replica_runtime::maintenance::cleaner::Cleaner;
use replica_runtime::partition::{AckCondition, Partition};
use replica_runtime::replica_fetcher::FollowerAppender;
use replica_runtime::replication_throttle::Throttle;
use replica_runtime::stop_signal::StopSignal;
use replica_runtime::view::View;
use storage::TransactionEnd;

/// Lets `producer` begin a transaction in `partition`, as the answer of its coordinator does (KIP-890).
pub fn confirm_transaction(partition: &Partition, producer: ProducerId, now: Timestamp) {
    if let Ok(Some(guard)) = partition.begin_verification(producer, ProducerEpoch(0), 0, now) {
        partition.complete_verification(producer, guard);
    }
}

/// A marker that was appended, and is not acknowledged yet.
pub struct UnacknowledgedMarker {
    pub offset: Offset,
    partition: Arc<Partition>,
    point: AckCondition,
}

impl UnacknowledgedMarker {
    /// Appends the marker that ends a transaction. Returns `None` if the partition refuses.
    pub fn append(partition: &Arc<Partition>, end: &TransactionEnd, now: Timestamp) -> Option<UnacknowledgedMarker> {
        partition.check_in_sync().ok()?;
        let offset = partition.reader().end().offset;
        let point = partition.end_transaction(end, now).ok()?;
        Some(UnacknowledgedMarker { offset, partition: Arc::clone(partition), point })
    }

    /// Returns `true` once the marker may be acknowledged, `false` if it never may, and `None` while neither is known.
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
        wake: Arc::default(),
        threads: Mutex::default(),
    };
    cleaner.clean_dirtiest(&settings, &mut Vec::new())
}
