//! Damage that leaves a partition without a whole replica.

use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::FileExt;

use harness::Broker;
use harness::batch::{self, Record};
use harness::calls::fetch_request;
use harness::connection::Connection;

use super::{BATCHES, KEYS, SCRUBBING, first_segment, has_logged, large, options, until, write};
use crate::cluster::ended;
use crate::operations::links::{self, on};
use crate::replication::Nodes;
use crate::transactions::writer::{Writer, coordinator_of};

pub(super) const ALLOW: &str = "--set ottla.unclean.repair.enable=true";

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
    on(nodes.running(), &format!("topic alter {same} {ALLOW}"));
    assert_whole_except(&nodes, &same, 3..5);
    assert!(has_logged(nodes.node(leader), &["given up", "300 to 499"]));
    nodes.crash();
    nodes.until_in_sync(&same);
    nodes.assert_equal_logs(&same);
}

#[test(slow)]
fn an_unclean_repair_keeps_what_any_replica_in_sync_has() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = filled(&nodes);
    let leader = nodes.partitions(&topic)[0].leader;
    let ids = [vec![leader], nodes.others(leader)].concat();
    // No check reads the active segment, so no node repairs its damage before the others have theirs.
    ids.iter().zip([1..8, 4..8, 1..5]).for_each(|(id, numbers)| damage(nodes.node(*id), &topic, numbers));
    on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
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
    until("all replicas are whole", || {
        (1..=3).all(|id| fs::read(first_segment(nodes.node(id), &topic)).is_ok_and(|bytes| bytes == intact))
    });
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
    on(nodes.node(1), &format!("topic alter {topic} {ALLOW}"));
    until("the records are given up", || has_logged(nodes.node(1), &["given up", "3 to 6"]));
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
    on(&broker, &format!("topic alter t {ALLOW}"));
    until("the markers are given up", || has_logged(&broker, &["given up", "1 to 1, 3 to 3"]));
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
fn an_unclean_repair_takes_the_records_that_stopped_followers_have_set_aside() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = filled(&nodes);
    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    // Whichever node leads, it has two more damaged ranges behind the common one, and one needs both followers.
    for (id, own) in (1..=3).zip([[6..7, 10..12], [7..8, 11..13], [10..11, 12..14]]) {
        damage(nodes.node(id), &topic, 3..4);
        own.into_iter().for_each(|numbers| damage(nodes.node(id), &topic, numbers));
        fs::remove_file(nodes.node(id).data_dir().join(".ottla-session")).unwrap();
    }
    nodes.start_together(None);
    let has_set_aside = |id: &i32| nodes.node(*id).partition_dir(&topic, 0).join("previous").exists();
    until("the followers have set their records aside", || (1..=3).filter(has_set_aside).count() == 2);
    on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
    assert_whole_except(&nodes, &topic, 3..4);
}

