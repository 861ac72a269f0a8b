//! Describes the client that sends a fetch: a consumer, or a broker that follows the partitions.

use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use host::Clock;
use record::{BrokerId, Offset};
use security::authorization::ClientAuthorization;
use storage::ReadPurpose;
use wire::ErrorCode;
use wire::messages::fetch::FetchRequest;

use super::limits::READ_COMMITTED;
use crate::partition::Partition;
use crate::replication_throttle::ReplicationThrottles;

/// The client that sends a fetch.
#[derive(Clone, Debug)]
pub enum FetchRequester {
    /// A consumer, which reads up to the high watermark.
    Consumer {
        /// The brokers that are in the consumer's rack, if this node is in another one and consumers should read from
        /// the closest replica (KIP-392); empty otherwise.
        nearer: Box<[BrokerId]>,
        /// `true` if the consumer names its rack, so that a leader may have sent it here.
        has_rack: bool,
        /// `true` when the consumer reads only records of committed transactions (`isolation.level=read_committed`).
        read_committed: bool,
        /// `true` for a backup or a link, which must not pass missing records.
        is_copy: bool,
        /// `true` for a node that repairs its replica. Like a follower, it needs no permission for the topic.
        is_node: bool,
        /// The authorization of the consumer, which must be allowed to read each topic.
        authorization: ClientAuthorization,
        /// The time of the fetch on the monotonic clock, if this node had no lease then.
        leaseless_at: Option<Duration>,
    },
    /// A broker that copies the partitions, and reads up to the end of their logs. It has proved that it may.
    Follower(FollowerBroker),
    /// A client that reads as a follower, but may not act as a node of the cluster. It gets an error for each
    /// partition.
    UnauthorizedFollower,
}

/// A broker that follows partitions, as its fetch describes it.
#[derive(Clone, Debug)]
pub struct FollowerBroker {
    pub id: BrokerId,
    /// The epoch of the broker's registration; -1 if the fetch doesn't say (KIP-903).
    pub epoch: i64,
    /// The leader from which the broker copies.
    pub leader: LeaderFetchContext,
}

/// The parts of this node, the leader, that the fetches of followers need.
#[derive(Clone, Debug)]
pub struct LeaderFetchContext {
    pub id: BrokerId,
    /// The clock that tells how long followers lag.
    pub clock: Clock,
    /// The limits on the copying of throttled replicas (KIP-73).
    pub throttles: Arc<ReplicationThrottles>,
}

impl FetchRequester {
    /// Returns the sender of a fetch request, who has this `authorization`. `leader` returns the parts of this node
    /// that followers need, and `nearer` the brokers to which a consumer in the given rack is closer than to this node.
    pub fn of(
        version: i16,
        request: &FetchRequest<'_>,
        authorization: ClientAuthorization,
        leaseless_at: Option<Duration>,
        leader: impl FnOnce() -> LeaderFetchContext,
        nearer: impl FnOnce(&str) -> Box<[BrokerId]>,
    ) -> FetchRequester {
        if is_from_follower(version, request) {
            // A follower reads uncommitted records and raises the high watermark, so it needs the cluster's permission,
            // as in Kafka.
            if authorization.check(Operation::ClusterAction, Resource::CLUSTER).is_err() {
                return FetchRequester::UnauthorizedFollower;
            }
            let state = &request.replica_state;
            // From version 15 on, `replica_state` has the id together with the broker epoch (KIP-903).
            let (id, epoch) =
                if version < 15 { (request.replica_id, -1) } else { (state.replica_id, state.replica_epoch) };
            return FetchRequester::Follower(FollowerBroker { id: BrokerId(id), epoch, leader: leader() });
        }
        let rack = request.rack_id.to_str();
        let nearer = if rack.is_empty() { Box::default() } else { nearer(&rack) };
        let read_committed = request.isolation_level == READ_COMMITTED;
        let is_node = request.is_repair && authorization.may(Operation::ClusterAction, Resource::CLUSTER);
        FetchRequester::Consumer {
            nearer,
            has_rack: !rack.is_empty(),
            read_committed,
            is_copy: request.is_copy,
            is_node,
            authorization,
            leaseless_at,
        }
    }
}

