//! The broker's settings for streams groups: `group.streams.*`.

/// The settings for streams groups (KIP-1071).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamsGroupSettings {}
