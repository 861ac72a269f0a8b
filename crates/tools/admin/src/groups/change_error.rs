//! [`GroupChangeError`]: the reasons why a group or its offsets can't be changed.

use client::{ErrorCode, Offset, Refusal, RequestError, TopicPartition};

/// The reason why a change of a group is refused, or has failed.
#[derive(Debug, thiserror::Error)]
pub enum GroupChangeError {
    /// A broker refused a request, or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// A request about a share group failed, perhaps because the cluster has no share groups.
    #[error(transparent)]
    ShareRequest(RequestError),
    /// The cluster would refuse the change for these groups or topics, and make it for the others.
    #[error("{}", .0.iter().map(Refusal::to_string).collect::<Vec<_>>().join("; "))]
    Refusals(Vec<Refusal>),
    /// The group has another type than the change is for.
    #[error("group `{group}` is a {type_name} group; nothing was changed")]
    OtherType {
        group: String,
        /// Kafka's name for the type that the group has.
        type_name: &'static str,
    },
    /// The group with this id has members, and only they may change its offsets.
    #[error("group `{0}` has members; nothing was changed")]
    HasMembers(String),
    /// The offset of this partition is to be shifted, and the group has none there.
    #[error("{0} has no committed offset that could be shifted")]
    NothingToShift(TopicPartition),
    /// The wanted offset lies beyond the end of this partition, and looks like a time since 1970.
    #[error("nothing was changed, because {0} has no offset {1}, which looks like a timestamp")]
    TimeAsOffset(TopicPartition, Offset),
    /// A partition has no leader.
    #[error("nothing was changed, because {0} has no leader that could report its offsets")]
    NoLeader(TopicPartition),
}

impl From<Refusal> for GroupChangeError {
    fn from(refusal: Refusal) -> GroupChangeError {
        GroupChangeError::Request(refusal.into())
    }
}

impl GroupChangeError {
    /// Fails with all of `refusals`, unless there are none.
    pub(super) fn of_all(refusals: Vec<Refusal>) -> Result<(), GroupChangeError> {
        if refusals.is_empty() { Ok(()) } else { Err(GroupChangeError::Refusals(refusals)) }
    }
}

/// Returns the refusal that a broker would send about `group`, with `message` in place of the code's own text.
pub(super) fn group_refusal(group: &str, code: ErrorCode, message: Option<String>) -> Refusal {
    Refusal { subject: format!("group `{group}`"), code, message }
}
