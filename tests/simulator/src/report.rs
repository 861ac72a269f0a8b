//! Numbers that show what a simulation went through.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The faults of one or more simulations, and what their clusters achieved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SimulationReport {
    faults: BTreeMap<String, u64>,
    /// The virtual time that the simulations lasted.
    pub duration: Duration,
    /// The number of epochs with an active controller.
    pub epochs: u64,
    /// The number of changes that controllers have confirmed to clients.
    pub confirmed: u64,
    /// The number of records that brokers have confirmed to clients and that were read at the end.
    pub records: u64,
    /// The number of partitions that more replicas have failed at a time than they can survive.
    pub given_up: u64,
    /// The number of partitions whose only replica in sync has damaged records at the end.
    pub damaged: u64,
}

impl SimulationReport {
    pub(crate) fn count(&mut self, fault: impl Into<String>) {
        *self.faults.entry(fault.into()).or_default() += 1;
    }

    /// Returns how often each fault struck, by name.
    pub fn faults(&self) -> &BTreeMap<String, u64> {
        &self.faults
    }

    /// Adds the numbers of another simulation.
    pub fn add(&mut self, other: &SimulationReport) {
        other.faults.iter().for_each(|(fault, count)| *self.faults.entry(fault.clone()).or_default() += count);
        self.duration += other.duration;
        self.epochs += other.epochs;
        self.confirmed += other.confirmed;
        self.records += other.records;
        self.given_up += other.given_up;
        self.damaged += other.damaged;
    }
}

impl fmt::Display for SimulationReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:>10} virtual seconds", self.duration.as_secs())?;
        writeln!(f, "{:>10} elections of an active controller", self.epochs)?;
        writeln!(f, "{:>10} changes confirmed", self.confirmed)?;
        writeln!(f, "{:>10} records confirmed and read", self.records)?;
        writeln!(f, "{:>10} partitions given up", self.given_up)?;
        writeln!(f, "{:>10} partitions damaged", self.damaged)?;
        self.faults.iter().try_for_each(|(fault, count)| writeln!(f, "{count:>10} times: {fault}"))
    }
}
