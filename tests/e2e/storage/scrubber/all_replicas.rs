//! Damage that leaves a partition without a whole replica.

#![allow(clippy::single_range_in_vec_init, reason = "a salvage loses a list of ranges")]

use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::FileExt;

use harness::Broker;
use harness::batch::{self, Record};
use harness::calls::fetch_request;
use harness::connection::Connection;

use super::{BATCHES, KEYS, SCRUBBING, first_segment, large, options, until, write};
use crate::cluster::ended;
use crate::operations::links::{self, on};
use crate::replication::Nodes;
use crate::transactions::writer::{Writer, coordinator_of};

/// Changes the last byte of the batches with these `numbers` in the first segment.
pub(super) fn damage(node: &Broker, topic: &str, numbers: Range<usize>) {
    let (path, mut end) = (first_segment(node, topic), 0);
    let (bytes, file) = (fs::read(&path).unwrap(), File::options().write(true).open(&path).unwrap());
    for (number, batch) in record::batches(&bytes).enumerate() {
        end += batch.unwrap().bytes().len();
        if numbers.contains(&number) {
            file.write_all_at(&[!bytes[end - 1]], end as u64 - 1).unwrap();
        }
    }
}

pub(super) fn filled(nodes: &Nodes) -> String {
    let topic = nodes.create("damaged", &["--partitions", "1"]);
    write(&mut Connection::open(nodes.node(nodes.partitions(&topic)[0].leader)), &topic);
    nodes.until_in_sync(&topic);
    topic
}

/// Waits until all nodes serve all batches but those with the numbers `lost`, and checks that the topic takes writes.
#[track_caller]
pub(super) fn assert_whole_except(nodes: &Nodes, topic: &str, lost: Range<usize>) {
    nodes.until_in_sync(topic);
    for id in 1..=3 {
        let mut connection = Connection::open(nodes.node(id));
        for number in 0..BATCHES {
            let mut is_served = || {
                let fetched = connection.fetch(topic, 0, (number * KEYS) as i64, 1);
                fetched.error == "None" && (fetched.records.len() == large(number).len()) != lost.contains(&number)
            };
            assert_eventually!(is_served(), "batch {number} on node {id}");
        }
    }
    links::write(nodes.running(), topic, "new");
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), (BATCHES - lost.len()) * KEYS + 1);
}

#[test(slow)]
fn replicas_with_damage_in_different_places_lose_nothing_and_others_only_what_the_operator_gives_up() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (different, same) = ([(); 3].map(|()| filled(&nodes)), filled(&nodes));
    let replicas = different.each_ref().map(|topic| nodes.partitions(topic).remove(0).replicas);
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    // The leader's damage may lie before, between or behind that of the followers.
    for (shift, (topic, ids)) in different.iter().zip(replicas).enumerate() {
        let numbers = [2, 4, 6].into_iter().cycle().skip(shift);
        ids.iter().zip(numbers).for_each(|(id, number)| damage(nodes.node(*id), topic, number..number + 1));
    }
    for id in 1..=3 {
        damage(nodes.node(id), &same, 3..5);
        // As after a power failure, the next start verifies all batches.
        fs::remove_file(nodes.node(id).data_dir().join(".ottla-session")).unwrap();
    }
    nodes.start_together(None);
    different.iter().for_each(|topic| assert_whole_except(&nodes, topic, 0..0));

    let leader = nodes.until_led_by_another(&same, 0, -1);
    until("the damage stays", || {
        Connection::open(nodes.node(leader)).fetch(&same, 0, 300, 1).error == "CorruptMessage"
    });
    until("the leader knows how far its followers are", || {
        let described = on(nodes.running(), &format!("topic describe {same}")).remove(0).to_string();
        described.matches(&format!(r#""lag":{}"#, (BATCHES - 3) * KEYS)).count() == 2
    });
    assert_eq!(links::salvage(nodes.running(), &same), [300..500]);
    assert_whole_except(&nodes, &same, 3..5);
    nodes.crash();
    nodes.until_in_sync(&same);
    nodes.assert_equal_logs(&same);
}

#[test(slow)]
fn a_salvage_keeps_what_any_replica_in_sync_has() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = filled(&nodes);
    let leader = nodes.partitions(&topic)[0].leader;
    let ids = [vec![leader], nodes.others(leader)].concat();
    // No check reads the active segment, so no node repairs its damage before the others have theirs.
    ids.iter().zip([1..8, 4..8, 1..5]).for_each(|(id, numbers)| damage(nodes.node(*id), &topic, numbers));
    assert_eq!(links::salvage(nodes.running(), &topic), [400..500]);
    assert_whole_except(&nodes, &topic, 4..5);
}

