//! Tests of links between clusters. Sources get only commands and requests that Kafka 2.8 knows too.

mod access;
mod accidents;
mod apache_kafka;
mod failover;
mod gaps;
mod given_up;
mod groups;
mod losses;
mod outages;
mod replicas;
mod schema_import;
mod tiering;

use std::fs;
use std::path::PathBuf;

use harness::batch::Record;
use harness::connection::Connection;
use harness::share_calls::start_offset;
use harness::tools::{output_of, run};
use harness::{Broker, BrokerPlacement};
use ottla_client::{Isolation, Offset, OffsetSpec, PartitionIndex, ProducerRecord, TopicPartition};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cli::{json_lines, ottla};
use crate::client_library::{block_on, connect};
use crate::groups::member::Member;
use crate::mixed_cluster::MANY_CHECKPOINTS;
use crate::operations::http::scrape;
use crate::transactions::writer::Writer;

/// The settings with which the first group and the first transaction of a broker cost little.
const SMALL: [&str; 5] = [
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    "auto.create.topics.enable=false",
];
/// The command that creates the link `old` for all topics.
pub const CREATE: &str = "link create old --topics .* --checkpoint-interval 200ms";
const PROMOTE: &str = "link promote old --quiet-time 200ms";

/// The directory in which the brokers of a test find their sources.
pub struct Profiles(TempDir);

impl Profiles {
    pub fn new() -> Profiles {
        Profiles(tempfile::tempdir().unwrap())
    }

    /// Returns the profiles in which `old` leads to `bootstrap`.
    pub fn with_old(bootstrap: &str) -> Profiles {
        let profiles = Profiles::new();
        profiles.add("old", bootstrap);
        profiles
    }

    pub fn add(&self, name: &str, bootstrap: &str) {
        fs::write(self.path(&format!("{name}.properties")), format!("bootstrap.servers=PLAINTEXT://{bootstrap}\n"))
            .unwrap();
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    /// Returns the setting that gives a broker these profiles.
    pub fn setting(&self) -> String {
        format!("ottla.link.profiles.dir={}", self.0.path().display())
    }

    /// Starts a broker with these profiles.
    pub fn broker(&self, options: &[&str]) -> Broker {
        self.broker_at(BrokerPlacement::default(), options)
    }

    fn broker_at(&self, place: BrokerPlacement, options: &[&str]) -> Broker {
        let setting = self.setting();
        let settings = SMALL.into_iter().chain([setting.as_str()]).flat_map(|setting| ["--set", setting]);
        Broker::own_at(place, &settings.chain(options.iter().copied()).collect::<Vec<_>>())
    }
}

/// Starts a source and a target, which know each other as `old` and `new`.
pub fn pair() -> (Broker, Broker, Profiles) {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&[]), profiles.broker(&[]));
    profiles.add("old", source.bootstrap());
    profiles.add("new", target.bootstrap());
    (source, target, profiles)
}

/// Runs `ottla` with the words of `line`, and returns the printed objects.
#[track_caller]
pub fn on(broker: &Broker, line: &str) -> Vec<Value> {
    json_lines(&output_of(ottla(broker, &["--json"]).args(line.split(' ')), b""))
}

/// Lets a consumer meet the damage of a topic, and gives up what no replica has. `words` begin with the topic. Returns
/// the lost offsets.
#[track_caller]
pub(crate) fn salvage(broker: &Broker, words: &str) -> Vec<std::ops::Range<i64>> {
    crate::cluster::ended(broker, &["consume", words.split(' ').next().unwrap(), "--read-uncommitted", "--json"]);
    let lines = on(broker, &format!("topic salvage {words} --yes"));
    let lost =
        lines.iter().filter(|line| line["type"] == "salvaged").flat_map(|line| line["offsets"].as_array().unwrap());
    lost.map(|range| range["first"].as_i64().unwrap()..range["last"].as_i64().unwrap() + 1).collect()
}

/// Runs `ottla` with the words of `line`, and returns the text that it prints for people.
#[track_caller]
fn text_of(broker: &Broker, line: &str) -> String {
    String::from_utf8(output_of(ottla(broker, &[]).args(line.split(' ')), b"")).unwrap()
}

