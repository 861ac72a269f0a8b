//! Acquires the records of one share partition for a fetch.
//!
//! The batch headers are read under the lock of the share partition, from the page cache only. So fetches on several
//! event loops never read the same batches in vain. What needs the disk is read by a lookup thread without the lock
//! (ADR 7), and the state machine then takes whatever is still available in it.

use std::ops::Range;
use std::sync::Arc;

use host::FileSlice;
use record::Offset;
use replica_runtime::error_codes::read_failure;
use replica_runtime::partition::Partition;
use share::{AcquireLimits, Acquired, LogBatch, LogExcerpt, Now, SharePartition};
use storage::{BatchListing, ReadError, ReadMode, ReadOptions, Verification};
use wire::{ErrorCode, KafkaError};

use super::HostedSharePartition;
use super::deliveries::Deliveries;
use super::state::HostedState;
use crate::waiting::Fetcher;

/// The number of listings without a record for the group after which a fetch lets its event loop do other work.
const LISTINGS_MAX: u32 = 4;
/// The number of offsets that a listing covers at least, after one that had no record for the group.
const SKIPPED_AT_ONCE: i64 = 4096;

/// The limits that a fetch has left when it comes to one of its partitions.
#[derive(Clone, Copy)]
pub struct PartitionLimits {
    pub records: AcquireLimits,
    pub max_bytes: u32,
    /// `true` if the response has no records yet, so that its first batch may exceed `max_bytes` (KIP-74).
    pub is_first: bool,
}

/// The records of one partition in the response to a fetch.
pub struct AcquiredRecords {
    /// The whole batches that have the acquired records. They may have others too, which clients skip.
    pub batches: FileSlice,
    /// The offsets that the member holds now.
    pub acquired: Acquired,
}

/// The result of one attempt to acquire records of a share partition.
pub enum PartitionAttempt {
    Acquired(AcquiredRecords),
    /// There are no records for the fetch. The share partition calls it when there are.
    Nothing,
    /// The stored state is being read. The share partition calls the fetch afterwards.
    Loading,
    /// Another node may have taken over, and finished the records. Nobody calls the fetch when that is ruled out.
    Unconfirmed,
    /// The records must come from tiered storage or from a repair. Nobody calls the fetch when they are there.
    AwaitsRecords,
    /// The attempt has passed many offsets without records, and the next one continues.
    Interrupted,
    NeedsDisk(ColdListing),
    /// The next records are damaged, and no repair is near. Nobody calls the fetch after one.
    Damaged(ReadError),
    Failed(KafkaError),
}

/// A listing of batches that has to wait for the disk.
pub struct ColdListing {
    partition: Arc<Partition>,
    offsets: Range<Offset>,
    options: ReadOptions,
    finds_aborted: bool,
    /// `true` if the checksums must be right. Records must not use up their deliveries on damage that can be repaired.
    verifies: bool,
}

impl ColdListing {
    /// Lists the batches. Blocks.
    pub fn read(self) -> Result<BatchListing, ReadError> {
        let options = ReadOptions { mode: ReadMode::MayBlock, ..self.options };
        let mut listing = self.partition.list_batches(self.offsets, options, self.finds_aborted)?;
        if self.verifies || !listing.is_regular() {
            listing.verify().inspect_err(|_| self.partition.reader().suspect(listing.offsets.start))?;
        }
        Ok(listing)
    }
}

impl HostedSharePartition {
    /// Tries to acquire records for `member`, whose session is `fetcher`. `from_disk` is the result of the
    /// [`ColdListing`] that the attempt before has returned.
    pub fn acquire(
        self: &Arc<Self>,
        fetcher: &Arc<Fetcher>,
        member: &Arc<str>,
        limits: PartitionLimits,
        from_disk: Option<Result<BatchListing, ReadError>>,
    ) -> PartitionAttempt {
        self.update(|state| {
            fetcher.take_call();
            let attempt = match (&state.closed, &mut state.records) {
                (Some(error), _) => return PartitionAttempt::Failed(error.clone()),
                _ if self.partition.may_be_replaced() => {
                    PartitionAttempt::Failed(ErrorCode::NOT_LEADER_OR_FOLLOWER.into())
                }
                _ if !self.still_leads() => PartitionAttempt::Unconfirmed,
                (None, Some(records)) if fetcher.is_admitted() => {
                    self.acquire_from(records, &mut state.deliveries, member, limits, from_disk)
                }
                (None, _) => PartitionAttempt::Loading,
            };
            if fetcher.is_admitted() && matches!(attempt, PartitionAttempt::Nothing | PartitionAttempt::Loading) {
                self.waiting.add(fetcher);
            }
            self.call_fetcher(state);
            attempt
        })
    }

