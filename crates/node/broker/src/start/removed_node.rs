//! Sets the directories of a removed node aside, so that it can join its cluster as a new node (`--rejoin`).
//!
//! The directories are renamed, not emptied, because they may have strays and kept logs.

use std::io;
use std::path::{Path, PathBuf};

use config::Config;
use controller_runtime::membership::join_decision::ClusterJoinError;
use host::Disk;

use super::error::StartError;

/// Returns whether the cluster has refused the node because `ottla cluster remove` has removed it.
pub fn is_removal(error: &StartError) -> bool {
    // The response to a join has no error code for this reason alone.
    matches!(error, StartError::NotTaken(reason) if reason.contains(&ClusterJoinError::Removed.to_string()))
}

/// Renames each data directory `DIR` to `DIR.removed-N`.
pub fn set_aside(disk: &Disk, config: &Config) -> Result<(), StartError> {
    // An empty node that names no other one would create a second cluster.
    if config.cluster.named.is_empty() {
        return Err(StartError::NotTaken(
            "this node was removed from the cluster, and --rejoin needs --join".to_owned(),
        ));
    }
    // The metadata go last: after a crash, they make the cluster refuse the node again, and the work is repeated.
    let log_dirs = config.log_dirs.iter().filter(|dir| **dir != config.metadata_dir);
    for dir in log_dirs.chain([&config.metadata_dir]) {
        let aside = rename(disk, dir).map_err(|error| {
            let text = format!("the node was removed, and --rejoin can't rename the directory: {error}");
            StartError::in_dir(dir, io::Error::new(error.kind(), text))
        })?;
        tracing::warn!(old_data = %aside.display(),
            "this node was removed from the cluster, and joins as a new one; delete its old data to free the space");
    }
    Ok(())
}

fn rename(disk: &Disk, dir: &Path) -> io::Result<PathBuf> {
    let dir = std::path::absolute(dir)?;
    let (parent, name) = dir.parent().zip(dir.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
    // A renamed link would put the new directory on another disk.
    if dir.is_symlink() {
        return Err(io::Error::other("it is a symbolic link"));
    }
    let _lock = disk.lock_dir(&dir)?;
    let aside = |number: u32| parent.join(format!("{}.removed-{number}", name.display()));
    let mut number = 1;
    while disk.exists(&aside(number))? {
        number += 1;
    }
    disk.rename(&dir, &aside(number))?;
    disk.sync_dir(parent)?;
    Ok(aside(number))
}
