//! Tests of backups in a bucket of a real S3 server. They run for releases: `tests/extended in_a_bucket`.

mod doctor;
mod faults;
mod other_stores;
mod place;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use harness::Broker;
use harness::connection::Connection;
use harness::tools::output_of;

use super::{Backup, assert_warns, broker_with, fields, now_ms, records, values, write, write_history};
use crate::cli::ottla;
use crate::storage::kafka_logs::tree;
use place::Place;

/// Returns a broker whose topic `orders` has the record `first`.
fn source() -> Broker {
    let broker = broker_with(&["log.retention.ms=-1"]);
    Connection::open(&broker).create_topic("orders", 1);
    write(&broker, "orders", 0, &["first"]);
    broker
}

/// Checks that the backup is intact, and that its topic `orders` equals that of `broker`.
fn assert_restores(place: &Place, broker: &Broker) {
    place.objects(broker, "backup verify");
    let name = format!("copy-{}", now_ms());
    place.objects(broker, &format!("restore --topic orders --to {name}"));
    assert_eq!(records(broker, &name), records(broker, "orders"));
}

#[test(needs_tools)]
fn all_commands_work_and_unknown_objects_stay() {
    let (place, broker) = (Place::new(), broker_with(&["log.retention.ms=-1"]));
    assert!(place.failure(&broker, "backup verify").contains("has no backup") && place.keys().is_empty());
    write_history(&broker).commit();
    place.objects(&broker, "backup");
    let (before, until) = (records(&broker, "orders"), now_ms());
    let unknown = ["runs/notes.json".to_owned(), place.data_keys()[0].replace("-1.batches", "-mine.batches")];
    unknown.iter().for_each(|key| place.put(key, b"mine"));
    output_of(&mut ottla(&broker, &["produce", "orders", "--partition", "0"]), b"later\n");
    assert_warns(&place.objects(&broker, "backup"), "runs/notes.json");
    assert_eq!(fields(&place.objects(&broker, "backup list"), "summary", "run"), [2]);
    assert_restores(&place.with("AWS_ACCESS_KEY_ID", "reader"), &broker);
    place.objects(&broker, &format!("restore --topic orders --to earlier --until @{until}"));
    assert_eq!(records(&broker, "earlier"), before);
    assert!(place.failure(&broker_with(&[]), "backup").contains("the backup is of cluster"));

    place.objects(&broker, "backup prune --topic orders --execute");
    place.objects(&broker, &format!("backup prune --runs-before @{} --execute", now_ms()));
    assert_eq!(place.keys(), [".lock", "manifest.json", &unknown[0], &unknown[1]]);
    place.remove("manifest.json");
    assert!(place.failure(&broker, "backup").contains("is not empty"));
}

#[test(needs_tools)]
fn a_backup_continues_after_a_copy_from_a_directory_and_back() {
    let (place, broker, first, last) = (Place::new(), source(), Backup::new(), Backup::new());
    first.copy(&broker, &[]);
    for (path, bytes) in tree(Path::new(&first.path)) {
        let key = path.strip_prefix(&first.path).unwrap().to_str().unwrap();
        place.put(&format!("{key}{}", if bytes.is_some() { "" } else { "/" }), &bytes.unwrap_or_default());
    }
    write(&broker, "orders", 0, &["second"]);
    assert_eq!(fields(&place.objects(&broker, "backup"), "warning", "text"), [""; 0]);
    for key in place.keys() {
        let path = Path::new(&last.path).join(&key);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, place.get(&key)).unwrap();
    }
    write(&broker, "orders", 0, &["third"]);
    assert_eq!(fields(&last.copy(&broker, &[]), "topic", "records"), [1]);
    last.restore(&broker, &["--topic", "orders", "--to", "copy"]);
    assert_eq!(values(&broker, "copy"), ["first", "second", "third"]);
}

#[test(needs_tools)]
fn a_missing_or_damaged_object_is_named() {
    let (place, broker) = (Place::new(), source());
    place.objects(&broker, "backup");
    let key = place.data_keys().remove(0);
    let mut flipped = place.get(&key);
    *flipped.last_mut().unwrap() ^= 1;
    for content in [Some(flipped), Some(vec![0; 1 << 20]), None] {
        content.map_or_else(|| place.remove(&key), |bytes| place.put(&key, &bytes));
        for command in ["backup verify", "restore --topic orders --to copy"] {
            let error = place.failure(&broker, command);
            assert!(error.contains(&format!("{}/{key} is damaged", place.url)), "{error}");
        }
    }
    place.put("manifest.json", b"{");
    assert!(place.failure(&broker, "backup").contains("manifest.json is damaged"));
}

/// The listing has more than one page.
#[test(needs_tools)]
fn a_thousand_partitions_need_few_requests_each() {
    let (place, broker, requests) = (Place::new(), broker_with(&[]), Arc::new(AtomicUsize::new(0)));
    Connection::open(&broker).create_topic("orders", 1_000);
    let counted = Arc::clone(&requests);
    let distant = place.through(move |request| {
        counted.fetch_add(usize::from(!request.is("", ".lock")), Ordering::Relaxed);
        testkit::pass_time(Duration::from_millis(30), "the latency of a distant store");
        request.forward()
    });
    let restore = "restore --topic orders --to copy --config retention.ms=999999999999999";
    for (command, per_partition) in [("backup", 1), ("backup", 3), ("backup verify", 1), (restore, 2)] {
        if command == "backup" {
            (0..1_000).for_each(|partition| write(&broker, "orders", partition, &["record"]));
        }
        // Without the harness's time limit, which so many requests may exceed on a busy machine.
        let (began, ended) = (Instant::now(), distant.against(&broker, command).output().unwrap());
        let requests = requests.swap(0, Ordering::Relaxed);
        eprintln!("{command}: {requests} requests in {:?}", began.elapsed());
        assert!(ended.status.success() && requests <= per_partition * 1_000 + 100, "{requests} {ended:?}");
    }
    assert_eq!(records(&broker, "copy").len(), 2_000);
}
