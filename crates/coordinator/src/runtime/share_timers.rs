//! The timers of share groups.

/// The purpose of a timer of a share group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ShareTimer {}
