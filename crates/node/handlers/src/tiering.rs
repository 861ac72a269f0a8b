//! The handlers of Ottla's APIs for tiered storage (ADR 44).

pub mod alter_remote_logs;
pub(crate) mod attach_topic;
pub(crate) mod describe_tiering;
pub(crate) mod store_calls;
