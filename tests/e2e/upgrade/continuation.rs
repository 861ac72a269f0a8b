//! Checks that the clients of an upgraded cluster go on where they were.

use std::fs;

use harness::batch::{self, Identity, Record};
use harness::calls::{FETCH, fetch_request, produce_request};
use harness::tools::run;
use kafka_protocol::messages::{EndTxnRequest, ProducerId, TransactionalId};
use serde_json::{Value, json};

use super::content::{SCHEMAS, append};
use super::members;
use super::release::{WITH_BACKUPS, WITH_FLUSH_JOURNAL, WITH_LINKS};
use super::site::Site;
use crate::client_library::{block_on, connect};
use crate::configs::dynamic::ConfigCalls as _;
use crate::groups::member::text;
use crate::transactions::writer::{ATTRIBUTES_AT, TRANSACTIONAL};

/// Asserts that all clients go on that have written the site's content.
pub fn assert_clients_go_on(site: &Site<'_>) {
    assert_producer_goes_on(site);
    assert_transactions_go_on(site);
    members::assert_go_on(site);
    let mut offsets = field(&site.objects("consume orders --group billing"), "offset");
    offsets.sort_by_key(Value::as_i64);
    assert_eq!(offsets, Vec::from_iter((1..10).flat_map(|offset| [offset; 3])));
    assert_user_logs_in(site);
    if site.release.is_at_least(WITH_BACKUPS) {
        let jobs = site.objects("consume jobs --queue workers");
        assert_eq!(
            json!([field(&jobs, "offset"), field(&jobs, "delivery_count")]),
            json!([[2, 5, 6, 7], [2, 2, 2, 1]])
        );
        assert_registry_goes_on(site);
        site.run("topic undelete gone", "");
        assert_eq!(site.run("consume gone --group mourners", ""), "unread\n");
    }
    if site.release.is_at_least(WITH_LINKS) {
        assert_tiering_goes_on(site);
        assert_link_goes_on(site);
    }
    if site.release.is_at_least(WITH_FLUSH_JOURNAL) {
        assert_rules_hold(site);
        site.run("produce durable --partition 0", "next\n");
        assert!(site.run("consume durable --partition 0", "").ends_with("\nnext\n"));
        site.nodes.assert_equal_logs("durable");
    }
    site.nodes.assert_equal_logs("events");
    site.nodes.assert_equal_logs("orders");
}

/// Asserts that a topic of the site's only node gets three replicas and `min.insync.replicas=2` when two nodes join.
pub fn assert_topics_grow(site: &mut Site<'_>) {
    site.join();
    site.join();

    site.nodes.until("events", "it has grown", |partitions| partitions[0].isr.len() == 3);
    let mut connection = site.nodes.connection();
    assert_eventually!(connection.config("events", "min.insync.replicas").0 == "2", "one replica in sync suffices");
}

fn field(objects: &[Value], name: &str) -> Vec<Value> {
    objects.iter().map(|object| object[name].clone()).collect()
}

/// Returns the batch of partition 0 of `topic` that has `offset`.
fn batch_at(site: &Site<'_>, topic: &str, offset: i64) -> Vec<u8> {
    let request = fetch_request(topic, 0, offset, 1 << 20);
    let response = site.ask(FETCH, &request, |response| response.responses[0].partitions[0].error_code);
    batch::split(response.responses[0].partitions[0].records.as_ref().unwrap())[0].to_vec()
}

/// The idempotent producer sends its last batches again, and then the next one.
fn assert_producer_goes_on(site: &Site<'_>) {
    for offset in [2, 4] {
        let again = batch::stamped(&batch_at(site, "events", offset), 0, -1);
        assert_eq!(append(site, "events", again), offset, "the batch was stored before");
    }
    let producer = batch::identity(&batch_at(site, "events", 4));
    assert_eq!(append(site, "events", batch::encode(Identity { sequence: 6, ..producer }, &[Record::of("next")])), 6);
    let used = batch::identity(&batch_at(site, "pending", 0)).producer_id.max(producer.producer_id);
    assert!(site.nodes.connection().init_producer_id().producer_id > used, "a producer id may be given twice");
}

