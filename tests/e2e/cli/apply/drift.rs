//! Tests that `ottla apply` finds what a cluster has beyond the files, and removes it where they own it.

use harness::{Broker, unused_address};

use super::{SUPER_USER, apply, printed};
use crate::replication::Nodes;

const SHOP: &str = "
topics: [{name: shop-orders, partitions: 1}]
users: [{name: alice, password: {env: OF_ALICE}}]
acls: [{user: alice, topic: shop-orders, operations: [write]}]
";
const OWNS: &str = "owns: [{topic: shop-, group: shop-, prefix: true}, {user: alice}]";
/// The changes of others, within the names of the shop and outside.
const BY_HAND: &str = "
topics:
  - {name: shop-orders, configs: {retention.ms: -1}}
  - {name: shop-scratch}
  - {name: other, configs: {segment.ms: 900000}}
groups:
  - {name: shop-jobs, configs: {share.auto.offset.reset: earliest}}
  - {name: other, configs: {share.isolation.level: read_committed}}
acls:
  - {user: alice, topic: '*', operations: all}
  - {user: bob, topic: shop-o, prefix: true, operations: read}
  - {user: bob, topic: sho, prefix: true, operations: read}
  - {user: carol, topic: '*', operations: describe}
quotas: [{user: alice, limits: {producer_byte_rate: 1000000}}, {user: '*', limits: {producer_byte_rate: 2000000}}]
";

fn drifted() -> Broker {
    let broker = Broker::own(&SUPER_USER);
    apply(&broker, SHOP, &[], 0);
    apply(&broker, &format!("{OWNS}{SHOP}"), &["--check"], 0);
    apply(&broker, BY_HAND, &[], 0);
    broker
}

#[test]
fn a_file_that_owns_nothing_reports_additions_only_in_its_check() {
    let broker = drifted();
    assert_eq!(apply(&broker, SHOP, &["--allow", "prune"], 0)[0], "nothing to change\n");
    let expected = "\
not in the files: `retention.ms` of topic `shop-orders`
not in the files: the ACL `allow User:alice all on every topic from any host`
nothing to change
";
    assert_eq!(apply(&broker, SHOP, &["--check"], 5)[0], expected);
}

#[test]
fn a_file_removes_what_it_owns_and_lacks_but_only_reports_a_topic() {
    let (broker, file) = (drifted(), format!("{OWNS}{SHOP}"));
    let before = printed(&broker, &["export"]);
    apply(&broker, &file, &["--check"], 5);
    assert!(apply(&broker, &file, &["--allow", "deletion"], 1)[1].contains("needs --allow shorter-retention,prune\n"));
    assert_eq!(printed(&broker, &["export"]), before);

    let [said, _] = apply(&broker, &file, &["--allow", "shorter-retention,prune"], 0);
    assert!(
        said.starts_with("not in the files: topic `shop-scratch`\n") && said.ends_with("made 5 changes\n"),
        "{said}"
    );
    let after = printed(&broker, &["export"]);
    assert!(
        ["retention.ms", "shop-jobs", "[all]", "shop-o\n", "1000000"].iter().all(|gone| !after.contains(gone)),
        "{after}"
    );
    let kept = ["shop-scratch", "segment.ms", "read_committed", "sho\n", "carol", "2000000", "[write]"];
    assert!(kept.iter().all(|kept| after.contains(kept)), "{after}");
    let [left, _] = apply(&broker, &file, &["--check"], 5);
    let (named, drift): (Vec<&str>, Vec<&str>) = left.lines().partition(|line| line.contains("and no drift"));
    assert_eq!(drift, ["not in the files: topic `shop-scratch`", "nothing to change"]);
    assert!(named.len() == 2 && named[0].contains("User:carol") && named[1].contains("User:bob"), "{left}");

    let revoked = file.replace("acls:", "x-acls:").replace("topics: [", "topics: [{name: shop-scratch}, ");
    let [said, _] = apply(&broker, &revoked, &["--allow", "prune"], 0);
    assert!(said.lines().any(|line| line.starts_with("delete ACL: allow User:alice write")), "{said}");
    apply(&broker, &revoked, &["--check"], 0);
}

#[test]
fn what_ottla_has_set_is_no_drift_and_a_small_cluster_pins_no_replicas() {
    let small = Broker::own(&[]);
    apply(&small, "topics: [{name: orders}]", &[], 0);
    let file = format!("owns: [{{cluster: true}}]\n{}", printed(&small, &["export"]));
    let nodes = Nodes::start(3);
    apply(nodes.node(1), &file, &[], 0);
    nodes.ottla(&["consume", "orders", "--group", "readers"], "");
    let exported = printed(nodes.node(1), &["export"]);
    assert!(exported.contains("replication_factor: 3"), "{exported}");
    // These nodes have the value in their files. Otherwise the controller gives it to the topic.
    nodes.ottla(&["topic", "alter", "orders", "--config", "min.insync.replicas=2"], "");
    apply(nodes.node(1), &file, &["--check"], 0);
}

#[test]
fn what_a_link_has_set_is_no_drift() {
    let (source, profiles) = (Broker::own(&SUPER_USER), tempfile::tempdir().unwrap());
    let acls = "acls: [{user: a, topic: orders, operations: read}, {user: a, group: g, operations: read}]";
    apply(&source, &format!("topics: [{{name: orders, configs: {{retention.ms: -1}}}}]\n{acls}"), &[], 0);
    apply(&source, "groups: [{name: idle, configs: {share.auto.offset.reset: earliest}}]", &[], 0);
    std::fs::write(profiles.path().join("old.properties"), format!("bootstrap.servers={}", source.bootstrap()))
        .unwrap();
    let dir = format!("ottla.link.profiles.dir={}", profiles.path().display());
    let options = [&SUPER_USER[..], &["--set", &dir, "--console", "off"]].concat();
    let standby = Broker::on_data_of(profiles.path().join("data"), &unused_address(), &options);
    printed(&standby, &["link", "create", "old", "--topics", "orders", "--acls"]);
    assert_eventually!(printed(&standby, &["export"]).contains("group: g"), "the link has copied no ACLs");
    assert_eventually!(printed(&standby, &["export"]).contains("name: idle"), "the link has copied no group's configs");
    for topics in ["", "topics: [{name: orders}]"] {
        apply(&standby, &format!("owns: [{{cluster: true}}]\n{topics}"), &["--check"], 0);
    }
    apply(&standby, "acls: [{user: mallory, topic: '*', operations: all}]", &[], 0);
    assert!(apply(&standby, "owns: [{cluster: true}]", &["--check"], 5)[0].contains("mallory"));
}
