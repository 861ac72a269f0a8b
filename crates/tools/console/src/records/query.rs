//! [`RecordQuery`]: the records that a request asks for.

use admin::records::expression::ExpressionFailures;
use admin::records::start_position::StartPosition;
use admin::schemas::{Decoder, Registry, Remote};
use client::{Client, Isolation, Offset, PartitionIndex, RecordFilter, Start, Timestamp};

use super::order::ReadOrder;
use crate::web::Call;

/// The records that a request asks for.
#[derive(Clone)]
pub struct RecordQuery {
    pub topic: String,
    /// The only partition to read; `None` for all.
    pub partition: Option<PartitionIndex>,
    /// The direction of the read.
    pub order: ReadOrder,
    /// The first record of the range, in both directions. A time also leaves out older records that follow.
    pub from: StartPosition,
    /// The last record of the range; `None` for the end of each partition.
    pub until: Option<RangeEnd>,
    /// The cursor that an earlier read has returned. It replaces `from` for each partition that was reached.
    pub cursor: Option<String>,
    /// The isolation level, which decides on records of open and aborted transactions.
    pub isolation: Isolation,
    /// The conditions that a record must meet.
    pub filter: RecordFilter,
    /// The failures of the expression among the conditions.
    pub failures: ExpressionFailures,
    /// The source of the schemas for keys and values that name one.
    pub decoding: Decoding,
    /// `true` if a read of one step stops before the records that only tiered storage has.
    pub is_local_only: bool,
}

/// The place at which a read ends in each partition.
#[derive(Clone, Copy)]
pub enum RangeEnd {
    /// The last offset that is read.
    Offset(Offset),
    /// The time before whose first later record a partition ends.
    Time(Timestamp),
}

/// The source of the schemas with which a read decodes records.
#[derive(Clone)]
pub enum Decoding {
    /// The read needs only the bytes.
    Off,
    /// The schemas come from another registry, or with `None` from that of the cluster.
    By(Option<Remote>),
}

impl RecordQuery {
    /// Returns the query for all committed records of a topic, the newest first and not decoded.
    pub fn newest(topic: &str) -> RecordQuery {
        RecordQuery {
            topic: topic.to_owned(),
            partition: None,
            order: ReadOrder::Newest,
            from: StartPosition::At(Start::Beginning),
            until: None,
            cursor: None,
            isolation: Isolation::ReadCommitted,
            filter: RecordFilter::default(),
            failures: ExpressionFailures::default(),
            decoding: Decoding::Off,
            is_local_only: false,
        }
    }
}

impl Decoding {
    /// Returns the decoding by the registry that the console of `call` uses.
    pub fn of(call: &Call) -> Decoding {
        Decoding::By(call.remote_registry().cloned())
    }

    pub(super) fn decoder(&self, client: &Client) -> Option<Decoder> {
        match self {
            Decoding::Off => None,
            Decoding::By(remote) => Some(Decoder::new(Registry::of(client, remote.as_ref()))),
        }
    }
}
