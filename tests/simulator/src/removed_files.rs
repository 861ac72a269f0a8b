//! Removes files of one replica, as a careless script or a repair of the filesystem does.

use std::io;
use std::path::Path;

use host::{Disk, Rng};

/// Removes a random set of the files in the directory of a `log`, durably, and now and then the directory itself.
/// Returns their names.
///
/// Only `sealed-segments` tells a lost segment in the middle of a compacted log from the work of a compaction. So that
/// file goes there only with the oldest segment (`docs/reference/guarantees.md`).
pub(crate) fn remove_any_files(disk: &Disk, log: &Path, is_compacted: bool, rng: &Rng) -> io::Result<Vec<String>> {
    let percent = [10, 30, 60, 100][rng.below(4) as usize];
    let names = file_names(disk, log)?;
    let mut chosen: Vec<&str> = names.iter().map(String::as_str).filter(|_| rng.below(100) < percent).collect();

    let oldest = names.iter().find(|name| Path::new(name).extension().is_some_and(|extension| extension == "log"));
    if is_compacted && oldest.is_some_and(|oldest| !chosen.contains(&oldest.as_str())) {
        chosen.retain(|name| *name != "sealed-segments");
    }
    let removed = remove_files(disk, log, |name| chosen.contains(&name))?;

    if percent == 100 && rng.below(2) == 0 {
        disk.remove_dir_all(log)?;
        disk.sync_dir(log.parent().expect("a log lies in a log directory"))?;
    }
    Ok(removed)
}

/// Removes the files in the directory of a `log` whose names `is_removed` accepts, durably. Returns their names.
pub(crate) fn remove_files(disk: &Disk, log: &Path, is_removed: impl Fn(&str) -> bool) -> io::Result<Vec<String>> {
    let mut removed = file_names(disk, log)?;
    removed.retain(|name| is_removed(name));
    for name in &removed {
        disk.remove_file(&log.join(name))?;
    }
    disk.sync_dir(log)?;
    Ok(removed)
}

/// Returns the names of the files in the directory of a `log`, in ascending order.
fn file_names(disk: &Disk, log: &Path) -> io::Result<Vec<String>> {
    Ok(disk.read_dir(log)?.into_iter().filter(|entry| !entry.is_dir).map(|file| file.name).collect())
}
