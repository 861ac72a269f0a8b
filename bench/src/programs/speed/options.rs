//! The options of the program `speed`.

use std::path::PathBuf;

use crate::servers::measured_server::ExternalBroker;

/// The options of the program `speed`: the workloads, the number of their runs, and the servers.
pub struct Options {
    /// The number of times that each workload runs on each server.
    pub rounds: usize,
    /// The beginnings of the names of the workloads to run; all of them run if the list is empty.
    pub only: Vec<String>,
    /// The CPU cores on which the load generator and the servers run.
    pub placement: CpuPlacement,
    /// Shortens the workloads, for a quick look at the figures: to a tenth of their records, partitions or topics, and
    /// to one second where latencies are measured.
    pub quick: bool,
    /// The directory of an unpacked Apache Kafka, which is started and measured too; `None` for none.
    pub kafka: Option<PathBuf>,
    /// Other brokers that the user has started already, and that are measured in the same run as Ottla.
    pub beside: Vec<ExternalBroker>,
}

/// The CPU cores on which the load generator and the measured servers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum CpuPlacement {
    /// Lets the kernel choose the CPU cores of the load generator and the servers.
    Free,
    /// Runs the load generator on core 0 and the servers on core 1.
    Split,
}
