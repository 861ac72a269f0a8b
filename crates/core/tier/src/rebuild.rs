//! Lists uploaded segments again whose manifest is lost or was replaced by an older one.
//!
//! An index is written after the batches of its segment, and only committed records are uploaded. So each index stands
//! for a whole and valid segment, even if no manifest has ever listed it.

use std::cmp::Reverse;

use record::Offset;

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
        for name in names {
            if name.end <= manifest.end || name.start > manifest.end.max(gaps_below) {
                continue;
            }
            let start = name.start.max(manifest.end);
            let index =
                self.reader(manifest).index(&Extent { name, start, index_bytes: INDEX_BYTES, ..Extent::default() })?;
            manifest.push(Extent { start, ..index.extent }, &index.epochs);
        }
        Ok(())
    }
}
