//! Lists stray logs, whose topics are missing from the cluster metadata, with advice how to restore them.

use config::Config;
use host::Disk;
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir};

use super::finding::DoctorFinding;

/// The largest number of stray logs that `ottla doctor` lists individually.
const SHOWN_MAX: usize = 50;

/// Returns a finding for each stray log, with advice how to restore it.
pub fn examine(disk: &Disk, config: &Config) -> Vec<DoctorFinding> {
    let dirs: Vec<LogDir> = config.log_dirs.iter().map(|path| LogDir::new(disk.clone(), path.clone())).collect();
    // An unreadable directory has a finding from `data_dirs.rs` already.
    let strays_of = |dir| strays(dir).into_iter().map(move |stray| (dir, stray));
    let strays: Vec<(&LogDir, LeftoverPartitionDir)> = dirs.iter().flat_map(strays_of).collect();
    let mut findings: Vec<_> = strays.iter().take(SHOWN_MAX).map(|(dir, stray)| finding(dir, stray)).collect();
    if strays.len() > SHOWN_MAX {
        let text = format!("there are {} more stray logs", strays.len() - SHOWN_MAX);
        findings.push(DoctorFinding::warn("strays", text, "`ottla topic list --strays` lists all"));
    }
    findings
}

fn strays(dir: &LogDir) -> Vec<LeftoverPartitionDir> {
    let leftovers = dir.root().contents().map(|contents| contents.leftovers).unwrap_or_default();
    leftovers.into_iter().filter(|leftover| leftover.kind == LeftoverPartitionDirKind::Stray).collect()
}

fn finding(dir: &LogDir, stray: &LeftoverPartitionDir) -> DoctorFinding {
    let (log, path, bytes) =
        (stray.log_name(), dir.path().join(&stray.name), dir.root().bytes_in(&stray.name).unwrap_or(0));
    let text = format!(
        "the metadata has no replica on this node for the log {log} ({bytes} bytes); the log is kept in {}, and the \
         broker never deletes it",
        path.display()
    );
    let advice = format!(
        "start all nodes, and run `ottla topic adopt {}`. If you do not need the log, move its directory away",
        stray.topic()
    );
    DoctorFinding::warn("strays", text, advice)
}
