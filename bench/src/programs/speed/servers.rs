//! Starts the measured servers, and assigns cores to them and to the load generator.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

use super::options::{CpuPlacement, Options};
use crate::servers::broker_process::{Broker, Setup, free_address};
use crate::servers::measured_server::MeasuredServer;

/// The setting that lets a broker remove the files of a deleted topic at once, so that their memory in the page cache
/// is free for the next run.
const FREE_AT_ONCE: &str = "log.segment.delete.delay.ms=0";

/// All servers that the program `speed` measures. When the value is dropped, the servers that it started are stopped.
pub struct Servers {
    /// The measured servers: the floor, then Ottla, then the others.
    pub all: Vec<MeasuredServer>,
    placement: CpuPlacement,
    _floor: FloorProcess,
    _brokers: Vec<Broker>,
}

/// The process of the floor, with the directory of its log file.
pub struct FloorProcess(Child, #[allow(dead_code, reason = "its file goes with it")] TempDir);

impl Drop for FloorProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Servers {
    /// Starts the floor, Ottla and, if requested, Kafka. Adds the brokers that are running already, and assigns the
    /// servers to their cores.
    pub fn start(setup: &Setup, options: &Options) -> Result<Servers> {
        let (process, floor) = start_floor(setup)?;
        let metrics = free_address()?;
        let mut brokers = vec![Broker::start(setup, &["--set", FREE_AT_ONCE, "--metrics", &metrics])?];
        if let Some(dist) = &options.kafka {
            brokers.push(Broker::kafka(setup, dist, &[FREE_AT_ONCE])?);
        }
        let mut all = vec![floor];
        for broker in &brokers {
            all.push(MeasuredServer::of(broker)?);
        }
        all.extend(options.beside.iter().map(MeasuredServer::beside));
        let servers = Servers { all, placement: options.placement, _floor: process, _brokers: brokers };
        if servers.placement == CpuPlacement::Split {
            servers.all.iter().try_for_each(|server| pin(server.pid, "1"))?;
            pin(std::process::id(), "0")?;
        }
        Ok(servers)
    }

    /// Calls `what` while this process, the load generator, may use all cores of the machine, as may every process that
    /// it starts meanwhile. Afterwards restricts the load generator to its own core again.
    pub fn unpinned<T>(&self, what: impl FnOnce() -> Result<T>) -> Result<T> {
        if self.placement == CpuPlacement::Free {
            return what();
        }
        unpin(std::process::id())?;
        let done = what();
        pin(std::process::id(), "0")?;
        done
    }
}

/// Starts the floor and waits until it is ready.
pub fn start_floor(setup: &Setup) -> Result<(FloorProcess, MeasuredServer)> {
    let home = tempfile::Builder::new().prefix("ottla-floor-").tempdir_in(&setup.dir)?;
    let mut child = Command::new(std::env::current_exe()?)
        .args(["floor", "--listen", "127.0.0.1:0", "--file"])
        .arg(home.path().join("log"))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut line = String::new();
    BufReader::new(child.stdout.take().context("it is piped")?).read_line(&mut line)?;
    let address = line.trim().strip_prefix("ready on ").context("the floor did not start")?.to_owned();
    let floor = MeasuredServer { name: "floor".to_owned(), address, pid: child.id(), metrics: None };
    Ok((FloorProcess(child, home), floor))
}

/// Processes that are restricted to core 1, while this one, the load generator, is restricted to core 0. When the value
/// is dropped, all of them may use all cores again.
pub struct SplitCores(Vec<u32>);

impl SplitCores {
    /// Separates the processes `servers` from the load generator.
    pub fn new(servers: impl Iterator<Item = u32>) -> Result<SplitCores> {
        let split = SplitCores(servers.collect());
        split.0.iter().try_for_each(|&pid| pin(pid, "1"))?;
        pin(std::process::id(), "0")?;
        Ok(split)
    }
}

impl Drop for SplitCores {
    fn drop(&mut self) {
        for &pid in self.0.iter().chain(&[std::process::id()]) {
            if let Err(error) = unpin(pid) {
                eprintln!("{error:#}");
            }
        }
    }
}

fn unpin(pid: u32) -> Result<()> {
    pin(pid, std::fs::read_to_string("/sys/devices/system/cpu/online")?.trim())
}

/// Restricts all present and future threads of the process `pid` to `cores`, such as `0` or `0-3`.
fn pin(pid: u32, cores: &str) -> Result<()> {
    let output = Command::new("taskset").args(["--all-tasks", "--cpu-list", "--pid", cores, &pid.to_string()]).output();
    ensure!(output.context("taskset is needed")?.status.success(), "taskset cannot pin process {pid}");
    Ok(())
}
