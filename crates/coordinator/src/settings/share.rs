//! The broker's settings for share groups: `group.share.*`.

/// The settings for share groups (KIP-932).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareGroupSettings {}
