//! The timers of streams groups.

/// The purpose of a timer of a streams group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StreamsTimer {}
