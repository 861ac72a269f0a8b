//! Reads of one step, for a page of records or a single one.

use std::time::Duration;

use client::{Client, Isolation, Offset, PartitionIndex};
use schemars::JsonSchema;
use serde::Serialize;

use super::found_record::FoundRecord;
use super::order::ReadOrder;
use super::query::{Decoding, RecordQuery};
use super::reading::{DeletedOffsets, LeaderWait, Reading, UnreadPartition, offset_count};
use super::scan::{ScanLimits, ScanResult, StopReason};
use super::worker;
use crate::web::{Call, Problem};

/// The result of one step of a query.
pub struct Findings {
    /// The matches, in the order of the query.
    pub records: Vec<FoundRecord>,
    /// The reason why the step has ended.
    pub stop: StopReason,
    /// The cursor for the next step.
    pub cursor: String,
    /// The cursor from which a forward read gets the records that have arrived since the step began.
    pub end_cursor: String,
    /// The offset at which a forward read of one partition continues.
    pub next_offset: Option<i64>,
    /// The partitions that were read.
    pub partitions: Vec<PartitionProgress>,
    /// The partitions that could not be read.
    pub unread: Vec<UnreadPartition>,
    /// The wanted offsets that are deleted.
    pub deleted: Vec<DeletedOffsets>,
    /// The number of uncompressed bytes that were searched.
    pub scanned_bytes: u64,
    /// The number of searched records for which the expression has failed.
    pub failed_records: u64,
    /// The reason of one such failure.
    pub failure: Option<String>,
    /// The number of partitions that the topic has.
    pub partition_count: usize,
    /// The number of offsets that the step has left out because of [`RecordQuery::is_local_only`].
    pub stored_offsets: u64,
}

/// The progress of a read in one partition.
#[derive(Serialize, JsonSchema)]
pub struct PartitionProgress {
    /// The number of the partition.
    pub partition: i32,
    /// The first offset of the partition.
    pub start_offset: i64,
    /// The offset after the last record that may be read: the last stable offset, or else the high watermark.
    pub end_offset: i64,
    /// The number of offsets that further steps will search.
    pub remaining_offsets: u64,
}

/// Takes one step of `query` on a worker thread, and returns what `finish` makes of the result on that thread.
pub async fn read<T: Send + 'static>(
    call: &Call,
    query: RecordQuery,
    limits: ScanLimits,
    finish: impl FnOnce(Findings) -> T + Send + 'static,
) -> Result<T, Problem> {
    worker::search(call, move |client| Box::pin(async move { find(&client, query, limits).await.map(finish) })).await
}

async fn find(client: &Client, query: RecordQuery, limits: ScanLimits) -> Result<Findings, Problem> {
    let (order, is_local_only, failures) = (query.order, query.is_local_only, query.failures.clone());
    let mut reading = Reading::open(client, query, LeaderWait::Short).await?;
    let ends: Vec<_> = reading.places.iter().map(|place| (!place.has_failed).then_some(place.log.end)).collect();
    let (remaining, stored_offsets) =
        if is_local_only { reading.remaining_on_disks().await? } else { (reading.remaining(), 0) };
    if remaining.is_empty() {
        reading.check_right().await?;
    }
    let ScanResult { records, stop, scanned_bytes, failed_records, .. } = reading.step(remaining, limits).await?;
    let positions = reading.positions();
    let progress = reading.places.iter().filter(|place| !place.has_failed).map(|place| PartitionProgress {
        partition: place.partition.0,
        start_offset: place.log.start.0,
        end_offset: place.log.end.0,
        remaining_offsets: offset_count(&place.remaining(order)),
    });
    Ok(Findings {
        records,
        stop,
        cursor: reading.cursor(order, &positions),
        end_cursor: reading.cursor(ReadOrder::Oldest, &ends),
        next_offset: match (order, &positions[..]) {
            (ReadOrder::Oldest, [Some(next)]) => Some(next.0),
            _ => None,
        },
        partitions: progress.collect(),
        scanned_bytes,
        failed_records,
        failure: failures.first_reason().filter(|_| failed_records > 0).map(str::to_owned),
        stored_offsets,
        partition_count: reading.partition_count(),
        unread: reading.unread,
        deleted: reading.deleted,
    })
}

/// Reads one record on a worker thread, and returns what `finish` makes of it on that thread. `finish` also gets the
/// isolation level that a consumer needs for the record.
pub async fn read_one<T: Send + 'static>(
    call: &Call,
    (topic, partition, offset): (&str, PartitionIndex, Offset),
    decoding: Decoding,
    finish: impl FnOnce(FoundRecord, Isolation) -> T + Send + 'static,
) -> Result<T, Problem> {
    let query = RecordQuery { partition: Some(partition), decoding, ..RecordQuery::newest(topic) };
    worker::search(call, move |client| {
        Box::pin(async move {
            let (record, isolation) = find_one(&client, query, offset).await?;
            Ok(finish(record, isolation))
        })
    })
    .await
}

async fn find_one(client: &Client, query: RecordQuery, offset: Offset) -> Result<(FoundRecord, Isolation), Problem> {
    let limits = ScanLimits { records: 1, bytes: u64::MAX, time: Duration::from_secs(60) };
    let (partition, mut log) = (query.partition.unwrap_or_default(), offset..offset);
    for isolation in [Isolation::ReadCommitted, Isolation::ReadUncommitted] {
        let mut reading = Reading::open(client, RecordQuery { isolation, ..query.clone() }, LeaderWait::Short).await?;
        if let Some(unread) = reading.unread.pop() {
            return Err(unread.problem);
        }
        log = reading.places[0].log.clone();
        if !log.contains(&offset) {
            reading.check_right().await?;
        } else if let Some(record) = reading.step_through(partition, &mut (offset..offset + 1), limits).await?.pop() {
            return Ok((record, isolation));
        }
    }
    let advice = match offset {
        _ if offset < Offset(0) => "Offsets begin at 0.".to_owned(),
        _ if offset < log.start => format!("The records before offset {} are deleted.", log.start),
        _ if offset >= log.end => format!("The next record of the partition will get offset {}.", log.end),
        _ => "A compaction has removed the record, or the offset is that of a transaction marker.".to_owned(),
    };
    let message = format!("Partition {partition} of topic `{}` has no record at offset {offset}.", query.topic);
    Err(Problem::not_found(message).advice(advice))
}
