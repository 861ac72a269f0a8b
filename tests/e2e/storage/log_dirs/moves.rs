//! Tests in which partitions move from one log directory to another while clients use them (AlterReplicaLogDirs,
//! KIP-113). The clients may get only errors that they retry, and no record may be lost.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Instant;

use harness::batch::{self, Identity, Record};
use harness::calls::commit_request;
use harness::connection::{Connection, error_name};
use harness::tools::{kafka_tool, run};
use harness::{Broker, PATIENCE, unique};
use kafka_protocol::messages::{
    DescribeLogDirsRequest, GroupId, OffsetFetchRequest, offset_fetch_request::OffsetFetchRequestGroup,
};
use kafka_protocol::protocol::StrBytes;

use super::{alter, batch_of, filled, finished_moves, other, partitions_in, two};
use crate::groups::find_coordinator;
use crate::request_cost::strace::{Tracer, require_strace};

const RECORDS_MAX: i32 = 60_000;
/// The errors that a client may get while a partition moves to another log directory. The client then repeats its
/// request.
const RETRIABLE: [&str; 1] = ["NotLeaderOrFollower"];

/// Returns the log directories that hold a partition, from a DescribeLogDirs response. The flag is true for an
/// unfinished copy, which will replace the partition's log in the other directory.
fn locations(connection: &mut Connection, topic: &str, index: i32) -> Vec<(String, bool)> {
    let response = connection.call(4, &DescribeLogDirsRequest::default().with_topics(None));
    let mut locations = Vec::new();
    for dir in &response.results {
        let topics = dir.topics.iter().filter(|found| &**found.name == topic);
        let of = topics.flat_map(|topic| &topic.partitions).filter(|found| found.partition_index == index);
        locations.extend(of.map(|found| (dir.log_dir.to_string(), found.is_future_key)));
    }
    locations
}

/// Waits until a partition is in the log directory `dir` alone.
fn await_move(connection: &mut Connection, topic: &str, index: i32, dir: &Path) {
    assert_eventually!(
        locations(connection, topic, index) == [(dir.display().to_string(), false)],
        "{topic}-{index} was not moved to {}",
        dir.display()
    );
}

fn values(connection: &mut Connection, topic: &str, index: i32) -> Vec<String> {
    let all = connection.fetch_all(topic, index);
    let records = batch::split(&all).into_iter().flat_map(batch::decode);
    records.map(|(_, record)| String::from_utf8(record.value.unwrap()).unwrap()).collect()
}

#[test(long)]
fn a_partition_moves_under_load_without_losing_records() {
    let mut broker = two(&[]);
    let mut connection = Connection::open(&broker);
    let topic = unique("moves");
    connection.create_topic_with(&topic, 1, &[("segment.bytes", "1048576")]);
    let producer = connection.init_producer_id();
    let (over, dirs) = (AtomicBool::new(false), [other(&broker), broker.data_dir()]);
    let sent = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut connection = Connection::open(&broker);
            let mut sent = 0;
            // The limit keeps a failing test from filling the disk.
            while !over.load(Ordering::Relaxed) && sent < RECORDS_MAX {
                let identity = Identity { sequence: sent, ..producer };
                let value = format!("{sent:05} {}", "x".repeat(1000));
                let batch = batch::encode(identity, &[Record::of(value)]);
                match connection.produce(&topic, 0, batch) {
                    Ok(_) => sent += 1,
                    Err(error) => assert!(RETRIABLE.contains(&error.as_str()), "a producer got the error {error}"),
                }
            }
            sent
        });
        for round in 0..6 {
            let from = connection.latest_offset(&topic, 0).unwrap_or(0);
            let more = || Connection::open(&broker).latest_offset(&topic, 0).unwrap_or(0) > from + 300;
            while !more() && !writer.is_finished() {}
            assert_eq!(alter(&mut connection, &dirs[round % 2], &topic, 0), "None");
            await_move(&mut connection, &topic, 0, &dirs[round % 2]);
        }
        over.store(true, Ordering::Relaxed);
        writer.join().unwrap()
    });
    let expected: Vec<String> = (0..sent).map(|index| format!("{index:05}")).collect();
    let numbers = |connection: &mut Connection| -> Vec<String> {
        values(connection, &topic, 0).iter().map(|value| value[..5].to_owned()).collect()
    };
    assert_eq!(numbers(&mut connection), expected, "every record must be there once and in order");
    broker.kill();
    broker.start_again();
    let mut connection = Connection::open(&broker);
    assert_eq!(numbers(&mut connection), expected);
    assert_eq!(partitions_in(&broker.data_dir(), &topic), [0]);
    assert_eq!(partitions_in(&other(&broker), &topic), Vec::<i32>::new());
    let again = batch::encode(Identity { sequence: sent - 1, ..producer }, &[Record::of("again")]);
    assert_eq!(
        connection.produce(&topic, 0, again),
        Ok(i64::from(sent) - 1),
        "the broker must recognize the producer's last batch"
    );
}

