//! The CPU times of the threads of processes at one moment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;

use anyhow::Result;

/// The CPU time in nanoseconds that each running thread has used so far, by the id of the thread.
pub struct ThreadTimes(BTreeMap<OsString, u64>);

impl ThreadTimes {
    /// Reads the times of all threads of the processes `pids`.
    pub fn of(pids: &[u32]) -> Result<ThreadTimes> {
        let mut times = BTreeMap::new();
        for pid in pids {
            for task in fs::read_dir(format!("/proc/{pid}/task"))? {
                let task = task?;
                // The thread may have ended.
                let text = fs::read_to_string(task.path().join("schedstat")).unwrap_or_default();
                times.extend(text.split(' ').next().and_then(|ns| Some((task.file_name(), ns.parse().ok()?))));
            }
        }
        Ok(ThreadTimes(times))
    }

    /// Returns the CPU time in nanoseconds that these threads have used since `earlier`. A thread that has ended
    /// meanwhile counts as 0, whereas the difference of two sums would subtract all that it ever used.
    pub fn since(&self, earlier: &ThreadTimes) -> u64 {
        self.0.iter().map(|(thread, ns)| ns.saturating_sub(earlier.0.get(thread).copied().unwrap_or(0))).sum()
    }
}

/// Returns the CPU time of some processes, with that of their threads that have ended.
pub fn cpu_seconds(pids: &[u32]) -> Result<f64> {
    let mut ticks = 0;
    for pid in pids {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
        for field in stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(2) {
            ticks += field.parse::<u64>()?;
        }
    }
    Ok(ticks as f64 / rustix::param::clock_ticks_per_second() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_ends_takes_nothing_from_the_others() {
        let times = |threads: [(&str, u64); 2]| ThreadTimes(threads.map(|(id, ns)| (id.into(), ns)).into());
        assert_eq!(times([("1", 30), ("3", 5)]).since(&times([("1", 10), ("2", 1_000)])), 25);
    }
}
