//! Shows the state of a node to operators: health checks, and metrics for Prometheus.

mod balancer_metrics;
pub mod http_endpoints;
mod lag_metrics;
mod long_ids;
mod metrics_page;
mod queue_metrics;
mod quorum_metrics;
mod replica_metrics;
mod transaction_metrics;

pub use http_endpoints::{MonitoredNode, MonitoredServices, ask};
