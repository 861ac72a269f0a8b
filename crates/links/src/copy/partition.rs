//! [`PartitionCopy`]: the state of one partition in a stream, and the append of its batches.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use backup::cut::decisions::deletes_only_processed;
use client::{FetchedLog, LogFetch, TopicPartition};
use metadata::Image;
use metadata::records::{LinkRecord, MirrorRecord};
use record::{LeaderEpoch, Offset, Timestamp};
use replica_runtime::error_codes::restore_failure;
use replica_runtime::partition::{AckCondition, LeadershipTenure, Partition, PartitionAppendError, RestoreError};
use storage::AppendError;
use tokio::time::{Instant, timeout_at};
use wire::ErrorCode;
use wire::messages::commit_link::{MirrorStop, SourceGap};

use super::pace::PartitionPace;
use crate::commits::Finding;
use crate::decide::cursor::{Compaction, CopyError, Cursor};
use crate::decide::topics::{given_up_in, noted_gaps_end, stop, tombstones_ms};
use crate::error::LinkError;
use crate::progress::{Delay, LinkProgress, SharedProgress, SourceEnds, age_ms};

/// The pause after a first failure. It doubles with each further one, up to the second value.
const RETRY_PAUSE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(3));

/// The time after which the status says that the source sends none of the records that it claims to have.
const WITHHELD_AFTER: Duration = Duration::from_secs(5);

/// A partition of a running mirror, during one tenure of this broker as its leader.
#[derive(Clone)]
pub struct LedPartition {
    pub mirror: Arc<MirrorRecord>,
    pub log: Arc<Partition>,
    pub tenure: LeadershipTenure,
}

impl PartialEq for LedPartition {
    fn eq(&self, other: &LedPartition) -> bool {
        Arc::ptr_eq(&self.mirror, &other.mirror) && Arc::ptr_eq(&self.log, &other.log) && self.tenure == other.tenure
    }
}

/// The copy of one partition from one leader epoch of its source.
pub struct PartitionCopy {
    pub led: LedPartition,
    pub source_epoch: LeaderEpoch,
    /// The position at the source; `None` at first and after a failure.
    pub cursor: Option<Cursor>,
    /// The ends in the last response since the cursor was opened.
    pub source_ends: Option<SourceEnds>,
    progress: SharedProgress,
    /// The time since which responses have had room for the partition's next records, but have lacked them.
    withheld_since: Option<Instant>,
    pace: PartitionPace,
    /// The offset at which the source has last reported damage.
    damaged_at: Option<Offset>,
    retry_at: Instant,
    pause: Duration,
    /// The last two appends, the older one first. The next fetch waits until the followers have the older one.
    appends: [Option<AckCondition>; 2],
}

/// The work of a blocking thread for one partition of a response.
pub struct Append {
    log: Arc<Partition>,
    cursor: Cursor,
    compaction: Compaction,
    fetched: FetchedLog,
}

/// The cursor after an [`Append`], and the state in which the new batches are safe.
pub type Appended = (Cursor, Option<AckCondition>);

impl PartitionCopy {
    /// Begins without a cursor.
    pub fn new(led: LedPartition, source_epoch: LeaderEpoch, progress: &LinkProgress) -> PartitionCopy {
        PartitionCopy {
            progress: progress.partition(led.mirror.topic_id, led.log.index()),
            led,
            source_epoch,
            cursor: None,
            source_ends: None,
            withheld_since: None,
            pace: PartitionPace::UNLIMITED,
            damaged_at: None,
            retry_at: Instant::now(),
            pause: RETRY_PAUSE.0,
            appends: [None; 2],
        }
    }

    /// Returns the name of the partition in both clusters.
    pub fn name(&self) -> TopicPartition {
        TopicPartition { topic: self.led.mirror.name.to_string(), partition: self.led.log.index() }
    }

    /// Returns the offset below which the partition needs no records.
    pub fn begin(&self) -> Offset {
        self.led.mirror.begins.get(self.led.log.index().0 as usize).copied().unwrap_or_default()
    }

    /// Returns whether the source deletes records of the partition only because they are processed.
    pub fn may_skip(&self, image: &Image) -> bool {
        let configs = image.topic_by_id(self.led.mirror.topic_id).map(|topic| &topic.configs);
        deletes_only_processed(&self.led.mirror.name, |key| configs?.value(key))
    }

    /// Returns whether it is time to open a cursor.
    pub fn needs_cursor(&self, now: Instant) -> bool {
        self.cursor.is_none() && self.retry_at <= now
    }

