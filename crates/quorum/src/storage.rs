//! The durable state of a member: the journal and the state file, and the copy in memory that the Raft engine reads.

pub(crate) mod deleted_topics;
pub(crate) mod format1;
pub(crate) mod journal;
pub(crate) mod raft_log;
pub(crate) mod state_file;
