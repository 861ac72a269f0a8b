//! Clean-ups that take the old files of one replica, such as `find -mtime +3 -delete`.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use harness::{Broker, unique};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{GroupId, OffsetFetchRequest};
use kafka_protocol::protocol::StrBytes;

use super::last_batch::checked;
use super::{SCRUBBING, options, until};
use crate::cluster::ended;
use crate::operations::links::{on, salvage, write};
use crate::replication::{Nodes, are_preferred};

/// The number of records in a topic. Each has a segment of its own.
const RECORDS: i64 = 4;
/// The replicas of a topic. Node 2 leads whenever it is in sync.
const REPLICAS: [i32; 3] = [2, 1, 3];

/// Creates a topic on `replicas`, of which the first one leads, and writes its records.
fn filled(nodes: &Nodes, replicas: &[i32], configs: &[(&str, &str)]) -> String {
    let topic = unique("cleaned");
    let mut leader = Connection::open(nodes.node(replicas[0]));
    leader.create_topic_on(&topic, replicas, &[configs, &[("segment.bytes", "1048576")]].concat());
    nodes.until_in_sync(&topic);
    for number in 0..RECORDS {
        let record = Record { key: Some(number.to_string().into()), ..Record::of("x".repeat(600_000)) };
        leader.produce(&topic, 0, batch::encode(Identity::NONE, &[record])).unwrap();
    }
    topic
}

/// Removes all files of a replica except those of its segments from the offset `first_left` on.
pub(in crate::storage) fn clean_up(replica: &Path, first_left: i64) {
    for entry in fs::read_dir(replica).unwrap() {
        let path = entry.unwrap().path();
        let offset = path.file_stem().unwrap().to_str().unwrap().parse::<i64>().ok();
        if offset.is_none_or(|offset| offset < first_left) {
            fs::remove_file(path).unwrap();
        }
    }
}

/// Returns the offsets of the records that `node` serves from `start` on; `None` if it responds with an error.
fn served(node: &Broker, topic: &str, start: i64) -> Option<Vec<i64>> {
    let mut connection = Connection::open(node);
    let mut offsets = Vec::new();
    loop {
        let fetched = connection.fetch(topic, 0, offsets.last().map_or(start, |last| last + 1), 1);
        if fetched.error != "None" {
            return None;
        }
        if fetched.records.is_empty() {
            return Some(offsets);
        }
        offsets.push(batch::base_offset(&fetched.records));
    }
}

#[track_caller]
fn await_all_records(nodes: &Nodes, topic: &str, offsets: std::ops::Range<i64>) {
    nodes.until(topic, "node 2 leads", are_preferred);
    let expected = Some(Vec::from_iter(offsets.clone()));
    for id in 1..=3 {
        let found = || served(nodes.node(id), topic, offsets.start);
        assert_eventually!(found() == expected, "node {id} serves {:?} of {topic}", found());
    }
    until("no replica is damaged", || !checked(nodes.running()).contains("damaged segment"));
}

#[test(long)]
fn a_replica_gets_its_old_files_back_and_no_other_one_loses_them() {
    let mut nodes = Nodes::start(3);
    let stops: [fn(&mut Broker); 2] = [|node| assert!(node.stop().success()), Broker::kill];
    for stop in stops {
        let [while_running, while_stopped, all_files] = [(); 3].map(|()| filled(&nodes, &REPLICAS, &[]));
        let compacted = filled(&nodes, &REPLICAS, &[("cleanup.policy", "compact")]);
        let trimmed = filled(&nodes, &REPLICAS, &[]);
        on(nodes.node(1), &format!("topic delete-records {trimmed} --partition 0 --before 1 --yes"));

        clean_up(&nodes.node(2).partition_dir(&while_running, 0), 2);
        stop(nodes.node_mut(2));
        for (topic, first_left) in [(&while_stopped, 3), (&all_files, RECORDS), (&compacted, 2), (&trimmed, 2)] {
            clean_up(&nodes.node(2).partition_dir(topic, 0), first_left);
        }
        nodes.node_mut(2).start_again_there();

        for topic in [&while_running, &while_stopped, &all_files, &compacted] {
            await_all_records(&nodes, topic, 0..RECORDS);
        }
        await_all_records(&nodes, &trimmed, 1..RECORDS);
        assert_eq!(served(nodes.node(2), &trimmed, 0), None, "deleted records stay deleted");
    }
}

