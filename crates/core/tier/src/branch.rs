//! Gives a fork or an attached topic the uploaded records of its source.
//!
//! The branch begins with a manifest that borrows the objects of the source, which takes a few requests at any size. A
//! hold keeps the source from removing objects. The leader of the branch then copies them within the store, the newest
//! first, and releases the hold. From then on each object belongs to one partition again.

use host::Rng;
use record::{Batch, LeaderEpoch, Offset, STAMP_LEN, Timestamp, TransactionMarker, TransactionResult};
use storage::AbortedTransaction;

use crate::error::TierError;
use crate::manifest::{Extent, Manifest};
use crate::names::{ObjectName, Place};
use crate::partition_objects::{PartitionObjects, StoredManifest};
use crate::upload::SegmentUpload;

/// The first manifest of a new partition, before it is written.
pub struct Branch<'a> {
    objects: PartitionObjects<'a>,
    pub manifest: Manifest,
}

impl<'a> Branch<'a> {
    /// Writes the hold of the new partition with these `objects` into the prefix of `source`.
    pub fn hold(objects: PartitionObjects<'_>, source: Place) -> Result<(), TierError> {
        let text = b"A fork or an attached topic still reads the objects in this prefix.\n";
        PartitionObjects { place: source, ..objects }.put(&objects.place.hold_name(), text)
    }

