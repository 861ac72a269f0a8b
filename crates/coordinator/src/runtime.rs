//! The parts that the coordinators of groups and of transactions share: their interface to the broker, steps and
//! timers.

pub(crate) mod producer_identity;
pub(crate) mod state_machine;
pub(crate) mod steady_clock;
pub(crate) mod step;
pub(crate) mod timers;