/// Only one node ever checks its log unasked. The nodes may not read the topic, as consumers would have to.
#[test(slow)]
fn a_repair_needs_no_read_permission_and_tells_other_replicas_of_their_damage() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let settings = [authorizer, "allow.everyone.if.no.acl.found=true"];
    let mut nodes = Nodes::of(vec![Broker::own(&options(settings.iter().chain(&SCRUBBING)))]);
    let address = nodes.addresses();
    let joining = [&options(settings.iter().chain(&SCRUBBING[1..]))[..], &["--join", &address]].concat();
    (0..2).for_each(|_| nodes.add(Broker::own(&joining)));
    let topic = nodes.create("damaged", &["--partitions", "1", "--config", "segment.bytes=1048576"]);
    write(&mut Connection::open(nodes.node(nodes.partitions(&topic)[0].leader)), &topic);
    nodes.until_in_sync(&topic);
    let intact = fs::read(first_segment(nodes.node(1), &topic)).unwrap();
    on(nodes.running(), &format!("acl add --user ANONYMOUS --do describe --topic {topic}"));
    [(2, 3..4), (3, 5..6), (1, 3..6)].into_iter().for_each(|(id, numbers)| damage(nodes.node(id), &topic, numbers));
    let is_whole = |id| fs::read(first_segment(nodes.node(id), &topic)).is_ok_and(|bytes| bytes == intact);
    // The node that is asked first meets its damage.
    until("two replicas are whole", || is_whole(1) && (is_whole(2) || is_whole(3)));
}

#[test(slow)]
fn no_repair_waits_for_a_transaction_that_is_open_in_front_of_the_damage() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = nodes.create("damaged", &["--partitions", "1", "--config", "segment.bytes=1048576"]);
    let leader = nodes.node(nodes.partitions(&topic)[0].leader);
    let coordinator = nodes.node(coordinator_of(&mut nodes.connection(), "open"));
    let mut open = Writer::with(Connection::open(coordinator), Connection::open(leader), "open", 600_000);
    open.write(&topic, 0, &[Record::of("open")]);
    write(&mut Connection::open(leader), &topic);
    nodes.until_in_sync(&topic);
    let repairs = |id| nodes.node(id).stderr().matches("segment was repaired").count();
    damage(nodes.node(2), &topic, 3..4);
    until("the records come from another replica", || repairs(2) == 1);
    nodes.assert_equal_logs(&topic);
}

#[test(slow)]
fn a_repair_ends_a_transaction_whose_marker_a_start_could_not_read() {
    assert_repair_ends_transaction("cleanup.policy=delete", 12);
}

#[test(slow)]
fn a_repair_of_a_compacted_log_ends_a_transaction_whose_marker_names_a_wrong_producer() {
    assert_repair_ends_transaction("cleanup.policy=compact", 45);
}

