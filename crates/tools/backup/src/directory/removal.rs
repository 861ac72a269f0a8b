//! Tells the files of a backup from those of others, and removes unused ones. No other module removes a file.

use std::collections::{BTreeSet, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_empty_dir, delete_file};
use host::Disk;

use crate::error::BackupError;
use crate::manifest::Manifest;
use crate::names::{self, HARMLESS, MANIFEST, RUNS, TOPICS};

/// A function that returns the number of the run that writes a file with some name; `None` if no run does.
type WriterOf = fn(&str) -> Option<u32>;

/// The entries in the directory of a backup that its manifest doesn't name.
#[derive(Default)]
pub struct Entries {
    /// The files that a finished run or the one after them has written.
    pub unused: Vec<PathBuf>,
    /// All other files and directories. Links are never followed, because they could lead out of the backup.
    pub foreign: Vec<PathBuf>,
}

impl Entries {
    /// Lists the backup in `root`, whose content is `manifest`.
    pub fn list(disk: &Disk, root: &Path, manifest: &Manifest) -> io::Result<Entries> {
        let (used, mut entries) = (named_files(root, manifest), Entries::default());
        let mut dirs: Vec<(PathBuf, WriterOf)> = Vec::new();
        for entry in disk.read_dir(root)? {
            let path = root.join(&entry.name);
            match entry.name.as_str() {
                RUNS if entry.is_dir => dirs.push((path, names::writer_of_run_file)),
                TOPICS if entry.is_dir => {
                    for entry in disk.read_dir(&path)? {
                        match entry.is_dir && names::is_topic_dir(&entry.name) {
                            true => dirs.push((path.join(entry.name), names::writer_of_data_file)),
                            false => entries.foreign.push(path.join(entry.name)),
                        }
                    }
                }
                name if name == MANIFEST || HARMLESS.contains(&name) => {}
                _ => entries.foreign.push(path),
            }
        }
        for (dir, writer_of) in dirs {
            for entry in disk.read_dir(&dir)? {
                // A file of a later run means that somebody has put an older manifest back, and may want the file.
                let is_own = !entry.is_dir && writer_of(&entry.name).is_some_and(|run| run <= manifest.run + 1);
                match dir.join(entry.name) {
                    path if used.contains(&path) => {}
                    path if is_own => entries.unused.push(path),
                    path => entries.foreign.push(path),
                }
            }
        }
        entries.foreign.sort_unstable();
        Ok(entries)
    }

    /// Removes the unused files, and the directories that have had no others.
    pub fn remove_unused(&self, disk: &Disk) -> Result<(), BackupError> {
        self.unused.iter().try_for_each(|path| remove_outdated(disk, path).map_err(BackupError::at(path)))?;
        let dirs: BTreeSet<&Path> = self.unused.iter().filter_map(|path| path.parent()).collect();
        dirs.into_iter().try_for_each(|dir| delete_empty_dir(disk, dir).map_err(BackupError::at(dir)))
    }
}

fn named_files(root: &Path, manifest: &Manifest) -> HashSet<PathBuf> {
    names::keys_in(manifest).map(|key| root.join(key)).collect()
}

/// Removes a file that a run has written and that the manifest doesn't name.
pub fn remove_outdated(disk: &Disk, path: &Path) -> io::Result<()> {
    delete_file(disk, DirKind::Backup, path, &Reason::BackupOutdated)
}
