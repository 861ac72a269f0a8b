//! Shows the state of a node to operators: health checks, metrics for Prometheus, and the history of the last hour.

mod backup_metrics;
mod balancer_metrics;
pub mod history_sampler;
pub mod http_endpoints;
mod lag_metrics;
mod link_metrics;
mod long_ids;
mod metrics_page;
mod queue_metrics;
mod quorum_metrics;
mod registry_metrics;
mod replica_metrics;
mod tiering_metrics;
mod transaction_metrics;
mod user_metrics;

pub use http_endpoints::{MonitoredNode, MonitoredServices, ask};