impl FetchRequester {
    /// Returns whether the sender may open a fetch session (KIP-227), in which it names a partition only when something
    /// has changed.
    ///
    /// A follower without a broker epoch may not, because its fetches don't count. So it names all partitions again as
    /// soon as it knows its epoch, also those without new records.
    pub fn may_open_session(&self) -> bool {
        !matches!(self, FetchRequester::Follower(FollowerBroker { epoch: -1, .. }))
    }

    /// Returns whether the sender reads only records of committed transactions.
    pub fn reads_committed(&self) -> bool {
        matches!(self, FetchRequester::Consumer { read_committed: true, .. })
    }

    /// Returns whether the sender waits for the repair of damage. Other replicas must know at once that this one can't
    /// help them, because its repair may need them.
    pub fn waits_for_repairs(&self) -> bool {
        matches!(self, FetchRequester::Consumer { is_node: false, .. })
    }

    /// Returns what the sender does with the records.
    pub fn purpose(&self) -> ReadPurpose {
        match self {
            FetchRequester::Consumer { is_copy: true, .. } => ReadPurpose::Copy,
            FetchRequester::Consumer { is_copy: false, .. }
            | FetchRequester::Follower(_)
            | FetchRequester::UnauthorizedFollower => ReadPurpose::Consume,
        }
    }

    /// Returns whether the result for a partition depends only on the request and the partition's records and offsets,
    /// so that it holds for the sender's next fetch, too. Each fetch of a follower tells the leader something, and a
    /// closer replica may catch up at any time.
    pub fn may_reuse_reads(&self) -> bool {
        matches!(self, FetchRequester::Consumer { nearer, .. } if nearer.is_empty())
    }

    /// Checks that the sender may read the topic `name`.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED, whether the topic exists or not.
    #[inline]
    pub fn check_topic(&self, name: &str) -> Result<(), ErrorCode> {
        match self {
            FetchRequester::Consumer { is_node: true, .. } | FetchRequester::Follower(_) => Ok(()),
            FetchRequester::Consumer { authorization, .. } => {
                authorization.check(Operation::Read, Resource::topic(name))
            }
            FetchRequester::UnauthorizedFollower => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        }
    }

    /// Returns the broker from which the sender should read the record at `offset` in `partition` (KIP-392): a closer
    /// one than this leader, or the leader if this follower is out of sync.
    pub fn preferred_replica(&self, partition: &Arc<Partition>, offset: Offset) -> Option<BrokerId> {
        match self {
            // Clients stay with a follower for five minutes, even if it gets no records.
            FetchRequester::Consumer { has_rack: true, .. } if !partition.is_led_here() => {
                partition.follower_status().leader_while_out_of_sync
            }
            FetchRequester::Consumer { nearer, .. } if !nearer.is_empty() => partition.closest_of(nearer, offset),
            _ => None,
        }
    }

    /// Returns whether the sender is a follower to which `partition` must not send records now.
    pub fn must_pause(&self, partition: &Arc<Partition>) -> bool {
        matches!(self, FetchRequester::Follower(follower) if follower.must_pause(partition))
    }

    /// Counts the bytes of records that a response to this sender has for `partition`.
    pub fn count_sent(&self, partition: &Arc<Partition>, bytes: u64) {
        match self {
            FetchRequester::Follower(_) => partition.traffic().replicated(bytes),
            _ => partition.traffic().consumed(bytes),
        }
        if let FetchRequester::Follower(follower) = self
            && follower.is_throttled(partition)
        {
            let LeaderFetchContext { clock, throttles, .. } = &follower.leader;
            throttles.leader.spend_for_replica(bytes, partition.is_in_sync(follower.id), clock.monotonic());
        }
    }
}

impl FollowerBroker {
    /// Returns whether `partition` must not send records to this follower now. Replicas in sync are never throttled:
    /// they would fall out of sync.
    pub fn must_pause(&self, partition: &Arc<Partition>) -> bool {
        let LeaderFetchContext { clock, throttles, .. } = &self.leader;
        self.is_throttled(partition)
            && throttles.leader.pause(clock.monotonic()).is_some()
            && !partition.is_in_sync(self.id)
    }

    fn is_throttled(&self, partition: &Arc<Partition>) -> bool {
        partition.is_throttled_leader(self.leader.id)
    }
}

/// Returns whether a follower broker sent the fetch request, rather than a consumer.
pub fn is_from_follower(version: i16, request: &FetchRequest<'_>) -> bool {
    let replica_id = if version < 15 { request.replica_id } else { request.replica_state.replica_id };
    replica_id >= 0
}
