//! Reads a partition in both tiers. The local log is asked first, so a read that it serves costs nothing more.
//!
//! No read waits for the store. It fails with [`ReadError::Downloading`] instead, and the end of the download wakes the
//! fetches of the partition. Other callers repeat it with [`until_downloaded`].

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use host::FileSlice;
use record::{Offset, Timestamp};
use storage::{AbortedTransaction, BatchListing, LogReader, ReadError, ReadOptions};
use tier::{Manifest, Part, RemoteBatches, RemoteReader, TierError};
use tokio::time::{Instant, sleep};

use super::Partition;
use super::tiered_replica::TieredReplica;
use crate::remote_store::Demand;

/// The number of chunks that are downloaded before a sequential reader needs them.
const CHUNKS_AHEAD: usize = 20;
/// The number of chunks that are downloaded for a reader that has finished only one, and may want no more.
const FIRST_CHUNKS_AHEAD: usize = 4;
/// The time between two attempts of a lookup that waits for a download.
pub const DOWNLOAD_POLL: Duration = Duration::from_millis(10);

type FoundRecord = Result<Option<(Offset, Timestamp)>, ReadError>;
/// Batches, and the aborted transactions among them.
type Records = Option<(FileSlice, Vec<AbortedTransaction>)>;

/// The offsets whose records only the store has, at one moment.
struct RemotePart<'p> {
    partition: &'p Partition,
    tiered: Arc<TieredReplica>,
    manifest: Arc<Manifest>,
    offsets: Range<Offset>,
}

impl Partition {
    /// Reads like [`LogReader::read`], or with `finds_aborted` like [`LogReader::read_committed`].
    pub fn read(&self, from: Offset, options: ReadOptions, finds_aborted: bool) -> Result<Records, ReadError> {
        self.read_on(Demand::Now, from, options, finds_aborted)
    }

    /// Reads like [`Partition::read`], and asks for records in tiered storage with `demand`.
    #[inline]
    pub(crate) fn read_on(
        &self,
        demand: Demand,
        from: Offset,
        options: ReadOptions,
        finds_aborted: bool,
    ) -> Result<Records, ReadError> {
        let local = |from| match finds_aborted {
            true => self.reader.read_committed(from, options),
            false => Ok(self.reader.read(from, options)?.map(|records| (records, Vec::new()))),
        };
        local(from).or_else(|refusal| {
            let remote = self.remote_part_with(from, refusal)?;
            let Some(batches) = remote.read(demand, from, options.max_bytes)? else { return local(remote.offsets.end) };
            let records = batches.slice();
            if records.len > options.max_bytes && !options.at_least_one_batch {
                return Ok(None);
            }
            remote.note_read(&batches);
            Ok(Some((records, if finds_aborted { batches.aborted() } else { Vec::new() })))
        })
    }

    /// Returns whether a read has failed with `error` at damage that the scrubber is about to repair. The client then
    /// only waits, and the end of the attempt wakes the fetches of the partition.
    pub fn awaits_repair(&self, error: &ReadError) -> bool {
        let has_copy = || {
            let is_following = self.replication.get().is_some() && !self.is_led_here();
            is_following || self.followers().iter().any(|follower| follower.is_in_sync) || self.tiered().is_some()
        };
        matches!(error, ReadError::Corrupt { segment, .. } if !self.reader.is_unrepaired(*segment) && has_copy())
    }

    /// Lists batches like [`LogReader::list_batches`].
    pub fn list_batches(
        &self,
        offsets: Range<Offset>,
        options: ReadOptions,
        finds_aborted: bool,
    ) -> Result<BatchListing, ReadError> {
        let Range { start: from, end } = offsets;
        self.reader.list_batches(offsets, options, finds_aborted).or_else(|refusal| {
            let remote = self.remote_part_with(from, refusal)?;
            let Some(mut batches) = remote.read(Demand::Now, from, options.max_bytes)? else {
                let mut listing = self.reader.list_batches(remote.offsets.end..end, options, finds_aborted)?;
                listing.offsets.start = from;
                return Ok(listing);
            };
            batches.truncate(end);
            remote.note_read(&batches);
            Ok(batches.listing(from, finds_aborted))
        })
    }

    /// Finds a record like [`LogReader::offset_for_timestamp`].
    pub fn offset_for_timestamp(&self, timestamp: Timestamp, upper: Offset) -> FoundRecord {
        self.look_up(
            |log| log.offset_for_timestamp(timestamp, upper),
            |remote, offsets, _| remote.offset_for_timestamp(offsets, timestamp),
        )
    }

    /// Finds a record like [`LogReader::max_timestamp`].
    pub fn max_timestamp(&self, upper: Offset) -> FoundRecord {
        self.look_up(
            |log| log.max_timestamp(upper),
            |remote, offsets, of_local| match remote.max_timestamp(offsets.clone())? {
                largest if largest > Timestamp::NONE && largest >= of_local => {
                    remote.offset_for_timestamp(offsets, largest)
                }
                _ => Ok(None),
            },
        )
    }

