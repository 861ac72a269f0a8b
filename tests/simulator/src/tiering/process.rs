//! One running broker with its replica of the tiered partition.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{
    FollowerFetchResponse, Partition, QUICK_LEASE, RemoteStore, SimulatedReplicas, Tiering, UnacknowledgedMarker,
    confirm_transaction, frames,
};
use config::{Config, TopicConfig};
use host::{Clock, Disk, Rng, SimDisk};
use record::{
    BatchBuilder, BrokerId, Compression, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker,
    TransactionResult,
};
use storage::{LastShutdown, Log, LogDir, TransactionEnd};
use wire::messages::fetch::FetchRequest;

use super::bucket::Bucket;
use super::controller::{Controller, PARTITION, PLACE};
use super::faulty_store::FaultyStore;
use super::promises::{BYTES_PER_OFFSET, aborts};
use crate::topic_settings::MAX_LAG;

/// The log directory. No real disk has it, so downloaded chunks stay in memory.
const DIR: &str = "/simulated-logs";
const LOG: &str = "t-0";

type Outcome<T> = Result<T, Box<dyn Error>>;

/// A broker from its start to its death.
pub(super) struct Process {
    pub(super) replicas: SimulatedReplicas,
    pub(super) tiering: Arc<Tiering>,
    pub(super) store: Arc<FaultyStore>,
    /// The settings of the topic as this broker knows them.
    pub(super) settings: TopicConfig,
    dir: Arc<LogDir>,
    stop: LastShutdown,
    clock: Clock,
}

impl Process {
    pub(super) fn start(
        (id, disk): (BrokerId, &SimDisk),
        controller: &Controller,
        bucket: &Arc<Bucket>,
        (clock, rng): (Clock, &Rng),
    ) -> Outcome<Process> {
        let store = Arc::new(FaultyStore::new(Arc::clone(bucket), disk.clone(), Rng::seeded(rng.next_u64())));
        let disk = Disk::sim(disk.clone());
        disk.create_dir_all(Path::new(DIR))?;
        disk.sync_dir(Path::new("/"))?;
        let dir = Arc::new(LogDir::new(disk, DIR.into()));
        let (stop, mut config) = (dir.last_use()?.stop, Config::default());
        (config.tiering.interval, config.tiering.followers_skip_uploaded) = (Duration::from_secs(1), rng.below(2) == 0);
        let remote = RemoteStore::simulated(&config, PLACE.cluster, clock.clone(), Arc::<FaultyStore>::clone(&store));
        let mut replicas = SimulatedReplicas::new(id, (Arc::clone(&dir), stop), clock.clone(), MAX_LAG);
        let tiering = Arc::new(replicas.use_store(remote, Rng::seeded(rng.next_u64())));
        dir.begin_session()?;
        let mut process = Process { replicas, tiering, store, settings: controller.settings.clone(), dir, stop, clock };
        process.follow(controller)?;
        process.dir.recovery_is_complete()?;
        Ok(process)
    }

    pub(super) fn partition(&self) -> Option<&Arc<Partition>> {
        self.replicas.partition(PARTITION)
    }

    /// Applies the newest metadata, as after a heartbeat.
    pub(super) fn follow(&mut self, controller: &Controller) -> Outcome<()> {
        self.tiering.freshness.confirm(self.clock.monotonic(), self.clock.monotonic());
        if self.replicas.image().end() == controller.image.end() {
            return Ok(());
        }
        self.settings = controller.settings.clone();
        let open = |(id, _), _: &str, config| -> Outcome<Log> {
            Ok(match self.dir.has(LOG)? {
                true => Log::open(&self.dir, LOG, config, self.stop)?,
                false => Log::create(&self.dir, LOG, id, config)?,
            })
        };
        self.replicas.follow(&controller.image, |_| controller.settings.clone(), open).map(drop)
    }

