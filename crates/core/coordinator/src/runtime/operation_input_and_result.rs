//! The input of one call to a shard, and the records and responses that result from the call.

use std::time::Duration;

use metadata::Image;
use record::{Timestamp, Uuid};

use super::local_logs::{LocalLogs, LostRecords};
use super::producer_identity::ProducerIdentity;
use crate::{JoinOrSyncRequestId, Record, Response};

/// The current time by the wall clock and by the monotonic clock.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// The wall-clock time, for timestamps in records. It may jump forward or backward.
    pub wall: Timestamp,
    /// The time since an arbitrary start, for timeouts. It never decreases.
    pub monotonic: Duration,
}

/// The input of one call to a [`crate::Shard`]. Collects the records and responses that result from the call.
pub struct CoordinatorStep<'s, R = Record, A = Response> {
    /// The time at which the shard is called.
    pub now: Now,
    /// `true` if the wall clock is in doubt, so that nothing may expire by it. Time-outs don't depend on it.
    pub is_clock_in_doubt: bool,
    /// The cluster metadata, from which the shard reads topics and configs.
    pub image: &'s Image,
    /// The logs of the replicas on this node; `None` if the caller has none.
    pub logs: Option<&'s dyn LocalLogs>,
    /// A random id for a new member. One call to a shard needs at most one.
    pub fresh_id: Uuid,
    records: Vec<R>,
    responses: Vec<(JoinOrSyncRequestId, A)>,
    /// The producer in whose transaction the records are written; `None` if they count at once.
    transaction: Option<ProducerIdentity>,
    oversized_group: Option<Box<str>>,
    losses: Vec<LostRecords>,
}

impl<'s, R, A> CoordinatorStep<'s, R, A> {
    /// Creates a step without records and responses, as the input of one call to a shard.
    pub fn new(now: Now, image: &'s Image, fresh_id: Uuid) -> CoordinatorStep<'s, R, A> {
        let (records, responses) = (Vec::new(), Vec::new());
        CoordinatorStep {
            now,
            is_clock_in_doubt: false,
            image,
            logs: None,
            fresh_id,
            records,
            responses,
            transaction: None,
            oversized_group: None,
            losses: Vec::new(),
        }
    }

    /// Adds a record to those that the caller appends to the log. The record must already have been applied to the
    /// state.
    pub fn write(&mut self, record: R) {
        self.records.push(record);
    }

    /// Adds the response to a request, the present one or a parked one. The caller sends the response when the records
    /// of this call to the shard are committed.
    pub fn respond(&mut self, ticket: JoinOrSyncRequestId, response: A) {
        self.responses.push((ticket, response));
    }

    /// Lets all records of the step count only when the transaction of a producer is committed.
    pub fn in_transaction(&mut self, producer: ProducerIdentity) {
        self.transaction = Some(producer);
    }

    /// Returns the producer in whose transaction the records are written; `None` if they count at once.
    pub fn transaction(&self) -> Option<ProducerIdentity> {
        self.transaction
    }

    /// Notes that the request is refused because a record of `group` would be too large for the log.
    pub(crate) fn note_oversized(&mut self, group: &str) {
        self.oversized_group = Some(group.into());
    }

    /// Returns the group whose record would have been too large. The caller logs it, because clients only get
    /// UNKNOWN_SERVER_ERROR.
    pub fn oversized_group(&self) -> Option<&str> {
        self.oversized_group.as_deref()
    }

    pub(crate) fn note_loss(&mut self, lost: LostRecords) {
        self.losses.push(lost);
    }

    /// Returns the losses of records that the call has noticed. The caller reports them to operators.
    pub fn losses(&self) -> &[LostRecords] {
        &self.losses
    }

    /// Returns the results of the call to the shard: the records to append to the log, in order, and the responses,
    /// each with the ticket of its request.
    pub fn into_effects(self) -> (Vec<R>, Vec<(JoinOrSyncRequestId, A)>) {
        (self.records, self.responses)
    }

    /// Returns the records that the call to the shard has written so far, which the caller will append to the log.
    pub fn records(&self) -> &[R] {
        &self.records
    }
}
