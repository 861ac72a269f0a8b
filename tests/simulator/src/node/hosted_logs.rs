//! The logs of one broker, and what the checks know about them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{PartitionKey, SimulatedBrokerOptions, SimulatedReplicas, confirm_transaction, frames};
use host::{Clock, Disk, SimClock};
use metadata::Image;
use record::{
    BatchBuilder, BrokerId, Compression, DecompressionLimits, Offset, PartitionIndex, ProducerEpoch, Timestamp, Uuid,
};
use storage::{LogDir, ReadOptions};

use super::process_exit::ProcessExit;
use super::scrubber_thread::ScrubberThread;
use crate::invariants::metadata_history::MetadataHistory;
use crate::invariants::watched_replica::WatchedReplica;
use crate::network::packet::{NewRecord, RecordContent, TransactionalWrite};
use crate::protocol_rules::{self, ProtocolRule};
use crate::topic_settings::{MAX_LAG, topic_defaults};

/// The open logs of a broker.
pub(crate) struct HostedLogs {
    pub(crate) id: BrokerId,
    dir: Arc<LogDir>,
    pub(crate) replicas: SimulatedReplicas,
    /// `None` until the logs are open.
    pub(crate) scrubber: Option<ScrubberThread>,
    clock: SimClock,
    now: Duration,
    /// The open partitions.
    open: BTreeSet<PartitionKey>,
    /// The open partitions with several replicas, and what the simulation has seen of them.
    pub(crate) watched: BTreeMap<PartitionKey, WatchedReplica>,
}

impl HostedLogs {
    pub(crate) fn open(id: BrokerId, disk: &Disk, dir: &str, now: Duration) -> Result<HostedLogs, ProcessExit> {
        disk.create_dir_all(Path::new(dir))?;
        disk.sync_dir(Path::new("/"))?;
        let dir = Arc::new(LogDir::new(disk.clone(), PathBuf::from(dir)));
        let clock = SimClock::at(NOW.0);
        clock.advance(now);
        let replicas = SimulatedReplicas::new(SimulatedBrokerOptions {
            id,
            dir: Arc::clone(&dir),
            stop: dir.session().last_use()?.stop,
            clock: Clock::sim(clock.clone()),
            max_lag: MAX_LAG,
            topic_defaults: topic_defaults(),
            store: None,
        });
        Ok(HostedLogs {
            id,
            dir,
            replicas,
            scrubber: None,
            clock,
            now,
            open: BTreeSet::new(),
            watched: BTreeMap::new(),
        })
    }

