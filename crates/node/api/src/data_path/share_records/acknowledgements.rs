//! Applies the acknowledgements of a ShareFetch or ShareAcknowledge request, and gathers their results.

use access::{Operation, Resource};
use share::Acknowledgements;
use share_runtime::{PartitionId, PendingAcknowledgements, RequestTimers, SessionRequest};
use smallvec::SmallVec;
use wire::messages::produce::LeaderIdAndEpoch;
use wire::messages::share_fetch::AcknowledgementBatch;
use wire::{Array, ErrorCode, KafkaError};

use crate::call::Call;
use crate::listener_view::CurrentLeaderHints;

/// The results of the acknowledgements of one request, ordered by partition. Each partition has one.
pub type AcknowledgeResults = SmallVec<(PartitionId, Result<(), KafkaError>), 1>;

/// The result of applying the acknowledgements of one partition; `None` if the request names it without any.
type AppliedToPartition = Result<Option<PendingAcknowledgements>, KafkaError>;

/// The acknowledgements of one request, which have taken effect or were refused.
#[derive(Default)]
pub struct AppliedAcknowledgements {
    partitions: SmallVec<(PartitionId, AppliedToPartition), 1>,
    /// `true` once acknowledgements have reached a share partition.
    has_any: bool,
}

impl AppliedAcknowledgements {
    /// Applies the `batches` of one partition. `may_renew` is the request's `IsRenewAck`.
    pub fn apply<'a>(
        &mut self,
        call: &Call<'_>,
        session: &SessionRequest,
        id: PartitionId,
        batches: &Array<'a, AcknowledgementBatch<'a>>,
        may_renew: bool,
    ) {
        let mut apply = || {
            let topic = call.view.topic_by_id(id.topic).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
            let acknowledgements = Acknowledgements::new(batches, may_renew)?;
            call.authorization().check(Operation::Read, Resource::topic(&topic.name))?;
            match topic.partition(id.index) {
                Err(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Err(error),
                _ if batches.is_empty() => Ok(None),
                led => {
                    self.has_any = true;
                    led.and_then(|_| session.acknowledge(id, acknowledgements)).map(Some)
                }
            }
        };
        let result = apply();
        self.partitions.push((id, result));
    }

    /// Waits until the acknowledgements are stored. The writes of all partitions are under way together.
    pub async fn stored(self, timers: &mut RequestTimers) -> AcknowledgeResults {
        let mut results = AcknowledgeResults::new();
        for (id, applied) in self.partitions {
            match applied {
                Ok(Some(pending)) => results.push((id, timers.until_stored(pending).await)),
                // Kafka lists a partition without acknowledgements only beside others.
                Ok(None) => results.extend(self.has_any.then_some((id, Ok(())))),
                Err(error) => results.push((id, Err(error))),
            }
        }
        // A partition that the request names twice has failed if one of its parts has.
        results.sort_by_key(|(id, result)| (*id, result.is_ok()));
        results.dedup_by_key(|(id, _)| *id);
        results
    }
}

/// Returns the code and the message of an error for a response.
pub fn code_and_message<T>(result: &Result<T, KafkaError>) -> (ErrorCode, Option<&str>) {
    result.as_ref().err().map_or((ErrorCode::NONE, None), |error| (error.code, error.message.as_deref()))
}

/// Returns the present leader of a partition if one of its `errors` sends the client elsewhere (KIP-951).
pub fn leader_beside(errors: &[ErrorCode], id: PartitionId, leaders: &mut CurrentLeaderHints<'_>) -> LeaderIdAndEpoch {
    match errors.contains(&ErrorCode::NOT_LEADER_OR_FOLLOWER) {
        true => leaders.find("", id.topic, id.index),
        // The default of these messages in Kafka.
        false => LeaderIdAndEpoch { leader_id: 0, leader_epoch: 0 },
    }
}
