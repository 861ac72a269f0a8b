use std::path::{Path, PathBuf};

use config::TopicConfig;
use host::{Disk, Pool, SimDisk};
use metadata::Image;
use record::{BatchBuilder, Compression, Offset, Uuid};
use storage::{AppendOutcomes, Log, LogDir};

use super::*;
use crate::partition::FlushQueue;
use crate::partition::testing::{THIS, led_alone};
use crate::view::{HostedPartition, HostedTopic};

const TOPIC: Uuid = Uuid([7; 16]);

/// Returns a compacted partition with three segments of one record each, none of them durable. No thread flushes it.
fn unflushed(clock: &Clock) -> Arc<Partition> {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let mut topic = TopicConfig { segment_bytes: 100, ..TopicConfig::default() };
    topic.cleanup.compacts = true;
    let log = Log::create(&dir, "t-0", TOPIC, topic.log_config()).unwrap();
    let without_threads =
        FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(clock.clone()), Partition::FLUSH_STEPS);
    let (partition, now) = (led_alone(0, topic, log, without_threads), Timestamp(clock.now_ms()));
    for _ in 0..3 {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(now, Some(b"key"), Some(b"value"), &[]);
        let bytes = builder.build();
        let batch = record::validate(&bytes, &partition.rules(now)).unwrap();
        partition.append(&[batch], now, &mut AppendOutcomes::new()).unwrap();
    }
    partition
}

#[test]
fn the_first_search_compacts_sealed_segments_that_were_not_durable() {
    let (clock, settings) = (Clock::real(), CleanerConfig::default());
    let partition = unflushed(&clock);
    let partitions = vec![HostedPartition::Open(Arc::clone(&partition))];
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
    assert_eq!(partition.dir().checkpoints().compacted_to("t-0").unwrap(), Some(Offset(2)));
}
