//! DescribeTiering: the tiered replicas of one broker, or the topics in its store. The API is an extension of Ottla,
//! and ApiVersions does not list it.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for the state of tiered storage on the broker that gets it.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20030, versions = 0..=0, flexible = 0..)]
pub struct DescribeTieringRequest<'a> {
    /// The topic whose replicas are described; null for all topics.
    pub topic: Option<&'a str>,
    /// `true` to list the topics of all clusters in the store instead.
    pub lists_store: bool,
}

/// The state of tiered storage on one broker.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20030, versions = 0..=0, flexible = 0..)]
pub struct DescribeTieringResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds.
    pub throttle_time_ms: i32,
    /// The reason why the request has failed; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The URL or the path of the store.
    pub store: &'a str,
    /// The reason why the broker can't use the store; null if it can, or needs none.
    pub store_problem: Option<&'a str>,
    pub replicas: Array<'a, TieredReplica<'a>>,
    /// The names of the deleted or no longer tiered topics whose objects are still in the store.
    pub pending_removals: Array<'a, &'a str>,
    pub stored_topics: Array<'a, StoredTopic<'a>>,
}

/// One replica of a tiered partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct TieredReplica<'a> {
    pub topic: &'a str,
    pub partition_index: i32,
    pub is_leader: bool,
    /// `false` until the replica has read the manifest. The figures about the store may be too low until then.
    pub is_known: bool,
    pub log_start_offset: i64,
    /// The first offset on the broker's disk.
    pub local_start_offset: i64,
    /// The offset after the last uploaded record.
    pub uploaded_end_offset: i64,
    pub log_end_offset: i64,
    pub local_bytes: i64,
    pub remote_bytes: i64,
    /// The size of the records that are not uploaded.
    pub pending_bytes: i64,
    /// The timestamp of the first batch that is not uploaded; -1 without one.
    pub pending_timestamp: i64,
    /// The size of the records that a fork or an attached topic has not copied from its source yet.
    pub borrowed_bytes: i64,
    /// `true` if the topic has `ottla.tier.download`, and the replica has all records on its disk.
    pub is_downloaded: bool,
    /// The reason why uploads, deletions or reads fail; null without one.
    pub problem: Option<&'a str>,
}

/// The objects of one topic in the store.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StoredTopic<'a> {
    pub cluster_id: Uuid,
    pub remote_log_id: Uuid,
    /// The name in the manifests; empty if none can be read.
    pub name: &'a str,
    pub partitions: i32,
    pub bytes: i64,
    /// The largest timestamp of the records; -1 without one.
    pub newest_timestamp: i64,
    /// The use that this cluster makes of the objects: `in use`, `deleted`, `unknown` or `other cluster`.
    pub state: &'a str,
}
