//! Damage in the last batch of a log, which no later batch shows.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::time::{Duration, SystemTime};

use harness::Broker;
use harness::connection::Connection;

use super::all_replicas::damage;
use super::{SCRUBBING, first_segment, options, until};
use crate::cluster::ended;
use crate::operations::links::{self, on};
use crate::replication::Nodes;

pub(super) fn checked(node: &Broker) -> String {
    format!("{:?}", ended(node, &["cluster", "--check"]))
}

#[test]
fn an_only_replica_keeps_a_damaged_last_batch_and_reports_a_missing_one() {
    let mut broker = Broker::own(&options(&SCRUBBING));
    for topic in ["damaged", "cut"] {
        on(&broker, &format!("topic create {topic}"));
        ["a", "b"].into_iter().for_each(|value| links::write(&broker, topic, value));
    }
    broker.stop();
    broker.start_again();
    broker.kill();
    damage(&broker, "damaged", 1..2);
    File::options().write(true).open(first_segment(&broker, "cut")).unwrap().set_len(100).unwrap();
    broker.start_again();
    links::write(&broker, "damaged", "c");
    let said = checked(&broker);
    assert!(said.contains("1 damaged segment") && said.contains("`cut` may have lost records from offset 1"), "{said}");
    links::salvage(&broker, "damaged");
    assert_eq!(Vec::from_iter(on(&broker, "consume damaged").iter().map(|one| &one["offset"])), [0, 2]);
}

#[test]
fn a_flipped_leader_epoch_in_the_last_batch_counts_for_nothing_and_holds_up_no_follower() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topic = nodes.create("epoch", &["--partitions", "1"]);
    links::write(nodes.node(1), &topic, "a");
    nodes.node_mut(1).kill();
    let path = first_segment(nodes.node(1), &topic);
    let intact = fs::read(&path).unwrap();
    File::options().write(true).open(&path).unwrap().write_all_at(&[1], 13).unwrap();
    nodes.start_together(None);
    nodes.add(Broker::own(&["--join", &nodes.addresses()]));
    on(nodes.node(1), &format!("topic replicas 2 {topic}"));
    assert_eq!(fs::read(first_segment(nodes.node(2), &topic)).unwrap(), intact);
}

#[test]
fn a_flipped_leader_epoch_wins_no_election_after_a_power_failure() {
    let mut nodes = Nodes::start_with(3, &options(&["log.flush.offset.checkpoint.interval.ms=3600000"]));
    let topic = nodes.create("epoch", &["--partitions", "1"]);
    links::write(nodes.running(), &topic, "a");
    let behind = nodes.others(nodes.partitions(&topic)[0].leader)[0];
    let others = nodes.others(behind);
    nodes.node_mut(behind).kill();
    links::write(nodes.running(), &topic, "b c");
    others.into_iter().for_each(|id| nodes.node_mut(id).kill());
    File::options()
        .write(true)
        .open(first_segment(nodes.node(behind), &topic))
        .unwrap()
        .write_all_at(&[1], 13)
        .unwrap();
    (1..=3).for_each(|id| fs::remove_file(nodes.node(id).data_dir().join(".ottla-session")).unwrap());
    nodes.start_together(None);
    nodes.until_in_sync(&topic);
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), 3);
}

