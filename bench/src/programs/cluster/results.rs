//! The table of the program `cluster`, with the figures of both clusters in one row.

use serde_json::{Value, json};

use crate::load::cpu_meter::RunResult;
use crate::report::{Report, rounded};

const COLUMNS: &[&str] = &["measurement", "unit", "ottla", "kafka", "ottla / kafka"];

/// The figures of one measurement, each with its name and its unit.
pub type Figures = Vec<(String, &'static str, f64)>;

/// The figures of all measurements so far.
#[derive(Default)]
pub struct Results(Vec<Row>);

struct Row {
    name: String,
    unit: &'static str,
    ottla: Option<f64>,
    kafka: Option<f64>,
}

impl Results {
    /// Adds the figures of Apache Kafka (`is_kafka`) or of Ottla, and prints them to stderr.
    pub fn add(&mut self, is_kafka: bool, figures: Figures) {
        for (name, unit, figure) in figures {
            eprintln!("{}: {name}: {} {unit}", if is_kafka { "kafka" } else { "ottla" }, rounded(figure));
            let at = self.0.iter().position(|row| row.name == name).unwrap_or_else(|| {
                self.0.push(Row { name, unit, ottla: None, kafka: None });
                self.0.len() - 1
            });
            let row = &mut self.0[at];
            *(if is_kafka { &mut row.kafka } else { &mut row.ottla }) = Some(figure);
        }
    }

    /// Returns the table of all figures so far.
    pub fn report(&self) -> Report {
        let mut report = Report::new("cluster", COLUMNS).plotted(&["unit"], "measurement", "ottla");
        for Row { name, unit, ottla, kafka } in &self.0 {
            let cell = |figure: Option<f64>| figure.map_or(Value::Null, rounded);
            let ratio = ottla.zip(*kafka).filter(|(_, kafka)| *kafka > 0.0).map(|(ottla, kafka)| ottla / kafka);
            report.add(vec![json!(name), json!(unit), cell(*ottla), cell(*kafka), cell(ratio)]);
        }
        report
    }
}

/// Returns the percentiles and the maximum of `times_ns` in milliseconds, for the measurement called `name`. Leaves out
/// percentiles that need more times than there are.
pub fn percentiles(name: &str, mut times_ns: Vec<u64>) -> Figures {
    times_ns.sort_unstable();
    let times = RunResult { latencies_ns: times_ns, ..RunResult::default() };
    let percentile = |(text, share): (&str, f64)| {
        let figure = times.latency_ns(share)?;
        Some((format!("{name}, {text}"), "ms", figure as f64 / 1e6))
    };
    [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)].into_iter().filter_map(percentile).collect()
}
