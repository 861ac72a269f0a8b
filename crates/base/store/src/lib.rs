//! Objects in a bucket of S3 or in a directory (ADR 43). `docs/reference/object-stores.md` has the settings.
//!
//! ```text
//! Store ---> s3: retries ---> object_store: signs and parses ---> transport ---> net::outgoing::WebService
//!       \--> directory ---> host::Disk
//! ```
//!
//! A write is atomic, and durable when it returns. Every call blocks its thread, and the crate starts no thread. No
//! error contains a secret. [`examine`] tests a store for `ottla doctor`.
//!
//! Not in this crate: the names and the content of objects, their checksums, and locks.

mod directory;
mod error;
mod examination;
mod location;
mod object;
mod s3;
mod store;

pub use error::StoreError;
pub use examination::{StoreCheck, examine};
pub use location::{BucketPrefix, Location};
pub use object::{Condition, Object, Version};
pub use store::Store;
