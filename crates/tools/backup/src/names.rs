//! The names of the files in a backup. A name counts as the backup's own only if it is exactly one that a run writes.

use std::path::{Path, PathBuf};

use record::{PartitionIndex, TopicId};

use crate::manifest::{DataFile, Manifest};

pub const MANIFEST: &str = "manifest.json";
pub const LOCK: &str = ".lock";
pub const TOPICS: &str = "topics";
pub const RUNS: &str = "runs";
/// The names of the entries that a directory may contain and still count as empty.
pub const HARMLESS: [&str; 3] = [LOCK, "manifest.json.tmp", "lost+found"];

/// Returns the keys of all files that `manifest` names. A key is the path of a file within its backup.
pub fn keys_in(manifest: &Manifest) -> impl Iterator<Item = String> {
    let topics = manifest.topics.iter();
    let data = topics.flat_map(|topic| topic.files().map(|(index, file)| key_of_data_file(topic.id, index, file)));
    data.chain(manifest.earlier_runs.iter().map(|earlier| key_of_run_file(earlier.run)))
}

pub fn key_of_data_file(topic: TopicId, partition: PartitionIndex, file: &DataFile) -> String {
    format!("{TOPICS}/{topic}/{}", of_data_file(partition, file))
}

pub fn key_of_run_file(run: u32) -> String {
    format!("{RUNS}/{}", of_run_file(run))
}

/// Returns the directory with the data files of `topic` in the backup `root`.
pub fn topic_dir(root: &Path, topic: TopicId) -> PathBuf {
    root.join(TOPICS).join(topic.to_string())
}

/// Returns whether `name` is that of a directory with data files.
pub fn is_topic_dir(name: &str) -> bool {
    name.parse::<TopicId>().is_ok_and(|id| id.to_string() == name)
}

pub fn of_data_file(partition: PartitionIndex, file: &DataFile) -> String {
    data_file_name(partition.0, file.start.0, file.run)
}

fn data_file_name(partition: i32, start: i64, run: u32) -> String {
    format!("{partition}-{start:020}-{run}.batches")
}

/// Returns the number of the run that writes a data file with this name; `None` if no run does.
pub fn writer_of_data_file(name: &str) -> Option<u32> {
    let mut numbers = name.strip_suffix(".batches")?.splitn(3, '-');
    let (partition, start) = (numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?);
    numbers.next()?.parse().ok().filter(|run| *run > 0 && data_file_name(partition, start, *run) == name)
}

pub fn of_run_file(run: u32) -> String {
    format!("{run}.json")
}

/// Returns the number of the run that writes the state of its predecessor to a file with this name; `None` if no run
/// does.
pub fn writer_of_run_file(name: &str) -> Option<u32> {
    name.strip_suffix(".json")?.parse().ok().filter(|run| *run > 0 && of_run_file(*run) == name)?.checked_add(1)
}
