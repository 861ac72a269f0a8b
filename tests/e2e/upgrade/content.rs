//! Fills a cluster with everything that its release can store.

use std::fs;

use client::{Compression, Header, PartitionIndex, ProducerConfig, ProducerRecord, Timestamp};
use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, produce_request};
use harness::clocks::Clocks;
use harness::connection::Connection;
use kafka_protocol::messages::CreateDelegationTokenRequest;

use super::release::{WITH_BACKUPS, WITH_FLUSH_JOURNAL, WITH_LINKS};
use super::site::Site;
use super::{flush_journal, members};
use crate::client_library::{block_on, connect};
use crate::groups::find_coordinator;
use crate::queues::records::worker::{ACCEPT, Jobs, REJECT, RELEASE};
use crate::transactions::writer::{Writer, coordinator_of};

/// The subjects of the schema registry in the order of their versions, each with the format and the text of a schema.
/// Releases differ in how they store a nested message after a map.
pub const SCHEMAS: [(&str, &str, &str); 4] = [
    ("invoices-value", "avro", r#"{"type":"record","name":"Invoice","fields":[{"name":"total","type":"int"}]}"#),
    (
        "invoices-value",
        "avro",
        r#"{"type":"record","name":"Invoice","fields":[{"name":"total","type":"int"},
           {"name":"note","type":"string","default":""}]}"#,
    ),
    ("address", "json", r#"{"type":"object","properties":{"city":{"type":"string"}}}"#),
    (
        "parcel",
        "protobuf",
        r#"syntax = "proto3";
           message Parcel { map<string, int32> sizes = 1; message Label { string city = 1; } Label label = 2; }"#,
    ),
];

/// The time of the first record in most topics, in milliseconds since 1970.
const FIRST_TIME: i64 = 1_700_000_000_000;

/// Writes the content. `clocks` are those of the nodes, and `source_address` is for the cluster that a link copies.
pub fn fill(site: &mut Site<'_>, clocks: &[Clocks], source_address: &str) {
    write_topics(site);
    write_compacted(site);
    write_transactions(site);
    members::join(site);
    write_settings(site);
    if site.release.is_at_least(WITH_LINKS) {
        write_tiered(site);
    }
    if site.release.is_at_least(WITH_BACKUPS) {
        write_schemas(site);
        write_queue(site);
    }
    if site.release.is_at_least(WITH_FLUSH_JOURNAL) {
        write_rules(site);
    }
    if site.release.is_at_least(WITH_BACKUPS) {
        write_copies(site);
    }
    // The backup lacks what follows.
    open_transaction(site, clocks);
    if site.release.is_at_least(WITH_LINKS) {
        site.start_source(source_address);
        create_link(site);
    }
    site.until_in_sync();
    // Last, because a node may remove the files of its flush journal after a while.
    if site.release.is_at_least(WITH_FLUSH_JOURNAL) {
        flush_journal::write(site);
    }
}

/// Appends `batch` to partition 0 of `topic`, and returns its offset.
pub fn append(site: &Site<'_>, topic: &str, batch: Vec<u8>) -> i64 {
    let request = produce_request(topic, 0, batch);
    let response = site.ask(PRODUCE, &request, |response| response.responses[0].partition_responses[0].error_code);
    response.responses[0].partition_responses[0].base_offset
}

/// Appends a batch whose records have the time `seconds` after [`FIRST_TIME`].
fn append_at(site: &Site<'_>, topic: &str, seconds: i64, records: &[Record]) {
    append(site, topic, batch::at(FIRST_TIME + 1000 * seconds, &batch::encode(Identity::NONE, records)));
}

/// Creates a topic with `options` of `ottla topic create`, and waits until all nodes have it.
fn create(site: &Site<'_>, topic: &str, options: &str) {
    site.run(format!("topic create {topic} {options}").trim_end(), "");
    site.nodes.until_in_sync(topic);
}

fn leader<'s>(site: &'s Site<'_>, topic: &str) -> &'s Broker {
    site.nodes.node(site.nodes.partitions(topic)[0].leader)
}

