//! Reads and writes the file `meta.properties`, which names the node and the cluster to which a data directory belongs.
//! It has Kafka's format, version 1.
//!
//! ```text
//! version=1
//! node.id=1
//! cluster.id=...
//! directory.id=...
//! ```

use std::io;
use std::path::{Path, PathBuf};

use config::read_properties;
use controller::METADATA_LOG_DIR;
use host::{DirEntry, Disk};
use record::{BrokerId, Uuid};

use super::bootstrap_decision::StoredClusterMembership;

/// The name of the file that identifies a data directory.
pub const FILE: &str = "meta.properties";

/// The reason why a data directory cannot belong to this node.
#[derive(Debug, thiserror::Error)]
pub enum DataDirIdentityError {
    /// The data directory belongs to another node or another cluster.
    #[error(
        "{path}: the directory holds the data of {key}={stored}, but this node has {key}={own}. Choose this node's directory \
         with --data, or correct the file if it was damaged"
    )]
    Other {
        /// The path of `meta.properties`.
        path: PathBuf,
        /// The key whose value in `meta.properties` is not that of this node: `node.id` or `cluster.id`.
        key: &'static str,
        /// The value of `node.id` or `cluster.id` in `meta.properties`, which is not that of this node.
        stored: String,
        /// The value of `node.id` or `cluster.id` that this node has.
        own: String,
    },
    /// The data directory belongs to an Apache Kafka broker, or Ottla's metadata log in it is lost. Nothing in it was
    /// changed.
    #[error(
        "{dir}: the directory has {found} but no {METADATA}: it belongs to an Apache Kafka broker{of_cluster}, or ottla's \
         metadata was lost. Nothing was changed. Continue as that broker with --replace-kafka, or choose another directory with --data"
    )]
    Foreign {
        /// The path of the refused data directory.
        dir: PathBuf,
        /// The name of a file or directory in the data directory which shows that a broker has used the data directory.
        found: String,
        /// The text ` with cluster.id=...` for the message, or an empty text if the directory names no cluster.
        of_cluster: String,
    },
    /// A controller of Apache Kafka has written to the metadata log since Ottla did. Nothing was changed.
    #[error(
        "{dir}: a controller of Apache Kafka has used the directory since ottla did, so {METADATA} is outdated. Nothing was changed. To \
         continue Kafka's metadata, move {dir}/{METADATA} away and start with --replace-kafka"
    )]
    Outdated {
        /// The path of the data directory.
        dir: PathBuf,
    },
    /// The data directory holds data, but there is no metadata log in the directory that the configuration names for
    /// it.
    #[error(
        "{dir}: the directory holds data{of_cluster}, and there is no {METADATA} in {metadata_dir}: is its disk mounted, and is it \
         the right directory? It is set by metadata.log.dir, or is the first entry of log.dirs. Nothing was changed"
    )]
    NoMetadata {
        /// The path of the refused directory, which holds data.
        dir: PathBuf,
        /// The path of the directory that should hold the metadata log.
        metadata_dir: PathBuf,
        /// The text ` with cluster.id=...` for the message, or an empty text if the directory names no cluster.
        of_cluster: String,
    },
    /// The data directory holds a metadata log although the configuration names another directory for it.
    #[error(
        "{dir}: the directory has a {METADATA}, but the configuration puts the metadata log in {metadata_dir}. Set metadata.log.dir={dir} \
         if that is the right one. Nothing was changed"
    )]
    OtherMetadata {
        /// The path of the directory that holds a metadata log.
        dir: PathBuf,
        /// The path of the directory that the configuration names for the metadata log.
        metadata_dir: PathBuf,
    },
    /// Two data directories have the same `directory.id`, so one is a copy of the other.
    #[error("{other}: the directory is a copy of {one}: both have directory.id={id}. Remove one of them from log.dirs")]
    Copy {
        /// The path of the first directory with this `directory.id`.
        one: PathBuf,
        /// The path of the second directory with this `directory.id`.
        other: PathBuf,
        /// The `directory.id` of both directories.
        id: Uuid,
    },
    /// The data directory belonged to this node, and has no `meta.properties` now. Its disk may not be mounted.
    #[error(
        "{dir}: the directory belonged to this node, with directory.id={id}, but has no {FILE} now: is its disk mounted? If its data is \
         lost and the directory is to start empty, remove its line from {file}. Nothing was changed"
    )]
    Lost {
        /// The path of the directory that has lost its `meta.properties`.
        dir: PathBuf,
        /// The `directory.id` that the directory had before.
        id: Uuid,
        /// The path of `.ottla-log-dirs`, the list of log directories that the node has used.
        file: PathBuf,
    },
    /// The list of log directories that the node has used (`.ottla-log-dirs`) has an invalid line.
    #[error(
        "{file}: line {line} is not {expected}. Without it the broker could take a disk that is not mounted for a new one. Nothing was \
         changed. Correct the line; or, if every disk is mounted and log.dirs names them all, remove the file, and the broker writes it again"
    )]
    Unknown {
        /// The path of the list of log directories.
        file: PathBuf,
        /// The number of the invalid line in `.ottla-log-dirs`, from 1.
        line: usize,
        /// A description of a valid line of `.ottla-log-dirs`, for the error message.
        expected: &'static str,
    },
    /// The data directory or its `meta.properties` cannot be read or written.
    #[error("{path}: {source}")]
    Io {
        /// The path of the file or directory that cannot be read or written.
        path: PathBuf,
        /// The error with which reading or writing the file or directory failed.
        source: io::Error,
    },
}