/// Checks that the command `line` fails, and names `reason`. Returns its stderr.
#[track_caller]
fn assert_refused(broker: &Broker, line: &str, reason: &str) -> String {
    let ended = run(ottla(broker, &[]).args(line.split(' ')), b"a:record\n");
    let said = String::from_utf8(ended.stderr).unwrap();
    assert!(!ended.status.success() && said.contains(reason), "`{line}` ended with {}: {said}", ended.status);
    said
}

/// Produces one record for each word of `values`. `place` has the topic and further options.
pub fn write(broker: &Broker, place: &str, values: &str) {
    output_of(ottla(broker, &["produce"]).args(place.split(' ')), (values.replace(' ', "\n") + "\n").as_bytes());
}

/// Returns the records that a `read_committed` consumer gets from `topic`, with their offsets and timestamps.
fn records(broker: &Broker, topic: &str) -> Vec<Value> {
    let mut records = on(broker, &format!("consume {topic} --read-committed"));
    records.sort_by_key(|record| (record["partition"].as_i64(), record["offset"].as_i64()));
    records
}

fn values(broker: &Broker, topic: &str) -> String {
    records(broker, topic).iter().map(|record| record["value"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

fn partition(topic: &str, index: i32) -> TopicPartition {
    TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(index) }
}

/// Returns the log start offset and the high watermark of a partition.
fn bounds(broker: &Broker, topic: &str, index: i32) -> [i64; 2] {
    let wanted = [OffsetSpec::Earliest, OffsetSpec::Latest].map(|spec| (partition(topic, index), spec));
    let found = block_on(async { connect(broker.bootstrap()).await.admin().list_offsets(&wanted).await.unwrap() });
    [0, 1].map(|at| found[at].1.as_ref().unwrap().offset.unwrap().0)
}

fn commit(broker: &Broker, group: &str, topic: &str, offset: i64) {
    let offsets = [(partition(topic, 0), Offset(offset).into())].into();
    let stored =
        block_on(async { connect(broker.bootstrap()).await.admin().alter_group_offsets(group, &offsets).await });
    stored.unwrap().remove(0).1.unwrap();
}

/// Returns the offset of `group` in partition 0 of `topic`.
fn committed(broker: &Broker, group: &str, topic: &str) -> Option<i64> {
    let wanted = [partition(topic, 0)];
    let found = block_on(async { connect(broker.bootstrap()).await.admin().group_offsets(group, Some(&wanted)).await });
    found.unwrap().pop().map(|(_, found)| found.unwrap().offset.0)
}

fn status(target: &Broker) -> Value {
    on(target, "link status old").remove(0)
}

/// Waits until the status of the link `old` has `text`, and returns it.
#[track_caller]
fn until_shown(target: &Broker, text: &str) -> Value {
    testkit::wait_for_ok(|| {
        Some(status(target)).filter(|it| it.to_string().contains(text)).ok_or_else(|| status(target))
    })
}

#[track_caller]
fn catch_up(target: &Broker) {
    on(target, "link wait old --timeout 50s");
}

/// Writes one transaction for each of `values` to partition 0 of `topic`, and aborts that of the value `aborted`.
fn transact(broker: &Broker, topic: &str, values: &[&str]) {
    block_on(async {
        let client = connect(broker.bootstrap()).await;
        let mut producer = client.transactional_producer("writer", Default::default()).await.unwrap();
        let mut last = None;
        for value in values {
            let transaction = producer.begin().await.unwrap();
            let record = ProducerRecord::to(topic).partition(PartitionIndex(0)).key(b"key").value(value.as_bytes());
            last = transaction.send(record).await.unwrap().await.unwrap().offset;
            if *value == "aborted" { transaction.abort().await } else { transaction.commit().await }.unwrap();
        }
        // The coordinator responds before it writes the marker.
        let (admin, end) = (client.admin(), [(partition(topic, 0), OffsetSpec::Latest)]);
        let is_stable = async || {
            admin.list_offsets_as(&end, Isolation::ReadCommitted).await.unwrap().remove(0).1.unwrap().offset > last
        };
        tokio::time::timeout(harness::PATIENCE, async { while !is_stable().await {} }).await.unwrap();
    });
}

/// Links `target` to `source`, changes the source in all ways that a mirror follows, and promotes the link.
fn assert_migrates(source: &Broker, target: &Broker) {
    on(source, "topic create orders -p 3 -c max.message.bytes=2000000 -c min.insync.replicas=1");
    write(source, "orders --partition 0", "deleted first second");
    write(source, "orders --partition 1 --compression zstd", "packed");
    // KAFKA-12635: a partition without records keeps its offsets.
    write(source, "orders --partition 2", "all deleted");
    on(source, "topic delete-records orders -p 2 --before end");
    on(source, "topic delete-records orders -p 0 --before 1");
    transact(source, "orders", &["aborted", "committed"]);
    commit(source, "readers", "orders", 2);
    commit(source, "ahead", "orders", 1000);
    assert!(on(target, CREATE)[0]["notes"].to_string().contains("min.insync.replicas"));
    catch_up(target);
    assert_eq!(values(target, "orders"), "first second committed packed");
    assert_eq!([&status(target)["lag_records"], &status(target)["problems"]], [&json!(0), &json!([])]);

    on(source, "topic alter orders -p 4 --set retention.ms=999999999 --unset max.message.bytes");
    on(source, "topic create later");
    write(source, "orders --partition 3", "added");
    write(source, "later", "new");
    on(source, "topic delete-records orders -p 1 --before end");
    transact(source, "orders", &["last", "aborted"]);
    assert_refused(target, "produce orders", "read-only mirror");
    let notes = on(target, PROMOTE)[0]["notes"].to_string();
    assert!(
        notes.contains("not copied: users, quotas") && notes.contains("schemas (no") && notes.contains("not fenced"),
        "{notes}"
    );
    on(target, PROMOTE);

    for topic in ["orders", "later"] {
        assert_eq!(records(target, topic), records(source, topic));
    }
    (0..4).for_each(|index| assert_eq!(bounds(target, "orders", index), bounds(source, "orders", index)));
    assert_eq!(committed(target, "readers", "orders"), Some(2));
    // KAFKA-12468: no group is ahead of its log.
    assert_eq!(committed(target, "ahead", "orders"), Some(bounds(source, "orders", 0)[1]));
    let configs = json!(on(target, "config describe --topic orders")).to_string();
    assert!(configs.contains("999999999") && !configs.contains("2000000") && !configs.contains("mirror"), "{configs}");
    // The first producers of the target have the ids and sequence numbers of mirrored batches.
    write(target, "orders --partition 0", "own");
    transact(target, "orders", &["too"]);
    assert_eq!(values(target, "orders"), "first second committed last own too added");

    write(source, "later", "forgotten");
    let named = "the records of `later` that were not copied begin at offset 1 of partition 0";
    assert!(until_shown(target, "lacks 1 offset")["notes"].to_string().contains(named));
    on(source, "topic alter later --partitions 2");
    write(source, "later --partition 1", "in-a-partition-that-the-mirror-lacks");
    until_shown(target, "lacks 2 offsets");
    let named = format!("at the source, {named}, offset 0 of partition 1");
    assert_eq!(on(target, "link delete old")[0]["notes"], json!([named]));
    assert_eq!(on(target, "link list"), [""; 0]);
}

#[test]
fn a_promoted_cluster_equals_its_source() {
    let (source, mut target, _profiles) = pair();
    on(&target, "cluster");
    assert!(target.threads().iter().all(|thread| !thread.name.starts_with("link")));
    assert_migrates(&source, &target);
    let events = json!(on(&target, "events")).to_string();
    assert!(["created", "promoted", "deleted"].iter().all(|state| events.contains(&format!("link old is {state}"))));
    assert!(target.stop().success());
}

#[test]
fn a_promotion_waits_for_transactions_and_groups() {
    let (source, target, _profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "a b");
    on(&source, "consume orders --queue workers");
    commit(&source, "readers", "orders", 1);
    let (mut writer, mut member) = (Writer::start(&source, "slow", 600_000), Member::open(&source, "readers"));
    writer.write("orders", 0, &[Record::of("open")]);
    on(&target, CREATE);
    // KAFKA-20716: a transaction that hangs shows as lag.
    assert_eq!(until_shown(&target, "a transaction is open")["lag_records"], 1);
    assert_refused(&target, &format!("{PROMOTE} --timeout 1s"), "is not promoted");
    writer.commit();
    member.join();
    member.sync(&[]).unwrap();
    testkit::wait_until("the promotion names the group", || {
        member.heartbeat();
        assert_refused(&target, &format!("{PROMOTE} --timeout 2s"), "is not promoted").contains("`readers`")
    });
    member.leave();
    on(&target, PROMOTE);
    assert_eq!(values(&target, "orders"), "a b open");
    assert_eq!(start_offset(&mut Connection::open(&target), "workers", "orders", 0), Ok(2));
}

#[test]
fn a_link_continues_from_a_metadata_snapshot() {
    let profiles = Profiles::new();
    let (source, mut target) = (profiles.broker(&[]), profiles.broker(&["--set", MANY_CHECKPOINTS]));
    profiles.add("old", source.bootstrap());
    ["orders", "gone"].into_iter().for_each(|topic| drop(on(&source, &format!("topic create {topic}"))));
    on(&target, CREATE);
    on(&source, "topic delete gone");
    until_shown(&target, "no longer has the topic");
    testkit::wait_until("a snapshot has the stopped mirror", || {
        on(&target, "link pause old");
        on(&target, "link resume old orders");
        let files =
            fs::read_dir(target.data_dir().join("__cluster_metadata-0")).unwrap().map(|file| file.unwrap().path());
        let mut snapshots =
            files.filter(|file| file.extension().is_some_and(|end| end == "checkpoint")).flat_map(fs::read);
        snapshots.any(|bytes| String::from_utf8_lossy(&bytes).contains("no longer has the topic"))
    });
    target.kill();
    target.start_again_there();
    assert_eq!(status(&target)["mirrors"][0]["stopped"], "deleted");
    write(&source, "orders", "a");
    assert_eventually!(values(&target, "orders") == "a", "{}", status(&target));
    assert_refused(&target, "produce orders", "read-only mirror");
}

/// After a power failure, a group's offset could otherwise be ahead of the output that it wrote.
#[test]
fn mirrors_are_synced_for_each_checkpoint_and_at_the_end() {
    let (profiles, metrics) = (Profiles::new(), harness::unused_address());
    let (source, target) = (profiles.broker(&[]), profiles.broker(&["--metrics", &metrics]));
    let syncs = || scrape(&metrics).value("ottla_log_flush_seconds_count", &[]).unwrap_or(0.0);
    profiles.add("old", source.bootstrap());
    on(&source, "topic create orders");
    on(&target, "link create old --topics orders --checkpoint-interval 1h");
    for (end, command) in (1..).zip(["link wait old", "link failover old --yes"]) {
        let before = syncs();
        write(&source, "orders", "a");
        assert_eventually!(bounds(&target, "orders", 0)[1] == end, "{}", status(&target));
        on(&target, command);
        assert_eventually!(syncs() > before, "`{command}` has not synced the mirror");
    }
}

#[test]
fn only_its_link_changes_a_mirror_and_its_copies_are_ordinary_topics() {
    let (source, target, profiles) = pair();
    on(&source, "topic create orders");
    write(&source, "orders", "a");
    on(&target, CREATE);
    catch_up(&target);
    on(&target, "topic fork orders fork");
    for (line, reason) in [
        ("topic alter orders -p 2", "from its source"),
        ("topic alter orders --set retention.ms=999999999999", "from its source"),
        ("topic alter orders --unset ottla.mirror", "only links"),
        ("topic alter fork --set ottla.mirror=old", "only links"),
        ("topic create other -c ottla.mirror=old", "only links"),
        ("topic delete-records orders -p 0 --before end", "POLICY_VIOLATION"),
        ("link delete old", "still has mirrors"),
        ("link resume old typo", "no mirror `typo`"),
        ("link resync old orders --yes", "neither a stopped mirror"),
        ("link status typo", "no link `typo`"),
        (CREATE, "exists"),
        ("link create old --profile old --topics orders.*", "ottla link create old --source old --topics 'orders.*'"),
    ] {
        assert_refused(&target, line, reason);
    }
    on(&target, "topic alter orders --set flush.messages=1");
    // A transaction without records still gets a marker in each of its partitions.
    let mut writer = Writer::start(&target, "stray", 60_000);
    writer.add("orders", 0);
    writer.abort();
    write(&source, "orders", "b");
    catch_up(&target);
    let backup = profiles.path("backup").display().to_string();
    on(&target, &format!("backup {backup}"));
    on(&target, &format!("restore {backup} --topic orders --to restored"));
    ["fork", "restored"].into_iter().for_each(|copy| write(&target, copy, "own"));
    assert_eq!(["orders", "fork", "restored"].map(|topic| values(&target, topic)), ["a b", "a own", "a b own"]);
}

#[test]
fn a_pattern_copies_what_it_matches_and_the_exceptions_are_named() {
    let profiles = Profiles::new();
    let (source, target) = (profiles.broker(&[]), profiles.broker(&["--set", "ottla.audit.topic=_audit"]));
    profiles.add("old", source.bootstrap());
    let copied = ["__debezium-heartbeat.shop", "_connect-offsets", "wanted.diverged"];
    let left_out = ["__remote_log_metadata", "_audit", "orders.diverged2", "_schemas -c cleanup.policy=compact"];
    for topic in copied.iter().chain(&left_out).chain(&["_excluded", "excluded.diverged"]) {
        on(&source, &format!("topic create {topic}"));
    }
    write(&source, "_connect-offsets", "a");
    commit(&source, "readers", "_connect-offsets", 1);
    let create = format!("{CREATE} --topics wanted.diverged --exclude _?excluded.* --schemas=false");
    // The second promotion has only the report of a link that has ended.
    for line in [&*create, "link status old", "link failover old --dry-run", PROMOTE, PROMOTE] {
        let said = text_of(&target, line);
        let notes: String = said.lines().filter(|line| line.starts_with("note: the link leaves out")).collect();
        for topic in left_out.iter().filter_map(|words| words.split(' ').next()).chain(["__consumer_offsets"]) {
            assert!(notes.contains(&format!("`{topic}`")), "`{line}` doesn't name {topic}: {said}");
        }
        assert!(!notes.contains("excluded") && !notes.contains("wanted"), "{said}");
    }
    let status = status(&target);
    assert_eq!(Vec::from_iter(status["mirrors"].as_array().unwrap().iter().map(|one| &one["topic"])), copied);
    assert_eq!(values(&target, "_connect-offsets"), "a");
}

#[test]
fn a_link_obeys_its_patterns_its_start_time_and_its_rate() {
    let (source, target, _profiles) = pair();
    for topic in ["orders", "secret", "table -c cleanup.policy=compact"] {
        on(&source, &format!("topic create {topic}"));
    }
    ["orders", "table -K"].into_iter().for_each(|place| write(&source, place, "key:old"));
    on(&target, &format!("{CREATE} --exclude sec.* --exclude order --since 2100-01-01T00:00 --rate 100000"));
    catch_up(&target);
    assert_eq!(status(&target)["mirrors"].as_array().unwrap().len(), 2);
    assert_eq!((bounds(&target, "orders", 0), values(&target, "table")), ([1, 1], "old".to_owned()));

    on(&target, "link pause old");
    on(&source, "topic create later");
    write(&source, "later", "whole");
    on(&target, "link resume old");
    catch_up(&target);
    assert_eq!(values(&target, "later"), "whole");

    let began = std::time::Instant::now();
    (0..4).for_each(|_| write(&source, "orders", &"x".repeat(100_000)));
    assert_eventually!(bounds(&target, "orders", 0)[1] == 5, "the records were not copied");
    assert!(began.elapsed().as_secs() >= 2, "{:?}", began.elapsed());
}
