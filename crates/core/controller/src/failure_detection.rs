//! Finds failed nodes: brokers by their sessions, any node much sooner by probes, and stalled disks by reports.

pub(crate) mod broker_sessions;
pub(crate) mod controller_failover;
pub(crate) mod detector;
mod election_backoff;
pub(crate) mod probe;
pub(crate) mod stalls;
