//! Tests of `ottla apply` and `ottla export`.

mod drift;
mod rules;

use std::fs;
use std::process::{Command, Output, Stdio};

use harness::tools::{output_of, run};
use harness::{Broker, unused_address};

use super::{json_lines, ottla};
use crate::replication::Nodes;

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
pub const SUPER_USER: [&str; 4] = ["--set", AUTHORIZER, "--set", "super.users=User:ANONYMOUS"];
const OPEN_WITHOUT_ACLS: [&str; 4] = ["--set", AUTHORIZER, "--set", "allow.everyone.if.no.acl.found=true"];
const PASSWORD: &str = "s3cret-of-alice";

const FIRST: &str = r#"
topics:
  - {name: orders, partitions: 2, configs: {retention.ms: 1.2096e+09}}
  - {name: no, configs: {cleanup.policy: "delete, compact", min.cleanable.dirty.ratio: 0.00010, preallocate: False}}
  - {name: 007, configs: {retention.ms: 604800000, max.compaction.lag.ms: 9.223372036854776e+18}}
users:
  - {name: alice, password: {env: OF_ALICE}}
acls:
  - {user: alice, topic: [orders, 1e3], operations: [read, write]}
  - {principal: "Group:a b", group: "x: #\e\u2028", prefix: true, operations: all, deny: true, host: 10.0.0.7}
  - {user: "*", cluster: true, operations: describe}
quotas:
  - {user: alice, client_id: "*", limits: {producer_byte_rate: 1e+07, request_percentage: 12.5}}
  - {ip: "fd00::7", limits: {connection_creation_rate: 5}}
groups:
  - {name: "null", configs: {share.auto.offset.reset: earliest, consumer.session.timeout.ms: 50000}}
"#;

/// Files that change [`FIRST`], each with the word that it needs.
const RISKY: [(&str, &str); 7] = [
    ("topics: [{name: orders, unset: [retention.ms]}]", "shorter-retention"),
    ("topics: [{name: orders, configs: {retention.bytes: 1000000}}]", "shorter-retention"),
    ("topics: [{name: orders, partitions: 3}]", "more-partitions"),
    ("topics: [{name: no, unset: [cleanup.policy]}]", "cleanup-policy"),
    ("topics: [{name: 007, delete: true}]", "deletion"),
    ("users: [{name: alice, delete: true}]", "deletion"),
    ("acls: [{user: alice, topic: orders, operations: write, delete: true}]", "deletion"),
];

