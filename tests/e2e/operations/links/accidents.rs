//! A mirror follows no accident of its source: it stops, says why, and keeps its records.

use std::fs;
use std::process::Command;

use harness::tools::output_of;
use harness::{Broker, unused_address};
use serde_json::Value;

use super::{
    CREATE, PROMOTE, assert_refused, bounds, catch_up, commit, committed, on, pair, records, status, until_shown,
    values, write,
};
use crate::cluster::ended;
use crate::operations::http::scrape;

#[track_caller]
fn assert_stops(target: &Broker, topic: &str, kind: &str) {
    let is_it =
        |mirror: &Value| mirror["topic"] == topic && mirror["stopped"] == kind && mirror["lag_records"].is_null();
    assert_eventually!(status(target)["mirrors"].as_array().unwrap().iter().any(is_it), "{}", status(target));
}

/// Has the source lose topics and records in the ways that any Kafka allows.
pub fn assert_follows_no_deletion(source: &Broker, target: &Broker) {
    for topic in ["gone", "again", "expired", "healthy"] {
        on(source, &format!("topic create {topic}"));
        write(source, topic, "a b");
    }
    on(target, "link create old --topics gone|again|expired|healthy --checkpoint-interval 200ms");
    catch_up(target);
    on(source, "topic delete gone again");
    // Kafka with ZooKeeper deletes a topic after its response.
    assert_eventually!(ended(source, &["topic", "create", "again"]).0 == Some(0), "the topic is still there");
    write(source, "again", "longer than the old one");
    assert_stops(target, "gone", "deleted");
    assert_stops(target, "again", "re-created");
    on(target, "link pause old");
    assert_eq!(status(target)["lag_records"], Value::Null);
    write(source, "expired", "missed kept");
    on(source, "topic delete-records expired -p 0 --before 3");
    write(source, "healthy", "c");
    commit(source, "continues", "healthy", 3);
    on(target, "link resume old healthy");
    assert_stops(target, "expired", "expired");
    assert_eventually!(committed(target, "continues", "healthy") == Some(3), "{}", status(target));
    assert_eq!(["gone", "again", "expired"].map(|topic| values(target, topic)), ["a b"; 3]);
    assert_refused(target, PROMOTE, "has stopped");
    let (code, said) = ended(target, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("ottla link resync old again"), "{said}");

    assert_refused(target, "link resume old expired", "offsets 2 to 2");
    on(target, "link resume old expired --accept-gap");
    on(target, "link resync old --all --yes");
    on(target, "topic delete gone");
    catch_up(target);
    assert_eq!(values(target, "again.diverged"), "a b");
    for topic in ["again", "expired"] {
        assert_eq!(records(target, topic), records(source, topic));
    }
}

#[test]
fn deleted_topics_and_missed_records_stop_their_mirrors() {
    let (source, target, _profiles) = pair();
    assert_follows_no_deletion(&source, &target);
}

#[test]
fn an_acknowledged_deletion_is_a_note_until_the_source_has_another_topic_of_that_name() {
    let (source, target, _profiles) = pair();
    for topic in ["gone", "again", "healthy"] {
        on(&source, &format!("topic create {topic}"));
        write(&source, topic, "a b");
    }
    on(&target, CREATE);
    catch_up(&target);
    on(&source, "topic delete gone again");
    ["gone", "again"].into_iter().for_each(|topic| assert_stops(&target, topic, "deleted"));
    assert!(ended(&target, &["cluster", "--check"]).1.contains("ottla link acknowledge old again"));
    assert_refused(&target, "link acknowledge old gone healthy", "`healthy` has not stopped");
    assert_refused(&target, "link acknowledge old gone other", "no mirror `other`");
    assert!(
        status(&target)["problems"].to_string().contains("so have 1 more"),
        "a refused command has changed something"
    );

    on(&target, "link acknowledge old gone again");
    on(&target, "link pause old");
    on(&target, "link resume old");
    catch_up(&target);
    assert_eq!(ended(&target, &["cluster", "--check"]).0, Some(0));
    assert!(until_shown(&target, "stay here until you delete them")["lag_records"] == 0);
    assert_refused(&target, "produce gone", "read-only mirror");

    on(&source, "topic create again");
    assert_stops(&target, "again", "re-created");
    assert_refused(&target, PROMOTE, "`again` has stopped");
    on(&target, "link resync old again --yes");
    on(&target, PROMOTE);
    assert_eq!(values(&target, "gone"), "a b");
}

