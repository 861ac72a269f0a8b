//! Prepares the directories of a node at its start: creates and locks them, and checks that they belong to this node.
//!
//! The node starts without a directory that cannot be read or written, unless that directory holds the metadata log. It
//! refuses to start with a directory that belongs to another node, because that is a mistake in the configuration.

mod known_log_dirs_file;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use api::node::random_id;
use config::Config;
use host::{DirLock, Disk, Pace, Pool, Rng, system};
use record::{BrokerId, Uuid};
use replica_runtime::log_dirs::{LogDirs, in_parallel};
use storage::{LastShutdown, LogDir};

use super::error::StartError;
use super::kafka_data_dir_takeover::{self, ReplacedKafkaNodeRole};
use super::meta_properties::{self, DataDirIdentityError};
use known_log_dirs_file::KnownLogDirs;

/// The pace of the write-back, in pieces of 2 MiB: about 250 MB/s, until 1 GiB waits. A burst that the page cache can
/// take would otherwise saturate the disk, and delay the node's other clients.
const WRITE_BACK_PACE: Pace = Pace { pause: Duration::from_millis(8), backlog_max: 512 };

/// The data directories of a starting node: those of `log.dirs` and that of the metadata log.
pub struct DataDirectories {
    /// The data directories in the order of `log.dirs`. A separate directory for the metadata log comes last.
    dirs: Vec<DataDirectory>,
    /// The index in `dirs` of the directory that holds the metadata log.
    metadata: usize,
    /// `true` when the last directory in `dirs` holds the metadata log only.
    has_metadata_dir: bool,
    /// `true` when a log directory that this node used before is missing.
    is_dir_missing: bool,
    /// The `directory.id` of each usable directory, with the directory's index in `dirs`. Empty before
    /// [`DataDirectories::identify`].
    ids: Vec<(usize, Uuid)>,
    /// The part that a stopped node of Apache Kafka had in its cluster, if this start takes over its directories.
    pub replaced: Option<ReplacedKafkaNodeRole>,
    /// The locks on the data directories, which keep other processes out. They must be held while the node runs.
    pub locks: Vec<DirLock>,
}

struct DataDirectory {
    path: PathBuf,
    /// The error that makes the directory unusable; `None` while it is in order.
    fault: Option<io::Error>,
}

impl DataDirectories {
    /// Creates and locks the data directories of `config`. Writes nothing to a directory that belongs to another node.
    /// With `replaces_kafka`, the directories may be those of a stopped node of Apache Kafka, as which this one
    /// continues.
    pub fn take(disk: &Disk, config: &Config, replaces_kafka: bool) -> Result<DataDirectories, StartError> {
        let mut paths = config.log_dirs.clone();
        let mut faults: Vec<_> = paths.iter().map(|path| disk.create_dir_all(path).err()).collect();
        // Before the locks: a directory that is named twice would look like one that another process uses.
        refuse_same(&paths, &faults)?;
        let metadata_dir = &config.metadata_dir;
        disk.create_dir_all(metadata_dir).map_err(|source| StartError::in_dir(metadata_dir, source))?;
        let is_metadata_dir =
            |path: &PathBuf| path == metadata_dir || system::is_same(path, metadata_dir).unwrap_or(false);
        let metadata = paths.iter().position(is_metadata_dir);
        if metadata.is_none() {
            paths.push(metadata_dir.clone());
            faults.push(None);
        }
        let mut taken = DataDirectories {
            dirs: paths.into_iter().zip(faults).map(|(path, fault)| DataDirectory { path, fault }).collect(),
            metadata: metadata.unwrap_or(config.log_dirs.len()),
            has_metadata_dir: metadata.is_none(),
            is_dir_missing: false,
            ids: Vec::new(),
            replaced: None,
            locks: Vec::new(),
        };
        if replaces_kafka {
            taken.replaced = kafka_data_dir_takeover::examine(disk, config, &taken.log_dirs())?;
        }
        // Before the locks, so that a refused directory of another broker stays as it is.
        let has_run = taken.replaced.is_some() || taken.refuse_foreign(disk)?;
        if let Some(mistake) = config.listener_mistakes.first().filter(|_| !has_run) {
            return Err(StartError::Listener(mistake.clone()));
        }
        config.listener_mistakes.iter().for_each(|mistake| tracing::error!("{mistake}; correct it, and restart"));
        taken.lock(disk)?;
        hide_metadata(disk, metadata_dir);
        if taken.replaced == Some(ReplacedKafkaNodeRole::Broker) {
            meta_properties::begin_to_follow(disk, &config.metadata_dir)?;
        }
        Ok(taken)
    }

