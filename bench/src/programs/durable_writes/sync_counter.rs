//! Counts the system calls with which a process syncs data to the disk, with strace.

use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result};
use rustix::process::{Pid, Signal, kill_process};

/// A running strace that counts the syncs of a process; `None` if strace is not installed.
pub struct SyncCounter(Option<Child>);

impl SyncCounter {
    /// Attaches strace to the process `pid`, to count its syncs from now on.
    pub fn attach(pid: u32) -> SyncCounter {
        let mut strace = Command::new("strace");
        strace.args(["-f", "-c", "-e", "trace=fdatasync,fsync,syncfs,msync", "-p", &pid.to_string()]);
        let child = strace.stdout(Stdio::null()).stderr(Stdio::piped()).spawn();
        // Calls before strace has attached to all threads are not counted. In a run of two seconds these are few.
        SyncCounter(child.ok())
    }

    /// Stops strace and returns the number of syncs that it has counted; `None` without strace or without syncs.
    pub fn count(self) -> Result<Option<u64>> {
        let Some(child) = self.0 else { return Ok(None) };
        kill_process(Pid::from_child(&child), Signal::INT)?;
        let output = child.wait_with_output().context("strace ends")?;
        let output = String::from_utf8_lossy(&output.stderr).into_owned();
        let calls = |line: &str| -> Option<u64> {
            let words: Vec<&str> = line.split_whitespace().collect();
            words.last().filter(|name| name.contains("sync"))?;
            words.get(3)?.parse().ok()
        };
        let sum: u64 = output.lines().filter_map(calls).sum();
        Ok((sum > 0).then_some(sum))
    }
}
