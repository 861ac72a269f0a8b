//! The logs of one broker: opened, created and set aside as the cluster metadata demand.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{
    PartitionKey, SimulatedReplicas, SimulatedTopicCopies, UnacknowledgedMarker, confirm_transaction, frames,
};
use host::{Clock, Disk, SimClock};
use metadata::{Image, Topic};
use record::{
    BatchBuilder, BrokerId, Compression, DecompressionLimits, Offset, PartitionIndex, ProducerEpoch, ProducerId,
    Timestamp, TransactionMarker, TransactionResult, Uuid,
};
use storage::{LastShutdown, LeftoverPartitionDirKind, Log, LogDir, ReadOptions, TransactionEnd};

use super::process_exit::ProcessExit;
use crate::invariants::metadata_history::MetadataHistory;
use crate::invariants::watched_replica::WatchedReplica;
use crate::network::packet::{KeyedRecord, NewRecord, RecordContent};
use crate::protocol_rules::{self, ProtocolRule};
use crate::topic_settings::{MAX_LAG, topic_config};

/// The open logs of a broker.
pub(crate) struct HostedLogs {
    pub(crate) id: BrokerId,
    dir: Arc<LogDir>,
    stop: LastShutdown,
    pub(crate) replicas: SimulatedReplicas,
    pub(crate) copies: SimulatedTopicCopies,
    clock: SimClock,
    now: Duration,
    /// The logs on the disk that are not open yet; `None` until the logs were compared with the cluster metadata.
    closed: Option<BTreeSet<PartitionKey>>,
    /// The number of open logs.
    len: usize,
    /// The open partitions with several replicas, and what the simulation has seen of them.
    pub(crate) watched: BTreeMap<PartitionKey, WatchedReplica>,
}