fn write_topics(site: &Site<'_>) {
    // The records of `orders` make several segments, with entries in their indexes.
    create(site, "orders", "--partitions 2 --config segment.ms=10000 --config index.interval.bytes=1");
    site.run("topic alter orders --partitions 3", "");
    site.nodes.until("orders", "it has grown", |partitions| partitions.len() == 3);
    site.nodes.until_in_sync("orders");
    write_orders(site);

    create(site, "stamped", "--config message.timestamp.type=LogAppendTime --config compression.type=zstd");
    append_at(site, "stamped", 0, &["packed", "by the broker"].map(Record::of));

    create(site, "trimmed", "--config segment.ms=1");
    (0..3).for_each(|second| append_at(site, "trimmed", second, &["first", "second"].map(Record::of)));
    assert_eq!(Connection::open(leader(site, "trimmed")).delete_records(2, "trimmed", 0, 3), Ok(3));

    create(site, "reborn", "--partitions 2");
    append_at(site, "reborn", 0, &[Record::of("of the deleted topic")]);
    site.run("topic delete reborn", "");
    site.ids().for_each(|id| {
        let has_topic = || Connection::open(site.nodes.node(id)).topics().contains(&"reborn".to_owned());
        assert_eventually!(!has_topic(), "node {id} still has the topic");
    });
    create(site, "reborn", "");
    append_at(site, "reborn", 1, &[Record::of("of the new topic")]);

    create(site, "events", "");
    let producer = site.nodes.connection().init_producer_id();
    for sequence in [0, 2, 4] {
        let records = [sequence, sequence + 1].map(|number| Record::of(format!("event {number}")));
        append(site, "events", batch::encode(Identity { sequence, ..producer }, &records));
    }
}

/// Writes a batch with each codec to each partition of `orders`. The records have nulls, empty parts, bytes that are no
/// text, and times out of order.
fn write_orders(site: &Site<'_>) {
    use Compression::{Gzip, Lz4, Snappy, Zstd};
    let headers = [Header { key: b"trace", value: Some(b"\0\xff") }, Header { key: b"trace", value: None }];
    block_on(async {
        let client = connect(&site.nodes.addresses()).await;
        for (round, compression) in (0..).zip([Compression::None, Gzip, Snappy, Lz4, Zstd]) {
            let producer = client.producer(ProducerConfig { compression, linger: harness::PATIENCE, ..<_>::default() });
            let value = format!("{compression:?} ").repeat(8);
            let mut sent = Vec::new();
            for partition in 0..3 {
                let at = |second: i64| ProducerRecord {
                    timestamp: Some(Timestamp(FIRST_TIME + 4000 * round + 1000 * second)),
                    ..ProducerRecord::to("orders").partition(PartitionIndex(partition))
                };
                let full = ProducerRecord { headers: &headers, ..at(1).key(b"k\xff").value(value.as_bytes()) };
                for record in [full, if round % 2 == 0 { at(0).key(b"") } else { at(2).value(b"") }] {
                    sent.push(producer.send(record).await.unwrap());
                }
            }
            producer.flush().await.unwrap();
            for delivery in sent {
                delivery.await.unwrap();
            }
        }
    });
}

/// Writes a compacted topic with a tombstone, in which no later compaction finds anything to remove.
fn write_compacted(site: &Site<'_>) {
    let configs = "--config cleanup.policy=compact --config segment.ms=1 --config min.cleanable.dirty.ratio=0";
    create(site, "latest", configs);
    let record = |key: &str, value: Option<&str>| Record {
        key: Some(key.into()),
        value: value.map(Into::into),
        ..Record::default()
    };
    append_at(site, "latest", 0, &[record("a", Some("stale")), record("b", Some("kept")), record("c", Some("stale"))]);
    append_at(site, "latest", 1, &[record("a", Some("stale"))]);
    append_at(site, "latest", 2, &[record("a", Some("new")), record("c", None)]);
    append_at(site, "latest", 3, &[record("d", Some("in the active segment"))]);
    // Each replica compacts on its own, and any of them may lead later.
    for id in site.ids() {
        let dir = site.nodes.node(id).partition_dir("latest", 0);
        let is_compacted = || {
            let files = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
            let mut segments = files.filter(|file| file.extension().is_some_and(|extension| extension == "log"));
            segments.all(|file| fs::read(file).is_ok_and(|bytes| !bytes.windows(5).any(|part| part == b"stale")))
        };
        assert_eventually!(is_compacted(), "node {id} has not compacted the topic");
    }
}

