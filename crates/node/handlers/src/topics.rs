//! The handlers that create, describe, delete, undelete and fork topics.

pub mod adopt_strays;
pub mod commit_topic_copy;
pub mod copy_topic;
pub mod create_partitions;
pub mod create_topics;
pub mod delete_topics;
pub mod describe_topic_partitions;
pub mod discard_deleted_topic;
mod kept_topic_access;
mod kept_topics_forwarding;
pub mod list_deleted_topics;
pub mod metadata;
pub mod stage_replicas;
