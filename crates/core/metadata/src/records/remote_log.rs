//! Ottla's records about tiered storage (ADR 44). A remote log is all that the store has of one topic.

use std::sync::Arc;

use record::{TopicId, Uuid};
use wire::Message;

/// A new remote log, or a new topic for an existing one. The remote log outlives its topic until its objects are gone.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct RemoteLogRecord {
    /// The id in the keys of the objects. No id is used twice.
    pub id: Uuid,
    /// The topic that has the records; zero after tiered storage was turned off for it.
    pub topic_id: TopicId,
    pub topic_name: Arc<str>,
}

/// The record that a remote log has no objects any more.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct RemoveRemoteLogRecord {
    pub id: Uuid,
}

/// The store of all remote logs. The cluster forgets it with the last one, and can then use another store.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct RemoteStoreRecord {
    /// The id in the marker object of the store.
    pub id: Uuid,
}
