//! The state and the limits that a node keeps for its clients, beside logins and quotas.

pub mod client_software;
pub mod connection_limits;
pub mod produce_rate;
pub mod recompression_budget;
pub mod telemetry;

use config::Config;

use connection_limits::DynamicConnectionLimits;
use produce_rate::SmallProducers;
use recompression_budget::RecompressionBudget;
use telemetry::ClientTelemetryRegistry;

/// The state and the limits that all clients of a node share.
pub struct Clients {
    /// The state of clients that push their metrics to the broker (KIP-714).
    pub telemetry: ClientTelemetryRegistry,
    /// The limits on connections, which can change at run time.
    pub connection_limits: DynamicConnectionLimits,
    /// The limit on the memory for produced batches that the pool has to decompress or recompress.
    pub recompression_budget: RecompressionBudget,
    /// The presence of small producers, from whom bulk producers are kept apart.
    pub small_producers: SmallProducers,
}

impl Clients {
    /// Returns the state of a node that no client has used yet.
    pub fn new(config: &Config) -> Clients {
        Clients {
            telemetry: ClientTelemetryRegistry::default(),
            connection_limits: DynamicConnectionLimits::default(),
            recompression_budget: RecompressionBudget::new(config.request_budget_bytes),
            small_producers: SmallProducers::default(),
        }
    }
}
