//! Produce (key 0), versions 3-13: appends record batches. v9 flexible; v12 as v11 on the wire (KIP-890); v13 topic ids
//! (KIP-516).
//!
//! The Produce requests of one turn take these steps together:
//! 1. [`decode`] decodes each request and checks its batches, before any lock is taken;
//! 2. [`verify_transactions`] asks the coordinators of producers that begin a transaction in a partition. It also
//!    finishes the [`schema_checks`]. These need the records, so a turn that has any takes step 3 first;
//! 3. [`decompress`] decompresses batches whose headers don't say enough, or whose topic wants another codec;
//! 4. [`append`] writes once for each partition, however many requests have batches for it;
//! 5. [`requests`] builds a response to each request;
//! 6. [`wait_for_acks`] delays the responses until the records are on the disk or on other replicas, where an
//!    acknowledgement guarantees that.
//!
//! When step 3 takes too long for an event loop, [`offload`] moves the turn from step 3 on to the pool. After
//! step 6, [`gathering`] may let the next requests of a small producer wait for each other. Those of a bulk producer
//! that have arrived meanwhile take all steps at once, and then wait together with the earlier ones.

mod append;
mod batch_error;
mod batch_position;
mod decode;
mod decompress;
pub mod gathering;
mod offload;
mod pending_verifications;
mod requests;
mod required_acks;
mod schema_checks;
mod transactional;
mod verify_transactions;
mod wait_for_acks;

use std::sync::Arc;
use std::time::Duration;

use net::{CloseReason, DeferredResponse, Outbox, PendingResponse};
use record::Timestamp;
use smallvec::SmallVec;
use wire::{DecodeError, Reader, RequestHeader};

use crate::node::Node;
use append::{BulkAppends, PartitionAppendResult};
pub use decode::ProduceValidationContext;
use gathering::ProducedInTurn;
use requests::{ProduceCall, ProduceRequests, settle};

/// The Produce requests of one turn. Their batches are appended together.
#[derive(Default)]
pub struct BatchedProduce<'f> {
    requests: ProduceRequests<'f>,
    appends: BulkAppends<'f>,
}

impl<'f> BatchedProduce<'f> {
    /// Decodes a Produce request and adds its valid batches to those of the turn, which are appended
    /// together.
    pub fn add(
        &mut self,
        context: &ProduceValidationContext<'_>,
        header: &RequestHeader<'f>,
        body: Reader<'f>,
    ) -> Result<(), DecodeError> {
        decode::request(context, header, body, &mut self.requests, &mut self.appends)
    }

