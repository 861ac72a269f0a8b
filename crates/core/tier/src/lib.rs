//! The records of one partition in an object store (ADR 44).
//!
//! ```text
//! CLUSTER/marker                        proves that this is the cluster's store
//! CLUSTER/claim.BROKER                  names the process that may change objects as this broker
//! CLUSTER/LOG/PARTITION/manifest        lists extents, which are segments or pages
//!                       NAME.page       256 older entries of that list
//!                       NAME.meta       the index of an uploaded segment: chunks, aborted transactions, producers
//!                       NAME-N.log      16 MiB of its batches, unchanged
//!                       hold.*          a fork still reads these objects
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `manifest`, `segment_index`, `names`, `encoding` | the formats |
//! | `partition_objects`, `object_store`, `marker`, `claim` | the requests to the store |
//! | `upload` | writing a segment |
//! | `reader`, `part`, `chunk` | finding and downloading batches |
//! | `sweep`, `rebuild` | removing objects that no manifest lists; listing those again that a lost one did |
//! | `branch` | the manifest of a fork or an attached topic |
//!
//! Every call blocks. The crate has no threads and no clock: `tier-runtime` decides what is due.

mod branch;
mod chunk;
pub mod claim;
mod encoding;
mod error;
mod manifest;
pub mod marker;
mod names;
mod object_store;
mod part;
mod partition_objects;
mod reader;
mod rebuild;
mod segment_index;
mod sweep;
mod upload;

pub use branch::Branch;
pub use chunk::Chunk;
pub use encoding::{decode, encode};
pub use error::TierError;
pub use manifest::{EpochStart, Extent, Manifest, ReplicaNote, StoredConfig};
pub use names::{ObjectName, Place};
pub use object_store::ObjectStore;
pub use part::{Loaded, Part};
pub use partition_objects::{PartitionObjects, StoredManifest};
pub use reader::{RemoteBatches, RemoteReader};
pub use segment_index::SegmentIndex;
pub use upload::SegmentUpload;
