//! The broker lifecycle (KIP-631): registration with the active controller, heartbeats, the lease, and controlled
//! shutdown.

pub mod address_update;
mod controlled_shutdown;
mod controller_registration;
pub mod heartbeats;
pub mod lease;
pub mod lifecycle_inputs;
mod registration_fields;

pub use lease::LeaderLogEnds;
pub use lifecycle_inputs::{BrokerLifecycleContext, LifecycleEnd};
