//! The file `previous/range`, which describes the old segments of a log that is copied again.

use std::io;
use std::path::Path;

use host::Disk;
use record::{LeaderEpoch, Offset};

use super::checkpoint;

const FILE: &str = "range";

/// The old records in the directory `previous`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetRangeBeforeRecopy {
    /// The offset from which the directory has all records that the log had. A crash may have left some more.
    pub(crate) from: Offset,
    /// The end of the old log.
    pub(crate) end: Offset,
    /// The leader epoch of the last record of the old log.
    pub(crate) epoch: LeaderEpoch,
}

impl OffsetRangeBeforeRecopy {
    /// Reads the file in `dir`. Returns `None` if it is missing or damaged.
    pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<Option<OffsetRangeBeforeRecopy>> {
        let bytes = super::read_if_there(disk, &dir.join(FILE))?;
        Ok(bytes.as_deref().and_then(checkpoint::without_checksum).and_then(OffsetRangeBeforeRecopy::decode))
    }

    fn decode(text: &[u8]) -> Option<OffsetRangeBeforeRecopy> {
        let [from, end, epoch] = checkpoint::decode(text, checkpoint::number::<i64>)?[..] else { return None };
        let (from, end, epoch) = (Offset(from), Offset(end), LeaderEpoch(epoch.try_into().ok()?));
        Some(OffsetRangeBeforeRecopy { from, end, epoch })
    }

    /// Replaces the file in `dir`, durably.
    pub(crate) fn store(self, disk: &Disk, dir: &Path) -> io::Result<()> {
        let lines = [self.from.0, self.end.0, self.epoch.0.into()];
        disk.write_atomic(&dir.join(FILE), &checkpoint::with_checksum(&checkpoint::encode(lines.iter())))
    }
}
