//! Steps with Java's producer and consumer. One JVM runs all steps, so that it compiles its code only once.

use std::io::{Read as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result};

use super::step::{LINGER_MS, Point, Step, VALUE_BYTES};
use crate::load::java_clients::JavaProgram;
use crate::load::librdkafka::Latencies;

/// A process that runs Steps.java. It is killed when the value is dropped.
pub struct Jvm(JavaProgram);

impl Jvm {
    /// Starts the process with the jars in the directory `libs` of `dist`.
    pub fn start(dist: &Path) -> Result<Jvm> {
        let arguments = format!("{VALUE_BYTES} {LINGER_MS}");
        JavaProgram::from_source(dist, "Steps.java", include_str!("Steps.java"), &arguments).map(Jvm)
    }

    /// Runs `step` with a new producer and a new consumer. After an error, the JVM is of no further use.
    pub fn run(&mut self, step: &Step<'_>) -> Result<Point> {
        writeln!(self.0.input(), "{} {} {} {}", step.server.address, step.topic, step.per_second, step.records())?;
        self.0.output.read_exact(&mut [0]).context("Java's clients did not begin")?;
        step.measure(&[self.0.pid()], || {
            let mut bytes = vec![0; 8 * step.records()];
            self.0.output.read_exact(&mut bytes).context("Java's clients could not deliver all records")?;
            Ok(Latencies(bytes.as_chunks().0.iter().map(|&latency| u64::from_be_bytes(latency)).collect()))
        })
    }
}
