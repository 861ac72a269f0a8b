//! [`RecordQuery`]: the records that a request asks for.

use admin::records::start_position::StartPosition;
use admin::schemas::{Decoder, Registry, Remote};
use client::{Client, Isolation, PartitionIndex, RecordFilter, Start, Timestamp};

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
    /// The place at which the read begins. A record at this offset or time is included in both directions.
    pub from: StartPosition,
    /// The time before whose first later record each partition ends.
    pub until: Option<Timestamp>,
    /// The cursor that an earlier read has returned. It replaces `from` for each partition that was reached.
    pub cursor: Option<String>,
    /// The isolation level, which decides on records of open and aborted transactions.
    pub isolation: Isolation,
    /// The conditions that a record must meet.
    pub filter: RecordFilter,
    /// The source of the schemas for keys and values that name one.
    pub decoding: Decoding,
    /// `true` if a read of one step stops before the records that only tiered storage has.
    pub is_local_only: bool,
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
            from: StartPosition::At(Start::End),
            until: None,
            cursor: None,
            isolation: Isolation::ReadCommitted,
            filter: RecordFilter::default(),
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
