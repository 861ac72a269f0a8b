//! [`ForkEnd`]: the place at which a request wants the partitions of a fork to end.

use metadata::Image;
use metadata::features::{LEVEL_0_42, OTTLA_FEATURE};
use metadata::topic_copy::{CopyEnd, CopySource};
use record::{Offset, PartitionIndex, Timestamp};
use wire::messages::copy_topic::{AT_OFFSETS, CopyTopicRequest};
use wire::{ErrorCode, KafkaError};

use crate::topics::stage_replicas::ReplicaStep;

/// The end of all partitions of a copy.
pub enum ForkEnd {
    /// The copy has all stable records.
    All,
    /// Each partition ends before its first batch with a later timestamp.
    Time(Timestamp),
    /// The end offset of each partition, in the order of their numbers.
    Offsets(Vec<Offset>),
}

impl ForkEnd {
    /// Returns the end that `request` names for a copy of `source`.
    pub fn from_request(
        request: &CopyTopicRequest<'_>,
        source: &CopySource,
        image: &Image,
    ) -> Result<ForkEnd, KafkaError> {
        let refusal = match request.until_timestamp {
            -1 => return Ok(ForkEnd::All),
            _ if request.is_undelete => "An undelete takes all records. Only a fork ends at a time.",
            AT_OFFSETS => return ForkEnd::at_offsets(request, source, image),
            time @ 0.. => return Ok(ForkEnd::Time(Timestamp(time))),
            _ => "The time must not lie before 1970.",
        };
        Err(KafkaError::new(ErrorCode::INVALID_REQUEST, refusal))
    }

    fn at_offsets(request: &CopyTopicRequest<'_>, source: &CopySource, image: &Image) -> Result<ForkEnd, KafkaError> {
        if request.end_offsets.len() != source.partitions.len() || request.end_offsets.iter().any(|end| end < 0) {
            let text = "The request needs one end offset for each partition. The topic may have got more of them.";
            return Err(KafkaError::new(ErrorCode::INVALID_REQUEST, text));
        }

        for id in source.partitions.iter().flat_map(|partition| &partition.asked) {
            if !image.broker(*id).is_some_and(|broker| broker.supports(OTTLA_FEATURE, LEVEL_0_42)) {
                let text = format!("Node {id} runs a version before 0.42.0, which ends a fork only at a time.");
                return Err(KafkaError::new(ErrorCode::UNSUPPORTED_VERSION, text));
            }
        }
        Ok(ForkEnd::Offsets(request.end_offsets.iter().map(Offset).collect()))
    }

    /// Returns the end of the partition whose number is `index`.
    pub fn of_partition(&self, index: usize) -> CopyEnd {
        match self {
            ForkEnd::All => CopyEnd::All,
            ForkEnd::Time(until) => CopyEnd::Time(*until),
            ForkEnd::Offsets(ends) => CopyEnd::Offset(ends[index]),
        }
    }

    /// Returns the step that describes the logs of `partitions` up to this end.
    pub fn inspection(&self, partitions: &[PartitionIndex]) -> ReplicaStep {
        match self {
            ForkEnd::All => ReplicaStep::Inspect(partitions.to_vec(), None),
            ForkEnd::Time(until) => ReplicaStep::Inspect(partitions.to_vec(), Some(*until)),
            ForkEnd::Offsets(ends) => {
                ReplicaStep::InspectBelow(partitions.iter().map(|index| (*index, ends[index.0 as usize])).collect())
            }
        }
    }
}