/// Commits and aborts transactions that have epochs of their own (KIP-890).
fn write_transactions(site: &Site<'_>) {
    create(site, "payments", "--partitions 2");
    block_on(async {
        let client = connect(&site.nodes.addresses()).await;
        let mut producer = client.transactional_producer("cashier", <_>::default()).await.unwrap();
        for value in ["first", "aborted", "second"] {
            let transaction = producer.begin().await.unwrap();
            for partition in [0, 1].map(PartitionIndex) {
                let record = ProducerRecord::to("payments").partition(partition).value(value.as_bytes());
                transaction.send(record).await.unwrap().await.unwrap();
            }
            if value == "aborted" { transaction.abort().await } else { transaction.commit().await }.unwrap();
        }
        // The coordinator responds before it writes the markers.
        while client.admin().list_transactions().await.unwrap()[0].state != "CompleteCommit" {}
    });
}

/// Commits a transaction as clients did before KIP-890, aborts one, and leaves a third open, each with an offset of the
/// group `ledger`.
fn open_transaction(site: &Site<'_>, clocks: &[Clocks]) {
    create(site, "pending", "");
    let open = |id| Connection::open(site.nodes.node(id));
    let coordinator = coordinator_of(&mut site.nodes.connection(), "clerk");
    let group_coordinator = find_coordinator(&mut site.nodes.connection(), "ledger");
    let mut writer = Writer::with(open(coordinator), open(coordinator), "clerk", i32::MAX);
    let write = |writer: &mut Writer, value: &str, offset: i64| {
        writer.reconnect(open(coordinator), Connection::open(leader(site, "pending")));
        writer.write("pending", 0, &[Record::of(value)]);
        writer.reconnect(open(coordinator), open(group_coordinator));
        writer.commit_offset("ledger", "pending", offset);
    };
    write(&mut writer, "committed", 1);
    writer.commit();
    write(&mut writer, "aborted", 2);
    writer.abort();
    // A transaction lasts for 25 days at most, so this one begins in a hundred years. It is the only thing that does.
    clocks.iter().for_each(|clock| clock.set_ahead(100 * 365 * 86_400));
    writer.add("pending", 0);
    clocks.iter().for_each(|clock| clock.set_ahead(0));
    write(&mut writer, "open", 3);
    append_at(site, "pending", 0, &[Record::of("behind it")]);
}

fn write_settings(site: &Site<'_>) {
    site.run("user add alice", "secret\n");
    for line in [
        "acl add --user alice --do read --topic ord --prefix",
        "acl add --user alice --do read --topic payments --host 10.0.0.7",
        "acl add --user mallory --deny --do all --group *",
        "quota set --user alice producer_byte_rate=10000000 request_percentage=150",
        "quota set --client-id * consumer_byte_rate=2000000000",
        "quota set --ip 10.0.0.7 connection_creation_rate=5",
        "config alter --topic orders --set max.message.bytes=2000000",
        "config alter --broker 1 --set log.segment.bytes=2000000",
        "config alter --broker-defaults --set log.flush.interval.messages=1000",
        "config alter --client-metrics latency --set interval.ms=60000 --set metrics=org.apache.kafka.producer.",
    ] {
        site.run(line, "");
    }
    let token = CreateDelegationTokenRequest::default().with_max_lifetime_ms(-1);
    let token = token.with_owner_principal_type(None).with_owner_principal_name(None);
    assert_eq!(site.connection_of_bob().call(3, &token).error_code, 0);
}

