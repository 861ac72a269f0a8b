//! Steps with Java's producer and consumer. One JVM runs all steps, so that it compiles its code only once.

use std::fs;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result};
use tempfile::TempDir;

use super::step::{LINGER_MS, Point, Step, VALUE_BYTES};
use crate::load::librdkafka::Latencies;

/// The options of the JVM. Few objects survive, so this collector has short pauses, and no threads that take a core.
const OPTIONS: [&str; 5] = ["-XX:+UseSerialGC", "-Xms768m", "-Xmx768m", "-XX:+AlwaysPreTouch", "-Xlog:disable"];

/// A process that runs Steps.java. It is killed when the value is dropped.
pub struct Jvm {
    process: Child,
    _source: TempDir,
}

impl Jvm {
    /// Starts the process with the jars in the directory `libs` of `dist`.
    pub fn start(dist: &Path) -> Result<Jvm> {
        let source = tempfile::tempdir()?;
        let file = source.path().join("Steps.java");
        fs::write(&file, include_str!("Steps.java"))?;
        let mut command = Command::new(launcher());
        command.args(OPTIONS).arg("-cp").arg(dist.join("libs/*")).arg(file);
        command.args([VALUE_BYTES.to_string(), LINGER_MS.to_string()]);
        let process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().context("cannot run java")?;
        Ok(Jvm { process, _source: source })
    }

    /// Runs `step` with a new producer and a new consumer. After an error, the JVM is of no further use.
    pub fn run(&mut self, step: &Step<'_>) -> Result<Point> {
        let pid = self.process.id();
        let pipes = self.process.stdin.as_mut().zip(self.process.stdout.as_mut());
        let (input, output) = pipes.context("input and output are piped")?;
        writeln!(input, "{} {} {} {}", step.server.address, step.topic, step.per_second, step.records())?;
        output.read_exact(&mut [0]).context("Java's clients did not begin")?;
        step.measure(&[pid], || {
            let mut bytes = vec![0; 8 * step.records()];
            output.read_exact(&mut bytes).context("Java's clients could not deliver all records")?;
            Ok(Latencies(bytes.as_chunks().0.iter().map(|&latency| u64::from_be_bytes(latency)).collect()))
        })
    }
}

impl Drop for Jvm {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the `java` that Kafka's start script chooses.
pub fn launcher() -> PathBuf {
    std::env::var_os("JAVA_HOME").map_or("java".into(), |home| Path::new(&home).join("bin/java"))
}
