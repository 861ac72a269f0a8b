//! [`Config`], the settings that the node starts with, and its parts as typed values, one file for each subject.

pub mod authorization;
pub mod cluster;
pub mod config_provider_values;
pub mod connection_limits;
pub mod console;
pub mod cordoned_log_dirs;
pub mod group_coordinator;
pub mod initial_credentials;
pub mod interdependent_keys;
pub mod listener_addresses;
pub mod log_cleaner;
pub mod original_values;
pub mod quotas;
pub mod registry;
pub mod replication;
pub mod schema_validation;
pub mod tiering;
pub mod topic;
pub mod transaction_coordinator;

use std::path::PathBuf;
use std::time::Duration;

use record::BrokerId;

use authorization::AuthorizerMode;
use cluster::ClusterConfig;
use config_provider_values::ConfigProviderValues;
use connection_limits::ConnectionLimits;
use console::ConsoleConfig;
use group_coordinator::GroupCoordinatorConfig;
use initial_credentials::{InitialScramUser, JaasFile};
use interdependent_keys::RawInterdependentSettings;
use listener_addresses::Listener;
use log_cleaner::CleanerConfig;
use original_values::OriginalConfigValues;
use quotas::QuotaWindows;
use registry::RegistryConfig;
use replication::ReplicationConfig;
use topic::TopicConfig;
use transaction_coordinator::TransactionCoordinatorConfig;

/// The default of `ottla.link.profiles.dir`. Only somebody who can write there lets a broker connect to a cluster.
pub(crate) const LINK_PROFILES_DIR: &str = "/etc/ottla/links";