/// The name of the directory that holds the metadata log, inside a data directory.
pub const METADATA: &str = "cluster-metadata";

/// The name of the file in which a controller of Apache Kafka stores its vote. Ottla removes the file when it takes
/// over the metadata log, so that its return shows that Kafka has decided since.
pub const VOTE: &str = "quorum-state";

/// The name of the file that stands in the place of the metadata log in the directory of a node whose controllers are
/// those of Apache Kafka. Without the file, the directory would look like one of a broker of Apache Kafka.
const FOLLOWER: &str = ".ottla-follower";

/// Checks the directory `dir` for the metadata log, and refuses it if it holds the data of another broker. Must run
/// before anything is written to it: a node without metadata of its own would treat every log there as that of a
/// deleted topic. Returns whether the directory has a metadata log.
pub fn refuse_foreign(disk: &Disk, dir: &Path) -> Result<bool, DataDirIdentityError> {
    let exists = |name: &Path| disk.exists(&dir.join(name)).map_err(|source| io_error(dir, source));
    if exists(METADATA.as_ref())? {
        // Ottla removed this file when it took over, so only a controller of Apache Kafka can have written it.
        let has_voted = exists(&Path::new(METADATA_LOG_DIR).join(VOTE))?;
        return if has_voted { Err(DataDirIdentityError::Outdated { dir: dir.to_path_buf() }) } else { Ok(true) };
    }
    if is_ours(disk, dir, &[dir])? {
        return Ok(true);
    }
    refuse_kafkas(disk, dir, |name| name == FILE || name == "__cluster_metadata-0").map(|()| false)
}

/// Checks the log directory `dir`, and refuses it if it holds the data of another broker or a second metadata log.
/// `metadata_dir` is the directory for the metadata log, and `has_metadata` says whether that log exists.
pub fn refuse_foreign_beside(
    disk: &Disk,
    dir: &Path,
    metadata_dir: &Path,
    has_metadata: bool,
) -> Result<(), DataDirIdentityError> {
    let entries = disk.read_dir(dir).map_err(|source| io_error(dir, source))?;
    let has = |name: &str| entries.iter().any(|entry| entry.name == name);
    let (dir, metadata_dir) = (dir.to_path_buf(), metadata_dir.to_path_buf());
    if has(METADATA) {
        return Err(DataDirIdentityError::OtherMetadata { dir, metadata_dir });
    }
    // Apache Kafka uses no directory without this file, so partitions in a new one were moved there by hand.
    if has_metadata && !has(FILE) && !has("__cluster_metadata-0") && !has_kafkas_checkpoints(disk, &dir, &entries) {
        return Ok(());
    }
    if has("__cluster_metadata-0") || !has(FILE) {
        return refuse_kafkas(disk, &dir, |name| name == "__cluster_metadata-0");
    }
    if !has_metadata {
        let of_cluster = cluster_of(disk, &dir);
        return Err(DataDirIdentityError::NoMetadata { dir, metadata_dir, of_cluster });
    }
    match is_ours(disk, &metadata_dir, &[&dir])? {
        true => Ok(()),
        false => refuse_kafkas(disk, &dir, |name| name == FILE),
    }
}

/// Returns whether `dir`, which has these `entries`, is a log directory of Apache Kafka that has lost its
/// `meta.properties`: it has checkpoints, and a partition that Ottla has not created.
fn has_kafkas_checkpoints(disk: &Disk, dir: &Path, entries: &[DirEntry]) -> bool {
    let has = |entry: &DirEntry, file| disk.exists(&dir.join(&entry.name).join(file)).unwrap_or(false);
    entries.iter().any(|entry| entry.name.ends_with("-offset-checkpoint"))
        && entries.iter().any(|entry| has(entry, "partition.metadata") && !has(entry, "partition.metadata.copy"))
}