    /// Returns the paths of the log directories that can be used.
    fn log_dirs(&self) -> Vec<&Path> {
        let only_metadata = self.has_metadata_dir.then_some(self.metadata);
        let usable = self.usable().into_iter().filter(|index| Some(*index) != only_metadata);
        usable.map(|index| &*self.dirs[index].path).collect()
    }

    /// Refuses directories of other brokers. Returns whether this node has run with them before.
    fn refuse_foreign(&mut self, disk: &Disk) -> Result<bool, StartError> {
        let metadata_dir = self.dirs[self.metadata].path.clone();
        let has_metadata = meta_properties::refuse_foreign(disk, &metadata_dir).map_err(|error| {
            // A new directory with partitions that were moved by hand may have become the first one in `log.dirs`.
            let has_it = |dir: &&Path| disk.exists(&dir.join(meta_properties::METADATA)).unwrap_or(false);
            match (error, self.log_dirs().into_iter().find(has_it)) {
                (DataDirIdentityError::Foreign { .. }, Some(dir)) => {
                    DataDirIdentityError::OtherMetadata { dir: dir.to_path_buf(), metadata_dir: metadata_dir.clone() }
                }
                (error, _) => error,
            }
        })?;
        let metadata = self.metadata;
        for index in self.usable().into_iter().filter(|index| *index != metadata) {
            let path = &self.dirs[index].path;
            let refused = unless_io(meta_properties::refuse_foreign_beside(disk, path, &metadata_dir, has_metadata))?;
            self.unless_faulty(index, refused)?;
        }
        Ok(has_metadata)
    }

