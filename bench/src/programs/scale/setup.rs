//! The options of the program `scale`, the brokers that it measures, and the table of its results.

use std::path::PathBuf;

use anyhow::Result;
use serde_json::json;

use crate::report::{Report, rounded};
use crate::servers::broker_process::{Broker, Setup};

/// The measurements of the program `scale`, from which users can choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Measurement {
    /// Measures how much memory an idle connection takes in the broker.
    Connections,
    /// Measures how much memory and how many file descriptors an idle partition takes in the broker.
    Partitions,
    /// Measures the CPU time for many consumers at the end of one log, which wait for the same records.
    Consumers,
    /// Measures produce and fetch requests in a growing log.
    Growth,
}

/// The options of the program `scale`.
pub struct Options {
    /// The measurements to run; all of them if the list is empty.
    pub only: Vec<Measurement>,
    /// The numbers of idle connections whose memory is measured.
    pub connections: Vec<usize>,
    /// The numbers of idle partitions whose memory and descriptors are measured.
    pub partitions: Vec<usize>,
    /// The maximum number of partitions with which Kafka is measured. Larger numbers are measured on Ottla only.
    pub kafka_partitions_max: usize,
    /// The counts of consumers to measure at the end of one log, with one measurement for each count.
    pub consumers: Vec<usize>,
    /// The sizes in GB to which a log grows, ascending. Produce and fetch requests are measured at each size.
    pub sizes: Vec<u64>,
    /// The directory of an unpacked Apache Kafka, which is started and measured too; `None` to measure only Ottla.
    pub kafka: Option<PathBuf>,
}

/// Starts new brokers, Ottla and on request Kafka, for each measurement of the program `scale`.
pub struct Brokers<'a> {
    pub setup: &'a Setup,
    pub options: &'a Options,
}

impl Brokers<'_> {
    /// Starts Ottla and then Kafka, if requested, and calls `measure` with each. `settings` are Kafka's `KEY=VALUE`,
    /// which Ottla gets too.
    pub fn each(&self, settings: &[&str], mut measure: impl FnMut(Broker) -> Result<()>) -> Result<()> {
        let options: Vec<&str> = settings.iter().flat_map(|&setting| ["--set", setting]).collect();
        measure(Broker::start(self.setup, &options)?)?;
        let kafka = self.options.kafka.as_deref();
        kafka.map_or(Ok(()), |dist| measure(Broker::kafka(self.setup, dist, settings)?))
    }
}

/// The table of the program `scale`, whose rows have different units.
pub struct Figures(pub Report);

impl Figures {
    pub fn note(&mut self, what: &str, count: impl Into<u64>, broker: &Broker, figure: f64, unit: &str) {
        let count: u64 = count.into();
        self.0.row(vec![json!(what), json!(count), json!(broker.name()), rounded(figure), json!(unit)]);
    }
}
