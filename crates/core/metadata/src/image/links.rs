//! The links to other clusters, and their mirrors (ADR 45).

use std::collections::BTreeMap;
use std::sync::Arc;

use record::{Offset, PartitionIndex, TopicId, Uuid};

use crate::Record;
use crate::records::{CheckpointEndsRecord, LinkRecord, MirrorRecord};

/// The links of a cluster. A link that has ended keeps the records of its former mirrors until it is deleted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Links {
    links: BTreeMap<Uuid, Arc<LinkRecord>>,
    mirrors: BTreeMap<TopicId, Arc<MirrorRecord>>,
    checkpoint_ends: BTreeMap<TopicId, Arc<CheckpointEndsRecord>>,
}

impl Links {
    /// Returns all links, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<LinkRecord>> {
        self.links.values()
    }

    /// Returns whether the cluster has no link.
    pub fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Returns the link with this id.
    pub fn by_id(&self, id: Uuid) -> Option<&Arc<LinkRecord>> {
        self.links.get(&id)
    }

    /// Returns the link with this name.
    pub fn named(&self, name: &str) -> Option<&Arc<LinkRecord>> {
        self.iter().find(|link| *link.name == *name)
    }

    /// Returns the record of a topic that is or was a mirror.
    pub fn mirror(&self, topic: TopicId) -> Option<&Arc<MirrorRecord>> {
        self.mirrors.get(&topic)
    }

    /// Returns the mirrors of a link, sorted by topic id.
    pub fn mirrors_of(&self, link: Uuid) -> impl Iterator<Item = &Arc<MirrorRecord>> {
        self.mirrors.values().filter(move |mirror| mirror.link_id == link)
    }

    /// Returns the link of which a topic is a mirror now.
    pub fn filling(&self, topic: TopicId) -> Option<&Arc<LinkRecord>> {
        self.by_id(self.mirror(topic)?.link_id).filter(|link| !link.state.has_ended())
    }

    /// Returns the end of each partition of a mirror at the last checkpoint; none if they are not stored.
    pub fn checkpoint_ends(&self, topic: TopicId) -> &[Offset] {
        self.checkpoint_ends.get(&topic).map_or(&[], |record| &record.ends)
    }

    /// Returns the lowest offset that a producer may get in a former mirror; `None` until its ends are stored.
    /// Groups may have passed all offsets below, even if the leader has lost their records.
    pub fn offset_floor(&self, topic: TopicId, index: PartitionIndex) -> Option<Offset> {
        let (mirror, at) = (self.mirror(topic)?, index.0 as usize);
        let others = mirror.begins.get(at).into_iter().chain(self.checkpoint_ends(topic).get(at));
        let end = others.fold(mirror.ends.get(at)?, Ord::max);
        Some(Offset(end.0.saturating_add(self.by_id(mirror.link_id)?.gap)))
    }

    /// Returns the records of a link's last checkpoint whose mirrors were deleted before the link ended.
    pub fn deleted_since_checkpoint(&self, link: Uuid) -> impl Iterator<Item = &Arc<CheckpointEndsRecord>> {
        self.checkpoint_ends.values().filter(move |of| of.link_id == link && self.mirror(of.topic_id).is_none())
    }

    /// Returns whether the removal of `topic` changes the links.
    pub(super) fn knows(&self, topic: TopicId) -> bool {
        self.mirrors.contains_key(&topic) || self.checkpoint_ends.contains_key(&topic)
    }

    pub(super) fn apply(&mut self, record: &Record) {
        match record {
            Record::Link(link) => drop(self.links.insert(link.id, Arc::new(link.clone()))),
            Record::Mirror(mirror) => drop(self.mirrors.insert(mirror.topic_id, Arc::new(mirror.clone()))),
            Record::CheckpointEnds(of) if of.ends.is_empty() => drop(self.checkpoint_ends.remove(&of.topic_id)),
            Record::CheckpointEnds(ends) => drop(self.checkpoint_ends.insert(ends.topic_id, Arc::new(ends.clone()))),
            Record::RemoveTopic(topic) => {
                if self.filling(topic.topic_id).is_none() {
                    self.checkpoint_ends.remove(&topic.topic_id);
                }
                self.mirrors.remove(&topic.topic_id);
            }
            Record::RemoveLink(link) => {
                self.links.remove(&link.id);
                self.mirrors.retain(|_, mirror| mirror.link_id != link.id);
                self.checkpoint_ends.retain(|_, ends| ends.link_id != link.id);
            }
            _ => {}
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        let mirrors = self.mirrors.values().map(|mirror| MirrorRecord::clone(mirror).into());
        let ends = self.checkpoint_ends.values().map(|ends| CheckpointEndsRecord::clone(ends).into());
        self.iter().map(|link| LinkRecord::clone(link).into()).chain(mirrors).chain(ends)
    }
}
