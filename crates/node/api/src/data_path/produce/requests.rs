//! Keeps the Produce requests of a turn with the state of their batches, and builds their responses.

use std::borrow::Cow;
use std::time::Duration;

use net::{CloseReason, Outbox};
use record::planted::{self, Bug};
use record::{Offset, PartitionIndex, Uuid, invariant};
use replica_runtime::partition::PartitionAppendError;
use smallvec::SmallVec;
use wire::messages::produce::{PartitionProduceResponse, ProduceResponse, TopicProduceResponse};
use wire::{ApiKey, Array, ErrorCode, KafkaError};

use super::append::{AppendedOffsetAndTime, PartitionAppendResult};
use super::batch_error::BatchError;
use super::batch_position::BatchPosition;
use super::required_acks::RequiredAcks;
use crate::call::Responder;
use crate::listener_view::{CurrentLeaderHints, ListenerClusterView};
use crate::node::Node;

/// The Produce requests of a turn, in order. In the usual case, a few requests with one partition each, this type and
/// all that it contains allocate no memory.
pub type ProduceRequests<'f> = SmallVec<ProduceCall<'f>, 4>;

/// One Produce request of a turn, without its records. It borrows names from the received request until it has to
/// outlive the turn.
pub struct ProduceCall<'n> {
    /// The responder, which writes the response to this Produce request.
    pub responder: Responder,
    /// The index of the listener at which this Produce request arrived.
    pub listener: usize,
    /// The acknowledgement that the producer wants (`acks`): none for 0, one when the leader has the batches for 1, and
    /// one when all replicas in sync have them for -1.
    pub acks: i16,
    /// The replicas that must have the batches before the acknowledgement.
    pub required_acks: RequiredAcks,
    /// The longest time that the producer wants to wait for the acknowledgement.
    pub timeout: Duration,
    /// The topics of the Produce request, in its order.
    pub topics: SmallVec<PendingProduceTopic<'n>, 1>,
}

/// One topic of a Produce request, with its partitions.
pub struct PendingProduceTopic<'n> {
    /// The name of the topic; empty when the request uses topic ids.
    pub name: Cow<'n, str>,
    /// The id of the topic; zero when the request uses names.
    pub id: Uuid,
    /// The partitions of the topic, in the order of the request.
    pub partitions: SmallVec<PendingProducePartition, 1>,
}

/// One partition of a Produce request, with the state of its batch.
pub struct PendingProducePartition {
    /// The index of the partition that the client sent. There may be no such partition.
    pub index: i32,
    /// The state of the batch that the producer sent for the partition.
    pub batch: ProducedBatchState,
}

/// The state of one produced batch on its way to the log.
pub enum ProducedBatchState {
    /// The batch is valid, and waits to be appended together with the others of its turn.
    Checked(BatchPosition),
    /// The batch is in the log of its partition.
    Stored {
        /// The offset and time of the batch, for the response.
        batch: AppendedOffsetAndTime,
        /// The index of the batch's partition among all partitions that got batches in the same turn.
        append: usize,
        /// `true` once the batch was found as safe as its producer wants. Only then may it be acknowledged.
        is_safe: bool,
    },
    /// The batch isn't in the log, or may not be there after a power failure. The producer gets an error.
    Refused(Box<BatchError>),
}

