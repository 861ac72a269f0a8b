//! [`InheritedTransactions`]: the transactions that were open in a partition when its leader was asked.
//!
//! A log returns only with a new leader epoch. So the leader is asked once in each epoch, and after that only for the
//! producers that had a transaction open then.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use metadata::decide::{has_outlived_a_quorum, skipped_epoch};
use parking_lot::{Mutex, MutexGuard};
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerId, TopicId};
use tokio::time::Instant;

/// The time after a denial for which a producer counts as waiting. One that still waits has asked again by then.
const WAITING_TIME: Duration = Duration::from_secs(60);

/// A partition in one leader epoch.
type Tenure = (TopicId, PartitionIndex, LeaderEpoch);
/// Producers, each with `true` once a warning has named it.
type Producers = BTreeMap<ProducerId, bool>;

/// The producers that had a transaction open in a partition whenever its present leader was asked.
#[derive(Default)]
pub(super) struct InheritedTransactions {
    open: Mutex<HashMap<Tenure, Producers>>,
    /// The partitions whose leaders deny the check.
    denied: Mutex<HashMap<Tenure, Denial>>,
}

struct Denial {
    last: Instant,
    /// The offset below which the transactions that may hang have begun.
    end: Option<Offset>,
}

/// A partition in which an earlier transaction of a producer may hang.
pub(super) struct Doubt {
    pub topic: Arc<str>,
    pub tenure: Tenure,
    pub leader: Option<BrokerId>,
    /// An epoch above those of the transactions that may hang.
    pub skipped_epoch: Option<LeaderEpoch>,
    /// The offset below which those transactions have begun, if an earlier check has found it.
    pub end: Option<Offset>,
}

impl InheritedTransactions {
    /// Forgets the partitions that are gone or have another leader epoch in `image`.
    pub(super) fn forget_outdated(&self, image: &Image) {
        let is_present = |&(id, index, epoch): &Tenure| {
            image.topic_by_id(id).and_then(|topic| topic.partition(index)).is_some_and(|now| now.leader_epoch == epoch)
        };
        self.lock().retain(|tenure, _| is_present(tenure));
        self.denied.lock().retain(|tenure, _| is_present(tenure));
    }

    pub(super) fn doubt(
        &self,
        image: &Image,
        producer: ProducerId,
        topic: &str,
        index: PartitionIndex,
    ) -> Option<Doubt> {
        let topic = image.topic(topic)?;
        let partition = topic.partition(index).filter(|partition| has_outlived_a_quorum(partition))?;
        let tenure = (topic.id, index, partition.leader_epoch);
        let may_hang = self.lock().get(&tenure).is_none_or(|open| open.contains_key(&producer));
        may_hang.then(|| Doubt {
            topic: Arc::clone(&topic.name),
            tenure,
            leader: partition.leader,
            skipped_epoch: skipped_epoch(image, partition),
            end: self.denied.lock().get(&tenure).and_then(|denial| denial.end),
        })
    }

    /// Takes the producers whose transactions are `open` now. Returns whether that of `producer` hangs.
    pub(super) fn resolve(&self, doubt: &Doubt, producer: ProducerId, open: &HashSet<ProducerId>) -> bool {
        self.denied.lock().remove(&doubt.tenure);
        let mut all = self.lock();
        let inherited = all.entry(doubt.tenure).or_insert_with(|| open.iter().map(|id| (*id, false)).collect());
        inherited.retain(|id, _| open.contains(id));
        let was_named = inherited.get_mut(&producer).map(|is_named| std::mem::replace(is_named, true));
        drop(all);
        if was_named == Some(false) {
            tracing::warn!(
                topic = &*doubt.topic,
                partition = doubt.tenure.1.0,
                producer = producer.0,
                "a producer waits because its earlier transaction is still open in the partition; see `ottla cluster`"
            );
        }
        was_named.is_some()
    }

    /// Notes that a producer waits because the leader denies the check. Warns once in each leader epoch.
    pub(super) fn note_denial(&self, doubt: &Doubt, end: Option<Offset>, now: Instant) {
        if self.denied.lock().insert(doubt.tenure, Denial { last: now, end }).is_none() {
            tracing::warn!(
                topic = &*doubt.topic,
                partition = doubt.tenure.1.0,
                leader = doubt.leader.map(|leader| leader.0),
                "transactions wait because the leader denies the check for hanging transactions; give the nodes' \
                 user Read on the topic"
            );
        }
    }

    pub(super) fn recent_denials(&self, now: Instant) -> usize {
        self.denied.lock().values().filter(|denial| now - denial.last < WAITING_TIME).count()
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Tenure, Producers>> {
        self.open.lock()
    }
}