#[test]
fn a_move_that_is_requested_while_the_log_is_replaced_follows() {
    let broker = Broker::with_dirs(&["second", "third"], &[]);
    let mut connection = Connection::open(&broker);
    let topic = unique("twice");
    connection.create_topic(&topic, 1);
    let [second, third] = ["second", "third"].map(|name| broker.home().join(name));
    let mut produced = 0;
    // Back to the directory that the log is leaving, and on to a third one.
    for (round, last) in [(1, broker.data_dir()), (2, third)] {
        assert_eq!(alter(&mut connection, &second, &topic, 0), "None");
        // The first refused record shows that the old log is closed. A pause between the records would miss that.
        let deadline = Instant::now() + PATIENCE;
        while partitions_in(&second, &topic).is_empty() && connection.produce(&topic, 0, batch_of("job")).is_ok() {
            assert!(Instant::now() < deadline, "the first move has not ended");
            produced += 1;
        }
        assert_eq!(alter(&mut connection, &last, &topic, 0), "None");
        assert_eventually!(finished_moves(&broker) == 2 * round, "a move is missing:\n{}", broker.stderr());
        await_move(&mut connection, &topic, 0, &last);
    }
    assert_eq!(values(&mut connection, &topic, 0).len(), produced);
}

#[test(long)]
fn a_kill_during_a_move_loses_no_records() {
    let mut broker = two(&[]);
    let mut connection = Connection::open(&broker);
    let topic = unique("killed");
    connection.create_topic_with(&topic, 1, &[("segment.bytes", "1048576")]);
    let count = 3000;
    for index in 0..count {
        assert_eq!(connection.produce(&topic, 0, batch_of(&format!("{index} {}", "x".repeat(4000)))), Ok(index));
    }
    for round in 0..6 {
        let to = if partitions_in(&other(&broker), &topic).is_empty() { other(&broker) } else { broker.data_dir() };
        let mut connection = Connection::open(&broker);
        assert_eq!(alter(&mut connection, &to, &topic, 0), "None");
        // These requests delay the kill, longer in each round.
        (0..round * 4).for_each(|_| _ = locations(&mut connection, &topic, 0));
        broker.kill();
        broker.start_again();
        let mut connection = Connection::open(&broker);
        assert_eq!(connection.latest_offset(&topic, 0), Ok(count));
        assert_eq!(values(&mut connection, &topic, 0).len() as i64, count);
        assert_eq!(locations(&mut connection, &topic, 0).len(), 1);
    }
}

#[test(needs_tools)]
fn a_move_to_a_full_disk_leaves_the_partition_in_place() {
    require_strace();
    let broker = two(&[]);
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    let tracer =
        Tracer::attach_with(&broker, &["-e", "trace=pwritev,pwrite64", "-e", "inject=pwritev,pwrite64:error=ENOSPC"]);
    assert_eq!(alter(&mut connection, &other(&broker), &topic, 0), "None", "the move must start");
    await_move(&mut connection, &topic, 0, &broker.data_dir());
    drop(tracer.finish());
    assert_eventually!(
        broker.stderr().contains("cannot be moved"),
        "the broker did not log the failed move:\n{}",
        broker.stderr()
    );
    assert_eq!(connection.produce(&topic, 0, batch_of("goes on")), Ok(1));
    assert_eq!(alter(&mut connection, &other(&broker), &topic, 0), "None");
    await_move(&mut connection, &topic, 0, &other(&broker));
    assert_eq!(values(&mut connection, &topic, 0), ["of 0", "goes on"]);
}

