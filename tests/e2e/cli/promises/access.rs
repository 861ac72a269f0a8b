//! Tests that removed users, owned names, quotas and rules have the effect that the commands report.

use std::process::Stdio;

use harness::{PATIENCE, exits_in_time, lines_of};
use testkit::wait_until;

use super::Site;

#[test]
fn the_connections_of_a_removed_user_end_and_those_of_others_stay() {
    let site = Site::with_logins();
    site.output(
        "echo before | ottla produce payroll
        for user in bob carol; do ottla user add $user <<< $OTTLA_PASSWORD; done
        ottla acl add --user '*' --do read --topic payroll",
    );
    let follow = |user: &str| {
        let mut shell = site.shell(&format!("exec ottla consume payroll --follow --max 2 --as {user}"));
        let mut reader = shell.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let lines = lines_of(reader.stdout.take().unwrap());
        assert_eq!(lines.recv_timeout(PATIENCE).unwrap(), "before");
        (reader, lines)
    };
    let (mut bob, of_bob) = follow("bob");
    let (mut carol, of_carol) = follow("carol");

    // A user of the same name comes at once, as after a leak. A new password alone ends no connection.
    site.output("ottla user remove bob; for user in bob carol; do ottla user add $user <<< another-password; done");
    wait_until("bob has no connection", || !site.output("ottla clients --json").contains("User:bob"));
    site.output("echo afterwards | ottla produce payroll");

    assert_eq!(of_carol.recv_timeout(PATIENCE).unwrap(), "afterwards");
    assert!(exits_in_time(&bob) && !bob.wait().unwrap().success() && carol.wait().unwrap().success());
    assert!(of_bob.recv().is_err());
}

#[test]
fn an_allow_for_everybody_is_drift_that_only_the_owner_of_the_cluster_prunes() {
    let site = Site::with_logins();
    site.output(
        "echo '{owns: [{topic: shop., prefix: true}], topics: [{name: shop.orders}]}' > shop.yaml
        ottla apply shop.yaml; ottla acl add --user auditor --do read --topic '*'",
    );
    site.expect("ottla apply shop.yaml --check", 0, "User:auditor");

    site.output("ottla acl add --user '*' --do read --topic sh --prefix");
    site.expect("ottla apply shop.yaml --check", 5, "User:*");
    site.expect("ottla apply shop.yaml --allow prune", 0, "it stays");
    site.expect("ottla acl list", 0, "User:*");

    site.output("echo 'owns: [{cluster: true}]' > all.yaml; ottla apply shop.yaml all.yaml --allow prune");
    assert!(!site.output("ottla acl list").contains("User:*"));
}

#[test]
fn a_user_is_the_same_with_and_without_its_prefix() {
    let site = Site::with_logins();
    site.output("ottla quota set --user User:alice producer_byte_rate=1MB");
    site.output("ottla quota set --user '<default>' producer_byte_rate=2MB");
    site.expect("echo 'owns: [{user: \"User:alice\"}]' | ottla apply - --check", 5, "alice");

    site.output("ottla quota remove --user alice producer_byte_rate; ottla quota remove --user '*' producer_byte_rate");
    assert_eq!(site.output("ottla quota list --json"), "");
}

#[test]
fn one_file_relaxes_a_rule_and_adds_a_topic_under_it() {
    let site = Site::new(&[]);
    let apply = |most: u32, partitions: u32| {
        let rules = format!("rules: [{{name: small, check: topic.partitions <= {most}}}]");
        format!("echo '{{{rules}, topics: [{{name: t{partitions}, partitions: {partitions}}}]}}' | ottla apply -")
    };
    site.output(&apply(2, 1));

    site.expect(&apply(3, 4), 1, "rule `small`");
    site.expect("ottla topic rules", 0, "<= 2");
    site.output(&apply(4, 4));
    site.output("ottla topic describe t4");
}

#[test]
fn a_rule_sees_each_value_in_one_form_and_is_named_for_an_automatic_topic() {
    let site = Site::new(&[]);
    site.output(
        r#"ottla config alter --broker-defaults --set 'ottla.topic.rule.prefix=topic.name.startsWith("shop.")' \
          --set 'ottla.topic.rule.tables=topic.configs["cleanup.policy"] != "compact"'"#,
    );
    site.expect("ottla topic create shop.a --config cleanup.policy=compact,compact", 1, "rule `tables`");

    site.expect("echo 1 | ottla produce clicks", 1, "rule `prefix`");
    site.expect("ottla events", 0, "rule `prefix`");
    let names_both = |line: &str| line.contains("clicks") && line.contains("rule `prefix`");
    wait_until("the log names the rule", || site.broker.stderr().lines().any(names_both));
}

#[test]
fn the_tests_of_a_temporary_cluster_get_the_user_that_an_option_names() {
    let site = Site::new(&[]);
    site.output(
        "echo '{topics: [{name: orders}, {name: payments}], users: [{name: shop, password: {env: OTTLA_PASSWORD}}],
          acls: [{user: shop, topic: orders, operations: [write]}]}' > shop.yaml",
    );
    let produce = |topic: &str| {
        format!("echo 1 | ottla run --login --apply shop.yaml --client-user shop -- ottla produce {topic}")
    };
    site.output(&produce("orders"));
    site.expect(&produce("payments"), 1, "Not authorized");
}
