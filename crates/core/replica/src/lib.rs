//! The replicas of one partition: the leader decides which records are committed and which replicas are in sync.
//!
//! ```text
//! fetch of a follower ---> Leader::fetched ---> Leader::high_watermark ---> consumers, producers with acks=all
//!                                |
//!                                v
//!                         Leader::alteration ---> controller (AlterPartition) ---> Leader::altered
//! cluster metadata ----> Leader::update
//! ```
//!
//! * A [`Leader`] exists for one leader epoch. It knows how far each follower has copied the log, computes the high
//!   watermark, and proposes changes of the ISR (ISR). Only the controller changes that set.
//! * A follower whose log differs from that of its leader removes the difference: see [`divergence`], [`truncation`]
//!   and [`OutOfRangeAction`].
//! * A follower that may have missed tombstones of a compacted log copies it again: see [`has_gap`] and
//!   [`InitialReplicaCopy`].
//! * A replica that its disk has damaged is patched or copied again, or waits: see [`repair_step`].
//!
//! The rules are those of Apache Kafka: KIP-101, KIP-279, KIP-497, KIP-841, KIP-903 and KIP-966. Together with the
//! controller they guarantee that no acknowledged record is lost as long as fewer than `min.insync.replicas` replicas
//! lose records.
//!
//! The crate does no I/O and has neither threads nor clocks. The caller passes the time since an arbitrary start, and
//! holds a lock where several threads use one [`Leader`].

#![forbid(unsafe_code)]

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod compaction_gaps;
mod divergence;
mod follower_progress;
mod isr_alteration;
mod leader;
mod repair;

pub use compaction_gaps::{InitialReplicaCopy, has_gap};
pub use divergence::{EpochEnd, OutOfRangeAction, divergence, truncation};
pub use follower_progress::{FetchError, FollowerFetch, FollowerProgress};
pub use isr_alteration::{IsrAlteration, IsrAlterationOutcome};
pub use leader::{Leader, PartitionState};
pub use repair::{Health, RepairObstacle, RepairStep, ReplicaRoles, lost_in_both, repair_step};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