    /// Continues with `cursor`, at a broker that `skips_lost_segments` or refuses to.
    pub fn open(&mut self, mut cursor: Cursor, skips_lost_segments: bool) {
        let (mirror, index) = (&self.led.mirror, self.led.log.index());
        let gaps_end = noted_gaps_end(mirror, index);
        cursor.reports_gaps_above = skips_lost_segments.then_some(gaps_end);
        cursor.reports_given_up_from =
            Some(given_up_in(mirror, index).map(|noted| noted.last + 1).fold(gaps_end, Offset::max));
        (self.cursor, self.withheld_since) = (Some(cursor), None);
    }

    /// Returns the failure for the source's error `code` in a fetch.
    pub fn refusal(&mut self, code: ErrorCode) -> LinkError {
        self.damaged_at = self.cursor.filter(|_| code == ErrorCode::CORRUPT_MESSAGE).map(|cursor| cursor.next);
        match self.damaged_at {
            Some(next) => LinkError::at_source(format_args!(
                "offset {next} can't be read, because a segment is damaged or missing ({code})"
            )),
            None => LinkError::at_source(format_args!("{} ({code})", code.message())),
        }
    }

    /// Waits up to `deadline` for the followers. Without that, a fast source would push them out of the ISR.
    pub async fn await_followers(&mut self, deadline: Instant) {
        if let Some(older) = self.appends[0].filter(|_| self.cursor.is_some())
            && self.led.log.acknowledgement(&older).is_none()
        {
            let _ = timeout_at(deadline, self.led.log.reached(older)).await;
        }
    }

    /// Checks that the partition's replicas can take more records.
    pub fn check_replicas(&self) -> Result<(), LinkError> {
        self.led.log.check_in_sync().map_err(|_| LinkError::new("the mirror has too few in-sync replicas"))?;
        if self.appends[0].is_some_and(|older| self.led.log.acknowledgement(&older).is_none()) {
            return Err(LinkError::new("the mirror waits for its followers or its disk"));
        }
        Ok(())
    }

    /// Returns the partition's part of the next fetch, which has `allowed` bytes; `None` without a cursor.
    pub fn next_fetch(&self, allowed: usize) -> Option<LogFetch> {
        Some(LogFetch {
            offset: self.cursor?.next,
            topic: Arc::clone(&self.led.mirror.name),
            topic_id: self.led.mirror.source_id,
            partition: self.led.log.index(),
            leader_epoch: self.source_epoch,
            max_bytes: self.pace.limit(allowed) as i32,
        })
    }

    /// Adapts the size of the next request to the response for `fetched`, which had `bytes` of the `allowed` ones.
    pub fn adapt_size(&mut self, fetched: &LogFetch, bytes: usize, allowed: usize) {
        let Some((cursor, ends)) = self.cursor.zip(self.source_ends) else { return };
        if cursor.next > fetched.offset {
            self.pace = self.pace.after_records();
        } else if cursor.next < ends.last_stable && bytes < allowed / 2 {
            self.pace = self.pace.after_withholding(allowed);
        }
    }

    /// Takes a response. Returns the work for it; `None` if the log stays as it is.
    pub fn take(&mut self, fetched: FetchedLog, link: &LinkRecord, now: Timestamp) -> Option<Append> {
        let cursor = self.cursor?;
        self.source_ends =
            Some(SourceEnds { last_stable: fetched.last_stable, high_watermark: fetched.high_watermark });
        self.withheld_since.take_if(|_| !fetched.batches.is_empty());
        let has_work = !fetched.batches.is_empty() || cursor.log_end < cursor.next;
        has_work.then(|| Append {
            log: Arc::clone(&self.led.log),
            cursor,
            compaction: self.compaction(link, now),
            fetched,
        })
    }

    fn compaction(&self, link: &LinkRecord, now: Timestamp) -> Compaction {
        if !self.led.log.cleanup().compacts {
            return Compaction::None;
        }
        let seen = self.progress.lock().complete_at.map_or(i64::MAX, |at| age_ms(Some(at)));
        let behind_ms = now.0.saturating_sub(tombstones_ms(link, &self.led.mirror)).min(seen);
        if behind_ms < self.led.log.compaction_rules().delete_retention_ms {
            Compaction::KeepsTombstones
        } else {
            Compaction::MayHaveRemovedTombstones
        }
    }

    /// Takes the result of an [`Append`].
    pub fn appended(&mut self, (cursor, safe_at): Appended) {
        self.cursor = Some(cursor);
        if safe_at.is_some() {
            self.appends = [self.appends[1], safe_at];
        }
    }

