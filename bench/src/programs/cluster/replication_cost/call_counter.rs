//! Counts all system calls of a process, with strace.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStderr, Command, Stdio};

use anyhow::{Context as _, Result};
use rustix::process::{Pid, Signal, kill_process};

/// A running strace that counts the system calls of all threads of a process.
pub struct CallCounter {
    strace: Child,
    output: BufReader<ChildStderr>,
}

impl CallCounter {
    /// Attaches strace to the process `pid`. Returns `None` if strace is not installed or may not attach.
    pub fn attach(pid: u32) -> Result<Option<CallCounter>> {
        let mut command = Command::new("strace");
        command.args(["-f", "-c", "-U", "calls,name", "-p", &pid.to_string()]).stderr(Stdio::piped());
        let Ok(mut strace) = command.spawn() else { return Ok(None) };
        let (mut output, mut line) = (BufReader::new(strace.stderr.take().context("it is piped")?), String::new());
        output.read_line(&mut line)?;
        if !line.contains(" attached") {
            eprintln!("system calls are not counted: {}", line.trim());
            strace.wait()?;
            return Ok(None);
        }
        Ok(Some(CallCounter { strace, output }))
    }

    /// Stops strace and returns the number of calls since it attached.
    pub fn count(mut self) -> Result<u64> {
        kill_process(Pid::from_child(&self.strace), Signal::INT)?;
        let table = std::io::read_to_string(self.output)?;
        self.strace.wait()?;
        let total = table.lines().find_map(|line| line.strip_suffix(" total")).context("strace printed no total")?;
        Ok(total.trim().parse()?)
    }
}