#[test]
fn a_last_batch_with_the_epoch_of_a_later_leader_wins_no_election_and_counts_as_no_loss() {
    let mut nodes = Nodes::start_with(3, &[]);
    let topic = nodes.create("epoch", &["--partitions", "1"]);
    links::write(nodes.running(), &topic, "a");
    let leader = nodes.partitions(&topic)[0].leader;
    let [behind, next] = nodes.others(leader)[..] else { panic!("three nodes") };
    let has_committed = || !Connection::open(nodes.node(behind)).fetch(&topic, 0, 0, 1).records.is_empty();
    until("the follower knows the high watermark", has_committed);
    nodes.node_mut(behind).stop();
    links::write(nodes.running(), &topic, "b c");
    // The next leader has epoch 1, and writes nothing.
    nodes.node_mut(leader).stop();
    nodes.node_mut(next).kill();
    let (dir, segment) = (nodes.node(behind).data_dir().to_owned(), first_segment(nodes.node(behind), &topic));
    File::options().write(true).open(segment).unwrap().write_all_at(&[1], 15).unwrap();
    // As after a power failure, no node can vouch for its log.
    for (id, name) in (1..=3).flat_map(|id| [(id, ".ottla-session"), (id, ".kafka_cleanshutdown")]) {
        let _ = fs::remove_file(nodes.node(id).data_dir().join(name));
    }
    nodes.start_together(None);
    nodes.until_in_sync(&topic);
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), 3);
    assert!(dir.join("quarantine").exists(), "the start has believed the epoch");
    assert!(!checked(nodes.running()).contains("lacks records below"));
    nodes.assert_equal_logs(&topic);
}

#[test]
fn a_topic_comes_back_with_its_damage_and_is_repaired_then() {
    let mut broker = Broker::own(&options(&SCRUBBING));
    let topics = [("first", 0, [1, 2]), ("middle", 1, [0, 2]), ("last", 2, [0, 1])];
    for (topic, number, _) in topics {
        on(&broker, &format!("topic create {topic}"));
        ["a", "b", "c"].into_iter().for_each(|value| links::write(&broker, topic, value));
        damage(&broker, topic, number..number + 1);
    }
    broker.kill();
    broker.start_again();
    for (topic, _, left) in topics {
        on(&broker, &format!("topic delete {topic} --yes"));
        on(&broker, &format!("topic undelete {topic}"));
        links::write(&broker, topic, "d");
        links::salvage(&broker, topic);
        let records = on(&broker, &format!("consume {topic}"));
        assert_eq!(Vec::from_iter(records.iter().map(|one| &one["offset"])), [left[0], left[1], 3]);
    }
}

#[test(long)]
fn a_lost_end_is_reported_only_if_no_replica_has_it() {
    let mut nodes = Nodes::start_with(3, &options(&["log.flush.offset.checkpoint.interval.ms=100"]));
    let [one, all] = ["one", "all"].map(|name| nodes.create(name, &["--partitions", "1"]));
    [&one, &all].into_iter().for_each(|topic| links::write(nodes.running(), topic, "a"));
    for id in 1..=3 {
        let checkpoint = nodes.node(id).data_dir().join("replication-offset-checkpoint");
        let has_end = |topic| fs::read_to_string(&checkpoint).is_ok_and(|text| text.contains(&format!("{topic} 0 1")));
        until("the checkpoint has the records", || has_end(&one) && has_end(&all));
    }
    let leader = nodes.partitions(&one)[0].leader;
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    for (id, topic) in [(leader, &one), (1, &all), (2, &all), (3, &all)] {
        File::create(first_segment(nodes.node(id), topic)).unwrap();
    }
    nodes.start_together(None);
    [&one, &all].into_iter().for_each(|topic| nodes.until_in_sync(topic));
    let said = checked(nodes.running());
    assert_eq!([one, all].map(|topic| said.contains(&format!("`{topic}` may have lost"))), [false, true], "{said}");
}

#[test]
fn damage_in_the_active_segment_of_an_idle_log_is_found() {
    let broker = Broker::own(&options(&SCRUBBING));
    for (topic, damaged) in [("intact", 0..0), ("damaged", 1..2)] {
        on(&broker, &format!("topic create {topic}"));
        ["a", "b"].into_iter().for_each(|value| links::write(&broker, topic, value));
        damage(&broker, topic, damaged);
        let yesterday = SystemTime::now() - Duration::from_secs(24 * 60 * 60);
        File::open(first_segment(&broker, topic)).unwrap().set_modified(yesterday).unwrap();
    }
    until("the damage is found", || checked(&broker).contains("1 damaged segment"));
    assert!(!broker.partition_dir("intact", 0).join("00000000000000000002.log").exists());
}
