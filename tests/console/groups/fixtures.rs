//! Groups, queues and transactions in known states.

use client::{NewTopic, Offset, PartitionIndex, ProducerConfig, ProducerRecord, TopicPartition, TransactionConfig};
use serde_json::Value;

use crate::site::{Http, Site};

/// Creates a topic, and writes `records` records to its first partition.
pub fn topic_with(site: &Site, topic: &str, partitions: i32, records: usize) {
    site.block_on(async {
        let client = site.client();
        let new = NewTopic { partitions: Some(partitions), ..NewTopic::new(topic) };
        client.admin().create_topics(&[new]).await.unwrap().remove(0).1.unwrap();
        let producer = client.producer(ProducerConfig::default());
        for number in 0..records {
            let value = format!("record {number}");
            drop(
                producer
                    .send(ProducerRecord::to(topic).partition(PartitionIndex(0)).value(value.as_bytes()))
                    .await
                    .unwrap(),
            );
        }
        producer.flush().await.unwrap();
    });
}

/// Commits `offset` for the first partition of `topic`, and 0 for all others.
pub fn commit(site: &Site, group: &str, topic: &str, offset: i64) {
    site.block_on(async {
        let admin = site.client().admin();
        let partitions = admin.describe_topics(&[topic]).await.unwrap().remove(0).1.unwrap().partitions;
        let offsets = partitions.iter().map(|one| {
            let offset = Offset(if one.index.0 == 0 { offset } else { 0 });
            (TopicPartition { topic: topic.to_owned(), partition: one.index }, offset.into())
        });
        let outcomes = admin.alter_group_offsets(group, &offsets.collect()).await.unwrap();
        outcomes.into_iter().for_each(|(_, outcome)| outcome.unwrap());
    });
}

/// Returns the committed offsets of `group` in `topic`, by partition.
pub fn committed(site: &Site, group: &str, topic: &str) -> Vec<i64> {
    let mut offsets = site.block_on(async { site.client().admin().group_offsets(group, None).await.unwrap() });
    offsets.retain(|(partition, _)| partition.topic == topic);
    offsets.sort_by_key(|(partition, _)| partition.partition);
    offsets.into_iter().map(|(_, committed)| committed.unwrap().offset.0).collect()
}

/// Lets a static member read one record and stop. The member stays in `group` until its session ends.
pub fn leave_static_member(site: &Site, group: &str, topic: &str, instance: &str) {
    site.ottla(
        &["consume", topic, "--group", group, "--protocol", "consumer", "--instance-id", instance, "--max", "1"],
        b"",
    );
}

/// Creates a queue on a new topic with five records. A worker rejects the first two, which become dead letters.
pub fn fill_queue(site: &Site, queue: &str, topic: &str) {
    let letters = format!("dlq.{topic}");
    topic_with(site, topic, 1, 5);
    site.ottla(&["topic", "create", &letters, "--config", "errors.deadletterqueue.group.enable=true"], b"");
    let (name, copy) =
        (format!("errors.deadletterqueue.topic.name={letters}"), "errors.deadletterqueue.copy.record.enable=true");
    site.ottla(&["config", "alter", "--group", queue, "--set", &name, "--set", copy], b"");
    site.ottla(&["group", "reset", queue, "--type", "share", "--topic", topic, "--to-earliest", "--execute"], b"");
    site.ottla(&["consume", topic, "--queue", queue, "--ack", "reject", "--max", "2"], b"");
    let http = site.http();
    testkit::wait_until("the rejected records are finished", || page_of(&http, "/queue", queue)["lag_records"] == 3);
}

/// Writes three records to the first partition of `topic` in a transaction, and leaves the transaction open.
pub fn open_transaction(site: &Site, id: &str, topic: &str) {
    site.block_on(async {
        let config = TransactionConfig { timeout: std::time::Duration::from_secs(600), ..TransactionConfig::default() };
        let mut producer = site.client().transactional_producer(id, config).await.unwrap();
        let transaction = producer.begin().await.unwrap();
        for _ in 0..3 {
            let record = ProducerRecord::to(topic).partition(PartitionIndex(0)).value(b"in doubt");
            transaction.send(record).await.unwrap().await.unwrap();
        }
    });
}

/// Returns the path of the page `path` for the group `id`, with each byte of the id encoded.
pub fn path_of(path: &str, id: &str) -> String {
    id.bytes().fold(format!("{path}?id="), |path, byte| format!("{path}%{byte:02X}"))
}

/// Returns the JSON of the page `path` for the group `id`.
pub fn page_of(http: &Http, path: &str, id: &str) -> Value {
    http.json(&path_of(path, id))
}

/// Returns the field `name` of each object in `list`.
pub fn column(list: &Value, name: &str) -> Value {
    list.as_array().unwrap_or_else(|| panic!("{list} is no list")).iter().map(|item| item[name].clone()).collect()
}
