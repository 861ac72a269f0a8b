//! The list of a partition's uploaded records, and the decisions that need nothing else.

use std::sync::Arc;

use record::{LeaderEpoch, Offset, Timestamp, Uuid};
use wire::Message;

use crate::names::{ObjectName, Place};

/// The number of segments that move from the manifest to a page.
const PAGE_SEGMENTS: usize = 256;

/// The records that the store has of one partition. The default stands for a manifest that was never written.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct Manifest {
    /// The epoch of the leader that may change the manifest.
    #[kafka(default = LeaderEpoch::NONE)]
    pub owner: LeaderEpoch,
    /// The number of writes. Without it, an earlier content could return, and its ETag with it.
    pub sequence: i64,
    /// The name, the number of partitions and the configs of the topic, for an attach.
    pub topic: Arc<str>,
    pub partitions: i32,
    pub configs: Vec<StoredConfig>,
    /// The id of the topic whose leader has written the manifest. An undelete changes it.
    pub topic_id: Uuid,
    /// The log start offset. It rises before objects are removed.
    pub start: Offset,
    /// The offset at which the next upload begins.
    pub end: Offset,
    pub epochs: Vec<EpochStart>,
    /// The segments and pages, ascending. The leader's log had no records between two of them.
    pub extents: Vec<Extent>,
    /// The partition of which this one is a branch, as long as it has a hold there; otherwise the default.
    pub source: Place,
    /// The offset below which the objects are still only in the prefix of `source`.
    pub borrowed_below: Offset,
    /// The epoch with which a branch began. Objects with earlier epochs in their names are copies.
    #[kafka(default = LeaderEpoch::NONE)]
    pub branch_epoch: LeaderEpoch,
}

/// One config of the topic in a manifest.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct StoredConfig {
    pub name: Arc<str>,
    pub value: Arc<str>,
}

/// A leader epoch with the offset of its first record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub struct EpochStart {
    pub epoch: LeaderEpoch,
    pub start: Offset,
}

/// An uploaded segment, or a page that lists segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub struct Extent {
    pub name: ObjectName,
    pub is_page: bool,
    /// The offsets that count. A branch or a rebuilt manifest may use fewer than the objects have.
    pub start: Offset,
    pub end: Offset,
    /// The offset after the last batch that is neither a marker nor aborted. Later offsets are no lag.
    pub records_end: Offset,
    /// The offset after the last batch in the objects, and the checksum in its header.
    pub last_batch_end: Offset,
    pub last_batch_crc: i32,
    /// The size of the batches.
    pub bytes: i64,
    /// The number of a segment's objects with batches.
    pub objects: i32,
    /// The size of the `.meta` or `.page` object.
    pub index_bytes: i64,
    /// The largest timestamp of the first batch.
    pub first_timestamp: Timestamp,
    pub max_timestamp: Timestamp,
    /// The time from which the retention counts: the largest timestamp, or without one the time of the upload.
    pub youngest: Timestamp,
}

/// The content of a `.page` object.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct Page {
    pub segments: Vec<Extent>,
}

/// The content of a log's file `remote-log`. With it, a replica knows its log start offset without the store.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ReplicaNote {
    /// The id of the remote log. A file with another id says nothing.
    pub log: Uuid,
    /// The offset below which records have expired or were deleted. It may be ahead of the manifest's.
    pub start: Offset,
    /// The latest manifest that the replica has read or written.
    pub manifest: Manifest,
}

impl Manifest {
    pub fn exists(&self) -> bool {
        self.sequence > 0
    }

    pub fn is_newer_than(&self, other: &Manifest) -> bool {
        (self.owner, self.sequence) > (other.owner, other.sequence)
    }

    pub fn has_source(&self) -> bool {
        self.source != Place::default()
    }

    /// Returns the extents that end after `offset`.
    pub fn from(&self, offset: Offset) -> &[Extent] {
        &self.extents[self.extents.partition_point(|extent| extent.end <= offset)..]
    }

    /// Returns the size of the extents that end after `offset`.
    pub fn bytes_from(&self, offset: Offset) -> i64 {
        self.from(offset).iter().map(|extent| extent.bytes).sum()
    }

    /// Returns the offset below which no object is needed.
    pub fn first_needed(&self) -> Offset {
        self.extents.first().map_or(self.start, |first| first.start.min(self.start))
    }

