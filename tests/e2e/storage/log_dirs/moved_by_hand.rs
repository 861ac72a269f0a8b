//! Tests of partitions that an operator moves to another log directory while the broker is stopped.

use std::fs;
use std::path::Path;

use harness::Broker;
use harness::connection::Connection;
use harness::tools::run;

use super::{assert_filled, batch_of, filled, other, two};

/// Fills a topic, gives its partition 0 a second record, and deletes the first one. Returns the name of the topic.
fn trimmed(broker: &Broker) -> String {
    let mut connection = Connection::open(broker);
    let topic = filled(&mut connection);
    assert_eq!(connection.produce(&topic, 0, batch_of("second")), Ok(1));
    assert_eq!(connection.delete_records(2, &topic, 0, 1), Ok(1));
    topic
}

fn move_first_partition(broker: &Broker, topic: &str, to: &Path) {
    fs::create_dir_all(to).unwrap();
    fs::rename(broker.partition_dir(topic, 0), to.join(format!("{topic}-0"))).unwrap();
}

/// Starts the broker twice, with a kill in between, and asserts that it serves the topic as [`trimmed`] left it.
fn assert_served(broker: &mut Broker, topic: &str) {
    for end in [2, 3] {
        broker.start_again();
        let mut connection = Connection::open(broker);
        assert_eq!(connection.earliest_offset(topic, 0), Ok(1), "the deleted record must stay deleted");
        assert_eq!(connection.fetch(topic, 0, 1, 1 << 20).error, "None");
        assert_eq!(connection.produce(topic, 0, batch_of("later")), Ok(end));
        assert_filled(&mut connection, topic, &[1, 2, 3]);
        broker.kill();
    }
    let old = fs::read_to_string(broker.data_dir().join("log-start-offset-checkpoint")).unwrap();
    assert!(!old.contains(&format!("{topic} 0 ")), "the old directory must forget the partition: {old}");
}

#[test]
fn a_partition_on_a_new_disk_is_served_from_its_log_start_offset() {
    for is_killed in [false, true] {
        let mut broker = Broker::own(&[]);
        let topic = trimmed(&broker);
        if is_killed {
            broker.kill()
        } else {
            assert!(broker.stop().success())
        }
        let new = other(&broker);
        move_first_partition(&broker, &topic, &new);
        broker.set_options(vec!["--data".to_owned(), new.display().to_string()]);
        assert_served(&mut broker, &topic);
    }
}

#[test]
fn a_partition_on_another_disk_of_the_node_keeps_its_log_start_offset() {
    let mut broker = two(&[]);
    let topic = trimmed(&broker);
    assert!(broker.stop().success());
    move_first_partition(&broker, &topic, &other(&broker));
    assert_served(&mut broker, &topic);
}

#[test]
fn a_log_directory_of_apache_kafka_is_no_new_disk() {
    let mut broker = Broker::own(&[]);
    assert!(broker.stop().success());
    let kafkas = other(&broker);
    fs::create_dir_all(kafkas.join("orders-0")).unwrap();
    fs::write(kafkas.join("orders-0/partition.metadata"), "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ").unwrap();
    fs::write(kafkas.join("recovery-point-offset-checkpoint"), "0\n1\norders 0 0\n").unwrap();
    let ended = run(broker.command().arg("--data").arg(&kafkas), b"");
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && output.contains("--replace-kafka"), "{output}");
    assert_eq!(fs::read_dir(&kafkas).unwrap().count(), 2, "nothing may be written to the directory");
}

#[test]
fn a_cluster_id_of_apache_kafka_that_is_no_uuid_is_named() {
    let mut broker = Broker::own(&[]);
    assert!(broker.stop().success());
    fs::remove_dir_all(broker.data_dir().join("cluster-metadata")).unwrap();
    let ids = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\n";
    fs::write(broker.data_dir().join("meta.properties"), ids).unwrap();
    let ended = run(broker.command().arg("--replace-kafka"), b"");
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && output.contains("cluster id \"MkU3OEVBNTcwNTJENDM2Qk\" is not"), "{output}");
}
