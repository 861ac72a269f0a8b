//! The roles of a partition. [`Partition`] itself has what clients need: appends, reads and offsets. Each other part of
//! the node takes the role for its work, and gets the methods of that role alone.

use std::sync::Arc;

use super::Partition;

/// A partition for the node that has its replica: it applies the metadata, and ends the service.
#[derive(Clone, Copy)]
pub struct Hosting<'a>(pub(super) &'a Arc<Partition>);

/// A partition for the work of its leader: the progress of the followers, and the ISR.
#[derive(Clone, Copy)]
pub struct Leading<'a>(pub(super) &'a Arc<Partition>);

/// A partition for the work of a follower: it copies the log of the leader, and removes what differs.
#[derive(Clone, Copy)]
pub struct Following<'a>(pub(super) &'a Arc<Partition>);

/// A partition for the work in the background: retention, compaction, checks and repairs.
#[derive(Clone, Copy)]
pub struct Upkeep<'a>(pub(super) &'a Partition);

/// A partition for the work with its records in tiered storage.
#[derive(Clone, Copy)]
pub struct Tiering<'a>(pub(super) &'a Arc<Partition>);

/// A partition for a link or a restore, which choose the offsets of their records.
#[derive(Clone, Copy)]
pub struct Importing<'a>(pub(super) &'a Arc<Partition>);

impl Partition {
    /// Returns the partition in the role [`Hosting`].
    pub fn hosting(self: &Arc<Self>) -> Hosting<'_> {
        Hosting(self)
    }

    /// Returns the partition in the role [`Leading`].
    pub fn leading(self: &Arc<Self>) -> Leading<'_> {
        Leading(self)
    }

    /// Returns the partition in the role [`Following`].
    pub fn following(self: &Arc<Self>) -> Following<'_> {
        Following(self)
    }

    /// Returns the partition in the role [`Upkeep`].
    pub fn upkeep(&self) -> Upkeep<'_> {
        Upkeep(self)
    }

    /// Returns the partition in the role [`Tiering`].
    pub fn tiering(self: &Arc<Self>) -> Tiering<'_> {
        Tiering(self)
    }

    /// Returns the partition in the role [`Importing`].
    pub fn importing(self: &Arc<Self>) -> Importing<'_> {
        Importing(self)
    }
}
