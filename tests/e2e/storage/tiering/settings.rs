//! Tests of turning tiered storage on and off.

use super::*;
use crate::replication::Nodes;

#[track_caller]
fn assert_refused(broker: &Broker, line: &str, code: i32, text: &str) {
    let (ended, said) = ended(broker, &words(line));
    assert!(ended == Some(code) && said.contains(text), "`{line}` ended with {ended:?}: {said}");
}

#[test]
fn no_thread_and_no_object_exists_before_a_topic_is_tiered() {
    let store = DirectoryStore::new();
    let broker = store.broker(&[]);
    let has_thread = || broker.threads().iter().any(|one| ["tier", "store"].iter().any(|of| one.name.starts_with(of)));
    succeed(&broker, "topic create t");
    write(&broker, "t", 0..3);
    assert_reads(&broker, "t", 0..3);
    for line in ["tier status", "topic fork t copy", "topic delete --now copy"] {
        succeed(&broker, line);
    }
    assert_eq!((has_thread(), store.objects("")), (false, Vec::new()));
    move_to_store(&broker, "t");
    assert!(has_thread());
}

#[test(long)]
fn a_refused_command_names_its_cause_and_changes_nothing() {
    let (_store, broker) = in_both_tiers();
    succeed(&broker, "topic create table -c cleanup.policy=compact");
    let before = succeed(&broker, "export");
    for (line, code, text) in [
        ("topic create new -c remote.storage.enable=true -c cleanup.policy=compact", 1, "cleanup.policy=delete"),
        ("topic create __transaction_state -c remote.storage.enable=true", 1, "on their disks"),
        ("topic alter table --set remote.storage.enable=true", 1, "cleanup.policy=delete"),
        ("topic alter t --set cleanup.policy=compact", 1, "cleanup.policy=delete"),
        ("topic alter t --set remote.storage.enable=false", 1, "ottla tier download"),
        ("topic alter t --unset remote.storage.enable", 1, "ottla tier download"),
        ("topic alter t --set retention.bytes=1 --set local.retention.bytes=2", 1, "more than retention.bytes"),
        ("topic alter t --set remote.log.copy.disable=true --set local.retention.ms=1", 1, "must be -2"),
        ("topic fork t new -c cleanup.policy=compact", 1, "cleanup.policy=delete"),
        ("tier status table", 1, "is not tiered"),
        ("tier download nothing", 4, "nothing"),
        ("tier attach nothing", 4, "the store has no topic"),
        ("tier attach t table", 4, "exists"),
    ] {
        assert_refused(&broker, line, code, text);
    }
    assert_eq!(succeed(&broker, "export"), before);
    assert_reads(&broker, "t", 0..9);
}

#[test(long)]
fn several_brokers_need_a_url() {
    let nodes = Nodes::start(2);
    let line = "topic create t --replication-factor 1 -c remote.storage.enable=true";
    assert_refused(nodes.node(1), line, 1, "without ottla.tier.url");
}

#[test(long)]
fn a_downloaded_topic_needs_no_store_and_can_be_tiered_again() {
    let (store, mut broker) = in_both_tiers();
    assert_eq!(Connection::open(&broker).delete_records(2, "t", 0, 1), Ok(1));
    succeed(&broker, "tier download t");
    store.await_empty();
    broker.kill();
    store.unmount();
    broker.start_again();
    assert_reads(&broker, "t", 1..9);
    assert_eq!(Connection::open(&broker).listed("t", 0, time_of(4)), Ok((4, time_of(4))));
    store.mount();
    move_to_store(&broker, "t");
    assert_reads(&broker, "t", 1..9);
}

/// KIP-950.
#[test(long)]
fn only_delete_on_disable_gives_up_the_uploaded_records() {
    let (store, broker) = in_both_tiers();
    succeed(&broker, "topic alter t --set remote.log.copy.disable=true");
    assert_reads(&broker, "t", 0..9);
    succeed(&broker, "topic alter t --set remote.storage.enable=false --set remote.log.delete.on.disable=true");
    store.await_empty();
    assert_reads(&broker, "t", 6..9);
}

/// Kafka's `LogConfig.validate` puts the broker's defaults below the configs of a topic.
#[test]
fn a_local_retention_beyond_the_default_retention_is_refused() {
    let store = DirectoryStore::new();
    let broker = store.broker(&["log.retention.ms=604800000", "log.retention.bytes=1000000"]);
    let tiered = "--config remote.storage.enable=true";
    succeed(&broker, &format!("topic create t {tiered} --config local.retention.ms=604800000"));
    for config in ["local.retention.ms=604800001", "local.retention.ms=-1", "local.retention.bytes=1000001"] {
        for line in [format!("topic create u {tiered} --config {config}"), format!("topic alter t --set {config}")] {
            assert_refused(&broker, &line, 1, "for configuration local.retention.");
        }
    }
    succeed(&broker, "topic alter t --set local.retention.ms=2592000000 --set retention.ms=-1");
    assert_refused(&broker, "topic alter t --unset retention.ms", 1, "must not be more than retention.ms");
}

#[test]
fn a_default_local_retention_beyond_the_default_retention_is_refused() {
    let store = DirectoryStore::new();
    let mut broker = store.broker(&["log.retention.ms=604800000"]);
    let month = "log.local.retention.ms=2592000000";
    for brokers in ["--broker 1", "--broker-defaults"] {
        assert_refused(
            &broker,
            &format!("config alter {brokers} --set {month}"),
            1,
            "must not be more than retention.ms",
        );
    }
    succeed(&broker, "config alter --broker-defaults --set log.retention.ms=-1");
    succeed(&broker, &format!("config alter --broker 1 --set {month}"));
    broker.stop();
    let refused = run(broker.command().args(["--set", month]), b"");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("exceeds log.retention."), "{refused:?}");
}
