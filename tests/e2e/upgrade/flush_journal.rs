//! Leaves acknowledged records of a cluster only in the flush journals of its nodes, as a power failure does.

use std::fs;
use std::path::{Path, PathBuf};

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, produce_request};
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::produce_request::PartitionProduceData;

use super::site::Site;
use crate::durability::durable_mode::require_flush_journal;

const TOPIC: &str = "durable";
/// The number of partitions. A journal takes only the flushes of several, and each node has two log directories.
const PARTITIONS: i32 = 12;
/// The session file of a process that has written to the page cache of another boot.
const SESSION_OF_EARLIER_BOOT: &str = "0\nboot 00000000-0000-0000-0000-000000000000 mount 1\n";

/// Writes records to a durable topic, until each node has the last one of partition 0 in its flush journal.
pub fn write(site: &Site<'_>) {
    require_flush_journal(site.nodes.node(1));
    site.run(&format!("topic create {TOPIC} --partitions {PARTITIONS} --config flush.messages=1"), "");
    site.nodes.until_in_sync(TOPIC);

    // A follower syncs the segment itself if a fetch brings it the records of only one partition.
    let mut round = 0;
    testkit::wait_until("all replicas have used the flush journal", || {
        write_to_all_partitions(site, round);
        round += 1;
        site.ids().all(|id| has_last_batch_in_journal(&site.nodes.node(id).partition_dir(TOPIC, 0)))
    });
}

/// Takes the page cache from the log directory with partition 0 on each killed node: its segments of the durable topic
/// lose the batches that only the journal has made durable. The other log directory stays as `kill -9` has left it.
pub fn lose_other_copies(site: &Site<'_>) {
    for id in site.ids() {
        let node = site.nodes.node(id);
        let first = node.partition_dir(TOPIC, 0);
        assert!(has_last_batch_in_journal(&first), "node {id} has removed its flush journal too early");

        let log_dir = first.parent().unwrap();
        for partition in 0..PARTITIONS {
            let dir = node.partition_dir(TOPIC, partition);
            if dir.starts_with(log_dir) {
                let segment = fs::File::options().write(true).open(segment_path(&dir)).unwrap();
                segment.set_len(synced_len(&dir)).unwrap();
            }
        }
        fs::write(log_dir.join(".ottla-session"), SESSION_OF_EARLIER_BOOT).unwrap();
    }
}

/// Sends each leader one request, with a record for each of its partitions.
fn write_to_all_partitions(site: &Site<'_>, round: usize) {
    let partitions = site.nodes.partitions(TOPIC);
    for leader in site.ids() {
        let mut request = produce_request(TOPIC, 0, Vec::new());
        let batches = &mut request.topic_data[0].partition_data;
        batches.clear();
        for index in (0..PARTITIONS).filter(|index| partitions[*index as usize].leader == leader) {
            let batch = batch::encode(Identity::NONE, &[Record::of(format!("round {round} of partition {index}"))]);
            batches.push(PartitionProduceData::default().with_index(index).with_records(Some(batch.into())));
        }

        let response = Connection::open(site.nodes.node(leader)).call(PRODUCE, &request);
        for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
            assert_eq!(error_name(partition.error_code), "None");
        }
    }
}

fn has_last_batch_in_journal(partition_dir: &Path) -> bool {
    synced_len(partition_dir) < fs::metadata(segment_path(partition_dir)).unwrap().len()
}

/// Returns the length in bytes of a partition's segment without the last batches that the flush journal has.
fn synced_len(partition_dir: &Path) -> u64 {
    let mut journal = Vec::new();
    for entry in fs::read_dir(partition_dir.parent().unwrap()).unwrap().map(Result::unwrap) {
        if entry.file_name().to_string_lossy().starts_with(".ottla-flushes-") {
            journal.extend(fs::read(entry.path()).unwrap_or_default());
        }
    }

    let segment = fs::read(segment_path(partition_dir)).unwrap();
    let mut batches = batch::split(&segment);
    while batches.last().is_some_and(|batch| journal.windows(batch.len()).any(|bytes| bytes == *batch)) {
        batches.pop();
    }
    batches.iter().map(|batch| batch.len() as u64).sum()
}

fn segment_path(partition_dir: &Path) -> PathBuf {
    partition_dir.join("00000000000000000000.log")
}
