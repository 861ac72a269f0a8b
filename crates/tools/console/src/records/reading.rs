//! A [`Reading`] holds the position of a query in each partition, and takes steps with the brokers' help.

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use admin::records::start_position::StartPosition;
use admin::schemas::Decoder;
use client::{
    BatchReader, BatchReaderConfig, BatchRequest, Client, ErrorCode, LeaderEpoch, Offset, OffsetSpec, PartitionBatches,
    PartitionIndex, Refusal, Start, Timestamp,
};
use host::Clock;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::cursor::{CursorContent, CursorError, CursorScope};
use super::found_record::FoundRecord;
use super::order::ReadOrder;
use super::query::{RangeEnd, RecordQuery};
use super::scan::{Scan, ScanLimits, ScanResult};
use super::truncation;
use crate::web::Problem;

/// The interval at which a stream looks for new partitions, and tries those again that have failed.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// The longest time that a fetch waits for a broker's download from tiered storage.
const DOWNLOAD_TIME: Duration = Duration::from_secs(15);
/// The lookup of the first offset on a leader's disk, which has a special timestamp (KIP-405).
pub const LOCAL_START: OffsetSpec = OffsetSpec::At(Timestamp(-4));

/// The time that a read gives a partition whose leader doesn't serve it.
#[derive(Clone, Copy)]
pub enum LeaderWait {
    /// The read names the partition soon, and continues with the others.
    Short,
    /// The read waits out an election, because it fails as a whole without the partition.
    Long,
}

/// A query under way.
pub struct Reading {
    /// The partitions that have failed since a caller last emptied the list.
    pub unread: Vec<UnreadPartition>,
    /// The wanted offsets that were found deleted since a caller last emptied the list.
    pub deleted: Vec<DeletedOffsets>,
    /// The partitions of the query, sorted by their numbers.
    pub(super) places: Vec<PartitionPlace>,
    query: RecordQuery,
    reader: BatchReader,
    decoder: Option<Decoder>,
    refreshed: Instant,
    /// The time at which the read began, before any cursor. It tells where a partition ended that was reached later.
    began: Timestamp,
}

/// A partition that could not be read, or not to its end.
#[derive(Serialize, JsonSchema)]
pub struct UnreadPartition {
    /// The number of the partition.
    pub partition: i32,
    /// The reason why the partition could not be read.
    pub problem: Problem,
}

/// Offsets that were wanted next, and that retention or a request has deleted.
#[derive(Serialize, JsonSchema)]
pub struct DeletedOffsets {
    /// The number of the partition.
    pub partition: i32,
    /// The first deleted offset.
    pub first_offset: i64,
    /// The last deleted offset.
    pub last_offset: i64,
}

/// The position of a read in one partition.
pub(super) struct PartitionPlace {
    pub(super) partition: PartitionIndex,
    /// The offsets of the partition that the isolation level allows to read.
    pub(super) log: Range<Offset>,
    /// The border between read and unread offsets; `None` until the partition was reached for the first time.
    pub(super) position: Option<Offset>,
    /// The offset at which a backward read ends; `None` until it is looked up, and for a read to the beginning.
    floor: Option<Offset>,
    pub(super) has_failed: bool,
    /// The leader epoch in which the log had the records before the position; `None` if no such epoch is known.
    epoch: Option<LeaderEpoch>,
}

