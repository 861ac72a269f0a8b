//! The options of a read by offset.

use super::verification::Verification;
use crate::files::open_files::ReadMode;
use crate::log_position::LogPosition;
use crate::segment::missing_batches::ReadPurpose;

/// The end, the limits and the starting point of a read with [`LogReader::read`].
#[derive(Clone, Copy, Debug)]
pub struct ReadOptions {
    /// The position in the log at which the read ends, such as the high watermark.
    pub upper: LogPosition,
    /// The largest number of bytes that the read returns.
    pub max_bytes: u32,
    /// Set if the read must return the first batch even if that is larger than `max_bytes`.
    pub at_least_one_batch: bool,
    /// The position of a batch known from before, such as the end of the log at which a parked fetch waits. If that
    /// batch is still there, the read searches from there on and needs no index.
    pub hint: Option<LogPosition>,
    /// The choice whether the read may block on the disk.
    pub mode: ReadMode,
    /// The use of the batches, which decides whether the read may pass missing ones.
    pub purpose: ReadPurpose,
    /// The batches that the read verifies. It then ends before the first damaged one.
    pub verification: Verification,
}

impl ReadOptions {
    /// Returns the options of a read that blocks on the disk, verifies nothing, and has no limit but `upper`.
    pub fn up_to(upper: LogPosition) -> ReadOptions {
        ReadOptions {
            upper,
            max_bytes: u32::MAX,
            at_least_one_batch: true,
            hint: None,
            mode: ReadMode::MayBlock,
            purpose: ReadPurpose::Consume,
            verification: Verification::None,
        }
    }
}
