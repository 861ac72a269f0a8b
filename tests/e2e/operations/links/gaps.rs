//! Sources that lose a segment before a link and a backup have copied it.

use std::fs;
use std::path::{Path, PathBuf};

use harness::batch::Record;
use harness::{Broker, signal};
use rustix::process::Signal;

use super::access::AUTHORIZER;
use super::{
    CREATE, PROMOTE, Profiles, assert_refused, bounds, catch_up, commit, on, pair, records, status, transact,
    until_shown, write,
};
use crate::cluster::ended;
use crate::mixed_cluster::kafka_node::KafkaNode;
use crate::transactions::writer::Writer;

/// Writes three segments with one record each, of which the link and the backup get the first. Returns the command
/// that continues the backup.
pub fn fall_behind(source: &Broker, target: &Broker, profiles: &Profiles) -> String {
    let (large, backup) = ("x".repeat(600_000), format!("backup {} --topic holed", profiles.path("holed").display()));
    on(source, "topic create holed -c segment.bytes=1048576");
    write(source, "holed", &large);
    on(target, "link create old --topics holed --checkpoint-interval 200ms");
    catch_up(target);
    on(target, "link pause old");
    on(source, &backup);
    (0..2).for_each(|_| write(source, "holed", &large));
    backup
}

fn second_segment(data_dir: &Path) -> PathBuf {
    data_dir.join(format!("holed-0/{:020}.log", 1))
}

pub fn assert_promotes_only_with_consent(target: &Broker, reason: &str) {
    assert_refused(target, PROMOTE, reason);
    assert_eq!(status(target)["state"], "running");
    let notes = on(target, &format!("{PROMOTE} --accept-gap"))[0]["notes"].to_string();
    assert!(notes.contains(reason), "{notes}");
    // A repeated command has nothing left to refuse.
    on(target, PROMOTE);
}

#[test(long)]
fn copies_wait_for_a_missing_segment_of_an_only_replica() {
    let (mut source, target, profiles) = pair();
    let backup = fall_behind(&source, &target, &profiles);
    let segment = source.partition_dir("holed", 0).parent().map(second_segment).unwrap();
    source.stop();
    let bytes = fs::read(&segment).unwrap();
    fs::remove_file(&segment).unwrap();
    source.start_again_there();
    on(&target, "link resume old");
    assert_refused(&source, "consume holed", "CORRUPT_MESSAGE");
    assert_refused(&source, &backup, "can't read offset 1");
    until_shown(&target, "offset 1 can't be read");
    assert_refused(&target, &format!("{PROMOTE} --timeout 1s"), "offset 1 can't be read");

    source.stop();
    fs::write(&segment, bytes).unwrap();
    source.start_again_there();
    on(&target, PROMOTE);
    on(&source, &backup);
    on(&target, &format!("{} --to restored", backup.replacen("backup", "restore", 1)));
    assert_eq!(["holed", "restored"].map(|topic| records(&target, topic).len()), [3, 3]);
}

#[test]
fn copies_notice_oldest_files_that_come_back() {
    let (mut source, target, profiles) = pair();
    let earlier = fall_behind(&source, &target, &profiles);
    let later = format!("backup {}", profiles.path("later").display());
    let segment = source.partition_dir("holed", 0).join(format!("{:020}.log", 0));
    let bytes = fs::read(&segment).unwrap();
    source.stop();
    fs::remove_file(&segment).unwrap();
    source.start_again_there();
    on(&target, "link resume old");
    catch_up(&target);
    [&earlier, &later].into_iter().for_each(|backup| drop(on(&source, backup)));
    source.stop();
    fs::write(&segment, bytes).unwrap();
    source.start_again_there();
    assert_promotes_only_with_consent(&target, "lack the oldest records of the source: `holed`");
    let said = format!("{:?}", ended(&source, &later.split(' ').collect::<Vec<_>>()));
    assert!(said.contains("--anew") && said.contains("lacks records"), "{said}");
    on(&source, &earlier);
    on(&target, &format!("{} --to restored", earlier.replacen("backup", "restore", 1)));
    assert_eq!(records(&target, "restored").len(), 3);
}