impl HostedLogs {
    pub(crate) fn open(id: BrokerId, disk: &Disk, dir: &str, now: Duration) -> Result<HostedLogs, ProcessExit> {
        disk.create_dir_all(Path::new(dir))?;
        disk.sync_dir(Path::new("/"))?;
        let dir = Arc::new(LogDir::new(disk.clone(), PathBuf::from(dir)));
        let stop = dir.session().last_use()?.stop;
        let clock = SimClock::at(NOW.0);
        clock.advance(now);
        let replicas = SimulatedReplicas::new(id, (Arc::clone(&dir), stop), Clock::sim(clock.clone()), MAX_LAG);
        let copies = SimulatedTopicCopies::new(id, Arc::clone(&dir), Clock::sim(clock.clone()));
        Ok(HostedLogs { id, dir, stop, replicas, copies, clock, now, closed: None, len: 0, watched: BTreeMap::new() })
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

    /// Makes the open logs those that `image` gives this node.
    pub(crate) fn follow(&mut self, image: &Arc<Image>, history: &MetadataHistory) -> Result<(), ProcessExit> {
        // The logs on the disk are compared with the metadata once, at the first image that is in force.
        let is_first = self.closed.is_none();
        let mut closed = match self.closed.take() {
            Some(closed) => closed,
            None => self.set_strays_aside(image, history)?,
        };
        self.copies.follow(image)?;
        let (dir, stop) = (&self.dir, self.stop);
        let open = |key: PartitionKey, topic: &str, config| -> Result<Log, ProcessExit> {
            let name = log_name(topic, key.1);
            // The log of a fork or an undeleted topic has just got its name.
            Ok(match closed.remove(&key) || dir.topic_id(&name)? == Some(key.0) {
                true => Log::open(dir, &name, config, stop)?,
                false => Log::create(dir, &name, key.0, config)?,
            })
        };
        let deleted = self.replicas.follow(image, topic_config, open)?;
        if is_first {
            self.dir.recovery_is_complete()?;
        }
        self.closed = Some(closed);
        for ((topic, index), log) in deleted {
            history.check_unwanted(self.id, topic, index)?;
            self.copies.delete(image, topic, log)?;
        }
        self.watch(image);
        Ok(())
    }

    /// Moves the logs of the partitions that this broker leads to another log directory.
    pub(crate) fn move_logs(&mut self) {
        self.replicas.move_logs(topic_config);
        self.watch(&self.replicas.image().clone());
    }

    /// Makes the watched partitions those that are open and have several replicas.
    fn watch(&mut self, image: &Image) {
        let mut partitions = self.replicas.partitions();
        self.len = partitions.len();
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

    /// Returns the logs on the disk that belong to partitions of this node, and sets the others aside.
    fn set_strays_aside(
        &mut self,
        image: &Image,
        history: &MetadataHistory,
    ) -> Result<BTreeSet<PartitionKey>, ProcessExit> {
        self.dir.begin_session()?;
        self.copies.resume(image, self.stop)?;
        let mut closed = BTreeSet::new();
        for name in self.dir.root().all_logs()? {
            let id = self.dir.topic_id(&name)?.unwrap_or_default();
            let index = name.rsplit_once('-').and_then(|(_, index)| index.parse().ok());
            let index = PartitionIndex(index.expect("logs have the number of a partition"));
            let is_wanted = |topic: &Arc<Topic>| {
                let partition = topic.partition(index);
                log_name(&topic.name, index) == name
                    && partition.is_some_and(|partition| partition.replicas.contains(&self.id))
            };
            if image.topic_by_id(id).is_some_and(is_wanted) {
                closed.insert((id, index));
            } else if id != Uuid::ZERO {
                history.check_unwanted(self.id, id, index)?;
                self.dir.set_all_aside(&[&name], LeftoverPartitionDirKind::Stray)?;
            }
        }
        Ok(closed)
    }

    /// Returns the frame of the request for a record. Confirms its transaction, because there is no coordinator.
    pub(crate) fn produce_request(&self, record: &NewRecord) -> Vec<u8> {
        let (mut batch, now) = (BatchBuilder::new(Compression::None), self.timestamp());
        match record.content {
            RecordContent::Plain(value) => batch.append(now, None, Some(&value.to_be_bytes()), &[]),
            RecordContent::Keyed(KeyedRecord::Value { key, value, transaction }) => {
                if let Some(producer) = transaction {
                    let partition = self.replicas.partition(record.partition);
                    partition.into_iter().for_each(|partition| confirm_transaction(partition, producer, now));
                    batch.producer(producer, ProducerEpoch(0), 0).transactional(true);
                }
                batch.append(now, Some(&[key]), value.map(u64::to_be_bytes).as_ref().map(|value| &value[..]), &[])
            }
            RecordContent::Keyed(KeyedRecord::Marker(..)) => unreachable!("markers have a request of their own"),
        };
        let waits = record.waits_for_all && !protocol_rules::is_broken(ProtocolRule::AcknowledgementsWaitForReplicas);
        frames::produce(record.partition, &batch.build(), if waits { -1 } else { 1 })
    }

    /// Appends the marker that ends a transaction. Returns `None` if the broker refuses it.
    pub(crate) fn append_marker(
        &self,
        key: PartitionKey,
        producer_id: ProducerId,
        result: TransactionResult,
    ) -> Option<UnacknowledgedMarker> {
        let end = TransactionEnd {
            producer_id,
            producer_epoch: ProducerEpoch(0),
            marker: TransactionMarker { result, coordinator_epoch: 0 },
            has_own_epoch: false,
            base_timestamp: Timestamp::NONE,
            seen_end: None,
        };
        UnacknowledgedMarker::append(self.replicas.partition(key)?, &end, self.timestamp())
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
        self.len
    }

    /// Stores the checkpoints of the log directory, as the broker does every few seconds.
    pub(crate) fn write_checkpoints(&self) -> Result<(), ProcessExit> {
        self.replicas.prepare_checkpoints();
        Ok(self.dir.checkpoints().write_checkpoints()?)
    }

    /// Closes all logs and marks the stop as a clean one. `epoch` is that of the broker's registration. A process that
    /// has not opened its logs yet doesn't know whether they are whole.
    pub(crate) fn close(self, epoch: Option<i64>) -> Result<(), ProcessExit> {
        if self.closed.is_none() {
            return Err(ProcessExit::Stopped);
        }
        self.dir.session().set_broker_epoch(epoch.unwrap_or(-1));
        let closed = self.dir.close_logs(self.replicas.close(), 1);
        closed.into_iter().collect::<Result<Vec<()>, _>>()?;
        // The mark comes last: it promises that every log was closed without an error.
        Ok(self.dir.mark_clean_shutdown()?)
    }
}

/// The time on the clocks of all replicas when the simulation begins.
const NOW: Timestamp = Timestamp(1_000_000);

fn log_name(topic: &str, index: PartitionIndex) -> String {
    format!("{topic}-{index}")
}
