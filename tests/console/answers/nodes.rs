//! Nodes that are down or being drained.

use harness::connection::Connection;

use crate::browser::Browser;
use crate::groups::fixtures::commit;
use crate::site::{ACLS, Site, password_of};

#[test(needs_tools)]
fn a_dead_node_has_unknown_partitions_for_a_user_who_sees_no_topic() {
    let mut site = Site::with_logins(2, &[&ACLS[..], &["--set", "offsets.topic.replication.factor=1"]].concat());
    site.add_user("watcher");
    site.ottla(&["acl", "add", "--user", "watcher", "--do", "describe", "--cluster"], b"");
    site.ottla(&["topic", "create", "orders", "-p", "6", "-r", "1"], b"");
    commit(&site, "billing", "orders", 0);
    assert!(site.nodes[1].stop().success());
    let mut browser = Browser::new(&site.url());
    browser.log_in("watcher", &password_of("watcher"));
    browser.sees("its partitions are unknown, because this user may not describe 2 topics");
    assert!(!browser.text().contains("cluster remove"));
    browser.open("/ui/nodes/2");
    browser.sees("may not describe 2 topics");
    browser.open("/ui/cluster/balance");
    browser.sees("≥ 0");
    let nodes = site.http_as("watcher").json("/")["nodes"].take();
    assert!(nodes[1]["replicas"].is_null() && nodes[1]["leaders"].is_null(), "{nodes}");

    browser.click("Log out");
    browser.log_in("admin", &password_of("admin"));
    browser.open("/ui/events");
    browser.sees("no node leads: orders-");
}

#[test(needs_tools)]
fn a_drain_shows_its_progress() {
    let mut site = Site::single_with(&["--set", "ottla.reassignment.bytes.per.second=1024"]);
    site.add_node(&[]);
    Connection::open(&site.nodes[1]).create_topic_on("orders", &[2], &[]);
    site.ottla(&["produce", "orders"], format!("{}\n", "x".repeat(999)).repeat(5_000).as_bytes());
    site.ottla(&["cluster", "drain", "2", "--no-wait"], b"");
    let problems = || site.http().json("/")["health"]["problems"].to_string();
    assert_eventually!(problems().contains("1 moving now"), "{}", problems());
    let mut browser = Browser::at(&site);
    browser.open("/ui/");
    browser.sees("is being drained: it has 1 partition left, of which 1 moving now");
    assert_eq!(site.http().json("/")["health"]["problems"].as_array().unwrap().len(), 1, "{}", problems());
}
