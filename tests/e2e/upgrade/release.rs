//! The releases, and what each of them could store.

/// A release, by its version.
#[derive(Clone, Copy)]
pub struct Release<'a>(pub &'a str);

/// The first release with schemas, queues, streams groups, forks, undelete and backups.
pub const WITH_BACKUPS: Release<'_> = Release("0.16.0");
/// The first release with tiered topics and links.
pub const WITH_LINKS: Release<'_> = Release("0.40.0");
/// The first release with a flush journal, growing topics, rules for topics, and the validation of schema ids.
pub const WITH_FLUSH_JOURNAL: Release<'_> = Release("0.41.0");

impl Release<'_> {
    /// Returns whether this release is `other` or a later one.
    pub fn is_at_least(self, other: Release<'_>) -> bool {
        self.numbers() >= other.numbers()
    }

    fn numbers(self) -> Vec<u32> {
        self.0.split('.').map(|number| number.parse().unwrap()).collect()
    }
}