    /// Appends a batch if this broker takes itself for the leader. A replaced leader's lease never ends here, so that
    /// only the manifest fences it.
    pub(super) fn produce(&self, rng: &Rng) {
        let Some(partition) = self.partition().filter(|partition| partition.is_led_here()) else { return };
        self.replicas.peers().lease().renew(self.clock.monotonic() + QUICK_LEASE);
        let (mut batch, records) = (BatchBuilder::new(Compression::None), 1 + rng.below(3) as usize);
        if rng.below(5) == 0 {
            let producer = ProducerId(rng.below(1 << 60) as i64);
            confirm_transaction(partition, producer, self.now());
            batch.producer(producer, ProducerEpoch(0), 0).transactional(true);
        }
        for number in 0..records {
            // The first record shares its bytes with the header of the batch.
            let mut value = vec![0; if number == 0 { 12 } else { 71 }];
            rng.fill(&mut value);
            batch.append(self.now(), None, Some(&value), &[]);
        }
        let batch = batch.build();
        assert_eq!(batch.len(), records * BYTES_PER_OFFSET);
        self.respond(&frames::produce(PARTITION, &batch, 1));
    }

    /// Ends the oldest open transaction if this broker takes itself for the leader.
    pub(super) fn end_transaction(&self) -> Option<UnacknowledgedMarker> {
        let partition = self.partition().filter(|partition| partition.is_led_here())?;
        let producers = partition.active_producers().ok()?;
        let (_, producer_id) = producers.iter().filter_map(|one| Some((one.transaction_start?, one.id))).min()?;
        let result = if aborts(producer_id) { TransactionResult::Abort } else { TransactionResult::Commit };
        let end = TransactionEnd {
            producer_id,
            producer_epoch: ProducerEpoch(0),
            marker: TransactionMarker { result, coordinator_epoch: 0 },
            has_own_epoch: false,
            base_timestamp: Timestamp::NONE,
        };
        UnacknowledgedMarker::append(partition, &end, self.now())
    }

    /// Serves the fetch of a follower without waiting for records.
    pub(super) fn serve(&self, request: FetchRequest<'_>) -> Option<FollowerFetchResponse> {
        let frame = self.respond(&frames::fetch(&FetchRequest { max_wait_ms: 0, ..request }));
        (!frame.is_empty()).then(|| FollowerFetchResponse::new(frame, self.replicas.view()))
    }

    fn respond(&self, frame: &[u8]) -> Vec<u8> {
        self.replicas.connect(frame).work().expect("the request is valid")
    }

    /// Does the periodic tasks of a log directory: retention, checkpoints, and the removal of files.
    pub(super) fn maintain(&self) -> Outcome<()> {
        self.tiering.trash.remove_due(self.clock.monotonic());
        self.tiering.store.trim_cache();
        let Some(partition) = self.partition() else { return Ok(()) };
        partition.expire_producers(self.now());
        partition.note_high_watermark();
        partition.update_inventory();
        partition.flush_rolled();
        self.advance_start(partition, partition.mark_expired(Some(self.now()), 0)?)
    }

    /// Does the work of DeleteRecords.
    pub(super) fn delete_records(&self, partition: &Partition, before: Offset) -> Outcome<()> {
        partition.mark_deleted(before)?;
        self.advance_start(partition, before)
    }

    fn advance_start(&self, partition: &Partition, start: Offset) -> Outcome<()> {
        self.dir.write_checkpoints()?;
        let files = partition.advance_start(start, &partition.retention())?;
        files.into_iter().for_each(|path| self.tiering.trash.add(path, self.clock.monotonic()));
        Ok(())
    }

    /// Returns the state of the replica in words.
    pub(super) fn describe(&self) -> String {
        let Some(of) = self.partition() else { return "no replica".to_owned() };
        let (start, local, end) = (of.log_start_offset(), of.local_start(), of.reader().end().offset);
        let (epoch, stable, committed) = (of.leader_epoch(), of.last_stable().offset, of.high_watermark().offset);
        let tiered = of.tiered().map(|tiered| (tiered.records().manifest.end.0, tiered.work().problem.clone()));
        format!("epoch {epoch}, {start}..{end}, local {local}, LSO {stable}, HW {committed}, uploaded {tiered:?}")
    }

    fn now(&self) -> Timestamp {
        Timestamp(self.clock.now_ms())
    }
}
