//! Makes attempts to acquire records from the partitions of a share session, and parks in between.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use metrics::requests::WaitingRequestTimer;
use net::{BlockingWorkFailed, Timer};
use replica_runtime::view::View;
use share::{AcquireLimits, SessionError};
use storage::{BatchListing, ReadError};
use wire::{ApiKey, ErrorCode, KafkaError};

use crate::hosted::{AcquiredRecords, ColdListing, PartitionAttempt, PartitionLimits, PendingAcknowledgements};
use crate::sessions::{SessionPartition, SessionRequest, SessionState};
use crate::table::PartitionId;

/// The time for which a request waits for a share coordinator, even beyond its `MaxWaitMs`. franz-go abandons a fetch
/// five seconds after that.
const TIMEOUT: Duration = Duration::from_secs(4);
/// The time between two attempts of a fetch that polls. Such a fetch takes no calls, because it would keep them from
/// fetches that can use the records.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The limits of a fetch, for all its partitions together.
#[derive(Clone, Copy, Debug)]
pub struct FetchLimits {
    /// The limits on the number of records.
    pub records: AcquireLimits,
    /// The number of available bytes for which the fetch waits.
    pub min_bytes: u32,
    /// The largest number of bytes of records, which only the first batch may exceed.
    pub max_bytes: u32,
}

/// One partition in the response to a fetch.
pub struct FetchedPartition {
    /// The partition.
    pub id: PartitionId,
    /// The records that the member has acquired, if any, or the error of the partition.
    pub result: Result<Option<AcquiredRecords>, KafkaError>,
}

/// The reason why a fetch has no partitions to respond with. It has acquired nothing.
#[derive(Debug, thiserror::Error)]
pub enum ShareFetchError {
    /// The session has closed, or a later request has continued it.
    #[error(transparent)]
    Session(#[from] SessionError),
    /// The client has used up its quota.
    #[error("the client has fetched more than its quota allows")]
    InDebt,
    /// A lookup thread didn't finish its work.
    #[error(transparent)]
    Lookup(#[from] BlockingWorkFailed),
}

/// The deadlines of one request, which count from its arrival.
pub struct RequestTimers {
    /// The timer for the request's `MaxWaitMs`; `None` once that is over.
    for_records: Option<Timer>,
    /// The timer for [`TIMEOUT`]; `None` once that is over.
    for_coordinator: Option<Timer>,
}

/// A listing that a lookup thread has read, with the position of its partition in the session.
type ListingFromDisk = (usize, Result<BatchListing, ReadError>);

enum Attempt {
    Complete(Vec<FetchedPartition>),
    /// The fetch waits for a call or a deadline.
    Parked,
    /// The partitions have fewer bytes than the fetch waits for, or this node doesn't know whether it still leads one.
    Polling,
    /// The next attempt follows once the other tasks of the event loop have run.
    Interrupted,
    /// The partition at this position in the session must be read from the disk.
    NeedsDisk(usize, ColdListing),
}

/// The findings of one attempt in the partitions that it has tried so far.
#[derive(Default)]
struct Findings {
    with_records: Vec<FetchedPartition>,
    has_failure: bool,
    is_loading: bool,
    is_unconfirmed: bool,
    awaits_records: bool,
    awaits_repair: bool,
    is_interrupted: bool,
    cold: Option<(usize, ColdListing)>,
}

impl RequestTimers {
    /// Starts the timers of a request that waits `max_wait` for records. Must be called on an event loop.
    pub fn start(max_wait: Duration) -> RequestTimers {
        let for_records = (!max_wait.is_zero()).then(|| Timer::after(max_wait));
        RequestTimers { for_records, for_coordinator: Some(Timer::after(TIMEOUT)) }
    }

    /// Waits until acknowledgements are stored.
    ///
    /// # Errors
    /// The error for the member: the share partition was fenced, or its coordinator takes too long. The
    /// acknowledgements may be stored all the same.
    pub async fn until_stored(&mut self, pending: PendingAcknowledgements) -> Result<(), KafkaError> {
        poll_fn(|cx| match pending.poll_stored(cx) {
            Poll::Pending => poll_timer(&mut self.for_coordinator, cx).map(|()| {
                let message = "The share coordinator has not stored the acknowledgements in time.";
                Err(KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, message))
            }),
            stored => stored,
        })
        .await
    }

    /// Returns `Ready` when the time for records is over, and from then on when that for the coordinator is.
    fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        poll_timer(if self.for_records.is_some() { &mut self.for_records } else { &mut self.for_coordinator }, cx)
    }
}

