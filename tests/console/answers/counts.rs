//! Numbers of records, and the time by which a group is behind.

use serde_json::json;

use super::{write_aborted, write_aged, write_transactions};
use crate::browser::Browser;
use crate::groups::fixtures::{commit, committed, page_of, topic_with};
use crate::site::Site;

#[test(needs_tools)]
fn records_are_counted_and_not_offsets() {
    let site = Site::single_with(&["--set", "log.cleaner.backoff.ms=50"]);
    let mut browser = Browser::at(&site);
    topic_with(&site, "payments", 1, 0);
    write_transactions(&site, "payments", &["first", "second", "third"]);
    commit(&site, "ledger", "payments", 6);
    browser.open("/ui/actions/reset-offsets?group=ledger&to=earliest");
    browser.sees("reads 3 records again");
    commit(&site, "ledger", "payments", 1);
    browser.open("/ui/actions/reset-offsets?group=ledger&to=shift&value=1");
    browser.sees("skips 0 records");

    site.ottla(
        &["group", "reset", "jobs", "--type", "share", "--topic", "payments", "--to-earliest", "--execute"],
        b"",
    );
    browser.open("/ui/queue?id=jobs");
    browser.sees("The queue has 3 records and no workers.");

    let kept = compact(&site, "prices");
    site.ottla(&["group", "reset", "shop", "--topic", "prices", "--to-latest", "--execute"], b"");
    assert!(committed(&site, "shop", "prices")[0] > 200);
    browser.open("/ui/actions/reset-offsets?group=shop&to=earliest");
    browser.sees(&format!("reads {kept} records again"));

    topic_with(&site, "slow", 1, 0);
    write_aged(&site, "slow", 0, &[("read", 300), ("unread", 150), ("newest", 5)]);
    commit(&site, "late", "slow", 1);
    assert_eq!(page_of(&site.http(), "/group", "late")["lag_ms"].as_u64().map(|ms| ms / 3_600_000), Some(2));
    browser.open("/ui/group?id=late");
    browser.sees("Time behind 2 h");
}

/// Writes 200 records with 10 keys and one more, and returns the number of records that compaction has left.
fn compact(site: &Site, topic: &str) -> usize {
    let configs = ["cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"];
    site.ottla(&[&["topic", "create", topic][..], &configs.map(|config| ["--config", config]).concat()].concat(), b"");
    let write = |lines: String| site.ottla(&["produce", topic, "--input", "json"], lines.as_bytes());
    write((0..200).map(|number| format!("{{\"key\":\"{}\",\"value\":\"x\"}}\n", number % 10)).collect());
    write(r#"{"key":"last","value":"x"}"#.to_owned());
    assert_eventually!(site.json(&["consume", topic]).len() == 11, "the topic is not compacted");
    11
}

#[test]
fn the_reset_of_a_queue_allows_for_aborted_records() {
    let site = Site::single();
    topic_with(&site, "jobs", 1, 0);
    write_aborted(&site, "jobs", 5);
    write_transactions(&site, "jobs", &["done"]);
    site.ottla(&["config", "alter", "--group", "workers", "--set", "share.isolation.level=read_uncommitted"], b"");
    site.ottla(&["group", "reset", "workers", "--type", "share", "--topic", "jobs", "--to-latest", "--execute"], b"");
    let reset = site.http().act("reset-offsets", json!({"group": "workers", "to": "earliest"})).ok();
    assert!(reset["message"].as_str().unwrap().contains("reads at most 6 records again"), "{reset}");
    assert_eq!(site.json(&["consume", "jobs", "--queue", "workers"]).len(), 6);
}
