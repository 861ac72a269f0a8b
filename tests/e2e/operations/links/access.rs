//! The login and the permissions of a link, its ACLs, and the files that a request can make a broker read.

use std::collections::BTreeSet;
use std::fs;

use harness::tools::output_of;
use harness::{Broker, unused_address};
use ottla_client::AclFilter;
use ottla_client::links::LinkAlteration;
use serde_json::json;

use super::{
    CREATE, PROMOTE, Profiles, assert_refused, catch_up, committed, on, pair, status, text_of, until_shown, values,
    write,
};
use crate::cli::ottla;
use crate::client_library::{block_on, connect};

pub const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const SECRET: &str = "a-secret-of-the-source";

#[test(long)]
fn a_link_needs_only_a_readers_permissions_and_removes_only_its_own_acls() {
    let profiles = Profiles::new();
    let password = profiles.path("password").display().to_string();
    fs::write(&password, SECRET).unwrap();
    let login = ["--tls", "--login", "--as", "admin", "--password-file", &password];
    let source = profiles.broker(&[&login[..], &["--set", AUTHORIZER, "--set", "super.users=User:admin"]].concat());
    let target = profiles.broker(&["--set", AUTHORIZER, "--set", "super.users=User:ANONYMOUS"]);
    let as_user =
        |user| format!("--ca {}/tls/ca.pem --as {user} --password-file {password}", source.data_dir().display());
    let on_source = |line: &str| on(&source, &format!("{line} {}", as_user("admin")));
    on_source(&format!("user add link --new-password-file {password}"));
    on_source("topic create orders");
    on_source("acl add --user link --do read,describe-configs --topic orders");
    on_source("acl add --user link --do describe --group readers");
    write(&source, &format!("orders {}", as_user("admin")), "a");
    on_source("consume orders --group readers");
    on_source("consume orders --group foreign");
    let mut add = ottla(&source, &["profile", "add", "old"]);
    output_of(add.args(as_user("link").split(' ')).env("XDG_CONFIG_HOME", profiles.path("")), b"");
    fs::rename(profiles.path("ottla/profiles/old.json"), profiles.path("old.json")).unwrap();
    on(&target, CREATE);
    catch_up(&target);
    assert_eq!((values(&target, "orders"), committed(&target, "readers", "orders")), ("a".to_owned(), Some(1)));
    on_source("topic delete-records orders -p 0 --before end");
    catch_up(&target);
    assert_eq!(values(&target, "orders"), "");

    assert_refused(&target, "link alter old --acls", "CLUSTER_AUTHORIZATION_FAILED");
    on_source("acl add --user link --do describe --cluster");
    on_source("acl add --user alice --do read --topic orders --group readers");
    on_source("acl add --user bob --do write --topic ord --prefix");
    on_source("acl add --user carol --do read --topic other --group others");
    on(&target, "acl add --user bob --do write --topic ord --prefix");
    on(&target, "link alter old --acls");
    catch_up(&target);
    until_shown(&target, "none of their offsets: `foreign`");
    let has = |word: &str| json!(on(&target, "acl list")).to_string().contains(word);
    assert_eq!(["alice", "readers", "bob", "carol", "kafka-cluster"].map(has), [true, true, true, false, false]);
    on_source("acl remove --user bob");
    on_source("acl remove --user alice");
    assert_eventually!(!has("alice"), "the ACL is still there");
    assert!(has("bob"));
    until_shown(&target, "has revoked: `User:bob`");

    // A denial is neither an empty list of ACLs nor a deleted topic.
    on_source("acl remove --user link");
    until_shown(&target, "can't update the ACLs");
    assert!(until_shown(&target, "can't describe the topic")["mirrors"][0]["stopped"].is_null() && has("User:link"));
    assert!(!format!("{}{}", status(&target), target.stderr()).contains(SECRET));
}

/// Starts a source with `topics`, and a target. Both have an authorizer.
fn pair_with_acls(topics: &[&str]) -> (Broker, Broker, Profiles) {
    let (profiles, options) = (Profiles::new(), ["--set", AUTHORIZER, "--set", "super.users=User:ANONYMOUS"]);
    let (source, target) = (profiles.broker(&options), profiles.broker(&options));
    profiles.add("old", source.bootstrap());
    topics.iter().for_each(|topic| drop(on(&source, &format!("topic create {topic}"))));
    (source, target, profiles)
}

