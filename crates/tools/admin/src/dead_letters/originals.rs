//! Reads jobs from the partitions that they came from, for letters without a copy.

use std::collections::{BTreeMap, BTreeSet};

use client::{Client, Consumer, ConsumerConfig, ConsumerRecord, ErrorCode, Offset, PollError, Start, TopicPartition};

use super::error::RedriveError;

/// The number of records that are read and dropped, rather than asking for another offset.
const PASSED_RECORDS_MAX: i64 = 1_000;

/// The partitions that the letters name.
pub(super) struct Originals {
    client: Client,
    consumer: Consumer,
    /// The number of partitions of each topic so far; 0 for a topic that is missing or internal.
    partition_counts: BTreeMap<String, usize>,
    /// The names that no kept deleted topic has.
    not_kept: BTreeSet<String>,
}

impl Originals {
    pub fn new(client: &Client) -> Originals {
        let config = ConsumerConfig { until_end: true, max_partition_bytes: 64 << 10, ..ConsumerConfig::default() };
        Originals {
            client: client.clone(),
            consumer: client.consumer(config),
            partition_counts: BTreeMap::new(),
            not_kept: BTreeSet::new(),
        }
    }

    /// Returns whether `partition` can take jobs. A producer would create a missing topic.
    pub async fn has_partition(&mut self, partition: &TopicPartition) -> Result<bool, RedriveError> {
        const MISSING: [ErrorCode; 2] = [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::INVALID_TOPIC_EXCEPTION];
        if !self.partition_counts.contains_key(&partition.topic) {
            let count = match self.client.admin().describe_topics(&[&partition.topic]).await?.pop() {
                Some((_, Ok(topic))) if !topic.is_internal => topic.partitions.len(),
                Some((_, Err(refusal))) if !MISSING.contains(&refusal.code) => return Err(refusal.into()),
                _ => 0,
            };
            if count == 0 {
                self.check_not_kept(&partition.topic).await?;
            }
            self.partition_counts.insert(partition.topic.clone(), count);
        }
        Ok(usize::try_from(partition.partition.0).is_ok_and(|index| index < self.partition_counts[&partition.topic]))
    }

    /// Fails if a deleted topic with this name is kept, whose undelete may bring jobs back.
    pub async fn check_not_kept(&mut self, topic: &str) -> Result<(), RedriveError> {
        if self.not_kept.contains(topic) {
            return Ok(());
        }
        // Apache Kafka keeps no deleted topics, and doesn't know the request.
        if self.client.admin().list_deleted_topics(Some(topic)).await.is_ok_and(|kept| !kept.is_empty()) {
            return Err(RedriveError::DeletedTopic(topic.to_owned()));
        }
        self.not_kept.insert(topic.to_owned());
        Ok(())
    }

    /// Returns the record at `offset`; `None` if the partition doesn't have it.
    pub async fn read(
        &mut self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<Option<ConsumerRecord>, PollError> {
        let mut found = self.first_from(partition, offset).await;
        if is_out_of_range(&found) && self.consumer.position(partition).is_some_and(|position| position < offset) {
            // The log may begin between the position and the record.
            self.consumer.unassign(partition);
            found = self.first_from(partition, offset).await;
        }
        if is_out_of_range(&found) {
            self.consumer.unassign(partition);
            return Ok(None);
        }
        Ok(found?.filter(|record| record.offset == offset))
    }

    async fn first_from(
        &mut self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<Option<ConsumerRecord>, PollError> {
        let is_near = |position: Offset| (0..PASSED_RECORDS_MAX).contains(&(offset - position));
        if !self.consumer.position(partition).is_some_and(is_near) {
            for earlier in self.consumer.assignment() {
                self.consumer.unassign(&earlier);
            }
            self.consumer.assign(&partition.topic, Some(&[partition.partition]), Start::Offset(offset)).await?;
        }
        loop {
            match self.consumer.next().await? {
                Some(record) if record.offset < offset => {}
                found => return Ok(found),
            }
        }
    }
}

fn is_out_of_range(found: &Result<Option<ConsumerRecord>, PollError>) -> bool {
    match found {
        Err(PollError::Request(error)) => error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE),
        found => matches!(found, Err(PollError::OffsetOutOfRange { .. })),
    }
}
