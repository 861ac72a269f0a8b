//! Reads and searches the records of a topic, on threads of low priority that exist only while they work.
//!
//! All readers take steps of the same kind: a `scan` reads ranges of offsets until it has enough matches or has used up
//! its budget, and says which offsets are left. A page is one step, and its `cursor` holds the rest, so the console
//! keeps nothing between requests. Exports and event streams take one step after the other.
//!
//! `scan` decides what to fetch and what matches, `reading` asks the brokers, `worker` has the threads, and `output`
//! bounds the text of a stream that waits for its reader. Each read has a decoder of its own, which asks the schema
//! registry as the user, so nobody gets a schema that was loaded for somebody else.

mod cursor;
mod findings;
mod found_record;
mod order;
mod output;
mod query;
mod reading;
mod scan;
mod table;
mod truncation;
mod worker;

pub use findings::{Findings, PartitionProgress, read, read_one};
pub use found_record::{FoundRecord, content_len};
pub use order::ReadOrder;
pub use output::Output;
pub use query::{Decoding, RangeEnd, RecordQuery};
pub use reading::{DeletedOffsets, LOCAL_START, LeaderWait, Reading, UnreadPartition};
pub use scan::{ScanLimits, StopReason};
pub use table::{TablePage, read_table};
pub use worker::{Pieces, compute, search, stream};
