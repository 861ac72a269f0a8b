//! Lists the committed offsets of all groups of a shard, for the metrics of lag.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use crate::Shard;
use crate::records::OffsetCommit;

/// The committed offsets of one group, by topic name and partition number.
type OffsetsByTopic = BTreeMap<Arc<str>, BTreeMap<i32, OffsetCommit>>;

impl Shard {
    /// Returns the groups that have committed offsets, with these offsets, in the order of the groups' names. The list
    /// begins after the group `after`, so that a caller can release the shard's lock between parts of the list.
    pub fn offsets_after(&self, after: Option<&str>) -> impl Iterator<Item = (&Arc<str>, &OffsetsByTopic)> {
        self.offsets.groups.range::<str, _>((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }
}
