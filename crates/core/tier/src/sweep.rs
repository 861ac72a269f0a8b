//! Removes objects: those below the log start offset, those of failed uploads, and all of a deleted topic.
//!
//! A sweep removes an unlisted object only if it has expired, or if listed objects have all its offsets.
//! A sweep therefore keeps newer objects when an old manifest was restored from a backup of the bucket.

use std::collections::BTreeSet;
use std::ops::Range;

use deletion::Reason;
use record::Offset;
use record::planted::{self, Bug};

use crate::error::TierError;
use crate::manifest::{Extent, Manifest};
use crate::names::{HOLD, MANIFEST, ObjectName, Place};
use crate::partition_objects::PartitionObjects;

/// Returns whether the branch at a place will never release its hold.
type IsGone<'a> = &'a dyn Fn(Place) -> Result<bool, TierError>;

/// The differences between a manifest and the objects that a comparison has left.
pub struct Differences {
    /// The first listed segment that lacks an object.
    pub incomplete: Option<Extent>,
    /// The offset that the manifest must reach before the objects of another failed upload can go.
    pub unlisted_end: Option<Offset>,
}

impl PartitionObjects<'_> {
    /// Returns whether a branch still reads the objects. Removes the holds of branches that `is_gone` accepts.
    pub fn is_held(&self, is_gone: IsGone<'_>) -> Result<bool, TierError> {
        let mut is_held = false;
        for name in self.names(HOLD, |_| false)? {
            match self.place.holder(&name) {
                Some(holder) if is_gone(holder)? => self.discard(&name, &Reason::Outdated)?,
                holder => is_held |= holder.is_some(),
            }
        }
        Ok(is_held)
    }

    /// Removes the objects below `start`, which the manifest has had as [`Manifest::first_needed`].
    pub fn discard_below(&self, manifest: &Manifest, start: Offset) -> Result<(), TierError> {
        let first = manifest.extents.first().map(|first| first.name);
        // A branch uses only the beginning of its last copy.
        let is_unused_copy = |name: ObjectName| name.epoch < manifest.branch_epoch && Some(name) != first;
        let names = self.names("", |name| ObjectName::parse(name).is_some_and(|name| name.start >= start))?;
        let has_expired =
            |name: &&String| ObjectName::parse(name).is_some_and(|one| one.end <= start || is_unused_copy(one));
        names.iter().filter(has_expired).try_for_each(|name| self.discard(name, &Reason::BelowLogStart))
    }

    /// Compares all objects with `manifest`, whose owner is the caller, and removes those of failed uploads. `start` is
    /// that of [`PartitionObjects::discard_below`].
    pub fn reconcile(&self, manifest: &Manifest, start: Offset) -> Result<Differences, TierError> {
        let (names, reader) = (self.names("", |_| false)?, self.reader(manifest));
        let (mut listed, mut incomplete) = (BTreeSet::new(), None);
        let mut covered: Vec<Range<Offset>> = std::iter::once(Offset(0)..start).collect();
        reader.find_segment(&(manifest.start..manifest.end), &|_| true, &mut |segment| {
            listed.insert(segment.name);
            match covered.last_mut() {
                _ if reader.home(segment) != self.place => {}
                _ if segment.object_names().any(|name| names.binary_search(&name).is_err()) => {
                    incomplete.get_or_insert(*segment);
                }
                Some(last) if last.end >= segment.start => last.end = segment.end,
                _ => covered.push(segment.start..segment.end),
            }
            Ok(None::<()>)
        })?;
        // An unlisted page expires with its offsets: a follower's older manifest may still lead to it.
        for name in names.iter().filter(|name| !name.ends_with(".page") && !planted::is(Bug::FailedUploadsStay)) {
            let Some(object) = ObjectName::parse(name).filter(|object| object.epoch <= manifest.owner) else {
                continue;
            };
            let is_covered = covered.iter().any(|offsets| offsets.start <= object.start && object.end <= offsets.end);
            if is_covered && (!listed.contains(&object) || name.ends_with(".tmp")) {
                self.discard(name, &Reason::Unfinished)?;
            }
        }
        let ends = names.iter().filter_map(|name| ObjectName::parse(name)).map(|object| object.end);
        Ok(Differences { incomplete, unlisted_end: ends.filter(|end| *end > manifest.end).min() })
    }

    /// Removes all objects of the partition, unless it [is held](PartitionObjects::is_held). Returns `true` if there
    /// were none. Objects that Ottla has not written stay.
    pub fn purge(&self, reason: &Reason, is_gone: IsGone<'_>) -> Result<bool, TierError> {
        if self.is_held(is_gone)? {
            return Ok(false);
        }
        let names = self.names("", |_| false)?;
        let manifests: Vec<_> = names.iter().filter(|name| name.trim_end_matches(".tmp") == MANIFEST).collect();
        if !manifests.is_empty() {
            self.release_hold(&self.read_manifest()?.manifest)?;
            manifests.iter().try_for_each(|name| self.discard(name, reason))?;
            // A branch writes its hold before it reads the manifest, so one that has read it shows now.
            if self.is_held(is_gone)? {
                return Ok(false);
            }
        }
        let objects: Vec<_> = names.iter().filter(|name| ObjectName::parse(name).is_some()).collect();
        objects.iter().try_for_each(|name| self.discard(name, reason))?;
        self.store.discard_empty_folder(&self.place.key(""));
        Ok(manifests.is_empty() && objects.is_empty())
    }

    /// Removes the objects of the upload `name`, which no manifest has listed.
    pub fn discard_upload(&self, name: ObjectName) -> Result<(), TierError> {
        let mut names = self.names(&name.to_string(), |_| false)?;
        names.retain(|one| ObjectName::parse(one) == Some(name));
        names.iter().try_for_each(|one| self.discard(one, &Reason::Unfinished))
    }

    /// Lets the source of a branch with this `manifest` remove objects again.
    pub fn release_hold(&self, manifest: &Manifest) -> Result<(), TierError> {
        let source = PartitionObjects { place: manifest.source, ..*self };
        if manifest.has_source() { source.discard(&self.place.hold_name(), &Reason::Outdated) } else { Ok(()) }
    }
}
