//! The state of tiered storage on this node, for findings, metrics and `ottla tier`.

use std::sync::Arc;
use std::time::Duration;

use metadata::decide::asks_for_tiering;
use record::{Offset, PartitionIndex, Timestamp, Uuid};
use replica_runtime::partition::{Partition, TieredReplica};
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::View;
use storage::ReadOptions;
use tier::{ObjectStore, PartitionObjects, Place, TierError};

pub use crate::context::tiered_replicas;

/// The time without a break in the uploads of a partition from which the store counts as too slow.
const BEHIND_MAX: Duration = Duration::from_secs(15 * 60);
/// The time after the download of a replica from which an operator may have forgotten it.
const DOWNLOADED_MAX: Duration = Duration::from_secs(60);
/// The largest number of partitions that the findings of a node name.
const NAMED_MAX: usize = 3;

/// Returns the faults of tiered storage on this node, each as a sentence. Does no I/O.
pub fn problems(view: &View, store: &RemoteStore) -> Vec<String> {
    if view.image().remote_logs().is_empty() && !view.is_rolled_back() {
        return Vec::new();
    }
    let mut all = Vec::from_iter(store.problem().map(|problem| format!("the store can't be used: {problem}")));
    all.extend(store.upkeep_problem());
    let mut of_replicas = tiered_replicas(view)
        .filter_map(|(topic, open, tiered)| Some(format!("{}-{}: {}", topic.name, open.index(), problem_of(&tiered)?)));
    all.extend(of_replicas.by_ref().take(NAMED_MAX));
    all.extend(
        Some(of_replicas.count())
            .filter(|more| *more > 0)
            .map(|more| format!("partitions with further faults: {more}")),
    );
    all
}

/// Names a topic that asks for tiered storage and has no remote log, such as one that Apache Kafka has tiered.
pub fn topic_without_remote_log(view: &View) -> Option<String> {
    let mut asking = view.image().topics().iter().filter(|topic| asks_for_tiering(|key| topic.configs.value(key)));
    let is_hosted = |id| view.topic_by_id(id).is_some_and(|hosted| hosted.has_replicas());
    let topic = asking.find(|topic| view.image().remote_logs().of_topic(topic.id).is_none() && is_hosted(topic.id))?;
    Some(format!("{} has remote.storage.enable, but only its local records; set or remove the config", topic.name))
}

/// Returns the fault of one replica. Does no I/O.
pub fn problem_of(tiered: &TieredReplica) -> Option<String> {
    let work = tiered.work().clone();
    let lasting = |since: Option<Duration>, least| {
        Some(tiered.store.clock.monotonic().saturating_sub(since?)).filter(|time| *time >= least)
    };
    let slow = lasting(work.behind_since, BEHIND_MAX)
        .map(|time| format!("the uploads have not caught up for {} minutes", time.as_secs() / 60));
    let idle = lasting(work.downloaded_at, DOWNLOADED_MAX).map(|_| {
        "nothing is uploaded until `ottla tier download` has ended, or the config ottla.tier.download is removed"
            .to_owned()
    });
    match work.problem.map(|error| error.to_string()) {
        problem if work.is_deferred => {
            problem.or_else(|| tiered.store.problem().or(tiered.store.claim().problem())).map(|cause| {
                format!(
                    "the leader may lack uploaded records, and serves nobody until it has read the manifest: {cause}"
                )
            })
        }
        problem => problem.or(slow).or(idle),
    }
}

/// Returns the size of the local records from `uploaded_end` on, and the timestamp of their first batch. Blocks.
pub fn pending(partition: &Partition, uploaded_end: Offset) -> (u64, Timestamp) {
    let (log, from) = (partition.reader(), uploaded_end.max(partition.local_start()));
    let listing = log.list_batches(from..from + 1, ReadOptions::up_to(log.end()), false);
    let first = listing.ok().and_then(|listing| Some(listing.batches.first()?.header.max_timestamp));
    (log.bytes_in(from..Offset(i64::MAX)).unwrap_or_else(|_| log.size_bytes()), first.unwrap_or(Timestamp::NONE))
}

/// The objects of one topic in a store.
pub struct StoredLog {
    pub cluster: Uuid,
    pub log: Uuid,
    /// The name in the manifests; empty without one.
    pub name: Arc<str>,
    pub partitions: i32,
    pub bytes: i64,
    pub newest: Timestamp,
}

impl StoredLog {
    /// Returns the cluster id and the id of each remote log in `store`. Blocks.
    pub fn ids(store: &dyn ObjectStore) -> Result<Vec<(Uuid, Uuid)>, TierError> {
        let mut all = Vec::new();
        for cluster in store.ids_below::<Uuid>("")? {
            all.extend(store.ids_below(&format!("{cluster}/"))?.into_iter().map(|log| (cluster, log)));
        }
        Ok(all)
    }

    /// Reads the manifests of a remote log; `None` if it has no objects. Blocks.
    pub fn read(store: &dyn ObjectStore, (cluster, log): (Uuid, Uuid)) -> Result<Option<StoredLog>, TierError> {
        let mut found = StoredLog { cluster, log, name: "".into(), partitions: 0, bytes: 0, newest: Timestamp::NONE };
        for index in store.ids_below(&format!("{cluster}/{log}/"))?.into_iter().map(PartitionIndex) {
            let objects = PartitionObjects { store, place: Place { cluster, log, index } };
            let mut manifest = objects.read_manifest()?.manifest;
            if manifest.exists() {
                found.name = Arc::clone(&manifest.topic);
            } else {
                objects.add_unlisted(&mut manifest, Offset(i64::MAX))?;
            }
            if manifest.exists() || !manifest.extents.is_empty() {
                found.partitions = found.partitions.max(manifest.partitions).max(index.0.saturating_add(1));
            }
            found.bytes += manifest.bytes_from(manifest.start);
            found.newest =
                manifest.extents.iter().map(|extent| extent.max_timestamp).fold(found.newest, Timestamp::max);
        }
        Ok(Some(found).filter(|found| found.partitions > 0))
    }
}