    /// Returns the leader epoch of the record at `offset`; [`LeaderEpoch::NONE`] below all epochs.
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        let after = self.epochs.partition_point(|one| one.start <= offset);
        after.checked_sub(1).map_or(LeaderEpoch::NONE, |at| self.epochs[at].epoch)
    }

    /// Returns the largest epoch up to `epoch` with its end offset, among the records below `end` (KIP-279).
    pub fn end_of_epoch(&self, epoch: LeaderEpoch, end: Offset) -> (LeaderEpoch, Offset) {
        let after = self.epochs.partition_point(|one| one.epoch <= epoch && one.start < end);
        let found = after.checked_sub(1).map_or(epoch, |at| self.epochs[at].epoch);
        (found, self.epochs.get(after).map_or(end, |next| next.start.min(end)))
    }

    /// Adds an uploaded segment, whose batches have these `epochs`.
    pub fn push(&mut self, segment: Extent, epochs: &[EpochStart]) {
        assert!(self.end <= segment.start && segment.start < segment.end, "extents follow each other");
        let latest = self.epochs.last().map_or(LeaderEpoch::NONE, |last| last.epoch);
        self.epochs.extend(epochs.iter().filter(|one| one.epoch > latest));
        self.end = segment.end;
        self.extents.push(segment);
    }

    /// Raises the log start offset to `start`, and drops the extents below.
    pub fn raise_start(&mut self, start: Offset) {
        self.start = self.start.max(start);
        self.end = self.end.max(self.start);
        self.extents.retain(|extent| extent.end > self.start);
        self.epochs.drain(..self.epochs.partition_point(|one| one.start <= self.start).saturating_sub(1));
    }

    /// Returns the index of the first of the last segments, if they fill a page. The very first one stays in the
    /// manifest, so that retention needs no request.
    pub(crate) fn full_page(&self) -> Option<usize> {
        let first = self.extents.iter().rposition(|extent| extent.is_page).unwrap_or(0) + 1;
        (self.extents.len() >= first + PAGE_SEGMENTS && !self.has_source()).then_some(first)
    }

    /// Returns the log start offset after retention, which was `start`. Whole extents expire if they are older than
    /// `cutoff`, or if they fit into the `surplus` of bytes.
    pub fn retained_from(&self, start: Offset, cutoff: Timestamp, mut surplus: i64) -> Offset {
        let stays = |extent: &&Extent| {
            surplus = surplus.saturating_sub(extent.bytes);
            surplus < 0 && extent.youngest >= cutoff
        };
        self.from(start).iter().find(stays).map_or(self.end, |first| first.start).max(start)
    }

    /// Returns the first offset from `from` on that may have a record, with an estimate of its timestamp.
    pub fn estimate(&self, from: Offset) -> Option<(Offset, Timestamp)> {
        let extent = self.from(from).iter().find(|extent| extent.records_end > from.max(extent.start))?;
        let (offset, first) = (from.max(extent.start), i128::from(extent.first_timestamp.0));
        let passed = (i128::from(extent.max_timestamp.0) - first) * i128::from(offset - extent.start);
        Some((offset, Timestamp((first + passed / i128::from((extent.end - extent.start - 1).max(1))) as i64)))
    }
}

impl Extent {
    /// Returns the entry for a page with these `segments`.
    pub(crate) fn of_page(name: ObjectName, segments: &[Extent], index_bytes: usize) -> Extent {
        let join = |page: Extent, next: &Extent| Extent {
            end: next.end,
            last_batch_end: next.last_batch_end,
            last_batch_crc: next.last_batch_crc,
            records_end: page.records_end.max(next.records_end),
            bytes: page.bytes + next.bytes,
            max_timestamp: page.max_timestamp.max(next.max_timestamp),
            youngest: page.youngest.max(next.youngest),
            ..page
        };
        let joined = segments[1..].iter().fold(segments[0], join);
        Extent { name, is_page: true, objects: 0, index_bytes: index_bytes as i64, ..joined }
    }

    /// Returns whether all offsets in the objects count.
    pub fn is_whole(&self) -> bool {
        (self.start, self.end) == (self.name.start, self.name.end)
    }

    /// Returns the names of the extent's own objects, the index or the page last.
    pub(crate) fn object_names(&self) -> impl Iterator<Item = String> {
        let last = if self.is_page { self.name.page() } else { self.name.index() };
        (0..self.objects).map(|number| self.name.batches(number)).chain([last])
    }
}

#[cfg(test)]
mod tests;
