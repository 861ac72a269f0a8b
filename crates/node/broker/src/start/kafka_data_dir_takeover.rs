//! Continues as a stopped node of Apache Kafka, in its data directories (`ottla serve --replace-kafka`).
//!
//! [`examine`] finds out which node that was, and refuses one that can't be continued. It changes nothing. Then
//!
//! - a broker continues under Kafka's controllers, with the ids in `meta.properties` and with the logs as they are;
//! - a controller continues with the metadata in `__cluster_metadata-0`, as the only one of its cluster at first
//!   ([`continue_quorum`]).

use std::io;
use std::path::{Path, PathBuf};

use config::{Config, ProcessRoles};
use controller::{METADATA_LOG_DIR, MetadataLogReader};
use controller_runtime::features;
use controller_runtime::membership::fatal_error::ClusterError;
use deletion::{DirKind, Reason, delete_file};
use host::Disk;
use metadata::{Image, LogEnd};
use observer::{ControllerAddress, MetadataReplayError, replay};
use quorum::Quorum;
use record::{BrokerId, LeaderEpoch};
use storage::LastShutdown;

use super::bootstrap_decision::StoredClusterMembership;
use super::meta_properties::{self, DataDirIdentityError};

/// The number of bytes of the metadata log that are read at once.
const READ_BYTES: u32 = 1 << 20;

/// The part that the node of Apache Kafka had in its cluster, and that this one continues with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplacedKafkaNodeRole {
    /// The node was a broker only. Its controllers stay those of Apache Kafka.
    Broker,
    /// The node was a controller, and maybe a broker, too.
    Controller,
}