    /// Moves the clock of the replicas to `now`.
    pub(crate) fn set_time(&mut self, now: Duration) {
        self.clock.advance(now.saturating_sub(self.now));
        self.now = self.now.max(now);
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    /// Returns the epoch of the last process if it closed all logs, otherwise -1.
    pub(crate) fn previous_epoch(&self) -> i64 {
        self.dir.session().last_broker_epoch()
    }

    /// Returns an error if the log directory has failed. A node with a single one ends then.
    pub(crate) fn check(&self) -> Result<(), ProcessExit> {
        if self.dir.failed() { Err(ProcessExit::Crashed("the log directory has failed".to_owned())) } else { Ok(()) }
    }

    /// Lets the broker apply `image` in the process `incarnation`, and checks that it keeps all logs that it needs.
    pub(crate) fn follow(
        &mut self,
        image: &Arc<Image>,
        incarnation: Uuid,
        history: &MetadataHistory,
    ) -> Result<(), ProcessExit> {
        let was_open = self.replicas.is_open();
        let before = if was_open { self.open.clone() } else { self.logs_on_disk()? };
        self.replicas.apply(image, incarnation);
        self.check()?;
        self.watch();
        if self.replicas.is_open() && !was_open {
            self.scrubber = Some(ScrubberThread::new(&self.replicas, SCRUB_INTERVAL));
        }

        let after = if was_open { self.open.clone() } else { self.logs_on_disk()? };
        for (topic, index) in before.difference(&after) {
            history.check_unwanted(self.id, *topic, *index)?;
        }
        Ok(())
    }

    /// Moves the logs of the partitions that this broker leads to another log directory.
    pub(crate) fn move_logs(&mut self) {
        self.replicas.move_logs();
        self.watch();
    }

    /// Makes the watched partitions those that are open and have several replicas.
    fn watch(&mut self) {
        let image = self.replicas.image();
        let mut partitions = self.replicas.partitions();
        self.open = partitions.keys().copied().collect();
        let of = |key: &PartitionKey| image.topic_by_id(key.0)?.partition(key.1);
        partitions.retain(|key, _| of(key).is_some_and(|partition| partition.replicas.len() > 1));
        // A partition that was opened again is compared with the committed records from its start.
        self.watched
            .retain(|key, watched| partitions.get(key).is_some_and(|open| Arc::ptr_eq(open, &watched.partition)));
        for (key, partition) in partitions {
            let topic = Arc::clone(&image.topic_by_id(key.0).expect("open partitions have topics").name);
            let new = || WatchedReplica { topic, partition, compared: Offset(0), led_in: None };
            self.watched.entry(key).or_insert_with(new);
        }
    }

    /// Returns the partitions whose logs lie on the disk under their own names.
    fn logs_on_disk(&self) -> Result<BTreeSet<PartitionKey>, ProcessExit> {
        let mut logs = BTreeSet::new();
        for name in self.dir.root().logs()? {
            let index = name.rsplit_once('-').and_then(|(_, index)| index.parse().ok());
            let index = PartitionIndex(index.expect("logs have the number of a partition"));
            logs.extend(self.dir.topic_id(&name)?.map(|id| (id, index)));
        }
        Ok(logs)
    }

    /// Returns the frame of the request for a record. Confirms its transaction, because there is no coordinator.
    pub(crate) fn produce_request(&self, record: &NewRecord) -> Vec<u8> {
        let (mut batch, now) = (BatchBuilder::new(Compression::None), self.timestamp());
        match record.content {
            RecordContent::Plain(value) => batch.append(now, None, Some(&value.to_be_bytes()), &[]),
            RecordContent::Keyed { key, value, transaction } => {
                if let Some(TransactionalWrite { producer, sequence }) = transaction {
                    if let Some(partition) = self.replicas.partition(record.partition) {
                        confirm_transaction(partition, producer, sequence, now);
                    }
                    batch.producer(producer, ProducerEpoch(0), sequence).transactional(true);
                }
                batch.append(now, Some(&[key]), value.map(u64::to_be_bytes).as_ref().map(|value| &value[..]), &[])
            }
        };
        let waits = record.waits_for_all && !protocol_rules::is_broken(ProtocolRule::AcknowledgementsWaitForReplicas);
        frames::produce(record.partition, &batch.build(), if waits { -1 } else { 1 })
    }

    fn timestamp(&self) -> Timestamp {
        Timestamp(NOW.0 + self.now.as_millis() as i64)
    }

    /// Returns the value of a record; `None` if the log doesn't have it.
    pub(crate) fn value(&self, key: PartitionKey, offset: Offset) -> Option<u64> {
        let reader = self.replicas.partition(key)?.reader();
        let mut bytes = Vec::new();
        reader.read(offset, ReadOptions::up_to(reader.end())).ok()??.read_into(&mut bytes).ok()?;
        let mut scratch = Vec::new();
        let batch = record::batches(&bytes).flatten().next()?;
        let record = batch
            .records(&DecompressionLimits::default(), &mut scratch)
            .ok()?
            .flatten()
            .find(|record| record.offset == offset)?;
        Some(u64::from_be_bytes(record.value?.try_into().ok()?))
    }

    /// Returns the number of open logs.
    pub(crate) fn len(&self) -> usize {
        self.open.len()
    }

    /// Stores the checkpoints of the log directory, as the broker does every few seconds.
    pub(crate) fn write_checkpoints(&mut self) -> Result<(), ProcessExit> {
        if !self.replicas.is_open() {
            return Ok(());
        }
        self.replicas.prepare_checkpoints();
        self.watch();
        Ok(self.dir.checkpoints().write_checkpoints()?)
    }

    /// Closes all logs. Returns whether the next process will find a clean shutdown. A process that has not opened its
    /// logs yet doesn't know whether they are whole.
    pub(crate) fn close(self) -> bool {
        let was_open = self.replicas.is_open();
        if was_open {
            self.replicas.close();
        }
        was_open && !self.dir.failed()
    }
}

/// The time in which the scrubber checks all segments. No simulation lasts long enough to rely on that.
const SCRUB_INTERVAL: Duration = Duration::from_hours(14 * 24);
/// The time on the clocks of all replicas when the simulation begins.
const NOW: Timestamp = Timestamp(1_000_000);
