//! Lists stray logs, whose topics are missing from the cluster metadata, with advice how to restore them.

use std::path::Path;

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
    let partitions = |topic: &str| {
        let of_topic = strays.iter().filter(|(_, stray)| stray.topic() == topic);
        of_topic.filter_map(|(_, stray)| stray.log_name().rsplit_once('-')?.1.parse::<u64>().ok()).max().unwrap_or(0)
            + 1
    };
    let shown = strays.iter().take(SHOWN_MAX);
    let mut findings: Vec<_> =
        shown.map(|(dir, stray)| finding(&dirs, dir, stray, partitions(stray.topic()))).collect();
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

/// Returns the finding for `stray`, whose topic had at least this number of `partitions`.
fn finding(dirs: &[LogDir], dir: &LogDir, stray: &LeftoverPartitionDir, partitions: u64) -> DoctorFinding {
    let (log, path) = (stray.log_name(), dir.path().join(&stray.name));
    let bytes = dir.leftover_bytes(stray).unwrap_or(0);
    let text = format!(
        "the metadata has no replica on this node for the log {log} ({bytes} bytes); the log is kept in {}, and the broker never deletes it",
        path.display()
    );
    let existing = dirs.iter().find(|dir| dir.has(log).unwrap_or(false)).map(|dir| dir.path().join(log));
    let advice = match existing {
        Some(existing) => replacement(dir.disk(), &path, &dir.path().join(log), &existing),
        None if dirs.iter().any(|dir| dir.read_loss_notes().is_ok() && dir.noted_missing(log).is_some()) => format!(
            "the partition waits for a log on this node. Stop the node, and take these steps: {}",
            placement(&path, &dir.path().join(log))
        ),
        None => creation(stray.topic(), partitions),
    };
    DoctorFinding::warn("strays", text, advice)
}

/// Returns the advice for a stray whose partition doesn't exist.
fn creation(topic: &str, partitions: u64) -> String {
    // With the default configs, retention would delete what the cluster stores in its own topics.
    let configs = match topic {
        "__consumer_offsets" | "__transaction_state" | "_schemas" => " --config cleanup.policy=compact",
        "__share_group_state" => " --config retention.ms=-1",
        _ => "",
    };
    format!(
        "if you have a backup of cluster-metadata/ with the topic, restore the backup, and the next start restores the \
         log. Otherwise stop the topic's clients, and create it as it was, with its configs, and at least {partitions} \
         partitions, or as many as another node names (`ottla topic create {topic} --partitions {partitions}{configs}`, \
         or `ottla topic alter` if it has fewer). Once the partition exists, copy the log's directory to a log directory \
         of each of its nodes that has no such stray, and run this command again on all of them. If the partition has \
         all records, or you do not need the log, delete its directory"
    )
}

/// Returns the steps that move the stray at `path` to `place`, instead of the `existing` log of a topic that was
/// created again. A node that runs meanwhile would lead with the new log. Without the mark of a clean stop, the next
/// leader is chosen by a comparison of the logs, and gets an epoch above theirs.
fn replacement(disk: &Disk, path: &Path, place: &Path, existing: &Path) -> String {
    let files = disk.read_dir(existing).unwrap_or_default().into_iter();
    let segments = files.map(|file| existing.join(file.name)).filter(|file| file.extension() == Some("log".as_ref()));
    let warning = match segments.filter_map(|segment| disk.metadata_len(&segment).ok()).sum::<u64>() {
        0 => String::new(),
        bytes => format!("the new log has {bytes} bytes of records, which will leave the topic: copy them first; "),
    };
    format!(
        "{warning}make sure that the topic has its former configs. Its groups and queues keep any positions that \
         they have in the replaced log, so set them all with `ottla group reset` before their clients start. Stop its \
         clients and all nodes, and start none before each replica has had these steps: mv {existing} \
         {existing}.replaced && {}",
        placement(path, place),
        existing = quoted(existing),
    )
}

/// Returns the commands that make the stray at `path` the log at `place`, whatever id its topic has now.
fn placement(path: &Path, place: &Path) -> String {
    let (mark, place) = (quoted(&place.with_file_name(".kafka_cleanshutdown")), quoted(place));
    format!("mv {} {place} && rm -f {place}/partition.metadata* {mark}", quoted(path))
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
