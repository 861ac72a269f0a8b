//! [`RecordQuery`]: the records that a request asks for.

use client::{Isolation, PartitionIndex, RecordFilter, Start};
use tooling::records::start_position::StartPosition;

use super::order::ReadOrder;

/// The records that a request asks for.
#[derive(Clone)]
pub struct RecordQuery {
    /// The name of the topic.
    pub topic: String,
    /// The only partition to read; `None` for all.
    pub partition: Option<PartitionIndex>,
    /// The direction of the read.
    pub order: ReadOrder,
    /// The place at which the read begins. A record at this offset or time is included in both directions.
    pub from: StartPosition,
    /// The cursor that an earlier read has returned. It replaces `from` for each partition that was reached.
    pub cursor: Option<String>,
    /// The isolation level, which decides on records of open and aborted transactions.
    pub isolation: Isolation,
    /// The conditions that a record must meet.
    pub filter: RecordFilter,
}

impl RecordQuery {
    /// Returns the query for all committed records of a topic, the newest first.
    pub fn newest(topic: &str) -> RecordQuery {
        RecordQuery {
            topic: topic.to_owned(),
            partition: None,
            order: ReadOrder::Newest,
            from: StartPosition::At(Start::End),
            cursor: None,
            isolation: Isolation::ReadCommitted,
            filter: RecordFilter::default(),
        }
    }
}