#[test(slow)]
fn a_compacted_leader_takes_a_committed_record_whose_marker_the_followers_have_set_aside() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let configs = ["--config", "segment.bytes=1048576", "--config", "cleanup.policy=compact"];
    let topic = nodes.create("compacted", &[&["--partitions", "1"][..], &configs].concat());
    let (leader, keyed) = (nodes.partitions(&topic)[0].leader, |key: &str| {
        [Record { key: Some(key.to_owned().into()), ..Record::of(key) }]
    });
    let coordinator = Connection::open(nodes.node(coordinator_of(&mut nodes.connection(), "writer")));
    let mut writer = Writer::with(coordinator, Connection::open(nodes.node(leader)), "writer", 600_000);
    ["kept", "lost"].into_iter().for_each(|key| _ = writer.write(&topic, 0, &keyed(key)));
    writer.commit();
    write(&mut Connection::open(nodes.node(leader)), &topic);
    until("all replicas are compacted", || {
        (1..=3).all(|id| nodes.node(id).log_bytes(&topic, 0) < 12 * large(0).len() as u64)
    });
    let followers = nodes.others(leader);
    followers.iter().for_each(|id| nodes.node_mut(*id).kill());
    damage(nodes.node(leader), &topic, 0..2);
    followers.iter().for_each(|id| damage(nodes.node(*id), &topic, 1..2));
    followers.iter().for_each(|id| nodes.node_mut(*id).start_again());
    for id in &followers {
        until("the follower knows its damage", || has_logged(nodes.node(*id), &["the disk has damaged"]));
        nodes.node_mut(*id).kill();
        nodes.node_mut(*id).start_again();
    }
    let has_set_aside = |id: &i32| nodes.node(*id).partition_dir(&topic, 0).join("previous").exists();
    until("the followers have set their records aside", || followers.iter().all(has_set_aside));
    on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
    until("records are given up", || has_logged(nodes.node(leader), &["were given up"]));
    nodes.until_in_sync(&topic);
    assert_eq!(on(nodes.running(), &format!("consume {topic} --read-committed"))[0]["value"], "kept");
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

#[test]
fn a_check_that_fails_stays_pending_and_is_repeated() {
    let broker = Broker::own(&options(&SCRUBBING));
    on(&broker, "topic create t");
    links::write(&broker, "t", "a");
    let (path, moved) = (first_segment(&broker, "t"), broker.data_dir().join("moved"));
    // Only a check opens the file again.
    fs::rename(&path, &moved).unwrap();
    std::os::unix::fs::symlink(&path, &path).unwrap();
    on(&broker, &format!("topic alter t {ALLOW}"));
    until("the check fails", || has_logged(&broker, &["could not be checked"]));
    let is_pending = || format!("{:?}", ended(&broker, &["cluster", "--check"])).contains("has yet to check 1 log");
    assert!(is_pending());
    fs::rename(&moved, &path).unwrap();
    until("the check is done", || !is_pending());
}

#[test(slow)]
fn an_unclean_repair_waits_for_a_replica_that_is_down_until_it_returns_or_is_removed() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (kept, reduced) = (filled(&nodes), filled(&nodes));
    nodes.node_mut(3).stop();
    for topic in [&kept, &reduced] {
        let leader = nodes.until_led_by_another(topic, 0, 3);
        (1..=2).for_each(|id| damage(nodes.node(id), topic, 3..4));
        on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
        until("the repair waits", || has_logged(nodes.node(leader), &[topic, "broker 3 is down"]));
    }
    on(nodes.running(), &format!("topic replicas 2 {reduced}"));
    until("the records are given up", || (1..=2).any(|id| has_logged(nodes.node(id), &[&reduced, "were given up"])));
    nodes.start_together(None);
    assert_whole_except(&nodes, &kept, 0..0);
}

#[test(slow)]
fn old_files_on_all_replicas_do_not_override_a_marker_that_one_still_serves() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topic = filled(&nodes);
    let original = fs::read(first_segment(nodes.node(1), &topic)).unwrap();
    damage(nodes.node(1), &topic, 20..21);
    // The new replica gets smaller segments, so its marker is not in the first one.
    on(nodes.node(1), &format!("topic alter {topic} {ALLOW} --set segment.bytes=1048576"));
    until("the batch is given up", || has_logged(nodes.node(1), &["were given up"]));
    nodes.add(Broker::own(&[&options(&SCRUBBING)[..], &["--join", &nodes.addresses()]].concat()));
    on(nodes.node(1), &format!("topic replicas 2 {topic}"));
    for id in [2, 1] {
        nodes.node_mut(id).stop();
        fs::write(first_segment(nodes.node(id), &topic), &original).unwrap();
    }
    nodes.start_together(None);
    nodes.until_in_sync(&topic);
    until("all are repaired", || !super::last_batch::checked(nodes.running()).contains("damaged segment"));
    nodes.assert_equal_logs(&topic);
}
