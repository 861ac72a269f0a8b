//! Lists stray logs, whose topics are missing from the cluster metadata, with advice how to restore them.

use std::path::{Path, PathBuf};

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
    let mut findings: Vec<_> = strays.iter().take(SHOWN_MAX).map(|(dir, stray)| finding(&dirs, dir, stray)).collect();
    if strays.len() > SHOWN_MAX {
        let text = format!("there are {} more stray logs", strays.len() - SHOWN_MAX);
        findings.push(DoctorFinding::warn(
            "strays",
            text,
            "run this command again after you have restored the first ones",
        ));
    }
    findings
}

fn strays(dir: &LogDir) -> Vec<LeftoverPartitionDir> {
    let leftovers = dir.contents().map(|contents| contents.leftovers).unwrap_or_default();
    leftovers.into_iter().filter(|leftover| leftover.kind == LeftoverPartitionDirKind::Stray).collect()
}

fn finding(dirs: &[LogDir], dir: &LogDir, stray: &LeftoverPartitionDir) -> DoctorFinding {
    let (log, path) = (stray.log_name(), dir.path().join(&stray.name));
    let bytes = dir.leftover_bytes(stray).unwrap_or(0);
    let text = format!(
        "the topic of the log {log} ({bytes} bytes) is missing from the metadata; the log is kept in {}, and the broker never deletes it",
        path.display()
    );
    let existing = dirs.iter().find(|dir| dir.has(log).unwrap_or(false)).map(|dir| dir.path().join(log));
    DoctorFinding::warn("strays", text, advice(stray, &path, &dir.path().join(log), existing))
}

/// Returns the advice how to restore the stray log at `path`, whose topic is missing from the cluster metadata, as the
/// log at `place`. `existing` is the path of the present log of the same name, if the topic was created again.
fn advice(stray: &LeftoverPartitionDir, path: &Path, place: &Path, existing: Option<PathBuf>) -> String {
    let Some(existing) = existing else {
        let partition = stray.log_name().rsplit_once('-').map_or("0", |(_, partition)| partition);
        let partitions = partition.parse::<u64>().unwrap_or(0) + 1;
        return format!(
            "if you have a backup of cluster-metadata/ with the topic, restore the backup, and the next start restores the log. \
             Otherwise create the topic with at least {partitions} partitions (`ottla topic create {} --partitions {partitions}`) \
             and run this command again. If you do not need the log, delete its directory",
            stray.topic()
        );
    };
    format!(
        "stop the broker, then: mv {existing} {existing}.replaced && mv {path} {place} && rm {place}/partition.metadata*",
        existing = quoted(&existing),
        path = quoted(path),
        place = quoted(place),
    )
}

/// Returns a path for a shell command, in quotes if it has special characters.
fn quoted(path: &Path) -> String {
    let text = path.display().to_string();
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-+:@%".contains(&byte));
    if is_plain { text } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_quoted_for_a_shell() {
        assert_eq!(quoted(Path::new("/data/orders-0")), "/data/orders-0");
        assert_eq!(quoted(Path::new("/my data/it's")), r"'/my data/it'\''s'");
    }
}
