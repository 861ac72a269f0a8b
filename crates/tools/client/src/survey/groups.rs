//! Groups of all types with their members and their lag.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::time::Duration;

use tokio::time::timeout;

use super::Survey;
use super::offsets::{Bound, PartitionKey, look_up};
use super::requests::{Role, timed_out};
use crate::{
    AnyGroup, Broker, BrokerId, Client, ErrorCode, GroupListing, Offset, Refusal, RequestError, SharePartitionLag,
    Topic, TopicPartition,
};

/// A range of offsets in a partition. It may end behind the partition's end.
pub type OffsetRange = (TopicPartition, Range<Offset>);

/// The groups that [`Survey::groups`] returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupScope<'a> {
    /// All groups that the client may list.
    All,
    /// Only share groups.
    Share,
    /// The groups that have an offset in this topic or a member that reads it, each with only the partitions of the
    /// topic.
    Topic(&'a str),
}

/// A group with its members and its progress, as a [`Survey`] finds it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SurveyedGroup {
    /// The id, the state and the type of the group. The type is in lower case, and `classic` on old brokers.
    pub listing: GroupListing,
    /// The broker that coordinates the group.
    pub coordinator: BrokerId,
    /// The members of the group, or the reason why the coordinator doesn't tell them.
    pub description: Result<AnyGroup, Refusal>,
    /// All partitions of the topics in which the group has an offset or an assignment, sorted; or the reason why the
    /// coordinator doesn't tell the offsets.
    pub partitions: Result<Vec<PartitionProgress>, Refusal>,
}

/// The progress of a group in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionProgress {
    /// The partition that the offsets belong to.
    pub partition: TopicPartition,
    /// The committed offset, or the start offset of a share group; `None` if the group has none.
    pub committed: Option<Offset>,
    /// The log start offset; `None` if it is unknown, or was not needed because the group has read everything.
    pub start: Option<Offset>,
    /// The high watermark; `None` if no leader has told it.
    pub end: Option<Offset>,
    /// The number of offsets that the group has still to read; `None` if it is unknown. Deleted records don't count,
    /// and without a committed offset all records do. For a share group, the records that wait or are acquired.
    pub lag: Option<i64>,
}

impl SurveyedGroup {
    /// Returns whether the group is a share group (KIP-932).
    pub fn is_share_group(&self) -> bool {
        self.listing.group_type == "share"
    }

    /// Returns the number of members; `None` if the coordinator doesn't tell it.
    pub fn member_count(&self) -> Option<usize> {
        self.description.as_ref().ok().map(|group| group.description().members.len())
    }

    /// Returns the lag in all partitions together; `None` if it is unknown in one of them.
    pub fn lag(&self) -> Option<i64> {
        self.partitions.as_ref().ok()?.iter().all(|progress| progress.lag.is_some()).then(|| self.known_lag())
    }

    /// Returns the sum of the lag in the partitions in which it is known.
    pub fn known_lag(&self) -> i64 {
        self.partitions.iter().flatten().filter_map(|progress| progress.lag).fold(0, i64::saturating_add)
    }

    /// Returns the partitions that the members read now.
    fn assigned(&self) -> impl Iterator<Item = &TopicPartition> {
        self.description.iter().flat_map(|group| &group.description().members).flat_map(|member| &member.assigned)
    }

    /// Adds the partitions without an offset, so that the group has whole topics. With `only`, drops all other topics.
    fn complete(&mut self, topics: &HashMap<String, Topic>, only: Option<&str>) {
        if let Ok(AnyGroup::Streams(description, application)) = &mut self.description {
            application.assign_inputs(description, topics);
        }
        let Ok(stored) = self.partitions.as_mut().map(std::mem::take) else { return };
        let names = stored.iter().map(|progress| &progress.partition).chain(self.assigned());
        let names: BTreeSet<&str> = names.map(|partition| partition.topic.as_str()).collect();
        let mut all = BTreeMap::new();
        // A topic without metadata is deleted, or hidden from the client.
        for topic in
            names.into_iter().filter(|name| only.is_none_or(|only| only == *name)).filter_map(|name| topics.get(name))
        {
            all.extend(topic.partitions.iter().map(|partition| ((topic.name.as_str(), partition.index), (None, None))));
        }
        for progress in &stored {
            if let Some(slot) = all.get_mut(&progress.key()) {
                *slot = (progress.committed, progress.lag);
            }
        }
        let all = all.into_iter().map(|((topic, partition), (committed, lag))| {
            PartitionProgress::stored(TopicPartition { topic: topic.to_owned(), partition }, committed, lag)
        });
        let all = all.collect();
        self.partitions = Ok(all);
    }
}

