//! Decides what new cluster metadata mean for the replicas of one node.
//!
//! A node applies metadata in this order, and each step has its decision here:
//!
//! | step | decision |
//! |---|---|
//! | change the settings of open replicas | [`needs_reconfiguring`] |
//! | retire replicas, then open new ones | [`Placement`] |
//! | give each open replica its role | [`RoleChange`], [`LostEnd`], [`TieredLog`] |
//! | fetch from new leaders | [`FetchChange`] |

mod placement;
mod role;

use metadata::{Image, Partition};
use record::BrokerId;

use crate::leadership::Leadership;
pub use placement::{Placement, RetireReason, needs_reconfiguring};
pub use role::{CurrentRole, FetchChange, LostEnd, RoleChange, TieredLog};

/// The metadata of a partition, as they concern the broker `own`.
#[derive(Clone, Copy, Debug)]
pub struct Assignment<'a> {
    /// The broker on this node.
    pub own: BrokerId,
    pub partition: &'a Partition,
}

impl Assignment<'_> {
    /// Returns the leader epoch, and whether this node is elected in it.
    pub fn leadership(self) -> Leadership {
        Leadership { epoch: self.partition.leader_epoch, is_here: self.partition.leader == Some(self.own) }
    }

    /// Returns the leader of the partition, unless there is none or this node leads.
    pub fn other_leader(self) -> Option<BrokerId> {
        self.partition.leader.filter(|leader| *leader != self.own)
    }

    /// Returns whether this node has a replica of the partition.
    pub fn has_replica(self) -> bool {
        self.partition.replicas.contains(&self.own)
    }

    /// Returns whether the replica of this node is in the ISR.
    pub fn is_in_sync(self) -> bool {
        self.partition.isr.contains(&self.own)
    }

    /// Returns whether a clean election may choose this replica: it is in the ISR, or an eligible leader (KIP-966).
    pub fn may_be_elected(self) -> bool {
        self.is_in_sync() || self.partition.elr().contains(&self.own)
    }

    /// Returns whether a reassignment adds this replica, and the replica is not in sync yet.
    pub fn is_being_added(self) -> bool {
        self.partition.adding_replicas().contains(&self.own) && !self.is_in_sync()
    }

    /// Returns whether another replica may have the records of the partition. One that a reassignment adds doesn't
    /// count.
    pub fn has_other_copy(self) -> bool {
        self.partition.replicas.len() > 1 + self.partition.adding_replicas().len()
    }

    /// Returns whether this replica had all committed records, and neither follows nor leads at the moment. An election
    /// may then rely on its claim that it has lost none since.
    pub fn is_relied_on(self) -> bool {
        let is_active = self.partition.leader.is_some() && self.is_in_sync();
        self.partition.replicas.len() > 1 && self.partition.had_all_records(self.own) && !is_active
    }

    /// Returns whether the replicas that a reassignment adds don't count for `min.insync.replicas`. That depends on the
    /// controllers in `image`: those of Apache Kafka count them.
    pub fn exempts_adding_replicas(self, image: &Image) -> bool {
        !self.partition.adding_replicas().is_empty() && image.exempts_adding_replicas()
    }
}

/// Returns the broker epoch with which the replica on `broker` may join the ISR of `partition`; `None` if it may not.
pub fn isr_eligible_epoch(image: &Image, partition: Option<&Partition>, broker: BrokerId) -> Option<i64> {
    // Only a broker that is neither fenced nor shutting down may join the ISR (KIP-841).
    let registration = image.broker(broker).filter(|registration| registration.is_active())?;
    // A follower in a failed log directory no longer fetches. It seems to have all records while nothing is written.
    let directory = partition.and_then(|partition| partition.directory(broker));
    let is_online = directory.is_none_or(|directory| registration.has_online_dir(directory));
    is_online.then_some(registration.epoch)
}

#[cfg(test)]
mod tests;