/// The open transaction gets a further record and is committed, and the id of the finished ones gets a new producer.
fn assert_transactions_go_on(site: &Site<'_>) {
    let (id, producer) = (TransactionalId(text("clerk")), batch::identity(&batch_at(site, "pending", 4)));
    let next = batch::encode(Identity { sequence: producer.sequence + 1, ..producer }, &[Record::of("next")]);
    let produce = produce_request("pending", 0, batch::with_header(&next, ATTRIBUTES_AT, &TRANSACTIONAL));
    let produce = produce.with_transactional_id(Some(id.clone()));
    site.ask(11, &produce, |response| response.responses[0].partition_responses[0].error_code);
    let end = EndTxnRequest::default().with_transactional_id(id).with_committed(true);
    let end = end.with_producer_id(ProducerId(producer.producer_id)).with_producer_epoch(producer.epoch);
    site.ask(3, &end, |response| response.error_code);
    block_on(async {
        let client = connect(&site.nodes.addresses()).await;
        let mut producer = client.transactional_producer("cashier", <_>::default()).await.unwrap();
        let transaction = producer.begin().await.unwrap();
        let record = client::ProducerRecord::to("payments").partition(client::PartitionIndex(0)).value(b"third");
        transaction.send(record).await.unwrap();
        transaction.commit().await.unwrap();
    });
    // The coordinator responds before it writes the markers.
    let are_complete = || field(&site.objects("txn list"), "state").iter().all(|state| state != "PrepareCommit");
    assert_eventually!(are_complete(), "the markers are missing");
    assert_eq!(site.run("consume pending", ""), "committed\nopen\nbehind it\nnext\n");
    assert_eq!(site.run("consume payments --partition 0", ""), "first\nsecond\nthird\n");
    assert_eq!(site.run("consume pending --group ledger", ""), "open\nbehind it\nnext\n");
}

/// The user logs in with her password, and reads only what her ACLs allow.
fn assert_user_logs_in(site: &Site<'_>) {
    fs::write(site.path("password"), "secret").unwrap();
    let read = |topic: &str| {
        let line = format!("consume {topic} --max 1 --as alice --password-file password");
        let ended = run(&mut site.command(site.login_address(), &line), b"");
        (ended.status.success(), String::from_utf8(ended.stderr).unwrap())
    };
    let (allowed, denied) = (read("orders"), read("payments"));
    assert!(allowed.0 && !denied.0 && denied.1.contains("AUTHORIZATION_FAILED"), "{allowed:?}, {denied:?}");
}

/// Serializers that register their schemas again get the stored ids, and a new schema gets an id that none had.
fn assert_registry_goes_on(site: &Site<'_>) {
    let register = |subject: &str, format: &str, schema: &str| {
        let printed = site.run(&format!("schema register {subject} - --format {format} --json"), schema);
        serde_json::from_str::<Value>(&printed).unwrap()["id"].as_i64().unwrap()
    };
    assert_eq!(SCHEMAS.map(|(subject, format, schema)| register(subject, format, schema)), [1, 2, 3, 4]);
    assert!(register("later", "avro", r#""long""#) > 5);
}

/// The stored rule refuses a topic, and the leader of `invoices` refuses a record without a schema id.
fn assert_rules_hold(site: &Site<'_>) {
    for (line, reason) in [("topic create wide --partitions 51", "too-wide"), ("produce invoices", "INVALID_RECORD")] {
        let ended = run(&mut site.command(&site.nodes.addresses(), line), b"no schema id\n");
        assert!(!ended.status.success() && String::from_utf8_lossy(&ended.stderr).contains(reason), "{ended:?}");
    }
}

/// The record on the disk follows the older ones into the store.
fn assert_tiering_goes_on(site: &Site<'_>) {
    let earliest_local = || site.objects("tier status archive")[0]["earliest_local"].clone();
    site.run("topic alter archive --set local.retention.ms=1", "");
    assert_eventually!(earliest_local() == 7, "the disk has the records from {} on", earliest_local());
    assert_eq!(site.run("consume archive", ""), "only in\nthe store\nonly in\nthe store\nonly on the disk\n");
}

/// The link copies a new record and a new offset, and after its promotion the group reads on in the former mirror.
fn assert_link_goes_on(site: &Site<'_>) {
    site.run_at_source("produce remote", "three\n");
    site.run_at_source("consume remote --group remote-readers --max 1", "");
    site.run("link promote source --quiet-time 200ms", "");
    site.run("produce remote", "own\n");
    assert_eq!(site.run("consume remote --group remote-readers", ""), "three\nown\n");
}
