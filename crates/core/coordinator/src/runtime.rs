//! The parts that the coordinators of groups and of transactions share: their interface to the broker, steps and
//! timers.

pub(crate) mod local_logs;
pub(crate) mod monotonic_timestamps;
pub(crate) mod operation_input_and_result;
pub(crate) mod producer_identity;
pub(crate) mod share_timers;
pub(crate) mod state_machine;
pub(crate) mod streams_timers;
pub(crate) mod timers;
