//! Tests of `ottla backup` and `ottla restore`.

mod accidents;
mod cuts;
mod directories;
mod early_clients;
mod in_a_bucket;
mod kills;
mod later_runs;
mod mirrors;
mod refusals;
mod request_faults;
mod until;

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::commit_request;
use harness::connection::Connection;
use harness::share_calls::start_offset;
use harness::tools::{output_of, run};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cli::{json_lines, ottla};
use crate::groups::member::committed;
use crate::storage::kafka_logs::tree;
use crate::transactions::writer::{Writer, settled};

/// The settings with which the first group and the first transaction of a broker cost little.
const SMALL: [&str; 4] = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
];

fn broker_with(settings: &[&str]) -> Broker {
    Broker::own(&SMALL.iter().chain(settings).flat_map(|setting| ["--set", setting]).collect::<Vec<_>>())
}

/// A directory for a backup, which does not exist yet.
struct Backup {
    _home: TempDir,
    path: String,
}

impl Backup {
    fn new() -> Backup {
        let home = tempfile::tempdir().unwrap();
        Backup { path: home.path().join("backup").to_str().unwrap().to_owned(), _home: home }
    }

    /// Runs `ottla backup` against `broker`, and returns the printed objects.
    fn copy(&self, broker: &Broker, options: &[&str]) -> Vec<Value> {
        objects(broker, &[&["backup", &self.path], options].concat())
    }

    /// Runs `ottla restore` against `broker`, and returns the printed objects.
    fn restore(&self, broker: &Broker, options: &[&str]) -> Vec<Value> {
        objects(broker, &[&["restore", &self.path], options].concat())
    }

    /// Runs `ottla restore`, which must fail, and returns its exit code and stderr.
    fn refused_restore(&self, broker: &Broker, options: &[&str]) -> (i32, String) {
        failure(broker, &[&["restore", &self.path], options].concat())
    }

    /// Returns the path of the first data file.
    fn data_file(&self) -> PathBuf {
        let mut paths = tree(Path::new(&self.path)).into_keys();
        Path::new(&self.path).join(paths.find(|path| path.extension().is_some_and(|end| end == "batches")).unwrap())
    }
}

/// Returns the state of each copy by its label.
fn states(backup: &Backup, broker: &Broker) -> Value {
    let listed = objects(broker, &["backup", "list", &backup.path]);
    let labels = fields(&listed, "topic", "label").into_iter().map(|label| label.as_str().unwrap().to_owned());
    labels.zip(fields(&listed, "topic", "state")).collect()
}

fn objects(broker: &Broker, args: &[&str]) -> Vec<Value> {
    json_lines(&output_of(&mut ottla(broker, &[args, &["--json"]].concat()), b""))
}

fn failure(broker: &Broker, args: &[&str]) -> (i32, String) {
    let ended = run(&mut ottla(broker, args), b"");
    (ended.status.code().unwrap(), String::from_utf8(ended.stderr).unwrap())
}

/// Returns the field `field` of all objects of the type `kind`.
fn fields(objects: &[Value], kind: &str, field: &str) -> Vec<Value> {
    objects.iter().filter(|object| object["type"] == kind).map(|object| object[field].clone()).collect()
}

#[track_caller]
fn assert_warns(objects: &[Value], part: &str) {
    let warnings = fields(objects, "warning", "text");
    assert!(warnings.iter().any(|text| text.as_str().unwrap().contains(part)), "{part}: {warnings:?}");
}

/// Returns the records that a `read_committed` consumer gets from `topic`, without the name of the topic.
fn records(broker: &Broker, topic: &str) -> Vec<Value> {
    let mut records = objects(broker, &["consume", topic, "--read-committed"]);
    records.iter_mut().for_each(|record| record["topic"] = Value::Null);
    records.sort_by_key(|record| (record["partition"].as_i64(), record["offset"].as_i64()));
    records
}

fn values(broker: &Broker, topic: &str) -> Vec<Value> {
    records(broker, topic).into_iter().map(|record| record["value"].clone()).collect()
}

/// Appends one batch with a record for each of `values`.
fn write(broker: &Broker, topic: &str, partition: i32, values: &[&str]) {
    let records: Vec<Record> = values.iter().copied().map(Record::of).collect();
    let mut connection = Connection::open(broker);
    connection.await_leader(topic, partition);
    connection.produce(topic, partition, batch::encode(Identity::NONE, &records)).unwrap();
}

/// Appends `value` with the timestamp `time` to partition 0 of `topic`. All such records have the same key.
fn put(broker: &Broker, topic: &str, time: i64, value: &str) {
    let record = Record { key: Some("key".into()), ..Record::of(value) };
    let mut connection = Connection::open(broker);
    connection.await_leader(topic, 0);
    connection.produce(topic, 0, batch::at(time, &batch::encode(Identity::NONE, &[record]))).unwrap();
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64
}