impl Reading {
    /// Finds the topic of `query`, and the position in each partition.
    pub async fn open(client: &Client, query: RecordQuery, time_limit: LeaderWait) -> Result<Reading, Problem> {
        let (timeout, retry_time) = match time_limit {
            LeaderWait::Short => (Duration::from_secs(5), Duration::from_millis(500)),
            LeaderWait::Long => (Duration::from_secs(30), Duration::from_secs(15)),
        };
        let config = BatchReaderConfig { isolation: query.isolation, timeout, retry_time };
        let began = Timestamp(Clock::real().now_ms());
        let reader = client.batch_reader(&query.topic, config).await?;
        let count = reader.topic().partitions.len();
        if let Some(missing) = query.partition.filter(|&partition| reader.topic().partition(partition).is_none()) {
            let problem = Problem::not_found(format!("Topic `{}` has no partition {missing}.", query.topic));
            let problem = Problem { parameter: Some("partition"), ..problem };
            return Err(problem.advice(format!("Its partitions have the numbers 0 to {}.", count.saturating_sub(1))));
        }
        let (unread, deleted, places) = (Vec::new(), Vec::new(), Vec::new());
        let (decoder, refreshed) = (query.decoding.decoder(client), Instant::now());
        let mut reading = Reading { unread, deleted, places, query, reader, decoder, refreshed, began };
        let content = match &reading.query.cursor {
            Some(cursor) => reading.scope(reading.query.order).decode(cursor, count).map_err(refused_cursor)?,
            None => CursorContent { positions: vec![None; count], ..CursorContent::default() },
        };
        reading.began = content.began.unwrap_or(began);
        reading.add_partitions(&content.positions);
        reading.places.iter_mut().zip(content.epochs).for_each(|(place, epoch)| place.epoch = epoch);
        reading.places.iter_mut().zip(content.floors).for_each(|(place, floor)| place.floor = floor);
        if let Some(since) = content.since.or(reading.since()) {
            reading.query.from = StartPosition::At(Start::Timestamp(since));
            reading.query.filter = std::mem::take(&mut reading.query.filter).since(since);
        }
        reading.look_up(content.began).await?;
        match reading.query.until {
            // Earlier records may follow a later one, so a time ends no partition.
            Some(RangeEnd::Time(until)) => {
                reading.query.filter = std::mem::take(&mut reading.query.filter).until(until);
            }
            Some(RangeEnd::Offset(last)) => {
                (0..reading.places.len()).for_each(|index| reading.end_before(index, Offset(last.0.saturating_add(1))));
            }
            None => {}
        }
        Ok(reading)
    }

    /// Fails if the user may not read the topic. A read that has nothing to fetch wouldn't find that out.
    pub async fn check_right(&mut self) -> Result<(), Problem> {
        let Some(place) = self.places.iter().find(|place| !place.has_failed) else { return Ok(()) };
        let probe = [BatchRequest { partition: place.partition, from: place.log.end, max_bytes: 1 }];
        match self.reader.fetch(&probe).await.pop().and_then(Result::err).map(Problem::from) {
            Some(problem) if problem.is_denied() => Err(problem),
            _ => Ok(()),
        }
    }

    /// Returns the number of partitions that the topic has.
    pub(super) fn partition_count(&self) -> usize {
        self.reader.topic().partitions.len()
    }

    /// Returns the number of partitions that have failed at their last attempt.
    pub fn failed_count(&self) -> usize {
        self.places.iter().filter(|place| place.has_failed).count()
    }

    /// Returns the position in each partition of the query.
    pub fn positions(&self) -> Vec<Option<Offset>> {
        self.places.iter().map(|place| place.position).collect()
    }

    /// Returns the index of a partition among [`Reading::positions`].
    pub fn index_of(&self, partition: PartitionIndex) -> usize {
        self.places.partition_point(|place| place.partition < partition)
    }

    /// Returns the cursor that continues at `positions` in the direction `order`.
    pub fn cursor(&self, order: ReadOrder, positions: &[Option<Offset>]) -> String {
        // A backward read leaves the end of a log behind, where a truncation happens.
        let epochs = self.places.iter().map(|place| place.epoch.filter(|_| order == ReadOrder::Oldest)).collect();
        let floors = self.places.iter().filter(|_| self.has_floors()).map(|place| place.floor).collect();
        let (positions, began, since) = (positions.to_vec(), Some(self.began), self.since());
        self.scope(order).encode(&CursorContent { positions, epochs, began, since, floors })
    }

    /// Returns the offsets that are left to read, for each partition that has some and hasn't failed.
    pub fn remaining(&self) -> Vec<(PartitionIndex, Range<Offset>)> {
        let remaining = self.places.iter().map(|place| (place.partition, place.remaining(self.query.order)));
        remaining.filter(|(_, offsets)| !offsets.is_empty()).collect()
    }

