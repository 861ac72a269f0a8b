//! One round of a tiered replica: finds what is due, reads the manifest, and does it.
//!
//! `leader` and `follower` agree with the manifest, `uploads` and `sweeps` change the store, and `local` moves the
//! start of the local log.

mod follower;
mod leader;
mod local;
mod sweeps;
mod uploads;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use config::TopicTiering;
use record::{LeaderEpoch, Offset, Timestamp};
use replica_runtime::partition::{Partition, TieredReplica};
use tier::{PartitionObjects, StoredManifest, TierError};

use crate::context::Tiering;

/// The longest pause after a round that has failed, or that has not given clients what they wait for.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The time from which rounds that upload nothing of what is due are a fault, whatever has ended them.
const STUCK_MAX: Duration = Duration::from_secs(10);
/// The largest number of segments that one step of a round handles, so that other partitions get their turns.
const SEGMENTS_PER_ROUND: usize = 64;
/// The size of the segments after which a step of a round takes no more.
const BYTES_PER_ROUND: i64 = 256 << 20;

type Step = Result<(), TierError>;

struct Round<'a> {
    tiering: &'a Tiering,
    partition: &'a Arc<Partition>,
    tiered: &'a TieredReplica,
    objects: PartitionObjects<'a>,
    settings: TopicTiering,
    epoch: LeaderEpoch,
    /// `true` if this broker is the elected leader in `epoch`, even if it doesn't serve clients yet.
    leads: bool,
    is_urgent: bool,
    /// The leader's manifest.
    stored: StoredManifest,
    /// The offset from which this round has uploaded.
    uploaded_from: Option<Offset>,
}

/// Returns whether clients or the replication wait until the replica has read the manifest.
pub fn is_urgent(partition: &Partition, tiered: &TieredReplica) -> bool {
    let lacks_manifest = partition.local_start() > partition.log_start_offset().max(tiered.records().manifest.end);
    let work = tiered.work();
    lacks_manifest || work.is_deferred || work.leaders_local_start.is_some()
}

impl Tiering {
    /// Does what is due for `partition`, and keeps the result in its state. Calls for one partition must not overlap.
    pub fn run_round(&self, partition: &Arc<Partition>) {
        let Some(tiered) = partition.tiered().filter(|_| !partition.is_retired() && !partition.dir().failed()) else {
            return;
        };
        tiered.work().due_at = self.store.clock.monotonic().saturating_add(self.store.settings().interval);
        partition.note_remote_records();
        let result = Round::new(self, partition, &tiered).and_then(Round::run);
        let result = result.map_err(|error| tiered.records().manifest.explain(error));
        let result = match (self.is_stuck(&tiered), result) {
            (true, Ok(()) | Err(TierError::Interrupted)) => Err(TierError::NoProgress),
            (_, result) => result,
        };
        // A broker that only reads would repeat its requests each second.
        let may_succeed = result == Err(TierError::Interrupted) && self.store.claim().problem().is_none();
        let is_unfinished = may_succeed || is_urgent(partition, &tiered);
        let mut work = tiered.work();
        if is_unfinished || result.is_err() && work.problem.is_none() {
            work.due_at = work.due_at.min(self.store.clock.monotonic() + RETRY_PAUSE);
        }
        if result == Err(TierError::Interrupted) || partition.is_retired() {
            return;
        }
        let had_problem = std::mem::replace(&mut work.problem, result.clone().err()).is_some();
        drop(work);
        match (result, had_problem, partition.reader().log_name()) {
            (Err(error), false, log) => tracing::error!(log, %error, "tiered storage fails for a partition"),
            (Ok(()), true, log) => tracing::info!(log, "tiered storage works again for a partition"),
            _ => {}
        }
    }

    /// Returns whether the rounds up to the one that has just ended have long uploaded nothing of what is due.
    fn is_stuck(&self, tiered: &TieredReplica) -> bool {
        let (end, now) = (tiered.records().manifest.end, self.store.clock.monotonic());
        // The node reports these causes once, and not for each partition.
        let may_upload = self.store.works() && self.store.claim().allows_changes();
        let mut work = tiered.work();
        let earlier = work.stuck.filter(|(stuck_at, _)| *stuck_at == end);
        work.stuck = (may_upload && work.behind_since.is_some()).then(|| earlier.unwrap_or((end, now)));
        work.stuck.is_some_and(|(_, since)| now >= since + STUCK_MAX)
    }
}

