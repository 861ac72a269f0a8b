//! Tests that the console's advice does no harm and that its numbers are right, each in a browser.

mod confirmations;
mod counts;
mod nodes;
mod own_data;
mod searches;
mod standing_groups;
mod users;

use std::time::{SystemTime, UNIX_EPOCH};

use client::{ProducerRecord, TransactionConfig};
use serde_json::json;

use crate::site::Site;

const MINUTE_MS: u64 = 60_000;

/// Writes one batch to a partition. Each record has a value, and its age in minutes.
fn write_aged(site: &Site, topic: &str, partition: i32, records: &[(&str, u64)]) {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
    let line =
        |(value, age): &(&str, u64)| format!("{}\n", json!({"value": value, "timestamp": now_ms - age * MINUTE_MS}));
    let lines = String::from_iter(records.iter().map(line));
    site.ottla(&["produce", topic, "--input", "json", "-p", &partition.to_string()], lines.as_bytes());
}

/// Aborts a transaction with `count` records of 1,000 bytes.
fn write_aborted(site: &Site, topic: &str, count: usize) {
    site.block_on(async {
        let mut producer = site.client().transactional_producer(topic, TransactionConfig::default()).await.unwrap();
        let transaction = producer.begin().await.unwrap();
        for hundred in Vec::from_iter(0..count).chunks(100) {
            let mut sent = Vec::new();
            for _ in hundred {
                sent.push(transaction.send(ProducerRecord::to(topic).value(&[b'x'; 1000])).await.unwrap());
            }
            for stored in sent {
                stored.await.unwrap();
            }
        }
        transaction.abort().await.unwrap();
    });
}

/// Commits a transaction for each of `values`, so that a marker follows each record. `topic` has one partition.
fn write_transactions(site: &Site, topic: &str, values: &[&str]) {
    site.block_on(async {
        let mut producer = site.client().transactional_producer(topic, TransactionConfig::default()).await.unwrap();
        for value in values {
            let transaction = producer.begin().await.unwrap();
            transaction.send(ProducerRecord::to(topic).value(value.as_bytes())).await.unwrap().await.unwrap();
            transaction.commit().await.unwrap();
        }
    });
    let is_open = || !site.json(&["txn", "list", "--topic", topic]).is_empty();
    assert_eventually!(!is_open(), "the last marker is missing");
}
