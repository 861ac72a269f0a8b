//! The broker lifecycle (KIP-631): registration with the active controller, heartbeats, the lease, and controlled
//! shutdown.

pub mod address_update;
pub mod broker_lifecycle;
mod controlled_shutdown;
mod controller_registration;
pub mod heartbeats;
pub mod lease;
mod registration_fields;

pub use broker_lifecycle::{BrokerLifecycle, LifecycleEnd};
pub use lease::LogEnds;