#[test]
fn records_that_kafka_streams_has_processed_and_deleted_are_no_accident() {
    const TOPICS: [&str; 2] = ["app-repartition", "expiring-repartition"];
    let (source, target, _profiles) = pair();
    on(&source, "topic create app-repartition -c retention.ms=-1");
    on(&source, "topic create expiring-repartition");
    on(&target, CREATE);
    on(&target, "link pause old");
    for topic in TOPICS {
        write(&source, topic, "processed waiting");
        commit(&source, "app", topic, 1);
        on(&source, &format!("topic delete-records {topic} -p 0 --before 1"));
    }
    on(&target, "link resume old");
    assert_stops(&target, TOPICS[1], "expired");
    assert_eventually!(bounds(&target, TOPICS[0], 0) == [1, 2], "{}", status(&target));
    assert_eq!(committed(&target, "app", TOPICS[0]), Some(1));
}

/// The source has the same topic ids and leader epochs afterwards.
#[test]
fn a_source_that_is_put_back_to_a_snapshot_or_loses_a_log_stops_the_mirrors() {
    const TOPICS: [&str; 4] = ["shorter", "equal", "longer", "lost"];
    let (mut source, mut target, profiles) = pair();
    for topic in TOPICS {
        on(&source, &format!("topic create {topic}"));
        write(&source, topic, if topic == "lost" { "a b" } else { "a" });
    }
    source.stop();
    output_of(Command::new("cp").arg("-a").arg(source.data_dir()).arg(profiles.path("snapshot")), b"");
    source.start_again_there();
    TOPICS[..3].iter().for_each(|topic| write(&source, topic, "b"));
    commit(&source, "readers", "equal", 1);
    on(&target, CREATE);
    catch_up(&target);
    target.kill();
    source.stop();
    fs::remove_dir_all(source.data_dir()).unwrap();
    fs::rename(profiles.path("snapshot"), source.data_dir()).unwrap();
    fs::remove_dir_all(source.partition_dir("lost", 0)).unwrap();
    source.start_again_there();
    write(&source, "equal", "x");
    commit(&source, "readers", "equal", 2);
    on(&source, "topic delete-records equal -p 0 --before 1");
    ["x", "y"].into_iter().for_each(|value| write(&source, "longer", value));
    target.start_again_there();
    TOPICS.into_iter().for_each(|topic| assert_stops(&target, topic, "diverged"));
    assert_eq!(TOPICS.map(|topic| values(&target, topic)), ["a b"; 4]);
    assert_eq!(committed(&target, "readers", "equal"), Some(1));
}

#[test]
fn an_absent_or_replaced_source_makes_the_lag_unknown() {
    let ((mut source, other, profiles), metrics) = (pair(), unused_address());
    let target = profiles.broker(&["--metrics", &metrics]);
    let metric = |name: &str| scrape(&metrics).value(&format!("ottla_link_{name}"), &[("link", "old")]);
    for (broker, values) in [(&source, "a"), (&other, "x y z")] {
        on(broker, "topic create orders");
        write(broker, "orders", values);
    }
    on(&target, CREATE);
    catch_up(&target);
    assert_eq!(["lag_records", "unknown_partitions"].map(metric), [Some(0.0); 2]);
    source.kill();
    assert_eq!(until_shown(&target, "the lag of `orders-0` is unknown")["lag_records"], Value::Null);
    assert_eq!(["lag_records", "lag_seconds", "unknown_partitions"].map(metric), [None, None, Some(1.0)]);
    profiles.add("old", other.bootstrap());
    until_shown(&target, "leads to another cluster");
    source.start_again();
    profiles.add("old", source.bootstrap());
    write(&source, "orders", "b");
    catch_up(&target);
    assert_eq!(values(&target, "orders"), "a b");
}

#[test]
fn a_mirror_compacts_by_itself_and_stops_if_it_may_have_missed_tombstones() {
    let (profiles, options) = (super::Profiles::new(), ["--set", "log.cleaner.backoff.ms=50"]);
    let (source, target) = (profiles.broker(&options), profiles.broker(&options));
    profiles.add("old", source.bootstrap());
    let configs = "-c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0 -c delete.retention.ms=1";
    on(&source, &format!("topic create table {configs}"));
    write(&source, "table -K", "key:copied");
    on(&target, CREATE);
    catch_up(&target);
    on(&target, "link pause old");
    write(&source, "table -K", "key:missed");
    testkit::wait_until("the source has compacted", || {
        write(&source, "table -K", "key:later");
        !values(&source, "table").contains("missed")
    });
    on(&target, "link resume old");
    assert_stops(&target, "table", "compacted");
    assert_eq!(bounds(&target, "table", 0), [0, 1]);
    on(&source, "topic alter table --set delete.retention.ms=600000");
    on(&target, "link resume old --accept-gap");
    testkit::wait_until("the mirror has compacted", || {
        catch_up(&target);
        write(&source, "table -K", "key:later");
        !values(&target, "table").contains("copied")
    });
}
