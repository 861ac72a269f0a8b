//! Requests to the coordinators of groups and transactions, which consumers, producers and the admin client share.

pub(crate) mod consumer_protocol;
pub(crate) mod error_action;
pub(crate) mod offsets;
pub(crate) mod requests;

pub(crate) use consumer_protocol::{assigned_in, by_topic, subscribed_in};
pub use offsets::CommittedOffset;
pub(crate) use offsets::{
    CommitMemberIdentity, check_partitions, commit as commit_offsets, fetch as fetch_offsets, partition_outcomes,
};
pub(crate) use requests::CoordinatorClient;