    /// Searches the local log with `local`, then the remote log with `remote`, and prefers the remote match.
    /// Passes the timestamp of the local match to `remote`, or `Timestamp::NONE` if there is no local match.
    fn look_up(
        &self,
        local: impl FnOnce(&LogReader) -> FoundRecord,
        remote: impl FnOnce(&RemoteReader<'_>, Range<Offset>, Timestamp) -> Result<Option<(Offset, Timestamp)>, TierError>,
    ) -> FoundRecord {
        // The local start may move either way meanwhile, and no record may fall between the two searches.
        let (local_start, found) = (self.local_start(), local(&self.reader)?);
        let Some(part) = self.remote_part(local_start.max(self.local_start()))? else { return Ok(found) };
        let of_local = found.map_or(Timestamp::NONE, |(_, timestamp)| timestamp);
        Ok(remote(&part.reader(Demand::Now), part.offsets.clone(), of_local)?.or(found))
    }

    /// Returns the first offset from `from` on that may have a record which only the store has, with an estimate of its
    /// timestamp. Downloads nothing.
    pub fn estimate_remote(&self, from: Offset) -> Result<Option<(Offset, Timestamp)>, ReadError> {
        let local_start = self.local_start();
        let part = if from < local_start { self.remote_part(local_start)? } else { None };
        Ok(part.and_then(|part| part.manifest.estimate(from)).filter(|(offset, _)| *offset < local_start))
    }

    /// Returns the remote part if it has the offset `from`, and otherwise the `refusal` of the local log.
    #[cold]
    fn remote_part_with(&self, from: Offset, refusal: ReadError) -> Result<RemotePart<'_>, ReadError> {
        let ReadError::OffsetOutOfRange { log_start_offset: local_start, .. } = refusal else { return Err(refusal) };
        if let Some(tiered) = self.tiered().filter(|tiered| tiered.work().is_deferred) {
            return Err(awaiting_manifest(&tiered));
        }
        let is_remote = (self.log_start_offset()..local_start).contains(&from);
        let part = if is_remote { self.remote_part(local_start)? } else { None };
        part.ok_or(refusal)
    }

    fn remote_part(&self, local_start: Offset) -> Result<Option<RemotePart<'_>>, ReadError> {
        let offsets = self.log_start_offset()..local_start;
        let Some(tiered) = self.tiered().filter(|_| !offsets.is_empty()) else { return Ok(None) };
        let manifest = tiered.records().manifest;
        if manifest.end < local_start {
            return Err(awaiting_manifest(&tiered));
        }
        Ok(Some(RemotePart { partition: self, tiered, manifest, offsets }))
    }
}

fn awaiting_manifest(tiered: &TieredReplica) -> ReadError {
    let of_replica = || tiered.work().problem.as_ref().map(TierError::to_string);
    tiered.store.problem().or_else(of_replica).map_or(ReadError::Downloading, ReadError::StoreUnavailable)
}

impl RemotePart<'_> {
    fn reader(&self, demand: Demand) -> RemoteReader<'_> {
        let TieredReplica { store, waker, place, .. } = &*self.tiered;
        let load = Box::new(move |part| {
            let loaded = store.load(part, demand, &self.partition.dir, waker);
            if demand == Demand::Ahead { loaded } else { loaded.map_err(|error| self.for_client(part, error)) }
        });
        RemoteReader { place: *place, manifest: &self.manifest, load }
    }

    fn read(&self, demand: Demand, from: Offset, max_bytes: u32) -> Result<Option<RemoteBatches>, ReadError> {
        Ok(self.reader(demand).read(from..self.offsets.end, max_bytes)?)
    }

    /// Returns the error for a client that has not got `part`, and has a round look into a failure.
    fn for_client(&self, part: Part, error: TierError) -> TierError {
        if error == TierError::Pending {
            return self.tiered.store.problem().map_or(error, TierError::Local);
        }
        let is_first = self.tiered.work().unreadable.replace(part).is_none();
        if is_first {
            self.tiered.hurry();
        }
        // Clients give up on a lost object. So a round must first confirm the loss with the newest manifest.
        let is_confirmed = self.tiered.work().problem.as_ref().is_some_and(TierError::is_loss);
        if is_confirmed { error } else { TierError::local(error) }
    }

    /// Notes that a client gets `batches`, and downloads the next chunks if it reads one after the other.
    fn note_read(&self, batches: &RemoteBatches) {
        let (store, is_consumed) =
            (&self.tiered.store, batches.offsets().end >= batches.chunk_end.min(self.offsets.end));
        if is_consumed {
            store.note_consumed(batches.part);
        }
        let count = match store.was_read_ahead(batches.part) {
            true => CHUNKS_AHEAD,
            false if is_consumed => FIRST_CHUNKS_AHEAD,
            false => return,
        };
        self.reader(Demand::Ahead).read_ahead(batches.chunk_end..self.offsets.end, count);
    }
}

/// Repeats `attempt` while it waits for a download, for at most 30 s. The outer error is that of its thread pool.
pub async fn until_downloaded<T, E, F: Future<Output = Result<Result<T, ReadError>, E>>>(
    mut attempt: impl FnMut() -> F,
) -> Result<Result<T, ReadError>, E> {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        match attempt().await {
            Ok(Err(ReadError::Downloading)) if Instant::now() < deadline => {}
            result => return result,
        }
        sleep(DOWNLOAD_POLL).await;
    }
}
