//! Finds first records by fetching them, from leaders that are brokers of Apache Kafka.

use std::collections::BTreeMap;

use metadata::Image;
use record::{BrokerId, Offset, TopicId};
use replica_runtime::broker_connections::BrokerConnections;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};

use super::first_record::{FirstRecord, Search};

/// The largest number of fetches from one leader in one measurement. A fetch serves one search for each partition.
const FETCHES_MAX: usize = 64;
/// The size of a response, in bytes. A leader exceeds it only for the first batch.
const RESPONSE_BYTES: i32 = 1 << 20;
/// The size of one partition's records in a response, in bytes. A larger batch comes only as the first one.
const PARTITION_BYTES: i32 = 32 << 10;
/// The isolation level with which a response lists the aborted transactions.
const READ_COMMITTED: i8 = 1;

/// The searches that are left, by topic and partition, each with the offset that it has reached. No entry is empty.
type OpenSearches = BTreeMap<TopicId, BTreeMap<i32, Vec<(Search, Offset)>>>;

/// The result of reading one partition's part of a Fetch response.
#[derive(Debug, PartialEq, Eq)]
enum Progress {
    Found(FirstRecord),
    ContinueAt(Offset),
}

/// Adds the searches that succeed to `found`, with their results.
pub(super) async fn find(
    connections: &BrokerConnections,
    leader: BrokerId,
    image: &Image,
    searches: Vec<Search>,
    found: &mut Vec<(Search, FirstRecord)>,
) {
    let mut open = OpenSearches::new();
    for search in searches {
        open.entry(search.topic).or_default().entry(search.partition.0).or_default().push((search, search.from));
    }
    for _ in 0..FETCHES_MAX {
        if open.is_empty() {
            return;
        }
        let request = request(&open, image);
        let Some(frame) = connections.call(leader, &request).await else { return };
        let Ok(response) = frame.read::<FetchResponse<'_>>() else { return };
        for topic in &response.responses {
            // Versions before 13 have names instead of ids.
            let id = image.topic(topic.topic).map_or(topic.topic_id, |named| named.id);
            let Some(partitions) = open.get_mut(&id) else { continue };
            for data in &topic.partitions {
                let Some(of_partition) = partitions.get_mut(&data.partition_index) else { continue };
                let Some((search, from)) = of_partition.pop().filter(|_| data.error_code.is_none()) else { continue };
                match progress(&data, from) {
                    Progress::Found(record) => found.push((search, record)),
                    Progress::ContinueAt(offset) => of_partition.push((search, offset)),
                }
            }
            partitions.retain(|_, of_partition| !of_partition.is_empty());
        }
        open.retain(|_, partitions| !partitions.is_empty());
    }
}

/// Returns the fetch for the last search of each partition.
fn request<'i>(open: &OpenSearches, image: &'i Image) -> FetchRequest<'i> {
    let mut topics = Vec::new();
    for (topic, partitions) in open.iter().filter_map(|(id, of)| Some((image.topic_by_id(*id)?, of))) {
        let partitions = partitions.values().filter_map(|of| of.last()).map(|(search, from)| FetchPartition {
            partition: search.partition.0,
            fetch_offset: from.0,
            partition_max_bytes: PARTITION_BYTES,
            ..Default::default()
        });
        topics.push(FetchTopic { topic: &topic.name, topic_id: topic.id, partitions: partitions.collect() });
    }
    FetchRequest {
        max_bytes: RESPONSE_BYTES,
        isolation_level: READ_COMMITTED,
        topics: topics.into(),
        ..Default::default()
    }
}

fn progress(data: &PartitionData<'_>, mut from: Offset) -> Progress {
    let mut aborted: Vec<_> = data.aborted_transactions.iter().flatten().collect();
    let bytes = data.records.and_then(|records| records.bytes()).unwrap_or_default();
    for batch in record::batches(bytes).map_while(Result::ok) {
        let header = batch.header();
        let has_begun = |producer, first| producer == header.producer_id.0 && first <= header.base_offset.0;
        if header.attributes.is_control() {
            aborted.retain(|one| !has_begun(one.producer_id, one.first_offset));
        }
        let is_aborted = header.attributes.is_transactional()
            && aborted.iter().any(|one| has_begun(one.producer_id, one.first_offset));
        if let Some(record) = FirstRecord::in_batch(header, from, true).filter(|_| !is_aborted) {
            return Progress::Found(record);
        }
        from = from.max(header.next_offset());
    }
    // The fetch returns nothing from the last stable offset on.
    match from.0 >= data.last_stable_offset {
        true => Progress::Found(FirstRecord::not_before(from)),
        false => Progress::ContinueAt(from),
    }
}

#[cfg(test)]
mod tests {
    use record::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, ProducerEpoch, ProducerId, Timestamp};
    use wire::Records;
    use wire::messages::fetch::AbortedTransaction;

    use super::*;

    /// Returns a transactional batch of one record whose timestamp is its offset.
    fn batch(offset: i64, is_marker: bool) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.producer(ProducerId(7), ProducerEpoch(0), 0).transactional(true).control(is_marker);
        builder.append(Timestamp(offset), Some(&[0; 4]), Some(b"value"), &[]);
        let mut bytes = builder.build();
        let head = bytes.first_chunk_mut::<HEADER_LEN>().unwrap();
        *head = BatchHeader { base_offset: Offset(offset), ..BatchHeader::decode(head) }.encode();
        bytes
    }

    #[test]
    fn markers_and_aborted_records_are_passed() {
        let log = [batch(0, true), batch(1, false), batch(2, true), batch(3, false)];
        let read = |batches: usize, last_stable_offset| {
            let bytes = log[..batches].concat();
            let aborted_transactions = Some(vec![AbortedTransaction { producer_id: 7, first_offset: 1 }].into());
            let records = Some(Records::Bytes(&bytes));
            let data = PartitionData { last_stable_offset, aborted_transactions, records, ..Default::default() };
            progress(&data, Offset(0))
        };
        let committed = FirstRecord { offset: Offset(3), timestamp: Timestamp(3), is_stable: true };
        assert_eq!(read(4, 5), Progress::Found(committed));
        assert_eq!(read(3, 3), Progress::Found(FirstRecord::not_before(Offset(3))), "the log ends with a marker");
        assert_eq!(read(2, 5), Progress::ContinueAt(Offset(2)), "the response was full");
        assert_eq!(read(0, 5), Progress::ContinueAt(Offset(0)), "the first batch was too large");
    }
}
