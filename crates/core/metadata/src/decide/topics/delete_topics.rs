//! Decides on DeleteTopics. Each topic is deleted or refused separately.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use record::{TopicId, Uuid};

use super::kept_topics::{self, KeepDeleted};
use crate::decide::decision::ControllerDecision;
use crate::decide::security::linked_acls;
use crate::records::RemoveTopicRecord;
use crate::{Image, Record, Refusal, Topic};

/// A request to delete topics.
#[derive(Debug, Clone)]
pub struct DeleteTopics {
    pub topics: Vec<TopicSelector>,
    /// The time for which the topics are kept for an undelete; `None` to keep nothing.
    pub keep: Option<KeepDeleted>,
}

/// A topic to delete, by name or by id. A request with both is refused.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicSelector {
    /// The name of the topic; `None` if the id identifies it.
    pub name: Option<String>,
    /// The id of the topic; [`Uuid::ZERO`] if the name identifies it.
    pub id: TopicId,
}

/// The result of deleting one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicDeletionResult {
    /// The name or id by which the request selects the topic.
    pub selector: TopicSelector,
    /// The deleted topic, or the reason why the topic was not deleted.
    pub result: Result<DeletedTopic, Refusal>,
}

/// A deleted topic, with the name and the id that it had.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedTopic {
    pub name: Arc<str>,
    pub id: TopicId,
}

pub(crate) fn decide(image: &Image, intent: &DeleteTopics) -> ControllerDecision<Vec<TopicDeletionResult>> {
    let mut occurrences: BTreeMap<&TopicSelector, usize> = BTreeMap::new();
    intent.topics.iter().for_each(|selector| *occurrences.entry(selector).or_default() += 1);
    let mut taken = HashSet::new();
    let results = occurrences.into_iter().map(|(selector, count)| {
        let result = once(selector, count).and_then(|()| find(image, selector));
        // A name and an id may select one topic, and a second removal could not be applied.
        let result = result.and_then(|topic| take_once(&mut taken, topic));
        TopicDeletionResult { selector: selector.clone(), result }
    });
    let reply: Vec<_> = results.collect();
    let deleted = reply.iter().filter_map(|deletion| deletion.result.as_ref().ok());
    let mut records: Vec<Record> =
        deleted.clone().map(|topic| RemoveTopicRecord { topic_id: topic.id }.into()).collect();
    records.extend(linked_acls::removals_with_mirrors(image, deleted.clone().map(|topic| topic.id)));
    if let Some(keep) = intent.keep.filter(|_| !records.is_empty()) {
        let topics = deleted.filter_map(|topic| image.topic_by_id(topic.id)).map(|topic| &**topic);
        records.extend(kept_topics::keep(image, keep, topics));
    }
    ControllerDecision { records, reply }
}

/// Refuses the deletion of a topic that the request names more than once. `count` is the number of times that it does.
fn once(selector: &TopicSelector, count: usize) -> Result<(), Refusal> {
    match (count, &selector.name) {
        (1, _) => Ok(()),
        (_, Some(_)) => Err(Refusal::InvalidRequest("Duplicate topic name.".into())),
        (_, None) => Err(Refusal::InvalidRequest("Duplicate topic id.".into())),
    }
}

fn find<'a>(image: &'a Image, selector: &TopicSelector) -> Result<&'a Arc<Topic>, Refusal> {
    match (selector.name.as_deref(), selector.id) {
        (Some(name), Uuid::ZERO) => image.topic(name).ok_or_else(|| Refusal::UnknownTopic(name.to_owned())),
        (Some(_), _) => Err(Refusal::InvalidRequest("You may not specify both topic name and topic id.".into())),
        (None, Uuid::ZERO) => Err(Refusal::InvalidRequest("Neither topic name nor id were specified.".into())),
        (None, id) => image.topic_by_id(id).ok_or(Refusal::UnknownTopicId(id)),
    }
}

fn take_once(taken: &mut HashSet<TopicId>, topic: &Topic) -> Result<DeletedTopic, Refusal> {
    if !taken.insert(topic.id) {
        return Err(Refusal::InvalidRequest("The provided topic name maps to an ID that was already supplied.".into()));
    }
    Ok(DeletedTopic { name: Arc::clone(&topic.name), id: topic.id })
}

#[cfg(test)]
mod tests;