#[test(long)]
fn a_running_replica_that_loses_all_files_gets_them_back() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topics = [(); 3].map(|()| filled(&nodes, &REPLICAS, &[]));
    // After a restart no file is open.
    nodes.node_mut(2).stop();
    nodes.node_mut(2).start_again_there();
    for topic in &topics {
        nodes.until_in_sync(topic);
        clean_up(&nodes.node(2).partition_dir(topic, 0), RECORDS);
    }

    for topic in &topics {
        write(nodes.node(1), topic, "later");
        await_all_records(&nodes, topic, 0..RECORDS + 1);
    }
    nodes.node_mut(2).kill();
    nodes.node_mut(2).start_again_there();
    for topic in &topics {
        await_all_records(&nodes, topic, 0..RECORDS + 1);
    }
}

#[test(long)]
fn files_that_no_replica_has_stop_readers_but_no_writer_until_they_are_given_up() {
    let mut nodes = Nodes::start(3);
    let topic = filled(&nodes, &REPLICAS, &[]);
    await_all_records(&nodes, &topic, 0..RECORDS);
    for id in 1..=3 {
        nodes.node_mut(id).kill();
        clean_up(&nodes.node(id).partition_dir(&topic, 0), 2);
    }
    nodes.start_together(None);
    nodes.until_in_sync(&topic);

    write(nodes.node(1), &topic, "later");
    let (status, said) = ended(nodes.node(1), &["consume", &topic]);
    assert!(status == Some(1) && said.contains("CORRUPT_MESSAGE"), "{status:?}");
    assert_eq!(salvage(nodes.node(1), &topic), vec![0..2; 1]);
    // The marker of the salvage has the last lost offset.
    await_all_records(&nodes, &topic, 1..RECORDS + 1);
    assert_eq!(on(nodes.node(1), &format!("consume {topic}")).len(), 3);
}

/// The followers apply retention while the leader can't tell the age of its lost records.
#[test(long)]
fn a_leader_repairs_what_its_followers_have_not_deleted_meanwhile() {
    let mut nodes = Nodes::start(3);
    let topic = filled(&nodes, &REPLICAS, &[]);
    await_all_records(&nodes, &topic, 0..RECORDS);
    let leader = REPLICAS[0];

    // The leader stops last, so that it leads again at once.
    for id in nodes.others(leader) {
        nodes.node_mut(id).stop();
        let data = nodes.node(id).data_dir();
        fs::write(data.join("log-start-offset-checkpoint"), format!("0\n1\n{topic} 0 1\n")).unwrap();
        let _ = fs::remove_file(data.join(".ottla-log-start-offsets"));
    }
    nodes.node_mut(leader).stop();
    clean_up(&nodes.node(leader).partition_dir(&topic, 0), 3);
    nodes.start_together(None);

    nodes.until_in_sync(&topic);
    await_all_records(&nodes, &topic, 1..RECORDS);
}

#[test]
fn the_log_start_offsets_stay_too_young_for_a_clean_up_by_age() {
    const DAY: Duration = Duration::from_hours(24);

    let nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    filled(&nodes, &[1], &[]);
    let evidence = nodes.node(1).data_dir().join(".ottla-log-start-offsets");
    // The first write may still be for the new topic.
    for _ in 0..2 {
        assert_eventually!(evidence.exists(), "the node stores no log start offsets");
        fs::File::open(&evidence).unwrap().set_modified(SystemTime::now() - 4 * DAY).unwrap();
        let is_old = || evidence.metadata().unwrap().modified().unwrap() < SystemTime::now() - DAY;
        assert_eventually!(!is_old(), "the file is as old as the segments");
    }
}

