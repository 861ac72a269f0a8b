//! One running broker with its replica of the partition.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use broker::simulated::{
    FollowerFetchResponse, MarkerAttempt, MarkerStep, Partition, QUICK_LEASE, RemoteStore, SimulatedBrokerOptions,
    SimulatedReplicas, frames,
};
use config::TopicConfig;
use host::{Clock, Disk, SimDisk};
use record::{BrokerId, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionResult, Uuid};
use storage::LogDir;
use wire::messages::fetch::FetchRequest;

use super::controller::{Controller, PARTITION};
use crate::topic_settings::MAX_LAG;

/// The log directory. No real disk has it, so downloaded chunks stay in memory.
const DIR: &str = "/simulated-logs";
const LOG: &str = "t-0";

pub(crate) type Outcome<T> = Result<T, Box<dyn Error>>;

/// A broker from its start to its death.
pub(crate) struct Broker {
    pub(crate) replicas: SimulatedReplicas,
    /// The settings of the topic as this broker knows them.
    pub(crate) settings: TopicConfig,
    pub(crate) clock: Clock,
    dir: Arc<LogDir>,
}

/// Returns the directory of the partition's log.
pub(crate) fn log_path() -> PathBuf {
    Path::new(DIR).join(LOG)
}

impl Broker {
    /// Starts a broker that `controller` has just registered, and opens its log. `store` is for a tiered topic.
    pub(crate) fn start(
        id: BrokerId,
        disk: &SimDisk,
        clock: Clock,
        controller: &Controller,
        store: Option<RemoteStore>,
    ) -> Outcome<Broker> {
        let disk = Disk::sim(disk.clone());
        disk.create_dir_all(Path::new(DIR))?;
        disk.sync_dir(Path::new("/"))?;
        let dir = Arc::new(LogDir::new(disk, DIR.into()));
        let settings = controller.settings.clone();
        let replicas = SimulatedReplicas::new(SimulatedBrokerOptions {
            id,
            dir: Arc::clone(&dir),
            stop: dir.session().last_use()?.stop,
            clock: clock.clone(),
            max_lag: MAX_LAG,
            topic_defaults: settings.clone(),
            store,
        });

        let mut broker = Broker { replicas, settings, clock, dir };
        broker.follow(controller)?;
        Ok(broker)
    }

    pub(crate) fn partition(&self) -> Option<&Arc<Partition>> {
        self.replicas.partition(PARTITION)
    }

    /// Applies the newest metadata.
    pub(crate) fn follow(&mut self, controller: &Controller) -> Outcome<()> {
        if self.replicas.image().end() == controller.image.end() {
            return Ok(());
        }
        self.settings = controller.settings.clone();
        self.replicas.set_topic_defaults(controller.settings.clone());
        // The registrations of this controller have no ids of processes.
        self.replicas.apply(&controller.image, Uuid::ZERO);
        if self.replicas.view().offline_replicas() > 0 {
            return Err("the log can't be opened".into());
        }
        Ok(())
    }

    /// Returns the partition if this broker takes itself for its leader. A replaced leader's lease never ends here.
    pub(crate) fn led(&self) -> Option<&Arc<Partition>> {
        let partition = self.partition().filter(|partition| partition.is_led_here())?;
        self.replicas.peers().lease().renew(self.clock.monotonic() + QUICK_LEASE);
        Some(partition)
    }

    /// Appends the marker that ends the transaction of a producer, if this broker takes itself for the leader.
    pub(crate) fn end_transaction(&self, producer_id: ProducerId, result: TransactionResult) -> Option<Offset> {
        let image = self.replicas.view().image();
        let reader = self.led()?.reader();
        let offset = reader.end().offset;

        let mut attempt = MarkerAttempt::new(image, PARTITION, producer_id, ProducerEpoch(0), result)?;
        let MarkerStep::Send(marker) = attempt.responded(&self.respond(&attempt.first_request())) else { return None };
        // Nobody waits for the acknowledgement.
        self.respond(&marker);
        (reader.end().offset > offset).then_some(offset)
    }

    /// Serves the fetch of a follower without waiting for records.
    pub(crate) fn serve(&self, request: FetchRequest<'_>) -> Option<FollowerFetchResponse> {
        let frame = self.respond(&frames::fetch(&FetchRequest { max_wait_ms: 0, ..request }));
        (!frame.is_empty()).then(|| FollowerFetchResponse::new(frame, self.replicas.view()))
    }

    /// Returns the response to the request in `frame`; no bytes if the request waits.
    pub(crate) fn respond(&self, frame: &[u8]) -> Vec<u8> {
        self.replicas.connect(frame).work().expect("the request is valid")
    }

    /// Does the periodic tasks of a log directory: retention, checkpoints, and the removal of files.
    pub(crate) fn maintain(&self) -> Outcome<()> {
        self.replicas.trash().remove_due(self.clock.monotonic());
        let Some(partition) = self.partition() else { return Ok(()) };
        partition.expire_producers(self.now());
        partition.note_high_watermark();
        partition.update_inventory();
        partition.flush_rolled();
        self.advance_start(partition, partition.mark_expired(Some(self.now()), 0)?)
    }

    /// Does the work of DeleteRecords.
    pub(crate) fn delete_records(&self, partition: &Partition, before: Offset) -> Outcome<()> {
        partition.mark_deleted(before)?;
        self.advance_start(partition, before)
    }

    fn advance_start(&self, partition: &Partition, start: Offset) -> Outcome<()> {
        self.dir.checkpoints().write_checkpoints()?;
        let files = partition.advance_start(start, &partition.retention())?;
        files.into_iter().for_each(|path| self.replicas.trash().add(path, self.clock.monotonic()));
        Ok(())
    }

    pub(crate) fn now(&self) -> Timestamp {
        Timestamp(self.clock.now_ms())
    }
}
