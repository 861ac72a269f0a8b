//! Tests that undelete and fork obey ACLs and quotas, are in the audit log, and wait for all nodes.

use super::*;
use crate::cluster::features::{lower_features, register_kafka_broker};

#[test]
fn a_copy_needs_read_and_create_and_an_undelete_also_delete() {
    let home = tempfile::tempdir().unwrap();
    let log = home.path().join("audit.log");
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let audit = format!("ottla.audit.log={}", log.display());
    let mut broker =
        Broker::own(&["--set", authorizer, "--set", "allow.everyone.if.no.acl.found=true", "--set", &audit]);
    for name in ["live", "gone"] {
        topic(&broker, &["create", name]);
    }
    topic(&broker, &["delete", "gone"]);
    let allow = |what: &[&str]| {
        output_of(&mut ottla(&broker, &[&["acl", "add", "--user", "ANONYMOUS", "--do"], what].concat()), b"");
    };
    allow(&["describe", "--topic", "live", "--topic", "gone", "--topic", "forbidden"]);
    allow(&["alter,describe", "--cluster"]);
    let denied = |args: &[&str]| assert_says(&broker, args, 1, "TOPIC_AUTHORIZATION_FAILED");
    denied(&["fork", "live", "forked"]);
    denied(&["undelete", "gone", "undeleted", "--dry-run"]);
    denied(&["delete", "gone", "--now"]);
    topic(&broker, &["create", "hidden"]);
    topic(&broker, &["delete", "hidden"]);
    allow(&["create", "--topic", "hidden"]);
    assert_eq!(topic(&broker, &["list", "--deleted"]).len(), 1, "only `gone` may be described");
    allow(&["read", "--topic", "live", "--topic", "gone"]);
    assert_says(&broker, &["fork", "live", "forbidden"], 1, "Create on the new name");
    denied(&["fork", "live", "forbidden"]);
    topic(&broker, &["fork", "live", "forked"]);
    denied(&["undelete", "gone", "undeleted", "--dry-run"]);
    assert_says(&broker, &["undelete", "gone", "undeleted"], 1, "Read and Delete on the deleted topic's name");
    allow(&["delete", "--topic", "gone"]);
    denied(&["undelete", "gone", "forbidden"]);
    topic(&broker, &["undelete", "gone", "undeleted"]);
    topic(&broker, &["delete", "forked", "--now"]);
    assert!(broker.stop().success());
    let text = std::fs::read_to_string(&log).unwrap();
    for change in ["forked the topic from live", "undeleted the topic from gone", "discarded the deleted topic"] {
        assert_eq!(text.matches(change).count(), 1, "{text}");
    }
}

#[test]
fn invalid_copies_copies_beyond_the_quota_and_those_beside_a_broker_of_kafka_are_refused() {
    let broker = Broker::own(&[]);
    topic(&broker, &["create", "t", "--partitions", "3"]);
    assert_says(&broker, &["fork", "missing", "copy"], 4, "missing");
    assert_says(&broker, &["fork", "t", "t"], 4, "already exists");
    assert_says(&broker, &["fork", "t", "not/a/name"], 1, "INVALID_TOPIC");
    assert_says(&broker, &["fork", "t", "__consumer_offsets"], 1, "internal topic");
    assert_says(&broker, &["fork", "t", "copy", "--config", "retention.ms=soon"], 1, "INVALID_CONFIG");

    let quota = |args: &[&str]| output_of(&mut ottla(&broker, &[&["quota"], args].concat()), b"");
    quota(&["set", "--user", "*", "controller_mutation_rate=0.01"]);
    topic(&broker, &["fork", "t", "first"]);
    assert_says(&broker, &["fork", "t", "second"], 1, "THROTTLING_QUOTA_EXCEEDED");
    quota(&["set", "--user", "*", "controller_mutation_rate=1000000"]);

    topic(&broker, &["create", "kept"]);
    topic(&broker, &["delete", "kept"]);
    lower_features(&broker);
    register_kafka_broker(&broker);
    assert_says(&broker, &["fork", "t", "copy"], 1, "node 7 runs Apache Kafka");
    assert!(topic(&broker, &["delete", "t"])[0]["kept_until"].is_null());
    assert_says(&broker, &["undelete", "t"], 1, "node 7 runs Apache Kafka");
    topic(&broker, &["delete", "first", "--now"]);
    // A topic that was kept before that broker came can't be undeleted, but its records can be removed.
    assert_says(&broker, &["undelete", "kept"], 1, "node 7 runs Apache Kafka");
    assert_says(&broker, &["delete", "kept", "--now"], 0, "discarded topic `kept`");
    assert_eventually!(kept_logs(&broker, "kept").is_empty(), "the log of `kept` is still there");
}

#[test]
fn an_unfinished_restore_is_not_forked_and_is_undeleted_with_a_warning() {
    let broker = Broker::own(&[]);
    topic(&broker, &["create", "t", "--config", "ottla.unfinished.restore=x"]);
    assert_says(&broker, &["fork", "t", "copy"], 1, "The restore of the source from a backup is unfinished");
    topic(&broker, &["delete", "t"]);
    assert_says(&broker, &["undelete", "t"], 0, "warning: `t` will be an unfinished restore");
    assert_eq!(topic(&broker, &["describe", "t"])[0]["unfinished_restore"], true);
}