/// Returns the ACLs of `broker` as sorted phrases, without their hosts.
fn acls(broker: &Broker) -> Vec<String> {
    let all = block_on(async { connect(broker.bootstrap()).await.admin().describe_acls(&AclFilter::default()).await });
    let phrases: BTreeSet<_> = all.unwrap().iter().map(|acl| acl.to_string().replace(" from any host", "")).collect();
    Vec::from_iter(phrases)
}

#[test]
fn a_copied_allow_opens_only_mirrors() {
    let (source, target, _profiles) = pair_with_acls(&["orders", "payments", "payroll"]);
    on(&source, "acl add --user etl --do read --topic * --group *");
    on(&source, "acl add --user bob --do write --topic pay --prefix");
    on(&source, "acl add --user carol --do read --topic orders --topic payroll");
    on(&source, "acl add --user eve --do read --topic * --deny");
    on(&target, "topic create payroll");
    on(&target, &format!("{CREATE} --exclude payroll --acls"));
    on(&source, "topic create payouts");
    catch_up(&target);
    let mut expected = vec![
        "allow User:bob write on topic `payments`",
        "allow User:bob write on topic `payouts`",
        "allow User:carol read on topic `orders`",
        "allow User:etl read on every group",
        "allow User:etl read on topic `orders`",
        "allow User:etl read on topic `payments`",
        "allow User:etl read on topic `payouts`",
        "deny User:eve read on every topic",
    ];
    assert_eq!(acls(&target), expected);
    assert!(!status(&target).to_string().contains("has revoked"), "{}", status(&target));

    // Only the controller can take the allows back now, before a topic of this cluster gets the name.
    on(&target, "link alter old --exclude payroll|orders --acls=false");
    on(&target, "topic delete orders");
    expected.retain(|acl| !acl.contains("orders"));
    assert_eq!(acls(&target), expected);

    let said = text_of(&target, PROMOTE);
    assert!(said.contains("`*` for `User:etl`, the prefix `pay` for `User:bob`\n"), "{said}");
    // The ACLs of a former mirror are this cluster's own, and outlast their topic like any others.
    on(&target, "topic delete payouts");
    assert_eq!(acls(&target), expected);
}

#[test]
fn a_copied_allow_opens_no_deleted_topic_of_the_same_name() {
    let (source, _, profiles) = pair_with_acls(&["orders"]);
    let target = profiles.broker(&["--set", AUTHORIZER, "--set", "allow.everyone.if.no.acl.found=true"]);
    on(&target, "topic create orders");
    on(&target, "topic delete orders");
    on(&source, "acl add --user ANONYMOUS --do all --topic *");
    on(&target, &format!("{CREATE} --acls"));
    catch_up(&target);
    on(&target, "acl add --user ANONYMOUS --do alter,describe --cluster");
    for line in ["topic undelete orders mine", "topic discard orders"] {
        assert_refused(&target, line, "CLUSTER_AUTHORIZATION_FAILED");
    }
    on(&target, "acl add --user ANONYMOUS --do all --cluster");
    on(&target, "topic undelete orders mine");
}

#[test]
fn a_failover_without_the_source_names_the_narrowed_patterns_that_no_operator_has_granted() {
    let (mut source, mut target, _profiles) = pair_with_acls(&["orders"]);
    on(&source, "acl add --user etl --do read --topic *");
    on(&source, "acl add --user bob --do write --topic ord --prefix");
    on(&target, &format!("{CREATE} --acls"));
    catch_up(&target);
    on(&target, "acl add --user bob --do write --topic ord --prefix");
    let expected =
        ["allow User:bob write on every topic that begins with `ord`", "allow User:etl read on topic `orders`"];
    assert_eventually!(acls(&target) == expected, "{:?}", acls(&target));
    source.kill();
    target.kill();
    target.start_again_there();
    let said = text_of(&target, "link failover old --yes");
    assert!(said.contains("`ottla acl add`: `*` for `User:etl`\n"), "{said}");
}

#[test]
fn narrowed_acls_may_exceed_one_batch_of_the_metadata() {
    let topics = Vec::from_iter((0..11).map(|number| format!("orders-{number}")));
    let (source, target, _profiles) = pair_with_acls(&Vec::from_iter(topics.iter().map(String::as_str)));
    let users: String = (0..1_000).map(|number| format!(" --user user-{number}")).collect();
    on(&source, &format!("acl add --do read --topic *{users}"));
    on(&target, "link create old --topics .* --acls --checkpoint-interval 1h");
    catch_up(&target);
    assert_eq!(acls(&target).len(), 11_000);
}