/// Stores the results of the appends, one for each partition, in the state of each batch of `requests`. Returns the
/// reason to close the connection after the responses; `None` unless a request with `acks=0` has failed.
pub fn settle(requests: &mut [ProduceCall<'_>], appended: &[PartitionAppendResult]) -> Option<CloseReason> {
    for request in requests.iter_mut() {
        request.batches_mut().for_each(|state| state.settle(appended));
        request.check_safety(appended, false);
    }
    // As in Apache Kafka, a closed connection is what makes a producer with `acks=0` refresh its metadata.
    let failed = requests.iter().find_map(ProduceCall::unanswerable_error);
    failed.map(|error| format!("a produce request with acks=0 failed: {error}").into())
}

impl ProduceCall<'_> {
    /// Marks the stored batches that are as safe as their producer wants, and refuses those that never will be. With
    /// `is_over`, the wait has ended, and batches that may still become safe are refused, too.
    pub fn check_safety(&mut self, appended: &[PartitionAppendResult], is_over: bool) {
        let required_acks = self.required_acks;
        self.batches_mut().for_each(|state| state.check_safety(appended, required_acks, is_over));
    }

    /// Returns the first error of a Produce request with `acks=0`, which has no response to report it; `None` for other
    /// requests.
    fn unanswerable_error(&self) -> Option<&KafkaError> {
        if self.acks == 0 { self.first_refusal().map(|(_, error)| error) } else { None }
    }

    /// Returns whether the response to this Produce request has to wait until the records are safe, as of the last
    /// check. A partition that has failed since has nothing to wait for, but its batch isn't refused yet.
    pub fn waits(&self) -> bool {
        self.acks != 0 && self.batches().any(ProducedBatchState::is_undecided)
    }

    /// Returns the positions of the batches that are yet to be appended.
    pub fn positions(&mut self) -> impl Iterator<Item = &mut BatchPosition> {
        self.batches_mut().filter_map(|state| match state {
            ProducedBatchState::Checked(position) => Some(position),
            ProducedBatchState::Stored { .. } | ProducedBatchState::Refused(_) => None,
        })
    }

    /// Returns the batches that the response to this Produce request depends on, each by the index of its partition in
    /// the turn and its base offset. There are none if the request has `acks=0`, and so no response.
    pub fn appends(&self) -> impl DoubleEndedIterator<Item = (usize, Offset)> {
        let stored = self.batches().filter_map(|state| match state {
            ProducedBatchState::Stored { append, batch, .. } => Some((*append, batch.base_offset)),
            ProducedBatchState::Checked(_) | ProducedBatchState::Refused(_) => None,
        });
        stored.filter(|_| self.acks != 0)
    }

    /// Writes the response to this Produce request to the outbox, unless the request has `acks=0`. The response names
    /// the present leaders of partitions that `node` doesn't lead (KIP-951).
    pub fn respond(&self, appended: &[PartitionAppendResult], node: &Node, outbox: &mut Outbox) {
        if self.acks == 0 {
            self.note_refusal(node, outbox);
            return self.responder.leave_unanswered(ApiKey::PRODUCE, outbox);
        }
        // Apache Kafka builds its response from partitions, so a topic without partitions is missing there.
        let topics = || self.topics.iter().filter(|topic| !topic.partitions.is_empty());
        let mut partitions: SmallVec<_, 1> = topics().map(|topic| topic.responses(appended)).collect();
        let view;
        let mut node_endpoints = Array::EMPTY;
        // The latest view, because that of the turn may still name this node as the leader.
        if self.batches().any(ProducedBatchState::is_for_other_leader) {
            view = node.view();
            let mut leaders = CurrentLeaderHints::new(ListenerClusterView::new(&view, node, self.listener));
            topics().zip(&mut partitions).for_each(|(topic, responses)| topic.add_leaders(responses, &mut leaders));
            node_endpoints = leaders.into_endpoints();
        }
        let responses = topics().zip(&partitions).map(|(topic, partitions)| TopicProduceResponse {
            name: &topic.name,
            topic_id: topic.id,
            partition_responses: Array::Slice(partitions),
        });
        let responses: SmallVec<TopicProduceResponse<'_>, 1> = responses.collect();
        let response = ProduceResponse { responses: Array::Slice(&responses), node_endpoints, ..Default::default() };
        self.responder.respond(outbox, &response);
        if outbox.notes().has_errors() {
            self.note_refusal(node, outbox);
        }
    }

    /// Notes for the connection which topic the first refused batch was for, and why it was refused.
    #[inline]
    fn note_refusal(&self, node: &Node, outbox: &mut Outbox) {
        let Some((topic, error)) = self.first_refusal() else { return };
        // With other values of `acks`, writing the response has noted the error.
        if self.acks == 0 {
            outbox.notes().add_error(ApiKey::PRODUCE, error.code);
        }
        let view = node.view();
        let name = view.topic_by_id(topic.id).map_or(&*topic.name, |hosted| &hosted.name);
        outbox.notes().explain_error(name, error.message.as_deref());
    }

    /// Returns the error of the first refused batch, with its topic.
    #[inline]
    fn first_refusal(&self) -> Option<(&PendingProduceTopic<'_>, &KafkaError)> {
        self.topics.iter().find_map(|topic| {
            topic.partitions.iter().find_map(|partition| match &partition.batch {
                ProducedBatchState::Refused(refusal) => Some((topic, &refusal.error)),
                _ => None,
            })
        })
    }

    /// Copies the topic names out of the received request, so that the request can outlive the turn.
    pub fn into_owned(self) -> ProduceCall<'static> {
        let owned =
            |topic: PendingProduceTopic<'_>| PendingProduceTopic { name: Cow::Owned(topic.name.into_owned()), ..topic };
        let topics = self.topics.into_iter().map(owned).collect();
        let ProduceCall { responder, listener, acks, required_acks, timeout, .. } = self;
        ProduceCall { responder, listener, acks, required_acks, timeout, topics }
    }

    fn batches(&self) -> impl DoubleEndedIterator<Item = &ProducedBatchState> {
        self.topics.iter().flat_map(|topic| &topic.partitions).map(|partition| &partition.batch)
    }

    fn batches_mut(&mut self) -> impl Iterator<Item = &mut ProducedBatchState> {
        self.topics.iter_mut().flat_map(|topic| &mut topic.partitions).map(|partition| &mut partition.batch)
    }
}

