//! Reads one page of the present values of a topic's keys. It reads the whole topic, and keeps only the first keys in
//! the order of their bytes, so its memory doesn't depend on the number of keys.

use std::collections::BTreeMap;
use std::time::Duration;

use admin::records::split_keys::SplitKeys;
use bytes::Bytes;
use client::{Client, ConsumerConfig, ConsumerRecord, Isolation, PartitionIndex, Reset, Start};

use super::found_record::{FoundRecord, content_len};
use super::query::Decoding;
use super::worker;
use crate::web::{Call, Problem};

/// The time after which the read of a topic is given up.
const READ_TIME: Duration = Duration::from_secs(20);
/// The size of the records of a page, in bytes. A single key may have more.
const PAGE_BYTES: usize = 8 << 20;
/// The number of keys that a read keeps beyond those of the page, because some of the first may be deleted later.
const SPARE_KEYS: usize = 10_000;

/// The largest number of keys that a read checks for records in several partitions.
const CHECKED_KEYS_MAX: usize = 400_000;

/// The present values of some keys.
pub struct TablePage {
    /// The last records of the keys that are not deleted, in the order of the keys.
    pub records: Vec<FoundRecord>,
    /// The key with which the next page begins; `None` on the last page.
    pub next: Option<Bytes>,
    /// The warning on keys from this page on that lie in several partitions.
    pub warning: Option<String>,
}

/// The last records of the first keys from a certain one on.
struct FirstKeys {
    /// The last record of each key in each partition that has one.
    records: BTreeMap<Bytes, BTreeMap<PartitionIndex, ConsumerRecord>>,
    bytes: usize,
    keys_max: usize,
    /// The first key that had no room. No record with this key or a later one is taken.
    end: Option<Bytes>,
    split_keys: SplitKeys,
}

/// Returns the present values of up to `limit` keys of `topic`, from the key `from` on.
pub async fn read_table(call: &Call, topic: &str, from: Vec<u8>, limit: usize) -> Result<TablePage, Problem> {
    let (topic, decoding) = (topic.to_owned(), Decoding::of(call));
    let job = async move |client: Client| {
        let first = tokio::time::timeout(READ_TIME, first_keys(&client, &topic, &from, limit + SPARE_KEYS)).await;
        let too_large = |_| {
            let problem = Problem::new(503, format!("The topic can't be read within {} s.", READ_TIME.as_secs()));
            problem.advice("`ottla consume --latest` has no such limit.")
        };
        let FirstKeys { records, end, split_keys, .. } = first.map_err(too_large)??;
        let (mut keys, mut decoder, mut page) = (records.into_iter(), decoding.decoder(&client), Vec::new());
        for record in keys.by_ref().take(limit).flat_map(|(_, records)| records.into_values()) {
            page.push(FoundRecord::of(record, decoder.as_mut()).await);
        }
        Ok(TablePage {
            records: page,
            next: keys.next().map(|(key, _)| key).or(end),
            warning: split_keys.warning(&topic),
        })
    };
    worker::search(call, |client| Box::pin(async move { job(client).await })).await
}

async fn first_keys(client: &Client, topic: &str, from: &[u8], keys_max: usize) -> Result<FirstKeys, Problem> {
    let isolation = Isolation::ReadCommitted;
    let config = ConsumerConfig { until_end: true, reset: Reset::Earliest, isolation, ..ConsumerConfig::default() };
    let mut consumer = client.consumer(config);
    let split_keys = SplitKeys::new(CHECKED_KEYS_MAX);
    let mut first = FirstKeys { records: BTreeMap::new(), bytes: 0, keys_max, end: None, split_keys };
    consumer.assign(topic, None, Start::Beginning).await?;
    while let Some(record) = consumer.next().await? {
        host::yield_if_due();
        first.note(&record, from);
    }
    Ok(first)
}

impl FirstKeys {
    fn note(&mut self, record: &ConsumerRecord, from: &[u8]) {
        let is_wanted = |key: &&Bytes| **key >= *from && self.end.as_ref().is_none_or(|end| *key < end);
        let Some(key) = record.key.as_ref().filter(is_wanted) else { return };
        self.split_keys.note(record);

        // Copies, because a part of the response would keep all of it in memory.
        let copy = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
        let of_key = self.records.entry(copy(key)).or_default();
        self.bytes -= of_key.remove(&record.partition).as_ref().map_or(0, content_len);
        if let Some(value) = &record.value {
            let headers = record.headers.iter().map(|(name, value)| (copy(name), value.as_ref().map(copy))).collect();
            let kept = ConsumerRecord { key: Some(copy(key)), value: Some(copy(value)), headers, ..record.clone() };
            of_key.insert(record.partition, kept);
            self.bytes += content_len(record);
        } else if of_key.is_empty() {
            self.records.remove(key);
        }
        while self.records.len() > self.keys_max || (self.records.len() > 1 && self.bytes > PAGE_BYTES) {
            let (key, records) = self.records.pop_last().expect("there are keys");
            self.bytes -= records.values().map(content_len).sum::<usize>();
            self.end = Some(key);
        }
    }
}
