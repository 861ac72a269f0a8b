//! Lets a fetch wait for records, for its deadline, or for the disk.
//!
//! An event loop reads only from the page cache. A read attempt that needs the disk runs on a lookup thread, so that no
//! fetch blocks a loop. A fetch whose first attempt on the loop doesn't complete it goes through these states
//! ([`FetchWaitCondition`]):
//!
//! | state | the fetch waits for | next state |
//! |---|---|---|
//! | `Parked` | a change of its partitions, or its deadline; both lead to an attempt | `NeedsDisk`, if it needs the disk |
//! | `NeedsDisk` | an attempt on a lookup thread | `ReadFromDisk`, if there are too few records |
//! | `ReadFromDisk` | a change since the beginning of that attempt, or its deadline | `Parked` |

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use metrics::requests::WaitingRequest;
use net::{BlockingPool, BlockingWorkFailed, LateResponse, Outbox};
use storage::ReadMode;
use tokio::time::{Instant, Sleep};
use wire::ApiKey;

use crate::call::HandlerResult;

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

    /// Registers the task of `cx`, which the next change of any partition of the fetch wakes. The caller must make
    /// another attempt afterwards, because a partition may have changed before.
    fn register(&mut self, cx: &Context<'_>);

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
    /// The attempt would have blocked on the disk, which it may not do on an event loop.
    NeedsDisk,
}

/// The event that an incomplete fetch waits for, such as a change of its partitions. The module's documentation lists
/// the transitions.
enum FetchWaitCondition {
    Parked,
    NeedsDisk,
    ReadFromDisk(Arc<FetchWakeFlag>),
}

/// Reads the partitions of a fetch and responds: at once, or when a later read attempt completes the fetch, after at
/// most `max_wait` and the time that the disk takes.
pub fn serve<F: ParkableFetch>(
    fetch: F,
    max_wait: Duration,
    context: &F::Context,
    lookups: &BlockingPool,
    outbox: &mut Outbox,
) -> HandlerResult {
    let mut longest = max_wait;
    let state = match fetch.attempt(max_wait.is_zero(), ReadMode::CachedOnly) {
        FetchAttemptResult::Complete(data) => {
            fetch.respond(data, context, outbox);
            return HandlerResult::Done;
        }
        FetchAttemptResult::Incomplete => FetchWaitCondition::Parked,
        FetchAttemptResult::OnlyOffsets => {
            longest = max_wait.min(OFFSETS_MAX_WAIT);
            FetchWaitCondition::Parked
        }
        FetchAttemptResult::NeedsDisk => FetchWaitCondition::NeedsDisk,
    };
    let (deadline, context, lookups) = (FetchDeadline::after(longest), context.clone(), lookups.clone());
    HandlerResult::Later(Box::pin(async move {
        match complete(fetch, state, deadline, lookups).await {
            Ok((fetch, data)) => LateResponse::write(move |outbox| fetch.respond(data, &context, outbox)),
            Err(unfinished) => unfinished.close(),
        }
    }))
}

/// Makes read attempts until one completes the fetch, which waits in between. Returns the fetch itself, too, with the
/// content of its response, because the caller needs it to respond.
async fn complete<F: ParkableFetch>(
    mut fetch: F,
    mut state: FetchWaitCondition,
    mut deadline: FetchDeadline,
    lookups: BlockingPool,
) -> Result<(F, F::Data), BlockingWorkFailed> {
    let mut parked = None;
    loop {
        state = match state {
            FetchWaitCondition::Parked => {
                // The metric counts the fetch once, however often it returns to this state.
                parked.get_or_insert_with(|| WaitingRequest::begin(ApiKey::FETCH));
                match poll_fn(|cx| poll_cached(&mut fetch, &mut deadline, cx)).await {
                    Some(data) => return Ok((fetch, data)),
                    None => FetchWaitCondition::NeedsDisk,
                }
            }
            FetchWaitCondition::NeedsDisk => {
                let (changed, is_expired) =
                    poll_fn(|cx| Poll::Ready((FetchWakeFlag::new(cx), deadline.is_expired(cx)))).await;
                // Registers before it reads, so that no change is missed.
                fetch.register(&Context::from_waker(&Waker::from(Arc::clone(&changed))));
                // Boxed, because most parked fetches never need the disk and should not reserve memory for this future.
                let reading = Box::pin(lookups.run(move || {
                    let attempt = fetch.attempt(is_expired, ReadMode::MayBlock);
                    (fetch, attempt)
                }));
                let (returned, attempt) = reading.await?;
                match attempt {
                    FetchAttemptResult::Complete(data) => return Ok((returned, data)),
                    FetchAttemptResult::OnlyOffsets => deadline.bring_forward(),
                    FetchAttemptResult::Incomplete | FetchAttemptResult::NeedsDisk => {}
                }
                fetch = returned;
                FetchWaitCondition::ReadFromDisk(changed)
            }
            FetchWaitCondition::ReadFromDisk(changed) => {
                // What the attempt read may have left the page cache again. Without this wait, a fetch could alternate
                // between loop and disk for ever.
                poll_fn(|cx| match deadline.is_expired(cx) || changed.is_woken() {
                    true => Poll::Ready(()),
                    false => Poll::Pending,
                })
                .await;
                FetchWaitCondition::Parked
            }
        }
    }
}

