//! Alters and deletes the offsets of share groups, and deletes share groups with their offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::StartOffsets;
use coordinator::{CoordinatorStep, LinkedCommit, Shard};
use record::{PartitionIndex, TopicId, Uuid};
use wire::{ErrorCode, KafkaError};

use super::ShareGroupOperations;
use super::share_states::{InitializeCalls, PartitionErrors, key_of};
use crate::shards::HostedShard;

/// The longest wait for earlier work of the same group. It limits the requests that pile up behind a share coordinator
/// that is down.
const EARLIER_WORK_TIMEOUT: Duration = Duration::from_secs(25);

/// The result of deleting a group's offsets, for each topic in which the group had some.
type DeletedTopics = BTreeMap<TopicId, Result<(), KafkaError>>;

/// A function that returns whether no member has joined the group since its new offsets were chosen.
type UnusedCheck<'c> = &'c (dyn Fn(&Shard) -> bool + Sync);

impl ShareGroupOperations {
    /// Gives a share group without members new start offsets, and returns the partitions that have failed. Creates the
    /// group if it doesn't exist.
    ///
    /// # Errors
    /// The error of the whole request.
    pub async fn alter_offsets(
        self: &Arc<Self>,
        group: &str,
        starts: StartOffsets,
    ) -> Result<PartitionErrors, KafkaError> {
        let alter = |this: Arc<Self>, shard, group| async move { this.alter(&shard, &group, starts, &|_| true).await };
        self.exclusively(group, alter).await
    }

    /// Gives a share group the start offsets that a link has read from its source, in the topics that no member reads.
    /// A group that has had members in this cluster only moves forward.
    ///
    /// # Errors
    /// The error of the whole change, or that of one partition.
    pub async fn follow_link(
        self: &Arc<Self>,
        group: &str,
        mut starts: StartOffsets,
    ) -> Result<LinkedCommit, KafkaError> {
        let follow = |this: Arc<Self>, shard: Arc<HostedShard>, group: Arc<str>| async move {
            let view = this.groups.context().published.load_full();
            let usage = |state: &Shard| {
                let topics = starts.keys().map(|(topic, _)| *topic);
                let read = topics.filter(|topic| state.has_share_subscriber(&group, *topic, view.image()));
                (
                    read.collect::<BTreeSet<_>>(),
                    state.last_share_assignment(&group),
                    state.initialized_share_partitions(&group),
                )
            };
            let ((read, assignment, known), mut effect) = (shard.read(usage)?.value, LinkedCommit::default());
            let is_known = |(topic, index): &(TopicId, i32)| known.get(topic).is_some_and(|all| all.contains(index));
            let compared = starts.keys().filter(|id| assignment.is_some() || read.contains(&id.0) || is_known(id));
            let calls: Vec<_> = compared.map(|id| (*id, this.states.summary(&key_of(&group, *id)))).collect();
            for (id, call) in calls {
                let (own, linked, is_read) = (call.await?.start, starts[&id], read.contains(&id.0));
                let keeps_own = is_read || assignment.is_some() && own > linked;
                effect.keeps_own |= keeps_own;
                if is_read {
                    effect.note_lag(id.0, PartitionIndex(id.1), own.unwrap_or_default()..linked.unwrap_or_default());
                }
                // An equal start would forget the acknowledgements of later records.
                if keeps_own || own == linked {
                    starts.remove(&id);
                }
            }
            if starts.is_empty() {
                return Ok(effect);
            }
            let is_unused = |state: &Shard| state.last_share_assignment(&group) == assignment;
            this.alter(&shard, &group, starts, &is_unused).await?.into_values().next().map_or(Ok(effect), Err)
        };
        self.exclusively(group, follow).await
    }

    /// Deletes the offsets of a share group without members in `topics`. Returns a result for each of them in which the
    /// group had offsets.
    ///
    /// # Errors
    /// The error of the whole request.
    pub async fn delete_offsets(
        self: &Arc<Self>,
        group: &str,
        topics: BTreeSet<TopicId>,
    ) -> Result<DeletedTopics, KafkaError> {
        let delete =
            |this: Arc<Self>, shard, group| async move { this.delete_states(&shard, &group, Some(&topics)).await };
        self.exclusively(group, delete).await
    }

