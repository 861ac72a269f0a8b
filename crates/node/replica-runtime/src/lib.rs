//! The partitions of which a node has replicas, and all work on their logs.
//!
//! A [`partition`] is a log with its lock, its role and the requests that wait for it. The [`view`] finds partitions by
//! name or id.
//!
//! - [`fetch`] reads partitions for consumers and followers, and [`replica_fetcher`] copies them from their leaders,
//!   both within the rates of [`replication_throttle`].
//! - [`hosting`] opens and retires logs to match the cluster metadata, in the directories that [`log_dirs`] chooses.
//! - [`maintenance`] applies retention, compacts logs and repairs damage.
//! - [`leadership_lease`] and [`metadata_freshness`] say how far the node can rely on its metadata.
//! - [`remote_store`] downloads what readers need of tiered partitions. `tier-runtime` does their background work.
//! - [`topic_copies`] builds the logs of forks and undeleted topics.
//! - [`error_codes`] converts errors to Kafka's codes, [`internal_topics`] describes the topics that only brokers
//!   write, and [`broker_connections`] reaches other brokers.
//!
//! Not in this crate: the files of one log (`storage`), the rules of replication (`replica`), and request handlers
//! (`api`).

pub mod applied_metadata;
pub mod broker_connections;
pub mod cluster_strays;
pub mod error_codes;
pub mod fetch;
pub mod hosting;
pub mod internal_topics;
pub mod leadership_lease;
pub mod log_dirs;
pub mod maintenance;
pub mod metadata_freshness;
pub mod partition;
pub mod remote_store;
pub mod replica_fetcher;
pub mod replication_throttle;
pub mod stop_signal;
pub mod topic_copies;
pub mod view;
pub mod wake_signal;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::ArcSwap;

/// The parts of a node that this crate has.
pub struct Partitions {
    /// The latest view of the cluster. The thread `hosting` replaces it after each change of the metadata.
    pub published: Arc<ArcSwap<view::View>>,
    /// The log directories (`log.dirs`).
    pub log_dirs: Arc<log_dirs::LogDirs>,
    /// The files of deleted logs and segments, which are removed after `file.delete.delay.ms`.
    pub trash: log_dirs::Trash,
    /// The flag that is set once the logs are open. Until then clients wait.
    pub logs_open: Arc<hosting::LogsLoadedFlag>,
    /// `true` while other nodes may lead some of the partitions that this one takes for its own.
    pub may_be_replaced: AtomicBool,
    /// The route for rare questions to other brokers, each of which opens a connection of its own.
    pub to_brokers: broker_connections::BrokerConnectOptions,
    /// The fetch sessions of all clients (KIP-227).
    pub fetch_sessions: fetch::FetchSessions,
    /// The threads that copy partitions from other brokers.
    pub replica_fetchers: replica_fetcher::ReplicaFetchers,
    /// The store of tiered storage.
    pub remote_store: Arc<remote_store::RemoteStore>,
    /// The limits on the copying of throttled replicas.
    pub throttles: Arc<replication_throttle::ReplicationThrottles>,
    /// The signal with which partitions wake the scrubber for a check or a repair.
    pub scrubber: Arc<wake_signal::WakeSignal>,
    /// The signal that has the log cleaner look for work at once.
    pub cleaner: Arc<wake_signal::WakeSignal>,
}
