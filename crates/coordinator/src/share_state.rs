//! The share coordinator (KIP-932): stores how far each share group has come in each partition.
//!
//! The leader of a partition keeps the locks on records in memory. What must survive it, it writes here: the start
//! offset, and the ranges of offsets above it that are finished or were delivered before.

mod delivery_state;
mod key;
mod settings;

pub use delivery_state::{DeliveryState, StateBatch, StateSummary, StateUpdate, StoredState};
pub use key::SharePartitionKey;
pub use settings::Settings;
