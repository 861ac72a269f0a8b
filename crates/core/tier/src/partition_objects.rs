//! The objects of one partition, and the conditional writes of its manifest.

use std::ops::ControlFlow;

use deletion::Reason;
use host::Rng;
use record::planted::{self, Bug};
use store::{Condition, Version};

use crate::encoding::{decode, encode};
use crate::error::TierError;
use crate::manifest::{Extent, Manifest, Page};
use crate::names::{MANIFEST, ObjectName, Place};
use crate::object_store::ObjectStore;
use crate::reader::RemoteReader;

/// The largest size of a manifest, which suffices for ten million segments.
const MANIFEST_BYTES_MAX: u64 = 4_000_000;

/// The objects of one partition in a store.
#[derive(Clone, Copy)]
pub struct PartitionObjects<'a> {
    pub store: &'a dyn ObjectStore,
    pub place: Place,
}

/// A manifest, and the state in which the next write expects its object.
#[derive(Clone, Debug, Default)]
pub struct StoredManifest {
    pub manifest: Manifest,
    version: Option<Version>,
}

impl<'a> PartitionObjects<'a> {
    /// Returns a reader that downloads each part when it is needed.
    pub fn reader(&self, manifest: &'a Manifest) -> RemoteReader<'a> {
        let store = self.store;
        RemoteReader { place: self.place, manifest, load: Box::new(move |part| part.download(store, None)) }
    }

    /// Reads the manifest. A missing or damaged one is returned as one that was never written.
    pub fn read_manifest(&self) -> Result<StoredManifest, TierError> {
        let key = self.place.key(MANIFEST);
        let object = match self.store.at(&key, |store, key| store.get(key, MANIFEST_BYTES_MAX)) {
            Err(TierError::Missing { .. }) => return Ok(StoredManifest::default()),
            object => object?,
        };
        let manifest = match decode(&object.bytes, self.store.name_of(&key)) {
            Err(TierError::Damaged { .. }) => Manifest::default(),
            manifest => manifest?,
        };
        Ok(StoredManifest { manifest, version: Some(object.version) })
    }

    /// Replaces the manifest `stored` by `next`, unless somebody else has replaced it.
    ///
    /// # Errors
    /// The write may have happened, or may happen later. So nothing that `next` lists may be removed.
    pub fn write_manifest(&self, stored: &mut StoredManifest, mut next: Manifest, rng: &Rng) -> Result<(), TierError> {
        self.unfold(&mut next, 0)?;
        next.raise_start(next.start);
        if let Some(first) = next.full_page() {
            let page = Page { segments: next.extents.split_off(first) };
            let offsets = page.segments[0].start..page.segments[page.segments.len() - 1].end;
            let (name, bytes) = (ObjectName::new(offsets, next.owner, rng), encode(&page));
            self.put(&name.page(), &bytes)?;
            next.extents.push(Extent::of_page(name, &page.segments, bytes.len()));
        }
        next.sequence += 1;
        let condition = match &stored.version {
            _ if planted::is(Bug::ManifestsAreOverwritten) => Condition::Always,
            Some(version) => Condition::Unchanged(version),
            None => Condition::Absent,
        };
        let version =
            self.store.at(&self.place.key(MANIFEST), |store, key| store.put(key, &encode(&next), condition))?;
        *stored = StoredManifest { manifest: next, version: Some(version) };
        Ok(())
    }

    /// Replaces the extent with this `number` by its segments, if it is a page.
    pub(crate) fn unfold(&self, manifest: &mut Manifest, number: usize) -> Result<(), TierError> {
        if let Some(page) = manifest.extents.get(number).filter(|extent| extent.is_page) {
            let page = self.reader(manifest).page(page)?;
            manifest.extents.splice(number..=number, page.segments.iter().copied());
        }
        Ok(())
    }

    /// Checks that the store has each object of `extent` in this prefix, up to its last byte.
    pub fn check_presence(&self, extent: &Extent) -> Result<(), TierError> {
        let without_source = Manifest::default();
        let reader = self.reader(&without_source);
        if extent.is_page {
            return reader.page(extent).map(drop);
        }
        let index = reader.index(extent)?;
        index.chunks.chunk_by(|one, next| one.range.object == next.range.object).try_for_each(|of_object| {
            let last = of_object[of_object.len() - 1].range;
            let (key, end) = (self.place.key(&index.extent.name.batches(last.object)), last.bytes().end);
            self.store.at(&key, |store, key| store.stream(key, end - 1..end, &mut |_| ()))
        })
    }

    pub(crate) fn put(&self, name: &str, bytes: &[u8]) -> Result<(), TierError> {
        self.store.at(&self.place.key(name), |store, key| store.put(key, bytes, Condition::Always)).map(drop)
    }

    pub(crate) fn discard(&self, name: &str, reason: &Reason) -> Result<(), TierError> {
        self.store.at(&self.place.key(name), |store, key| store.discard(key, reason))
    }

    /// Returns the names that begin with `prefix`, ascending, up to the first one that `ends` accepts.
    pub(crate) fn names(&self, prefix: &str, ends: impl Fn(&str) -> bool) -> Result<Vec<String>, TierError> {
        let (folder, mut names) = (self.place.key(""), Vec::new());
        let mut visit = |key: &str| {
            let name = key.strip_prefix(&folder).unwrap_or_default();
            if ends(name) {
                return ControlFlow::Break(());
            }
            names.push(name.to_owned());
            ControlFlow::Continue(())
        };
        self.store.at(&self.place.key(prefix), |store, prefix| store.list(prefix, &mut visit))?;
        names.sort();
        Ok(names)
    }
}