    /// Returns the bytes that count towards the `min_bytes` of a fetch: those from the next record to the end for the
    /// group. Returns `u64::MAX` if a fetch has no reason to wait for more.
    pub fn available_bytes(self: &Arc<Self>) -> u64 {
        self.update(|state: &mut HostedState| {
            let Some(records) = &state.records else { return if state.closed.is_some() { u64::MAX } else { 0 } };
            let end = self.read_end(records);
            let Some(next) = records.next_offset().filter(|next| *next < end.offset) else { return 0 };
            match self.partition.reader().position_of(next, ReadMode::CachedOnly) {
                Ok(from) if from.segment == end.segment => end.position.saturating_sub(from.position).into(),
                _ => u64::MAX,
            }
        })
    }

    /// Returns whether no other node can have served the group, as it may after a pause of this one.
    fn still_leads(&self) -> bool {
        let clock = &self.context.clock;
        self.context.lease.is_held(clock) || self.partition.is_confirmed_leader(clock.monotonic())
    }

    fn acquire_from(
        &self,
        records: &mut SharePartition,
        deliveries: &mut Deliveries,
        member: &Arc<str>,
        limits: PartitionLimits,
        mut from_disk: Option<Result<BatchListing, ReadError>>,
    ) -> PartitionAttempt {
        let (partition, now, finds_aborted) = (&self.partition, self.context.now(), records.settings().reads_committed);
        records.pass_time(now.monotonic);
        for round in 0..LISTINGS_MAX {
            records.follow_log_start(self.partition.log_start_offset());
            let upper = self.read_end(records);
            let wanted = records.wanted(limits.records.max_records).filter(|wanted| wanted.start < upper.offset);
            let Some(mut offsets) = wanted else { return PartitionAttempt::Nothing };
            if round > 0 {
                offsets.end = offsets.end.max(offsets.start + SKIPPED_AT_ONCE);
            }
            // A hint far before the offset would be slower than the index.
            let hint = deliveries.last_sent.filter(|(_, end)| offsets.start <= *end).map(|(position, _)| position);
            let (max_bytes, mode, verification) = (limits.max_bytes, ReadMode::CachedOnly, Verification::Untrusted);
            let options = ReadOptions { max_bytes, hint, mode, verification, ..ReadOptions::up_to(upper) };
            let verifies = records.keeps_failing_in(&offsets) || deliveries.is_suspect(&offsets);
            let listed = from_disk.take().unwrap_or_else(|| match verifies {
                true => Err(ReadError::NotCached),
                // Offsets that a listing lacks are archived, so a damaged header must not pass for a compacted batch.
                false => partition
                    .list_batches(offsets.clone(), options, finds_aborted)
                    .and_then(|listing| Some(listing).filter(BatchListing::is_regular).ok_or(ReadError::NotCached)),
            });
            let listing = match listed {
                Ok(listing) if listing.bytes() > max_bytes && !limits.is_first => return PartitionAttempt::Nothing,
                Ok(listing) => listing,
                Err(ReadError::NotCached) => {
                    return PartitionAttempt::NeedsDisk(ColdListing {
                        partition: Arc::clone(partition),
                        offsets,
                        options,
                        finds_aborted,
                        verifies,
                    });
                }
                Err(ReadError::Downloading | ReadError::StoreUnavailable(_)) => return PartitionAttempt::AwaitsRecords,
                // Retention has just passed the offset.
                Err(ReadError::OffsetOutOfRange { .. }) => continue,
                Err(error) if partition.awaits_repair(&error) => return PartitionAttempt::AwaitsRecords,
                Err(error @ ReadError::Corrupt { .. }) => return PartitionAttempt::Damaged(error),
                Err(error) => {
                    tracing::warn!(share_partition = %self.key, %error, "the records of a share group cannot be read");
                    return PartitionAttempt::Failed(read_failure(&error).into());
                }
            };
            let acquired = acquire_listed(records, &listing, member, limits.records, upper.offset, now);
            if let Some(batches) = listing.slice(acquired.batches.clone()) {
                let last = acquired.batches.end - 1;
                let sent = listing.batches[acquired.batches.start].offsets.start..listing.batches[last].offsets.end;
                deliveries.add(member, sent, &batches, listing.is_verified);
                deliveries.last_sent =
                    listing.position(last).map(|position| (position, listing.batches[last].offsets.end));
                self.partition.traffic().consumed(batches.len.into());
                return PartitionAttempt::Acquired(AcquiredRecords { batches, acquired });
            }
        }
        PartitionAttempt::Interrupted
    }
}

fn acquire_listed(
    records: &mut SharePartition,
    listing: &BatchListing,
    member: &Arc<str>,
    limits: AcquireLimits,
    read_end: Offset,
    now: Now,
) -> Acquired {
    let batches = listing.batches.iter().map(|batch| LogBatch {
        offsets: batch.offsets.clone(),
        max_timestamp: batch.header.max_timestamp,
        is_void: batch.is_aborted || batch.header.record_count == 0,
    });
    records.acquire(member, limits, LogExcerpt { offsets: listing.offsets.clone(), batches, read_end }, now)
}
