//! The errors of backups and restores.

use std::io;
use std::path::{Path, PathBuf};

use client::{Damage, Offset, Refusal, RequestError, TopicPartition};
use store::StoreError;

use crate::part::Part;

/// The reason why a backup could not be made, read or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A request to the cluster failed.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// A request for a part that can be left out failed.
    #[error("{source}; `--without {part}` leaves the {part} out")]
    Part {
        /// The part that the request was for.
        part: Part,
        /// The failure of the request.
        source: RequestError,
    },
    /// A file or directory of the backup could not be read or written.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The URL of a bucket or a setting for it is invalid, or there are no credentials.
    #[error(transparent)]
    StoreSettings(StoreError),
    /// A request to the bucket failed.
    #[error("{}: {source}", url.display())]
    Store {
        /// The object or the prefix.
        url: PathBuf,
        /// The cause of the failure.
        source: StoreError,
    },
    /// Another process has taken the lease on the backup with this URL, or has changed its manifest.
    #[error("another command has taken over the backup in {}; this one has stopped", .0.display())]
    TakenOver(PathBuf),
    /// A file of the backup doesn't have the content that it was written with.
    #[error("{} is damaged: {reason}", path.display())]
    Damaged {
        /// The damaged or missing file.
        path: PathBuf,
        /// The difference from the expected content.
        reason: String,
    },
    /// The records of the batch at this offset can't be decoded, although its file is as it was written.
    #[error("the records of the batch at offset {0} can't be read: {1}")]
    Undecodable(Offset, Damage),
    /// The manifest has the format with this number, which this version doesn't know.
    #[error("the backup has format {0}, which only a later version of Ottla reads")]
    UnknownFormat(u64),
    /// The directory has no manifest.
    #[error("{} has no backup: the file manifest.json is missing", .0.display())]
    NoBackup(PathBuf),
    /// The first run of the backup in this directory was interrupted.
    #[error("the backup in {} is empty: its first run has not finished", .0.display())]
    NoFinishedRun(PathBuf),
    /// The directory has no manifest, but other files.
    #[error("{} is not empty and has no backup; a new backup needs an empty directory", .0.display())]
    NotEmpty(PathBuf),
    /// Another process holds the lock on this directory.
    #[error("another command is using the backup in {}", .0.display())]
    Locked(PathBuf),
    /// The cluster's metadata has lost changes, and no operator has accepted that yet.
    #[error(
        "the cluster's metadata has lost changes, so a run would take missing topics for deleted ones; follow the \
         steps of `ottla cluster` first, or back up single topics with --topic into a new directory"
    )]
    RolledBack,
    /// The directory has the backup of another cluster.
    #[error("the backup is of cluster {backup}, but this is cluster {cluster}; each cluster needs its own directory")]
    OtherCluster {
        /// The id of the cluster in the backup.
        backup: String,
        /// The id of the cluster that was to be copied.
        cluster: String,
    },
    /// The cluster has no topic with this name.
    #[error("the cluster has no topic `{0}`")]
    NotInCluster(String),
    /// The backup has no topic with this name.
    #[error("the backup has no topic `{0}`")]
    NotInBackup(String),
    /// A restore up to a time needs a copy of the topic with this name that was pruned, or a run that was.
    #[error("the backup no longer has `{0}` as it was at that time, because its copy or its run was removed")]
    CopyGone(String),
    /// The topic with this name has no id, because the brokers don't support topic ids (KIP-516).
    #[error("topic `{0}` has no id; a backup needs brokers with topic ids (KIP-516)")]
    NoTopicId(String),
    /// The topics exist in the cluster, and are not unfinished restores of the same copies.
    #[error("the cluster has these topics already: {}", .0.join(", "))]
    TopicsExist(Vec<String>),
    /// The topic with this name is the unfinished restore of another copy, or of one with other options.
    #[error("topic `{0}` is an unfinished restore of another copy or with other options, and serves no clients")]
    OtherRestore(String),
    /// Several copies would be restored to the topic with this name.
    #[error("several copies would be restored to topic `{0}`")]
    SameTarget(String),
    /// The group with this id can't take offsets, because it has members or is of another type.
    #[error("group `{0}` has members, or is of another type; stop its members, or pass `--without offsets`")]
    GroupInUse(String),
    /// The log of this partition was truncated or replaced while it was copied or restored.
    #[error("{0} was truncated or replaced meanwhile")]
    LogChanged(TopicPartition),
    /// The topic with this name has become compacted since the run has read its configs.
    #[error("topic `{0}` has become compacted during its copy; the next run copies it")]
    BecameCompacted(String),
}

impl BackupError {
    /// Returns a function that adds `path` to an error of the operating system.
    pub(crate) fn at(path: &Path) -> impl FnOnce(io::Error) -> BackupError + '_ {
        |source| BackupError::Io { path: path.to_owned(), source }
    }

    /// Returns a function that adds `part` to the error of a request, unless the broker did not respond.
    pub(crate) fn of_part(part: Part) -> impl FnOnce(RequestError) -> BackupError {
        move |source| match source {
            RequestError::Call(_) if source.is_retriable() => BackupError::Request(source),
            source => BackupError::Part { part, source },
        }
    }

    pub(crate) fn damaged(path: &Path, reason: impl ToString) -> BackupError {
        BackupError::Damaged { path: path.to_owned(), reason: reason.to_string() }
    }
}

impl From<Refusal> for BackupError {
    fn from(refusal: Refusal) -> BackupError {
        BackupError::Request(refusal.into())
    }
}
