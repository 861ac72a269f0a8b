//! The handlers for the replicas of partitions: leaders, ISRs, reassignments and log directories.

pub mod accept_lost_logs;
pub mod alter_partition;
pub mod alter_partition_reassignments;
pub mod alter_replica_log_dirs;
pub mod assign_replicas_to_dirs;
pub mod balancer;
pub mod describe_damage;
pub mod describe_log_dirs;
pub mod elect_leaders;
pub mod erase_keys;
pub mod list_partition_reassignments;
pub mod report_logs;
pub mod report_sizes;
pub mod report_stall;
pub mod salvage_replica;