impl PartitionProgress {
    fn stored(partition: TopicPartition, committed: Option<Offset>, lag: Option<i64>) -> PartitionProgress {
        PartitionProgress { partition, committed, start: None, end: None, lag }
    }

    /// Returns the offset at which the unread records begin; `None` if it is unknown.
    pub fn first_unread(&self) -> Option<Offset> {
        self.committed.max(self.start)
    }

    /// Returns the offsets from [`PartitionProgress::first_unread`] to the end; `None` if they are unknown.
    pub fn unread(&self) -> Option<OffsetRange> {
        Some((self.partition.clone(), self.first_unread()?..self.end?))
    }

    pub(super) fn key(&self) -> PartitionKey<'_> {
        (&self.partition.topic, self.partition.partition)
    }
}

impl Survey {
    /// Returns the groups in `scope`, sorted by id. The groups of a coordinator that doesn't respond are missing, and
    /// [`Survey::into_gaps`] names it.
    ///
    /// # Errors
    /// No broker tells the metadata of the cluster.
    pub async fn groups(&mut self, scope: GroupScope<'_>) -> Result<Vec<SurveyedGroup>, RequestError> {
        let (coordinators, patience) = (self.coordinators("__consumer_offsets").await?, self.requests.patience);
        let wanted = if scope == GroupScope::Share { Wanted::ShareGroups } else { Wanted::All };
        let ask = |client, _, broker| coordinated_by(client, broker, wanted, patience);
        let mut groups = Vec::new();
        for (_, coordinated) in self.requests.ask_each(Role::Coordinator, &coordinators, ask).await {
            groups.extend(coordinated);
        }
        groups.sort_by(|a, b| a.listing.group_id.cmp(&b.listing.group_id));
        // Two brokers may list a group while it moves.
        groups.dedup_by(|a, b| a.listing.group_id == b.listing.group_id);
        let is_denied = |refusal: &Refusal| refusal.code == ErrorCode::GROUP_AUTHORIZATION_FAILED;
        self.has_denied_groups |= groups.iter().any(|group| group.partitions.as_ref().is_err_and(is_denied));
        let only = if let GroupScope::Topic(topic) = scope { Some(topic) } else { None };
        groups.iter_mut().for_each(|group| group.complete(&self.topics, only));
        if let Some(topic) = only {
            groups.retain(|group| match &group.partitions {
                Ok(partitions) => !partitions.is_empty(),
                Err(_) => group.assigned().any(|partition| partition.topic == topic),
            });
        }
        self.measure(&mut groups).await;
        Ok(groups)
    }

    /// Returns whether [`Survey::groups`] has found a group whose offsets the client may not read. Such a group is
    /// missing from the groups of a topic.
    pub fn has_denied_groups(&self) -> bool {
        self.has_denied_groups
    }

    /// Returns one group of any type.
    ///
    /// # Errors
    /// The group doesn't exist, the client may not describe it, or its coordinator doesn't respond.
    pub async fn group(&mut self, id: &str) -> Result<SurveyedGroup, RequestError> {
        let (admin, patience, subject) =
            (self.requests.client.admin(), self.requests.patience, format!("group `{id}`"));
        let coordinator =
            self.requests.in_time(&format!("the coordinator of {subject}"), admin.find_coordinator(id)).await?;
        let coordinators = [(coordinator.id, coordinator)];
        let ask = |client, _, broker| coordinated_by(client, broker, Wanted::One(id), patience);
        let Some((_, mut groups)) = self.requests.ask_each(Role::Coordinator, &coordinators, ask).await.pop() else {
            let message = self.requests.gaps.last().map(|gap| format!("its coordinator on {gap}"));
            return Err(Refusal { subject, code: ErrorCode::COORDINATOR_NOT_AVAILABLE, message }.into());
        };
        let Some(mut group) = groups.pop() else {
            let message = Some("there is no such group".to_owned());
            return Err(Refusal { subject, code: ErrorCode::GROUP_ID_NOT_FOUND, message }.into());
        };
        self.load_topics(Some(&topic_names(&group))).await?;
        group.complete(&self.topics, None);
        self.measure(std::slice::from_mut(&mut group)).await;
        Ok(group)
    }

    /// Adds the ends of the partitions and the lag to `groups`.
    async fn measure(&mut self, groups: &mut [SurveyedGroup]) {
        let ends = self.bounds(groups, Bound::HighWatermark, |_| true).await;
        partitions_mut(groups).zip(ends).for_each(|(progress, end)| progress.end = end);
        let starts = self.bounds(groups, Bound::LogStart, |progress| progress.committed < progress.end).await;
        partitions_mut(groups).zip(starts).for_each(|(progress, start)| progress.start = start);
        for group in groups.iter_mut().filter(|group| !group.is_share_group()) {
            for progress in group.partitions.iter_mut().flatten() {
                progress.lag = progress.end.zip(progress.first_unread()).map(|(end, first)| (end - first).max(0));
            }
        }
    }

