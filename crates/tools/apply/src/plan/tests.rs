use std::path::Path;

use client::TopicId;

use super::*;

fn wanted(text: &str) -> Wanted {
    let mut wanted = Wanted::default();
    crate::file::read(&mut wanted, Path::new("f"), text.as_bytes()).unwrap();
    wanted
}

fn plan(text: &str, state: &ClusterState) -> Plan {
    Plan::new(&wanted(text), state, ExistingPasswords::Keep)
}

/// Returns a cluster with the user `alice`, and the topic `t` with two partitions, three replicas and one config.
fn cluster(key: &str, value: &str, origin: ConfigOrigin) -> ClusterState {
    let configs = [(key.to_owned(), ConfigState { value: Some(value.to_owned()), origin })].into();
    let topic =
        TopicState { id: TopicId::ZERO, partitions: 2, replication_factor: 3, configs, defaults: Default::default() };
    ClusterState { topics: [("t".to_owned(), topic)].into(), users: ["alice".to_owned()].into(), ..Default::default() }
}

fn risk_of(plan: &Plan) -> &'static str {
    assert_eq!(plan.changes.len(), 1, "{plan:?}");
    plan.changes[0].risks().pop_first().map_or("", Risk::name)
}

#[test]
fn the_risk_follows_from_the_effective_values() {
    for (key, before, after, risk) in [
        ("retention.ms", "1000", "999", "shorter-retention"),
        ("retention.ms", "1000", "1000", ""),
        ("retention.ms", "1000", "-1", ""),
        ("retention.ms", "-1", "9223372036854775807", ""),
        ("retention.bytes", "-1", "1000000000000", "shorter-retention"),
        ("delete.retention.ms", "1000", "0", "shorter-retention"),
        ("min.compaction.lag.ms", "1000", "0", "shorter-retention"),
        ("message.timestamp.type", "LogAppendTime", "CreateTime", "shorter-retention"),
        ("cleanup.policy", "delete", "compact", "cleanup-policy"),
        ("cleanup.policy", "delete", "delete", ""),
        ("unclean.leader.election.enable", "false", "TRUE", "weaker-durability"),
        ("min.insync.replicas", "2", "1", "weaker-durability"),
        ("min.insync.replicas", "1", "2", ""),
        ("flush.messages", "1", "100", "weaker-durability"),
        ("segment.ms", "1000", "1", ""),
    ] {
        let set = format!("topics: [{{name: t, configs: {{{key}: {after}}}}}]");
        assert_eq!(risk_of(&plan(&set, &cluster(key, before, ConfigOrigin::Default))), risk, "{set}");
        let mut state = cluster(key, before, ConfigOrigin::Topic);
        state.topic_defaults.insert(key.to_owned(), after.to_owned());
        assert_eq!(risk_of(&plan(&format!("topics: [{{name: t, unset: [{key}]}}]"), &state)), risk, "{key} {after}");
    }
}

#[test]
fn a_default_that_brokers_do_not_report_counts_too() {
    let state = cluster("retention.ms", "1000", ConfigOrigin::Topic);
    assert_eq!(risk_of(&plan("topics: [{name: t, unset: [retention.ms]}]", &state)), "shorter-retention");
    let state = cluster("file.delete.delay.ms", "60000", ConfigOrigin::Default);
    assert_eq!(
        risk_of(&plan("topics: [{name: t, configs: {file.delete.delay.ms: 70000}}]", &state)),
        "shorter-retention"
    );
}

#[test]
fn another_spelling_is_no_change() {
    for (key, reported, written) in [
        ("retention.ms", "604800000", "6.048e+08"),
        ("cleanup.policy", "compact,delete", "'delete, compact'"),
        ("min.cleanable.dirty.ratio", "1.0E-4", "0.00010"),
        ("preallocate", "true", "True"),
    ] {
        let text = format!("topics: [{{name: t, configs: {{{key}: {written}}}}}]");
        assert_eq!(plan(&text, &cluster(key, reported, ConfigOrigin::Topic)), Plan::default());
    }
}

#[test]
fn what_a_file_does_not_name_stays() {
    let state = cluster("retention.ms", "1000", ConfigOrigin::Topic);
    for text in ["{}", "topics: []\nusers:", "topics: [{name: t, configs: {}}, {name: gone, delete: true}]"] {
        assert_eq!(Plan { drift: Vec::new(), ..plan(text, &state) }, Plan::default());
    }
}

#[test]
fn impossible_demands_are_conflicts() {
    let state = cluster("retention.ms", "1000", ConfigOrigin::Topic);
    for (text, reason) in [
        ("topics: [{name: t, partitions: 1}]", "partitions can't be removed"),
        ("topics: [{name: t, replication_factor: 2}]", "ottla topic replicas 2 t"),
        ("topics: [{name: t, unset: [retention]}]", "no config `retention`"),
        ("topics: [{name: new, unset: [retention]}]", "no config `retention`"),
        ("topics: [{name: a.b}, {name: a_b}]", "collides"),
        ("users: [{name: bob}]", "needs a `password`"),
        ("acls: [{user: bob, topic: t, operations: read}]", "no authorizer"),
        ("quotas: [{user: bob, unset: [rate]}]", "no quota `rate`"),
    ] {
        let conflicts = plan(text, &state).conflicts;
        assert!(matches!(&conflicts[..], [only] if only.to_string().contains(reason)), "{conflicts:?}");
    }
}

#[test]
fn acls_on_the_cluster_come_last_and_are_added_before_any_is_removed() {
    let text = "acls:
- {user: a, cluster: true, operations: all, delete: true}
- {user: b, cluster: true, operations: all}
- {user: a, topic: t, operations: all}
- {user: b, topic: t, operations: all, deny: true}
topics: [{name: t}]";
    let present = wanted("acls: [{user: a, cluster: true, operations: all}]").acls.into_keys().collect();
    let changes = plan(text, &ClusterState { acls: Some(present), ..Default::default() }).changes;
    assert_eq!(Vec::from_iter(changes.iter().map(|change| change.location.line)), [6, 5, 4, 3, 2]);
}

#[test]
fn an_acl_that_never_applies_is_kept_but_not_added() {
    for rest in ["t, operations: cluster-action", "t, operations: all, host: pc", "'*', operations: all, prefix: true"]
    {
        let text = format!("acls: [{{user: a, topic: {rest}}}]");
        let with = |acls| plan(&text, &ClusterState { acls: Some(acls), ..Default::default() });
        assert_eq!(with([].into()).conflicts.len(), 1, "{text}");
        assert_eq!(with(wanted(&text).acls.into_keys().collect()), Plan::default());
    }
}
