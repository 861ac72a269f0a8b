//! Tests that what the broker has confirmed survives a crash of its process or of its machine.

mod confirmed_state;
pub mod durable_mode;
mod fuse;
mod idempotent_kills;
mod lost_ends;