fn poll_timer(timer: &mut Option<Timer>, cx: &mut Context<'_>) -> Poll<()> {
    timer.take_if(|timer| Pin::new(timer).poll(cx).is_ready());
    if timer.is_some() { Poll::Pending } else { Poll::Ready(()) }
}

impl SessionRequest {
    /// Looks up the session's partitions in `view` for a fetch. `check_topic` says whether the client may read a topic.
    /// Share partitions begin to load only if the fetch `wants_records`.
    pub fn prepare_fetch(&self, view: &View, wants_records: bool, check_topic: impl Fn(&str) -> Result<(), ErrorCode>) {
        let Some(mut state) = self.current_state() else { return };
        state.fetch_count = state.fetch_count.wrapping_add(1);
        for of_topic in state.partitions.chunk_by_mut(|one, next| one.id.topic == next.id.topic) {
            let topic = view.topic_by_id(of_topic[0].id.topic).ok_or(ErrorCode::UNKNOWN_TOPIC_ID);
            let topic = topic.and_then(|topic| check_topic(&topic.name).map(|()| topic));
            for SessionPartition { id, attachment, error, .. } in of_topic {
                let mut attach = || {
                    let (topic, session) = (topic?, &self.session);
                    let partition = topic.partition(id.index)?;
                    if attachment.is_none() && wants_records {
                        let table = &self.sessions.partitions;
                        *attachment = Some(table.attach(&session.group, &topic.name, partition, &session.signal)?);
                    }
                    Ok::<(), KafkaError>(())
                };
                *error = attach().err();
                attachment.take_if(|_| error.is_some());
            }
        }
    }

    /// Acquires records after [`SessionRequest::prepare_fetch`], and waits for them until `timers` end. Returns the
    /// partitions that the response must list.
    ///
    /// # Errors
    /// See [`ShareFetchError`]. `is_in_debt` is asked before each attempt: other clients may share the quota.
    pub async fn fetch(
        self,
        limits: FetchLimits,
        mut timers: RequestTimers,
        is_in_debt: impl Fn() -> bool,
    ) -> Result<Vec<FetchedPartition>, ShareFetchError> {
        let (mut from_disk, mut parked) = (None, None);
        loop {
            if is_in_debt() {
                return Err(ShareFetchError::InDebt);
            }
            match self.attempt(limits, &timers, from_disk.take())? {
                Attempt::Complete(partitions) => return Ok(partitions),
                Attempt::Parked => {
                    parked.get_or_insert_with(|| WaitingRequestTimer::begin(ApiKey::SHARE_FETCH));
                    let signal = &self.session.signal;
                    poll_fn(
                        |cx| if timers.poll_next(cx).is_ready() { Poll::Ready(()) } else { signal.poll_called(cx) },
                    )
                    .await;
                    continue;
                }
                Attempt::Polling => Timer::after(POLL_INTERVAL).await,
                Attempt::Interrupted => tokio::task::yield_now().await,
                Attempt::NeedsDisk(position, listing) => {
                    let lookups = &self.sessions.partitions.context.disk_lookups;
                    // Boxed, because most fetches never need the disk and should not reserve memory for this future.
                    from_disk = Some((position, Box::pin(lookups.run(|| listing.read())).await?));
                }
            }
            poll_fn(|cx| Poll::Ready(timers.poll_next(cx).is_ready())).await;
        }
    }

    fn attempt(
        &self,
        limits: FetchLimits,
        timers: &RequestTimers,
        from_disk: Option<ListingFromDisk>,
    ) -> Result<Attempt, SessionError> {
        let mut state = self.current_state().ok_or(SessionError::WrongEpoch)?;
        let is_attached = state.partitions.iter().any(|partition| partition.attachment.is_some());
        if !is_attached || limits.records.max_records <= 0 || limits.max_bytes == 0 {
            return Ok(Attempt::Complete(listed_partitions(&mut state, Vec::new())));
        }
        let may_wait = timers.for_records.is_some();
        if may_wait && lacks_bytes(&state, limits.min_bytes) {
            self.session.stop_listening(&state);
            return Ok(Attempt::Polling);
        }
        self.session.signal.listen();
        let found = self.try_partitions(&mut state, limits, from_disk);
        // Even a fetch that doesn't wait for records waits until it is known whether there are any.
        let is_undecided = found.is_loading || found.is_unconfirmed || found.is_interrupted || found.cold.is_some();
        let goes_on = may_wait || (is_undecided && timers.for_coordinator.is_some());
        if !goes_on || found.has_failure || !found.with_records.is_empty() {
            return Ok(Attempt::Complete(listed_partitions(&mut state, found.with_records)));
        }
        Ok(match found.cold {
            Some((position, listing)) => {
                self.session.stop_listening(&state);
                Attempt::NeedsDisk(position, listing)
            }
            None if found.is_interrupted => Attempt::Interrupted,
            None if found.is_unconfirmed || found.awaits_records || found.awaits_repair => {
                self.session.stop_listening(&state);
                Attempt::Polling
            }
            None => Attempt::Parked,
        })
    }

