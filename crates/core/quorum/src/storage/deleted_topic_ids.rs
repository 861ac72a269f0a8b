//! The ids of the topics that were deleted last.
//!
//! A log directory may contain files of a topic that is missing from the cluster metadata. If the topic is in this
//! list, it was deleted. Otherwise it is unknown, and its files are kept.

use std::collections::VecDeque;

use metadata::Record;
use metadata::codec::{DecodeError, Reader, Writer};
use record::Uuid;

/// The ids of at most [`REMOVED_MAX`] deleted topics, the oldest first. Nodes learn them from the log and store them in
/// snapshots.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct DeletedTopicIds(VecDeque<Uuid>);

/// The maximum number of deleted topics whose ids are kept. It suffices for all topics that are deleted while a log
/// directory is away for repair; the ids take 1 MiB in a snapshot.
pub(crate) const REMOVED_MAX: usize = 1 << 16;

impl DeletedTopicIds {
    /// Adds the ids of the topics that `records` delete.
    pub(crate) fn note(&mut self, records: &[Record]) {
        for record in records {
            if let Record::RemoveTopic(removed) = record {
                self.push(removed.topic_id);
            }
        }
    }

    /// Adds the id of a deleted topic. Drops the oldest id above [`REMOVED_MAX`].
    pub(crate) fn push(&mut self, id: Uuid) {
        if self.0.len() == REMOVED_MAX {
            self.0.pop_front();
        }
        self.0.push_back(id);
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = Uuid> {
        self.0.iter().copied()
    }

    /// Encodes the ids of deleted topics for a snapshot.
    pub(crate) fn encode(&self, w: &mut Writer) {
        w.u64(self.0.len() as u64);
        self.0.iter().for_each(|id| w.uuid(*id));
    }

    /// Decodes the ids of deleted topics at the end of a snapshot. Returns an empty list if the snapshot ends before
    /// them, as one of 0.40.0 or earlier may.
    pub(crate) fn decode(r: &mut Reader<'_>) -> Result<DeletedTopicIds, DecodeError> {
        if r.rest().is_empty() {
            return Ok(DeletedTopicIds::default());
        }
        let mut removed = DeletedTopicIds::default();
        r.list(Reader::uuid)?.into_iter().for_each(|id| removed.push(id));
        Ok(removed)
    }
}

#[cfg(test)]
mod tests {
    use metadata::records::RemoveTopicRecord;

    use super::*;

    fn id(number: usize) -> Uuid {
        Uuid((number as u128).to_be_bytes())
    }

    #[test]
    fn the_oldest_ids_are_forgotten_first_and_the_others_survive_encoding() {
        let mut removed = DeletedTopicIds::default();
        let records: Vec<Record> = (0..REMOVED_MAX + 2).map(|n| RemoveTopicRecord { topic_id: id(n) }.into()).collect();
        removed.note(&records);
        assert_eq!(removed.ids().count(), REMOVED_MAX);
        assert_eq!(removed.ids().next(), Some(id(2)));
        let mut w = Writer::new();
        removed.encode(&mut w);
        assert_eq!(DeletedTopicIds::decode(&mut Reader::new(&w.into_bytes())).unwrap(), removed);
        assert_eq!(
            DeletedTopicIds::decode(&mut Reader::new(&[])).unwrap(),
            DeletedTopicIds::default(),
            "a state without the list"
        );
    }
}