/// Returns whether the data directories belong to a node of Ottla, and no broker of Apache Kafka has used one of
/// `log_dirs` since.
pub fn is_ours(disk: &Disk, metadata_dir: &Path, log_dirs: &[&Path]) -> Result<bool, DataDirIdentityError> {
    let exists = |name| disk.exists(&metadata_dir.join(name)).map_err(|source| io_error(metadata_dir, source));
    if exists(METADATA)? {
        return Ok(true);
    }
    let is_foreign = |dir: &&Path| storage::last_use(disk, dir).is_ok_and(|last| last.is_foreign);
    Ok(exists(FOLLOWER)? && !log_dirs.iter().any(is_foreign))
}

/// Refuses the directory `dir` if it holds a partition, or an entry whose name `is_kafkas` accepts: it then belongs to
/// an Apache Kafka broker.
fn refuse_kafkas(disk: &Disk, dir: &Path, is_kafkas: impl Fn(&str) -> bool) -> Result<(), DataDirIdentityError> {
    for entry in &disk.read_dir(dir).map_err(|source| io_error(dir, source))? {
        let partition = Path::new(&entry.name).join("partition.metadata");
        let has_partition = || match disk.exists(&dir.join(partition)) {
            // Another program's directory may be closed to this user.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(false),
            exists => exists.map_err(|source| io_error(dir, source)),
        };
        if is_kafkas(&entry.name) || entry.is_dir && has_partition()? {
            let (dir, found, of_cluster) = (dir.to_path_buf(), entry.name.clone(), cluster_of(disk, dir));
            return Err(DataDirIdentityError::Foreign { dir, found, of_cluster });
        }
    }
    Ok(())
}

/// Returns a text that names the owner of a data directory, for `ottla doctor`. Changes nothing. `metadata_dir` is the
/// directory of the metadata log if that is another one. The errors are those of a start.
pub fn examine(
    disk: &Disk,
    dir: &Path,
    node_id: BrokerId,
    metadata_dir: Option<&Path>,
) -> Result<String, DataDirIdentityError> {
    match metadata_dir {
        None => drop(refuse_foreign(disk, dir)?),
        Some(metadata_dir) => {
            let has_metadata = disk.exists(&metadata_dir.join(METADATA)).unwrap_or(false);
            refuse_foreign_beside(disk, dir, metadata_dir, has_metadata)?;
        }
    }
    let Some(stored) = read(disk, dir)? else { return Ok("the directory is new".to_owned()) };
    stored.expect(dir, "node.id", node_id.0.to_string())?;
    Ok(format!("node {node_id} of cluster {}", stored.value("cluster.id")))
}

/// Returns the text ` with cluster.id=...` for an error message, or an empty text when the directory names no cluster.
fn cluster_of(disk: &Disk, dir: &Path) -> String {
    let stored = read(disk, dir).ok().flatten().unwrap_or_default();
    match stored.value("cluster.id") {
        "" => String::new(),
        id => format!(" with cluster.id={id}"),
    }
}

/// Returns the `directory.id` of a data directory that belongs to this node; `None` for a new directory. The id is all
/// zeros if `meta.properties` has none.
pub fn id_of(
    disk: &Disk,
    dir: &Path,
    node_id: BrokerId,
    cluster_id: Uuid,
) -> Result<Option<Uuid>, DataDirIdentityError> {
    let Some(stored) = read(disk, dir)? else { return Ok(None) };
    stored.expect(dir, "node.id", node_id.0.to_string())?;
    stored.expect(dir, "cluster.id", cluster_id.to_string())?;
    Ok(Some(stored.id()))
}

/// Returns the cluster and the node that the data directory `dir` belongs to; `None` when the directory is new, or
/// names neither.
pub fn membership(disk: &Disk, dir: &Path) -> Result<Option<StoredClusterMembership>, DataDirIdentityError> {
    let Some(stored) = read(disk, dir)? else { return Ok(None) };
    let (cluster, node) = (stored.value("cluster.id").parse(), stored.value("node.id").parse());
    Ok(cluster.ok().zip(node.ok()).map(|(cluster, node)| StoredClusterMembership { cluster, node: BrokerId(node) }))
}

/// Returns the `cluster.id` of the directory `dir` if it is no UUID in its usual form. Apache Kafka takes any text.
pub fn irregular_cluster_id(disk: &Disk, dir: &Path) -> Result<Option<String>, DataDirIdentityError> {
    let id = read(disk, dir)?.map(|stored| stored.value("cluster.id").to_owned());
    Ok(id.filter(|id| !id.is_empty() && id.parse::<Uuid>().is_err()))
}