#[test]
fn a_link_without_permissions_on_the_cluster_learns_of_a_lost_log() {
    let profiles = Profiles::new();
    let mut source = profiles.broker(&["--set", AUTHORIZER, "--set", "allow.everyone.if.no.acl.found=true"]);
    let target = profiles.broker(&[]);
    profiles.add("old", source.bootstrap());
    on(&source, "topic create orders");
    write(&source, "orders", "a b");
    on(&source, "acl add --user admin --do describe --cluster");
    assert_refused(&source, "acl list", "CLUSTER_AUTHORIZATION_FAILED");
    on(&target, CREATE);
    catch_up(&target);
    source.stop();
    fs::remove_dir_all(source.partition_dir("orders", 0)).unwrap();
    source.start_again_there();
    until_shown(&target, "has lost its log");
    assert_eq!(values(&target, "orders"), "a b");
}

#[test]
fn a_group_that_the_link_may_not_read_is_neither_deleted_nor_of_another_kind() {
    let profiles = Profiles::new();
    let source = profiles.broker(&["--set", AUTHORIZER, "--set", "allow.everyone.if.no.acl.found=true"]);
    let target = profiles.broker(&[]);
    profiles.add("old", source.bootstrap());
    on(&source, "topic create orders");
    write(&source, "orders", "a");
    on(&source, "consume orders --queue workers");
    on(&source, "consume orders --group readers");
    on(&source, "config alter --group readers --set consumer.session.timeout.ms=50000");
    on(&source, "acl add --user ANONYMOUS --do describe --group readers");
    on(&target, CREATE);
    catch_up(&target);
    on(&source, "acl add --user admin --do describe --group workers");
    let notes = on(&target, PROMOTE)[0]["notes"].to_string();
    assert!(notes.contains("none of their offsets: `workers`") && !notes.contains("these share groups"), "{notes}");
}

#[test]
fn a_request_reaches_only_the_profiles_of_the_operator_and_learns_no_secret() {
    let (source, target, profiles) = pair();
    let (address, login) = (source.bootstrap(), "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config");
    profiles.add("absent", &unused_address());
    for (file, text) in [
        ("empty.properties", String::new()),
        ("jaas.properties", format!("bootstrap.servers={address}\n{login}=x required username=a {SECRET}")),
        ("flag.properties", format!("bootstrap.servers={address}\n{login}=x {SECRET};")),
        ("broken.json", format!(r#"{{"password": {SECRET}}}"#)),
        ("user.json", json!({"bootstrap": address, "user": "admin"}).to_string()),
    ] {
        fs::write(profiles.path(file), text).unwrap();
    }
    for (options, reason) in [
        ("--source ./old", "no name for a profile"),
        (&format!("--source {}", profiles.path("old").display()), "no name for a profile"),
        (&format!("--source {address}"), "no name for a profile"),
        ("--source typo", "neither typo.properties nor typo.json"),
        ("--source empty", "lacks bootstrap.servers"),
        ("--source jaas", "jaas.properties"),
        ("--source flag", "flag.properties"),
        ("--source broken", "broken.json"),
        ("--source user", "without a password"),
        ("--source absent", "at the source"),
        ("--source new", "this cluster itself"),
        ("--topics *", "no regular expression"),
        ("--replication-factor 2", "number of brokers"),
        ("--acls", "no authorizer"),
    ] {
        let said = assert_refused(&target, &format!("{CREATE} {options}"), reason);
        assert!(!said.contains(SECRET), "{said}");
    }
    let huge = LinkAlteration { topics: vec!["x".repeat(30_000).into(); 150], ..Default::default() };
    let refused = block_on(async { connect(target.bootstrap()).await.admin().alter_link(&huge).await.unwrap_err() });
    assert!(refused.to_string().contains("at most 4194304 bytes"), "{refused}");
    assert!(on(&target, "link list").is_empty() && !target.stderr().contains(SECRET));
    assert_refused(&Broker::own(&["--set", "ottla.link.profiles.dir="]), CREATE, "ottla.link.profiles.dir");
}
