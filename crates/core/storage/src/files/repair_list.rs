//! The file `unclean-repairs` in the directory of a log: the repairs whose markers or announcements the log has got.
//!
//! The file is a checkpoint with a checksum. Each line has five numbers: the first given-up offset, the exclusive end
//! of the range, the offset up to which the leader's log was compacted, and the offset and the leader epoch of the
//! announcement. The last two are -1 until the announcement is appended to the log.

use std::io;
use std::ops::Range;
use std::path::Path;

use host::Disk;
use record::{GivenUpAnnouncement, LeaderEpoch, Offset};

use super::checkpoint::{self, number};
use crate::files;

/// A range of offsets that an unclean repair has given up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ListedRepair {
    pub(crate) announcement: GivenUpAnnouncement,
    /// The offset and the leader epoch with which the announcement was appended. The log may have lost it since.
    pub(crate) appended_at: Option<(Offset, LeaderEpoch)>,
}

impl ListedRepair {
    /// Returns whether this is the repair that wrote a marker with the announcement `other`.
    pub(crate) fn covers(&self, other: &GivenUpAnnouncement) -> bool {
        let own = &self.announcement.offsets;
        // An unclean election may have cut the log within the offsets. Their announcement then ends where it stands.
        let end = self.appended_at.map_or(other.offsets.end, |(at, _)| at.min(other.offsets.end));
        own.start == other.offsets.start && own.end >= end
    }

    fn line(&self) -> String {
        let GivenUpAnnouncement { offsets, compacted_to } = &self.announcement;
        let (at, epoch) = self.appended_at.unwrap_or((Offset(-1), LeaderEpoch::NONE));
        format!("{} {} {} {} {}", offsets.start.0, offsets.end.0, compacted_to.0, at.0, epoch.0)
    }

    fn parse(line: &str) -> Option<ListedRepair> {
        let (offsets, epoch) = line.rsplit_once(' ')?;
        let offsets: Vec<Offset> = offsets.split(' ').map(|word| number(word).map(Offset)).collect::<Option<_>>()?;
        let [start, end, compacted_to, at] = offsets[..] else { return None };
        let appended_at = (at >= Offset(0)).then_some((at, LeaderEpoch(number(epoch)?)));
        Some(ListedRepair { announcement: GivenUpAnnouncement { offsets: start..end, compacted_to }, appended_at })
    }
}

/// Returns the repairs of the log in `dir`; none if the file is missing or damaged.
pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<Vec<ListedRepair>> {
    let path = dir.join(files::UNCLEAN_REPAIRS);
    // Hardly any log has the file, and this needs no descriptor.
    if !disk.exists(&path)? {
        return Ok(Vec::new());
    }
    let bytes = disk.read(&path)?;
    let repairs = checkpoint::without_checksum(&bytes).and_then(|text| checkpoint::decode(text, ListedRepair::parse));
    Ok(repairs.unwrap_or_else(|| {
        tracing::warn!(file = %path.display(), "the list of unclean repairs is damaged, and is ignored");
        Vec::new()
    }))
}

/// Returns the offsets that the repairs of the log in `dir` have given up.
pub(crate) fn offsets(disk: &Disk, dir: &Path) -> io::Result<Vec<Range<Offset>>> {
    Ok(load(disk, dir)?.into_iter().map(|listed| listed.announcement.offsets).collect())
}

/// Replaces the list of the log in `dir`, durably.
pub(crate) fn store(disk: &Disk, dir: &Path, repairs: &[ListedRepair]) -> io::Result<()> {
    let text = checkpoint::encode(repairs.iter().map(ListedRepair::line));
    disk.write_atomic(&dir.join(files::UNCLEAN_REPAIRS), &checkpoint::with_checksum(&text))
}