/// Commits `offset` in partition 0 of `topic` for the group `readers` of a single broker.
fn commit(broker: &Broker, topic: &str, offset: i64) {
    commit_as(broker, "readers", topic, offset);
}

fn commit_as(broker: &Broker, group: &str, topic: &str, offset: i64) {
    let mut connection = Connection::open(broker);
    crate::groups::find_coordinator(&mut connection, group);
    let request = commit_request(group, topic, 0, offset);
    assert_eq!(settled(|| connection.call(8, &request).topics[0].partitions[0].error_code), "None");
}

/// Fills the topic `orders` with everything that leaves offsets without records. Returns the writer of a transaction
/// that stays open.
fn write_history(source: &Broker) -> Writer {
    let mut connection = Connection::open(source);
    connection.create_topic_with("orders", 4, &[("max.message.bytes", "2000000")]);
    write(source, "orders", 0, &["deleted", "first", "second"]);
    assert_eq!(connection.delete_records(2, "orders", 0, 1), Ok(1));
    let (mut writer, mut slow) = (Writer::start(source, "writer", 60_000), Writer::start(source, "slow", 600_000));
    writer.write("orders", 0, &[Record::of("aborted")]);
    writer.abort();
    writer.write("orders", 0, &[Record::of("committed")]);
    writer.write("orders", 1, &[Record { key: Some("key".into()), ..Record::of("before a marker") }]);
    writer.commit();
    // The marker of this transaction lies beyond the last stable offset, and so beyond the backup.
    writer.write("orders", 0, &[Record::of("aborted late")]);
    slow.write("orders", 0, &[Record::of("unfinished")]);
    writer.abort();
    write(source, "orders", 2, &["all", "deleted"]);
    assert_eq!(connection.delete_records(2, "orders", 2, 2), Ok(2));
    slow
}

#[test(long)]
fn a_restored_cluster_equals_the_original_for_a_read_committed_consumer_and_its_group() {
    let (source, target, backup) = (broker_with(&["log.retention.ms=-1"]), broker_with(&[]), Backup::new());
    let mut open = write_history(&source);
    output_of(&mut ottla(&source, &["produce", "orders", "--partition", "1", "--compression", "zstd"]), b"packed\n");
    commit(&source, "orders", 2);
    objects(&source, &["consume", "orders", "--queue", "workers"]);
    backup.copy(&source, &[]);

    let plan = backup.restore(&target, &["--dry-run"]);
    assert_eq!(fields(&plan, "topic", "name"), ["dlq.workers", "orders"]);
    assert_eq!(fields(&plan, "topic", "configs")[1], json!({"max.message.bytes": "2000000", "retention.ms": "-1"}));
    assert_eq!(Connection::open(&target).topics(), [""; 0]);
    // The open transaction sets the groups of a first run back to the log start offsets.
    assert_warns(&plan, "groups begin at the start of `orders`");
    backup.restore(&target, &["--latest-offsets"]);

    assert_eq!(values(&target, "orders"), ["first", "second", "committed", "before a marker", "packed"]);
    let (mut old, mut new) = (Connection::open(&source), Connection::open(&target));
    for partition in 0..4 {
        assert_eq!(new.earliest_offset("orders", partition), old.earliest_offset("orders", partition));
        assert_eq!(new.latest_offset("orders", partition), Ok(old.last_stable_offset("orders", partition)));
        let start = |connection: &mut Connection| start_offset(connection, "workers", "orders", partition);
        let end = old.last_stable_offset("orders", partition);
        assert_eq!(start(&mut new), start(&mut old).map(|start| start.min(end)));
    }
    open.abort();
    assert_eq!(records(&target, "orders"), records(&source, "orders"));
    assert_eq!(committed(&mut new, "readers", "orders")[0], 2);
    let mut rest = objects(&target, &["consume", "orders", "--group", "readers"]);
    rest.retain(|record| record["partition"] == 0);
    assert_eq!(rest.iter().map(|record| &record["value"]).collect::<Vec<_>>(), ["second", "committed"]);

    // The first producer of the new cluster has the id, the epoch and the sequence number of a restored batch.
    let mut writer = Writer::start(&target, "writer", 60_000);
    assert_eq!(writer.write("orders", 1, &[Record::of("new")]), old.latest_offset("orders", 1).unwrap());
    writer.commit();
    assert_eq!(values(&target, "orders").last().unwrap(), "new");
}