/// Writes a topic whose first two segments only the store has, with an aborted transaction in one of them.
fn write_tiered(site: &Site<'_>) {
    create(site, "archive", "");
    let coordinator = site.nodes.node(coordinator_of(&mut site.nodes.connection(), "archivist"));
    let [coordinator, leader] = [coordinator, leader(site, "archive")].map(Connection::open);
    let mut writer = Writer::with(coordinator, leader, "archivist", 60_000);
    writer.write("archive", 0, &[Record::of("aborted")]);
    writer.abort();
    for (second, end) in [(0, 4), (1, 6)] {
        append_at(site, "archive", second, &["only in", "the store"].map(Record::of));
        site.run("topic alter archive --set remote.storage.enable=true --set local.retention.ms=1", "");
        assert_eventually!(site.objects("tier status archive")[0]["earliest_local"] == end, "the disk has the records");
        site.run("topic alter archive --set local.retention.ms=-2", "");
    }
    append_at(site, "archive", 2, &[Record::of("only on the disk")]);
}

fn write_schemas(site: &Site<'_>) {
    create(site, "invoices", "");
    for (subject, format, schema) in SCHEMAS {
        site.run(&format!("schema register {subject} - --format {format}"), schema);
    }
    site.run("schema register retired - --format avro", r#""string""#);
    site.run("schema delete retired --yes", "");
    site.run("schema compatibility invoices-value --set FULL", "");
    for (options, value) in [
        ("invoices-value --value-version 1", r#"{"total":1}"#),
        ("invoices-value", r#"{"total":2,"note":"paid"}"#),
        ("address", r#"{"city":"Prague"}"#),
        ("parcel", r#"{"sizes":{"height":3},"label":{"city":"Brno"}}"#),
        ("parcel --value-message Parcel.Label", r#"{"city":"Siřem"}"#),
    ] {
        site.run(&format!("produce invoices --value-subject {options}"), value);
    }
}

/// Leaves the queue `workers` with finished jobs, jobs that were delivered once, and a job that nobody has seen.
fn write_queue(site: &Site<'_>) {
    create(site, "jobs", "");
    site.run("group reset workers --type share --topic jobs --to-earliest --execute", "");
    site.until_in_sync();
    append_at(site, "jobs", 0, &Vec::from_iter((0..7).map(|number| Record::of(format!("job {number}")))));
    let leader = leader(site, "jobs");
    let mut worker = Jobs { group: "workers".to_owned(), ..Jobs::of(leader, "jobs") }.worker(leader);
    assert_eq!(worker.await_records(), [(0, 6, 1)]);
    worker.close(&[(0, 1, ACCEPT), (2, 2, RELEASE), (3, 3, REJECT), (4, 4, ACCEPT), (5, 6, RELEASE)]);
    append_at(site, "jobs", 1, &[Record::of("job 7")]);
}

/// Sets a rule for topics, and has the schema ids of the topic `invoices` validated.
fn write_rules(site: &Site<'_>) {
    site.run("config alter --broker-defaults --set ottla.topic.rule.narrow=topic.partitions<=50", "");
    site.run("config alter --broker-defaults --set ottla.topic.rule.narrow.message=too-wide", "");
    site.run("topic alter invoices --set confluent.value.schema.validation=true", "");
}

/// Makes a fork, and a backup of two runs, between which the topic `gone` is deleted.
fn write_copies(site: &Site<'_>) {
    site.run("topic fork orders forked", "");
    site.nodes.until_in_sync("forked");
    create(site, "gone", "");
    append_at(site, "gone", 0, &["read", "unread"].map(Record::of));
    site.run("consume gone --group mourners --max 1", "");
    site.run("backup backup", "");
    site.run("topic delete gone", "");
    append_at(site, "forked", 30, &[Record::of("only in the fork")]);
    site.run("backup backup", "");
}

/// Mirrors the topic `remote` with the offset of its group.
fn create_link(site: &Site<'_>) {
    site.run_at_source("topic create remote", "");
    site.run_at_source("produce remote", "one\ntwo\n");
    site.run_at_source("consume remote --group remote-readers --max 1", "");
    site.run("link create source --topics remote --schemas=false --checkpoint-interval 500ms", "");
    site.run("link wait source --timeout 50s", "");
}
