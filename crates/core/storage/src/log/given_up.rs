//! Keeps the replicas equal when one of them has missed an unclean repair (ADR 47).
//!
//! Replicas compare only the ends of their logs, but a repair changes old segments. A replica that returns from a
//! snapshot, or after it was removed, may still have the given-up records. So the leader announces their offsets in a
//! marker at the end of the log, which such a replica copies before it is in sync. It then disowns its segment, and
//! all earlier ones if it has compacted with these records.
//!
//! A log gets the markers of a repair before their announcement, and an election may come in between. As a leader, it
//! then announces the repair itself. As a follower, it is compared with the leader at the offsets of all its repairs.

use std::io;
use std::ops::Range;

use record::{Batch, GivenUpAnnouncement, LeaderEpoch, Offset, ProducedBatch, Timestamp};

use super::disown::Content;
use super::{AppendError, AppendOutcomes, Log};
use crate::files::offset_gaps;
use crate::files::repair_list::ListedRepair;

impl Log {
    /// Appends markers which tell the followers that earlier records are given up.
    pub fn announce_given_up(
        &mut self,
        announcements: &[GivenUpAnnouncement],
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<(), AppendError> {
        let mut listed = Vec::new();
        let appended = announcements.iter().try_for_each(|announcement| {
            let (bytes, appended_at) = (announcement.to_batch(self.name()), Some((self.next_offset, epoch)));
            let marker = ProducedBatch::of_broker(&Batch::parse(&bytes).expect("the marker was just built"));
            self.append(&[marker], epoch, now, &mut AppendOutcomes::new())?;
            listed.push(ListedRepair { announcement: announcement.clone(), appended_at });
            Ok(())
        });
        // Afterwards, because other records get these offsets if the appends fail.
        appended.and(self.list_repairs(listed))
    }

    /// Announces the repairs whose markers this leader has without their announcements. Returns whether there were any.
    pub fn announce_unannounced(&mut self, epoch: LeaderEpoch, now: Timestamp) -> Result<bool, AppendError> {
        let mut due = self.unannounced()?;
        due.iter_mut().for_each(|one| one.offsets.end = one.offsets.end.min(self.next_offset));
        self.announce_given_up(&due, epoch, now)?;
        Ok(!due.is_empty())
    }

    /// Makes the followers compare their logs if a repair of the segment at `base_offset` may bring given-up records
    /// back. The sign for that is an announcement without offsets. Returns whether it was appended.
    pub fn announce_replacement(
        &mut self,
        base_offset: Offset,
        epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Result<bool, AppendError> {
        if !self.has_given_up_in(base_offset)? {
            return Ok(false);
        }
        let end = self.next_offset;
        self.announce_given_up(&[GivenUpAnnouncement { offsets: end..end, compacted_to: end }], epoch, now)?;
        Ok(true)
    }

    /// Returns whether a listed repair has given up offsets of the segment at `base_offset`.
    pub fn has_given_up_in(&mut self, base_offset: Offset) -> Result<bool, AppendError> {
        let next = self.shared.segments.load().from(base_offset).get(1).map(|next| next.base_offset);
        let end = next.unwrap_or(self.next_offset);
        Ok(self.listed_repairs()?.iter().any(|one| one.offsets.start < end && base_offset < one.offsets.end))
    }

    /// Disowns the segments with markers at `offsets`, where the leader has something else, and the later ones that
    /// were compacted without it. Returns `false` after a failure, which it logs.
    #[must_use]
    pub fn revoke_markers(&mut self, offsets: &Range<Offset>) -> bool {
        // Records that come back must be compacted, or a tombstone among them would leave the old values.
        let lowered =
            self.dir.lower_compacted_to(self.name(), offsets.start).and_then(|_| self.dir.write_checkpoints());
        let revoked = self.refusable(lowered).and_then(|()| match self.config.is_compacted {
            true => self.disown_compacted_from(offsets),
            false => self.disown(offsets, Content::Markers),
        });
        revoked.inspect_err(|error| self.log_failure(offsets, error)).is_ok()
    }

    /// Disowns the segments at `offsets`, and the later ones that may have lost tombstones or transaction markers which
    /// the records at these offsets need.
    fn disown_compacted_from(&mut self, offsets: &Range<Offset>) -> Result<(), AppendError> {
        // This includes a compaction that has not ended, but not those of the leaders from which the log was copied.
        let compacted_below = offset_gaps::compacted_below(self.dir.disk(), self.files().dir());
        let end = self.refusable(compacted_below)?.max(offsets.end);
        // The markers go last, so that a comparison after a crash finds them again.
        self.disown(&(end..self.next_offset), Content::Gaps)?;
        self.disown(&(offsets.start..end), Content::Any)
    }

    /// Disowns the segments with records of `repair`, for which the leader has markers. Returns `false` after a
    /// failure, which it logs.
    #[must_use]
    pub fn give_up_records(&mut self, repair: &GivenUpAnnouncement) -> bool {
        let given_up = self.has(&repair.offsets, Content::Original).and_then(|has_records| match has_records {
            true => self.disown(&repair.offsets, Content::Original).and_then(|()| self.disown_compacted(repair)),
            false => Ok(()),
        });
        given_up.inspect_err(|error| self.log_failure(&repair.offsets, error)).is_ok()
    }

    fn log_failure(&self, offsets: &Range<Offset>, error: &AppendError) {
        tracing::error!(log = self.name(), from = offsets.start.0, to = offsets.end.0, %error,
            "this replica may differ from its leader at these offsets; the broker tries again");
    }

    /// Disowns the segments that still have records which the leader's `announcements` give up, or that lost others to
    /// them. Must be called before their batches are appended, so that no crash loses an announcement.
    ///
    /// `is_from_scratch` says that all of the log is a new copy, whose compactions have seen the markers instead.
    pub fn follow_announcements(
        &mut self,
        announcements: &[GivenUpAnnouncement],
        is_from_scratch: bool,
    ) -> Result<(), AppendError> {
        for announcement in announcements {
            // Listed markers have come in the place of the records, or with a repair that has looked at compactions.
            let is_known = self.unlisted([announcement.clone()])?.is_empty()
                && self.has(&announcement.offsets, Content::Markers)?;
            self.disown(&announcement.offsets, Content::Original)?;
            // Afterwards, because no compaction begins to use a disowned segment.
            if !is_from_scratch && !is_known {
                self.disown_compacted(announcement)?;
            }
        }
        Ok(())
    }

    /// Lists the repairs of markers that the scrubber is about to copy from another replica. A follower treats unknown
    /// ones as announced to it, because it may lead before they are.
    pub fn expect_markers(&mut self, markers: &[GivenUpAnnouncement], is_follower: bool) -> Result<(), AppendError> {
        let unknown = self.unlisted(markers.iter().cloned())?;
        if is_follower {
            unknown.iter().try_for_each(|repair| self.disown_compacted(&repair.announcement))?;
        }
        self.list_repairs(unknown)
    }

    /// Disowns the segments in front of given-up records if only compactions of this replica may have used these.
    fn disown_compacted(&mut self, announcement: &GivenUpAnnouncement) -> Result<(), AppendError> {
        if self.config.is_compacted && self.refusable(self.has_compacted_with(announcement))? {
            self.disown(&(Offset(0)..announcement.offsets.start), Content::Any)?;
        }
        Ok(())
    }

    fn has_compacted_with(&self, announcement: &GivenUpAnnouncement) -> io::Result<bool> {
        let offsets = self.within_log(&announcement.offsets);
        // Unlike the checkpoint of the cleaner, this includes a compaction that has not ended.
        let compacted_below = offset_gaps::compacted_below(self.dir.disk(), self.files().dir())?;
        Ok(compacted_below.min(offsets.end) > announcement.compacted_to.max(offsets.start))
    }
}