/// Applies `file`, and checks the exit code. Returns stdout and stderr.
#[track_caller]
pub fn apply(broker: &Broker, file: &str, options: &[&str], code: i32) -> [String; 2] {
    let mut command = ottla(broker, &[&["apply", "-"], options].concat());
    let Output { status, stdout, stderr } = run(command.env("OF_ALICE", PASSWORD), file.as_bytes());
    let printed = [stdout, stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(status.code(), Some(code), "{file} {printed:?}");
    assert!(!printed.concat().contains(PASSWORD) && !printed.concat().contains('\x1b'), "{printed:?}");
    printed
}

fn printed(broker: &Broker, args: &[&str]) -> String {
    String::from_utf8(output_of(&mut ottla(broker, args), b"")).unwrap()
}

/// Creates, changes and deletes things of each kind in a cluster with an authorizer, and copies them to a new one.
pub fn assert_follows_files(broker: &Broker) {
    let export = || printed(broker, &["export"]);
    let converge = |file, options: &[&str]| {
        assert_eq!(apply(broker, file, options, 0)[1], "");
        assert_eq!(apply(broker, file, &[], 0)[0], "nothing to change\n");
    };
    let empty = export();
    apply(broker, FIRST, &["--check"], 5);
    assert!(apply(broker, FIRST, &["--dry-run"], 0)[0].ends_with("13 changes planned; nothing was changed\n"));
    assert_eq!(export(), empty);
    converge(FIRST, &["--yes"]);
    assert!(printed(broker, &["config", "describe", "--topic", "orders"]).contains("1209600000"));
    apply(broker, &printed(broker, &["export", "--json"]), &["--check"], 0);

    let copy = Broker::own(&SUPER_USER);
    let file = export().replace("name: alice", "{name: alice, password: {env: OF_ALICE}}");
    apply(&copy, &file.replace("replication_factor: 3", "replication_factor: 1"), &[], 0);
    apply(&copy, FIRST, &["--check"], 0);

    // The default is as long, so this needs no word.
    converge("topics: [{name: 007, unset: [retention.ms]}]", &[]);
    converge("quotas: [{ip: 'fd00::7', unset: [connection_creation_rate]}]", &[]);
    converge("groups: [{name: 'null', unset: [share.auto.offset.reset]}]", &[]);
    converge("topics: [{name: bare, unset: [min.insync.replicas, internal.segment.bytes]}]", &[]);
    for (file, word) in RISKY {
        assert!(apply(broker, file, &["--yes"], 1)[1].contains(&format!("needs --allow {word}\n")));
        apply(broker, file, &["--check"], 5);
        converge(file, &["--allow", word]);
    }
    let last = export();
    assert!(["007", "earliest", "fd00", "name: alice"].iter().all(|gone| !last.contains(gone)), "{last}");
    assert!(
        ["preallocate", "50000", "12.5", "[read]", "[read, write]"].iter().all(|kept| last.contains(kept)),
        "{last}"
    );
}

/// Creates more partitions than the quota allows at once.
pub fn assert_waits_for_the_mutation_quota(broker: &Broker) {
    apply(broker, "quotas: [{client_id: '*', limits: {controller_mutation_rate: 2}}]", &[], 0);
    let file = "topics: [{name: q1, partitions: 24}, {name: q2, partitions: 1}]";
    assert!(apply(broker, file, &[], 0)[0].ends_with("made 2 changes\n"));
    apply(broker, file, &["--check"], 0);
}

/// Interrupts a run that creates many users.
pub fn assert_an_interrupt_leaves_whole_users(broker: &Broker) {
    let [file, report] = [(); 2].map(|()| tempfile::NamedTempFile::new().unwrap());
    let entry = |text, n| format!("{text}- {{name: u{n}, password: {{env: OF_ALL}}}}\n");
    fs::write(&file, (1000..4000).fold("users:\n".to_owned(), entry)).unwrap();
    let mut command = ottla(broker, &["apply", file.path().to_str().unwrap(), "--yes", "--json"]);
    command.env("OF_ALL", PASSWORD).stdout(report.reopen().unwrap()).stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    assert_eventually!(printed(broker, &["user", "list"]).contains("u1000"), "the run creates no user");
    output_of(Command::new("sh").args(["-c", &format!("kill -INT {}", child.id())]), b"");
    assert_eq!(child.wait().unwrap().code(), Some(130));
    let results = json_lines(&fs::read(report).unwrap());
    let count = |status: &str| results.iter().filter(|one| one["status"] == status).count();
    assert!(count("planned") > 0 && count("unknown") == 0);
    let whole_users = || {
        printed(broker, &["user", "list"])
            .lines()
            .filter(|line| line.starts_with('u') && line.contains("SHA-512"))
            .count()
    };
    assert_eventually!(whole_users() == count("done"), "the users differ from the report");
}

#[test]
fn a_run_waits_for_the_mutation_quota() {
    assert_waits_for_the_mutation_quota(&Broker::own(&[]));
}

#[test]
fn an_interrupt_lets_the_begun_change_finish() {
    assert_an_interrupt_leaves_whole_users(&Broker::own(&[]));
}

#[test]
fn a_queue_loses_its_dead_letter_topic_only_with_a_word() {
    let broker = Broker::own(&[]);
    let file = |topic| format!("groups: [{{name: g, configs: {{errors.deadletterqueue.topic.name: '{topic}'}}}}]");
    for topic in ["", "dlq.a", "dlq.b"] {
        apply(&broker, &file(topic), &[], 0);
    }
    for file in [&file(""), "groups: [{name: g, unset: [errors.deadletterqueue.topic.name]}]"] {
        assert!(apply(&broker, file, &[], 1)[1].contains("needs --allow weaker-durability"));
    }
}

#[test(long)]
fn three_nodes_follow_files_and_a_second_run_changes_nothing() {
    assert_follows_files(Nodes::start_with(3, &SUPER_USER).node(2));
}

#[test]
fn one_invalid_entry_prevents_all_changes() {
    let broker = Broker::own(&[]);
    apply(&broker, "topics: [{name: old}, {name: kept}, {name: _schemas, configs: {cleanup.policy: compact}}]", &[], 0);
    let before = printed(&broker, &["export"]);
    for (last_line, reason) in [
        ("- {name: z, replication_factor: 2}", "stdin:4: topic `z`"),
        ("- {name: kept, configs: {segment.ms: never}}", "stdin:4: topic `kept`"),
        ("- {name: _schemas, delete: true}", "--lose-schemas"),
        ("- {name: _schemas, unset: [cleanup.policy]}", "--lose-schemas"),
        ("groups: [{name: g, configs: {no.such.key: 1}}]", "stdin:4: group `g`"),
        ("quotas: [{user: a, limits: {rate: 1}}]", "stdin:4: the quotas"),
        ("users: [{name: a, password: {env: OF_NOBODY}}]", "stdin:4: user `a`"),
        ("acls: [{user: a, topic: t, operations: read}]", "stdin:4: the cluster has no authorizer"),
    ] {
        let file = format!("topics:\n- {{name: new}}\n- {{name: old, delete: true}}\n{last_line}");
        let [_, error] = apply(&broker, &file, &["--allow", "deletion,cleanup-policy"], 1);
        assert!(error.contains(reason), "{error}");
        assert_eq!(printed(&broker, &["export"]), before);
    }
}

#[test]
fn an_existing_password_is_set_only_on_request() {
    let logins = Broker::at(unused_address());
    let listeners = format!("listeners=PLAINTEXT://{},SASL_PLAINTEXT://{}", unused_address(), logins.bootstrap());
    let broker = Broker::own(&["--set", &listeners, "--set", "sasl.enabled.mechanisms=SCRAM-SHA-512"]);
    let logs_in = |password| {
        run(ottla(&logins, &["topic", "list", "--as", "alice"]).env("OTTLA_PASSWORD", password), b"").status.success()
    };
    apply(&broker, "users: [{name: alice, password: {env: OF_ALICE}}]", &[], 0);
    let file = broker.home().join("users.yaml");
    fs::write(&file, "users: [{name: alice, password: {file: alice.txt}}]").unwrap();
    fs::write(broker.home().join("alice.txt"), "second\n").unwrap();
    // This client's listener has no logins.
    for (options, code) in [(&[][..], 1), (&["--dry-run"], 1), (&["--check"], 5)] {
        let [_, error] = apply(&broker, "topics: [{name: new}]", &[&[file.to_str().unwrap()], options].concat(), code);
        assert!(error.contains("users.yaml:1: user `alice` has another password; --set-passwords"), "{error}");
    }
    assert_eq!(printed(&broker, &["export", "--only", "topics"]), "topics: []\n");
    assert_eq!([PASSWORD, "second"].map(logs_in), [true, false]);
    apply(&broker, "{}", &[file.to_str().unwrap(), "--set-passwords"], 0);
    assert_eq!([PASSWORD, "second"].map(logs_in), [false, true]);
    assert_eq!(apply(&broker, "{}", &[file.to_str().unwrap()], 0), ["nothing to change\n", ""]);
    fs::write(broker.home().join("alice.txt"), "").unwrap();
    assert!(apply(&broker, "{}", &[file.to_str().unwrap()], 1)[1].contains("alice.txt has no password"));
    fs::remove_file(broker.home().join("alice.txt")).unwrap();
    assert_eq!(apply(&broker, "{}", &[file.to_str().unwrap(), "--check"], 0), ["nothing to change\n", ""]);
}

#[test]
fn a_client_that_may_not_read_credentials_tries_a_password_by_a_login() {
    let logins = Broker::at(unused_address());
    let listeners = format!("listeners=PLAINTEXT://{},SASL_PLAINTEXT://{}", unused_address(), logins.bootstrap());
    let settings = ["--set", &listeners, "--set", "sasl.enabled.mechanisms=SCRAM-SHA-512"];
    let broker = Broker::own(&[OPEN_WITHOUT_ACLS, settings].concat());
    let (file, password) = ("users: [{name: alice, password: {env: OF_ALICE}}]", broker.home().join("ci.txt"));
    fs::write(&password, "s3cret-of-ci\n").unwrap();
    let password = password.to_str().unwrap();
    printed(&broker, &["user", "add", "ci", "--new-password-file", password]);
    apply(&broker, file, &[], 0);
    printed(&broker, &["acl", "add", "--user", "*", "--do", "alter", "--cluster"]);

    let check = ["--check", "--as", "ci", "--password-file", password];
    assert_eq!(apply(&logins, file, &check, 0), ["nothing to change\n", ""]);
    printed(&broker, &["user", "add", "alice", "--new-password-file", password]);
    assert!(apply(&logins, file, &check, 5)[1].contains("user `alice` has another password"));
    assert!(apply(&broker, file, &["--check"], 0)[1].contains("the password of user `alice` was not compared"));
}

#[test]
fn a_lockout_needs_its_word_and_a_partial_failure_is_reported() {
    let broker = Broker::own(&OPEN_WITHOUT_ACLS);
    let of_other = "acls:\n- {user: ADMIN, cluster: true, operations: all}\n";
    assert!(apply(&broker, of_other, &[], 1)[1].contains("needs --allow lockout"));
    apply(&broker, &format!("{of_other}- {{user: ANONYMOUS, cluster: true, operations: all}}"), &[], 0);
    let file = "acls:
- {user: ADMIN, cluster: true, operations: all, delete: true}
- {user: ANONYMOUS, cluster: true, operations: alter, deny: true}";
    let [report, _] = apply(&broker, file, &["--allow", "deletion,lockout", "--json"], 1);
    let results = json_lines(report.as_bytes());
    let results = results.iter().map(|one| ["action", "status"].map(|key| one[key].as_str().unwrap()));
    assert_eq!(Vec::from_iter(results), [["create", "done"], ["delete", "refused"]]);

    let denied = "topics: [{name: new}]\nusers: [{name: alice, password: {env: OF_ALICE}}]";
    assert!(apply(&broker, denied, &[], 1)[1].contains("needs the permission `alter`"));
    assert_eq!(printed(&broker, &["export", "--only", "topics"]), "topics: []\n");
}

#[test]
fn an_export_is_never_incomplete_in_silence() {
    let broker = Broker::own(&OPEN_WITHOUT_ACLS);
    apply(
        &broker,
        "topics: [{name: hidden}, {name: open}]\nacls: [{user: bob, topic: hidden, operations: all}]",
        &[],
        0,
    );
    let failed = run(&mut ottla(&broker, &["export"]), b"");
    assert_eq!((failed.status.code(), failed.stdout.len()), (Some(1), 0));
    apply(&broker, "acls: [{user: ANONYMOUS, cluster: true, operations: [alter, cluster-action]}]", &[], 0);
    let Output { stdout, stderr, .. } = run(&mut ottla(&broker, &["export", "--only", "topics"]), b"");
    assert!(stdout.starts_with(b"# warning: topics that") && stderr.starts_with(b"warning: topics that"));
}

#[test]
fn more_entries_than_one_request_takes_are_applied_and_exported() {
    let broker = Broker::own(&[]);
    let entry = |file, n| format!("{file}  - name: g{n}\n    configs:\n      share.auto.offset.reset: earliest\n");
    let file = (100..700).fold("groups:\n".to_owned(), entry);
    assert!(apply(&broker, &file, &[], 0)[0].ends_with("made 600 changes\n"));
    assert_eq!(printed(&broker, &["export", "--only", "groups"]), file);
}