/// Damages a follower's commit marker from the byte `at` on, and starts the follower without its producer snapshots.
fn assert_repair_ends_transaction(policy: &str, at: usize) {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let configs = ["segment.bytes=1048576", "min.compaction.lag.ms=3600000", policy].map(|one| ["--config", one]);
    let topic = nodes.create("damaged", &[&["--partitions", "1"], configs.as_flattened()].concat());
    let leader = nodes.partitions(&topic)[0].leader;
    let coordinator = Connection::open(nodes.node(coordinator_of(&mut nodes.connection(), "writer")));
    let mut writer = Writer::with(coordinator, Connection::open(nodes.node(leader)), "writer", 600_000);
    writer.write(&topic, 0, &[Record { key: Some("key".to_owned().into()), ..Record::of("committed") }]);
    writer.commit();
    let stable_at = |node: &Broker| {
        let request = fetch_request(&topic, 0, 0, 1).with_isolation_level(1);
        Connection::open(node).call(12, &request).responses.remove(0).partitions.remove(0).last_stable_offset
    };
    until("the marker is written", || stable_at(nodes.node(leader)) == 2);
    write(&mut Connection::open(nodes.node(leader)), &topic);
    nodes.until_in_sync(&topic);
    let id = nodes.others(leader)[0];
    nodes.node_mut(id).stop();
    let path = first_segment(nodes.node(id), &topic);
    let mut bytes = fs::read(&path).unwrap();
    let marker = record::batches(&bytes).next().unwrap().unwrap().bytes().len();
    bytes[marker + at..][..6].copy_from_slice(b"damage");
    fs::write(&path, bytes).unwrap();
    let files = fs::read_dir(path.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    files
        .filter(|file| file.extension().is_some_and(|end| end == "snapshot"))
        .for_each(|file| fs::remove_file(file).unwrap());
    nodes.node_mut(id).start_again();
    until("the follower serves all records", || stable_at(nodes.node(id)) == (2 + BATCHES * KEYS) as i64);
}

#[test]
fn transactions_keep_their_results_on_a_new_replica_if_their_markers_are_given_up() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topic = nodes.create("transactions", &["--partitions", "1"]);
    let start = |id| Writer::start(nodes.node(1), id, 600_000);
    let [mut once, mut commits, mut aborts, mut open] = ["once", "commits", "aborts", "open"].map(start);
    let send = |writer: &mut Writer, value: &str| writer.write(&topic, 0, &[Record::of(value)]);
    send(&mut once, "a");
    send(&mut commits, "b");
    send(&mut aborts, "aborted");
    once.commit();
    commits.commit();
    aborts.abort();
    links::write(nodes.node(1), &topic, &"lost".repeat(500));
    send(&mut commits, "aborted");
    commits.abort();
    send(&mut aborts, "c");
    aborts.commit();
    send(&mut open, "open");
    damage(nodes.node(1), &topic, 3..7);
    assert_eq!(links::salvage(nodes.node(1), &topic), [3..7]);
    let (_, said) = ended(nodes.node(1), &["consume", &topic]);
    assert!(said.starts_with("a\nb\nc\nerror: the open transaction of `open`"), "{said}");

    nodes.add(Broker::own(&["--join", &nodes.addresses()]));
    on(nodes.node(1), &format!("topic replicas 2 {topic}"));
    for id in [1, 2] {
        let request = fetch_request(&topic, 0, 0, 1 << 20).with_isolation_level(1);
        let fetch = || Connection::open(nodes.node(id)).call(12, &request).responses.remove(0).partitions.remove(0);
        until("only the last transaction is open", || fetch().last_stable_offset == 11);
        let aborted = fetch().aborted_transactions.unwrap();
        assert_eq!(Vec::from_iter(aborted.iter().map(|one| one.first_offset)), [2, 7], "node {id}");
        assert_eq!(batch::split(&fetch().records.unwrap()).pop().map(batch::base_offset), Some(10), "node {id}");
    }
}

#[test]
fn markers_that_are_damaged_before_a_crash_keep_their_results_also_without_their_journal() {
    let mut broker = Broker::own(&options(&SCRUBBING));
    on(&broker, "topic create t");
    let mut writer = Writer::start(&broker, "writer", 600_000);
    for value in ["a", "aborted", "b"] {
        writer.write("t", 0, &[Record::of(value)]);
        if value == "aborted" { writer.abort() } else { writer.commit() }
    }
    broker.kill();
    [1..2, 3..4].into_iter().for_each(|marker| damage(&broker, "t", marker));
    fs::remove_file(first_segment(&broker, "t").with_extension("txnjournal")).unwrap();
    broker.start_again();
    assert_eq!(links::salvage(&broker, "t"), [1..2, 3..4]);
    for _ in 0..2 {
        assert_eq!(
            Vec::from_iter(on(&broker, "consume t --read-committed").iter().map(|one| &one["value"])),
            ["a", "b"]
        );
        // Without the index only the new markers count, as on a new replica.
        broker.kill();
        fs::remove_file(first_segment(&broker, "t").with_extension("txnindex")).unwrap();
        broker.start_again();
    }
}

#[test(slow)]
fn a_follower_that_has_set_its_records_aside_wins_no_election() {
    // No checkpoint has a high watermark that would show the loss.
    let mut nodes = Nodes::start_with(3, &options(&["log.flush.offset.checkpoint.interval.ms=3600000"]));
    let topic = filled(&nodes);
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    for id in 1..=3 {
        damage(nodes.node(id), &topic, 3..4);
        fs::remove_file(first_segment(nodes.node(id), &topic).with_extension("index")).unwrap();
    }
    nodes.start_together(None);
    let has_set_aside = |id: &i32| nodes.node(*id).partition_dir(&topic, 0).join("previous").exists();
    until("the followers have set their records aside", || (1..=3).filter(has_set_aside).count() >= 2);
    let longest = (1..=3).find(|id| !has_set_aside(id)).expect("one replica keeps its records");
    nodes.node_mut(longest).kill();
    nodes.until(&topic, "nobody leads", |all| all[0].leader < 0);
    nodes.start_together(None);
    assert_eq!(nodes.until_led_by_another(&topic, 0, -1), longest);
}

