//! The state of a tiered replica: the records that it knows to be in the store, and its work there.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Waker;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, MutexGuard};
use record::planted::{self, Bug};
use record::sync::AtomicI64;
use record::{BrokerId, LeaderEpoch, Offset, Uuid};
use storage::LogReader;
use tier::{Manifest, ObjectName, Part, Place, ReplicaNote, TierError};

use crate::remote_store::RemoteStore;

/// The part of a partition that knows its records in tiered storage.
pub struct RemoteTier {
    /// `None` unless the partition is tiered.
    pub(super) replica: ArcSwapOption<TieredReplica>,
    /// A copy of the start in `replica`, which each response has; `i64::MAX` unless the partition is tiered.
    pub(super) start: AtomicI64,
}

impl Default for RemoteTier {
    fn default() -> RemoteTier {
        RemoteTier { replica: ArcSwapOption::empty(), start: AtomicI64::new(i64::MAX) }
    }
}

impl RemoteTier {
    /// Returns the first offset in tiered storage; the largest offset unless the partition is tiered.
    pub fn start(&self) -> Offset {
        Offset(self.start.load(Ordering::Acquire))
    }
}

/// The time that a follower gets to read the manifest and to fetch again.
const SKIP_TIME: Duration = Duration::from_secs(5);

/// The part of a replica that only a tiered partition has.
pub struct TieredReplica {
    pub place: Place,
    pub store: Arc<RemoteStore>,
    /// Wakes the fetches of the partition.
    pub(super) waker: Waker,
    known: Mutex<RemoteRecords>,
    /// The start and the manifest in the file `remote-log`. The lock is held while the file is written.
    noted: Mutex<Option<(Offset, Arc<Manifest>)>>,
    /// The metadata by which this broker leads, while it must first compare its log with the store. The lock is held
    /// while a role is applied, and comes before that of the log.
    pub(super) deferred: Mutex<Option<(metadata::Partition, BrokerId)>>,
    work: Mutex<TierWork>,
}

/// The records that a replica knows to be in the store.
#[derive(Clone, Debug, Default)]
pub struct RemoteRecords {
    /// The log start offset, unless the local log begins earlier.
    pub start: Offset,
    /// `false` until a replica without a valid file `remote-log` has read the manifest. `start` is too low until then.
    pub is_known: bool,
    pub manifest: Arc<Manifest>,
}

/// The state of the background work for one replica. All times are on the monotonic clock.
#[derive(Clone, Debug, Default)]
pub struct TierWork {
    /// For the usual threads and for the urgent ones, whether a round waits for them.
    pub is_queued: [bool; 2],
    pub is_running: bool,
    pub due_at: Duration,
    /// `true` while the replica is the elected leader, and serves nobody before it has read the manifest.
    pub is_deferred: bool,
    /// The first offset on the disk of a leader that has refused a fetch below it.
    pub leaders_local_start: Option<Offset>,
    /// The time until which the leader keeps its local start for a follower that is skipping to it.
    pub start_kept_until: Duration,
    /// The leader epoch in which this process has found that its log continues the uploaded records.
    pub compared_in: Option<LeaderEpoch>,
    /// The leader epoch in which this process has entered itself in the manifest.
    pub owned_in: Option<LeaderEpoch>,
    /// The leader epoch in which the manifest had a later owner, and the time at which that was first seen.
    pub fenced: Option<(LeaderEpoch, Duration)>,
    /// The time since which sealed segments have been waiting for their upload without a break.
    pub behind_since: Option<Duration>,
    /// The end of the uploaded records, and the time since which rounds have left it there although uploads were due.
    pub stuck: Option<(Offset, Duration)>,
    /// The offset below which the objects are removed.
    pub swept_below: Offset,
    /// The offset below which the objects are to be removed, and the time for that.
    pub planned_sweep: Option<(Offset, Duration)>,
    /// The time for the next comparison of all objects with the manifest.
    pub reconcile_at: Duration,
    /// The end of a failed upload whose objects the latest comparison had to leave.
    pub unlisted_end: Option<Offset>,
    /// The name of an upload that has failed. The next attempt takes it again, so that a full store gets no fuller.
    pub unfinished: Option<ObjectName>,
    /// A part that a reader has failed to get from the store.
    pub unreadable: Option<Part>,
    /// The time since which the topic has `ottla.tier.download`, and the replica has all records.
    pub downloaded_at: Option<Duration>,
    /// The reason why the latest round has failed.
    pub problem: Option<TierError>,
}

