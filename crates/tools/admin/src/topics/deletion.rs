//! Finds the deleted topics that a cluster keeps, and says whether they can be undeleted.

use client::{Admin, DeleteBefore, DeletedTopic, ErrorCode, Offset, RequestError, TopicId};

use crate::formatting::{plural, time};
use crate::invalid_input::InvalidInput;

/// The reason why a name doesn't lead to one deleted topic.
#[derive(Debug, thiserror::Error)]
pub enum KeptTopicError {
    /// The cluster keeps no deleted topic with this name, or none with the wanted id.
    #[error("no such deleted topic `{0}` is kept")]
    Missing(String),
    /// Several deleted topics had the name.
    #[error("{} deleted topics had the name `{name}`", .topics.len())]
    Several {
        /// The name that the topics had.
        name: String,
        /// The topics, the latest deletion first.
        topics: Vec<DeletedTopic>,
    },
    /// The deleted topics could not be listed.
    #[error(transparent)]
    Request(#[from] RequestError),
}

/// Returns the only deleted topic that had `name` and, if given, `id`. The latest of several is no safe guess:
/// producers may have created an empty topic of the same name.
pub async fn find_kept(admin: &Admin, name: &str, id: Option<TopicId>) -> Result<DeletedTopic, KeptTopicError> {
    let mut topics = admin.list_deleted_topics(Some(name)).await?;
    topics.retain(|topic| id.is_none_or(|id| id == topic.id));
    if topics.len() > 1 {
        return Err(KeptTopicError::Several { name: name.to_owned(), topics });
    }
    topics.pop().ok_or_else(|| KeptTopicError::Missing(name.to_owned()))
}

/// Returns the deleted topics that the cluster keeps: all, or those that had `name`. Returns `None` if a node runs
/// Apache Kafka.
pub async fn kept_topics(admin: &Admin, name: Option<&str>) -> Result<Option<Vec<DeletedTopic>>, RequestError> {
    match admin.list_deleted_topics(name).await {
        Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => Ok(None),
        kept => Ok(Some(kept?)),
    }
}

/// Returns the sentence that says whether a kept topic with `incomplete` partitions can be undeleted. `undelete` names
/// the command or the button that brings the topic back.
pub fn undelete_notice(kept: &DeletedTopic, incomplete: usize, undelete: &str) -> String {
    let until = time(kept.expires);
    match incomplete {
        0 => format!("{undelete} brings it back until {until}, unless a disk runs low on space"),
        count => format!(
            "it can't be undeleted at present: no broker offers the records of {}, because a disk is low on space, \
             the logs are strays (see `ottla doctor`), or a broker doesn't respond; such a broker may keep them until \
             {until}",
            plural(count as u64, "partition")
        ),
    }
}

/// Parses the end of the records to delete from a partition: the first offset to keep, or `end`.
pub fn parse_before(text: &str) -> Result<DeleteBefore, InvalidInput> {
    match text.parse::<i64>() {
        Ok(offset @ 0..) => Ok(DeleteBefore::Offset(Offset(offset))),
        _ if text == "end" => Ok(DeleteBefore::End),
        _ => Err(InvalidInput::new("expected an offset (0 or more) or `end`")),
    }
}