impl PendingProduceTopic<'_> {
    fn responses(&self, appended: &[PartitionAppendResult]) -> SmallVec<PartitionProduceResponse<'_>, 1> {
        self.partitions.iter().map(|partition| partition.response(appended)).collect()
    }

    /// Adds the present leader to each response of the topic that says that this node doesn't lead the partition.
    fn add_leaders(&self, responses: &mut [PartitionProduceResponse<'_>], leaders: &mut CurrentLeaderHints<'_>) {
        for response in responses.iter_mut().filter(|one| one.error_code == ErrorCode::NOT_LEADER_OR_FOLLOWER) {
            response.current_leader = leaders.find(&self.name, self.id, PartitionIndex(response.index));
        }
    }
}

impl ProducedBatchState {
    /// Returns the state of a batch that the producer gets this `error` for.
    #[cold]
    pub fn refused(error: BatchError) -> ProducedBatchState {
        ProducedBatchState::Refused(Box::new(error))
    }

    fn settle(&mut self, appended: &[PartitionAppendResult]) {
        if let ProducedBatchState::Checked(position) = *self {
            *self = match appended[position.append].outcome(position) {
                Ok(batch) => ProducedBatchState::Stored { batch, append: position.append, is_safe: false },
                Err(refusal) => ProducedBatchState::refused(refusal),
            };
        }
    }

    fn check_safety(&mut self, appended: &[PartitionAppendResult], required_acks: RequiredAcks, is_over: bool) {
        let ProducedBatchState::Stored { batch, append, is_safe } = self else { return };
        let (result, timed_out) = (&appended[*append], || is_over.then_some(Err(PartitionAppendError::TimedOut)));
        match result.acknowledgement(batch.base_offset, required_acks).or_else(timed_out) {
            None if planted::is(Bug::DecidedBatchesAreAcknowledged) => {
                *is_safe = result.acknowledgement(batch.base_offset, required_acks).is_some();
            }
            None => {}
            Some(Ok(())) => {
                let (partition, offset) = (&result.partition, batch.base_offset);
                invariant!(
                    required_acks != RequiredAcks::InSync
                        || offset < partition.high_watermark().offset
                        || !result.is_same_leader(),
                    "acks=all acknowledges the offset {offset} only below the high watermark"
                );
                *is_safe = true;
            }
            Some(Err(failure)) => {
                let refusal =
                    BatchError::unsafe_batch(&failure, &result.partition, batch.base_offset, batch.append_time);
                *self = ProducedBatchState::refused(refusal);
            }
        }
    }

    fn is_undecided(&self) -> bool {
        matches!(self, ProducedBatchState::Stored { is_safe: false, .. })
    }

    /// Returns whether the batch was refused because this node doesn't lead its partition.
    fn is_for_other_leader(&self) -> bool {
        matches!(self, ProducedBatchState::Refused(refusal) if refusal.error.code == ErrorCode::NOT_LEADER_OR_FOLLOWER)
    }
}

impl PendingProducePartition {
    fn response(&self, appended: &[PartitionAppendResult]) -> PartitionProduceResponse<'_> {
        match &self.batch {
            ProducedBatchState::Stored { batch, append, is_safe: true } => PartitionProduceResponse {
                index: self.index,
                base_offset: batch.base_offset.0,
                log_append_time_ms: batch.append_time.0,
                log_start_offset: appended[*append].partition.log_start_offset().0,
                ..Default::default()
            },
            ProducedBatchState::Refused(refusal) => refusal.response(self.index),
            ProducedBatchState::Checked(_) | ProducedBatchState::Stored { is_safe: false, .. } => {
                unreachable!("a response waits until `check_safety` has decided on each batch")
            }
        }
    }
}

#[cfg(test)]
mod tests;
