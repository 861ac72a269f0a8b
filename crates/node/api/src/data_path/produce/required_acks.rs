//! Decides how safe the records of a Produce request must be before they are acknowledged.

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use record::Offset;
use replica_runtime::leadership_lease::LeaderLogEnds;
use replica_runtime::partition::{AckCondition, Partition};
use wire::{ErrorCode, KafkaError};

use crate::node::Node;

/// The longest time for which a request with `acks=1` waits for followers. The client then looks for another leader.
const FOLLOWERS_TIMEOUT: Duration = Duration::from_secs(5);

/// The replicas that must have the records of a request before they are acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequiredAcks {
    /// The leader alone: `acks=0`, and `acks=1` on a broker that has its lease.
    Leader,
    /// All replicas in sync, however few: `acks=1` on a broker without a lease, which may have been replaced.
    Followers,
    /// The leader alone, if it still leads: `acks=1` on a broker that got a lease after the append.
    SameLeader,
    /// All replicas in sync, and at least `min.insync.replicas`: `acks=all`.
    InSync,
}

impl RequiredAcks {
    /// Returns the requirement for a request with these `acks` that arrives at `node` now.
    pub fn of(acks: i16, node: &Node) -> RequiredAcks {
        match acks {
            -1 => RequiredAcks::InSync,
            // Without a lease another broker may lead already, and records that only this one has would be truncated.
            1 if !node.cluster.peers.lease().is_held(&node.clock) => RequiredAcks::Followers,
            _ => RequiredAcks::Leader,
        }
    }

    /// Returns the longest wait of a request whose producer allows `wanted`.
    pub fn timeout(self, wanted: Duration) -> Duration {
        if self == RequiredAcks::Followers { wanted.min(FOLLOWERS_TIMEOUT) } else { wanted }
    }

    /// Returns the state that `partition` must reach for this requirement. `committed` is the state in which all
    /// replicas in sync have the records.
    pub fn ack_point(self, committed: AckCondition, partition: &Partition) -> AckCondition {
        match self {
            RequiredAcks::Leader => committed.of_leader(),
            RequiredAcks::InSync => committed,
            // The high watermark stands still while too few replicas are in sync.
            RequiredAcks::Followers if partition.check_in_sync().is_ok() => committed,
            RequiredAcks::Followers | RequiredAcks::SameLeader => {
                AckCondition { committed: Some(Offset(0)), ..committed }
            }
        }
    }

    /// Refuses records for `partition` that can't become this safe.
    pub fn check(self, partition: &Arc<Partition>, image: &Image, node: &Node) -> Result<(), KafkaError> {
        match self {
            RequiredAcks::InSync => Ok(partition.check_in_sync()?),
            RequiredAcks::Followers if may_be_replaced(partition, image, node) => Err(KafkaError::new(
                ErrorCode::NOT_LEADER_OR_FOLLOWER,
                "this broker has lost its controller and a follower, so another replica may lead the partition",
            )),
            RequiredAcks::Leader | RequiredAcks::Followers | RequiredAcks::SameLeader => Ok(()),
        }
    }
}

/// Returns whether another replica may lead `partition`, for all that a broker without a lease can know.
fn may_be_replaced(partition: &Arc<Partition>, image: &Image, node: &Node) -> bool {
    let now = node.clock.monotonic();
    match partition.in_sync_count() {
        None => false,
        // Only an eligible leader can take over, and only after the whole session.
        Some(1) => {
            let known = image.topic_by_id(partition.topic_id()).and_then(|topic| topic.partition(partition.index()));
            node.cluster.peers.has_lost_session(now) && known.is_some_and(|known| !known.elr().is_empty())
        }
        Some(_) => {
            let log_end = partition.reader().end().offset;
            let in_sync = partition.followers().into_iter().filter(|follower| follower.is_in_sync);
            let copied = in_sync.map(|follower| follower.end.unwrap_or(Offset(-1))).min().unwrap_or(log_end);
            let key = (partition.topic_id(), partition.index());
            !node.cluster.peers.lease().is_followed(key, LeaderLogEnds { copied, log_end }, now)
        }
    }
}
