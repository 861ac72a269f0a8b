//! Lets a fetch wait for records, for its deadline, or for the disk.
//!
//! An event loop reads only from the page cache. A read attempt that needs the disk runs on a lookup thread, so that no
//! fetch blocks a loop. After an attempt that doesn't complete the fetch, only a change of its partitions or its
//! deadline leads to another one. Otherwise a fetch could alternate between loop and disk for ever.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use host::SimClock;
use metrics::requests::WaitingRequestTimer;
use net::{BlockingPool, BlockingWorkFailed, DeferredResponse, Outbox, Timer};
use storage::ReadMode;
use wire::ApiKey;

use crate::call::HandlerResult;
use crate::node::Node;

/// The longest time that a follower waits for records once there are new offsets for it, above all a higher high
/// watermark. Under load the next records come sooner, and bring the offsets without a response of their own.
const OFFSETS_MAX_WAIT: Duration = Duration::from_millis(5);

/// A fetch that makes attempts to read its partitions until one completes it.
pub trait ParkableFetch: Send + 'static {
    /// The records or changes that a completed fetch responds with.
    type Data: Send + 'static;
    /// The part of the node that the fetch needs for its response. A fetch that parks gets a clone.
    type Context: Clone + 'static;

    /// Makes one attempt to read the partitions. When `is_expired`, the fetch's deadline has passed, and whatever was
    /// found completes the fetch.
    fn attempt(&self, is_expired: bool, mode: ReadMode) -> FetchAttemptResult<Self::Data>;

    /// Has the task of `cx` woken as soon as a partition of the fetch has changed since the latest attempt, which may
    /// be at once. With `responds_soon`, higher high watermarks wake nobody: the response will have them.
    fn wake_on_change(&self, cx: &Context<'_>, responds_soon: bool);

    /// Writes the response with the content `data` to the outbox.
    fn respond(&self, data: Self::Data, context: &Self::Context, outbox: &mut Outbox);
}

/// The result of one attempt to read the partitions of a fetch.
pub enum FetchAttemptResult<D> {
    /// The fetch is complete, and this is the content of its response.
    Complete(D),
    /// The partitions have fewer bytes than the fetch waits for.
    Incomplete,
    /// The partitions have new offsets for a follower, and no records. An attempt after [`OFFSETS_MAX_WAIT`] completes
    /// the fetch.
    OnlyOffsets,
    /// The only records for the fetch are being downloaded from tiered storage.
    Downloading,
    /// The attempt would have blocked on the disk, which it may not do on an event loop.
    NeedsDisk,
}

/// Reads the partitions of a fetch and responds: at once, or when a later read attempt completes the fetch, after at
/// most `max_wait` and the time that the disk takes.
pub fn serve<F: ParkableFetch>(
    fetch: F,
    max_wait: Duration,
    context: &F::Context,
    node: &Node,
    outbox: &mut Outbox,
) -> HandlerResult {
    let store = &node.partitions.remote_store;
    // A fetch that waits for no new records still waits for those in tiered storage.
    let is_final = max_wait.is_zero() && !store.is_in_use();
    let first = match fetch.attempt(is_final, ReadMode::CachedOnly) {
        FetchAttemptResult::Complete(data) => {
            fetch.respond(data, context, outbox);
            return HandlerResult::Done;
        }
        first => first,
    };
    let is_downloading = matches!(first, FetchAttemptResult::Downloading);
    let max_wait = if is_downloading { max_wait.max(store.settings().fetch_wait) } else { max_wait };
    let deadline = FetchDeadline::after(max_wait, node.clock.simulated());
    let (context, lookups) = (context.clone(), node.pools.disk_lookups.clone());
    HandlerResult::Later(Box::pin(async move {
        match complete(fetch, first, deadline, lookups).await {
            Ok((fetch, data)) => DeferredResponse::write(move |outbox| fetch.respond(data, &context, outbox)),
            Err(unfinished) => unfinished.close(),
        }
    }))
}

