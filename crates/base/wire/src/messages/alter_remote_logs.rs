//! AlterRemoteLogs: a broker has the controller record what it has done in the store of tiered storage. The API is an
//! extension of Ottla, and ApiVersions does not list it.

use record::Uuid;

use super::attach_topic::AttachedPartition;
use super::copy_topic::CopyConfig;
use crate::{Array, ErrorCode, Message};

/// The action that names the store by the id in its marker.
pub const USE_STORE: i8 = 0;
/// The action that makes the deletion of a remote log's topic final, because its time is over.
pub const EXPIRE: i8 = 1;
/// The action that removes a remote log whose objects are gone.
pub const FORGET: i8 = 2;
/// The action that creates a topic whose manifests are in the store. Only it uses the fields after `id`.
pub const ATTACH: i8 = 3;

/// A request to change the remote logs in the cluster metadata.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20032, versions = 0..=0, flexible = 0..)]
pub struct AlterRemoteLogsRequest<'a> {
    pub action: i8,
    /// The id of the store, of the remote log, or of the new topic.
    pub id: Uuid,
    pub name: &'a str,
    /// The number of replicas; -1 for the cluster's default.
    pub replication_factor: i16,
    pub configs: Array<'a, CopyConfig<'a>>,
    pub partitions: Array<'a, AttachedPartition>,
    /// The principal whose request has caused this one; empty without one.
    pub user: &'a str,
}

/// The confirmation that the change is committed.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20032, versions = 0..=0, flexible = 0..)]
pub struct AlterRemoteLogsResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds.
    pub throttle_time_ms: i32,
    /// The reason why the request has failed; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
}
