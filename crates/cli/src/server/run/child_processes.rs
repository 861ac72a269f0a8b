//! The processes of the command of `ottla run`: waits for the command, and ends those that it leaves behind.
//!
//! The command stays in the process group of `ottla`, so that it can use the terminal. Linux makes each of its
//! descendants whose parent ends a child of `ottla`, even one that has left the group or the session.

use std::collections::HashSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use host::Disk;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, WaitStatus, getpid, kill_process, set_child_subreaper, wait,
    waitid,
};
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Instant, timeout};

/// The time that a process which the command has left gets between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(2);
/// The longest time for the end of all processes. One that belongs to another user can't be killed.
const END_MAX: Duration = Duration::from_secs(10);
/// The longest time between two searches for children. No signal reports the adoption of an orphan.
const SEARCH_INTERVAL: Duration = Duration::from_millis(50);

/// The children of this process. Only this value reaps them, so no other process reuses an id before it is signalled.
pub struct ChildProcesses {
    child_ended: unix::Signal,
    /// The children that the process had before, such as the `tee` of a shell's `> >(tee log)`. They are left alone.
    earlier: HashSet<Pid>,
}

impl ChildProcesses {
    /// Makes this process the parent of all its descendants whose own parent ends.
    pub fn adopt_orphans() -> io::Result<ChildProcesses> {
        set_child_subreaper(Some(getpid()))?;
        Ok(ChildProcesses { child_ended: unix::signal(SignalKind::child())?, earlier: children()? })
    }

    /// Waits for the end of the child `pid`, and reaps others meanwhile. Returns its exit code as a shell does. Safe to
    /// cancel.
    pub async fn exit_code_of(&mut self, pid: Pid) -> i32 {
        loop {
            if let Some((_, status)) = std::iter::from_fn(|| self.reap()).find(|(ended, _)| *ended == pid) {
                return status.exit_status().unwrap_or_else(|| 128 + status.terminating_signal().unwrap_or(0));
            }
            self.child_ended.recv().await;
        }
    }

    /// Ends all descendants but the earlier children, first with SIGTERM and then with SIGKILL, and waits for them.
    pub async fn end_all(mut self) {
        let (began, mut terminated) = (Instant::now(), HashSet::new());
        loop {
            while self.reap().is_some() {}
            let left = children().map(|all| &all - &self.earlier);
            if left.as_ref().is_ok_and(HashSet::is_empty) {
                return;
            }
            if began.elapsed() >= END_MAX {
                return match left {
                    Ok(left) => tracing::warn!("cannot end the processes {left:?}, which the command has left"),
                    Err(error) => tracing::warn!("cannot find the processes that the command has left: {error}"),
                };
            }
            for pid in left.unwrap_or_default() {
                // An error shows in the next round, as a process that is still there.
                if began.elapsed() >= GRACE {
                    let _ = kill_process(pid, Signal::KILL);
                } else if terminated.insert(pid) {
                    let _ = kill_process(pid, Signal::TERM);
                }
            }
            let _ = timeout(SEARCH_INTERVAL, self.child_ended.recv()).await;
        }
    }

    /// Reaps one child that has ended; `None` if there is none.
    fn reap(&mut self) -> Option<(Pid, WaitStatus)> {
        let (pid, status) = wait(WaitOptions::NOHANG).ok()??;
        self.earlier.remove(&pid);
        Some((pid, status))
    }
}

/// Returns whether this process is in the foreground process group of its terminal.
pub fn is_in_foreground() -> bool {
    status_numbers("self").is_some_and(|[_, group, _, _, foreground]| group == foreground)
}

fn children() -> io::Result<HashSet<Pid>> {
    // Most commands leave nothing, and a machine may have thousands of processes.
    let flags = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    if waitid(WaitId::All, flags).is_err() {
        return Ok(HashSet::new());
    }
    let own = getpid().as_raw_pid();
    let child = |name: &str| {
        let pid = Pid::from_raw(name.parse().ok()?)?;
        status_numbers(name).is_some_and(|[parent, ..]| parent == own).then_some(pid)
    };
    Ok(Disk::real().read_dir(Path::new("/proc"))?.iter().filter_map(|entry| child(&entry.name)).collect())
}

/// Returns the parent, the process group, the session, the terminal and the terminal's foreground group of a process.
fn status_numbers(process: &str) -> Option<[i32; 5]> {
    let status = host::system::read_text(&format!("/proc/{process}/stat")).ok()?;
    // The name of the program comes before in brackets, and may have any characters. The state follows it.
    let (_, after_name) = status.rsplit_once(')')?;
    let numbers = after_name.split_whitespace().skip(1).take(5).map_while(|number| number.parse().ok());
    numbers.collect::<Vec<i32>>().try_into().ok()
}
