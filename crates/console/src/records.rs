//! Reads and searches the records of a topic, on threads of low priority that exist only while they work.
//!
//! All readers take steps of the same kind: a `scan` reads ranges of offsets until it has enough matches or has used up
//! its budget, and says which offsets are left. A page is one step, and its `cursor` holds the rest, so the console
//! keeps nothing between requests. Exports and event streams take one step after the other.
//!
//! `scan` decides without I/O, `reading` asks the brokers, `worker` has the threads, and `output` bounds
//! the text of a stream that waits for its reader.

mod cursor;
mod findings;
mod order;
mod output;
mod query;
mod reading;
mod scan;
mod worker;

pub use findings::{Findings, PartitionProgress, read, read_one};
pub use order::ReadOrder;
pub use output::Output;
pub use query::RecordQuery;
pub use reading::{DeletedOffsets, Patience, Reading, UnreadPartition};
pub use scan::{ScanLimits, StopReason, content_len};
pub use worker::{Pieces, stream};
