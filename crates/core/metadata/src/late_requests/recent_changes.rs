//! The latest changes in a log, by what they have changed.

use std::collections::BTreeMap;

use record::Offset;

/// The largest number of subjects that are remembered. Forgetting them costs the requests under way one more attempt.
const SUBJECTS_MAX: usize = 8192;

/// The offsets at which the subjects of a log have last changed. They are only in memory: whoever takes over the log
/// assumes that all subjects have just changed.
#[derive(Debug)]
pub struct RecentChanges<S> {
    /// The offset below which any subject may have changed.
    known_from: Offset,
    changed_at: BTreeMap<S, Offset>,
}

impl<S: Ord> RecentChanges<S> {
    /// Begins to follow a log that ends at `end`.
    pub fn new(end: Offset) -> RecentChanges<S> {
        RecentChanges { known_from: end, changed_at: BTreeMap::new() }
    }

    /// Notes that the batch at `offset` changes `subjects`.
    pub fn note(&mut self, subjects: impl IntoIterator<Item = S>, offset: Offset) {
        for subject in subjects {
            if self.changed_at.len() == SUBJECTS_MAX {
                *self = RecentChanges::new(offset + 1);
                return;
            }
            self.changed_at.insert(subject, offset);
        }
    }

    /// Returns whether `subject` may have changed since the log ended at `seen`.
    pub fn has_changed_since(&self, subject: &S, seen: Offset) -> bool {
        seen < self.known_from || self.changed_at.get(subject).is_some_and(|offset| *offset >= seen)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_has_changed_for_all_who_have_not_seen_its_batch() {
        let mut changes = RecentChanges::new(Offset(10));
        changes.note(["a"], Offset(12));
        for (subject, seen, has_changed) in [("a", 12, true), ("a", 13, false), ("b", 10, false), ("b", 9, true)] {
            assert_eq!(changes.has_changed_since(&subject, Offset(seen)), has_changed, "{subject} since {seen}");
        }
    }

    #[test]
    fn forgotten_subjects_count_as_changed() {
        let mut changes = RecentChanges::new(Offset(0));
        changes.note(0..=SUBJECTS_MAX, Offset(5));
        assert!(changes.changed_at.is_empty());
        for subject in [0, SUBJECTS_MAX] {
            assert!(changes.has_changed_since(&subject, Offset(5)));
            assert!(!changes.has_changed_since(&subject, Offset(6)));
        }
    }
}
