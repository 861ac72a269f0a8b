//! One running broker with its access to the store.

use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{Partition, RemoteStore, Tiering, confirm_transaction, frames};
use config::Config;
use host::{Clock, Rng, SimDisk};
use record::{BatchBuilder, BrokerId, Compression, Offset, ProducerEpoch, ProducerId, TransactionResult};

use super::bucket::Bucket;
use super::faulty_store::FaultyStore;
use super::promises::{BYTES_PER_OFFSET, aborts};
use crate::one_partition::broker::{Broker, Outcome};
use crate::one_partition::controller::{Controller, PARTITION, PLACE};

/// A broker with tiered storage, from its start to its death.
pub(super) struct Process {
    pub(super) broker: Broker,
    pub(super) tiering: Arc<Tiering>,
    pub(super) store: Arc<FaultyStore>,
}

impl Process {
    pub(super) fn start(
        (id, disk): (BrokerId, &SimDisk),
        controller: &Controller,
        bucket: &Arc<Bucket>,
        (clock, rng): (Clock, &Rng),
    ) -> Outcome<Process> {
        let store = Arc::new(FaultyStore::new(Arc::clone(bucket), disk.clone(), Rng::seeded(rng.next_u64())));
        let mut config = Config::default();
        (config.tiering.interval, config.tiering.followers_skip_uploaded) = (Duration::from_secs(1), rng.below(2) == 0);
        let remote = RemoteStore::simulated(&config, PLACE.cluster, clock.clone(), Arc::<FaultyStore>::clone(&store));
        let broker = Broker::start(id, disk, clock.clone(), controller, Some(remote))?;
        let tiering = Arc::new(broker.replicas.tiering(Rng::seeded(rng.next_u64())));
        tiering.freshness.confirm(clock.monotonic(), clock.monotonic());
        Ok(Process { broker, tiering, store })
    }

    pub(super) fn partition(&self) -> Option<&Arc<Partition>> {
        self.broker.partition()
    }

    /// Applies the newest metadata, as after a heartbeat.
    pub(super) fn follow(&mut self, controller: &Controller) -> Outcome<()> {
        let now = self.broker.clock.monotonic();
        self.tiering.freshness.confirm(now, now);
        self.broker.follow(controller)
    }

    /// Appends a batch if this broker takes itself for the leader. Only the manifest fences one that is replaced.
    pub(super) fn produce(&self, rng: &Rng) {
        let Some(partition) = self.broker.led() else { return };
        let (mut batch, records) = (BatchBuilder::new(Compression::None), 1 + rng.below(3) as usize);
        if rng.below(5) == 0 {
            let producer = ProducerId(rng.below(1 << 60) as i64);
            confirm_transaction(partition, producer, 0, self.broker.now());
            batch.producer(producer, ProducerEpoch(0), 0).transactional(true);
        }
        for number in 0..records {
            // The first record shares its bytes with the header of the batch.
            let mut value = vec![0; if number == 0 { 12 } else { 71 }];
            rng.fill(&mut value);
            batch.append(self.broker.now(), None, Some(&value), &[]);
        }
        let batch = batch.build();
        assert_eq!(batch.len(), records * BYTES_PER_OFFSET);
        self.broker.respond(&frames::produce(PARTITION, &batch, 1));
    }

    /// Ends the oldest open transaction if this broker takes itself for the leader.
    pub(super) fn end_transaction(&self) -> Option<Offset> {
        let partition = self.partition().filter(|partition| partition.is_led_here())?;
        let producers = partition.active_producers().ok()?;
        let (_, producer_id) = producers.iter().filter_map(|one| Some((one.transaction_start?, one.id))).min()?;
        let result = if aborts(producer_id) { TransactionResult::Abort } else { TransactionResult::Commit };
        self.broker.end_transaction(producer_id, result)
    }

    /// Does the periodic tasks of the log directory and of the store.
    pub(super) fn maintain(&self) -> Outcome<()> {
        self.tiering.store.trim_cache();
        self.broker.maintain()
    }

    /// Returns the state of the replica in words.
    pub(super) fn describe(&self) -> String {
        let Some(of) = self.partition() else { return "no replica".to_owned() };
        let (start, local, end) = (of.log_start_offset(), of.local_start(), of.reader().end().offset);
        let (epoch, stable, committed) = (of.leader_epoch(), of.last_stable().offset, of.high_watermark().offset);
        let tiered = of.tiered().map(|tiered| (tiered.records().manifest.end.0, tiered.work().problem.clone()));
        format!("epoch {epoch}, {start}..{end}, local {local}, LSO {stable}, HW {committed}, uploaded {tiered:?}")
    }
}
