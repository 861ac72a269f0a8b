//! Remembers which entries of a map have changed, so that two versions of the map are compared without a walk over it.

use std::collections::BTreeSet;

use record::Uuid;
use rpds::ListSync;

/// The number of changes that a log keeps even for a small map.
const KEPT_MIN: usize = 1000;

/// The ids of the latest changes of a map, the newest first. A clone shares them, so a version of the map descends from
/// another one exactly if its log ends with the very entries of the other log.
///
/// The log is no part of the map's contents, so all logs are equal.
#[derive(Debug, Clone, Default)]
pub struct ChangeLog(ListSync<Uuid>);

impl ChangeLog {
    /// Notes a change of the entry `id` in a map of `len` entries.
    pub fn note(&mut self, id: Uuid, len: usize) {
        // Readers then walk the whole map once, which costs no more than the changes since the last such walk.
        if self.0.len() >= len.max(KEPT_MIN) {
            *self = ChangeLog::default();
        }
        self.0.push_front_mut(id);
    }

    /// Returns a log that descends from no other.
    pub fn unrelated() -> ChangeLog {
        ChangeLog(ListSync::default().push_front(Uuid::ZERO))
    }

    /// Returns the ids that were noted since the log was `before`; `None` if any entry may have changed.
    pub fn since(&self, before: &ChangeLog) -> Option<BTreeSet<Uuid>> {
        let (mut ids, newer) = (self.0.iter(), self.0.len().checked_sub(before.0.len())?);
        // Only a map that never had an entry has an empty log.
        let Some(latest) = before.0.first() else { return self.0.is_empty().then(BTreeSet::new) };
        let changed = ids.by_ref().take(newer).copied().collect();
        std::ptr::eq(ids.next()?, latest).then_some(changed)
    }
}

impl PartialEq for ChangeLog {
    fn eq(&self, _: &ChangeLog) -> bool {
        true
    }
}

impl Eq for ChangeLog {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::uuid;

    fn after(before: &ChangeLog, ids: impl IntoIterator<Item = u8>) -> ChangeLog {
        let mut log = before.clone();
        ids.into_iter().for_each(|id| log.note(uuid(id), 0));
        log
    }

    #[test]
    fn changes_are_known_only_since_an_ancestor() {
        let first = after(&ChangeLog::default(), [1]);
        let (second, sibling) = (after(&first, [2, 3, 2]), after(&first, [2]));
        assert_eq!(second.since(&first), Some([uuid(2), uuid(3)].into()));
        assert_eq!(second.since(&second.clone()), Some([].into()));
        let forgetful = after(&second, [4; KEPT_MIN]);
        assert!(forgetful.0.len() < 10);
        let empty = ChangeLog::default();
        for (log, other) in [(&second, &sibling), (&first, &second), (&forgetful, &first), (&forgetful, &empty)] {
            assert_eq!(log.since(other), None);
        }
    }
}
