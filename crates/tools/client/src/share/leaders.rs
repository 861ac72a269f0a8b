//! The assigned partitions of a share consumer with their leaders, and the pauses after their errors.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use record::{BrokerId, TopicId};
use tokio::time::Instant;

use super::record::PartitionId;
use crate::consumer::retries::Retries;
use crate::{ErrorCode, Refusal, RequestError, Topic, TopicPartition};

/// Partitions, each with the name of its topic.
pub(super) type NamedPartitions = BTreeMap<PartitionId, Arc<str>>;

/// A function that returns the length of the pause after a number of earlier errors.
pub(super) type Pause<'a> = &'a dyn Fn(u32) -> Duration;

#[derive(Default)]
struct AssignedPartition {
    /// `None` until the first metadata arrives, because assignments name topics by their ids.
    topic: Option<Arc<str>>,
    /// `None` at first and after each error, until metadata names a leader.
    leader: Option<BrokerId>,
    retries: Retries,
}

impl AssignedPartition {
    fn needs_leader(&self, now: Instant) -> bool {
        self.leader.is_none() && self.retries.not_before().is_none_or(|not_before| not_before <= now)
    }
}

/// The assignment of a share consumer, with the broker to fetch each partition from.
pub(super) struct Leaders {
    partitions: BTreeMap<PartitionId, AssignedPartition>,
    retry_timeout: Duration,
    metadata_max_age: Duration,
    /// The time at which the metadata is requested again. A leader may have changed without an error from the old one.
    refresh: Option<Instant>,
    is_looking_up: bool,
}

impl Leaders {
    pub(super) fn new(retry_timeout: Duration, metadata_max_age: Duration) -> Leaders {
        Leaders { partitions: BTreeMap::new(), retry_timeout, metadata_max_age, refresh: None, is_looking_up: false }
    }

    pub(super) fn assign(&mut self, assigned: &BTreeSet<PartitionId>) {
        self.partitions.retain(|id, _| assigned.contains(id));
        for id in assigned {
            self.partitions.entry(*id).or_default();
        }
    }

    pub(super) fn is_retrying(&self) -> bool {
        self.partitions.values().any(|partition| partition.retries.not_before().is_some())
    }

    pub(super) fn assignment(&self) -> Vec<TopicPartition> {
        self.partitions.iter().filter_map(|(id, partition)| Some(id.named(partition.topic.as_ref()?))).collect()
    }

    /// Returns the partitions that can be fetched, by their leader. Leaves out other topics than `subscribed`, which
    /// stay in the assignment until the next heartbeat.
    pub(super) fn by_leader(&self, subscribed: &BTreeSet<String>) -> BTreeMap<BrokerId, NamedPartitions> {
        let mut by_leader: BTreeMap<BrokerId, NamedPartitions> = BTreeMap::new();
        for (id, partition) in &self.partitions {
            if let (Some(leader), Some(topic)) = (partition.leader, &partition.topic)
                && subscribed.contains(&**topic)
            {
                by_leader.entry(leader).or_default().insert(*id, Arc::clone(topic));
            }
        }
        by_leader
    }

    /// Returns the topics whose metadata must be requested now; `None` if no request is needed, or one is under way.
    pub(super) fn begin_lookup(&mut self, now: Instant) -> Option<Vec<TopicId>> {
        let is_old = self.refresh.is_some_and(|refresh| refresh <= now);
        if self.is_looking_up || !self.partitions.values().any(|partition| is_old || partition.needs_leader(now)) {
            return None;
        }
        self.is_looking_up = true;
        let mut ids: Vec<TopicId> = self.partitions.keys().map(|id| id.topic_id).collect();
        ids.dedup();
        Some(ids)
    }

    /// Returns the next time at which [`Leaders::begin_lookup`] may have topics.
    pub(super) fn next_lookup(&self) -> Option<Instant> {
        if self.is_looking_up || self.partitions.is_empty() {
            return None;
        }
        let without_leader = self.partitions.values().filter(|partition| partition.leader.is_none());
        without_leader.filter_map(|partition| partition.retries.not_before()).chain(self.refresh).min()
    }

    /// Takes the leaders from the result of a metadata request. Returns an error that the caller must see.
    pub(super) fn take_lookup(
        &mut self,
        found: Result<Vec<Topic>, RequestError>,
        now: Instant,
        pause: Pause<'_>,
    ) -> Option<RequestError> {
        (self.is_looking_up, self.refresh) = (false, now.checked_add(self.metadata_max_age));
        let topics = match found {
            Ok(topics) => topics,
            Err(error) => {
                let waiting = self.partitions.iter().filter(|(_, partition)| partition.needs_leader(now));
                let waiting: Vec<PartitionId> = waiting.map(|(id, _)| *id).collect();
                return self.fail(&waiting, error, now, pause);
            }
        };
        let mut first_error = None;
        for (id, partition) in &mut self.partitions {
            if partition.leader.is_none() && !partition.needs_leader(now) {
                continue;
            }
            let topic = topics.iter().find(|topic| topic.id == id.topic_id);
            partition.topic = partition.topic.take().or_else(|| topic.map(|topic| topic.name.as_str().into()));
            partition.leader = topic.and_then(|topic| topic.leader(id.index));
            if partition.leader.is_none() && partition.retries.fail(now, self.retry_timeout, pause) {
                first_error.get_or_insert_with(|| topic.map_or_else(|| unknown(*id), |it| it.no_leader(id.index)));
            }
        }
        first_error.map(RequestError::from)
    }

    /// Stops fetching these partitions until a pause has passed and their leaders are looked up again. Returns the
    /// error if it is permanent, or if a partition had only errors for the retry timeout.
    pub(super) fn fail(
        &mut self,
        ids: &[PartitionId],
        error: RequestError,
        now: Instant,
        pause: Pause<'_>,
    ) -> Option<RequestError> {
        // Kafka's leader answers UNKNOWN_SERVER_ERROR while it cannot read the state of the share partition.
        let is_temporary = error.is_retriable() || error.code() == Some(ErrorCode::UNKNOWN_SERVER_ERROR);
        let mut is_over = false;
        for id in ids {
            let Some(partition) = self.partitions.get_mut(id) else { continue };
            partition.leader = None;
            is_over |= partition.retries.fail(now, self.retry_timeout, pause) || !is_temporary;
        }
        tracing::debug!(%error, "a request of a share consumer has failed");
        is_over.then_some(error)
    }

    /// Ends the series of errors of a partition, because a fetch had none.
    pub(super) fn succeed(&mut self, id: PartitionId) {
        if let Some(partition) = self.partitions.get_mut(&id) {
            partition.retries.succeed();
        }
    }
}

fn unknown(id: PartitionId) -> Refusal {
    Refusal {
        subject: format!("the topic with the id {}", id.topic_id),
        code: ErrorCode::UNKNOWN_TOPIC_ID,
        message: None,
    }
}
