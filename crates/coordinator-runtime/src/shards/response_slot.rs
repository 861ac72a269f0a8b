//! The slot for the response to a group request that has to wait, such as JoinGroup. A later change of the group stores the
//! response there.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use coordinator::Response;
use net::wake::Wake;
use partitions::partition::AckPoint;
use wire::ErrorCode;

/// The records of `__consumer_offsets` that must be committed before a response that depends on them may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommitPoint {
    /// The number of times that the shard had begun to load its log when it appended the records. If it has loaded its log again
    /// since, the records count as lost.
    pub load: u64,
    /// The state that the partition of `__consumer_offsets` must reach: the records are on disk, if topics are flushed, and on all
    /// replicas in sync.
    pub reached_at: AckPoint,
}

/// The response to a waiting group request, with the records that it depends on; `None` when they are committed already. An error
/// if there will be no response.
pub type SlotResult<A = Response> = Result<(A, Option<CommitPoint>), ErrorCode>;

/// The slot that hands the response to one group request over to the connection that waits for it. The change of the group that
/// produces the response fills the slot; the connection may be closed by then.
pub struct ResponseSlot<A = Response>(Mutex<State<A>>);

struct State<A> {
    result: Option<SlotResult<A>>,
    wake: Option<Wake>,
}

impl<A> Default for ResponseSlot<A> {
    fn default() -> ResponseSlot<A> {
        ResponseSlot(Mutex::new(State { result: None, wake: None }))
    }
}

impl<A> ResponseSlot<A> {
    /// Stores the response to the waiting request, or its error, and wakes the connection, which sends it.
    pub fn fill(&self, result: SlotResult<A>) {
        let mut state = self.lock();
        state.result = Some(result);
        let wake = state.wake.take();
        drop(state);
        wake.into_iter().for_each(Wake::wake);
    }

    /// Removes and returns the response to the waiting request, if there is one by now.
    pub fn take(&self) -> Option<SlotResult<A>> {
        self.lock().result.take()
    }

    /// Polls for the response to the waiting request, and has [`ResponseSlot::fill`] wake the task of `cx` if there is none yet.
    pub fn poll(&self, cx: &Context<'_>) -> Poll<SlotResult<A>> {
        let mut state = self.lock();
        match state.result.take() {
            Some(result) => Poll::Ready(result),
            None => {
                state.wake = Some(Wake::of(cx));
                Poll::Pending
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<A>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