/// A group with an offset below the log start offset is reset, and by default skips all records.
#[test]
fn retention_keeps_the_start_of_a_restored_log_that_begins_with_an_aborted_transaction() {
    let (broker, backup) = (broker_with(&["log.retention.ms=-1"]), Backup::new());
    let mut connection = Connection::open(&broker);
    connection.create_topic("orders", 3);
    let mut writer = Writer::start(&broker, "writer", 60_000);
    for partition in [0, 1] {
        writer.write("orders", partition, &[Record::of("aborted")]);
    }
    writer.abort();
    write(&broker, "orders", 0, &["unread"]);
    connection.await_leader("orders", 2);
    connection.produce("orders", 2, batch::at(1_000, &batch::encode(Identity::NONE, &[Record::of("old")]))).unwrap();
    backup.copy(&broker, &[]);
    backup.restore(&broker, &["--topic", "orders", "--to", "copy", "--config", "retention.ms=3600000"]);
    assert_eventually!(connection.earliest_offset("copy", 2) == Ok(1), "retention has not run");
    assert_eq!([0, 1].map(|partition| connection.earliest_offset("copy", partition)), [Ok(0), Ok(0)]);
    assert_eq!(values(&broker, "copy"), ["unread"]);
}

/// Checks that a backup of Apache Kafka's broker `kafka`, which has users, leaves them out, and that only a cluster of
/// Ottla restores `topic` from the backup.
pub fn assert_backs_up_apache_kafka(kafka: &Broker, topic: &str) {
    let (target, backup) = (broker_with(&[]), Backup::new());
    assert_warns(&backup.copy(kafka, &["--topic", topic]), "the users are left out");
    let (code, error) = backup.refused_restore(kafka, &["--topic", topic, "--to", "copy"]);
    assert!(code == 1 && error.contains("runs Apache Kafka"), "{error}");
    backup.restore(&target, &["--topic", topic]);
    assert_eq!(records(&target, topic), records(kafka, topic));
}

/// Starts a broker that demands a login and has ACLs. Its first user is `admin`, with the password in `password_file`.
fn secure_broker(password_file: &str) -> Broker {
    let settings =
        ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin"];
    let options = ["--login", "--as", "admin", "--password-file", password_file];
    Broker::own(&[&options[..], &settings.map(|setting| ["--set", setting]).concat()].concat())
}

#[test]
fn users_acls_quotas_and_settings_return_and_overwrite_nothing_unasked() {
    let (passwords, backup) = (tempfile::tempdir().unwrap(), Backup::new());
    let [old, new, alice] = ["old", "new", "alice"].map(|name| {
        std::fs::write(passwords.path().join(name), format!("the password of {name}\n")).unwrap();
        passwords.path().join(name).to_str().unwrap().to_owned()
    });
    let (source, target) = (secure_broker(&old), secure_broker(&new));
    let login = |user, file| ["--as", user, "--password-file", file];
    let (old_admin, new_admin, as_alice) = (login("admin", &old), login("admin", &new), login("alice", &alice));
    let on_source = |args: &str| objects(&source, &[&args.split(' ').collect::<Vec<_>>(), &old_admin[..]].concat());
    on_source("topic create orders");
    on_source(&format!("user add alice --new-password-file {alice}"));
    on_source(&format!("user add bob --new-password-file {old}"));
    on_source("acl add --user alice --do write --topic orders");
    on_source("acl add --user alice --do describe,describe-configs --cluster");
    on_source("quota set --user alice producer_byte_rate=1000000");
    on_source("config alter --broker-defaults --set log.segment.bytes=2000000");

    let (code, error) = failure(&source, &[&["backup", &backup.path], &as_alice[..]].concat());
    assert!(code == 1 && error.contains("--without users") && !Path::new(&backup.path).exists(), "{error}");
    backup.copy(&source, &old_admin);
    for path in tree(Path::new(&backup.path)).keys().filter(|path| !path.ends_with(".lock")) {
        let mode = std::fs::metadata(Path::new(&backup.path).join(path)).unwrap().permissions().mode();
        assert_eq!(mode & 0o077, 0, "{}", path.display());
    }
    let (code, error) = backup.refused_restore(&broker_with(&[]), &[]);
    assert!(code == 1 && error.contains("--without acls"), "{error}");

    objects(&target, &[&["user", "add", "bob", "--new-password-file", &new], &new_admin[..]].concat());
    let restored = backup.restore(&target, &new_admin);
    objects(&target, &[&["topic", "list"], &login("bob", &new)[..]].concat());
    assert_eq!(fields(&restored, "item", "action").iter().filter(|action| *action == "keep").count(), 2);
    output_of(&mut ottla(&target, &[&["produce", "orders"], &as_alice[..]].concat()), b"allowed\n");
    for list in ["acl list", "quota list", "user list", "config describe --broker-defaults"] {
        let restored = objects(&target, &[&list.split(' ').collect::<Vec<_>>(), &new_admin[..]].concat());
        assert!(!restored.is_empty() && restored == on_source(list), "{list}: {restored:?}");
    }
    backup.restore(&target, &[&["--skip-existing", "--overwrite"], &new_admin[..]].concat());
    objects(&target, &[&["topic", "list"], &login("bob", &old)[..]].concat());
}