#[test(slow)]
fn a_salvage_keeps_the_files_that_stopped_followers_have_set_aside() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = filled(&nodes);
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    for id in 1..=3 {
        damage(nodes.node(id), &topic, 3..4);
        fs::remove_file(nodes.node(id).data_dir().join(".ottla-session")).unwrap();
    }
    nodes.start_together(None);
    let has_set_aside = |id: &i32| nodes.node(*id).partition_dir(&topic, 0).join("previous").exists();
    until("the followers have set their records aside", || (1..=3).filter(has_set_aside).count() == 2);
    assert_eq!(links::salvage(nodes.running(), &topic), [300..400]);
    assert_whole_except(&nodes, &topic, 3..4);
    let quarantine = |id| nodes.node(id).data_dir().join(format!("quarantine/{topic}-0"));
    until("all nodes keep their damaged files", || (1..=3).all(|id| quarantine(id).exists()));
}

#[test(slow)]
fn replicas_without_their_indexes_repair_each_others_abort_markers() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = nodes.create("aborted", &["--partitions", "1"]);
    let leader = Connection::open(nodes.node(nodes.partitions(&topic)[0].leader));
    let coordinator = Connection::open(nodes.node(coordinator_of(&mut nodes.connection(), "writer")));
    let mut writer = Writer::with(coordinator, leader, "writer", 600_000);
    for _ in 1..=3 {
        writer.write(&topic, 0, &[Record::of("aborted")]);
        writer.abort();
    }
    links::write(nodes.running(), &topic, "plain");
    nodes.until_in_sync(&topic);
    for (id, marker) in [(1, 1), (2, 3), (3, 5)] {
        damage(nodes.node(id), &topic, marker..marker + 1);
        fs::write(first_segment(nodes.node(id), &topic).with_extension("txnindex"), "").unwrap();
    }
    let request = fetch_request(&topic, 0, 0, 1 << 20).with_isolation_level(1);
    (1..=3).for_each(|id| _ = Connection::open(nodes.node(id)).call(12, &request));
    let is_repaired = |id| {
        record::ReplicatedBatches::check(&fs::read(first_segment(nodes.node(id), &topic)).unwrap_or_default()).is_ok()
    };
    until("all replicas are repaired", || (1..=3).all(is_repaired));
    let records = on(nodes.running(), &format!("consume {topic} --read-committed"));
    assert_eq!(Vec::from_iter(records.iter().map(|one| &one["value"])), ["plain"]);
}

#[test]
fn last_markers_that_are_damaged_before_a_crash_need_no_operator() {
    let mut broker = Broker::own(&[]);
    on(&broker, "topic create t");
    for value in ["a", "aborted", "b"] {
        let mut writer = Writer::start(&broker, value, 600_000);
        writer.write("t", 0, &[Record::of(value)]);
        if value == "aborted" { writer.abort() } else { writer.commit() }
    }
    until("the last marker is written", || on(&broker, "consume t --read-committed").len() == 2);
    broker.kill();
    let intact = fs::read(first_segment(&broker, "t")).unwrap();
    [1..2, 3..4, 5..6].into_iter().for_each(|marker| damage(&broker, "t", marker));
    broker.start_again();
    assert_eq!(Vec::from_iter(on(&broker, "consume t --read-committed").iter().map(|one| &one["value"])), ["a", "b"]);
    assert!(fs::read(first_segment(&broker, "t")).unwrap().starts_with(&intact));
}

#[test(slow)]
fn a_salvage_is_refused_while_a_replica_is_down_until_it_returns_or_is_removed() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (kept, reduced) = (filled(&nodes), filled(&nodes));
    nodes.node_mut(3).stop();
    for topic in [&kept, &reduced] {
        nodes.until_led_by_another(topic, 0, 3);
        (1..=2).for_each(|id| damage(nodes.node(id), topic, 3..4));
        ended(nodes.running(), &["consume", topic]);
        let (status, said) = ended(nodes.running(), &["topic", "salvage", topic, "--yes"]);
        assert!(status == Some(1) && said.contains("node 3 may have the records"), "{said}");
    }
    on(nodes.running(), &format!("topic replicas 2 {reduced}"));
    assert_eq!(links::salvage(nodes.running(), &reduced), [300..400]);
    nodes.start_together(None);
    assert_whole_except(&nodes, &kept, 0..0);
}
