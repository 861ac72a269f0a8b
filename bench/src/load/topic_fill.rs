//! Fills topics with records before a measurement, over one connection to the broker.

use std::time::SystemTime;

use anyhow::{Result, ensure};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::{Connection, framed};
use kafka_protocol::messages::ProduceRequest;
use record::{BatchBuilder, Compression, Timestamp};

/// The size in bytes of the value of each record that fills a topic.
pub const VALUE_BYTES: usize = 1024;
const WINDOW: usize = 8;

/// Creates uncompressed record batches to fill topics with. All batches are copies of one template with their own
/// timestamps, which rise by a millisecond for each record.
pub struct BatchTemplate {
    template: Vec<u8>,
    records: usize,
}

impl BatchTemplate {
    /// Creates batches of `records` records with values of [`VALUE_BYTES`].
    pub fn of(records: usize) -> BatchTemplate {
        let mut builder = BatchBuilder::new(Compression::None);
        let value = vec![b'v'; VALUE_BYTES];
        for n in 0..records {
            builder.append(Timestamp(n as i64), None, Some(&value), &[]);
        }
        BatchTemplate { template: builder.build(), records }
    }

    /// Returns the size in bytes of each batch that `BatchTemplate::at` returns.
    pub fn len(&self) -> usize {
        self.template.len()
    }

    /// Returns a batch whose first record has the timestamp `time`, in milliseconds since 1970.
    pub fn at(&self, time: i64) -> Vec<u8> {
        let mut batch = self.template.clone();
        batch[27..35].copy_from_slice(&time.to_be_bytes());
        batch[35..43].copy_from_slice(&(time + self.records as i64 - 1).to_be_bytes());
        let crc = record::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        batch
    }
}

/// Sends each batch to its topic and partition (the first two values of an item), with several requests in flight, and
/// waits for the responses.
pub fn send(connection: &mut Connection, batches: impl Iterator<Item = (String, i32, Vec<u8>)>) -> Result<()> {
    let mut in_flight = 0;
    for (n, (topic, partition, batch)) in batches.enumerate() {
        connection.send(&framed(PRODUCE, n as i32, &produce_request(&topic, partition, batch)))?;
        in_flight += 1;
        if in_flight == WINDOW {
            take(connection)?;
            in_flight -= 1;
        }
    }
    (0..in_flight).try_for_each(|_| take(connection))
}

fn take(connection: &mut Connection) -> Result<()> {
    let response = connection.answer::<ProduceRequest>(PRODUCE);
    let outcome = response.map(|(_, response)| base_offset(&response));
    ensure!(matches!(outcome, Some(Ok(_))), "a produce request failed: {outcome:?}");
    Ok(())
}

/// Returns the names of as many topics as are needed for `partitions` partitions in total, each with its number of
/// partitions (at most 1,000).
pub fn topics(partitions: usize) -> Vec<(String, i32)> {
    const PARTITIONS_MAX: usize = 1_000;
    let count = partitions.div_ceil(PARTITIONS_MAX);
    (0..count).map(|n| (format!("t{n}"), PARTITIONS_MAX.min(partitions - n * PARTITIONS_MAX) as i32)).collect()
}

/// Returns the topic name and number of every partition of `topics`, which has names and numbers of partitions.
pub fn partitions_of(topics: &[(String, i32)]) -> impl Iterator<Item = (String, i32)> + '_ {
    topics.iter().flat_map(|(name, count)| (0..*count).map(move |partition| (name.clone(), partition)))
}

/// Returns the current time in milliseconds since 1970.
pub fn now_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as i64)
}