#[test]
fn groups_work_after_their_offsets_partition_has_moved() {
    let broker = two(&["--set", "offsets.topic.num.partitions=1"]);
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    let group = unique("group");
    find_coordinator(&mut connection, &group);
    commit(&mut connection, &group, &topic, 1);
    for dir in [other(&broker), broker.data_dir(), other(&broker)] {
        assert_eq!(alter(&mut connection, &dir, "__consumer_offsets", 0), "None");
        await_move(&mut connection, "__consumer_offsets", 0, &dir);
        assert_eq!(committed(&mut connection, &group), [1]);
    }
    commit(&mut connection, &group, &topic, 1);
}

fn commit(connection: &mut Connection, group: &str, topic: &str, offset: i64) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let response = connection.call(7, &commit_request(group, topic, 0, offset));
        match error_name(response.topics[0].partitions[0].error_code).as_str() {
            "None" => return,
            error => {
                assert!(Instant::now() < deadline && is_loading(error), "unexpected error of OffsetCommit: {error}")
            }
        }
    }
}

fn committed(connection: &mut Connection, group: &str) -> Vec<i64> {
    let requested = OffsetFetchRequestGroup::default()
        .with_group_id(GroupId(StrBytes::from_string(group.to_owned())))
        .with_topics(None);
    let deadline = Instant::now() + PATIENCE;
    loop {
        let response = connection.call(8, &OffsetFetchRequest::default().with_groups(vec![requested.clone()]));
        let group = &response.groups[0];
        match error_name(group.error_code).as_str() {
            "None" => {
                return group
                    .topics
                    .iter()
                    .flat_map(|topic| &topic.partitions)
                    .map(|one| one.committed_offset)
                    .collect();
            }
            error => {
                assert!(Instant::now() < deadline && is_loading(error), "unexpected error of OffsetFetch: {error}")
            }
        }
    }
}

fn is_loading(error: &str) -> bool {
    ["CoordinatorLoadInProgress", "NotCoordinator", "CoordinatorNotAvailable"].contains(&error)
}

/// Apache Kafka's `kafka-reassign-partitions.sh` moves a partition to another log directory of its broker, and verifies
/// the move.
#[test(needs_tools)]
fn kafkas_tool_moves_a_partition() {
    let broker = two(&[]);
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    let plan = broker.home().join("plan.json");
    let dir = other(&broker);
    let text = format!(
        r#"{{"version":1,"partitions":[{{"topic":"{topic}","partition":0,"replicas":[1],"log_dirs":["{}"]}}]}}"#,
        dir.display()
    );
    std::fs::write(&plan, text).unwrap();
    let output = reassign(&broker, &plan, "--execute");
    assert!(output.contains("Successfully started moving log directory"), "{output}");
    await_move(&mut connection, &topic, 0, &dir);
    let output = reassign(&broker, &plan, "--verify");
    assert!(output.contains(&format!("Reassignment of replica {topic}-0-1 completed successfully")), "{output}");
    assert_eq!(values(&mut connection, &topic, 0), ["of 0"]);
}

fn reassign(broker: &Broker, plan: &Path, what: &str) -> String {
    let mut command = kafka_tool("org.apache.kafka.tools.reassign.ReassignPartitionsCommand");
    command.args(["--bootstrap-server", broker.bootstrap(), "--reassignment-json-file"]).arg(plan).arg(what);
    let ended = run(&mut command, b"");
    format!("{}{}", String::from_utf8_lossy(&ended.stdout), String::from_utf8_lossy(&ended.stderr))
}
