//! The replicas of one partition as state machines: the leader, the follower, and what new metadata mean for them.
//!
//! ```text
//! cluster metadata ---> Assignment ---> Placement, RoleChange ---> Leader::update, Follower::handle_assignment
//!
//! Follower::poll_fetch ---> compare_logs ---> Leader::fetched ---> Leader::high_watermark ---> consumers, producers
//!         ^                      |                   |
//!         |                      v                   v
//!    LogChange <--- Follower::handle_*        Leader::alteration ---> controller ---> Leader::altered
//! ```
//!
//! * An [`Assignment`] decides which replicas a node opens and retires, and which role each takes.
//! * A [`Leader`] exists for one leader epoch. It knows how far each follower has copied the log, computes the high
//!   watermark, and proposes changes of the ISR. Only the controller changes that set.
//! * A [`Follower`] decides what each response of its leader does to the log, and what becomes of removed records.
//! * The follower of a tiered partition skips [`MovedRecords`].
//! * A replica that its disk has damaged is patched or copied again, or waits: see [`repair_step`].
//!
//! The rules are those of Apache Kafka: KIP-101, KIP-279, KIP-320, KIP-497, KIP-841, KIP-903 and KIP-966. Together with
//! the controller they guarantee that no acknowledged record is lost as long as fewer than `min.insync.replicas`
//! replicas lose records. `tests/search` checks that for every order of events in a small cluster.
//!
//! The crate does no I/O and has neither threads nor clocks. The caller passes the time and the facts about the log,
//! holds a lock where several threads use one value, and carries out the results.

#![forbid(unsafe_code)]

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod assignment;
mod compaction_gaps;
mod divergence;
mod follower;
mod leader;
mod leadership;
mod log_facts;
mod repair;
#[cfg(test)]
mod testing;
mod uploaded_records;

pub use assignment::{
    Assignment, CurrentRole, FetchChange, LostEnd, Placement, RetireReason, RoleChange, TieredLog, isr_eligible_epoch,
    needs_reconfiguring,
};
pub use compaction_gaps::CompactionRules;
pub use divergence::{EpochEnd, LogComparison, compare_logs, end_of_epoch};
pub use follower::{
    BatchFingerprint, Fate, FetchPosition, FetchedRecords, Follower, FollowerStatus, LeaderDamageAction, LeaderOffsets,
    LogChange, OldSegments, RecopyCause, RecordsAction, ResponseError, WithdrawalStep,
};
pub use leader::{
    FetchError, FollowerFetch, FollowerProgress, IsrAlteration, IsrAlterationOutcome, Leader, MinIsr, PartitionState,
};
pub use leadership::Leadership;
pub use log_facts::{LogFacts, LogOffsets, recovered_high_watermark};
pub use repair::{Health, RepairObstacle, RepairStep, ReplicaRoles, lost_in_both, repair_step};
pub use uploaded_records::{MovedRecords, MovedRecordsAction, RestartAfterUploads};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
