//! Keeps the list of a log's unclean repairs, and tells which of their announcements the log lacks.

use std::collections::BTreeMap;

use record::{GivenUpAnnouncement, Offset, ReplicatedBatches};

use super::disown::Content;
use super::{AppendError, Log};
use crate::files::repair_list::{self, ListedRepair};
use crate::segment::header_replay::replay;

impl Log {
    /// Notes that records are about to be given up without an announcement, because the log has no followers yet.
    pub fn postpone_announcements(&mut self, announcements: &[GivenUpAnnouncement]) -> Result<(), AppendError> {
        self.list_repairs(announcements.iter().map(unannounced).collect())
    }

    /// Returns the listed repairs, each with those of its offsets that the log has.
    pub fn listed_repairs(&mut self) -> Result<Vec<GivenUpAnnouncement>, AppendError> {
        let mut listed: Vec<_> = self.repairs()?.iter().map(|repair| repair.announcement.clone()).collect();
        listed.iter_mut().for_each(|one| one.offsets = self.within_log(&one.offsets));
        listed.retain(|one| !one.offsets.is_empty());
        Ok(listed)
    }

    /// Lists the repairs whose markers or announcements are among `batches`, which are about to be appended.
    pub(super) fn list_repairs_in(&mut self, batches: &ReplicatedBatches<'_>) -> Result<(), AppendError> {
        let (mut markers, mut announced) = (Vec::new(), Vec::new());
        for batch in batches.iter().filter(|batch| batch.header().attributes.is_control()) {
            let appended_at = Some((batch.header().base_offset, batch.header().partition_leader_epoch));
            markers.extend(GivenUpAnnouncement::of_marker(&batch));
            announced.extend(
                GivenUpAnnouncement::read(&batch).map(|announcement| ListedRepair { announcement, appended_at }),
            );
        }
        let unknown = self.unlisted(markers)?;
        self.list_repairs([unknown, announced].concat())
    }

    /// Lists the repairs whose announcements a truncation to `offset` is about to remove, as far as these can be read.
    /// A leader lists an announcement after its append, so the list may lack it after a crash.
    pub(super) fn list_repairs_from(&mut self, offset: Offset) -> Result<(), AppendError> {
        let mut announced = Vec::new();
        if offset > self.shared.log_start_offset() {
            let size = self.active.end(self.next_offset).position;
            // Damage must not prevent the truncation that removes it.
            let _ = replay(self.shared.segments.load().all(), size, offset, |segment, batch| {
                batch.announcement(segment).map(|announcement| announced.extend(announcement))
            });
        }
        let unknown = self.unlisted(announced)?;
        self.list_repairs(unknown)
    }

    /// Returns the announcements that the log lacks, although it has their markers.
    pub(super) fn unannounced(&mut self) -> Result<Vec<GivenUpAnnouncement>, AppendError> {
        let (repairs, mut lacking) = (self.repairs()?.to_vec(), Vec::new());
        for repair in &repairs {
            if !self.is_announced(repair, &repairs)? && self.has(&repair.announcement.offsets, Content::Markers)? {
                lacking.push(repair.announcement.clone());
            }
        }
        Ok(lacking)
    }

    /// Returns whether the log still has the announcement of `repair`. A truncation, a crash or another one of `all`
    /// repairs may have taken it, none of which changes its entry.
    fn is_announced(&self, repair: &ListedRepair, all: &[ListedRepair]) -> Result<bool, AppendError> {
        let appended_at =
            repair.appended_at.filter(|(at, epoch)| *at < self.next_offset && self.epoch_at(*at) == *epoch);
        let Some((at, _)) = appended_at else { return Ok(false) };
        // The other entry may be from before a truncation.
        let may_be_given_up = all.iter().any(|other| other.announcement.offsets.contains(&at));
        Ok(!may_be_given_up || self.has(&(at..at + 1), Content::Original)?)
    }

    /// Returns those of the repairs with `announcements` that the list lacks.
    pub(super) fn unlisted(
        &mut self,
        announcements: impl IntoIterator<Item = GivenUpAnnouncement>,
    ) -> Result<Vec<ListedRepair>, AppendError> {
        let mut unknown = Vec::new();
        for announcement in announcements {
            if !self.repairs()?.iter().chain(&unknown).any(|repair| repair.covers(&announcement)) {
                unknown.push(unannounced(&announcement));
            }
        }
        Ok(unknown)
    }

    /// Adds `new` to the list, in the place of repairs that begin at the same offsets.
    pub(super) fn list_repairs(&mut self, mut new: Vec<ListedRepair>) -> Result<(), AppendError> {
        new.retain(|repair| !repair.announcement.offsets.is_empty());
        if new.is_empty() {
            return Ok(());
        }
        let mut by_start = BTreeMap::new();
        for repair in self.repairs()?.iter().cloned().chain(new) {
            let end = repair.announcement.offsets.end;
            let replaced = by_start.insert(repair.announcement.offsets.start, repair);
            // Replicas may still differ at the rest of its offsets.
            if let Some(mut rest) = replaced.filter(|old| old.announcement.offsets.end > end) {
                rest.announcement.offsets.start = end;
                by_start.entry(end).or_insert(rest);
            }
        }
        self.store_repairs(by_start.into_values().collect())
    }

    fn repairs(&mut self) -> Result<&[ListedRepair], AppendError> {
        if self.repairs.is_none() {
            self.repairs = Some(self.refusable(repair_list::load(self.dir.disk(), self.files().dir()))?);
        }
        Ok(self.repairs.as_deref().unwrap_or_default())
    }

    fn store_repairs(&mut self, mut repairs: Vec<ListedRepair>) -> Result<(), AppendError> {
        repairs.retain(|repair| repair.announcement.offsets.end > self.shared.log_start_offset());
        self.refusable(repair_list::store(self.dir.disk(), self.files().dir(), &repairs))?;
        self.repairs = Some(repairs);
        Ok(())
    }
}

fn unannounced(announcement: &GivenUpAnnouncement) -> ListedRepair {
    ListedRepair { announcement: announcement.clone(), appended_at: None }
}