    /// Tries the partitions in turn, until the fetch has all records that it may take.
    fn try_partitions(
        &self,
        state: &mut SessionState,
        limits: FetchLimits,
        from_disk: Option<ListingFromDisk>,
    ) -> Findings {
        let count = state.partitions.len();
        let (first, mut listing) = from_disk
            .map_or((state.fetch_count.wrapping_sub(1) % count, None), |(first, listing)| (first, Some(listing)));
        let mut left = PartitionLimits { records: limits.records, max_bytes: limits.max_bytes, is_first: true };
        let (mut found, clock) = (Findings::default(), &self.sessions.partitions.context.clock);
        for position in (first..count).chain(0..first) {
            let (partition, listing) = (&mut state.partitions[position], listing.take());
            let Some(attachment) = &partition.attachment else { continue };
            if partition.damage.is_some_and(|pause| pause.lasts(clock.monotonic())) {
                found.awaits_repair = true;
                continue;
            }
            match attachment.hosted.acquire(&attachment.fetcher, &self.session.member, left, listing) {
                PartitionAttempt::Acquired(records) => {
                    left.records.max_records -= records.acquired.count;
                    (left.max_bytes, left.is_first) = (left.max_bytes.saturating_sub(records.batches.len), false);
                    found.with_records.push(FetchedPartition { id: partition.id, result: Ok(Some(records)) });
                }
                PartitionAttempt::Nothing => {}
                PartitionAttempt::Loading => found.is_loading = true,
                PartitionAttempt::Unconfirmed => found.is_unconfirmed = true,
                PartitionAttempt::AwaitsRecords => found.awaits_records = true,
                PartitionAttempt::Interrupted => found.is_interrupted = true,
                // Records of later partitions would end the fetch, and a backlog on disk would never get its turn.
                PartitionAttempt::NeedsDisk(cold) if left.is_first => {
                    return Findings { cold: Some((position, cold)), ..found };
                }
                PartitionAttempt::NeedsDisk(_) => {}
                PartitionAttempt::Damaged(error)
                    if partition.damage.get_or_insert_default().begin(clock.monotonic()) =>
                {
                    tracing::warn!(share_partition = %attachment.hosted.key, %error, "a queue waits for a repair");
                    (partition.error, found.has_failure) = (Some(ErrorCode::CORRUPT_MESSAGE.into()), true);
                }
                PartitionAttempt::Damaged(_) => found.awaits_repair = true,
                PartitionAttempt::Failed(error) => {
                    (partition.attachment, partition.error, found.has_failure) = (None, Some(error), true);
                }
            }
            if left.records.max_records <= 0 || left.max_bytes == 0 {
                break;
            }
        }
        found
    }
}

/// Returns whether the partitions of a session have records, but fewer than `min_bytes`.
fn lacks_bytes(state: &SessionState, min_bytes: u32) -> bool {
    let attachments = state.partitions.iter().filter_map(|partition| partition.attachment.as_ref());
    let available = || attachments.map(|one| one.hosted.available_bytes()).fold(0, u64::saturating_add);
    min_bytes > 1 && (1..u64::from(min_bytes)).contains(&available())
}

/// Adds the partitions with errors, and those of which the client must hear, to the ones with records.
fn listed_partitions(state: &mut SessionState, mut listed: Vec<FetchedPartition>) -> Vec<FetchedPartition> {
    let with_records = listed.len();
    for partition in
        state.partitions.iter_mut().filter(|partition| partition.must_be_listed || partition.error.is_some())
    {
        partition.must_be_listed = partition.error.is_some();
        if !listed[..with_records].iter().any(|other| other.id == partition.id) {
            listed.push(FetchedPartition { id: partition.id, result: partition.error.take().map_or(Ok(None), Err) });
        }
    }
    listed
}
