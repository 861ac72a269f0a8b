//! Delays Produce responses until the records are safe, where an acknowledgement guarantees that: on the disk of this
//! node, or on all replicas in sync. This is the last step of Produce.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use metrics::requests::WaitingRequestTimer;
use net::{CloseReason, DeferredResponse, Outbox, Timer};
use partitions::partition::{AckCondition, AckWaiter};
use smallvec::SmallVec;
use wire::ApiKey;

use super::append::PartitionAppendResult;
use super::requests::{ProduceRequests, check_safety};
use super::required_acks::RequiredAcks;
use crate::node::Node;

/// Responds to `requests` in order, when all appended batches are as safe as their producers want, or have failed.
/// After the longest timeout of the requests, the other batches get REQUEST_TIMED_OUT, although they may become safe
/// later. Closes the connection after the responses if there is a `close_reason`.
pub fn respond_when_safe(
    node: Arc<Node>,
    mut requests: ProduceRequests<'static>,
    appended: SmallVec<[PartitionAppendResult; 1]>,
    close_reason: Option<CloseReason>,
) -> net::PendingResponse {
    let timeout = requests.iter().map(|request| request.timeout).max().unwrap_or_default();
    let mut safe = AcksFuture {
        missing: ack_points(&requests, &appended),
        appended,
        deadline: Timer::after(timeout),
        registration: None,
        _waiting: WaitingRequestTimer::begin(ApiKey::PRODUCE),
    };
    Box::pin(async move {
        let lacks_lease = requests.iter().any(|request| request.required_acks == RequiredAcks::Followers);
        let appended = tokio::select! {
            biased;
            appended = &mut safe => appended,
            () = node.cluster.peers.lease().held(&node.clock), if lacks_lease => {
                // With the lease back, `acks=1` needs no followers any more, if this node still leads.
                for request in requests.iter_mut().filter(|request| request.required_acks == RequiredAcks::Followers) {
                    request.required_acks = RequiredAcks::SameLeader;
                }
                safe.missing = ack_points(&requests, &safe.appended);
                (&mut safe).await
            }
        };
        // The wait may have ended by its timeout or by a change of leader, so each batch is checked again.
        check_safety(&mut requests, &appended, true);
        let write = Box::new(move |outbox: &mut Outbox| {
            requests.iter().for_each(|request| request.respond(&appended, &node, outbox));
        });
        match close_reason {
            Some(reason) => DeferredResponse::WriteAndClose(write, reason),
            None => DeferredResponse::Write(write),
        }
    })
}

/// Returns the states for which the responses have to wait, each with the index of the partition in `appended`.
fn ack_points(requests: &ProduceRequests<'_>, appended: &[PartitionAppendResult]) -> Vec<(usize, AckCondition)> {
    let mut points = Vec::with_capacity(appended.len());
    for request in requests {
        let point = |append: usize| Some((append, appended[append].ack_point(request.required_acks)?));
        points.extend(request.appends().filter_map(point));
    }
    points
}

/// A future that completes when all batches that were appended together are safe or have failed, or at the deadline.
struct AcksFuture {
    /// The results of the appends, one for each partition; empty after completion.
    appended: SmallVec<[PartitionAppendResult; 1]>,
    /// The states that partitions have not reached yet, each with the partition's index in `appended`.
    missing: Vec<(usize, AckCondition)>,
    deadline: Timer,
    /// The registration with the last partition in `missing`, with its index in `appended`. One is enough, because the
    /// responses wait for all partitions, and the one that was appended last is mostly the last to be safe.
    registration: Option<(usize, AckWaiter)>,
    _waiting: WaitingRequestTimer,
}

impl Future for AcksFuture {
    type Output = SmallVec<[PartitionAppendResult; 1]>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if self.poll_decided(cx).is_pending() {
            ready!(Pin::new(&mut self.deadline).poll(cx));
        }
        self.withdraw();
        Poll::Ready(std::mem::take(&mut self.appended))
    }
}

impl AcksFuture {
    /// Waits until each partition has reached its state in `missing`, or never will.
    fn poll_decided(&mut self, cx: &Context<'_>) -> Poll<()> {
        while let Some(&(append, point)) = self.missing.last() {
            self.withdraw();
            let partition = &self.appended[append].partition;
            if partition.acknowledgement(&point).is_none() {
                self.registration = Some((append, partition.wake_at(&point, cx)));
                // Checked again after the registration, so that no change is missed.
                if partition.acknowledgement(&point).is_none() {
                    return Poll::Pending;
                }
            }
            self.missing.pop();
        }
        Poll::Ready(())
    }

    fn withdraw(&mut self) {
        if let Some((append, waiter)) = self.registration.take() {
            self.appended[append].partition.withdraw(waiter);
        }
    }
}

impl Drop for AcksFuture {
    fn drop(&mut self) {
        self.withdraw();
    }
}