    /// Deletes a share group without members, after its states at the share coordinators.
    ///
    /// # Errors
    /// The error for the client. The group then still exists, perhaps without some of its offsets.
    pub async fn delete_group(self: &Arc<Self>, group: &str) -> Result<(), KafkaError> {
        let delete = |this: Arc<Self>, shard, group: Arc<str>| async move {
            this.delete_states(&shard, &group, None).await?.into_values().try_for_each(|result| result)?;
            match committed_step(&shard, |state, step| state.delete_group(step, &group)).await? {
                ErrorCode::NONE => Ok(()),
                code => Err(code.into()),
            }
        };
        self.exclusively(group, delete).await
    }

    /// Runs `operation` with the group's shard and name while no other work of the group runs. The operation runs to
    /// its end even if the caller is dropped.
    async fn exclusively<T: Send + 'static, F: Future<Output = Result<T, KafkaError>> + Send + 'static>(
        self: &Arc<Self>,
        group: &str,
        operation: impl FnOnce(Arc<Self>, Arc<HostedShard>, Arc<str>) -> F,
    ) -> Result<T, KafkaError> {
        let work = self.work.of(group);
        let operation = operation(Arc::clone(self), self.groups.shard_of_group(group)?, Arc::clone(&work.group));
        let task = self.background.runtime().spawn(async move {
            let turn = tokio::time::timeout(EARLIER_WORK_TIMEOUT, work.exclusive.lock()).await;
            let _exclusive = turn.map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
            let result = operation.await;
            work.progressed.notify_waiters();
            result
        });
        // The task is dropped when the node stops.
        task.await.unwrap_or(Err(ErrorCode::NOT_COORDINATOR.into()))
    }

    async fn alter(
        &self,
        shard: &Arc<HostedShard>,
        group: &Arc<str>,
        starts: StartOffsets,
        is_unused: UnusedCheck<'_>,
    ) -> Result<PartitionErrors, KafkaError> {
        let errors = self.try_alter(shard, group, starts.clone(), is_unused).await?;
        // The first try has raised the group's epoch above those of the states that refused it.
        let is_fenced = errors.values().any(|error| error.code == ErrorCode::FENCED_STATE_EPOCH);
        if is_fenced { self.try_alter(shard, group, starts, is_unused).await } else { Ok(errors) }
    }

    async fn try_alter(
        &self,
        shard: &Arc<HostedShard>,
        group: &Arc<str>,
        starts: StartOffsets,
        is_unused: UnusedCheck<'_>,
    ) -> Result<PartitionErrors, KafkaError> {
        let begin = |state: &mut Shard, step: &mut CoordinatorStep<'_>| match is_unused(state) {
            true => state.begin_share_offsets_change(step, group, starts),
            false => Err(ErrorCode::NON_EMPTY_GROUP.into()),
        };
        let begun = committed_step(shard, begin).await??;
        let mut calls = InitializeCalls::begin(&self.states, group, &begun);
        while let Some(result) = calls.next().await {
            committed_step(shard, |state, step| state.finish_share_offsets_change(step, group, &result)).await?;
        }
        Ok(calls.errors)
    }

    async fn delete_states(
        &self,
        shard: &Arc<HostedShard>,
        group: &Arc<str>,
        topics: Option<&BTreeSet<TopicId>>,
    ) -> Result<DeletedTopics, KafkaError> {
        let partitions =
            committed_step(shard, |state, step| state.begin_share_offsets_deletion(step, group, topics)).await??;
        let mut calls = Vec::new();
        for (topic, partitions) in &partitions {
            calls.extend(partitions.iter().map(|index| (*topic, self.states.delete(&key_of(group, (*topic, *index))))));
        }
        let mut results: DeletedTopics = partitions.keys().map(|topic| (*topic, Ok(()))).collect();
        for (topic, call) in calls {
            // A deleted topic has no states once it is discarded.
            let is_deleted = || self.groups.context().published.load().image().topic_by_id(topic).is_none();
            if let Err(error) = call.await
                && !(error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION && is_deleted())
            {
                results.insert(topic, Err(error));
            }
        }
        let deleted: Vec<TopicId> = results.iter().filter(|(_, result)| result.is_ok()).map(|(id, _)| *id).collect();
        committed_step(shard, |state, step| state.finish_share_offsets_deletion(step, group, &deleted)).await?;
        Ok(results)
    }
}

/// Takes a step, and returns its value when its records are committed.
async fn committed_step<T>(
    shard: &Arc<HostedShard>,
    work: impl FnOnce(&mut Shard, &mut CoordinatorStep<'_>) -> T,
) -> Result<T, ErrorCode> {
    // A failed append would drop the state of the whole shard.
    shard.check_writable()?;
    shard.run(Uuid::ZERO, work)?.committed().await
}