    /// Returns whether the producer's next requests may gather for `time`, to judge by those that have arrived `now`.
    #[inline]
    pub fn may_gather(&self, time: Duration, now: Timestamp) -> bool {
        let requests = self.requests.len();
        // Most turns end here, without checking their batches.
        requests > 1 && {
            let linger = self.appends.latest_base_timestamp().map(|first| now.0.saturating_sub(first.0));
            let linger = linger.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis);
            ProducedInTurn { requests, bytes: self.appends.bytes(), linger }.may_gather(time)
        }
    }

    /// Returns whether the producer's next requests may be appended while the responses to these wait (ADR 32).
    #[inline]
    pub fn may_be_joined(&self) -> bool {
        // Behind a small turn, a further read would mostly be a system call in vain.
        self.appends.bytes() >= gathering::BYTES_MAX
            // Such batches are appended later, and the next ones must not overtake them.
            && self.appends.verifications.is_empty()
            && self.appends.schema_checks.is_empty()
            && !self.appends.needs_decompression()
            // A failure with `acks=0` closes the connection, so the next requests would get no responses.
            && self.requests.iter().all(|request| request.acks != 0)
    }

    /// Appends all batches of the turn, and responds to the requests in order. Returns a future for the responses that
    /// have to wait for the disk, other replicas or the pool, and for those behind them; `None` when all responses are
    /// in the outbox.
    ///
    /// # Errors
    /// A request with `acks=0` has failed. It gets no response, so the connection has to close. The other requests get
    /// their responses first: their batches are in the log, and a client without a response would send them again.
    pub fn flush(&mut self, node: &Arc<Node>, outbox: &mut Outbox) -> Result<Option<PendingResponse>, CloseReason> {
        self.append_and_respond(node, Some(outbox))
    }

    /// Appends all batches like [`BatchedProduce::flush`], but writes no response, because earlier ones still wait.
    /// Returns a future for all responses; `None` without requests.
    pub fn flush_behind_others(&mut self, node: &Arc<Node>) -> Option<PendingResponse> {
        self.append_and_respond(node, None).unwrap_or_else(|reason| {
            let closing = DeferredResponse::WriteAndClose(Box::new(|_| ()), reason);
            Some(Box::pin(std::future::ready(closing)))
        })
    }

    /// Does the work of [`BatchedProduce::flush`]. Without an `outbox`, all responses wait.
    fn append_and_respond(
        &mut self,
        node: &Arc<Node>,
        outbox: Option<&mut Outbox>,
    ) -> Result<Option<PendingResponse>, CloseReason> {
        if self.requests.is_empty() {
            return Ok(None);
        }
        // Before the append: no marker would ever end a transaction in a partition that its coordinator doesn't know
        // (KIP-890).
        let awaits_coordinator = !self.appends.verifications.is_empty()
            && !verify_transactions::complete_verification_at_once(node, &mut self.appends);
        if awaits_coordinator || !self.appends.schema_checks.is_empty() {
            let later = |rest: Self| verify_transactions::append_when_verified(node, rest.requests, rest.appends);
            return self.append_in_two_parts(node, outbox, later).map(Some);
        }
        if self.appends.needs_decompression()
            && let Some(reserved) = offload::reserve_or_decompress(node, &mut self.appends)?
        {
            let later = |rest: Self| offload::append_on_pool(node, rest.requests, rest.appends, reserved);
            return self.append_in_two_parts(node, outbox, later).map(Some);
        }
        let appended = self.appends.append_all();
        let wait = self.respond(node, appended, outbox);
        self.requests.clear();
        wait
    }

    /// Appends the batches of the requests before the first one that needs a coordinator or the pool, so that their
    /// responses don't wait for those. Passes the other requests to `later`.
    fn append_in_two_parts(
        &mut self,
        node: &Arc<Node>,
        outbox: Option<&mut Outbox>,
        later: impl FnOnce(Self) -> PendingResponse,
    ) -> Result<PendingResponse, CloseReason> {
        let mut rest = std::mem::take(self);
        let waits = |request: &mut ProduceCall<'_>| request.positions().any(|at| rest.appends.begins_a_wait(*at));
        let Some(count @ 1..) = rest.requests.iter_mut().position(waits) else { return Ok(later(rest)) };
        self.requests = rest.requests.drain(..count).collect();
        self.appends = rest.appends.split_front(
            self.requests.iter_mut().flat_map(ProduceCall::positions).map(|position| *position),
            rest.requests.iter_mut().flat_map(ProduceCall::positions),
        );
        Ok(match self.append_and_respond(node, outbox)? {
            Some(first) => one_after_the_other(first, later(rest)),
            None => later(rest),
        })
    }

    /// Responds to the Produce requests after their batches were appended. Returns a future for the responses that have
    /// to wait until the records are safe; `None` when there are none. Leaves the requests in `self`: moving them would
    /// copy a lot for every request.
    fn respond(
        &mut self,
        node: &Arc<Node>,
        appended: SmallVec<PartitionAppendResult, 1>,
        outbox: Option<&mut Outbox>,
    ) -> Result<Option<PendingResponse>, CloseReason> {
        let requests = &mut self.requests;
        let close_reason = settle(requests, &appended);
        let ready = outbox.map_or(0, |outbox| {
            // Responses leave in the order of the requests, so all behind the first waiting one wait, too.
            let ready = requests.iter().position(ProduceCall::waits).unwrap_or(requests.len());
            requests[..ready].iter().for_each(|request| request.respond(&appended, node, outbox));
            ready
        });
        if ready < requests.len() {
            let waiting = requests.drain(ready..).map(ProduceCall::into_owned).collect();
            return Ok(Some(wait_for_acks::respond_when_safe(Arc::clone(node), waiting, appended, close_reason)));
        }
        close_reason.map_or(Ok(None), Err)
    }
}

/// Returns the responses of `first`, and then those of `second`.
fn one_after_the_other(first: PendingResponse, second: PendingResponse) -> PendingResponse {
    Box::pin(async move {
        match first.await {
            DeferredResponse::Write(write) => DeferredResponse::WriteAndWait(write, second),
            DeferredResponse::WriteAndWait(write, next) => {
                DeferredResponse::WriteAndWait(write, one_after_the_other(next, second))
            }
            DeferredResponse::None => second.await,
            closing => closing,
        }
    })
}
