//! Changes the logs of a simulated broker: verifies transactions, and compacts.

use std::sync::Arc;

use arc_swap::ArcSwap;
use config::CleanerConfig;
use host::Rng;
use parking_lot::Mutex;
use record::{ProducerEpoch, ProducerId, Timestamp};
use replica_runtime::maintenance::cleaner::Cleaner;
use replica_runtime::partition::Partition;
use replica_runtime::replica_fetcher::FollowerAppender;
use replica_runtime::replication_throttle::Throttle;
use replica_runtime::stop_signal::StopSignal;
use replica_runtime::view::View;

/// Lets `producer` begin a transaction in `partition` with `sequence`, as the answer of its coordinator does (KIP-890).
pub fn confirm_transaction(partition: &Partition, producer: ProducerId, sequence: i32, now: Timestamp) {
    if let Ok(Some(guard)) = partition.begin_verification(producer, ProducerEpoch(0), sequence, now) {
        partition.complete_verification(producer, guard);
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
