//! A [`Scan`] is one step of a read: it finds the first matches in several partitions. It fetches no records
//! itself, and waits only for the schemas that they name.
//!
//! The result is a merge of the partitions, which always takes the next record of the partition whose next record has
//! the best time. Timestamps may be out of order, so a record *ranks* by the worst time that its partition has had up
//! to it. Sorting by rank gives the same order as the merge, and needs no buffer for each partition: the scan keeps
//! only the best matches of all. A match that drops out is *given back*: its partition continues there in the next
//! step.
//!
//! So the matches of each partition are always a prefix of those that are left, and one offset for each partition says
//! exactly where to continue.

mod batch_search;
#[cfg(test)]
mod tests;
mod window;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use admin::formatting::size;
use admin::schemas::Decoder;
use bytes::Bytes;
use client::{
    BatchRequest, BatchSpan, ConsumerRecord, Damage, ErrorCode, Offset, PartitionBatches, PartitionIndex, Refusal,
};
use record::{CodecError, Record, RecordError};
use schemars::JsonSchema;
use serde::Serialize;

use super::found_record::{FoundRecord, memory};
use super::order::ReadOrder;
use super::query::RecordQuery;
use batch_search::{BATCH_BYTES_MAX, BatchSearch};
use window::{FetchWindow, WINDOW_BYTES_MAX};

/// The size of all matches of a step in memory, with their decoded JSON, in bytes. A single match may be larger.
const MATCH_BYTES_MAX: usize = 8 << 20;
/// The number of bytes from which on no further partition joins a round of fetches.
const ROUND_BYTES: usize = WINDOW_BYTES_MAX;
/// The number of uncompressed bytes after which the rest of a fetch is dropped, so that the budget is checked in time.
const FETCH_WORK_BYTES: u64 = 64 << 20;

/// The limits of one step. A step exceeds `bytes` and `time` until it has made progress.
#[derive(Clone, Copy)]
pub struct ScanLimits {
    /// The largest number of matches, at least 1.
    pub records: usize,
    /// The number of uncompressed bytes to search.
    pub bytes: u64,
    /// The time to search.
    pub time: Duration,
}

impl ScanLimits {
    /// The limits for a page of records.
    pub const PAGE: ScanLimits = ScanLimits { records: 50, bytes: 1 << 30, time: Duration::from_secs(1) };
}

/// The reason why a step has ended.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StopReason {
    /// The step has found as many records as were asked for, or 8 MiB of them. More follow.
    Limit,
    /// The step has used up its time or its bytes. More records may follow.
    Budget,
    /// The step has reached the end of all partitions that it could read.
    End,
}

/// One step of a read, under way.
pub struct Scan<'f> {
    topic: Arc<str>,
    search: BatchSearch<'f>,
    records_max: usize,
    /// The partitions, sorted by their numbers.
    partitions: Vec<PartitionScan>,
    best: BTreeMap<Rank, FoundRecord>,
    best_bytes: usize,
    /// The best rank that was given back. No match with this rank or a worse one is taken.
    cutoff: Option<Rank>,
    scanned_bytes: u64,
}

/// The state of one partition in a step.
pub struct PartitionScan {
    pub partition: PartitionIndex,
    /// The offsets that are left to read.
    pub unread: Range<Offset>,
    /// The highest log start offset that a fetch has reported.
    pub log_start: Offset,
    /// The offsets that were wanted next by a forward scan, and that the log no longer has.
    pub deleted: Option<Range<Offset>>,
    /// The reason why the offsets `unread` can't be read.
    pub failure: Option<Refusal>,
    /// The offsets for which the expression has failed. Those behind a match that was given back are searched again.
    failed: Vec<Offset>,
    /// The offset of the first match that was given back.
    given_back: Option<Offset>,
    /// The worst key of a time that the partition has had.
    time: i64,
    /// `true` once the position has passed a batch. A gap doesn't count: each step begins with a small window, so steps
    /// that end within a long gap would cross it only a few offsets at a time.
    has_advanced: bool,
    window: FetchWindow,
}

/// The result of a step.
pub struct ScanResult {
    /// The matches, in the order of the read.
    pub records: Vec<FoundRecord>,
    /// The partitions, each with the offsets that are left.
    pub partitions: Vec<PartitionScan>,
    /// The reason why the step has ended.
    pub stop: StopReason,
    /// The number of uncompressed bytes that were searched.
    pub scanned_bytes: u64,
    /// The number of records for which the expression has failed, in the offsets that the step has passed.
    pub failed_records: u64,
}

/// The place of a match in the result. Times and offsets are keys of [`ReadOrder::key`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    time: i64,
    /// The index in [`Scan::partitions`].
    index: usize,
    offset: i64,
}

