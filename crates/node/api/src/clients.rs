//! The state and the limits that a node keeps for its clients, beside logins and quotas.

pub mod activity;
pub mod client_software;
pub mod connection_limits;
pub mod deferred_batches;
pub mod known_subjects;
pub mod produce_rate;
pub mod recompression_budget;
pub mod telemetry;

use std::sync::{Arc, OnceLock};

use config::Config;
use host::Clock;
use security::refusals::RecentRefusals;
use tokio::sync::Semaphore;

use activity::registry::ConnectionRegistry;
use connection_limits::DynamicConnectionLimits;
use produce_rate::SmallProducers;
use recompression_budget::RecompressionBudget;
use telemetry::ClientTelemetryRegistry;

/// The most DescribeClients requests that measure at a time. Each holds a copy of the counters of all connections.
const MEASUREMENTS_MAX: usize = 16;

/// The state and the limits that all clients of a node share.
pub struct Clients {
    /// The traffic and the errors of each connection.
    pub connections: Arc<ConnectionRegistry>,
    /// The permits for DescribeClients requests that measure the traffic of the connections.
    pub measurements: Arc<Semaphore>,
    /// The latest refused logins, failed TLS handshakes and denied requests.
    pub refusals: Arc<RecentRefusals>,
    /// The state of clients that push their metrics to the broker (KIP-714).
    pub telemetry: ClientTelemetryRegistry,
    /// The limits on connections, which can change at run time.
    pub connection_limits: DynamicConnectionLimits,
    /// The limit on the memory for produced batches that the pool has to decompress or recompress.
    pub recompression_budget: RecompressionBudget,
    /// The presence of small producers, from whom bulk producers are kept apart.
    pub small_producers: SmallProducers,
    /// The schema ids that producers may use in topics with validation.
    pub known_subjects: known_subjects::KnownSubjects,
    /// The batches for such topics that must come again before later ones.
    pub deferred_batches: deferred_batches::DeferredBatches,
    /// The sessions of this node's console, once it is in use.
    pub console_sessions: OnceLock<ConsoleSessions>,
}

/// A function that answers the message of another node's console. It must not block.
pub type ConsoleSessions = Box<dyn Fn(&[u8]) -> Option<Vec<u8>> + Send + Sync>;

impl Clients {
    /// Returns the state of a node that no client has used yet.
    pub fn new(config: &Config, clock: &Clock) -> Clients {
        Clients {
            connections: Arc::new(ConnectionRegistry::new(clock.clone())),
            measurements: Arc::new(Semaphore::new(MEASUREMENTS_MAX)),
            refusals: Arc::new(RecentRefusals::new(clock.clone())),
            telemetry: ClientTelemetryRegistry::default(),
            connection_limits: DynamicConnectionLimits::default(),
            recompression_budget: RecompressionBudget::new(config.request_budget_bytes),
            deferred_batches: deferred_batches::DeferredBatches::default(),
            known_subjects: known_subjects::KnownSubjects::default(),
            small_producers: SmallProducers::default(),
            console_sessions: OnceLock::new(),
        }
    }
}