#[test]
fn records_before_a_chosen_start_are_no_loss() {
    let (source, mut target, _profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "old");
    commit(&source, "behind", "orders", 0);
    commit(&source, "current", "orders", 1);
    on(&target, "link create old --topics orders --since 2100-01-01T00:00 --checkpoint-interval 200ms");
    catch_up(&target);
    write(&source, "orders", "new");
    catch_up(&target);
    target.kill();
    target.start_again_there();
    let notes = on(&target, PROMOTE)[0]["notes"].to_string();
    assert!(!notes.contains("oldest records") && notes.contains("has left out: `behind`\""), "{notes}");
    assert_eq!(records(&target, "orders").len(), 1);
}

#[test]
fn a_failover_names_oldest_records_that_came_back_within_a_chosen_time() {
    let (mut source, mut target, _profiles) = pair();
    let topics = ["holed", "app-repartition"];
    for topic in topics {
        on(&source, &format!("topic create {topic} -c segment.bytes=1048576"));
        (0..2).for_each(|_| write(&source, topic, &"x".repeat(600_000)));
    }
    let segments = topics.map(|topic| source.partition_dir(topic, 0).join(format!("{:020}.log", 0)));
    source.stop();
    let contents = segments.each_ref().map(|segment| fs::read(segment).unwrap());
    segments.iter().for_each(|segment| fs::remove_file(segment).unwrap());
    source.start_again_there();
    on(&target, &format!("{CREATE} --since 2000-01-01T00:00"));
    catch_up(&target);
    source.stop();
    segments.iter().zip(contents).for_each(|(segment, bytes)| fs::write(segment, bytes).unwrap());
    source.start_again_there();
    assert_refused(&target, PROMOTE, "oldest records of the source: `holed`;");
    source.kill();
    target.kill();
    target.start_again_there();
    let notes = on(&target, "link failover old --yes")[0]["notes"].to_string();
    assert!(notes.contains("oldest records of the source: `holed`\""), "{notes}");
}

#[test]
fn a_source_that_begins_to_compact_has_lost_nothing() {
    let profiles = Profiles::new();
    let settings = ["log.cleaner.backoff.ms=50", AUTHORIZER, "allow.everyone.if.no.acl.found=true"];
    let mut source = profiles.broker(settings.map(|setting| ["--set", setting]).as_flattened());
    let (target, topics) = (profiles.broker(&[]), ["hidden", "table"]);
    profiles.add("old", source.bootstrap());
    for topic in topics {
        on(&source, &format!("topic create {topic} -c segment.ms=1 -c min.cleanable.dirty.ratio=0"));
        write(&source, &format!("{topic} -K"), "key:copied");
    }
    // No regular checkpoint brings the new configs in time.
    on(&target, "link create old --topics .* --checkpoint-interval 10m");
    let is_copied = |topic| ended(&target, &["consume", topic]).1.contains("copied");
    testkit::wait_until("the records are copied", || topics.into_iter().all(is_copied));
    signal(&target, Signal::STOP);
    for topic in topics {
        on(&source, &format!("topic alter {topic} --set cleanup.policy=compact"));
        // The fetch that is under way may still bring the record at offset 1.
        testkit::wait_until("the source has compacted", || {
            write(&source, &format!("{topic} -K"), "key:later");
            records(&source, topic)[0]["offset"].as_i64() > Some(1)
        });
    }
    // A topic whose configs can't be read waits, and holds up no other one.
    on(&source, "acl add --user ANONYMOUS --do read --topic hidden");
    source.stop();
    source.start_again_there();
    signal(&target, Signal::CONT);
    testkit::wait_until("one mirror continues, and the other one waits", || {
        let shown = status(&target);
        assert!(!shown.to_string().contains("diverged"), "{shown}");
        let is_waiting = shown["mirrors"][0].to_string().contains("TOPIC_AUTHORIZATION_FAILED");
        is_waiting && bounds(&target, "table", 0)[1] == bounds(&source, "table", 0)[1]
    });
    on(&source, "acl remove --user ANONYMOUS");
    on(&target, PROMOTE);
    assert_eq!(records(&target, "hidden").last(), records(&source, "hidden").last());
}

