//! Work on a backup that needs no cluster: verifying it, and removing what the cluster no longer has.

use std::collections::HashMap;
use std::path::Path;

use host::Disk;
use record::{Offset, PartitionIndex, TopicId};

use crate::directory::BackupDir;
use crate::error::BackupError;
use crate::manifest::{CopyState, DataFile, Manifest};
use crate::progress::Progress;

/// The result of [`verify`].
#[derive(Debug)]
pub struct Verification {
    /// The manifest, whose checksum is right.
    pub manifest: Manifest,
    /// The data files that are damaged, missing or unreadable, each with the label of its topic's copy.
    pub damaged: Vec<(String, BackupError)>,
}

/// Reads all data files of the backup in `path`, and compares them with the manifest. Blocks.
///
/// # Errors
/// The directory has no finished backup or is in use, or the manifest is damaged.
pub fn verify(disk: &Disk, path: &Path, progress: &Progress) -> Result<Verification, BackupError> {
    let (dir, manifest) = BackupDir::open(disk, path, true)?;
    if manifest.run == 0 {
        return Err(BackupError::NoFinishedRun(path.to_owned()));
    }
    progress.expect(manifest.topics.iter().map(|topic| topic.bytes()).sum());
    let mut damaged = Vec::new();
    for topic in &manifest.topics {
        for (partition, file) in topic.files() {
            damaged.extend(dir.read_file(topic.id, partition, file).err().map(|error| (topic.label(), error)));
            progress.advance(file.bytes.into(), file.bytes.into());
        }
    }
    Ok(Verification { manifest, damaged })
}

/// A planned removal of data from a backup. Nothing changes before [`Pruning::execute`].
#[derive(Debug)]
pub struct Pruning {
    dir: BackupDir,
    pruned: Manifest,
    /// The labels of the copies that lose data, each with the number of bytes that it loses.
    pub losses: Vec<(String, u64)>,
    /// The number of bytes that become free. Copies of one topic may share files.
    pub freed_bytes: u64,
}

impl Pruning {
    /// Plans to remove the copies that `labels` name. Without labels, plans to remove the files of current topics whose
    /// records all lie below the log start offset in the cluster.
    ///
    /// # Errors
    /// The backup can't be opened, or lacks one of the copies.
    pub fn prepare(disk: &Disk, path: &Path, labels: &[String]) -> Result<Pruning, BackupError> {
        let (dir, manifest) = BackupDir::open(disk, path, false)?;
        let (mut pruned, mut losses) = (manifest.clone(), Vec::new());
        for label in labels {
            let named = manifest.find(label).ok_or_else(|| BackupError::NotInBackup(label.clone()))?;
            pruned.topics.retain(|topic| topic != named);
            losses.push((named.label(), named.bytes()));
        }
        for topic in pruned.topics.iter_mut().filter(|topic| labels.is_empty() && topic.state == CopyState::Current) {
            let before = topic.bytes();
            for partition in &mut topic.partitions {
                partition.files = partition.files_from(partition.start).to_vec();
            }
            losses.extend((topic.bytes() < before).then(|| (topic.label(), before - topic.bytes())));
        }
        let freed_bytes = stored_bytes(&manifest).saturating_sub(stored_bytes(&pruned));
        Ok(Pruning { dir, pruned, losses, freed_bytes })
    }

    /// Removes the data. After a crash, the backup has either all of the data or none. Blocks.
    ///
    /// # Errors
    /// The manifest can't be written, or a file can't be removed.
    pub fn execute(&self) -> Result<(), BackupError> {
        self.dir.commit(&self.pruned)
    }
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
