//! Offsets, ids and record batches (format v2): borrow, check, iterate, build, compress.
//!
//! The crate works on bytes that the caller owns. A [`Batch`] borrows them, [`validate()`] checks whether a producer may append
//! them, [`stamp`] returns the only 16 bytes that a broker changes as a rule, and [`BatchBuilder`] builds new batches.
//! [`FinishedBatches`] checks what a follower gets from its leader. The crate does no I/O, and a number in the input never decides
//! how much memory it allocates.
//!
//! ```
//! # use ottla_record as record;
//! use record::{BatchBuilder, Compression, Rules, Timestamp};
//!
//! let mut builder = BatchBuilder::new(Compression::None);
//! builder.append(Timestamp(1_000), Some(b"key"), Some(b"value"), &[]);
//! let bytes = builder.build();
//!
//! let rules = Rules { max_message_bytes: 1 << 20, ..Rules::lenient(Timestamp(2_000)) };
//! let produced = record::validate(&bytes, &rules)?;
//! assert_eq!(produced.header().record_count, 1);
//! # Ok::<(), record::Invalid>(())
//! ```

mod batch;
mod codec;
mod crc;
mod ids;
pub mod planted;
mod replicated_batches;
#[cfg(test)]
mod test_batches;
mod uuid;
mod validation;

pub use batch::builder::BatchBuilder;
pub use batch::header::{Attributes, BatchHeader, HEADER_LEN, LOG_OVERHEAD, MAGIC, STAMP_LEN, stamp};
pub use batch::malformed_record::Malformed;
pub use batch::records::{Header, Headers, Record, RecordError, Records};
pub use batch::remove_records::{StoredRecords, emptied};
pub use batch::transaction_marker::{TransactionMarker, TransactionResult};
pub use batch::{Batch, BatchError, Batches, batches};
pub use codec::{CodecError, Compression, Encoding, Limits, compress, decompress};
pub use crc::crc32c;
pub use ids::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp};
pub use replicated_batches::{FinishedBatches, FinishedError};
pub use uuid::{ParseUuidError, TopicId, Uuid};
pub use validation::decompress::open;
pub use validation::invalid_batch::{Invalid, InvalidKind};
pub use validation::produce_rules::{Rules, TimestampType};
pub use validation::produced_batch::{ProducedBatch, validate};
pub use validation::record_errors::{FaultBudget, MAX_FAULTS, RecordFault, record_faults};