    /// Returns the part of [`Reading::remaining`] that a read reaches without tiered storage, and the number of
    /// remaining offsets that only the store has.
    pub(super) async fn remaining_on_disks(&mut self) -> Result<(Vec<(PartitionIndex, Range<Offset>)>, u64), Problem> {
        let (remaining, mut local, mut stored) = (self.remaining(), Vec::new(), 0_u64);
        let partitions: Vec<_> = remaining.iter().map(|(partition, _)| *partition).collect();
        let starts = self.reader.offsets(&partitions, LOCAL_START).await;
        for ((partition, offsets), start) in remaining.into_iter().zip(starts) {
            match start {
                // A broker that doesn't know the lookup has no tiered storage.
                Ok(None) | Err(Refusal { code: ErrorCode::UNSUPPORTED_VERSION, .. }) => {
                    local.push((partition, offsets))
                }
                Ok(Some(start)) => {
                    let first = offsets.start.max(self.places[self.index_of(partition)].log.start);
                    let count = offset_count(&(first..start.min(offsets.end)));
                    stored = stored.saturating_add(count);
                    local.push((partition, if count > 0 { start..offsets.end } else { offsets }));
                }
                Err(refusal) => self.fail(partition, refusal)?,
            }
        }
        // A forward read begins in the store, and must not skip it.
        local.retain(|(_, offsets)| !offsets.is_empty() && (stored == 0 || self.query.order == ReadOrder::Newest));
        Ok((local, stored))
    }

    /// Takes one step in `ranges`, a part of [`Reading::remaining`], and moves the positions behind its matches.
    pub async fn step(
        &mut self,
        ranges: Vec<(PartitionIndex, Range<Offset>)>,
        limits: ScanLimits,
    ) -> Result<ScanResult, Problem> {
        let result = self.scan(ranges, self.query.order, limits).await?;
        for scan in &result.partitions {
            let index = self.index_of(scan.partition);
            let is_forward = self.query.order == ReadOrder::Oldest;
            self.places[index].position = Some(if is_forward { scan.unread.start } else { scan.unread.end });
        }
        Ok(result)
    }

    /// Returns the first matches in the offsets `unread` of one partition, oldest first, and removes the offsets that
    /// were read from `unread`. Fails if the partition does.
    pub async fn step_through(
        &mut self,
        partition: PartitionIndex,
        unread: &mut Range<Offset>,
        limits: ScanLimits,
    ) -> Result<Vec<FoundRecord>, Problem> {
        let result = self.scan(vec![(partition, unread.clone())], ReadOrder::Oldest, limits).await?;
        unread.clone_from(&result.partitions[0].unread);
        self.unread.pop().map_or(Ok(result.records), |unread| Err(unread.problem))
    }

    /// Moves a forward read to the ends of its partitions. Returns the newest matches on the way, newest first, and the
    /// number of offsets that were skipped because of `limits`.
    pub async fn skip_to_end(&mut self, limits: ScanLimits) -> Result<(Vec<FoundRecord>, u64), Problem> {
        let result = self.scan(self.remaining(), ReadOrder::Newest, limits).await?;
        let mut skipped = 0;
        for scan in &result.partitions {
            let index = self.index_of(scan.partition);
            let place = &mut self.places[index];
            // A partition that has failed before its first record is read later.
            if !place.has_failed || scan.unread.end < place.log.end {
                place.position = Some(place.log.end);
                skipped += offset_count(&scan.unread);
                // No fetch may have confirmed the epoch of this position.
                place.epoch.take_if(|_| !scan.unread.is_empty());
            }
        }
        Ok((result.records, skipped))
    }

