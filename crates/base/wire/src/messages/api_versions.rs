//! ApiVersions: returns the APIs and features that the broker supports. It is the first request on a connection.
//!
//! Changes by version:
//! - 1: throttle time in the response.
//! - 3: flexible encoding (KIP-482); the client's software in the request (KIP-511), features in the response
//!   (KIP-584).
//! - 4: features whose lowest version is 0 may be in the response (KAFKA-17011).
//! - 5: the cluster and node that the client expects; REBOOTSTRAP_REQUIRED may be returned (KIP-1242).

use crate::{Array, ErrorCode, Message, Text};

/// A request for the APIs and features that the broker supports.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 18, versions = 0..=5, flexible = 3..)]
pub struct ApiVersionsRequest<'a> {
    /// The name of the client library, such as `apache-kafka-java`.
    #[kafka(versions = 3..)]
    pub client_software_name: Text<'a>,
    /// The version of the client library.
    #[kafka(versions = 3..)]
    pub client_software_version: Text<'a>,
    /// The id of the cluster that the client means to reach; null if it does not know, and then `node_id` is -1.
    #[kafka(versions = 5..)]
    pub cluster_id: Option<&'a str>,
    /// The id of the node that the client means to reach; -1 if it does not know, and then `cluster_id` is null.
    #[kafka(versions = 5.., default = -1)]
    pub node_id: i32,
    /// `true` if the response shall have [`ApiVersionsResponse::metadata_end_offset`]. An extension of Ottla.
    #[kafka(versions = 3.., tag = 20000)]
    pub include_metadata_end: bool,
}

/// The APIs and features that the broker supports.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 18, versions = 0..=5, flexible = 3..)]
pub struct ApiVersionsResponse<'a> {
    /// UNSUPPORTED_VERSION if the broker does not support the version of the request; the response then has version 0.
    /// `NONE` means success.
    pub error_code: ErrorCode,
    /// The supported APIs, with their versions.
    pub api_keys: Array<'a, ApiVersion>,
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    #[kafka(versions = 1..)]
    pub throttle_time_ms: i32,
    /// The features that the broker can support. Before version 4 those with a lowest version of 0 must be left out.
    #[kafka(versions = 3.., tag = 0)]
    pub supported_features: Array<'a, SupportedFeatureKey<'a>>,
    /// The number of the state of `finalized_features`, which grows with each change; -1 if unknown.
    #[kafka(versions = 3.., tag = 1, default = -1)]
    pub finalized_features_epoch: i64,
    /// The features that are active in the whole cluster, with their levels.
    #[kafka(versions = 3.., tag = 2)]
    pub finalized_features: Array<'a, FinalizedFeatureKey<'a>>,
    /// `true` if the controller could migrate the cluster from ZooKeeper; always `false` without ZooKeeper.
    #[kafka(versions = 3.., tag = 3)]
    pub zk_migration_ready: bool,
    /// The end of the committed metadata log at the node's controller; -1 unless requested. An extension of Ottla.
    #[kafka(versions = 3.., tag = 20000, default = -1)]
    pub metadata_end_offset: i64,
}

/// An API that the broker supports.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ApiVersion {
    /// The number of the API, such as 0 for Produce.
    pub api_key: i16,
    /// The lowest version of the API that the broker supports.
    pub min_version: i16,
    /// The highest version of the API that the broker supports.
    pub max_version: i16,
}

/// A feature of the cluster that the broker can support, such as `metadata.version`, with its levels.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct SupportedFeatureKey<'a> {
    /// The name of the feature, such as `metadata.version`.
    pub name: &'a str,
    /// The lowest level of the feature that the broker supports.
    pub min_version: i16,
    /// The highest level of the feature that the broker supports.
    pub max_version: i16,
}

/// A feature that is active in the whole cluster, such as `metadata.version`, with its levels.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct FinalizedFeatureKey<'a> {
    /// The name of the feature, such as `metadata.version`.
    pub name: &'a str,
    /// The highest level of the feature that is active in the cluster.
    pub max_version_level: i16,
    /// The lowest level of the feature that is active in the cluster.
    pub min_version_level: i16,
}
