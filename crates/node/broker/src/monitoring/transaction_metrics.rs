//! Counts the transactions that this node coordinates, for the metrics.

use coordinator_runtime::transactions::TransactionCoordinators;
use metrics::prometheus_text::MetricType::Gauge;
use metrics::prometheus_text::PrometheusText;

/// Adds the metrics of transactions to `text`. `coordinators` is `None` until the node serves clients.
pub fn write(text: &mut PrometheusText, coordinators: Option<&TransactionCoordinators>, now_ms: i64) {
    let (ids, open, oldest_ms) = coordinators.map(TransactionCoordinators::counts).unwrap_or_default();
    text.single(
        "ottla_transactional_ids",
        Gauge,
        "Number of transactional ids whose transactions this broker coordinates.",
        ids,
    );
    text.single("ottla_transactions_open", Gauge, "Number of these ids that have an open transaction.", open);
    let help = "Age of the oldest of these open transactions, in seconds; 0 without one.";
    let age_ms = oldest_ms.map_or(0, |began_ms| now_ms.saturating_sub(began_ms).max(0));
    text.single("ottla_transaction_oldest_open_seconds", Gauge, help, age_ms as f64 / 1000.0);
}
