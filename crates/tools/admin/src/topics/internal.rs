//! Refuses the changes of an internal topic that would cost groups their offsets, or transactions their outcomes.

use record::topic_name::is_internal_topic;

/// A change that Ottla's tools never make to an internal topic. Brokers take it from other clients, as Kafka's do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InternalTopicChange {
    /// The deletion of the topic.
    Deletion,
    /// The deletion of the oldest records.
    DeletedRecords,
    /// The addition of partitions to the topic.
    MorePartitions,
    /// A new record.
    Write,
}

/// The refusal to change an internal topic.
#[derive(Debug, thiserror::Error)]
#[error("the brokers keep groups or transactions in the internal topic `{topic}`: {}", .change.consequence())]
pub struct InternalTopicError {
    topic: String,
    change: InternalTopicChange,
}

impl InternalTopicChange {
    /// Fails if `topic` is an internal one.
    pub fn refuse(self, topic: &str) -> Result<(), InternalTopicError> {
        if is_internal_topic(topic) {
            Err(InternalTopicError { topic: topic.to_owned(), change: self })
        } else {
            Ok(())
        }
    }

    fn consequence(self) -> &'static str {
        match self {
            InternalTopicChange::Deletion => "deleting the topic would lose them all",
            InternalTopicChange::DeletedRecords => "deleting its records would lose some",
            InternalTopicChange::MorePartitions => "with more partitions, the brokers would no longer find them",
            InternalTopicChange::Write => "only the brokers write to it",
        }
    }
}
