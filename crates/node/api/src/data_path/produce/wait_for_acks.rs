//! Delays Produce responses until the records are safe, where an acknowledgement guarantees that: on the disk of this
//! node, or on all replicas in sync. This is the last step of Produce.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use metrics::requests::WaitingRequestTimer;
use net::{CloseReason, DeferredResponse, Outbox, PendingResponse, Timer};
use record::planted::{self, Bug};
use replica_runtime::partition::{AckCondition, AckWaiter, Partition};
use smallvec::SmallVec;
use wire::ApiKey;

use super::append::PartitionAppendResult;
use super::requests::{ProduceCall, ProduceRequests};
use super::required_acks::RequiredAcks;
use crate::node::Node;

/// Responds to `requests` in order, to each as soon as its batches are as safe as its producer wants, or have failed.
/// After the timeout of a request, its other batches get REQUEST_TIMED_OUT, although they may become safe later. Closes
/// the connection after the last response if there is a `close_reason`.
pub fn respond_when_safe(
    node: Arc<Node>,
    requests: ProduceRequests<'static>,
    appended: SmallVec<PartitionAppendResult, 1>,
    close_reason: Option<CloseReason>,
) -> PendingResponse {
    let timeout = requests.first().map_or(Duration::ZERO, |first| first.timeout);
    let waiting = WaitingRequests {
        requests: requests.into_vec().into(),
        appended: Rc::new(appended),
        close_reason,
        began: node.clock.monotonic(),
        deadline: (timeout, Timer::on(node.clock.simulated(), timeout)),
        node,
        _counted: WaitingRequestTimer::begin(ApiKey::PRODUCE),
    };
    waiting.next_responses()
}

/// The requests of a turn whose batches are appended, and that have no response yet.
struct WaitingRequests {
    node: Arc<Node>,
    requests: VecDeque<ProduceCall<'static>>,
    /// The results of the appends, one for each partition.
    appended: Rc<SmallVec<PartitionAppendResult, 1>>,
    close_reason: Option<CloseReason>,
    /// The time of the appends on the monotonic clock. All timeouts count from there.
    began: Duration,
    /// A timeout with the timer for its end. The requests of a producer usually have the same one.
    deadline: (Duration, Timer),
    _counted: WaitingRequestTimer,
}

impl WaitingRequests {
    /// Returns the response to the first request, together with those behind it that are ready by then.
    fn next_responses(mut self) -> PendingResponse {
        Box::pin(async move {
            self.decide_first().await;
            let (ready, appended, node) = (self.take_decided(), Rc::clone(&self.appended), Arc::clone(&self.node));
            let write = Box::new(move |outbox: &mut Outbox| {
                ready.iter().for_each(|request| request.respond(&appended, &node, outbox));
            });
            if !self.requests.is_empty() {
                return DeferredResponse::WriteAndWait(write, self.next_responses());
            }
            match self.close_reason {
                Some(reason) => DeferredResponse::WriteAndClose(write, reason),
                None => DeferredResponse::Write(write),
            }
        })
    }

    /// Waits until the first request has its result.
    async fn decide_first(&mut self) {
        let WaitingRequests { node, requests, appended, began, deadline, .. } = self;
        let Some(first) = requests.front_mut() else { return };
        if deadline.0 != first.timeout {
            let left = (*began + first.timeout).saturating_sub(node.clock.monotonic());
            *deadline = (first.timeout, Timer::on(node.clock.simulated(), left));
        }
        loop {
            let lacks_lease = first.required_acks == RequiredAcks::Followers;
            tokio::select! {
                biased;
                () = until_all_decided(first, appended) => break,
                // With the lease back, `acks=1` needs no followers any more, if this node still leads.
                () = node.cluster.peers.lease().held(&node.clock), if lacks_lease => {
                    first.required_acks = RequiredAcks::SameLeader;
                }
                () = &mut deadline.1 => break,
            }
        }
        // The wait may have ended by its timeout or by a change of leader, so each batch is checked again.
        first.check_safety(appended, true);
    }

    /// Removes the first request, and those behind it up to one that still waits.
    fn take_decided(&mut self) -> VecDeque<ProduceCall<'static>> {
        let waits = |request: &mut ProduceCall<'_>| {
            request.check_safety(&self.appended, false);
            request.waits()
        };
        match self.requests.iter_mut().skip(1).position(waits) {
            Some(further) => self.requests.drain(..=further).collect(),
            None => std::mem::take(&mut self.requests),
        }
    }
}

/// Waits until each batch of `request` is safe, or never will be. The last partition comes first, because it is mostly
/// the last to be safe.
async fn until_all_decided(request: &ProduceCall<'_>, appended: &[PartitionAppendResult]) {
    for (result, base) in request.appends().rev().map(|(append, base)| (&appended[append], base)) {
        if let Some(point) = result.ack_point(base, request.required_acks) {
            until_decided(&result.partition, point).await;
        }
    }
}

/// Waits until `partition` has reached `point`, or never will.
async fn until_decided(partition: &Partition, point: AckCondition) {
    let mut registration = Registration { partition, waiter: None };
    poll_fn(|cx| {
        registration.withdraw();
        if partition.acknowledgement(&point).is_none() {
            registration.waiter = Some(partition.wake_at(&point, cx));
            // Checked again after the registration, so that no change is missed.
            if planted::is(Bug::WaitersCheckOnce) || partition.acknowledgement(&point).is_none() {
                return Poll::Pending;
            }
        }
        Poll::Ready(())
    })
    .await;
}

/// The place of a request among the waiters of a partition. A request whose connection closes must leave them.
struct Registration<'p> {
    partition: &'p Partition,
    waiter: Option<AckWaiter>,
}

impl Registration<'_> {
    fn withdraw(&mut self) {
        if let Some(waiter) = self.waiter.take() {
            self.partition.withdraw(waiter);
        }
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        self.withdraw();
    }
}
