//! Reads partitions on other brokers, for repairs.
//!
//! The requests are those of a consumer. Every replica answers them from Fetch 11 on (KIP-392), whether it leads the
//! partition or not, up to the high watermark that it knows. That holds for Apache Kafka's brokers, too. An unclean
//! repair also sends SalvageBatches, and so does any reader that gets damaged batches.

use std::io;
use std::ops::{Range, RangeInclusive};

use record::{BrokerId, LeaderEpoch, Offset, ProducerId, ReplicatedBatches, TransactionResult};
use storage::{AbortedTransaction, RepairSourceRecords, SalvagedBatches};
use wire::ErrorCode;
use wire::messages::fetch::{self, FetchPartition, FetchRequest, FetchResponse, FetchTopic};
use wire::messages::salvage_batches::{SalvageBatchesRequest, SalvageBatchesResponse};

use super::route::{RepairConnections, RepairRoute};
use crate::fetch::{READ_COMMITTED, READ_UNCOMMITTED};
use crate::replica_fetcher::PartitionKey;
use crate::stop_signal::StopSignal;

/// The other replicas, for one repair.
pub struct RepairReplicas<'a>(RepairConnections<'a>);

/// The responses of a replica that doesn't have the requested records.
const LACKS_RECORDS: [ErrorCode; 3] =
    [ErrorCode::CORRUPT_MESSAGE, ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::KAFKA_STORAGE_ERROR];
/// The size of one response in bytes, unless a single batch is larger.
pub const READ_BYTES: u32 = 1 << 20;
/// The longest time in milliseconds for which a replica waits until its high watermark has passed the requested offset.
const WAIT_MS: i32 = 500;

impl RepairReplicas<'_> {
    /// Prepares connections along `route`. Reads end when `stop` is set.
    pub fn new<'a>(route: &'a RepairRoute, stop: &'a StopSignal) -> io::Result<RepairReplicas<'a>> {
        route.connect(stop).map(RepairReplicas)
    }

    /// Reads the records that `broker` has of a partition from an offset on, up to its first open transaction.
    ///
    /// # Errors
    /// `Interrupted` if the node stops. Any other error is the reason why the broker can't help: `InvalidData` means
    /// that it lacks the records, and `TimedOut` that it doesn't respond.
    pub fn read(&self, broker: BrokerId, key: PartitionKey, from: Offset) -> io::Result<RepairSourceRecords> {
        self.read_at_level(broker, key, from, (READ_COMMITTED, READ_BYTES))
    }

    /// Reads like [`RepairReplicas::read`], but up to the high watermark, and without the results of transactions.
    pub fn read_uncommitted(
        &self,
        broker: BrokerId,
        key: PartitionKey,
        from: Offset,
        max_bytes: u32,
    ) -> io::Result<RepairSourceRecords> {
        self.read_at_level(broker, key, from, (READ_UNCOMMITTED, max_bytes))
    }

    /// Returns the offsets from the last stable one of `broker` to its high watermark. `from` lies within its log.
    pub fn unstable(&self, broker: BrokerId, key: PartitionKey, from: Offset) -> io::Result<Range<Offset>> {
        let end = |isolation_level| self.fetch(broker, key, from, isolation_level, 0..=1).map(|records| records.end);
        Ok(end(READ_COMMITTED)?..end(READ_UNCOMMITTED)?)
    }

    fn read_at_level(
        &self,
        broker: BrokerId,
        key: PartitionKey,
        from: Offset,
        (isolation_level, max_bytes): (i8, u32),
    ) -> io::Result<RepairSourceRecords> {
        let fetch = |min_bytes| self.fetch(broker, key, from, isolation_level, min_bytes..=max_bytes.cast_signed());
        let records = fetch(1)?;
        // Only a fetch that waits for no bytes tells a gap from records that tiered storage has not sent yet.
        let records = if records.batches.is_empty() { fetch(0)? } else { records };
        if ReplicatedBatches::check(&records.batches).is_err() {
            self.report_damage(broker, key, from);
        }
        Ok(records)
    }

    fn fetch(
        &self,
        broker: BrokerId,
        (topic_id, index): PartitionKey,
        from: Offset,
        isolation_level: i8,
        bytes: RangeInclusive<i32>,
    ) -> io::Result<RepairSourceRecords> {
        let partition = FetchPartition {
            partition: index.0,
            fetch_offset: from.0,
            partition_max_bytes: *bytes.end(),
            ..FetchPartition::default()
        };
        let request = FetchRequest {
            max_wait_ms: WAIT_MS,
            min_bytes: *bytes.start(),
            max_bytes: *bytes.end(),
            isolation_level,
            is_repair: true,
            topics: vec![FetchTopic { topic: "", topic_id, partitions: vec![partition].into() }].into(),
            ..FetchRequest::default()
        };
        let frame = self.0.fetch(broker, request)?.ok_or_else(|| silence("it doesn't respond"))?;
        records(&frame.read().map_err(io::Error::other)?, isolation_level)
    }

    /// Returns the first intact batches that `broker` has at `offsets`, also those that it serves to no consumer.
    ///
    /// # Errors
    /// `Interrupted` if the node stops, `InvalidData` if the replica is offline, and others without an answer.
    pub fn salvage(
        &self,
        broker: BrokerId,
        (topic_id, index): PartitionKey,
        offsets: &Range<Offset>,
    ) -> io::Result<SalvagedBatches> {
        let (start_offset, end_offset) = (offsets.start.0, offsets.end.0);
        let request = SalvageBatchesRequest { topic_id, partition_index: index.0, start_offset, end_offset };
        let frame = self.0.salvage(broker, &request)?;
        let frame = frame.ok_or_else(|| silence("it doesn't respond, or runs Apache Kafka"))?;
        let response: SalvageBatchesResponse<'_> = frame.read().map_err(io::Error::other)?;
        match response.error_code {
            ErrorCode::NONE => Ok(salvaged(&response)),
            ErrorCode::KAFKA_STORAGE_ERROR => Err(io::Error::new(io::ErrorKind::InvalidData, "its replica is offline")),
            code => Err(io::Error::other(format!("it responds {code}"))),
        }
    }

    /// Makes `broker` verify its batches from `offset` on, as it does for each SalvageBatches. It has sent them without
    /// a look, and so may not know of their damage.
    pub fn report_damage(&self, broker: BrokerId, key: PartitionKey, offset: Offset) {
        let _ = self.salvage(broker, key, &(offset..offset));
    }
}