/// Returns whether the directory `dir` has a part of a metadata log.
pub fn has_begun(disk: &Disk, dir: &Path) -> Result<bool, DataDirIdentityError> {
    let path = dir.join(METADATA);
    match disk.read_dir(&path) {
        Ok(entries) => Ok(!entries.is_empty()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(source) => Err(io_error(&path, source)),
    }
}

/// Returns the id under which a cluster has taken the node with the directory `dir`, if the node was interrupted before
/// it became a member of the quorum. The leader sends the metadata to that id.
pub fn unused_id(disk: &Disk, dir: &Path) -> Result<Option<Uuid>, DataDirIdentityError> {
    let path = dir.join(METADATA);
    let has_member = quorum::has_member(disk, &path).map_err(|source| io_error(&path, source))?;
    if has_member || membership(disk, dir)?.is_none() { Ok(None) } else { stored_id(disk, dir) }
}

/// Creates the directory for the metadata log in `dir`, still empty. From now on `dir` counts as Ottla's, and
/// [`membership`] tells which cluster it belongs to.
pub fn begin(disk: &Disk, dir: &Path) -> Result<(), DataDirIdentityError> {
    let created = disk.private().create_dir_all(&dir.join(METADATA)).and_then(|()| disk.sync_dir(dir));
    created.map_err(|source| io_error(dir, source))
}

/// Marks the directory `dir` as that of a node which only follows the decisions of Apache Kafka's controllers. From now
/// on `dir` counts as Ottla's, as after [`begin`].
pub fn begin_to_follow(disk: &Disk, dir: &Path) -> Result<(), DataDirIdentityError> {
    let path = dir.join(FOLLOWER);
    let written = disk.exists(&path).and_then(|exists| if exists { Ok(()) } else { disk.write_atomic(&path, b"0\n") });
    written.map_err(|source| io_error(&path, source))
}

/// Returns whether the directory `dir` is that of a node which only follows the decisions of Apache Kafka's
/// controllers.
pub fn only_follows(disk: &Disk, dir: &Path) -> Result<bool, DataDirIdentityError> {
    let exists = |name| disk.exists(&dir.join(name)).map_err(|source| io_error(dir, source));
    Ok(exists(FOLLOWER)? && !exists(METADATA)?)
}

/// Checks that `meta.properties`, if there is one, has the id of the node `own`.
pub fn expect_node(disk: &Disk, dir: &Path, own: BrokerId) -> Result<(), DataDirIdentityError> {
    read(disk, dir)?.map_or(Ok(()), |stored| stored.expect(dir, "node.id", own.to_string()))
}

/// Returns the `directory.id` of a data directory, whichever node it belongs to; `None` when the directory is new or
/// missing.
pub fn stored_id(disk: &Disk, dir: &Path) -> Result<Option<Uuid>, DataDirIdentityError> {
    Ok(read(disk, dir)?.map(|stored| stored.id()))
}

/// Writes `meta.properties` to a new data directory, durably. `id` becomes its `directory.id`.
pub fn write(disk: &Disk, dir: &Path, node_id: BrokerId, cluster_id: Uuid, id: Uuid) -> io::Result<Uuid> {
    let text = format!("version=1\nnode.id={node_id}\ncluster.id={cluster_id}\ndirectory.id={id}\n");
    disk.write_atomic(&dir.join(FILE), text.as_bytes())?;
    Ok(id)
}

/// The keys and values in a file `meta.properties`. The last of several lines with the same key counts.
#[derive(Default)]
struct MetaProperties(Vec<(String, String)>);

impl MetaProperties {
    fn value(&self, key: &str) -> &str {
        self.0.iter().rev().find(|(stored, _)| stored == key).map_or("", |(_, value)| value.trim())
    }

    fn id(&self) -> Uuid {
        self.value("directory.id").parse().unwrap_or_default()
    }

    fn expect(&self, dir: &Path, key: &'static str, own: String) -> Result<(), DataDirIdentityError> {
        let stored = self.value(key);
        if stored == own {
            return Ok(());
        }
        Err(DataDirIdentityError::Other { path: dir.join(FILE), key, stored: stored.to_owned(), own })
    }
}

fn read(disk: &Disk, dir: &Path) -> Result<Option<MetaProperties>, DataDirIdentityError> {
    let path = dir.join(FILE);
    let io = |source| io_error(&path, source);
    if !disk.exists(&path).map_err(io)? {
        return Ok(None);
    }
    let bytes = disk.read(&path).map_err(io)?;
    let malformed = |error| io(io::Error::new(io::ErrorKind::InvalidData, error));
    read_properties(FILE, &bytes).map(MetaProperties).map(Some).map_err(malformed)
}

fn io_error(path: &Path, source: io::Error) -> DataDirIdentityError {
    DataDirIdentityError::Io { path: path.to_path_buf(), source }
}
