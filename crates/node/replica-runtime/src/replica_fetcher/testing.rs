//! Replicas of partitions on simulated disks, for tests: node 1 leads or follows node 2.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::{ReplicationConfig, TopicConfig};
use host::{Clock, Disk, Pool, SimClock, SimDisk};
use metrics::Metrics;
use net::outgoing::{Backoff, ClientSecurity, ConnectOptions, LinkOptions};
use record::{BatchBuilder, BrokerId, Compression, Offset, PartitionIndex, Timestamp, Uuid};
use storage::{AppendOutcomes, LastShutdown, Log, LogDir, ReadOptions};

use super::ReplicaFetchers;
use super::appender::FollowerAppender;
use super::fetcher_task::FetcherContext;
use crate::log_dirs::Trash;
use crate::partition::testing::{THIS, assignment, follow, lead_alone, without_role};
use crate::partition::{FlushQueue, IsrChangeQueue, OutOfServiceLog, Partition, TopicSettings};

/// The time of all appends in tests.
pub const NOW: Timestamp = Timestamp(1_000_000);
/// The broker that leads while this node follows.
pub const OTHER: i32 = THIS + 1;

const TOPIC: Uuid = Uuid([7; 16]);

/// A replica of a partition, with the pool that flushes it. The pool runs its work at once.
pub struct TestReplica {
    /// The partition with the log of this replica.
    pub partition: Arc<Partition>,
    _pool: Arc<Pool>,
}

impl std::ops::Deref for TestReplica {
    type Target = Arc<Partition>;

    fn deref(&self) -> &Arc<Partition> {
        &self.partition
    }
}

impl TestReplica {
    /// Creates an empty replica of partition 0 on `sim`, whose flushes run on `pool`.
    pub fn new(sim: &SimDisk, topic: TopicConfig, pool: Pool) -> TestReplica {
        TestReplica::of(PartitionIndex(0), sim, topic, pool)
    }

    /// Creates an empty replica of the partition `index`.
    pub fn of(index: PartitionIndex, sim: &SimDisk, topic: TopicConfig, pool: Pool) -> TestReplica {
        Disk::sim(sim.clone()).create_dir_all(Path::new("/data")).expect("the disk is simulated");
        let name = format!("t-{}", index.0);
        let log = Log::create(&log_dir(sim), &name, TOPIC, topic.log_config()).expect("the disk is empty");
        TestReplica::with(log, index, topic, pool)
    }

    /// Opens the replica of partition 0 on `sim` again, after a stop of which nothing is known.
    pub fn reopened(sim: &SimDisk) -> TestReplica {
        let topic = TopicConfig::default();
        let log = Log::open(&log_dir(sim), "t-0", topic.log_config(), LastShutdown::Unknown).expect("the disk works");
        TestReplica::with(log, PartitionIndex(0), topic, Pool::inline())
    }