/// The reason why a node can't continue as one of Apache Kafka. Nothing was changed then.
#[derive(Debug, thiserror::Error)]
pub enum KafkaReplacementError {
    /// The directory doesn't belong to a node of Apache Kafka.
    #[error(
        "--replace-kafka: {dir} has no meta.properties with the ids of a node and a cluster: name the directories of the stopped node with \
         --data, or its server.properties with --config"
    )]
    NoNode {
        /// The path of the directory.
        dir: PathBuf,
    },
    /// The id of the cluster is a text that Ottla can't store.
    #[error(
        "--replace-kafka: the cluster id {0:?} is not one of `kafka-storage.sh random-uuid`, which ottla needs. \
         Stop all nodes and put such an id in each meta.properties, or copy the cluster with `ottla link create`"
    )]
    ClusterId(String),
    /// Apache Kafka runs, or was killed.
    #[error(
        "--replace-kafka: Apache Kafka still runs in {dir}, or didn't shut down gracefully: stop it with \
         kafka-server-stop.sh, after another start if it was killed, and wait until its process has ended"
    )]
    NotStopped {
        /// The path of the log directory without the mark of a clean shutdown.
        dir: PathBuf,
    },
    /// The broker is still one of Apache Kafka's controllers.
    #[error(
        "--replace-kafka: node {0} is a controller of Apache Kafka, too: let other nodes take that role first, as \
         docs/guides/migrate-from-kafka.md describes"
    )]
    StillVotes(BrokerId),
    /// The node is to be a controller only, and isn't one.
    #[error(
        "--replace-kafka: node {0} isn't among the controllers of its cluster, so it has nothing to continue: start with an empty directory"
    )]
    NoVote(BrokerId),
    /// A log has records that only Apache Kafka reads.
    #[error(
        "--replace-kafka: {log} has records in the format of Kafka 0.10 or older, which Ottla doesn't read: copy the records to a new topic, \
         and delete this one"
    )]
    OldFormat {
        /// The path of the log.
        log: PathBuf,
    },
    /// The metadata log can't be added up.
    #[error("--replace-kafka: cannot continue the metadata log in {dir}: {source}")]
    Metadata {
        /// The path of the metadata log.
        dir: PathBuf,
        /// The error of the record or the file that stands in the way.
        source: MetadataReplayError,
    },
    /// The cluster uses something that Ottla lacks.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The quorum of this node can't be created.
    #[error(transparent)]
    Quorum(#[from] quorum::OpenError),
    /// A file or directory can't be read or changed.
    #[error("--replace-kafka: {path}: {source}")]
    Io {
        /// The path of the file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The owner of the directory can't be determined.
    #[error(transparent)]
    Identity(#[from] DataDirIdentityError),
}

/// Returns the part of the Apache Kafka node that has closed the data directories; `None` if they are Ottla's already.
/// Changes nothing.
///
/// # Errors
/// [`KafkaReplacementError`] names the reasons for which Ottla can't take over the node of Apache Kafka.
pub fn examine(
    disk: &Disk,
    config: &Config,
    log_dirs: &[&Path],
) -> Result<Option<ReplacedKafkaNodeRole>, KafkaReplacementError> {
    let dir = &config.metadata_dir;
    if meta_properties::is_ours(disk, dir, log_dirs)? {
        return Ok(None);
    }
    if let Some(id) = meta_properties::irregular_cluster_id(disk, dir)? {
        return Err(KafkaReplacementError::ClusterId(id));
    }
    let Some(StoredClusterMembership { node, .. }) = meta_properties::membership(disk, dir)? else {
        return Err(KafkaReplacementError::NoNode { dir: dir.clone() });
    };
    let voters = metadata_log(disk, dir)?.voters();
    // Without the feature `kraft.version`, only the settings name the controllers.
    let is_named = config.cluster.named.iter().any(|named| named.id == Some(node));
    let replaced = match (is_named || voters.iter().any(|voter| voter.node == node), config.cluster.roles) {
        (true, ProcessRoles { controller: true, .. }) => ReplacedKafkaNodeRole::Controller,
        (true, _) => return Err(KafkaReplacementError::StillVotes(node)),
        (false, ProcessRoles { broker: true, .. }) => ReplacedKafkaNodeRole::Broker,
        (false, _) => return Err(KafkaReplacementError::NoVote(node)),
    };
    if config.cluster.roles.broker {
        log_dirs.iter().try_for_each(|dir| check_logs(disk, dir))?;
    }
    Ok(Some(replaced))
}

/// Refuses a log directory that Apache Kafka hasn't closed, or that has records which Ottla can't read.
fn check_logs(disk: &Disk, dir: &Path) -> Result<(), KafkaReplacementError> {
    let io = |source| KafkaReplacementError::Io { path: dir.to_path_buf(), source };
    // A disk that was added just now is empty.
    if meta_properties::stored_id(disk, dir)?.is_none() {
        return Ok(());
    }
    if storage::last_use(disk, dir).map_err(io)?.stop != LastShutdown::Clean {
        return Err(KafkaReplacementError::NotStopped { dir: dir.to_path_buf() });
    }
    match storage::find_old_format(disk, dir).map_err(io)? {
        Some(log) => Err(KafkaReplacementError::OldFormat { log: dir.join(log) }),
        None => Ok(()),
    }
}

/// Opens the metadata log in `dir` for reading; an empty one if there is none.
fn metadata_log(disk: &Disk, dir: &Path) -> Result<MetadataLogReader, KafkaReplacementError> {
    match MetadataLogReader::open(disk, dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(MetadataLogReader::default()),
        log => log.map_err(|source| KafkaReplacementError::Io { path: dir.join(METADATA_LOG_DIR), source }),
    }
}

/// Creates the metadata quorum of a node that was one of Apache Kafka's controllers, with this node as the only voter.
/// It has all metadata of the log in `__cluster_metadata-0`, and continues that log in a new epoch. A crash leaves
/// Kafka's directory or the finished quorum.
///
/// # Errors
/// The metadata are damaged, or use something that Ottla lacks.
pub fn continue_quorum(
    disk: &Disk,
    config: &Config,
    options: &quorum::QuorumOptions,
) -> Result<(), KafkaReplacementError> {
    let dir = &config.metadata_dir;
    let Some((membership, directory)) =
        meta_properties::membership(disk, dir)?.zip(meta_properties::stored_id(disk, dir)?)
    else {
        return Err(KafkaReplacementError::NoNode { dir: dir.clone() });
    };
    let image = read_metadata(disk, dir, &membership)?;
    if let Some(error) = ClusterError::of_acls(&image, &config.authorization) {
        return Err(error.into());
    }
    let controller = config.cluster.named.first().map(|named| &named.address);
    let controller = ControllerAddress {
        host: controller.map_or("localhost", |address| address.host.as_str()).into(),
        port: controller.map_or(9093, |address| address.port),
    };
    if let Some(error) = ClusterError::of_features(&image, &features::ranges(), &controller) {
        return Err(error.into());
    }
    let vote = dir.join(METADATA_LOG_DIR).join(meta_properties::VOTE);
    // Kafka's controllers may have begun an epoch that has no record here. It must not be used twice.
    let epoch = image.end().epoch.max(voted_epoch(disk, &vote));
    tracing::info!(
        end = image.end().offset.0,
        epoch = epoch.0,
        "continuing the metadata log of Apache Kafka's controllers"
    );
    // Before the quorum exists: a start that finds both takes the quorum for outdated.
    delete_file(disk, DirKind::MetadataLog, &vote, &Reason::Outdated)
        .map_err(|source| KafkaReplacementError::Io { path: vote, source })?;
    Ok(Quorum::continue_log(&disk.private(), &dir.join(meta_properties::METADATA), options, directory, (image, epoch))?)
}

/// Adds up the metadata log that Apache Kafka's controller has left in `dir`.
fn read_metadata(
    disk: &Disk,
    dir: &Path,
    membership: &StoredClusterMembership,
) -> Result<Image, KafkaReplacementError> {
    let log = metadata_log(disk, dir)?;
    let io = |source| KafkaReplacementError::Io { path: dir.join(METADATA_LOG_DIR), source };
    let checkpoint = log.newest_checkpoint();
    let mut stored = None;
    if let Some(checkpoint) = &checkpoint {
        let mut bytes = vec![0; usize::try_from(checkpoint.len).unwrap_or(usize::MAX)];
        checkpoint.file.read_exact_at(&mut bytes, 0).map_err(io)?;
        stored = Some((checkpoint.end, bytes));
    }
    let mut next = checkpoint.map_or(LogEnd::START, |checkpoint| checkpoint.end).offset;
    let mut bytes = Vec::new();
    while let Some(slice) = log.read(next, READ_BYTES) {
        let before = bytes.len();
        slice.read_into(&mut bytes).map_err(io)?;
        next = record::batches(&bytes[before..])
            .flatten()
            .last()
            .map_or(log.end().offset, |last| last.header().next_offset());
    }
    let stored = stored.as_ref().map(|(end, bytes)| (*end, &bytes[..]));
    replay(membership.cluster, stored, &bytes)
        .map_err(|source| KafkaReplacementError::Metadata { dir: dir.join(METADATA_LOG_DIR), source })
}

/// Returns the epoch in the vote of a controller of Apache Kafka; 0 without one. It may be newer than the log.
fn voted_epoch(disk: &Disk, path: &Path) -> LeaderEpoch {
    let epoch = || {
        let text = String::from_utf8(disk.read(path).ok()?).ok()?;
        let value = text.split_once(r#""leaderEpoch":"#)?.1.trim_start();
        value[..value.find(|one: char| !one.is_ascii_digit())?].parse().ok()
    };
    LeaderEpoch(epoch().unwrap_or(0))
}
