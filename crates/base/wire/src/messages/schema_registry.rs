//! SchemaRegistry: carries one request of the schema registry's HTTP API, and its response, to the broker that leads
//! the registry's topic. The API is an extension of Ottla. ApiVersions does not list it, and Apache Kafka's brokers
//! close the connection.
//!
//! The registry reports its own refusals in `status` and `body`. `error_code` says why there is no such response:
//!
//! - UNSUPPORTED_VERSION: the registry is switched off.
//! - NOT_LEADER_OR_FOLLOWER, LEADER_NOT_AVAILABLE, NOT_ENOUGH_REPLICAS and THROTTLING_QUOTA_EXCEEDED: the request has
//!   changed nothing, and the client may repeat it.
//! - OFFSET_NOT_AVAILABLE: the request has changed nothing, because its subject has changed since `seen_offset`. The
//!   client may repeat it with `committed_end` as that offset (ADR 57).
//! - Any other error: a change may still take effect.

use crate::{ErrorCode, Message};

/// A request of the schema registry's HTTP API.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20023, versions = 0..=0, flexible = 0..)]
pub struct SchemaRegistryRequest<'a> {
    /// The HTTP method in capitals, such as `GET`. An empty one asks any broker for the name of the registry's topic.
    pub method: &'a str,
    /// The path and the query, percent-encoded, such as `/subjects?deleted=true`.
    pub target: &'a str,
    /// The body of the HTTP request; empty if there is none.
    pub body: &'a [u8],
    /// An offset that the registry's topic had reached when the client last wanted this change; -1 for no check.
    #[kafka(tag = 0, default = -1)]
    pub seen_offset: i64,
}

/// The response of the schema registry, or the reason why the broker has none.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20023, versions = 0..=0, flexible = 0..)]
pub struct SchemaRegistryResponse<'a> {
    /// The time for which the client must pause because of a quota, in milliseconds.
    pub throttle_time_ms: i32,
    /// The reason why the registry did not respond; `NONE` means that `status` and `body` are its response.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// With an error, the host of the other broker that leads the registry's topic; null if none is known.
    pub leader_host: Option<&'a str>,
    /// The port of the broker at `leader_host`; 0 without a host.
    pub leader_port: u16,
    /// The HTTP status, such as 200; 0 with an error.
    pub status: u16,
    /// The body of the HTTP response.
    pub body: &'a [u8],
    /// The name of the registry's topic if the request has no method; empty otherwise.
    #[kafka(tag = 0)]
    pub topic: &'a str,
    /// With OFFSET_NOT_AVAILABLE, the high watermark of the registry's topic; 0 otherwise.
    #[kafka(tag = 1)]
    pub committed_end: i64,
}
