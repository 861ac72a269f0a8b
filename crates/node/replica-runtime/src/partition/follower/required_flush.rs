//! Holds the next fetch of a follower back until its records are on disk, where an acknowledgement guarantees that.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use net::wake::Wake;
use record::Offset;

use crate::partition::{OffsetWaiterId, Partition};

impl Partition {
    /// Returns whether the leader may learn of the end of this log. That is false while an acknowledgement guarantees
    /// that records are on disk and the last ones are not: a fetch would acknowledge them.
    pub fn can_report_log_end(&self) -> bool {
        self.required_flush_end() <= self.reader.durable_end().offset
    }

    /// Requests a flush unless [`Partition::can_report_log_end`], and returns the result of that function.
    pub fn request_required_flush(self: &Arc<Self>) -> bool {
        let can_report = self.can_report_log_end();
        if !can_report {
            self.request_flush();
        }
        can_report
    }

    /// Waits until [`Partition::can_report_log_end`], or until the flush for it has failed.
    pub async fn wait_for_required_flush(&self) {
        RequiredFlush { partition: self, waiter: None }.await;
    }

    fn required_flush_end(&self) -> Offset {
        self.settings.load().log.durable_before_ack(self.reader.end().offset)
    }
}

/// A future that completes when the records of a follower are on disk, or never will be.
struct RequiredFlush<'p> {
    partition: &'p Partition,
    waiter: Option<OffsetWaiterId>,
}

impl Future for RequiredFlush<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.withdraw();
        let partition = self.partition;

        // Registers before it checks, so that no flush is missed. A waiter is woken when the durable end passes its
        // offset.
        let last = Offset(partition.required_flush_end().0 - 1);
        self.waiter = Some(partition.flusher.waiters().register(last, Wake::of(cx)));

        let is_over = partition.can_report_log_end() || partition.dir.failed() || partition.is_retired();
        if is_over { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl RequiredFlush<'_> {
    fn withdraw(&mut self) {
        if let Some(waiter) = self.waiter.take() {
            self.partition.flusher.waiters().withdraw(waiter);
        }
    }
}

impl Drop for RequiredFlush<'_> {
    fn drop(&mut self) {
        self.withdraw();
    }
}
