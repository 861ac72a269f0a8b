//! A simulated node: its machine, its process, and the parts that stand in for the threads and sockets of a real one.

pub(crate) mod broker;
pub(crate) mod cluster_discovery;
pub(crate) mod controller_thread;
pub(crate) mod hosted_logs;
pub(crate) mod liveness_probes;
pub(crate) mod machine;
pub(crate) mod metadata_fetch;
pub(crate) mod preformed_cluster;
pub(crate) mod process;
pub(crate) mod process_exit;
pub(crate) mod quorum_membership;
pub(crate) mod replication;
pub(crate) mod request_handlers;
pub(crate) mod request_ids;
pub(crate) mod roster_exchange;
pub(crate) mod scrubber_thread;