    /// Returns the offset at `bound` for each partition of each group. Asks only for those that `is_needed` selects.
    async fn bounds(
        &mut self,
        groups: &[SurveyedGroup],
        bound: Bound,
        is_needed: fn(&PartitionProgress) -> bool,
    ) -> Vec<Option<Offset>> {
        let all: Vec<&PartitionProgress> = groups.iter().flat_map(|group| group.partitions.iter().flatten()).collect();
        let mut wanted: Vec<PartitionKey<'_>> =
            all.iter().filter(|progress| is_needed(progress)).map(|progress| progress.key()).collect();
        wanted.sort_unstable();
        wanted.dedup();
        let found = look_up(&mut self.requests, &self.topics, &wanted, bound).await;
        all.iter().map(|progress| found[wanted.binary_search(&progress.key()).ok()?]).collect()
    }
}

fn partitions_mut(groups: &mut [SurveyedGroup]) -> impl Iterator<Item = &mut PartitionProgress> {
    groups.iter_mut().flat_map(|group| group.partitions.iter_mut().flatten())
}

/// Returns the topics whose metadata completes `group`, each once.
fn topic_names(group: &SurveyedGroup) -> Vec<&str> {
    let stored = group.partitions.iter().flatten().map(|progress| &progress.partition);
    let mut names: BTreeSet<&str> = stored.chain(group.assigned()).map(|partition| partition.topic.as_str()).collect();
    if let Ok(AnyGroup::Streams(_, application)) = &group.description {
        names.extend(application.input_topics());
    }
    names.into_iter().collect()
}

/// The groups about which a coordinator is asked.
#[derive(Clone, Copy)]
enum Wanted<'a> {
    All,
    ShareGroups,
    One(&'a str),
}

/// Returns the `wanted` groups that `broker` coordinates, with their members and their stored offsets.
async fn coordinated_by(
    client: Client,
    broker: &Broker,
    wanted: Wanted<'_>,
    patience: Duration,
) -> Result<Vec<SurveyedGroup>, RequestError> {
    let (admin, connection) = (client.admin(), client.connection_to(&broker.address).await?);
    let mut listings = admin.typed_groups_at(broker, &connection).await?;
    listings.retain(|listing| match wanted {
        Wanted::All => true,
        Wanted::ShareGroups => listing.group_type == "share",
        Wanted::One(id) => listing.group_id == id,
    });
    let ids = |is_share: bool| -> Vec<&str> {
        let chosen = listings.iter().filter(|listing| (listing.group_type == "share") == is_share);
        chosen.map(|listing| listing.group_id.as_str()).collect()
    };
    let (share_ids, other_ids) = (ids(true), ids(false));
    // The lag of a share group needs other brokers. One of them that hangs must not cost this broker's whole answer.
    let (descriptions, committed, shared) = tokio::join!(
        admin.describe_groups_at(broker, &connection, &listings),
        admin.group_offsets_at(&connection, &other_ids),
        timeout(patience / 2, admin.share_group_lags_at(broker, &share_ids)),
    );
    let (mut descriptions, mut committed, mut shared) = (descriptions?, committed?, shared.ok().transpose()?);
    let surveyed = |listing: GroupListing| {
        let id = listing.group_id.as_str();
        let unanswered =
            || Refusal { subject: format!("group `{id}`"), code: ErrorCode::UNKNOWN_SERVER_ERROR, message: None };
        let partitions = match (listing.group_type == "share", &mut shared) {
            (true, Some(shared)) => shared.remove(id).unwrap_or_else(|| Err(unanswered())).map(of_share_group),
            (true, None) => Err(timed_out(format!("the offsets of group `{id}`"), patience / 2)),
            (false, _) => committed.remove(id).unwrap_or_else(|| Err(unanswered())).map(of_consumers),
        };
        let description = descriptions.remove(id).unwrap_or_else(|| Err(unanswered()));
        SurveyedGroup { listing, coordinator: broker.id, description, partitions }
    };
    Ok(listings.into_iter().map(surveyed).collect())
}

fn of_share_group(lags: Vec<SharePartitionLag>) -> Vec<PartitionProgress> {
    lags.into_iter().map(|stored| PartitionProgress::stored(stored.partition, stored.start, stored.lag)).collect()
}

fn of_consumers(offsets: Vec<(TopicPartition, Offset)>) -> Vec<PartitionProgress> {
    offsets.into_iter().map(|(partition, offset)| PartitionProgress::stored(partition, Some(offset), None)).collect()
}