fn silence(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, reason)
}

fn salvaged(response: &SalvageBatchesResponse<'_>) -> SalvagedBatches {
    let results = response.results.iter().map(|one| {
        let result = if one.is_committed { TransactionResult::Commit } else { TransactionResult::Abort };
        ((Offset(one.base_offset), LeaderEpoch(one.leader_epoch)), result)
    });
    SalvagedBatches { bytes: response.batches.to_vec(), results: results.collect() }
}

/// Returns the records in the response to a fetch of one partition.
fn records(response: &FetchResponse<'_>, isolation_level: i8) -> io::Result<RepairSourceRecords> {
    let data = response.responses.iter().find_map(|topic| topic.partitions.iter().next());
    let code = data.as_ref().map_or(response.error_code, |data| data.error_code);
    let Some(data) = data.filter(|_| code == ErrorCode::NONE) else {
        let kind = if LACKS_RECORDS.contains(&code) { io::ErrorKind::InvalidData } else { io::ErrorKind::Other };
        return Err(io::Error::new(kind, format!("it responds {code}")));
    };
    let aborted = |aborted: fetch::AbortedTransaction| AbortedTransaction {
        producer_id: ProducerId(aborted.producer_id),
        first_offset: Offset(aborted.first_offset),
        // Fetch names only the first offset of an aborted transaction. Its marker ends it.
        last_offset: Offset(i64::MAX),
        last_stable_offset: Offset(data.last_stable_offset),
    };
    Ok(RepairSourceRecords {
        batches: data.records.and_then(|records| records.bytes()).unwrap_or_default().to_vec(),
        aborted: data.aborted_transactions.iter().flatten().map(aborted).collect(),
        end: Offset(if isolation_level == READ_COMMITTED { data.last_stable_offset } else { data.high_watermark }),
    })
}