impl RemoteRecords {
    /// Returns what the file `remote-log` of `log` says about the remote log `id`.
    pub fn load(log: &LogReader, id: Uuid) -> RemoteRecords {
        let bytes = log.remote_log_file().ok().flatten();
        match bytes.and_then(|bytes| tier::decode::<ReplicaNote>(&bytes, String::new()).ok()) {
            _ if planted::is(Bug::RestartsForgetRemoteRecords) => RemoteRecords::none_of(log),
            Some(ReplicaNote { log, start, manifest }) if log == id => {
                RemoteRecords { start, is_known: true, manifest: Arc::new(manifest) }
            }
            _ => RemoteRecords { is_known: log.log_start_offset() == Offset(0), ..RemoteRecords::default() },
        }
    }

    /// Returns the state of a `log` that has all records of its partition.
    pub(super) fn none_of(log: &LogReader) -> RemoteRecords {
        RemoteRecords { start: log.log_start_offset(), is_known: true, manifest: Arc::default() }
    }
}

impl TieredReplica {
    pub(super) fn new(place: Place, store: Arc<RemoteStore>, known: RemoteRecords, waker: Waker) -> TieredReplica {
        let (noted, deferred, work) = Default::default();
        TieredReplica { place, store, waker, known: Mutex::new(known), noted, deferred, work }
    }

    pub fn records(&self) -> RemoteRecords {
        self.known().clone()
    }

    pub(super) fn known(&self) -> MutexGuard<'_, RemoteRecords> {
        self.known.lock()
    }

    /// Locks the state of the background work. Nobody holds the lock during I/O.
    pub fn work(&self) -> MutexGuard<'_, TierWork> {
        self.work.lock()
    }

    /// Pauses the removal of local segments for `SKIP_TIME`, so that a follower can fetch from the local start offset.
    /// Repeated calls don't extend the pause, because a stuck follower must not fill the leader's disk.
    pub fn keep_start_for_follower(&self) {
        let (now, mut work) = (self.store.clock.monotonic(), self.work());
        if work.start_kept_until.is_zero() || now >= work.start_kept_until + SKIP_TIME + self.store.settings().interval
        {
            work.start_kept_until = now + SKIP_TIME;
        }
    }

    /// Has the next round of the replica begin soon.
    pub fn hurry(&self) {
        self.work().due_at = Duration::ZERO;
        self.store.wanted.notify_one();
    }

    /// Makes what the replica knows durable in `log`, with a start of at least `start`, unless the file has that.
    pub fn write_note(&self, log: &LogReader, start: Offset) -> io::Result<()> {
        let mut noted = self.noted.lock();
        let RemoteRecords { start: known, is_known, manifest } = self.records();
        // DeleteRecords notes a start before it applies it. Only a truncation below a start takes it back.
        let promised = noted.as_ref().map_or(start, |(noted, _)| start.max(*noted));
        let start = known.max(promised.min(log.end().offset));
        let is_noted = noted.as_ref().is_some_and(|noted| noted.0 == start && Arc::ptr_eq(&noted.1, &manifest));
        if is_noted || !is_known && start == Offset(0) {
            return Ok(());
        }
        let bytes = tier::encode(&ReplicaNote { log: self.place.log, start, manifest: Manifest::clone(&manifest) });
        if noted.is_some() || log.remote_log_file()?.as_ref() != Some(&bytes) {
            log.store_remote_log_file(&bytes)?;
        }
        *noted = Some((start, manifest));
        Ok(())
    }
}