    fn lock(&mut self, disk: &Disk) -> Result<(), StartError> {
        for index in self.usable() {
            let path = &self.dirs[index].path;
            let lock = match disk.lock_dir(path) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return Err(StartError::InUse { path: path.clone() });
                }
                lock => lock,
            };
            let lock = self.unless_faulty(index, lock)?;
            self.locks.extend(lock);
        }
        Ok(())
    }

    /// Checks that the data directories belong to this node, and marks new ones as its own. The directory of the
    /// metadata log keeps a list of the others, so a disk that is not mounted is not taken for a new directory. It gets
    /// the id `metadata_id` if it is new: that of the node in the metadata quorum, by which Kafka's tools name a
    /// controller.
    pub fn identify(
        &mut self,
        disk: &Disk,
        (node, cluster): (BrokerId, Uuid),
        metadata_id: Uuid,
        rng: &Rng,
    ) -> Result<(), StartError> {
        let metadata_dir = self.dirs[self.metadata].path.clone();
        let known = KnownLogDirs::read(disk, &metadata_dir)?;
        let mut ids = Vec::new();
        for index in self.usable() {
            let id = unless_io(meta_properties::id_of(disk, &self.dirs[index].path, node, cluster))?;
            ids.extend(self.unless_faulty(index, id)?.map(|id| (index, id)));
        }
        let found: Vec<Uuid> = ids.iter().filter_map(|(_, id)| *id).collect();
        // Before any id is written: an empty mount point must not become a new directory.
        for (index, _) in ids.iter().filter(|(_, id)| id.is_none()) {
            known.refuse_lost(&self.dirs[*index].path, &found)?;
        }
        let mut named: Vec<(PathBuf, Uuid)> = Vec::new();
        for (index, id) in ids {
            let path = self.dirs[index].path.clone();
            // Early versions of Apache Kafka wrote no `directory.id`.
            let id = id.filter(|id| *id != Uuid::ZERO);
            let new_id = || if index == self.metadata { metadata_id } else { random_id(rng) };
            let id = id.map_or_else(|| meta_properties::write(disk, &path, node, cluster, new_id()), Ok);
            let Some(id) = self.unless_faulty(index, id)? else { continue };
            if let Some((one, _)) = named.iter().find(|(_, other)| *other == id) {
                return Err(DataDirIdentityError::Copy { one: one.clone(), other: path, id }.into());
            }
            self.ids.push((index, id));
            named.push((path, id));
        }
        // Last, so that after a crash the list names no directory without its `meta.properties`, which would count as
        // lost.
        self.is_dir_missing = known.remember(disk, &metadata_dir, &named)?;
        Ok(())
    }

    /// Returns the ids of the log directories that can be used, with which the broker registers.
    pub fn log_dir_ids(&self) -> Vec<Uuid> {
        let only_metadata = self.has_metadata_dir.then_some(self.metadata);
        self.ids.iter().filter(|(index, _)| Some(*index) != only_metadata).map(|(_, id)| *id).collect()
    }

    /// Returns the id of the directory for the metadata of the cluster. Must follow [`DataDirectories::identify`].
    pub fn metadata_id(&self) -> Uuid {
        self.ids.iter().find(|(index, _)| *index == self.metadata).map(|(_, id)| *id).unwrap_or_default()
    }

    fn usable(&self) -> Vec<usize> {
        (0..self.dirs.len()).filter(|index| self.dirs[*index].fault.is_none()).collect()
    }

    /// Returns the value of `result`. Stores an error as the fault of the directory with this index and returns `None`,
    /// but an error in the directory of the metadata log ends the start.
    fn unless_faulty<T>(&mut self, index: usize, result: io::Result<T>) -> Result<Option<T>, StartError> {
        let dir = &mut self.dirs[index];
        match result {
            Ok(value) => Ok(Some(value)),
            Err(error) if index == self.metadata => Err(StartError::in_dir(&dir.path, error)),
            Err(error) => {
                dir.fault = Some(error);
                Ok(None)
            }
        }
    }

    /// Opens the log directories, all at the same time; together they keep at most `open_files_max` log files open.
    /// Also returns, for each of them, the way in which the last process stopped. Doesn't begin to use them: the mark
    /// of a clean shutdown must stay until the cluster has taken the node. `stall_limit` is `ottla.slow.disk.ms`.
    pub fn open(
        mut self,
        disk: &Disk,
        open_files_max: usize,
        stall_limit: Duration,
    ) -> Result<(LogDirs, Vec<LastShutdown>), StartError> {
        let metadata = (!self.has_metadata_dir).then_some(self.metadata);
        if self.has_metadata_dir {
            self.dirs.pop();
        }
        let id = |index| self.ids.iter().find(|(of, _)| *of == index).map(|(_, id)| *id);
        let ids: Vec<Option<Uuid>> = (0..self.dirs.len()).map(id).collect();
        // The directories share the open files that the process may have.
        let max = (open_files_max / self.dirs.len()).max(1);
        let opened = in_parallel(self.dirs, |DataDirectory { path, fault }| {
            let dir = LogDir::new(disk.clone(), path.clone()).with_open_files_max(max).with_stall_limit(stall_limit);
            match fault
                .map_or_else(|| Ok((dir.session().last_use()?, Pool::paced("write-back", WRITE_BACK_PACE)?)), Err)
            {
                Ok((last, background)) => Ok((Arc::new(dir.with_background(background)), last)),
                Err(error) => Err((path, error)),
            }
        });
        let mut dirs = Vec::new();
        let (mut stops, mut has_copy) = (Vec::new(), false);
        for (index, opened) in opened.into_iter().enumerate() {
            let (dir, stop) = match opened {
                Ok((dir, last)) if last.is_copy => {
                    tracing::warn!(dir = %dir.path().display(),
                        "the log directory is a copy that was made without a clean shutdown; its logs may lack \
                         records");
                    has_copy = true;
                    (dir, last.stop)
                }
                Ok((dir, last)) => (dir, last.stop),
                Err((path, source)) if metadata == Some(index) => return Err(StartError::in_dir(&path, source)),
                Err((path, error)) => (Arc::new(LogDir::unusable(disk.clone(), path, &error)), LastShutdown::Unknown),
            };
            dirs.push(dir);
            stops.push(stop);
        }
        if dirs.iter().all(|dir| dir.failed()) {
            let path = dirs[0].path().to_path_buf();
            return Err(StartError::in_dir(&path, io::Error::other("none of the log directories can be used")));
        }
        let dirs = LogDirs::new(dirs, metadata, self.is_dir_missing).with_ids(ids);
        dirs.lost.set_rolled_back(has_copy);
        Ok((dirs, stops))
    }
}

