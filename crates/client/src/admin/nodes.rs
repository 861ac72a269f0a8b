//! The nodes of a cluster: which ones are registered, what each says about itself, and whether one can stop.

mod registration;
mod status;
mod stop_safety;

pub use registration::RegisteredBroker;
pub use status::{NodeDescription, NodeStatus, OverriddenSetting};
pub use stop_safety::StopBlocker;