#[test]
fn the_gaps_of_a_restored_topic_are_no_loss() {
    let (source, target, profiles) = pair();
    let [first, second] = ["first", "second"].map(|name| profiles.path(name).display().to_string());
    on(&source, "topic create orders");
    transact(&source, "orders", &["a", "aborted", "b"]);
    on(&source, &format!("backup {first}"));
    on(&source, &format!("restore {first} --topic orders --to restored"));
    on(&target, "link create old --topics restored");
    catch_up(&target);
    let said = format!("{} {:?}", status(&target), ended(&source, &["backup", &second]));
    assert!(!said.contains("has lost") && said.contains("Some(0)"), "{said}");
}

/// Kafka skips a missing segment without a word, also if it has other replicas.
pub fn assert_names_gaps(kafka: &mut KafkaNode) {
    let source = kafka.as_broker();
    let profiles = Profiles::with_old(source.bootstrap());
    let mut target = profiles.broker(&[]);
    let backup = fall_behind(&source, &target, &profiles);
    leave_open(&source);
    kafka.stop();
    fs::remove_file(second_segment(&kafka.data_dir())).unwrap();
    fs::remove_file(kafka.data_dir().join(format!("held-0/{:020}.log", 1))).unwrap();
    fs::write(kafka.data_dir().join(format!("holed-0/{:020}.log", 2)), []).unwrap();
    kafka.start_again();
    kafka.await_port();
    on(&target, "link resume old");
    until_shown(&target, "no records come from offset 1");
    assert_refused(&source, &backup, "sends no records from offset 1");
    write(&source, "holed", "new");
    catch_up(&target);
    target.kill();
    target.start_again_there();
    assert_promotes_only_with_consent(&target, "holed-0 at offsets 1 to 1");
    assert_eq!(records(&target, "holed").len(), 2);
    for backup in [backup, format!("backup {} --topic holed", profiles.path("first").display())] {
        let said = format!("{:?}", ended(&source, &backup.split(' ').collect::<Vec<_>>()));
        assert!(said.contains("no records at offsets 1 to 1") && said.contains("lacks records"), "{said}");
    }
    assert_forgets_deleted_gap(&source, &profiles);
    assert_copies_up_to_open_transaction(&source, &profiles);
}

fn assert_forgets_deleted_gap(source: &Broker, profiles: &Profiles) {
    let target = profiles.broker(&[]);
    on(&target, "link create old --topics holed");
    assert_refused(&target, PROMOTE, "holed-0 at offsets 1 to 1");
    on(source, &format!("topic delete-records holed -p 0 --before {}", bounds(source, "holed", 0)[1]));
    on(&target, PROMOTE);
}

/// Writes three segments with one record each. The last one belongs to an open transaction.
fn leave_open(source: &Broker) {
    let large = "x".repeat(600_000);
    on(source, "topic create held -c segment.bytes=1048576");
    (0..2).for_each(|_| write(source, "held", &large));
    Writer::start(source, "open", 600_000).write("held", 0, &[Record::of(large)]);
}

/// Kafka sends nothing from a gap on that reaches up to an open transaction.
fn assert_copies_up_to_open_transaction(source: &Broker, profiles: &Profiles) {
    let (code, said) = ended(source, &["backup", profiles.path("held").to_str().unwrap(), "--topic", "held"]);
    assert!(code == Some(0) && said.contains("no records at offsets 1 to 1"), "{said}");
}
