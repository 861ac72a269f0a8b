use std::path::Path;
use std::sync::Arc;

use config::TopicConfig;
use host::{Clock, Disk, Pool, SimDisk};
use metrics::Metrics;
use record::{BatchBuilder, Compression, Timestamp};
use replica_runtime::partition::testing::{THIS, assignment, follow, led_alone};
use replica_runtime::partition::{FlushQueue, Partition};
use storage::{Log, LogDir};

use super::super::append::BulkAppends;
use super::*;

const REPLICAS: [i32; 2] = [THIS, 2];

fn led_with_a_follower() -> Arc<Partition> {
    let (disk, topic) = (Disk::sim(SimDisk::new()), TopicConfig::default());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, Path::new("/data").to_owned()));
    let log = Log::create(&dir, "t-0", Uuid([7; 16]), topic.log_config()).unwrap();
    let flushes = FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
    let partition = led_alone(0, topic, log, flushes);
    follow(&partition, &assignment(&REPLICAS, &REPLICAS, Some(THIS), 1));
    partition
}

/// The thread that applies a new leader waits for the lock of the log, so it often comes right after an append.
#[test]
fn a_batch_is_not_acknowledged_if_its_leader_changes_right_after_the_first_check() {
    let (partition, now) = (led_with_a_follower(), Timestamp(1_000_000));
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(now, None, Some(b"value"), &[]);
    let (bytes, rules) = (builder.build(), partition.rules(now));
    let mut appends = BulkAppends::default();
    let added = appends.add(&partition, record::validate(&bytes, &rules).unwrap(), &rules);
    let mut state = added.map_or_else(ProducedBatchState::refused, ProducedBatchState::Checked);
    let appended = appends.append_all();
    state.settle(&appended);
    state.check_safety(&appended, RequiredAcks::InSync, false);

    follow(&partition, &assignment(&REPLICAS, &REPLICAS, Some(2), 2));
    assert!(state.is_undecided(), "the response must not leave before another check");
    state.check_safety(&appended, RequiredAcks::InSync, false);
    assert!(state.is_for_other_leader());
}
