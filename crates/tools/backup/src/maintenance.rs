//! Work on a backup that needs no cluster: verifying it, and removing what the cluster no longer has.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use host::Disk;
use record::{Offset, PartitionIndex, Timestamp, TopicId};

use crate::error::BackupError;
use crate::manifest::{CopyState, DataFile, Manifest, PartitionCopy, TopicCopy};
use crate::progress::Progress;
use crate::repository::Repository;
use crate::transfers::on_threads;

/// The result of [`verify`].
#[derive(Debug)]
pub struct Verification {
    /// The manifest, whose checksum is right.
    pub manifest: Manifest,
    /// The files that are damaged, missing or unreadable, each with the label of its topic's copy or of its run.
    pub damaged: Vec<(String, BackupError)>,
}

/// Reads all data files of the backup in `path`, and compares them with the manifest. Blocks.
///
/// # Errors
/// The directory has no finished backup or is in use, or the manifest is damaged.
pub fn verify(disk: &Disk, path: &Path, progress: &Progress) -> Result<Verification, BackupError> {
    let (repository, manifest) = Repository::open(disk, path, true)?;
    if manifest.run == 0 {
        return Err(BackupError::NoFinishedRun(path.to_owned()));
    }
    progress.expect(manifest.topics.iter().map(|topic| topic.bytes()).sum());
    let files: Vec<_> = manifest.topics.iter().flat_map(|topic| topic.files().map(move |file| (topic, file))).collect();
    let of_files = on_threads(repository.parallel_reads(), &files, |&(topic, (partition, file))| {
        let read = repository.read_file(topic.id, partition, file);
        progress.advance(file.bytes.into(), file.bytes.into());
        Ok(damage_in(read)?.map(|error| (topic.label(), error)))
    })?;
    let of_runs = on_threads(repository.parallel_reads(), &manifest.earlier_runs, |earlier| {
        Ok(damage_in(repository.read_run(earlier.run))?.map(|error| (format!("run {}", earlier.run), error)))
    })?;
    let damaged = of_files.into_iter().chain(of_runs).flatten().collect();
    Ok(Verification { manifest, damaged })
}

/// Returns the damage that a read has found. Fails if a request has failed, which says nothing about the file.
fn damage_in<T>(read: Result<T, BackupError>) -> Result<Option<BackupError>, BackupError> {
    match read {
        Err(error @ BackupError::Store { .. }) => Err(error),
        read => Ok(read.err()),
    }
}

/// A planned removal of data from a backup. Nothing changes before [`Pruning::execute`].
pub struct Pruning {
    repository: Repository,
    pruned: Manifest,
    /// `true` if `pruned` is the stored manifest.
    is_unchanged: bool,
    /// The labels of the copies that are removed, each with its size in bytes.
    pub removed: Vec<(String, u64)>,
    /// The labels of the copies that stay and lose records, each with the number of bytes that it loses.
    pub losses: Vec<(String, u64)>,
    /// The number of bytes that become free. Copies of one topic may share files.
    pub freed_bytes: u64,
    /// The number of earlier runs whose offsets, settings, users and ACLs are removed.
    pub runs: usize,
    /// The files and directories that are not the backup's own, and stay.
    pub foreign_files: Vec<PathBuf>,
}

/// The data that a [`Pruning`] removes.
#[derive(Clone, Debug)]
pub enum PruneTarget {
    /// The files of current topics whose records all lie below the log start offset in the cluster.
    Expired,
    /// The files of topics without compaction whose records are all older than this time, and the superseded copies
    /// that no restore until this time or a later one needs. Unlike the log start offsets, the time needs no run, for
    /// which a full disk has no space.
    RecordsBefore(Timestamp),
    /// The copies with these labels.
    Copies(Vec<String>),
    /// The offsets, settings, users and ACLs of the earlier runs that began before this time.
    RunsBefore(Timestamp),
}