#[test]
fn an_only_replica_begins_behind_its_removed_oldest_files_also_with_more_replicas() {
    let mut nodes = Nodes::of(vec![Broker::own(&[])]);
    let topic = filled(&nodes, &[1], &[]);
    nodes.node_mut(1).kill();
    clean_up(&nodes.node(1).partition_dir(&topic, 0), 2);
    nodes.node_mut(1).start_again_there();
    assert_eq!(on(nodes.node(1), &format!("consume {topic}")).len(), 2);

    nodes.add(Broker::own(&["--join", &nodes.addresses()]));
    on(nodes.node(1), &format!("topic replicas 2 {topic}"));
    for id in [2, 1] {
        nodes.node_mut(id).stop();
    }
    nodes.start_together(None);
    nodes.until_in_sync(&topic);
    assert_eq!(on(nodes.node(1), &format!("consume {topic}")).len(), 2);
    assert!(!checked(nodes.node(1)).contains("damaged segment"));
}

#[test]
fn no_reader_of_an_only_replica_passes_a_removed_segment() {
    let mut nodes = Nodes::of(vec![Broker::own(&[])]);
    let topic = filled(&nodes, &[1], &[]);
    let node = nodes.node_mut(1);
    node.stop();
    fs::remove_file(node.partition_dir(&topic, 0).join(format!("{:020}.log", 1))).unwrap();
    node.start_again();

    write(node, &topic, "later");
    let (status, said) = ended(node, &["consume", &topic, "--group", "billing"]);
    assert!(status == Some(1) && said.contains("CORRUPT_MESSAGE"), "{status:?}");
    assert_eq!(served(node, &topic, 2), Some(vec![2, 3, 4]));

    assert_eq!(salvage(node, &topic), vec![1..2; 1]);
    assert_eq!(on(node, &format!("consume {topic}")).len(), 4);
}

#[test]
fn a_coordinator_serves_no_older_offsets_in_the_place_of_a_removed_segment() {
    const OFFSETS: &str = "__consumer_offsets";
    let mut node = Broker::own(&options(&["offsets.topic.num.partitions=1", "log.cleaner.backoff.ms=3600000"]));
    let commit = |node: &Broker, group: &str, offset: i64| {
        on(node, &format!("group reset {group} --topic orders --to-offset {offset} --execute"));
    };
    on(&node, "topic create orders");
    write(&node, "orders", "a b c");
    commit(&node, "billing", 1);
    // The next segment has the latest offset of the group.
    on(&node, &format!("topic alter {OFFSETS} --set segment.ms=1"));
    commit(&node, "billing", 2);
    commit(&node, "other", 3);
    node.stop();
    fs::remove_file(node.partition_dir(OFFSETS, 0).join(format!("{:020}.log", 1))).unwrap();
    node.start_again();

    until("the coordinator has met the damage", || node.stderr().contains("cannot be loaded"));
    committed(&node, "billing").expect_err("the group would read a record again");
    assert_eq!(salvage(&node, OFFSETS), vec![1..2; 1]);
    assert_eventually!(committed(&node, "billing") == Ok(1), "{:?}", committed(&node, "billing"));
    assert_eq!(committed(&node, "other"), Ok(3));
}

/// Returns the offset of `group` in partition 0 of the topic `orders`, or the name of the error.
fn committed(node: &Broker, group: &str) -> Result<i64, String> {
    let topic = OffsetFetchRequestTopic::default().with_name(topic_name("orders")).with_partition_indexes(vec![0]);
    let group_id = GroupId(StrBytes::from_string(group.to_owned()));
    let request = OffsetFetchRequest::default().with_group_id(group_id).with_topics(Some(vec![topic]));
    let response = Connection::open(node).call(7, &request);
    match response.error_code {
        0 => Ok(response.topics[0].partitions[0].committed_offset),
        code => Err(error_name(code)),
    }
}
