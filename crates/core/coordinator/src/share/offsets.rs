//! Lets operators alter and delete the offsets of share groups without members, and prepares the deletion of such
//! groups.
//!
//! The group's record lists a topic before the share coordinator gets a state for it, and until that state is deleted.
//! So DeleteGroups finds all states, wherever an earlier request has failed.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::Image;
use record::TopicId;
use wire::{ErrorCode, KafkaError};

use super::group_mutation_context::ShareGroupContext;
use super::initialization::{Initialization, InitializationResult};
use crate::group_history::GroupEvent;
use crate::groups::share_group::StartOffsets;
use crate::records::Partitions;
use crate::records::share::ShareTopic;
use crate::{CoordinatorStep, Shard};

impl Shard {
    /// Returns whether `group` is the name of a share group.
    pub fn has_share_group(&self, group: &str) -> bool {
        self.share_group(group).is_ok()
    }

    /// Returns the epoch of a share group's last assignment; `None` if the group has never had a member.
    pub fn last_share_assignment(&self, group: &str) -> Option<i32> {
        // A new group has the epoch 1, and only a group with members gets another assignment.
        Some(self.share_group(group).ok()?.assignment.assignment_epoch).filter(|epoch| *epoch > 1)
    }

    /// Returns whether a member of the share group subscribes to the topic with this `id`.
    pub fn has_share_subscriber(&self, group: &str, id: TopicId, image: &Image) -> bool {
        self.share_group(group)
            .ok()
            .zip(image.topic_by_id(id))
            .is_some_and(|(of, topic)| of.is_subscribed_to(&topic.name))
    }

    /// Returns the partitions for which the share coordinator has a state; none if `group` is no share group.
    pub fn initialized_share_partitions(&self, group: &str) -> Partitions {
        let topics = self.share_group(group).into_iter().flat_map(|group| &group.topics);
        let initialized = topics.filter(|(_, topic)| !topic.initialized.is_empty());
        initialized.map(|(id, topic)| (*id, topic.initialized.clone())).collect()
    }

    /// Returns the states that give a share group the start offsets `starts` (AlterShareGroupOffsets). Creates the
    /// group if it doesn't exist. The caller must send nothing before the records of the step are committed.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND for a group of another type; NON_EMPTY_GROUP; INVALID_REQUEST for a blank name.
    pub fn begin_share_offsets_change(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        group: &str,
        starts: StartOffsets,
    ) -> Result<Initialization, KafkaError> {
        if group.trim().is_empty() {
            return Err(KafkaError::new(ErrorCode::INVALID_REQUEST, "GroupId can't be empty."));
        }
        if starts.is_empty() {
            if self.has_group(group) {
                self.empty_share_context(step, group)?;
            }
            return Ok(Initialization::default());
        }
        self.create_share_group(group);
        let image = step.image;
        // A group that moves to this cluster topic by topic has members here before it reads all mirrors.
        let is_unread_mirror = |id| image.links().filling(id).is_some() && !self.has_share_subscriber(group, id, image);
        let mut context = match starts.keys().all(|(id, _)| is_unread_mirror(*id)) {
            true => self.share_context(step, group)?,
            false => self.empty_share_context(step, group)?,
        };
        let state_epoch = context.next_state_epoch(0);
        context.change_topics(|topics| {
            for (id, partition) in starts.keys() {
                let Some(name) = image.topic_by_id(*id).map(|topic| &topic.name) else { continue };
                let topic = topics.entry(*id).or_default();
                (topic.name, topic.is_deleting) = (Arc::clone(name), false);
                if !topic.initialized.contains(partition) {
                    topic.initializing.insert(*partition);
                }
            }
        });
        Ok(Initialization { state_epoch, starts, ..Initialization::default() })
    }

    /// Stores the result of the work that [`Shard::begin_share_offsets_change`] returned.
    pub fn finish_share_offsets_change(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        group: &str,
        result: &InitializationResult,
    ) {
        if let Ok(mut context) = self.share_context(step, group) {
            context.store_result(result, |topic, partitions| GroupEvent::ShareOffsetsAltered { topic, partitions });
        }
    }

    /// Marks the offsets of a share group in the topics `wanted` as being deleted, or in all topics for `None`. Returns
    /// the partitions whose states the share coordinator is to delete, once the records of the step are committed. The
    /// result lacks the topics in which the group has no offsets.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND if no share group has this name, and NON_EMPTY_GROUP if the group has members.
    pub fn begin_share_offsets_deletion(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        group: &str,
        wanted: Option<&BTreeSet<TopicId>>,
    ) -> Result<Partitions, KafkaError> {
        let (image, mut partitions) = (step.image, Partitions::new());
        self.empty_share_context(step, group)?.change_topics(|topics| {
            for (id, known) in topics.iter_mut().filter(|(id, _)| wanted.is_none_or(|wanted| wanted.contains(id))) {
                let Some(topic) = image.topic_by_id(*id) else {
                    // The states of a deleted topic may be kept for an undelete.
                    partitions.insert(*id, known.initialized.clone());
                    *known = ShareTopic { name: Arc::clone(&known.name), is_deleting: true, ..ShareTopic::default() };
                    continue;
                };
                // All partitions, because the record doesn't tell which ones an earlier deletion has left.
                partitions.insert(*id, topic.partitions().map(|(index, _)| index.0).collect());
                *known = ShareTopic { name: Arc::clone(&topic.name), is_deleting: true, ..ShareTopic::default() };
            }
        });
        Ok(partitions)
    }

    /// Removes the topics `deleted`, for which the share coordinator has no state any more, from a share group.
    pub fn finish_share_offsets_deletion(&mut self, step: &mut CoordinatorStep<'_>, group: &str, deleted: &[TopicId]) {
        let Ok(mut context) = self.share_context(step, group) else { return };
        let mut names = Vec::new();
        context.change_topics(|topics| {
            for id in deleted {
                names.extend(topics.get(id).map(|topic| Arc::clone(&topic.name)));
                // A member may have subscribed meanwhile, and waits for the initialization.
                if topics.get(id).is_some_and(|topic| topic.is_deleting) {
                    topics.remove(id);
                }
            }
        });
        names.into_iter().for_each(|topic| context.note(GroupEvent::ShareOffsetsDeleted { topic }));
    }

    fn empty_share_context<'w, 's>(
        &'w mut self,
        step: &'w mut CoordinatorStep<'s>,
        group: &str,
    ) -> Result<ShareGroupContext<'w, 's>, KafkaError> {
        let context = self.share_context(step, group)?;
        match context.group.members.is_empty() {
            true => Ok(context),
            false => Err(KafkaError::new(ErrorCode::NON_EMPTY_GROUP, ErrorCode::NON_EMPTY_GROUP.message())),
        }
    }
}