impl Pruning {
    /// Plans to remove `target` from the backup in `path`.
    ///
    /// # Errors
    /// The backup can't be opened, or lacks one of the copies.
    pub fn prepare(disk: &Disk, path: &Path, target: &PruneTarget) -> Result<Pruning, BackupError> {
        let (repository, manifest) = Repository::open(disk, path, false)?;
        let (mut pruned, mut removed, mut losses) = (manifest.clone(), Vec::new(), Vec::new());
        match target {
            PruneTarget::Expired => {
                let current = pruned.topics.iter_mut().filter(|topic| topic.state == CopyState::Current);
                losses.extend(current.filter_map(drop_expired_files));
            }
            PruneTarget::RecordsBefore(time) => {
                // A restore until `time` takes the copies of the last run before it.
                let needed = manifest.last_run_before(*time).map_or(*time, |run| run.time);
                let superseded = pruned.topics.extract_if(.., |copy| copy.is_superseded && copy.time < needed);
                removed.extend(superseded.map(|copy| (copy.label(), copy.bytes())));
                let uncompacted = pruned.topics.iter_mut().filter(|topic| !topic.is_compacted());
                losses.extend(uncompacted.filter_map(|topic| drop_older_files(topic, *time)));
            }
            PruneTarget::Copies(labels) => {
                for label in labels {
                    let named = manifest.find(label).ok_or_else(|| BackupError::NotInBackup(label.clone()))?;
                    pruned.topics.retain(|topic| topic != named);
                    pruned.left_out.extend((named.state == CopyState::Current).then(|| named.name.clone()));
                    removed.push((named.label(), named.bytes()));
                }
            }
            PruneTarget::RunsBefore(time) => pruned.earlier_runs.retain(|earlier| earlier.time >= *time),
        }
        let runs: Vec<_> = manifest.earlier_runs.iter().filter(|run| !pruned.earlier_runs.contains(run)).collect();
        let run_bytes: u64 = runs.iter().map(|earlier| repository.run_bytes(earlier.run)).sum();
        Ok(Pruning {
            freed_bytes: stored_bytes(&manifest).saturating_sub(stored_bytes(&pruned)) + run_bytes,
            runs: runs.len(),
            foreign_files: repository.foreign_files(&manifest)?,
            is_unchanged: pruned == manifest,
            repository,
            pruned,
            removed,
            losses,
        })
    }

    /// Removes the data. After a crash, the backup has either all of the data or none, unless its disk was full: then
    /// files may be missing until the same data is pruned again. Blocks.
    ///
    /// # Errors
    /// The manifest can't be written, or a file can't be removed.
    pub fn execute(&self) -> Result<(), BackupError> {
        self.repository.commit_pruned(&self.pruned, self.is_unchanged)
    }
}

/// Takes the files below the log start offsets out of `topic`. Returns its label and their size, if there are any.
fn drop_expired_files(topic: &mut TopicCopy) -> Option<(String, u64)> {
    let expired = |(start, of): (Offset, &PartitionCopy)| of.files.len() - of.files_from(start).len();
    let counts = topic.consistent_starts().into_iter().zip(&topic.partitions).map(expired).collect();
    drop_first_files(topic, counts)
}

/// Removes the leading data files whose records are all older than `time` from each partition of `topic`.
/// Returns the topic's label and the size of the removed files; `None` if no file was removed.
fn drop_older_files(topic: &mut TopicCopy, time: Timestamp) -> Option<(String, u64)> {
    // Records without a timestamp have no known age.
    let is_older = |file: &&DataFile| file.records == 0 || (0..time.0).contains(&file.max_timestamp.0);
    let counts = topic.partitions.iter().map(|of| of.files.iter().take_while(is_older).count()).collect();
    drop_first_files(topic, counts)
}

fn drop_first_files(topic: &mut TopicCopy, counts: Vec<usize>) -> Option<(String, u64)> {
    let before = topic.bytes();
    for (count, partition) in counts.into_iter().zip(&mut topic.partitions) {
        let last = partition.files.drain(..count).next_back();
        partition.missed_end = last.map_or(partition.missed_end, |file| file.end.max(partition.missed_end));
    }
    (topic.bytes() < before).then(|| (topic.label(), before - topic.bytes()))
}

/// Returns the size of all data files in bytes. A file that several copies share counts once.
fn stored_bytes(manifest: &Manifest) -> u64 {
    let mut sizes: HashMap<(TopicId, PartitionIndex, Offset, u32), u32> = HashMap::new();
    for topic in &manifest.topics {
        let entry = |(index, file): (_, &DataFile)| ((topic.id, index, file.start, file.run), file.bytes);
        sizes.extend(topic.files().map(entry));
    }
    sizes.into_values().map(u64::from).sum()
}
