//! Measures the CPU time and the memory that a server uses while a workload runs, and holds the figures of such runs.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::Value;

use super::workload::Unit;
use crate::servers::measured_server::MeasuredServer;
use crate::servers::thread_times::ThreadTimes;

/// The figures of one run of a workload on one server.
#[derive(Clone, Default)]
pub struct RunResult {
    /// The number of records that were written or read.
    pub records: u64,
    /// The size of all values that were written or read, in bytes.
    pub bytes: u64,
    /// The time from the first request to the last response.
    pub wall: Duration,
    /// The CPU time that the server used during the run, in nanoseconds.
    pub cpu_ns: u64,
    /// The latencies of the records in nanoseconds, sorted; empty if they were not measured.
    pub latencies_ns: Vec<u64>,
    /// The resident memory of the server at the end of the run, in bytes.
    pub resident_bytes: u64,
    /// The maximum resident memory of the server since its start, in bytes.
    pub peak_bytes: u64,
    /// The result of a measurement that is not in CPU time, in the measurement's own unit; otherwise 0.
    pub figure: f64,
    /// Additional figures of the run, each with the name of its column in the table of results.
    pub notes: Vec<(&'static str, Value)>,
}

impl RunResult {
    /// Creates the result of a run that is not measured in CPU time. `figure` is the result in the measurement's own
    /// unit. The server's memory is read now.
    pub fn of(server: &MeasuredServer, figure: f64) -> Result<RunResult> {
        let (resident_bytes, peak_bytes) = (server.resident_bytes()?, server.peak_bytes()?);
        Ok(RunResult { figure, resident_bytes, peak_bytes, ..RunResult::default() })
    }

    /// Adds an additional figure with its name to the run.
    pub fn noted(mut self, name: &'static str, value: Value) -> RunResult {
        self.notes.push((name, value));
        self
    }

    /// Returns the latency in nanoseconds that the part `share` of the records did not exceed: 0.99 stands for 99 %,
    /// and 1 for all. Returns `None` if there are too few records for this share.
    pub fn latency_ns(&self, share: f64) -> Option<u64> {
        let count = self.latencies_ns.len() as f64;
        match share {
            1.0 => self.latencies_ns.last().copied(),
            _ if count * (1.0 - share) < 0.999 => None,
            _ => self.latencies_ns.get((count * share) as usize).copied(),
        }
    }

    /// Returns the latency in microseconds that the part `share` of the records (0 to 1) did not exceed, for a table;
    /// null if there are too few records for this share.
    pub fn latency_us(&self, share: f64) -> Value {
        self.latency_ns(share).map_or(Value::Null, |ns| (ns / 1_000).into())
    }

    /// Returns the cost of the run in the given unit: the server's CPU time per million records or per GB, or a result
    /// in the measurement's own unit. Other load on the machine can only increase the cost.
    pub fn cost(&self, unit: Unit) -> f64 {
        let seconds = self.cpu_ns as f64 / 1e9;
        match unit {
            Unit::PerMillion => seconds / (self.records as f64 / 1e6),
            Unit::PerGigabyte => seconds / (self.bytes as f64 / 1e9),
            Unit::Own(_) => self.figure,
        }
    }
}

/// A running measurement of a server's CPU time, with the state of the server at its beginning.
pub struct CpuMeter<'a> {
    server: &'a MeasuredServer,
    begin: Instant,
    threads: ThreadTimes,
}

impl<'a> CpuMeter<'a> {
    /// Begins to measure the CPU time of `server`.
    pub fn begin(server: &'a MeasuredServer) -> Result<CpuMeter<'a>> {
        Ok(CpuMeter { server, begin: Instant::now(), threads: ThreadTimes::of(&[server.pid])? })
    }

    /// Ends the measurement and returns the figures of the run, in which `records` with values of `bytes` bytes were
    /// written or read.
    pub fn end(self, records: u64, bytes: u64, mut latencies_ns: Vec<u64>) -> Result<RunResult> {
        let wall = self.begin.elapsed();
        let cpu_ns = ThreadTimes::of(&[self.server.pid])?.since(&self.threads);
        latencies_ns.sort_unstable();
        Ok(RunResult { records, bytes, wall, cpu_ns, latencies_ns, ..RunResult::of(self.server, 0.0)? })
    }
}
