//! Writes metrics in the text format of Prometheus, version 0.0.4.

mod sums;

use std::fmt::{Display, Write as _};
use std::sync::Arc;

use crate::histogram::{BOUNDS_US, HistogramSnapshot};
pub use sums::CounterSums;
use sums::{Combination, Sums};

/// The labels whose values are names that ACLs protect.
const NAMES: [&str; 3] = ["topic", "group", "user"];

/// The type of a Prometheus metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricType {
    /// A value that only rises.
    Counter,
    /// A value that rises and falls.
    Gauge,
    /// Counts of values in buckets.
    Histogram,
}

/// A text in the format of Prometheus, to which metrics are added one after the other.
#[derive(Debug, Default)]
pub struct PrometheusText {
    out: String,
    /// The name of the metric that was added last, which each of its values repeats.
    name: &'static str,
    /// The sums that replace the series with names; `None` if the text shows names.
    sums: Option<Sums>,
}

/// The labels of one series of a metric, as pairs of name and value.
pub type Labels<'a> = &'a [(&'a str, &'a dyn Display)];

impl PrometheusText {
    /// Creates a text without the names of topics, groups and users. Series that differ only in these and in their
    /// partition become one: their sum, or the largest value of a gauge in seconds. All scrapes share `counters`.
    pub fn without_names(counters: Arc<CounterSums>) -> PrometheusText {
        PrometheusText { sums: Some(Sums::new(counters)), ..PrometheusText::default() }
    }

    /// Returns whether the text names topics, groups and users.
    pub fn shows_names(&self) -> bool {
        self.sums.is_none()
    }

    /// Adds the name, type and help text of a metric. The caller adds the values next.
    pub fn metric(&mut self, name: &'static str, kind: MetricType, help: &str) -> &mut PrometheusText {
        if let Some(sums) = &mut self.sums {
            sums.write(&mut self.out);
            sums.combination = match kind {
                MetricType::Counter => Combination::RisingSum,
                _ if name.ends_with("_seconds") => Combination::Largest,
                _ => Combination::Sum,
            };
        }
        let kind = match kind {
            MetricType::Counter => "counter",
            MetricType::Gauge => "gauge",
            MetricType::Histogram => "histogram",
        };
        let _ = write!(self.out, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
        self.name = name;
        self
    }

    /// Adds a metric that has one value and no labels.
    pub fn single(&mut self, name: &'static str, kind: MetricType, help: &str, value: impl Display) {
        self.metric(name, kind, help).series(&[], value);
    }

    /// Adds a value with these labels to the metric that was added last.
    pub fn series(&mut self, labels: Labels<'_>, value: impl Display) {
        let is_name = |label: &str| NAMES.contains(&label);
        if let Some(sums) = &mut self.sums
            && labels.iter().any(|(label, _)| is_name(label))
        {
            let kept: Vec<_> =
                labels.iter().copied().filter(|(label, _)| !is_name(label) && *label != "partition").collect();
            let mut series = self.name.to_owned();
            write_labels(&mut series, &kept, None);
            return sums.add(series, value.to_string().parse().expect("the value of a series is a number"));
        }
        self.out.push_str(self.name);
        write_labels(&mut self.out, labels, None);
        let _ = writeln!(self.out, " {value}");
    }

    /// Adds the buckets, sum and count of a histogram with these labels to the metric that was added last.
    pub fn histogram(&mut self, labels: Labels<'_>, snapshot: &HistogramSnapshot) {
        let mut cumulative = 0;
        let bounds = BOUNDS_US.iter().map(|us| (*us as f64 / 1e6).to_string()).chain(["+Inf".to_owned()]);
        for (bound, count) in bounds.zip(snapshot.buckets) {
            cumulative += count;
            let _ = write!(self.out, "{}_bucket", self.name);
            write_labels(&mut self.out, labels, Some(&bound));
            let _ = writeln!(self.out, " {cumulative}");
        }
        let _ = write!(self.out, "{}_sum", self.name);
        write_labels(&mut self.out, labels, None);
        let _ = writeln!(self.out, " {}", snapshot.sum_ns as f64 / 1e9);
        let _ = write!(self.out, "{}_count", self.name);
        write_labels(&mut self.out, labels, None);
        let _ = writeln!(self.out, " {}", snapshot.count());
    }

    /// Returns the text with all metrics that were added.
    pub fn finish(mut self) -> String {
        if let Some(sums) = &mut self.sums {
            sums.write(&mut self.out);
        }
        self.out
    }
}

fn write_labels(out: &mut String, labels: Labels<'_>, le: Option<&String>) {
    let le = le.map(|bound| ("le", bound as &dyn Display));
    let mut separator = '{';
    for (name, value) in labels.iter().copied().chain(le) {
        let value = value.to_string().replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        let _ = write!(out, "{separator}{name}=\"{value}\"");
        separator = ',';
    }
    if separator == ',' {
        out.push('}');
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn label_values_are_escaped() {
        let mut text = PrometheusText::default();
        text.metric("a_total", MetricType::Counter, "Help.").series(&[("x", &"q\"\\\n"), ("y", &1)], 3);
        assert_eq!(
            text.finish(),
            "# HELP a_total Help.\n# TYPE a_total counter\na_total{x=\"q\\\"\\\\\\n\",y=\"1\"} 3\n"
        );
    }

    #[test]
    fn buckets_are_cumulative() {
        let mut text = PrometheusText::default();
        let mut snapshot = HistogramSnapshot { sum_ns: 2_000_000_000, ..HistogramSnapshot::default() };
        (snapshot.buckets[0], snapshot.buckets[17]) = (1, 2);
        text.metric("h_seconds", MetricType::Histogram, "Help.").histogram(&[], &snapshot);
        let text = text.finish();
        for line in [
            "h_seconds_bucket{le=\"0.00005\"} 1",
            "h_seconds_bucket{le=\"+Inf\"} 3",
            "h_seconds_sum 2",
            "h_seconds_count 3",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }
}