impl<'a> Round<'a> {
    fn new(
        tiering: &'a Tiering,
        partition: &'a Arc<Partition>,
        tiered: &'a TieredReplica,
    ) -> Result<Round<'a>, TierError> {
        let store = tiering.store.objects().map_err(|_| TierError::Interrupted)?;
        let objects = PartitionObjects { store, place: tiered.place };
        let (epoch, leads) = partition.elected(tiered);
        let is_urgent = is_urgent(partition, tiered);
        let (settings, stored) = (partition.tiering_settings(), StoredManifest::default());
        Ok(Round {
            tiering,
            partition,
            tiered,
            objects,
            settings,
            epoch,
            leads,
            is_urgent,
            stored,
            uploaded_from: None,
        })
    }

    fn run(mut self) -> Step {
        if self.is_urgent {
            self.read_manifest()?;
            if !is_urgent(self.partition, self.tiered) {
                self.tiered.hurry();
            }
            return Ok(());
        }
        let release_end = self.release_end()?;
        let upload_end = self.upload_end(release_end)?;
        let sweep_start = self.due_sweep();
        let has_segments = release_end > self.partition.local_start() || upload_end.is_some();
        if !has_segments && sweep_start.is_none() && !self.needs_manifest() {
            return self.download();
        }
        if let Err(error) = self.read_manifest() {
            self.make_room_after(&error)?;
            // The way out of tiered storage needs only the replica's own copy of the manifest.
            return self.download().and(Err(error));
        }
        // No step keeps the others from running: a full store needs its deletions, and a full disk its releases.
        let results = [
            self.retry_unreadable(),
            upload_end.map_or(Ok(()), |end| self.upload(end)),
            self.copy_borrowed(),
            self.release(release_end),
            self.download(),
            sweep_start.map_or(Ok(()), |start| self.sweep(start)),
        ];
        let errors = results.into_iter().filter_map(Result::err);
        errors.min_by_key(|error| *error == TierError::Interrupted).map_or(Ok(()), Err)
    }

    fn needs_manifest(&self) -> bool {
        let (manifest, work) = (self.tiered.records().manifest, self.tiered.work().clone());
        let is_outdated = self.leads && (work.owned_in != Some(self.epoch) || self.updated(&manifest) != *manifest);
        is_outdated || !manifest.exists() || manifest.has_source() || work.unreadable.is_some()
    }

    fn read_manifest(&mut self) -> Step {
        // The node reports a store that is away once, and not for each partition. An urgent round doesn't wait
        // for the node's first check.
        let store = &self.tiering.store;
        if store.works() {
            store.checked_objects()?;
        } else if !self.is_urgent || store.problem().is_some() || store.checked_objects().is_err() {
            return Err(TierError::Interrupted);
        }
        self.stored = self.objects.read_manifest()?;
        if self.leads { self.own_manifest() } else { self.follow_manifest() }
    }

    /// Downloads the part again at which a client has failed, until that works or its records are gone.
    fn retry_unreadable(&self) -> Step {
        let Some(part) = self.tiered.work().unreadable else { return Ok(()) };
        if self.objects.reader(&self.tiered.records().manifest).needs(part, self.partition.log_start_offset())? {
            part.check(self.objects.store)?;
        }
        self.tiered.work().unreadable = None;
        Ok(())
    }

    /// Calls `step`, which returns the size of the segment that it has handled, until it returns `None` or the round
    /// has had its share.
    fn repeat(&mut self, mut step: impl FnMut(&mut Self) -> Result<Option<i64>, TierError>) -> Step {
        let (mut segments, mut bytes) = (0, 0);
        while segments < SEGMENTS_PER_ROUND && bytes < BYTES_PER_ROUND {
            self.check_role()?;
            let Some(size) = step(self)? else { return Ok(()) };
            (segments, bytes) = (segments + 1, bytes + size);
        }
        self.tiered.hurry();
        Ok(())
    }

    /// Ends the round if the partition is no longer as the round has found it.
    fn check_role(&self) -> Step {
        let Round { partition, tiered, .. } = self;
        let is_same = partition.leader_epoch() == self.epoch && partition.tiering_settings() == self.settings;
        if is_same && !partition.is_retired() && partition.has_remote_log_of(tiered) {
            Ok(())
        } else {
            Err(TierError::Interrupted)
        }
    }

    /// Ends a step that would change the store, while this process may be that of a copied cluster.
    fn check_claim(&self) -> Step {
        if self.tiering.store.claim().allows_changes() { Ok(()) } else { Err(TierError::Interrupted) }
    }

    fn discard(&self, files: Vec<PathBuf>) {
        // Responses on their way may still read the segments, but a short disk needs its room more.
        let is_low = self.partition.dir().is_low_on_space().unwrap_or(false);
        let due =
            self.monotonic().saturating_add(if is_low { Duration::ZERO } else { self.partition.file_delete_delay() });
        files.into_iter().for_each(|path| self.tiering.trash.add(path, due));
        if is_low {
            self.tiering.trash.remove_due(due);
        }
    }

    fn monotonic(&self) -> Duration {
        self.tiering.store.clock.monotonic()
    }

    fn now(&self) -> Timestamp {
        Timestamp(self.tiering.store.clock.stamp_ms())
    }
}
