//! Removes files of one replica, as a careless script or a repair of the filesystem does.

use std::io;
use std::path::Path;

use host::{Disk, Rng};

/// Removes a random set of the files in the directory of a `log`, durably, and now and then the directory itself.
/// Returns their names.
pub(crate) fn remove_any_files(disk: &Disk, log: &Path, rng: &Rng) -> io::Result<Vec<String>> {
    let percent = [10, 30, 60, 100][rng.below(4) as usize];
    let removed = remove_files(disk, log, |_| rng.below(100) < percent)?;

    if percent == 100 && rng.below(2) == 0 {
        disk.remove_dir_all(log)?;
        disk.sync_dir(log.parent().expect("a log lies in a log directory"))?;
    }
    Ok(removed)
}

/// Removes the files in the directory of a `log` whose names `is_removed` accepts, durably. Returns their names.
pub(crate) fn remove_files(disk: &Disk, log: &Path, is_removed: impl Fn(&str) -> bool) -> io::Result<Vec<String>> {
    let files = disk.read_dir(log)?.into_iter().filter(|entry| !entry.is_dir);
    let removed: Vec<String> = files.map(|file| file.name).filter(|name| is_removed(name)).collect();
    for name in &removed {
        disk.remove_file(&log.join(name))?;
    }
    disk.sync_dir(log)?;
    Ok(removed)
}
