//! Sectors of one node's disk that change. No client may notice, and the node must repair its files by itself.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Advice, fadvise};
use testkit::Random;

use super::site::Site;

/// Topics with plain, compacted and transactional records, and with those of a queue.
const TOPICS: [&str; 4] = ["orders", "table", "debits", "jobs"];
const SECTOR_BYTES: u64 = 512;
const GARBAGE: u8 = 0xa5;

/// Changes a sector in an old segment of each of [`TOPICS`] on one node, and waits until none of them is left.
pub fn strike(site: &mut Site<'_>, random: &mut Random) {
    site.await_health();
    let (id, life) = (site.any_node(random), site.life);
    let logs = TOPICS.map(|topic| site.machine(id).node.find_partition_dir(topic, 0));
    // The node may remove any file meanwhile.
    let struck = Vec::from_iter(logs.iter().flatten().filter_map(|log| damage(log, random).ok().flatten()));
    life.note(format!("bad sectors have struck node {id}: {:?}", Vec::from_iter(struck.iter().map(|(path, _)| path))));
    life.await_progress(format!("bad sectors on node {id}"));
    for (path, sector) in struck {
        let is_damaged = || fs::read(&path).is_ok_and(|bytes| bytes.windows(sector.len()).any(|one| one == sector));
        life.insist("bad sectors are repaired", || if is_damaged() { Err(format!("{path:?}")) } else { Ok(()) });
    }
    site.await_health();
}

/// Overwrites a sector in a sealed segment of `log`. Returns its path with the new bytes; `None` without such a
/// segment.
fn damage(log: &Path, random: &mut Random) -> io::Result<Option<(PathBuf, Vec<u8>)>> {
    let mut paths = fs::read_dir(log)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    paths.sort();
    paths.pop();
    // A file with several links belongs to a fork too, which may be deleted now and come back with the damage.
    paths.retain(|path| fs::metadata(path).is_ok_and(|file| file.nlink() == 1 && file.len() >= SECTOR_BYTES));
    let Some(path) = paths.get(random.index(paths.len().max(1))) else { return Ok(None) };
    let (file, sector) = (File::options().write(true).open(path)?, vec![GARBAGE; SECTOR_BYTES as usize]);
    file.write_all_at(&sector, random.below(file.metadata()?.len() / SECTOR_BYTES) * SECTOR_BYTES)?;
    file.sync_all()?;
    fadvise(&file, 0, None, Advice::DontNeed)?;
    Ok(Some((path.clone(), sector)))
}
