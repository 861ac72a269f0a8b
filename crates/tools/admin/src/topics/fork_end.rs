//! Finds the end of a fork at a time. It reads each partition from its first later record on, because earlier records
//! may follow that one.

use std::ops::Range;
use std::time::Duration;

use client::{
    BatchReader, BatchReaderConfig, BatchRequest, Client, CutChoice, CutCounts, Damage, ErrorCode, Isolation, Offset,
    OffsetSpec, PartitionIndex, Refusal, RequestError, TimeCut, Timestamp,
};
use record::Batch;

use crate::time_cut::{CutNeedsChoice, PlannedCut};

/// The settings of the search. A fork has what a consumer of committed records gets. A broker may have to download the
/// records from tiered storage first.
const READER: BatchReaderConfig = BatchReaderConfig {
    isolation: Isolation::ReadCommitted,
    timeout: Duration::from_secs(30),
    retry_time: Duration::from_secs(30),
};
/// The number of bytes in one fetch.
const FETCH_BYTES: i32 = 8 << 20;

/// The end of a fork at a time.
#[derive(Clone, Debug)]
pub struct ForkEnd {
    /// The time at which the fork ends.
    pub until: Timestamp,
    /// The choice, and the numbers of records in which the fork differs from the time.
    pub cut: PlannedCut,
    /// The end offset of each partition; `None` if each ends before its first later record, which the brokers find.
    pub(super) offsets: Option<Vec<Offset>>,
}

/// The reason why a fork has no end.
#[derive(Debug, thiserror::Error)]
pub enum ForkEndError {
    /// The user must choose between two ends.
    #[error(transparent)]
    NeedsChoice(#[from] CutNeedsChoice),
    /// A broker refused a request or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl ForkEnd {
    /// Returns the end of a fork of `topic` at `until`. With the early cut as `choice`, reads nothing.
    ///
    /// # Errors
    /// The topic can't be read, or the cut needs a choice.
    pub async fn find(
        client: &Client,
        topic: &str,
        until: Timestamp,
        choice: Option<CutChoice>,
    ) -> Result<ForkEnd, ForkEndError> {
        if choice == Some(CutChoice::Early) {
            return Ok(ForkEnd { until, cut: PlannedCut { choice, counts: None }, offsets: None });
        }

        let mut reader = client.batch_reader(topic, READER).await?;
        let mut counts = CutCounts::default();
        let mut late_ends = Vec::new();
        for (partition, later) in later_offsets(&mut reader, until).await.map_err(RequestError::from)? {
            let cut = search(&mut reader, partition, later.clone(), until).await.map_err(RequestError::from)?;
            counts.add(cut.counts());
            late_ends.push(cut.end(CutChoice::Late).unwrap_or(later.start));
        }

        // If only markers and aborted records are later, the late cut is exact.
        let choice =
            if counts.later_records == 0 && counts.earlier_records > 0 { Some(CutChoice::Late) } else { choice };
        let cut = PlannedCut { choice, counts: Some(counts) };
        cut.check(topic)?;
        let is_late = choice == Some(CutChoice::Late) && counts.earlier_records > 0;
        Ok(ForkEnd { until, cut, offsets: is_late.then_some(late_ends) })
    }
}

/// Returns the offsets of each partition from its first record after `until` to its last stable offset.
async fn later_offsets(
    reader: &mut BatchReader,
    until: Timestamp,
) -> Result<Vec<(PartitionIndex, Range<Offset>)>, Refusal> {
    let partitions: Vec<PartitionIndex> = reader.topic().partitions.iter().map(|partition| partition.index).collect();
    let ends = reader.offsets(&partitions, OffsetSpec::Latest).await;
    let firsts = reader.offsets(&partitions, OffsetSpec::At(Timestamp(until.0.saturating_add(1)))).await;

    let mut ranges = Vec::new();
    for ((partition, first), end) in partitions.into_iter().zip(firsts).zip(ends) {
        let end = end?.unwrap_or_default();
        ranges.push((partition, first?.map_or(end, |first| first.min(end))..end));
    }
    Ok(ranges)
}

async fn search(
    reader: &mut BatchReader,
    partition: PartitionIndex,
    mut unread: Range<Offset>,
    until: Timestamp,
) -> Result<TimeCut, Refusal> {
    let subject = format!("partition {partition} of topic `{}`", reader.topic().name);
    let mut cut = TimeCut::new(until);
    while !unread.is_empty() {
        let request = BatchRequest { partition, from: unread.start, max_bytes: FETCH_BYTES };
        let fetched = reader.fetch(&[request]).await.remove(0)?;
        if fetched.next <= unread.start {
            let message = Some(format!("its leader has given no records from offset {} on", unread.start));
            return Err(Refusal { subject, code: ErrorCode::OFFSET_NOT_AVAILABLE, message });
        }

        for span in fetched.batches.iter().filter(|span| span.offsets.start < unread.end) {
            host::yield_if_due();
            if let Err(damage) = add_batch(&mut cut, &fetched.bytes[span.bytes.clone()], span.is_visible) {
                let message = Some(format!("the batch at offset {} is damaged: {damage}", span.offsets.start));
                return Err(Refusal { subject, code: ErrorCode::CORRUPT_MESSAGE, message });
            }
        }
        unread.start = fetched.next;
    }
    Ok(cut)
}

fn add_batch(cut: &mut TimeCut, bytes: &[u8], is_visible: bool) -> Result<(), Damage> {
    let batch = Batch::parse(bytes)?;
    if !batch.crc_ok() {
        return Err(Damage::Checksum);
    }
    cut.add(&batch, is_visible)
}