/// Makes one attempt to read the fetch's partitions from the page cache. Returns the content of the response when the
/// attempt completes the fetch, or `None` when the attempt needs the disk.
fn poll_cached<F: ParkableFetch>(
    fetch: &mut F,
    deadline: &mut FetchDeadline,
    cx: &mut Context<'_>,
) -> Poll<Option<F::Data>> {
    // Before the attempt, so that an expired fetch completes with whatever it finds.
    let is_expired = deadline.is_expired(cx);
    if !is_expired {
        // Registers before it reads, so that no change is missed.
        fetch.register(cx);
    }
    match fetch.attempt(is_expired, ReadMode::CachedOnly) {
        FetchAttemptResult::Complete(data) => Poll::Ready(Some(data)),
        FetchAttemptResult::NeedsDisk => Poll::Ready(None),
        FetchAttemptResult::OnlyOffsets => {
            deadline.bring_forward();
            // Has the deadline wake the task at its new time.
            if deadline.is_expired(cx) {
                cx.waker().wake_by_ref();
            }
            Poll::Pending
        }
        FetchAttemptResult::Incomplete => Poll::Pending,
    }
}

/// The end of the time for which a fetch may wait for records.
struct FetchDeadline {
    sleep: Pin<Box<Sleep>>,
    is_expired: bool,
    /// `true` once the fetch has new offsets to return, for which it waits no longer than [`OFFSETS_MAX_WAIT`].
    is_near: bool,
}

impl FetchDeadline {
    fn after(max_wait: Duration) -> FetchDeadline {
        FetchDeadline {
            sleep: Box::pin(tokio::time::sleep(max_wait)),
            is_expired: max_wait.is_zero(),
            is_near: max_wait <= OFFSETS_MAX_WAIT,
        }
    }

    /// Ends the wait after at most [`OFFSETS_MAX_WAIT`] from now. Later calls change nothing.
    fn bring_forward(&mut self) {
        if !std::mem::replace(&mut self.is_near, true) {
            let near = Instant::now() + OFFSETS_MAX_WAIT;
            let deadline = self.sleep.deadline().min(near);
            self.sleep.as_mut().reset(deadline);
        }
    }

    /// Returns whether the deadline of the fetch has passed. If not, it wakes the task of `cx` when it does.
    fn is_expired(&mut self, cx: &mut Context<'_>) -> bool {
        self.is_expired = self.is_expired || self.sleep.as_mut().poll(cx).is_ready();
        self.is_expired
    }
}

/// A flag that is set when a partition of a fetch changes, which also wakes the task of the fetch. The task checks the
/// flag, because something else may have woken it.
struct FetchWakeFlag {
    is_woken: AtomicBool,
    waker: Waker,
}

impl FetchWakeFlag {
    fn new(cx: &Context<'_>) -> Arc<FetchWakeFlag> {
        Arc::new(FetchWakeFlag { is_woken: AtomicBool::new(false), waker: cx.waker().clone() })
    }

    fn is_woken(&self) -> bool {
        self.is_woken.load(Ordering::Acquire)
    }
}

impl Wake for FetchWakeFlag {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.waker.wake_by_ref();
    }
}

#[cfg(test)]
mod tests;
