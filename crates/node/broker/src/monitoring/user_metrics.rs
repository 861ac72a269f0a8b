//! Writes the traffic of each user, for the metrics.

use api::clients::activity::user_totals::{UserTotals, UserTraffic};
use metrics::prometheus_text::MetricType::Counter;
use metrics::prometheus_text::PrometheusText;

/// Adds the metrics of users to `text`.
pub fn write(text: &mut PrometheusText, totals: &UserTotals) {
    let mut counter = |name, help, value: fn(&UserTraffic) -> f64| {
        text.metric(name, Counter, help);
        totals.0.iter().for_each(|(user, traffic)| text.series(&[("user", user)], value(traffic)));
    };
    let help = "Requests of each user. Those beyond the first 1,000 users since the start are summed as `others`.";
    counter("ottla_user_requests_total", help, |of| of.requests as f64);
    counter("ottla_user_received_bytes_total", "Size of the requests of each user, in bytes.", |of| of.bytes_in as f64);
    counter("ottla_user_sent_bytes_total", "Size of the responses to each user, in bytes.", |of| of.bytes_out as f64);
    let help = "Time for which quotas have paused the connections of each user, in seconds.";
    counter("ottla_user_throttled_seconds_total", help, |of| of.throttled_ms as f64 / 1000.0);
}
