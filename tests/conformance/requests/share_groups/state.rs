//! The requests that brokers send to a share coordinator, which in a mixed cluster come from the other program.

use record::Uuid;
use wire::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use wire::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize, read_share_group_state as read,
    read_share_group_state_summary as summary, write_share_group_state as write,
};

use super::{Conversation, TOPIC};
use crate::wire_calls::{one, topic_id};

/// A share partition: a group, a topic and an index.
type Key = (&'static str, Uuid, i32);
/// A state epoch and a leader epoch.
type Epochs = (i32, i32);
/// Ranges of offsets, each with its first and last offset, its state and its delivery count.
type Ranges = &'static [(i64, i64, i8, i16)];

pub fn requests(talk: &mut Conversation) {
    let topic = topic_id(&mut talk.connection, TOPIC);
    let key = ("stored", topic, 0);
    for (what, key) in [
        ("no state", key),
        ("no group", ("", topic, 0)),
        ("an unknown topic", ("stored", Uuid([7; 16]), 0)),
        ("an unknown partition", ("stored", topic, 9)),
        ("a negative partition", ("stored", topic, -1)),
    ] {
        read_both(talk, what, key, 0);
        write(talk, what, key, (0, 0), 0, &[]);
        delete(talk, what, key);
        initialize(talk, what, key, 5, -1);
    }
    read_both(talk, "a new state", key, 2);
    initialize(talk, "an older state epoch", key, 4, 0);
    write(talk, "an older state epoch", key, (4, 2), 0, &[]);
    write(talk, "an older leader epoch", key, (5, 1), 0, &[]);
    read_both(talk, "an older leader epoch", key, 1);
    write(talk, "ranges", key, (5, 2), 10, &[(10, 19, 0, 2), (20, 29, 2, 1), (40, 49, 4, 3)]);
    write(talk, "ranges that overlap", key, (5, 2), -1, &[(5, 12, 2, 1), (15, 24, 4, 2), (30, 39, 4, 3)]);
    read_both(talk, "merged ranges", key, 2);
    write(talk, "a later start", key, (5, 2), 22, &[]);
    write(talk, "an earlier start", key, (5, 2), 11, &[]);
    read_both(talk, "a moved start", key, 3);
    initialize(talk, "a newer state epoch", key, 6, 3);
    read_both(talk, "a state that began again", key, 3);
    delete(talk, "a state", key);
    read_both(talk, "a deleted state", key, 3);
    let good = format!("g:{topic}:0");
    for (what, key) in
        [("a key", &*good), ("a group", "g"), ("a bad id", "g:x:0"), ("no index", &good[..good.len() - 1])]
    {
        let request = FindCoordinatorRequest { key_type: 2, coordinator_keys: one(key), ..Default::default() };
        talk.ask(&format!("FindCoordinator: {what}"), 5..=6, &request, |frame| {
            frame.text::<FindCoordinatorResponse<'_>>().replace(&topic.to_string(), "TOPIC")
        });
    }
}

fn initialize(talk: &mut Conversation, what: &str, key: Key, state_epoch: i32, start_offset: i64) {
    let (group_id, topic_id, partition) = key;
    let partitions = one(initialize::PartitionData { partition, state_epoch, start_offset, ..Default::default() });
    let topics = one(initialize::InitializeStateData { topic_id, partitions });
    let request = initialize::InitializeShareGroupStateRequest { group_id, topics };
    talk.ask(&format!("initialize: {what}"), 0..=0, &request, |frame| {
        frame.text::<initialize::InitializeShareGroupStateResponse<'_>>()
    });
}

fn write(talk: &mut Conversation, what: &str, key: Key, epochs: Epochs, start_offset: i64, ranges: Ranges) {
    let ((group_id, topic_id, partition), (state_epoch, leader_epoch)) = (key, epochs);
    let state_batches = ranges.iter().map(|&(first_offset, last_offset, delivery_state, delivery_count)| {
        write::StateBatch { first_offset, last_offset, delivery_state, delivery_count }
    });
    let partitions = one(write::PartitionData {
        partition,
        state_epoch,
        leader_epoch,
        start_offset,
        delivery_complete_count: 7,
        state_batches: state_batches.collect(),
        log_epoch: -1,
    });
    let request =
        write::WriteShareGroupStateRequest { group_id, topics: one(write::WriteStateData { topic_id, partitions }) };
    talk.ask(&format!("write: {what}"), 0..=1, &request, |frame| {
        frame.text::<write::WriteShareGroupStateResponse<'_>>()
    });
}

/// Reads the state of a share partition, and then its summary.
fn read_both(talk: &mut Conversation, what: &str, (group_id, topic_id, partition): Key, leader_epoch: i32) {
    let topics =
        one(read::ReadStateData { topic_id, partitions: one(read::PartitionData { partition, leader_epoch }) });
    let request = read::ReadShareGroupStateRequest { group_id, topics };
    talk.ask(&format!("read: {what}"), 0..=0, &request, |frame| frame.text::<read::ReadShareGroupStateResponse<'_>>());
    let partitions = one(summary::PartitionData { partition, leader_epoch });
    let topics = one(summary::ReadStateSummaryData { topic_id, partitions });
    let request = summary::ReadShareGroupStateSummaryRequest { group_id, topics, ..Default::default() };
    talk.ask(&format!("summary: {what}"), 0..=1, &request, |frame| {
        frame.text::<summary::ReadShareGroupStateSummaryResponse<'_>>()
    });
}

fn delete(talk: &mut Conversation, what: &str, (group_id, topic_id, partition): Key) {
    let partitions = one(delete::PartitionData { partition, ..Default::default() });
    let topics = one(delete::DeleteStateData { topic_id, partitions });
    let request = delete::DeleteShareGroupStateRequest { group_id, topics };
    talk.ask(&format!("delete: {what}"), 0..=0, &request, |frame| {
        frame.text::<delete::DeleteShareGroupStateResponse<'_>>()
    });
}
