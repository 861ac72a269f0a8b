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
mod builder;
mod checks;
mod codec;
mod crc;
mod fast;
mod faults;
mod finished;
mod header;
mod ids;
mod invalid;
mod malformed;
mod marker;
mod open;
pub mod planted;
mod recompress;
mod record;
mod retain;
mod rules;
#[cfg(test)]
mod samples;
mod uuid;
mod validate;
mod varint;
mod walk;

pub use batch::{Batch, BatchError, Batches, batches};
pub use builder::BatchBuilder;
pub use codec::{CodecError, Compression, Encoding, Limits, compress, decompress};
pub use crc::crc32c;
pub use faults::{FaultBudget, MAX_FAULTS, RecordFault, record_faults};
pub use finished::{FinishedBatches, FinishedError};
pub use header::{Attributes, BatchHeader, HEADER_LEN, LOG_OVERHEAD, MAGIC, STAMP_LEN, stamp};
pub use ids::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp};
pub use invalid::{Invalid, InvalidKind};
pub use malformed::Malformed;
pub use marker::{TransactionMarker, TransactionResult};
pub use open::open;
pub use record::{Header, Headers, Record, RecordError, Records};
pub use retain::{StoredRecords, emptied};
pub use rules::{Rules, TimestampType};
pub use uuid::{ParseUuidError, TopicId, Uuid};
pub use validate::{ProducedBatch, validate};