/// Makes read attempts until one completes the fetch, which waits in between. `latest` is the result of the attempt
/// before. Returns the fetch itself, too, with the content of its response, because the caller needs it to respond.
async fn complete<F: ParkableFetch>(
    mut fetch: F,
    mut latest: FetchAttemptResult<F::Data>,
    mut deadline: FetchDeadline,
    lookups: BlockingPool,
) -> Result<(F, F::Data), BlockingWorkFailed> {
    let mut parked = None;
    loop {
        let has_offsets = match latest {
            FetchAttemptResult::Complete(data) => return Ok((fetch, data)),
            FetchAttemptResult::NeedsDisk => {
                let is_expired = deadline.is_expired;
                // Boxed, because most parked fetches never need the disk and should not reserve memory for this future.
                let reading = Box::pin(lookups.run(move || {
                    match fetch.attempt(is_expired, ReadMode::MayBlock) {
                        // A filesystem may refuse even this read for now. Another one at once would be no better.
                        FetchAttemptResult::NeedsDisk => (fetch, FetchAttemptResult::Incomplete),
                        attempt => (fetch, attempt),
                    }
                }));
                (fetch, latest) = reading.await?;
                continue;
            }
            FetchAttemptResult::OnlyOffsets => true,
            FetchAttemptResult::Incomplete | FetchAttemptResult::Downloading => false,
        };
        // The metric counts the fetch once, however often it waits.
        parked.get_or_insert_with(|| WaitingRequestTimer::begin(ApiKey::FETCH));
        if has_offsets {
            deadline.bring_forward();
            deadline.is_expired |= !host::Shortcut::OffsetsWait.is_on();
        }
        until_woken(&fetch, &mut deadline).await;
        latest = fetch.attempt(deadline.is_expired, ReadMode::CachedOnly);
    }
}

/// Waits until a partition of the fetch may have changed since its latest attempt, or until its deadline.
async fn until_woken<F: ParkableFetch>(fetch: &F, deadline: &mut FetchDeadline) {
    let mut has_waited = false;
    poll_fn(|cx| {
        // An event of the connection wakes the task, too. That costs an attempt which finds no change.
        if deadline.poll_expired(cx) || std::mem::replace(&mut has_waited, true) {
            return Poll::Ready(());
        }
        fetch.wake_on_change(cx, deadline.is_near);
        Poll::Pending
    })
    .await;
}

/// The end of the time for which a fetch may wait for records.
struct FetchDeadline {
    /// The timer for the time that the client allows.
    longest: Timer,
    /// The timer for [`OFFSETS_MAX_WAIT`], from when the fetch first had new offsets to return.
    for_offsets: Option<Timer>,
    /// `true` if the fetch responds within [`OFFSETS_MAX_WAIT`].
    is_near: bool,
    is_expired: bool,
    simulated: Option<SimClock>,
}

impl FetchDeadline {
    fn after(max_wait: Duration, simulated: Option<&SimClock>) -> FetchDeadline {
        let (is_near, is_expired) = (max_wait <= OFFSETS_MAX_WAIT, max_wait.is_zero());
        let longest = Timer::on(simulated, max_wait);
        FetchDeadline { longest, for_offsets: None, is_near, is_expired, simulated: simulated.cloned() }
    }

    /// Ends the wait after at most [`OFFSETS_MAX_WAIT`] from now. Later calls change nothing.
    fn bring_forward(&mut self) {
        if !std::mem::replace(&mut self.is_near, true) {
            self.for_offsets = Some(Timer::on(self.simulated.as_ref(), OFFSETS_MAX_WAIT));
        }
    }

    /// Returns whether the deadline of the fetch has passed. If not, it wakes the task of `cx` when it does.
    fn poll_expired(&mut self, cx: &mut Context<'_>) -> bool {
        let mut timers = std::iter::once(&mut self.longest).chain(&mut self.for_offsets);
        self.is_expired = self.is_expired || timers.any(|timer| Pin::new(timer).poll(cx).is_ready());
        self.is_expired
    }
}

#[cfg(test)]
mod tests;
