//! Builds the metadata of a partition for the tests of this crate.

use metadata::records::{PartitionRecord, TopicRecord};
use metadata::{Image, LogEnd, Partition};
use record::{BrokerId, LeaderEpoch, Uuid};

/// The broker whose decisions are tested.
pub const OWN: BrokerId = BrokerId(1);

pub fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// Returns the record of a partition with this leader, or with none for -1.
pub fn record(replicas: &[i32], isr: &[i32], leader: i32, epoch: i32) -> PartitionRecord {
    PartitionRecord {
        topic_id: Uuid([7; 16]),
        replicas: ids(replicas),
        isr: ids(isr),
        leader: BrokerId(leader),
        leader_epoch: LeaderEpoch(epoch),
        ..Default::default()
    }
}

pub fn partition(record: PartitionRecord) -> Partition {
    let records = [TopicRecord { name: "t".into(), topic_id: record.topic_id }.into(), record.into()];
    let image = Image::restore(Uuid::ZERO, LogEnd::START, &records).expect("the records are valid");
    image.topic("t").expect("the records create the topic").partitions[0].clone()
}