    /// Notes that a fetch which was `sent` at that time has had no error for the partition. `is_empty` is `true` if it
    /// had no records for any partition.
    pub fn confirm(&mut self, sent: Instant, is_empty: bool) {
        let Some((cursor, ends)) = self.cursor.zip(self.source_ends) else { return };
        // Each new cursor reads the batch before the damage, which is no progress.
        let is_at_damage = self.damaged_at == Some(cursor.next) && cursor.next < ends.last_stable;
        let since = self.withheld_since.or(is_empty.then_some(sent));
        self.withheld_since = since.filter(|_| cursor.next < ends.last_stable);
        if self.withheld_since.is_some_and(|since| sent - since > WITHHELD_AFTER) {
            self.progress.lock().fail(&withheld(cursor.next, ends));
        } else if cursor.is_confirmed() && !is_at_damage {
            self.progress.lock().confirm(sent, cursor.log_end, ends);
            self.pause = RETRY_PAUSE.0;
        }
    }

    /// Notes for the status that `cause` delays the next fetch until `end`, unless the partition has failed.
    pub fn delay(&self, cause: Delay, end: Instant) {
        if self.cursor.is_some() {
            self.progress.lock().delay(cause, end);
        }
    }

    /// Drops the cursor until after a pause. Returns what the mirror's record must say about `error`.
    pub fn fail(&mut self, error: CopyError) -> Option<(Arc<MirrorRecord>, Finding)> {
        let source_end = self.source_ends.take().map(|ends| ends.high_watermark).unwrap_or_default();
        (self.cursor, self.retry_at) = (None, Instant::now() + self.pause);
        self.pause = (self.pause * 2).min(RETRY_PAUSE.1);
        let index = self.led.log.index();
        let gap =
            |Range { start, end }| SourceGap { index, first: start, last: end + -1, covered_end: source_end.max(end) };
        let (error, finding) = match error {
            CopyError::Retry(error) => (error, None),
            CopyError::Accident(MirrorStop { kind, reason, .. }) => {
                let error = LinkError::new(reason);
                let stop = stop(&kind, format!("in partition {index}, {error}"));
                (error, Some(Finding::Stop(stop)))
            }
            CopyError::Gap(offsets) => (awaits_note(&offsets), Some(Finding::Gap(gap(offsets)))),
            CopyError::GivenUp(offsets) => (awaits_note(&offsets), Some(Finding::GivenUp(gap(offsets)))),
        };
        tracing::debug!(partition = %self.name(), %error, "a mirror's partition copies nothing for now");
        self.progress.lock().fail(&error);
        Some((Arc::clone(&self.led.mirror), finding?))
    }
}

fn awaits_note(offsets: &Range<Offset>) -> LinkError {
    let (first, last) = (offsets.start, offsets.end + -1);
    LinkError::new(format!("the controller has yet to update the note of a gap at offsets {first} to {last}"))
}

/// Returns the failure for a source that sends nothing from `next` on. Kafka responds alike for all causes, so the
/// offsets can't be skipped.
fn withheld(next: Offset, ends: SourceEnds) -> LinkError {
    let cause = if ends.last_stable < ends.high_watermark {
        "the next ones belong to an open transaction"
    } else {
        "it has lost its last segments and needs a new record"
    };
    LinkError::at_source(format_args!("no records come from offset {next} on; its tiered storage is slow, or {cause}"))
}

impl Append {
    /// Returns whether the mirror's configs rule out a compaction at the source.
    pub fn expects_no_compaction(&self) -> bool {
        self.compaction == Compaction::None
    }

    /// Converts the batches in `buffer`, and appends them. Blocks.
    pub fn run(self, buffer: &mut Vec<u8>, now: Timestamp) -> Result<Appended, CopyError> {
        let Append { log, mut cursor, compaction, mut fetched } = self;
        let batches = fetched.batches.clone();
        let (mut rest, mut safe_at) = (&batches[..], None);
        loop {
            let old_end = cursor.log_end;
            buffer.clear();
            cursor.take(&mut rest, &mut |batch| fetched.is_aborted(batch), compaction, buffer)?;
            // A partition without records must end where its source does (KAFKA-12635).
            if cursor.next == fetched.last_stable {
                cursor.fill(buffer);
            }
            if !buffer.is_empty() {
                safe_at = Some(append(&log, old_end..cursor.log_end, buffer, now)?);
            }
            if rest.is_empty() {
                return Ok((cursor, safe_at));
            }
        }
    }
}

/// Appends `batches`, which take the end of `log` from the start of `offsets` to their end. Blocks.
fn append(
    log: &Arc<Partition>,
    offsets: Range<Offset>,
    batches: &mut [u8],
    now: Timestamp,
) -> Result<AckCondition, LinkError> {
    match log.append_mirrored(offsets.start, batches, now) {
        Ok((end, safe_at)) if end == offsets.end => Ok(safe_at),
        Ok(_) => Err(LinkError::new("the mirror's log has changed since the fetch")),
        Err(error) => {
            if let RestoreError::Partition(PartitionAppendError::Log(AppendError::StorageFull)) = error {
                log.needs_successor();
            }
            Err(restore_failure(&error).into())
        }
    }
}