impl<'f> Scan<'f> {
    /// Begins a step that finds up to `records_max` matches of `query` in `ranges`, which are sorted by partition.
    pub fn new(
        RecordQuery { topic, filter, failures, .. }: &'f RecordQuery,
        ranges: Vec<(PartitionIndex, Range<Offset>)>,
        decoder: Option<&'f mut Decoder>,
        order: ReadOrder,
        records_max: usize,
    ) -> Scan<'f> {
        let window = FetchWindow::new(records_max, ranges.iter().filter(|(_, unread)| !unread.is_empty()).count());
        let begin = |(partition, unread)| PartitionScan {
            partition,
            unread,
            log_start: Offset(0),
            deleted: None,
            failure: None,
            failed: Vec::new(),
            given_back: None,
            time: i64::MIN,
            has_advanced: false,
            window: window.clone(),
        };
        Scan {
            topic: topic.as_str().into(),
            // One more than fits, so that a batch with further matches always has one given back.
            search: BatchSearch { filter, failures, decoder, order, matches_max: records_max + 1 },
            records_max,
            partitions: ranges.into_iter().map(begin).collect(),
            best: BTreeMap::new(),
            best_bytes: 0,
            cutoff: None,
            scanned_bytes: 0,
        }
    }

    /// Returns the next round of fetches, for the partitions that are furthest behind; none when the step is complete.
    pub fn requests(&self) -> Vec<BatchRequest> {
        let mut frontiers: Vec<Rank> = self.open_frontiers().collect();
        frontiers.sort_unstable();
        let (mut requests, mut bytes) = (Vec::new(), 0);
        for Rank { index, .. } in frontiers {
            let scan = &self.partitions[index];
            let request = scan.window.request(scan.partition, &scan.unread, self.search.order);
            requests.push(request);
            bytes += request.max_bytes as usize;
            if bytes >= ROUND_BYTES {
                break;
            }
        }
        requests
    }

    /// Returns the lowest offset of `partition` that is left to read.
    pub fn first_unread(&self, partition: PartitionIndex) -> Offset {
        self.partitions[self.index_of(partition)].unread.start
    }

    /// Searches the result of the fetch `request`. Batches are decompressed into `scratch`.
    pub async fn take(
        &mut self,
        request: &BatchRequest,
        result: Result<PartitionBatches, Refusal>,
        scratch: &mut Vec<u8>,
    ) {
        let index = self.index_of(request.partition);
        if self.open_frontier(index).is_none() {
            return;
        }
        let (scan, order) = (&mut self.partitions[index], self.search.order);
        let window = request.from..scan.unread.end;
        match result {
            Err(refusal) => {
                let may_pass = refusal.code == ErrorCode::CORRUPT_MESSAGE && order == ReadOrder::Newest;
                if !(may_pass && scan.window.halve(&window)) {
                    scan.failure = Some(refusal);
                }
            }
            Ok(fetched) if fetched.needs_more_bytes => scan.window.enlarge(request),
            Ok(fetched) if fetched.next <= request.from => {
                let message = format!("its leader doesn't serve offset {} now", request.from);
                self.fail(index, ErrorCode::OFFSET_NOT_AVAILABLE, message);
            }
            Ok(fetched) => {
                scan.window.measure(&fetched, &window);
                scan.raise_start(fetched.start, order);
                match order {
                    _ if scan.unread.is_empty() => {}
                    ReadOrder::Oldest => self.search_forwards(index, &fetched, scratch).await,
                    ReadOrder::Newest if fetched.next >= window.end => {
                        self.search_backwards(index, request.from, &fetched, scratch).await;
                    }
                    ReadOrder::Newest => {
                        let has_match = self.may_have_match(index, &fetched, scratch).await;
                        self.partitions[index].window.fall_short(request.from..fetched.next, window.end, has_match);
                    }
                }
            }
        }
    }

    /// Returns whether damage has ended the search in `partition`.
    pub fn has_met_damage(&self, partition: PartitionIndex) -> bool {
        let failure = self.partitions[self.index_of(partition)].failure.as_ref();
        failure.is_some_and(|failure| failure.code == ErrorCode::CORRUPT_MESSAGE)
    }

    /// Returns the number of uncompressed bytes that were searched.
    pub fn scanned_bytes(&self) -> u64 {
        self.scanned_bytes
    }

    /// Returns whether the step would have a match or a further position if it ended now.
    pub fn has_progress(&self) -> bool {
        self.open_frontiers().min().is_none_or(|first| self.partitions[first.index].has_advanced)
    }

    /// Ends the step. Matches that an unread record could come before are given back.
    pub fn finish(mut self) -> ScanResult {
        let frontier = self.open_frontiers().min();
        let stop = match (frontier, self.cutoff) {
            (Some(_), _) => StopReason::Budget,
            (None, Some(_)) => StopReason::Limit,
            (None, None) => StopReason::End,
        };
        while frontier.zip(self.best.last_key_value()).is_some_and(|(frontier, (rank, _))| *rank > frontier) {
            self.give_back_worst();
        }
        for scan in &mut self.partitions {
            match (scan.given_back, self.search.order) {
                (None, _) => {}
                (Some(offset), ReadOrder::Oldest) => {
                    scan.unread.start = offset;
                    // The next step reaches these offsets again, and reports them then.
                    scan.deleted.take_if(|deleted| deleted.start > offset);
                }
                (Some(offset), ReadOrder::Newest) => scan.unread.end = offset + 1,
            }
        }
        let Scan { best, partitions, scanned_bytes, .. } = self;
        let passed = |scan: &PartitionScan| scan.failed.iter().filter(|offset| !scan.unread.contains(offset)).count();
        let failed_records = partitions.iter().map(passed).sum::<usize>() as u64;
        ScanResult { records: best.into_values().collect(), partitions, stop, scanned_bytes, failed_records }
    }

    fn index_of(&self, partition: PartitionIndex) -> usize {
        self.partitions.partition_point(|scan| scan.partition < partition)
    }

    fn open_frontiers(&self) -> impl Iterator<Item = Rank> {
        (0..self.partitions.len()).filter_map(|index| self.open_frontier(index))
    }

    /// Returns the rank up to which a partition is searched; `None` if this step takes no more matches from it.
    fn open_frontier(&self, index: usize) -> Option<Rank> {
        let scan = &self.partitions[index];
        let frontier = Rank { time: scan.time, index, offset: i64::MAX };
        let is_open = !scan.unread.is_empty() && scan.failure.is_none();
        (is_open && self.cutoff.is_none_or(|cutoff| frontier < cutoff)).then_some(frontier)
    }

    async fn search_forwards(&mut self, index: usize, fetched: &PartitionBatches, scratch: &mut Vec<u8>) {
        let work_end = self.scanned_bytes + FETCH_WORK_BYTES;
        for batch in &fetched.batches {
            if self.scanned_bytes >= work_end || !self.search_batch(index, fetched, batch, scratch).await {
                return;
            }
            self.partitions[index].pass_batch(batch.offsets.end, ReadOrder::Oldest);
        }
        self.partitions[index].advance(fetched.next, ReadOrder::Oldest);
    }

    async fn search_backwards(
        &mut self,
        index: usize,
        from: Offset,
        fetched: &PartitionBatches,
        scratch: &mut Vec<u8>,
    ) {
        let work_end = self.scanned_bytes + FETCH_WORK_BYTES;
        let window_start = self.partitions[index].window.take_start(from);
        for batch in fetched.batches.iter().rev() {
            if self.scanned_bytes >= work_end || !self.search_batch(index, fetched, batch, scratch).await {
                return;
            }
            self.partitions[index].pass_batch(batch.offsets.start, ReadOrder::Newest);
        }
        self.partitions[index].advance(window_start, ReadOrder::Newest);
        self.partitions[index].has_advanced |= window_start < from;
    }

    /// Returns `false` if the batches of a partition are known to have neither a match nor damage.
    async fn may_have_match(&mut self, index: usize, fetched: &PartitionBatches, scratch: &mut Vec<u8>) -> bool {
        let work_end = self.scanned_bytes + FETCH_WORK_BYTES;
        for batch in fetched.batches.iter().filter(|batch| batch.is_visible) {
            let wanted = self.partitions[index].unread.clone();
            let Ok(found) = self.search.matches(&fetched.bytes[batch.bytes.clone()], wanted, scratch).await else {
                return true;
            };
            self.scanned_bytes += found.len as u64;
            if !found.records.is_empty() || found.stopped_at.is_some() || self.scanned_bytes >= work_end {
                return true;
            }
        }
        false
    }

    /// Offers the matches in one batch. Returns whether the partition can continue after the batch.
    async fn search_batch(
        &mut self,
        index: usize,
        fetched: &PartitionBatches,
        batch: &BatchSpan,
        scratch: &mut Vec<u8>,
    ) -> bool {
        let unread = &self.partitions[index].unread;
        let wanted = unread.start.max(batch.offsets.start)..unread.end.min(batch.offsets.end);
        let bytes = &fetched.bytes[batch.bytes.clone()];
        // Damage may have turned the offsets of a batch around. Its checksum then reports it.
        if !batch.is_visible || wanted.is_empty() && !batch.offsets.is_empty() {
            self.scanned_bytes += if wanted.is_empty() { 0 } else { bytes.len() as u64 };
            return true;
        }
        let found = match self.search.matches(bytes, wanted, scratch).await {
            Ok(found) => found,
            Err(damage) => {
                let (code, message) = describe(&damage, &batch.offsets);
                self.fail(index, code, message);
                return false;
            }
        };
        self.scanned_bytes += found.len as u64;
        self.partitions[index].failed.extend(&found.failed);
        // The time of a batch without a match tells how far a search has come, so that other partitions don't wait.
        if let Some(time) = found.time.filter(|_| found.records.is_empty() && !self.search.filter.is_empty()) {
            let scan = &mut self.partitions[index];
            scan.time = scan.time.max(self.search.order.key(time.0));
        }
        for record in &found.records {
            if !self.offer(index, record).await {
                return false;
            }
        }
        if let Some(position) = found.stopped_at {
            self.partitions[index].pass_batch(position, self.search.order);
        }
        found.stopped_at.is_none() && self.open_frontier(index).is_some()
    }

    /// Takes a match if it is among the best. Returns whether the partition's next match may be taken too.
    async fn offer(&mut self, index: usize, record: &Record<'_>) -> bool {
        let (scan, order) = (&mut self.partitions[index], self.search.order);
        scan.time = scan.time.max(order.key(record.timestamp.0));
        let rank = Rank { time: scan.time, index, offset: order.key(record.offset.0) };
        if self.cutoff.is_some_and(|cutoff| rank >= cutoff) {
            scan.given_back = Some(record.offset);
            return false;
        }
        let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let headers: usize = record.headers.map(|header| header.key.len() + len(header.value)).sum();
        if memory(len(record.key) + len(record.value) + headers, record.headers.len()) > BATCH_BYTES_MAX {
            scan.given_back = Some(record.offset);
            self.fail(
                index,
                ErrorCode::MESSAGE_TOO_LARGE,
                too_large(&format!("the record at offset {}", record.offset)),
            );
            return false;
        }
        let owned = ConsumerRecord {
            topic: Arc::clone(&self.topic),
            partition: scan.partition,
            offset: record.offset,
            timestamp: record.timestamp,
            // Copies, because a part of the response would keep all of it in memory.
            key: record.key.map(Bytes::copy_from_slice),
            value: record.value.map(Bytes::copy_from_slice),
            headers: record
                .headers
                .map(|one| (Bytes::copy_from_slice(one.key), one.value.map(Bytes::copy_from_slice)))
                .collect(),
        };
        let found = FoundRecord::of(owned, self.search.decoder.as_deref_mut()).await;
        self.best_bytes += found.memory();
        self.best.insert(rank, found);
        while self.best.len() > self.records_max || self.best.len() > 1 && self.best_bytes > MATCH_BYTES_MAX {
            self.give_back_worst();
        }
        self.partitions[index].given_back.is_none()
    }

    fn give_back_worst(&mut self) {
        let Some((rank, found)) = self.best.pop_last() else { return };
        self.best_bytes -= found.memory();
        self.partitions[rank.index].given_back = Some(found.record.offset);
        self.cutoff = Some(rank);
    }

    fn fail(&mut self, index: usize, code: ErrorCode, message: String) {
        let scan = &mut self.partitions[index];
        let subject = format!("partition {} of topic `{}`", scan.partition, self.topic);
        scan.failure = Some(Refusal { subject, code, message: Some(message) });
    }
}

