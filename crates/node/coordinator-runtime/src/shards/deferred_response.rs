//! The slot for the response to a request that waits for a later step, such as JoinGroup.

use std::task::{Context, Poll};

use coordinator::Response;
use net::wake::Wake;
use parking_lot::Mutex;
use replica_runtime::partition::AckCondition;
use wire::ErrorCode;

/// The records of a shard that must be committed before a response that depends on them may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardCommitPoint {
    /// The number of times that the shard had begun to load its log when it appended the records. If it has loaded its
    /// log again since, the records count as lost.
    pub load: u64,
    /// The state that the shard's partition must reach.
    pub reached_at: AckCondition,
}

/// The response to a waiting request, with the records that it depends on; `None` when they are committed already. An
/// error if there will be no response.
pub type SlotResult<A = Response> = Result<(A, Option<ShardCommitPoint>), ErrorCode>;

/// The slot that hands a response from the step that produces it to the connection that waits for it. The connection
/// may be closed by then.
pub struct ResponseSlot<A = Response>(Mutex<ResponseSlotState<A>>);

struct ResponseSlotState<A> {
    result: Option<SlotResult<A>>,
    wake: Option<Wake>,
}

impl<A> Default for ResponseSlot<A> {
    fn default() -> ResponseSlot<A> {
        ResponseSlot(Mutex::new(ResponseSlotState { result: None, wake: None }))
    }
}

impl<A> ResponseSlot<A> {
    /// Stores the response to the waiting request, or its error, and wakes the connection, which sends it.
    pub fn fill(&self, result: SlotResult<A>) {
        let mut state = self.0.lock();
        state.result = Some(result);
        let wake = state.wake.take();
        // The woken task locks the slot first.
        drop(state);
        wake.into_iter().for_each(Wake::wake);
    }

    /// Removes and returns the response to the waiting request, if there is one by now.
    pub fn take(&self) -> Option<SlotResult<A>> {
        self.0.lock().result.take()
    }

    /// Polls for the response to the waiting request, and has [`ResponseSlot::fill`] wake the task of `cx` if there is
    /// none yet.
    pub fn poll(&self, cx: &Context<'_>) -> Poll<SlotResult<A>> {
        let mut state = self.0.lock();
        match state.result.take() {
            Some(result) => Poll::Ready(result),
            None => {
                // Under the same lock as the check, so that `fill` can't come in between.
                state.wake = Some(Wake::of(cx));
                Poll::Pending
            }
        }
    }
}
