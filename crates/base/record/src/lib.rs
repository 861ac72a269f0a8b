//! Offsets, ids and record batches (format v2): borrow, check, iterate, build, compress.
//!
//! The crate works on bytes that the caller owns. A [`Batch`] borrows them, [`validate()`] checks whether a producer
//! may append them, [`stamp`] returns the only 16 bytes that a broker changes as a rule, and [`BatchBuilder`] builds
//! new batches. [`ReplicatedBatches`] checks what a follower gets from its leader. The crate does no I/O, and a number
//! in the input never decides how much memory it allocates.
//!
//! | module | holds |
//! |---|---|
//! | `batch/` | the format: header, records, transaction markers; building and rewriting batches |
//! | `codec/` | gzip, Snappy, LZ4 and Zstandard, with limits for decompression |
//! | `validation/` | the checks of a producer's batch, with decompression and recompression |
//! | `replicated_batches` | the checks of the batches that a follower gets from its leader |
//! | `ids`, `uuid`, `crc` | offsets, epochs and ids; topic ids; the checksum |
//! | `planted` | bugs that the cluster simulator switches on, with the feature `planted` |
//!
//! ```
//! # use ottla_record as record;
//! use record::{BatchBuilder, Compression, ProduceRules, Timestamp};
//!
//! let mut builder = BatchBuilder::new(Compression::None);
//! builder.append(Timestamp(1_000), Some(b"key"), Some(b"value"), &[]);
//! let bytes = builder.build();
//!
//! let rules = ProduceRules { max_message_bytes: 1 << 20, ..ProduceRules::lenient(Timestamp(2_000)) };
//! let produced = record::validate(&bytes, &rules)?;
//! assert_eq!(produced.header().record_count, 1);
//! # Ok::<(), record::InvalidBatch>(())
//! ```

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod batch;
mod codec;
mod crc;
pub mod dead_letter;
pub mod framing;
mod ids;
pub mod invariants;
mod old_message;
pub mod planted;
mod replicated_batches;
pub mod sync;
#[cfg(test)]
mod test_batches;
pub mod topic_name;
mod uuid;
mod validation;

pub use batch::builder::BatchBuilder;
pub use batch::given_up::{given_up_offsets, placeholder_in, with_given_up};
pub use batch::header::{Attributes, BatchHeader, HEADER_LEN, LOG_OVERHEAD, MAGIC, STAMP_LEN, stamp};
pub use batch::malformed_record::MalformedRecord;
pub use batch::record_pieces::RecordPieces;
pub use batch::records::{Header, Headers, Record, RecordError, Records, RecordsOutline};
pub use batch::remove_records::{emptied, retain_records};
pub use batch::restored::{detach_from_cluster, placeholder_batch, placeholder_marker};
pub use batch::transaction_marker::{TransactionMarker, TransactionResult};
pub use batch::{Batch, BatchError, Batches, batches};
pub use codec::{CodecError, Compression, CompressionSetting, DecompressionLimits, compress, decompress};
pub use crc::{Crc32c, crc32c};
pub use ids::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp};
pub use old_message::is_old_message;
pub use replicated_batches::{ReplicatedBatchError, ReplicatedBatches};
pub use uuid::{ParseUuidError, TopicId, Uuid};
pub use validation::decompress::decompress_and_check;
pub use validation::invalid_batch::{InvalidBatch, InvalidBatchKind};
pub use validation::produce_rules::{ProduceRules, TimestampType};
pub use validation::produced_batch::{ProducedBatch, validate};
pub use validation::record_errors::{InvalidRecordReport, MAX_FAULTS, RecordErrorBudget, record_faults};
pub use validation::schema_ids::SchemaIdUse;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