    /// Stops this replica of partition 0 on `sim`, cleanly or by the death of its process, and opens it again as a
    /// follower in `epoch`.
    pub fn restarted(self, sim: &SimDisk, stop: LastShutdown, epoch: i32) -> TestReplica {
        if stop == LastShutdown::Clean {
            self.note_high_watermark();
            let OutOfServiceLog::Log(log) = self.retire() else { panic!("the replica is in service") };
            log.close().expect("the disk works");
            self.dir().checkpoints().write_checkpoints().expect("the disk works");
        }
        let topic = TopicConfig::default();
        let log = Log::open(&log_dir(sim), "t-0", topic.log_config(), stop).expect("the disk works");
        let pool = Arc::new(Pool::inline());
        let flush_queue = FlushQueue::new(&pool, Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
        let replica = TestReplica { partition: without_role(topic, log, flush_queue), _pool: pool };
        replica.follow(epoch);
        replica
    }

    fn with(log: Log, index: PartitionIndex, topic: TopicConfig, pool: Pool) -> TestReplica {
        let pool = Arc::new(pool);
        let flush_queue = FlushQueue::new(&pool, Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
        let (settings, alterations) = (TopicSettings::new(topic), IsrChangeQueue::default());
        let partition = Arc::new(Partition::new(index, TOPIC, settings, log, flush_queue, alterations, Arc::default()));
        lead_alone(&partition, 0);
        TestReplica { partition, _pool: pool }
    }

    /// Creates an empty replica that follows the other broker in `epoch`.
    pub fn following(epoch: i32) -> TestReplica {
        let replica = TestReplica::new(&SimDisk::new(), TopicConfig::default(), Pool::inline());
        replica.follow(epoch);
        replica
    }

    /// Creates a leader whose log has a batch with two records for each of `epochs`.
    pub fn leading(epochs: &[i32]) -> TestReplica {
        let replica = TestReplica::new(&SimDisk::new(), TopicConfig::default(), Pool::inline());
        replica.append_in(epochs);
        replica
    }

    /// Appends a batch with two records in each of `epochs`, in which this node leads.
    pub fn append_in(&self, epochs: &[i32]) {
        for epoch in epochs {
            self.lead(*epoch);
            self.append(2);
        }
    }

    /// Makes this node the leader in `epoch`.
    pub fn lead(&self, epoch: i32) {
        follow(self, &assignment(&[THIS, OTHER], &[THIS, OTHER], Some(THIS), epoch));
    }

    /// Makes this node a follower of the other broker in `epoch`.
    pub fn follow(&self, epoch: i32) {
        follow(self, &assignment(&[THIS, OTHER], &[THIS, OTHER], Some(OTHER), epoch));
    }

    /// Appends a batch as the leader.
    pub fn append(&self, records: usize) {
        let mut builder = BatchBuilder::new(Compression::None);
        (0..records).for_each(|_| _ = builder.append(NOW, None, Some(b"value"), &[]));
        let bytes = builder.build();
        let batch = record::validate(&bytes, &self.rules(NOW)).expect("the batch is valid");
        self.partition.append(&[batch], NOW, &mut AppendOutcomes::new()).expect("this node leads");
    }

    /// Returns the bytes of the log from the batch with `from` on.
    pub fn records(&self, from: Offset) -> Vec<u8> {
        let read = self.reader().read(from, ReadOptions::up_to(self.reader().end())).expect("the offset is in the log");
        let mut bytes = Vec::new();
        read.into_iter().for_each(|slice| slice.read_into(&mut bytes).expect("the log has the bytes"));
        bytes
    }

    /// Returns the end of the log.
    pub fn end(&self) -> Offset {
        self.reader().end().offset
    }
}

fn log_dir(sim: &SimDisk) -> Arc<LogDir> {
    Arc::new(LogDir::new(Disk::sim(sim.clone()), PathBuf::from("/data")))
}

/// Returns the part that applies responses to logs, with a clock that stands still.
pub fn appender(settings: ReplicationConfig, clock: &SimClock) -> FollowerAppender {
    let disk = Disk::sim(SimDisk::new());
    FollowerAppender {
        this: BrokerId(THIS),
        settings,
        trash: Trash::new(disk, Arc::new(Pool::inline())),
        throttles: Arc::default(),
        metrics: Metrics::new(Clock::sim(clock.clone())),
    }
}

/// Returns replica fetchers that copy from nobody, because the metadata has no addresses.
pub fn replica_fetchers(trash: Trash) -> ReplicaFetchers {
    let connect = ConnectOptions {
        client_id: "test".to_owned(),
        software: "ottla",
        connect_timeout: Duration::from_secs(1),
        request_timeout: Duration::from_secs(1),
        max_response_bytes: 1 << 20,
        protection: ClientSecurity::default(),
    };
    let backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(1) };
    let context = FetcherContext {
        appender: FollowerAppender { trash, ..appender(ReplicationConfig::default(), &SimClock::at(0)) },
        published: Arc::default(),
        listener: "PLAINTEXT".to_owned(),
        link: LinkOptions { connect, greeting: None, backoff, requests_max: 1 },
    };
    ReplicaFetchers::new(context)
}
