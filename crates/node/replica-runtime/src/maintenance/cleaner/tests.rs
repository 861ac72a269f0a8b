use std::path::{Path, PathBuf};

use config::TopicConfig;
use host::{Disk, Pool, SimDisk};
use metadata::Image;
use record::{
    BatchBuilder, Compression, Offset, ProducerEpoch, ProducerId, TransactionMarker, TransactionResult, Uuid,
};
use storage::{AppendOutcomes, Log, LogDir, TransactionEnd};

use super::*;
use crate::partition::FlushQueue;
use crate::partition::testing::{THIS, led_alone};
use crate::view::{HostedPartition, HostedTopic};

const TOPIC: Uuid = Uuid([7; 16]);

/// Returns an empty compacted partition whose segments have `segment_bytes`. No thread flushes it.
fn compacted(segment_bytes: u32, clock: &Clock) -> Arc<Partition> {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let mut topic = TopicConfig { segment_bytes, ..TopicConfig::default() };
    topic.cleanup.compacts = true;
    let log = Log::create(&dir, "t-0", TOPIC, topic.log_config()).unwrap();
    let without_threads =
        FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(clock.clone()), Partition::FLUSH_STEPS);
    led_alone(0, topic, log, without_threads)
}

/// Appends a value for `key`, in a transaction of `producer` if there is one.
fn append(partition: &Arc<Partition>, key: &[u8], producer: Option<ProducerId>, now: Timestamp) {
    let mut builder = BatchBuilder::new(Compression::None);
    if let Some(producer) = producer {
        let guard = partition.begin_verification(producer, ProducerEpoch(0), 0, now).unwrap().unwrap();
        partition.complete_verification(producer, guard);
        builder.producer(producer, ProducerEpoch(0), 0).transactional(true);
    }
    builder.append(now, Some(key), Some(b"value"), &[]);

    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(now)).unwrap();
    partition.append(&[batch], now, &mut AppendOutcomes::new()).unwrap();
}

/// Lets a cleaner search for work once. Returns the offset up to which `partition` is compacted then.
fn clean(partition: &Arc<Partition>, clock: Clock) -> Option<Offset> {
    let settings = CleanerConfig::default();
    let partitions = vec![HostedPartition::Open(Arc::clone(partition))];
    let view =
        View::default().next(Arc::new(Image::default()), vec![HostedTopic { name: "t".into(), id: TOPIC, partitions }]);
    let cleaner = Cleaner {
        settings: settings.clone(),
        broker: BrokerId(THIS),
        published: Arc::new(ArcSwap::from_pointee(view)),
        metrics: Metrics::new(clock.clone()),
        clock,
        rng: Rng::seeded(1),
        freshness: Arc::default(),
        throttle: Throttle::default(),
        stop: StopSignal::default(),
        wake: Arc::default(),
        threads: Mutex::default(),
    };
    assert!(cleaner.clean_dirtiest(&settings, &mut Vec::new()));
    partition.dir().checkpoints().compacted_to("t-0").unwrap()
}

#[test]
fn the_first_search_compacts_sealed_segments_that_were_not_durable() {
    let clock = Clock::real();
    let partition = compacted(100, &clock);
    for _ in 0..3 {
        append(&partition, b"key", None, Timestamp(clock.now_ms()));
    }
    assert_eq!(clean(&partition, clock), Some(Offset(2)));
}

/// Without its marker the transaction is aborted after a power failure, and the key would have no value at all.
#[test]
fn a_transaction_replaces_older_values_only_when_its_marker_is_durable() {
    let clock = Clock::real();
    let now = Timestamp(clock.now_ms());
    let partition = compacted(160, &clock);
    append(&partition, b"key", None, now);
    append(&partition, b"key", Some(ProducerId(1)), now);
    append(&partition, b"new", None, now);
    partition.flush();

    let commit = TransactionEnd {
        producer_id: ProducerId(1),
        producer_epoch: ProducerEpoch(0),
        marker: TransactionMarker { result: TransactionResult::Commit, coordinator_epoch: 0 },
        has_own_epoch: false,
        base_timestamp: Timestamp::NONE,
        seen_end: None,
    };
    partition.end_transaction(&commit, now).unwrap();
    assert_eq!(partition.reader().durable_end().offset, Offset(3));

    assert_eq!(clean(&partition, clock), Some(Offset(2)));
    assert_eq!(partition.reader().durable_end().offset, Offset(4));
}
