//! Decides when the records of a partition are safe, and wakes the requests that wait for that.

use std::task::Context;

use net::wake::Wake;
use record::Offset;

use super::Partition;
use super::ack_point::AckCondition;
use super::errors::PartitionAppendError;
use super::offset_waiters::OffsetWaiterId;

/// The registrations of one request that waits until a partition reaches an [`AckCondition`].
#[derive(Debug, Default)]
pub struct AckWaiter {
    for_flush: Option<OffsetWaiterId>,
    for_high_watermark: Option<OffsetWaiterId>,
}

impl Partition {
    /// Returns `Ok` when the partition has reached `point`, an error when it never will, and `None` while neither is
    /// known.
    pub fn acknowledgement(&self, point: &AckCondition) -> Option<Result<(), PartitionAppendError>> {
        let is_durable = self.reader.durable_end().offset >= point.durable;
        if is_durable && point.committed.is_none() {
            return Some(Ok(()));
        }
        // The high watermark is loaded first: that of a later tenure says nothing about records of this one.
        let high_watermark = self.high_watermark().offset;
        let is_same_tenure = self.has_led_since(point);
        let is_committed = point.committed.is_none_or(|until| is_same_tenure && high_watermark >= until);
        if is_durable && is_committed {
            return Some(Ok(()));
        }
        // Checked after success, so that a retired partition still acknowledges the records that it had made safe.
        let state = self.log.state();
        if state.is_retired() {
            return Some(Err(state.error()));
        }
        if !is_same_tenure || self.may_be_replaced() {
            return Some(Err(PartitionAppendError::NotLeader));
        }
        // A failed sync is final: the kernel may have dropped the pages, and a later sync would not say so.
        let failed = !is_durable && self.flusher.has_failed(point.durable);
        failed.then_some(Err(PartitionAppendError::NotDurable))
    }

    /// Returns whether this node has led the partition without a break since `point` was taken.
    pub fn has_led_since(&self, point: &AckCondition) -> bool {
        self.role.tenure() == point.tenure
    }

    /// Registers the task of `cx`, which is woken when the partition may have reached `point`. The caller must call
    /// [`Partition::acknowledgement`] after this, because the partition may have got there before.
    pub fn wake_at(&self, point: &AckCondition, cx: &Context<'_>) -> AckWaiter {
        // A waiter is woken when the end passes its offset, hence the offset of the last record.
        let last = |end: Offset| Offset(end.0 - 1);
        let lacks_flush = self.reader.durable_end().offset < point.durable;
        let missing = point.committed.filter(|until| self.high_watermark().offset < *until);
        AckWaiter {
            for_flush: lacks_flush.then(|| self.flusher.waiters().register(last(point.durable), Wake::of(cx))),
            for_high_watermark: missing.map(|until| self.fetch_waiters.register(last(until), Wake::of(cx))),
        }
    }

    /// Removes the registrations of a request, so that the partition no longer wakes it.
    pub fn withdraw(&self, waiter: AckWaiter) {
        if let Some(id) = waiter.for_flush {
            self.flusher.waiters().withdraw(id);
        }
        if let Some(id) = waiter.for_high_watermark {
            self.fetch_waiters.withdraw(id);
        }
    }
}