impl PartitionScan {
    /// Notes that a batch or its first part is read, which ends at `to` in the direction `order`.
    fn pass_batch(&mut self, to: Offset, order: ReadOrder) {
        let before = self.unread.clone();
        self.advance(to, order);
        self.has_advanced |= self.unread != before;
    }

    /// Notes that all offsets before `to`, in the direction `order`, are read.
    fn advance(&mut self, to: Offset, order: ReadOrder) {
        let to = to.clamp(self.unread.start, self.unread.end);
        let position = if order == ReadOrder::Oldest { &mut self.unread.start } else { &mut self.unread.end };
        *position = to;
    }

    /// Leaves out the offsets below the log start offset `start`, which retention may raise during a read.
    fn raise_start(&mut self, start: Offset, order: ReadOrder) {
        self.log_start = self.log_start.max(start);
        let start = start.min(self.unread.end);
        if start > self.unread.start {
            if order == ReadOrder::Oldest {
                self.deleted = Some(self.deleted.take().map_or(self.unread.start, |deleted| deleted.start)..start);
            }
            self.unread.start = start;
        }
    }
}

fn describe(damage: &Damage, offsets: &Range<Offset>) -> (ErrorCode, String) {
    let batch = format!("the batch with the offsets {} to {}", offsets.start, offsets.end.0.saturating_sub(1));
    match damage {
        Damage::Records(RecordError::Codec(CodecError::TooLarge { .. })) => {
            (ErrorCode::MESSAGE_TOO_LARGE, too_large(&batch))
        }
        _ => (ErrorCode::CORRUPT_MESSAGE, format!("{batch} is damaged: {damage}")),
    }
}

fn too_large(subject: &str) -> String {
    format!("{subject} needs more than the {} that the console allows", size(BATCH_BYTES_MAX as u64))
}
