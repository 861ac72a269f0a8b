//! BrokerHeartbeat: shows the controller that a broker is alive, and asks for a change of its state (KIP-631).
//!
//! Changes by version:
//! - 1: log directories that failed (KIP-858).
//! - 2: log directories that get no new partitions (KIP-1066).

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// The value of a field for a time in which a node tells none, as those of Apache Kafka.
pub const NO_TIME: i64 = i64::MIN;
/// The value of [`BrokerHeartbeatResponse::majority_clock_ms`] while the controller doesn't know the time yet.
pub const TIME_PENDING: i64 = i64::MIN + 1;

/// A sign of life of a registered broker, with the state that it wants to have.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 63, versions = 0..=2, flexible = 0..)]
pub struct BrokerHeartbeatRequest<'a> {
    pub broker_id: i32,
    /// The broker epoch that the broker got when it registered.
    #[kafka(default = -1)]
    pub broker_epoch: i64,
    /// The highest offset of the metadata log that the broker has applied.
    pub current_metadata_offset: i64,
    /// `true` if the broker wants to be fenced, because it cannot serve clients yet.
    pub want_fence: bool,
    /// `true` if the broker wants to stop.
    pub want_shut_down: bool,
    /// The ids of the log directories that failed.
    #[kafka(versions = 1.., tag = 0)]
    pub offline_log_dirs: Array<'a, Uuid>,
    /// The ids of the log directories that get no new partitions; null as long as the broker has not read its settings.
    #[kafka(versions = 2.., tag = 1)]
    pub cordoned_log_dirs: Option<Array<'a, Uuid>>,
    /// The time of the broker's clock in milliseconds since the Unix epoch, or [`NO_TIME`]; an extension of Ottla.
    #[kafka(tag = 20000, default = NO_TIME)]
    pub clock_ms: i64,
}

/// The state in which the controller has a broker.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 63, versions = 0..=2, flexible = 0..)]
pub struct BrokerHeartbeatResponse {
    /// The time for which the controller delays the broker because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why the heartbeat does not count, such as STALE_BROKER_EPOCH; `NONE` means success.
    pub error_code: ErrorCode,
    /// `true` if the broker has applied nearly all of the metadata log.
    pub is_caught_up: bool,
    /// `true` if the broker is fenced, which means registered but not in service.
    #[kafka(default = true)]
    pub is_fenced: bool,
    /// `true` if the broker leads no partitions any more and can stop.
    pub should_shut_down: bool,
    /// The time of the cluster's majority in milliseconds since the Unix epoch; an extension of Ottla. It is
    /// [`NO_TIME`] if no other node tells its time, and [`TIME_PENDING`] while too few have done so.
    #[kafka(tag = 20000, default = NO_TIME)]
    pub majority_clock_ms: i64,
    /// The later of the two middle clock times of the nodes, in milliseconds since the Unix epoch; an extension of
    /// Ottla. It differs from `majority_clock_ms`, the earlier one, only if the number of nodes is even.
    #[kafka(tag = 20001, default = NO_TIME)]
    pub later_clock_ms: i64,
    /// The offset after the last committed change of the metadata; an extension of Ottla. Other controllers send -1.
    #[kafka(tag = 20002, default = -1)]
    pub metadata_end_offset: i64,
}
