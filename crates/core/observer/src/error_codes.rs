//! The error codes of Kafka's protocol that controllers send to brokers.

pub(crate) const NONE: i16 = 0;
pub(crate) const NOT_LEADER_OR_FOLLOWER: i16 = 6;
pub(crate) const REQUEST_TIMED_OUT: i16 = 7;
pub(crate) const UNSUPPORTED_VERSION: i16 = 35;
pub(crate) const NOT_CONTROLLER: i16 = 41;
pub(crate) const FENCED_LEADER_EPOCH: i16 = 74;
pub(crate) const UNKNOWN_LEADER_EPOCH: i16 = 75;
pub(crate) const STALE_BROKER_EPOCH: i16 = 77;
pub(crate) const SNAPSHOT_NOT_FOUND: i16 = 98;
pub(crate) const POSITION_OUT_OF_RANGE: i16 = 99;
pub(crate) const DUPLICATE_BROKER_REGISTRATION: i16 = 101;
pub(crate) const BROKER_ID_NOT_REGISTERED: i16 = 102;
pub(crate) const INCONSISTENT_CLUSTER_ID: i16 = 104;
pub(crate) const INVALID_REGISTRATION: i16 = 119;
