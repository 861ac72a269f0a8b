//! Lists uploaded segments again whose manifest is lost or was replaced by an older one.
//!
//! An index is written after the batches of its segment, and only committed records are uploaded. So each index stands
//! for a whole and valid segment, even if no manifest has ever listed it.

use std::cmp::Reverse;
use std::ops::Range;

use record::{Offset, Timestamp};

use crate::error::TierError;
use crate::manifest::{Extent, Manifest};
use crate::names::ObjectName;
use crate::partition_objects::PartitionObjects;

/// The size of an index that is assumed where no manifest states it.
const INDEX_BYTES: i64 = 32 << 20;

impl PartitionObjects<'_> {
    /// Adds the segments in the store that continue `manifest`. Passes offsets without one only below `gaps_below`.
    pub fn add_unlisted(&self, manifest: &mut Manifest, gaps_below: Offset) -> Result<(), TierError> {
        let indexes = self.names("", |_| false)?.into_iter().filter(|name| name.ends_with(".meta"));
        let mut names: Vec<_> = indexes.filter_map(|name| ObjectName::parse(&name)).collect();
        names.sort_by_key(|name| (name.start, Reverse(name.epoch)));
        // The copies of a branch may go on with records of its source.
        names.retain(|name| name.epoch >= manifest.branch_epoch);
        for name in names {
            let last = manifest.extents.last().filter(|last| !manifest.exists() && name.start < last.end);
            let may_branch = last.is_some_and(|last| last.start < name.start && last.name.epoch < name.epoch);
            if name.end <= manifest.end && !may_branch || name.start > manifest.end.max(gaps_below) {
                continue;
            }
            let unlisted = Extent { name, start: manifest.end, index_bytes: INDEX_BYTES, ..Extent::default() };
            let index = self.reader(manifest).index(&unlisted)?;
            // Other epochs at the same offsets show where a branch has left its source.
            if may_branch && index.epochs.first().is_some_and(|first| first.epoch > manifest.epoch_at(first.start)) {
                manifest.extents.last_mut().into_iter().for_each(|last| last.end = name.start);
                manifest.epochs.retain(|one| one.start < name.start);
                manifest.end = name.start;
            }
            let is_older = index.epochs.last().is_some_and(|last| last.epoch < manifest.epoch_at(manifest.end));
            if name.end > manifest.end && !is_older {
                if name.start > manifest.end && !manifest.extents.is_empty() {
                    manifest.push(lost(manifest.end..name.start, &index.extent, index.extent.first_timestamp), &[]);
                }
                manifest.push(Extent { start: name.start.max(manifest.end), ..index.extent }, &index.epochs);
            }
        }
        Ok(())
    }
}

impl Manifest {
    /// Notes that nobody has the offsets from the manifest's end up to `end`. They expire with the records before them.
    pub fn mark_lost_up_to(&mut self, end: Offset) {
        match self.extents.last() {
            Some(last) => self.push(lost(self.end..end, last, last.max_timestamp), &[]),
            None => self.raise_start(end),
        }
    }

    /// Corrects an `error` about the object of a placeholder. A replica that has lost its file `remote-log` can't tell
    /// lost records from deleted ones.
    pub fn explain(&self, error: TierError) -> TierError {
        let TierError::Missing { object } = error else { return error };
        match self.extents.iter().find(|one| one.is_placeholder() && object.ends_with(&one.name.index())) {
            Some(&Extent { start, end, .. }) => TierError::MissingOrDeleted { object, start, end },
            None => TierError::Missing { object },
        }
    }
}

impl Extent {
    /// Returns whether the extent only stands for lost records, and never had objects.
    pub fn is_placeholder(&self) -> bool {
        self.index_bytes == 0
    }
}

/// Returns a placeholder for `offsets`. Its readers get an error, and don't pass it in silence.
fn lost(offsets: Range<Offset>, neighbour: &Extent, time: Timestamp) -> Extent {
    let (Range { start, end }, Extent { mut name, youngest, .. }) = (offsets, *neighbour);
    (name.start, name.end) = (start, end);
    Extent { name, start, end, first_timestamp: time, max_timestamp: time, youngest, ..Extent::default() }
}
