//! The share coordinator (KIP-932): stores how far each share group has come in each partition.
//!
//! The leader of a partition keeps the locks on records in memory. It writes here what the next leader must know: the
//! start offset, and the ranges of offsets above it that are finished or were delivered before.
//!
//! A [`ShareStates`] is the state of one partition of `__share_group_state`, and changes only through records. That
//! topic is not compacted, because an update doesn't replace earlier ones. Instead [`ShareStates::snapshot_all`] makes
//! all earlier records needless, and the caller deletes them.

mod delivery_state;
mod key;
mod operation;
mod partition_state;
mod ranges;
mod records;
mod shard;
#[cfg(test)]
mod tests;

pub use config_types::share_state::Settings;
pub use delivery_state::{
    DeliveryState, StateBatch, StateSummary, StateUpdate, StoredState, decode_offset, encode_offset,
};
pub use key::SharePartitionKey;
pub use operation::{StateOperation, StateOutcome};
pub use records::{ShareSnapshot, ShareStateRecord, ShareUpdate};
pub use shard::{ShareStateStep, ShareStates};