/// The settings of a node, as read at startup from the configuration file, the environment and the command line.
#[derive(Debug, Clone)]
pub struct Config {
    /// The id of this node (`node.id`, or its older name `broker.id`).
    pub node_id: BrokerId,
    /// The settings of this node as a member of a cluster, such as its roles and the nodes that it joins.
    pub cluster: ClusterConfig,
    /// The directories for partitions, at least one (`log.dirs`).
    pub log_dirs: Vec<PathBuf>,
    /// The directory for the metadata log (`metadata.log.dir`). By default the first of [`Config::log_dirs`].
    pub metadata_dir: PathBuf,
    /// The entries of [`Config::log_dirs`] that get no new partitions, or `*` for all of them (`cordoned.log.dirs`).
    pub cordoned_log_dirs: Vec<String>,
    /// The rack that clients see for this broker (`broker.rack`); `None` if it is not set.
    pub rack: Option<String>,
    /// The addresses on which the node accepts clients (`listeners`), each with its entry of `advertised.listeners`.
    /// Listeners for controllers are left out.
    pub listeners: Vec<Listener>,
    /// The settings of listeners with which Apache Kafka doesn't start, each with its cause. Neither does a node with a
    /// new data directory. One that has run before starts all the same, so that an upgrade doesn't stop it.
    pub listener_mistakes: Vec<String>,
    /// The number of event loops (`num.network.threads`); by default one per core.
    pub loops: usize,
    /// The number of partitions of a topic that is created without a number of partitions (`num.partitions`).
    pub num_partitions: i32,
    /// The number of replicas of a topic that is created without a number of replicas (`default.replication.factor`).
    pub default_replication_factor: i16,
    /// `true` when Metadata requests may create the topics that they name (`auto.create.topics.enable`).
    pub auto_create_topics: bool,
    /// `true` when clients may delete topics (`delete.topic.enable`).
    pub delete_topics: bool,
    /// The size of the largest request, in bytes (`socket.request.max.bytes`).
    pub max_request_bytes: u32,
    /// The memory in bytes that all partly received requests share (`queued.max.request.bytes`).
    pub request_budget_bytes: u64,
    /// The size of the largest Fetch response in bytes, even if the client requests more (`fetch.max.bytes`).
    pub fetch_max_bytes: u32,
    /// The largest number of fetch sessions (`max.incremental.fetch.session.cache.slots`).
    pub fetch_sessions_max: usize,
    /// The limits on the connections at all listeners together.
    pub connections: ConnectionLimits,
    /// The time without a request after which the broker closes a connection (`connections.max.idle.ms`).
    pub connections_max_idle: Duration,
    /// The time between a failed login and the response to it (`connection.failed.authentication.delay.ms`).
    pub failed_login_delay: Duration,
    /// The size of the largest request before a client has logged in, in bytes (`sasl.server.max.receive.size`).
    pub login_bytes_max: u32,
    /// The settings for topics without own values, from the broker's keys for them (`log.segment.bytes` for
    /// `segment.bytes`).
    pub topic_defaults: TopicConfig,
    /// The number of threads that open logs at startup in each log directory (`num.recovery.threads.per.data.dir`); by
    /// default one per core.
    pub recovery_threads: usize,
    /// The intervals between the periodic tasks on logs, such as retention.
    pub tasks: LogTaskIntervals,
    /// The settings of the log cleaner, which compacts logs.
    pub cleaner: CleanerConfig,
    /// The time in which each old segment is checked once for damage (`ottla.scrub.interval.ms`); 0 for never.
    pub scrub_interval: Duration,
    pub tiering: tiering::TieringConfig,
    /// `true` if the operator says at this start that the metadata has lost changes (`ottla.metadata.rolled.back.ms`).
    pub reports_rollback: bool,
    /// The duration of an operation on a log from which on its log directory counts as slow (`ottla.slow.disk.ms`).
    pub slow_disk: Duration,
    /// The time for which the requests of a producer that lingers may gather (`ottla.produce.gather.ms`).
    pub gathering_time: Duration,
    /// The largest number of pairs of a group and a topic with lag metrics (`ottla.metrics.lag.max.series`).
    pub lag_series_max: usize,
    /// `true` if the metrics name topics and groups even on a node with logins or ACLs (`ottla.metrics.show.names`).
    pub metrics_show_names: bool,
    /// The settings of replication between brokers.
    pub replication: ReplicationConfig,
    /// The settings of the group coordinator and of its topic `__consumer_offsets`.
    pub groups: GroupCoordinatorConfig,
    /// The settings of the transaction coordinator, and of `__transaction_state`.
    pub transactions: TransactionCoordinatorConfig,
    /// The settings of the share coordinator, and of `__share_group_state`.
    pub share_state: config_types::share_state::Settings,
    /// The settings of share partitions and share sessions: locks, delivery counts and dead letters.
    pub queues: config_types::share_partitions::Settings,
    /// The lifetimes of delegation tokens.
    pub tokens: DelegationTokenConfig,
    /// The settings of the audit log.
    pub audit: AuditLogConfig,
    /// The settings of the console.
    pub console: ConsoleConfig,
    /// The settings of the schema registry.
    pub registry: RegistryConfig,
    /// The directory with the profiles of the clusters that links may copy (`ottla.link.profiles.dir`).
    pub link_profiles_dir: Option<PathBuf>,
    /// The windows over which the quotas of clients are measured.
    pub quotas: QuotaWindows,
    /// The use of ACLs (`authorizer.class.name`).
    pub authorization: AuthorizerMode,
    /// The JAAS file that `KAFKA_OPTS` names; `None` without one.
    pub login_file: Option<JaasFile>,
    /// The users of SCRAM that variables give to a new cluster.
    pub first_users: Vec<InitialScramUser>,
    /// `true` if brokers on other machines may use the listener for controllers, although the settings name no other
    /// node.
    pub expects_brokers: bool,
    /// The values that were set at startup, by configuration key, with those of config providers filled in.
    pub originals: OriginalConfigValues,
    /// The keys in [`Config::originals`] with values of config providers, which must not be shown.
    pub(crate) provided: ConfigProviderValues,
    /// The values of keys that are combined when all sources of settings are read.
    pub(crate) unresolved: RawInterdependentSettings,
}

impl Config {
    /// Returns the id of the node's broker; [`BrokerId::NONE`] if the node is only a controller.
    pub fn broker_id(&self) -> BrokerId {
        if self.cluster.roles.broker { self.node_id } else { BrokerId::NONE }
    }
}