    /// Waits for `pause` and looks for new records. Fails if the topic is deleted or the user has lost the permission.
    pub async fn poll(&mut self, pause: Duration) -> Result<(), Problem> {
        sleep(pause).await;
        if self.refreshed.elapsed() < REFRESH_INTERVAL {
            return self.look_up_ends().await;
        }
        if let Err(error) = self.reader.refresh().await
            && let Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::TOPIC_AUTHORIZATION_FAILED) = error.code()
        {
            return Err(error.into());
        }
        self.add_partitions(&[]);
        self.look_up(Some(self.began)).await?;
        self.refreshed = Instant::now();
        Ok(())
    }

    fn since(&self) -> Option<Timestamp> {
        if let StartPosition::At(Start::Timestamp(time)) = self.query.from { Some(time) } else { None }
    }

    /// Returns whether the read goes backwards, and ends before it reaches the beginnings of the partitions.
    fn has_floors(&self) -> bool {
        self.query.order == ReadOrder::Newest && self.query.from != StartPosition::At(Start::Beginning)
    }

    fn scope(&self, order: ReadOrder) -> CursorScope {
        CursorScope { topic_id: self.reader.topic().id, order, partition: self.query.partition }
    }

    /// Adds the partitions of the query that have no place yet, with `positions`.
    fn add_partitions(&mut self, positions: &[Option<Offset>]) {
        let all = self.reader.topic().partitions.iter().map(|partition| partition.index);
        let wanted = all.filter(|&partition| self.query.partition.is_none_or(|only| only == partition));
        for (index, partition) in wanted.enumerate().skip(self.places.len()) {
            // All records of a partition that was added during a read are newer than those that were read.
            let position = positions.get(index).copied().unwrap_or(Some(Offset(0)));
            let log = Offset(0)..Offset(0);
            self.places.push(PartitionPlace { partition, log, position, floor: None, has_failed: false, epoch: None });
        }
    }

    /// Looks up both ends of all partitions, and the position in those that have none. `began` is the start of
    /// the read, unless that is now.
    async fn look_up(&mut self, began: Option<Timestamp>) -> Result<(), Problem> {
        self.places.iter_mut().for_each(|place| place.has_failed = false);
        for (index, start) in self.offsets(OffsetSpec::Earliest, |_| true).await? {
            self.places[index].log.start = start.unwrap_or_default();
        }
        self.look_up_ends().await?;
        if self.query.order == ReadOrder::Oldest || self.has_floors() {
            self.find_firsts(began).await?;
        }
        for place in self.places.iter_mut().filter(|place| !place.has_failed) {
            if *place.position.get_or_insert(place.log.end) <= place.log.end {
                place.epoch = place.epoch.or_else(|| truncation::leader_epoch(&self.reader, place.partition));
            }
        }
        self.fail_beyond_ends().await
    }

    /// Finds the first offset of the range in each partition that lacks it. It is the same in both directions.
    async fn find_firsts(&mut self, began: Option<Timestamp>) -> Result<(), Problem> {
        let (order, from) = (self.query.order, self.query.from);
        let back = match from {
            StartPosition::At(Start::Timestamp(time)) => return self.begin_at_time(time).await,
            StartPosition::At(Start::End) => Some(0),
            StartPosition::Last(count) => Some(count),
            StartPosition::At(_) => None,
        };
        // The present end of a partition that is reached late lies behind the records that have arrived meanwhile.
        let mut ends = HashMap::new();
        if let Some(began) = began.filter(|_| back.is_some()) {
            ends.extend(self.offsets(OffsetSpec::At(began), |place| place.lacks_first(order)).await?);
        }
        for (index, place) in self.places.iter_mut().enumerate().filter(|(_, place)| place.lacks_first(order)) {
            let end = ends.remove(&index).flatten().map_or(place.log.end, |end| end.min(place.log.end));
            *place.first_mut(order) = Some(match (from, back) {
                (StartPosition::At(Start::Offset(offset)), _) => offset,
                (_, Some(back)) => Offset(end.0.saturating_sub(back)).max(place.log.start),
                (_, None) => place.log.start,
            });
        }
        Ok(())
    }

    /// Begins the range at the first record since `time`, or else at the high watermark. The last stable offset would
    /// not do: behind an open transaction there may be records from before that time.
    async fn begin_at_time(&mut self, time: Timestamp) -> Result<(), Problem> {
        let order = self.query.order;
        let unplaced = self.places.iter().filter(|place| place.lacks_first(order));
        let partitions: Vec<_> = unplaced.map(|place| place.partition).collect();
        // The ends come first, so that no record between the two lookups is skipped.
        let ends = self.reader.high_watermarks(&partitions).await;
        let found = self.reader.uncommitted_offsets(&partitions, OffsetSpec::At(time)).await;
        for ((partition, end), found) in partitions.into_iter().zip(ends).zip(found) {
            let index = self.index_of(partition);
            match end.and_then(|end| Ok(found?.or(end))) {
                Ok(first) => *self.places[index].first_mut(order) = first,
                Err(refusal) => self.fail(partition, refusal)?,
            }
        }
        Ok(())
    }

    /// Fails each partition in which a forward read is beyond the high watermark, as after a truncation. The read would
    /// seem complete, and then skip the records that arrive below its position.
    async fn fail_beyond_ends(&mut self) -> Result<(), Problem> {
        if self.query.order == ReadOrder::Newest {
            return Ok(());
        }
        // One offset for several partitions is a lower bound, which some of them need not have reached.
        let bound = match self.query.from {
            StartPosition::At(Start::Offset(offset)) if self.places.len() > 1 => Some(offset),
            _ => None,
        };
        let beyond = |place: &PartitionPlace| {
            let position = place.position.filter(|_| !place.has_failed)?;
            (position > place.log.end && Some(position) != bound).then_some((place.partition, position))
        };
        let (partitions, positions): (Vec<PartitionIndex>, Vec<Offset>) = self.places.iter().filter_map(beyond).unzip();
        let ends = self.reader.high_watermarks(&partitions).await;
        for ((partition, position), end) in partitions.into_iter().zip(positions).zip(ends) {
            match end {
                Ok(Some(end)) if position > end => {
                    let subject = format!("partition {partition} of topic `{}`", self.query.topic);
                    let message = Some(format!("there is no offset {position}, its next record will get offset {end}"));
                    self.fail(partition, Refusal { subject, code: ErrorCode::OFFSET_OUT_OF_RANGE, message })?;
                }
                Ok(_) => {}
                Err(refusal) => self.fail(partition, refusal)?,
            }
        }
        Ok(())
    }

    fn end_before(&mut self, index: usize, end: Offset) {
        let place = &mut self.places[index];
        place.log.end = end.clamp(place.log.start, place.log.end);
        if self.query.order == ReadOrder::Newest {
            place.position = place.position.min(Some(place.log.end));
        }
    }

    async fn look_up_ends(&mut self) -> Result<(), Problem> {
        for (index, end) in self.offsets(OffsetSpec::Latest, |_| true).await? {
            let log = &mut self.places[index].log;
            log.end = end.unwrap_or_default().max(log.start);
        }
        Ok(())
    }

    /// Looks up an offset in the wanted partitions that haven't failed, and returns each with its index in `places`.
    async fn offsets(
        &mut self,
        spec: OffsetSpec,
        is_wanted: impl Fn(&PartitionPlace) -> bool,
    ) -> Result<Vec<(usize, Option<Offset>)>, Problem> {
        let wanted = self.places.iter().filter(|place| !place.has_failed && is_wanted(place));
        let partitions: Vec<_> = wanted.map(|place| place.partition).collect();
        let (results, mut found) = (self.reader.offsets(&partitions, spec).await, Vec::new());
        for (partition, result) in partitions.into_iter().zip(results) {
            match result {
                Ok(offset) => found.push((self.index_of(partition), offset)),
                Err(refusal) => self.fail(partition, refusal)?,
            }
        }
        Ok(found)
    }

    /// Runs a scan to its end or the end of its budget, and notes what it has learned about the partitions.
    async fn scan(
        &mut self,
        ranges: Vec<(PartitionIndex, Range<Offset>)>,
        order: ReadOrder,
        limits: ScanLimits,
    ) -> Result<ScanResult, Problem> {
        let mut scan = Scan::new(&self.query, ranges, self.decoder.as_mut(), order, limits.records);
        let (deadline, mut scratch) = (Instant::now() + limits.time, Vec::new());
        'rounds: loop {
            let requests = scan.requests();
            if requests.is_empty() {
                break;
            }
            for (request, mut result) in requests.iter().zip(fetch_with_downloads(&mut self.reader, &requests).await) {
                if result.is_ok() {
                    let (partition, position) = (request.partition, scan.first_unread(request.partition));
                    let index = self.places.partition_point(|place| place.partition < partition);
                    let epoch = &mut self.places[index].epoch;
                    result = truncation::check(&mut self.reader, partition, position, epoch).await.and(result);
                }
                scan.take(request, result, &mut scratch).await;
                if scan.has_met_damage(request.partition) {
                    self.reader.report_damage(*request).await;
                }
                if (scan.scanned_bytes() >= limits.bytes || Instant::now() >= deadline) && scan.has_progress() {
                    break 'rounds;
                }
                // Lets the worker notice that the reader has left.
                tokio::task::yield_now().await;
            }
        }
        let mut result = scan.finish();
        for scan in &mut result.partitions {
            let index = self.index_of(scan.partition);
            let log = &mut self.places[index].log;
            log.start = log.start.max(scan.log_start.min(log.end));
            if let Some(Range { start, end }) = scan.deleted {
                let partition = scan.partition.0;
                self.deleted.push(DeletedOffsets { partition, first_offset: start.0, last_offset: end.0 - 1 });
            }
            if let Some(refusal) = scan.failure.take() {
                self.fail(scan.partition, refusal)?;
            }
        }
        Ok(result)
    }

    /// Notes that a partition can't be read. A denial fails the whole read, because permissions are those of the topic.
    fn fail(&mut self, partition: PartitionIndex, refusal: Refusal) -> Result<(), Problem> {
        let code = refusal.code;
        let problem = match Problem::from(refusal) {
            problem if problem.is_denied() => return Err(problem),
            problem if code == ErrorCode::CORRUPT_MESSAGE => {
                Problem { status: 502, ..problem }.advice("Choose the partition and an offset beyond the damage.")
            }
            problem if code == ErrorCode::MESSAGE_TOO_LARGE => {
                Problem { status: 500, ..problem }.advice("Use `ottla consume`, or choose an offset beyond it.")
            }
            problem if code == ErrorCode::OFFSET_OUT_OF_RANGE => Problem { status: 404, ..problem }
                .advice("Begin again at an earlier offset. The log may have been truncated or created again."),
            problem => problem,
        };
        let index = self.index_of(partition);
        self.places[index].has_failed = true;
        self.unread.push(UnreadPartition { partition: partition.0, problem });
        Ok(())
    }
}