/// Separates two kinds of errors of a data directory: returns an I/O error as a value, because the node can start
/// without the directory, and any other as an error that ends the start.
fn unless_io<T>(result: Result<T, DataDirIdentityError>) -> Result<io::Result<T>, StartError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        // A malformed `meta.properties` is no failed disk: the operator must correct it.
        Err(DataDirIdentityError::Io { source, .. }) if source.kind() != io::ErrorKind::InvalidData => Ok(Err(source)),
        Err(error) => Err(error.into()),
    }
}

/// Checks, without changing anything, whether a start would refuse the directory `dir` because its disk is not mounted.
/// `dirs` are all data directories of the node.
pub fn refuse_lost(disk: &Disk, metadata_dir: &Path, dir: &Path, dirs: &[PathBuf]) -> Result<(), StartError> {
    let known = KnownLogDirs::read(disk, metadata_dir)?;
    let id_of = |dir: &Path| meta_properties::stored_id(disk, dir);
    // Other checks report a directory that cannot be read.
    if !matches!(id_of(dir), Ok(None)) {
        return Ok(());
    }
    let found: Vec<Uuid> = dirs.iter().filter_map(|dir| id_of(dir).ok().flatten()).collect();
    Ok(known.refuse_lost(dir, &found)?)
}

/// Leaves the cluster metadata in `dir` to their owner, because they have the keys of SCRAM users and passwords in
/// configs. Apache Kafka, older versions and restored backups leave them readable for everybody.
fn hide_metadata(disk: &Disk, dir: &Path) {
    let is_metadata = |name: &str| {
        let is_set_aside = name.ends_with("-old") || name.ends_with(".tmp");
        let name = if is_set_aside { name.split('.').next().unwrap_or(name) } else { name };
        [meta_properties::METADATA, "__cluster_metadata-0", "bootstrap.checkpoint"].contains(&name)
    };
    // The next steps of the start report a directory that can't be read.
    for entry in disk.read_dir(dir).unwrap_or_default().iter().filter(|entry| is_metadata(&entry.name)) {
        let path = dir.join(&entry.name);
        if let Err(error) = disk.make_private(&path) {
            tracing::warn!(path = %path.display(), %error, "other users may be able to read the cluster metadata");
        }
    }
}

/// Refuses the data directories `paths` if two of them are the same directory. Skips a path with an error in `faults`,
/// because its directory cannot be used.
pub fn refuse_same(paths: &[PathBuf], faults: &[Option<io::Error>]) -> Result<(), StartError> {
    for (at, other) in paths.iter().enumerate() {
        let is_same = |one: &&PathBuf| *one == other || system::is_same(one, other).unwrap_or(false);
        let made = paths[..at].iter().zip(faults).filter(|(_, fault)| fault.is_none()).map(|(path, _)| path);
        if let Some(one) = made.into_iter().find(is_same) {
            return Err(StartError::Same { one: one.clone(), other: other.clone() });
        }
    }
    Ok(())
}
