//! Tests that a partition returns the right leader epochs and log start offsets in states that clients cannot cause on
//! a single node, for example after another node has led the partition.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::TopicConfig;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Disk, Pool, SimDisk};
use metrics::Metrics;
use record::{BatchBuilder, Compression, Uuid};
use storage::{Log, LogConfig, LogDir};

use super::*;
use crate::partition::FlushQueue;
use crate::partition::testing::led_alone;
use crate::partition::{ChangedPartitions, ReadUpperBound};

const NOW: Timestamp = Timestamp(1_000_000);

/// Returns a partition that this node leads in epoch 5, with two records of that epoch.
fn partition() -> Arc<Partition> {
    let (partition, bytes) = (partition_after(|_| {}), two_records());
    partition
        .append(&[record::validate(&bytes, &partition.rules(NOW)).unwrap()], NOW, &mut storage::AppendOutcomes::new())
        .unwrap();
    partition
}

fn two_records() -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    (0..2).for_each(|_| _ = builder.append(NOW, None, Some(b"value"), &[]));
    builder.build()
}

/// Returns an empty partition that this node leads in epoch 5. `before` changes the log first, as an earlier leader may
/// have done.
fn partition_after(before: impl FnOnce(&mut Log)) -> Arc<Partition> {
    partition_on(&SimDisk::new(), before)
}

fn partition_on(sim: &SimDisk, before: impl FnOnce(&mut Log)) -> Arc<Partition> {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let mut log = Log::create(&dir, "t-0", Uuid([7; 16]), LogConfig::default()).unwrap();
    before(&mut log);
    let flush_queue =
        FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(host::Clock::real()), Partition::FLUSH_STEPS);
    led_alone(5, TopicConfig::default(), log, flush_queue)
}

#[test]
fn an_epoch_below_the_first_ends_where_the_log_starts_and_one_above_the_leaders_has_no_end() {
    let partition = partition();
    let end = |epoch| partition.end_of_epoch(LeaderEpoch(epoch)).unwrap().map(|found| (found.epoch.0, found.end.0));
    assert_eq!(end(5), Some((5, 2)));
    assert_eq!(end(4), Some((4, 0)));
    assert_eq!(end(0), Some((0, 0)));
    assert_eq!(end(6), None);
    assert_eq!(end(-1), None);
    assert_eq!(end(-2), Some((-2, 0)), "Kafka treats every negative number but -1 as an epoch");
}

/// The leader epoch of an offset is that of the record there; the log end offset, which has no record yet, has the
/// epoch of the present leader. Apache Kafka 4.3.1 answers ListOffsets in the same way after a change of the leader
/// epoch.
#[test]
fn an_offset_has_the_epoch_of_its_record_and_the_log_end_has_the_leaders_epoch() {
    let epoch_at = |partition: &Partition, offset| partition.epoch_at(Offset(offset)).0;
    let empty = partition_after(|_| {});
    assert_eq!(epoch_at(&empty, 0), 5);
    let bytes = two_records();
    let rules = empty.rules(NOW);
    let partition = partition_after(|log| {
        let batch = record::validate(&bytes, &rules).unwrap();
        log.append(&[batch], LeaderEpoch(3), NOW, &mut storage::AppendOutcomes::new()).unwrap();
    });
    assert_eq!([0, 1, 2].map(|offset| epoch_at(&partition, offset)), [3, 3, 5]);
    let batch = record::validate(&bytes, &rules).unwrap();
    partition.append(&[batch], NOW, &mut storage::AppendOutcomes::new()).unwrap();
    assert_eq!([0, 1, 2, 3, 4].map(|offset| epoch_at(&partition, offset)), [3, 3, 5, 5, 5]);
}

#[test]
fn records_cannot_be_deleted_beyond_the_high_watermark() {
    let partition = partition();
    for before in [3, i64::MAX, -1, i64::MIN] {
        let refused = partition.mark_deleted(Offset(before));
        assert!(matches!(refused, Err(DeleteRecordsError::OffsetOutOfRange)), "{before}: {refused:?}");
    }
}

#[test]
fn a_retired_partition_refuses_to_delete_records_and_to_find_epochs() {
    let partition = partition();
    drop(partition.retire());
    let deleted = partition.mark_deleted(Offset(1));
    assert!(matches!(deleted, Err(DeleteRecordsError::Partition(PartitionAppendError::Deleted))), "{deleted:?}");
    assert!(matches!(partition.end_of_epoch(LeaderEpoch(5)), Err(PartitionAppendError::Deleted)));
}

#[test]
fn clients_learn_of_a_higher_start_although_the_segments_could_not_be_removed() {
    let (sim, bytes, changes) = (SimDisk::new(), two_records(), Arc::<ChangedPartitions>::default());
    let partition = partition_on(&sim, |_| {});
    let batch = record::validate(&bytes, &partition.rules(NOW)).unwrap();
    partition.append(&[batch], NOW, &mut storage::AppendOutcomes::new()).unwrap();
    partition.report_next_change(ReadUpperBound::HighWatermark, &changes, 7).unwrap();
    sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::NoDescriptors).times(u64::MAX));
    partition.advance_start(Offset(2), &partition.retention()).unwrap_err();
    let mut changed = Vec::new();
    changes.take(|number, _| changed.push(number));
    assert_eq!((partition.log_start_offset(), changed), (Offset(2), vec![7]));
}
