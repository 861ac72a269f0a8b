//! The source, the cluster that gets the copies, and the two ways to fill it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use harness::broker_process::BrokerProcess;
use harness::connection::Connection;
use tempfile::TempDir;

use crate::servers::broker_process::{Broker, PATIENCE, Setup};
use crate::servers::measured_server::MeasuredServer;

const TOPICS: &str = "bench-.*";

/// Starts a source with `topics`, each with its number of partitions.
pub fn source_with(setup: &Setup, topics: &[(&str, i32)], options: &[&str]) -> Result<Broker> {
    let source = Broker::start(setup, options)?;
    topics.iter().for_each(|(topic, partitions)| Connection::open(&source).create_topic(topic, *partitions));
    Ok(source)
}

/// A single broker with a profile of the source.
pub struct Target {
    pub broker: Broker,
    ottla: PathBuf,
    home: TempDir,
}

impl Target {
    /// Starts the broker, which copies nothing yet.
    pub fn start(setup: &Setup, source: &str) -> Result<Target> {
        let home = tempfile::tempdir()?;
        fs::write(home.path().join("old.properties"), format!("bootstrap.servers={source}\n"))?;
        let profiles = format!("ottla.link.profiles.dir={}", home.path().display());
        let broker = Broker::start(setup, &["--set", &profiles, "--set", "auto.create.topics.enable=false"])?;
        Ok(Target { broker, ottla: setup.ottla.clone(), home })
    }

    /// Runs a command of `ottla` against the broker.
    pub fn run(&self, args: &[&str]) -> Result<()> {
        let output = Command::new(&self.ottla).args(args).args(["--bootstrap", self.broker.bootstrap()]).output()?;
        ensure!(output.status.success(), "{args:?} failed: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Creates the link `old`.
    pub fn link(&self) -> Result<()> {
        self.run(&["link", "create", "old", "--topics", TOPICS])
    }

    /// Starts MirrorMaker 2, with batches as large as those of the source and no time to linger. Its defaults would
    /// cost it more CPU time and latency.
    pub fn start_mirror_maker(&self, kafka: &Path, source: &str) -> Result<BrokerProcess> {
        let internal = [
            "checkpoints.topic",
            "heartbeats.topic",
            "offset-syncs.topic",
            "offset.storage",
            "status.storage",
            "config.storage",
        ];
        let settings = format!(
            "clusters=old,new\nold.bootstrap.servers={source}\nnew.bootstrap.servers={}\nold->new.enabled=true\n\
             old->new.topics={TOPICS}\nemit.heartbeats.enabled=false\nsync.topic.acls.enabled=false\n\
             replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n\
             new.producer.batch.size=131072\nnew.producer.linger.ms=0\nreplication.factor=1\n{}",
            self.broker.bootstrap(),
            internal.map(|topic| format!("{topic}.replication.factor=1\n")).concat(),
        );
        let file = self.home.path().join("mm2.conf");
        fs::write(&file, settings)?;
        let mut command = Command::new(kafka.join("bin/connect-mirror-maker.sh"));
        command.arg(file).env("LOG_DIR", self.home.path()).env("KAFKA_HEAP_OPTS", "-Xms1G -Xmx1G");
        BrokerProcess::spawn_foreign(&mut command, &self.home.path().join("mm2.log")).context("MirrorMaker can't start")
    }

    /// Waits until a topic ends where it does at `source`. Returns the time since it was last seen empty.
    pub fn await_copy(&self, source: &Broker, (topic, partitions): (&str, i32)) -> Result<Duration> {
        let ends = |broker| MeasuredServer::of(broker)?.log_end_offsets(topic, partitions);
        let (wanted, mut empty_at, deadline) = (ends(source)?, Instant::now(), Instant::now() + PATIENCE);
        let mut exists = false;
        loop {
            exists = exists || Connection::open(&self.broker).topics().iter().any(|name| name == topic);
            let found = if exists { ends(&self.broker)? } else { Vec::new() };
            if found == wanted {
                return Ok(empty_at.elapsed());
            }
            if found.iter().all(|end| *end == 0) {
                empty_at = Instant::now();
            }
            ensure!(Instant::now() < deadline, "{topic} was not copied");
            thread::sleep(Duration::from_millis(25));
        }
    }
}