impl PartitionPlace {
    /// Returns the offsets that are left in the direction `order`; none if the partition has failed. A forward read may
    /// be below the log start offset: its next fetch then reports the offsets as deleted.
    pub(super) fn remaining(&self, order: ReadOrder) -> Range<Offset> {
        match (self.position.filter(|_| !self.has_failed), order) {
            (None, _) => Offset(0)..Offset(0),
            (Some(position), ReadOrder::Oldest) => position..self.log.end,
            (Some(position), ReadOrder::Newest) => self.floor.unwrap_or_default().max(self.log.start)..position,
        }
    }

    /// Returns the field with the first offset of the range, at which a forward read begins and a backward read ends.
    fn first_mut(&mut self, order: ReadOrder) -> &mut Option<Offset> {
        if order == ReadOrder::Oldest { &mut self.position } else { &mut self.floor }
    }

    fn lacks_first(&self, order: ReadOrder) -> bool {
        !self.has_failed && if order == ReadOrder::Oldest { self.position } else { self.floor }.is_none()
    }
}

/// Fetches `wanted`, and repeats the requests whose records a broker is still downloading from tiered storage. A
/// download may take longer than [`LeaderWait::Short`]. The reader pauses between its attempts.
async fn fetch_with_downloads(
    reader: &mut BatchReader,
    wanted: &[BatchRequest],
) -> Vec<Result<PartitionBatches, Refusal>> {
    let (deadline, mut results) = (Instant::now() + DOWNLOAD_TIME, reader.fetch(wanted).await);
    loop {
        let all = wanted.iter().copied().zip(&mut results);
        let (requests, open): (Vec<_>, Vec<_>) = all
            .filter(|(_, result)| matches!(result, Err(Refusal { code: ErrorCode::OFFSET_NOT_AVAILABLE, .. })))
            .unzip();
        if requests.is_empty() || Instant::now() >= deadline {
            return results;
        }
        open.into_iter().zip(reader.fetch(&requests).await).for_each(|(result, again)| *result = again);
    }
}

/// Returns the number of offsets in `range`, which may end before its start.
pub(super) fn offset_count(range: &Range<Offset>) -> u64 {
    u64::try_from(range.end - range.start).unwrap_or(0)
}

fn refused_cursor(error: CursorError) -> Problem {
    let status = if error == CursorError::OtherTopic { 409 } else { 400 };
    Problem { parameter: Some("cursor"), ..Problem::new(status, error.to_string()) }
        .advice("Begin again without the cursor.")
}