    /// Begins with all that the store has of `source`. Without a [hold](Branch::hold), that may be gone at any time.
    /// If its manifest `may_be_outdated`, all objects are listed.
    pub fn read(objects: PartitionObjects<'a>, source: Place, may_be_outdated: bool) -> Result<Branch<'a>, TierError> {
        let of_source = PartitionObjects { place: source, ..objects };
        let mut manifest = of_source.read_manifest()?.manifest;
        if manifest.borrowed_below > Offset(0) {
            return Err(TierError::StillBorrowing);
        }
        let gaps_below = if manifest.exists() { Offset(0) } else { Offset(i64::MAX) };
        if may_be_outdated || !manifest.exists() {
            of_source.add_unlisted(&mut manifest, gaps_below)?;
        }
        if !manifest.exists() {
            manifest.raise_start(manifest.extents.first().map_or(Offset(0), |first| first.start));
        }
        let writers = manifest.extents.iter().map(|extent| extent.name.epoch);
        let owner = LeaderEpoch(writers.fold(manifest.owner, LeaderEpoch::max).0.saturating_add(1));
        Ok(Branch { objects, manifest: Manifest { source, borrowed_below: manifest.end, owner, ..manifest } })
    }

    /// Returns the offset of the first batch with a timestamp after `until`.
    pub fn first_batch_after(&self, until: Timestamp) -> Result<Option<Offset>, TierError> {
        let (reader, Manifest { start, end, .. }) = (self.objects.reader(&self.manifest), &self.manifest);
        let later = reader.offset_for_timestamp(*start..*end, Timestamp(until.0.saturating_add(1)))?;
        let batch = later.map(|(offset, _)| reader.read(offset..*end, 0)).transpose()?.flatten();
        Ok(batch.map(|batch| batch.offsets().start.max(*start)))
    }

    /// Leaves out the records from `end` on, which is the first offset of a batch.
    pub fn truncate(&mut self, end: Offset) -> Result<(), TierError> {
        let manifest = &mut self.manifest;
        if end >= manifest.end {
            return Ok(());
        }
        self.objects.unfold(manifest, manifest.extents.partition_point(|extent| extent.end <= end))?;
        manifest.extents.retain(|extent| extent.start.max(manifest.start) < end);
        if let Some(&last) = manifest.extents.last().filter(|last| last.end > end) {
            let reader = self.objects.reader(manifest);
            let max_timestamp = reader.max_timestamp(last.start..end)?;
            let bytes = reader.index(&last)?.chunks_in(last.start..end).map(|one| i64::from(one.range.len)).sum();
            drop(reader);
            manifest.extents.pop();
            manifest.extents.push(Extent { end, records_end: last.records_end.min(end), bytes, max_timestamp, ..last });
        }
        manifest.epochs.retain(|one| one.start < end);
        (manifest.start, manifest.end, manifest.borrowed_below) = (manifest.start.min(end), end, end);
        Ok(())
    }

    /// Adds a marker for each transaction that is open at the end, with the result that it has in the source.
    pub fn end_transactions(&mut self, now: Timestamp, rng: &Rng) -> Result<(), TierError> {
        let (reader, Manifest { end, owner, .. }) = (self.objects.reader(&self.manifest), &self.manifest);
        let Some(last) = reader.segment_before(*end)? else { return Ok(()) };
        let producers = reader.producers_at(&last, last.end)?.only_open();
        let of_source = reader.index(&last)?.aborted_in(last.end..last.end);
        let Some(last_stable_offset) = producers.in_transactions().filter_map(|one| one.transaction_start).min() else {
            return Ok(());
        };
        let (mut markers, mut aborted) = (Vec::new(), Vec::new());
        for (last_offset, open) in (end.0..).map(Offset).zip(producers.in_transactions()) {
            let abort = of_source.iter().find(|one| one.producer_id == open.id);
            aborted.extend(abort.map(|abort| AbortedTransaction { last_offset, last_stable_offset, ..*abort }));
            let result = if abort.is_some() { TransactionResult::Abort } else { TransactionResult::Commit };
            let mut bytes = TransactionMarker { result, coordinator_epoch: 0 }.to_batch(open.id, open.epoch, now);
            let stamp = record::stamp(parsed(&bytes).header(), last_offset, *owner);
            bytes[..STAMP_LEN].copy_from_slice(&stamp);
            markers.push(bytes);
        }
        drop(reader);
        let name = ObjectName::new(*end..*end + markers.len() as i64, *owner, rng);
        let mut upload = SegmentUpload::new(self.objects, name, producers, aborted);
        markers.iter().try_for_each(|marker| upload.add(&parsed(marker)))?;
        let index = upload.finish(now)?;
        self.manifest.push(index.extent, &index.epochs);
        Ok(())
    }

    /// Writes the manifest. The first leader of the new partition needs a later epoch than its owner.
    pub fn write(&self, rng: &Rng) -> Result<(), TierError> {
        let first = Manifest {
            sequence: 0,
            topic_id: self.objects.place.log,
            branch_epoch: self.manifest.owner,
            ..self.manifest.clone()
        };
        self.objects.write_manifest(&mut StoredManifest::default(), first, rng)
    }
}

fn parsed(bytes: &[u8]) -> Batch<'_> {
    Batch::parse(bytes).expect("the batch was just built")
}

impl PartitionObjects<'_> {
    /// Takes the next step of a branch to objects of its own, and changes `manifest`, which the caller then writes.
    /// Returns the number of copied bytes.
    pub fn copy_borrowed(&self, manifest: &mut Manifest) -> Result<i64, TierError> {
        let Some(segment) = self.reader(manifest).segment_before(manifest.borrowed_below)? else {
            self.release_hold(manifest)?;
            (manifest.source, manifest.borrowed_below) = (Place::default(), Offset(0));
            return Ok(0);
        };
        let source = PartitionObjects { place: manifest.source, ..*self };
        let page = manifest.extents.iter().find(|extent| extent.is_page && extent.start == segment.start);
        for extent in std::iter::once(&segment).chain(page) {
            for name in extent.object_names() {
                match self.store.at(&source.place.key(&name), |store, from| store.copy(from, &self.place.key(&name))) {
                    Err(error) if !error.is_loss() => return Err(error),
                    _ => {}
                }
            }
            // S3 may report a failed copy as a success. But what the source has lost must not keep the rest borrowed.
            if let Err(error) = self.check_presence(extent) {
                source.check_presence(extent).err().filter(TierError::is_loss).ok_or(error)?;
            }
        }
        manifest.borrowed_below = segment.start;
        Ok(segment.bytes)
    }
}
