//! Runs Java's clients as processes: Kafka's own tools for performance tests, and a producer with keys.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

/// The options of the JVM. Few objects survive, so this collector has short pauses, and no threads that take a core.
const OPTIONS: [&str; 5] = ["-XX:+UseSerialGC", "-Xms768m", "-Xmx768m", "-XX:+AlwaysPreTouch", "-Xlog:disable"];

/// A running Java program with the jars of Apache Kafka. It is killed when the value is dropped.
pub struct JavaProgram {
    process: Child,
    pub output: BufReader<ChildStdout>,
    _source: Option<TempDir>,
}

/// The clients of one topic.
#[derive(Clone, Copy)]
pub struct JavaClients<'a> {
    /// The directory whose `libs` has the jars.
    pub dist: &'a Path,
    /// The server's address as `HOST:PORT`.
    pub address: &'a str,
    pub topic: &'a str,
}

/// The records that a producer sends.
pub struct JavaLoad {
    pub per_second: u64,
    pub value_bytes: usize,
    /// The producer's configs, as `KEY=VALUE` with blanks between them.
    pub configs: &'static str,
}

/// A producer that runs Keyed.java.
pub struct KeyedProducer(JavaProgram);

/// A running `kafka-consumer-perf-test`.
pub struct PerfConsumer(JavaProgram);

impl JavaProgram {
    /// Starts the program in the file `name` with this `source`, and the jars in the directory `libs` of `dist`.
    pub fn from_source(dist: &Path, name: &str, source: &str, arguments: &str) -> Result<JavaProgram> {
        let dir = tempfile::tempdir()?;
        let file = dir.path().join(name);
        fs::write(&file, source)?;
        JavaProgram::start(Command::new(launcher()), dist, file.as_os_str(), arguments, Some(dir))
    }

    fn start(
        mut command: Command,
        dist: &Path,
        program: &OsStr,
        arguments: &str,
        source: Option<TempDir>,
    ) -> Result<JavaProgram> {
        command.args(OPTIONS).arg("-cp").arg(dist.join("libs/*")).arg(program).args(arguments.split_whitespace());
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().context("cannot run java")?;
        let output = BufReader::new(process.stdout.take().expect("the output is piped"));
        Ok(JavaProgram { process, output, _source: source })
    }

    pub fn pid(&self) -> u32 {
        self.process.id()
    }

    pub fn input(&mut self) -> &mut ChildStdin {
        self.process.stdin.as_mut().expect("only the end of the program closes its input")
    }

    /// Closes the program's input, waits for its end, and returns its last line.
    pub fn finish(mut self) -> Result<String> {
        drop(self.process.stdin.take());
        let last = (&mut self.output).lines().last().transpose()?.unwrap_or_default();
        ensure!(self.process.wait()?.success(), "a client of Java has failed: {last}");
        Ok(last)
    }
}

impl Drop for JavaProgram {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl JavaClients<'_> {
    /// Starts `kafka-producer-perf-test`, which sends `records` without keys.
    pub fn perf_producer(self, load: &JavaLoad, records: u64) -> Result<JavaProgram> {
        let (JavaClients { address, topic, .. }, JavaLoad { per_second, value_bytes, configs }) = (self, load);
        let arguments = format!(
            "--bootstrap-server {address} --topic {topic} --num-records {records} --throughput {per_second} \
             --record-size {value_bytes} --command-property {configs}"
        );
        let class = "org.apache.kafka.tools.ProducerPerformance".as_ref();
        JavaProgram::start(Command::new(launcher()), self.dist, class, &arguments, None)
    }

    /// Starts a producer with keys, which sends until it is finished.
    pub fn keyed_producer(self, load: &JavaLoad) -> Result<KeyedProducer> {
        let (JavaClients { address, topic, .. }, JavaLoad { per_second, value_bytes, configs }) = (self, load);
        let arguments = format!("{topic} {per_second} {value_bytes} bootstrap.servers={address} {configs}");
        let source = include_str!("java_clients/Keyed.java");
        JavaProgram::from_source(self.dist, "Keyed.java", source, &arguments).map(KeyedProducer)
    }

    /// Starts a consumer that reads the topic from its start, until it has got no record for 10 seconds.
    pub fn consumer(self) -> Result<PerfConsumer> {
        self.perf_consumer(Command::new(launcher()), u64::from(u32::MAX))
    }

    /// Starts a consumer with the lowest CPU priority that reads the oldest `records` of the topic.
    pub fn backlog_consumer(self, records: u64) -> Result<PerfConsumer> {
        let mut command = Command::new("nice");
        command.args(["-n", "19"]).arg(launcher());
        self.perf_consumer(command, records)
    }

    fn perf_consumer(self, command: Command, records: u64) -> Result<PerfConsumer> {
        let JavaClients { dist, address, topic } = self;
        let arguments = format!("--bootstrap-server {address} --topic {topic} --num-records {records} --hide-header");
        let class = "org.apache.kafka.tools.ConsumerPerformance".as_ref();
        JavaProgram::start(command, dist, class, &arguments, None).map(PerfConsumer)
    }
}

impl KeyedProducer {
    /// Forgets the latencies so far.
    pub fn reset(&mut self) -> Result<()> {
        Ok(writeln!(self.0.input(), "reset")?)
    }

    /// Returns p50, p99, p99.9 and the maximum of the latencies since the last reset, in ms.
    pub fn latencies_ms(&mut self) -> Result<[f64; 4]> {
        let mut line = String::new();
        writeln!(self.0.input(), "report")?;
        self.0.output.read_line(&mut line)?;
        let values = line.split_whitespace().filter_map(|us| Some(us.parse::<f64>().ok()? / 1e3));
        Vec::from_iter(values).try_into().ok().context("the producer has ended")
    }

    /// Ends the producer when all its records are acknowledged.
    pub fn finish(self) -> Result<()> {
        self.0.finish().map(drop)
    }
}

impl PerfConsumer {
    /// Waits for the end of the consumer. Returns the number of its records, and its rate in records a second.
    pub fn finish(self) -> Result<(u64, f64)> {
        let line = self.0.finish()?;
        let columns: Vec<&str> = line.split(", ").collect();
        let parsed = || Some((columns.get(4)?.parse().ok()?, columns.get(9)?.parse().ok()?));
        parsed().with_context(|| format!("the consumer has ended with `{line}`"))
    }
}

/// Returns the `java` that Kafka's start script chooses.
pub fn launcher() -> PathBuf {
    std::env::var_os("JAVA_HOME").map_or("java".into(), |home| Path::new(&home).join("bin/java"))
}
