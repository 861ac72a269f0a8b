//! Gives partitions their roles in the tests of this crate.

use std::sync::Arc;
use std::time::Duration;

use config::TopicConfig;
use metadata::records::{PartitionRecord, TopicRecord};
use metadata::{Image, LogEnd};
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid};
use replica::{Assignment, FollowerFetch};
use storage::{Log, ReadMode};
use wire::ErrorCode;

use super::FlushQueue;
use super::isr_change_queue::IsrChangeQueue;
use super::{Partition, TopicSettings};

/// The id of the node that has the partitions in tests.
pub const THIS: i32 = 1;
const TOPIC: Uuid = Uuid([7; 16]);

/// Puts `log` in service as partition 0 of a topic, which has no role yet.
pub fn without_role(topic: TopicConfig, log: Log, flush_queue: FlushQueue<Partition>) -> Arc<Partition> {
    let (settings, alterations) = (TopicSettings::new(topic), IsrChangeQueue::default());
    Arc::new(Partition::new(PartitionIndex(0), TOPIC, settings, log, flush_queue, alterations, Arc::default()))
}

/// Puts `log` in service as partition 0 of a topic. This node has the only replica, and leads it in `epoch`.
pub fn led_alone(epoch: i32, topic: TopicConfig, log: Log, flush_queue: FlushQueue<Partition>) -> Arc<Partition> {
    let partition = without_role(topic, log, flush_queue);
    lead_alone(&partition, epoch);
    partition
}

/// Reports a fetch of the broker `follower` at `offset` to `partition`, which this node leads in `epoch`.
pub fn fetched(partition: &Arc<Partition>, follower: i32, offset: i64, epoch: i32) -> Result<(), ErrorCode> {
    let reader = partition.reader();
    let fetch = FollowerFetch {
        follower: BrokerId(follower),
        broker_epoch: 1,
        position: reader.position_of(Offset(offset), ReadMode::MayBlock).expect("the log has the offset"),
        log_start: partition.log_start_offset(),
        leader_end: reader.end().offset,
    };
    partition.fetched_by(&fetch, LeaderEpoch(epoch), Duration::ZERO)
}

/// Makes this node lead `partition` in `epoch`, with the only replica.
pub fn lead_alone(partition: &Arc<Partition>, epoch: i32) {
    follow(partition, &assignment(&[THIS], &[THIS], Some(THIS), epoch));
}

/// Makes another broker lead `partition` in `epoch`, with the only replica that the metadata has.
pub fn lead_elsewhere(partition: &Arc<Partition>, epoch: i32) {
    follow(partition, &assignment(&[THIS + 1], &[THIS + 1], Some(THIS + 1), epoch));
}

/// Applies the metadata in `assignment` to `partition`.
pub fn follow(partition: &Arc<Partition>, assignment: &metadata::Partition) {
    partition.apply_assignment(Assignment { own: BrokerId(THIS), partition: assignment }, Duration::ZERO);
}

/// Returns the metadata of a partition with these brokers as replicas, in-sync replicas and leader. The partition epoch
/// is that of the leader.
pub fn assignment(replicas: &[i32], isr: &[i32], leader: Option<i32>, epoch: i32) -> metadata::Partition {
    let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect();
    let partition = PartitionRecord {
        topic_id: TOPIC,
        replicas: ids(replicas),
        isr: ids(isr),
        leader: leader.map_or(BrokerId::NONE, BrokerId),
        leader_epoch: LeaderEpoch(epoch),
        partition_epoch: epoch,
        ..Default::default()
    };
    let records = [TopicRecord { name: "t".into(), topic_id: TOPIC }.into(), partition.into()];
    let end = LogEnd { offset: Offset(2), epoch: LeaderEpoch(0) };
    let image = Image::restore(Uuid([1; 16]), end, &records).expect("the records fit each other");
    let topic = image.topic_by_id(TOPIC).expect("the image has the topic");
    topic.partition(PartitionIndex(0)).expect("the topic has the partition").clone()
}
