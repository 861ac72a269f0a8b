//! Finds failed nodes: brokers by their sessions, and any node much sooner by probes.

pub(crate) mod broker_sessions;
pub(crate) mod controller_failover;
pub(crate) mod detector;
pub(crate) mod probe;
