//! The work in the store for a fork or an attach. The broker that leads the request does it, for each partition.

use deletion::Reason;
use host::Rng;
use metadata::topic_copy::{ChosenCut, CopyEnd, LogCut};
use record::{LeaderEpoch, Offset, Timestamp};
use tier::{Branch, Manifest, PartitionObjects, Place, TierError};

/// One partition of a fork or an attached topic. All methods block.
pub struct NewBranch<'a> {
    pub objects: PartitionObjects<'a>,
    pub source: Place,
    pub now: Timestamp,
    pub rng: &'a Rng,
}

/// The part of a fork's partition that comes from the store.
#[derive(Clone, Debug)]
pub struct RemoteCut {
    pub start: Offset,
    pub bytes: i64,
    /// The largest timestamp in the store.
    pub newest: Timestamp,
    /// The cut for the logs of the replicas.
    pub local: LogCut,
    /// `true` if the store has all records of the fork, whose local logs begin empty.
    pub is_all: bool,
}

impl NewBranch<'_> {
    /// Plans the fork that the leader has `chosen` by its local log. Writes its manifest if the store has all of it.
    pub fn plan_fork(&self, chosen: &ChosenCut, copy_end: CopyEnd, is_dry_run: bool) -> Result<RemoteCut, TierError> {
        if !is_dry_run {
            Branch::hold(self.objects, self.source)?;
        }
        let cut = LogCut { start: chosen.log.start + -chosen.log.remote_offsets, ..chosen.cut.clone() };
        let mut branch = self.up_to(&cut)?;
        if branch.manifest.end < chosen.log.start {
            return Err(TierError::local("the leader has not written the manifest yet; try again"));
        }
        let earlier_end = match copy_end {
            CopyEnd::Time(until) => branch.first_batch_after(until)?,
            CopyEnd::Offset(end) if end < chosen.log.start => Some(end.max(branch.manifest.start)),
            CopyEnd::Offset(_) | CopyEnd::All => None,
        };
        branch.truncate(earlier_end.unwrap_or(cut.end))?;
        let is_all = earlier_end.is_some() || cut.end == chosen.log.start;
        if is_all && !is_dry_run {
            branch.end_transactions(self.now, self.rng)?;
            branch.write(self.rng)?;
        }
        let Manifest { start, end, ref extents, .. } = branch.manifest;
        let empty = LogCut { start: end, end, last_epoch: LeaderEpoch::NONE, transactions: Vec::new(), ..cut };
        let newest = extents.iter().map(|extent| extent.max_timestamp).max().unwrap_or(Timestamp::NONE);
        Ok(RemoteCut {
            start,
            bytes: branch.manifest.bytes_from(start),
            newest,
            local: if is_all { empty } else { cut },
            is_all,
        })
    }

    /// Writes the manifest of a fork after its logs are staged, so that it has all that has left their disks meanwhile.
    pub fn finish_fork(&self, planned: &RemoteCut) -> Result<(), TierError> {
        if planned.is_all { Ok(()) } else { self.up_to(&planned.local)?.write(self.rng) }
    }

    fn up_to(&self, cut: &LogCut) -> Result<Branch<'_>, TierError> {
        let mut branch = Branch::read(self.objects, self.source, false)?;
        branch.manifest.raise_start(cut.start);
        branch.manifest.owner = cut.marker_epoch;
        branch.truncate(cut.end)?;
        Ok(branch)
    }

    /// Writes the manifest of an attached partition, and returns it.
    pub fn attach(&self) -> Result<Manifest, TierError> {
        Branch::hold(self.objects, self.source)?;
        let mut branch = Branch::read(self.objects, self.source, true)?;
        branch.end_transactions(self.now, self.rng)?;
        branch.write(self.rng).map(|()| branch.manifest)
    }

    /// Removes what was written for a topic that is known to be never created.
    pub fn abandon(&self) -> Result<(), TierError> {
        self.objects.release_hold(&Manifest { source: self.source, ..Manifest::default() })?;
        self.objects.purge(&Reason::StagedLogUnused, &|_| Ok(false)).map(drop)
    }
}
