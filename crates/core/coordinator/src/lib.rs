//! Coordinates groups: their members, the assignment of partitions and tasks, and committed offsets. Also coordinates
//! [`transactions`], and stores the [`share_state`] of share partitions.
//!
//! The crate is synchronous and deterministic and does no I/O. Time, random ids and the cluster metadata are arguments.
//!
//! * A [`Shard`] is the state of one partition of `__consumer_offsets`. Each request is a method of the shard.
//! * A [`CoordinatorStep`] is the input of one call and collects its effects: [`Record`]s to append, and [`Response`]s
//!   to parked requests. The caller appends the records of a step as one batch, and sends no response before they are
//!   committed.
//! * [`Shard::replay`] restores all durable state from the records. Offsets and consumer groups change only through it,
//!   also while the broker runs. A classic group is written as a whole when a generation is complete, as Kafka does.
//!   Parked requests and timers are lost in a restart, and [`Shard::compare_offsets`] is repeated after it.
//! * If an append fails, the state is ahead of the log. The caller must then drop the shard and replay the log into a
//!   new one.
//!
//! | module | content |
//! |---|---|
//! | `shard`, `groups/` | the state of groups and their offsets in memory |
//! | `classic/` | JoinGroup, SyncGroup, Heartbeat and LeaveGroup |
//! | `consumer/`, `assignor/` | ConsumerGroupHeartbeat, and the assignors of the coordinator (KIP-848) |
//! | `share/` | share groups: their members, and the initialization of their partitions (KIP-932) |
//! | `streams/` | streams groups: topologies, and the assignment of tasks (KIP-1071) |
//! | `offsets/` | commits, fetches, deletion and expiry of offsets |
//! | `records/` | the format of `__consumer_offsets` |
//! | `group_history/` | the recent events of each group, for `ottla group explain` |
//! | `transactions/` | the transaction coordinator, and the format of `__transaction_state` |
//! | `share_state/` | the share coordinator, and the format of `__share_group_state` |
//! | `runtime/` | steps, timers, and the interface by which the broker runs all coordinators |

#![forbid(unsafe_code)]

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod assignor;
mod classic;
mod client_identity;
mod consumer;
pub mod consumer_protocol;
mod group_history;
mod groups;
mod membership_responses;
mod name_truncation;
mod offsets;
pub mod records;
mod runtime;
mod shard;
pub mod share;
pub mod share_state;
pub mod streams;
pub mod transactions;

pub use classic::{DescribedGroup, DescribedMember};
pub use client_identity::ClientIdentity;
pub use config_types::groups::{
    ConsumerGroupSettings, MigrationPolicy, Settings, ShareGroupSettings, StreamsGroupSettings,
};
pub use consumer::{ConsumerHeartbeatResponse, DescribedConsumerGroup, DescribedConsumerMember};
pub use group_history::{GroupEvent, GroupHistories, GroupHistoryEntry, MemberDepartureReason, RebalanceCause};
pub use membership_responses::{
    JoinOrSyncRequestId, JoinResponse, JoinedMember, LeaveGroupMemberResult, LeaveResponse, Response, SyncResponse,
};
pub use offsets::{EpochQuery, LinkedCommit, ListedGroup, PartitionCommittedOffset};
pub use records::{Record, StoredRecord};
pub use runtime::local_logs::{LocalLog, LocalLogs, LostRecords};
pub use runtime::operation_input_and_result::{CoordinatorStep, Now};
pub use runtime::state_machine::{CoordinatorStateMachine, StateMachineStep};
pub use shard::{Shard, shard_of};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