impl Default for Config {
    fn default() -> Self {
        Config {
            node_id: BrokerId(1),
            cluster: ClusterConfig::default(),
            log_dirs: vec![PathBuf::from("./ottla-data")],
            metadata_dir: PathBuf::from("./ottla-data"),
            cordoned_log_dirs: Vec::new(),
            rack: None,
            listeners: Vec::new(),
            listener_mistakes: Vec::new(),
            loops: cores(),
            num_partitions: 1,
            default_replication_factor: 1,
            auto_create_topics: true,
            delete_topics: true,
            max_request_bytes: 100 * 1024 * 1024,
            request_budget_bytes: default_request_budget(),
            fetch_max_bytes: 55 * 1024 * 1024,
            fetch_sessions_max: 1000,
            connections: ConnectionLimits::default(),
            connections_max_idle: Duration::from_secs(600),
            failed_login_delay: Duration::from_millis(100),
            login_bytes_max: 512 * 1024,
            topic_defaults: TopicConfig::default(),
            recovery_threads: cores(),
            tasks: LogTaskIntervals::default(),
            cleaner: CleanerConfig::default(),
            reports_rollback: false,
            scrub_interval: Duration::from_secs(14 * 24 * 60 * 60),
            tiering: tiering::TieringConfig::default(),
            slow_disk: Duration::from_millis(20),
            gathering_time: Duration::ZERO,
            lag_series_max: 2000,
            metrics_show_names: false,
            replication: ReplicationConfig::default(),
            groups: GroupCoordinatorConfig::default(),
            transactions: TransactionCoordinatorConfig::default(),
            share_state: config_types::share_state::Settings::default(),
            queues: config_types::share_partitions::Settings::default(),
            tokens: DelegationTokenConfig::default(),
            audit: AuditLogConfig::default(),
            console: ConsoleConfig::default(),
            registry: RegistryConfig::default(),
            link_profiles_dir: Some(LINK_PROFILES_DIR.into()),
            quotas: QuotaWindows::default(),
            authorization: AuthorizerMode::default(),
            login_file: None,
            first_users: Vec::new(),
            expects_brokers: false,
            originals: OriginalConfigValues::default(),
            provided: ConfigProviderValues::default(),
            unresolved: RawInterdependentSettings::default(),
        }
    }
}

/// The lifetimes of delegation tokens.
#[derive(Debug, Clone)]
pub struct DelegationTokenConfig {
    /// The time for which a token is valid without renewal, in milliseconds (`delegation.token.expiry.time.ms`).
    pub expiry_ms: i64,
    /// The longest time for which a token is valid with renewals, in milliseconds (`delegation.token.max.lifetime.ms`).
    pub max_lifetime_ms: i64,
}

impl Default for DelegationTokenConfig {
    fn default() -> DelegationTokenConfig {
        const DAY_MS: i64 = 24 * 60 * 60 * 1000;
        DelegationTokenConfig { expiry_ms: DAY_MS, max_lifetime_ms: 7 * DAY_MS }
    }
}

/// The settings of the audit log.
#[derive(Debug, Clone)]
pub struct AuditLogConfig {
    /// The file with the audit log; `None` for no log (`ottla.audit.log`).
    pub file: Option<PathBuf>,
    /// The topic with the audit log; `None` for no topic (`ottla.audit.topic`).
    pub topic: Option<String>,
    /// The largest size of the audit log in bytes (`ottla.audit.log.max.bytes`).
    pub max_bytes: u64,
}

impl Default for AuditLogConfig {
    fn default() -> AuditLogConfig {
        AuditLogConfig { file: None, topic: None, max_bytes: 1 << 30 }
    }
}

/// The intervals between the periodic tasks on logs, such as retention.
#[derive(Debug, Clone)]
pub struct LogTaskIntervals {
    /// The time from startup to the first run of retention and of the checkpoints (`log.initial.task.delay.ms`).
    pub initial_delay: Duration,
    /// The time between two deletions of old records (`log.retention.check.interval.ms`).
    pub retention_check: Duration,
    /// The time between two removals of inactive idempotent producers (`producer.id.expiration.check.interval.ms`).
    pub producer_check: Duration,
    /// The time between two writes of the logs' recovery points (`log.flush.offset.checkpoint.interval.ms`).
    pub recovery_checkpoint: Duration,
    /// The time between two writes of the log start offsets (`log.flush.start.offset.checkpoint.interval.ms`).
    pub start_checkpoint: Duration,
    /// The time between two searches for logs that are due for a flush by `flush.ms`, at most one second
    /// (`log.flush.scheduler.interval.ms`).
    pub flush_check: Duration,
}

impl Default for LogTaskIntervals {
    fn default() -> LogTaskIntervals {
        LogTaskIntervals {
            initial_delay: Duration::from_secs(30),
            retention_check: Duration::from_secs(300),
            producer_check: Duration::from_secs(600),
            recovery_checkpoint: Duration::from_secs(60),
            start_checkpoint: Duration::from_secs(60),
            flush_check: Duration::from_secs(1),
        }
    }
}

/// Returns the number of CPU cores that this process may use, at least 1.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, |cores| cores.get())
}

/// Returns the default of [`Config::request_budget_bytes`].
pub(crate) fn default_request_budget() -> u64 {
    host::memory_budget(256 << 20) as u64
}
