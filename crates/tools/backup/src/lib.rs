//! Backups of a running cluster and their restore. `docs/reference/backup.md` has the format. The `path` of a backup is
//! a directory, or `s3://BUCKET/PREFIX`.
//!
//! ```text
//! cluster --- copy: Kafka's protocol ---> DIR/manifest.json       --- Restore: RestoreBatches ---> cluster
//!                                         DIR/topics/ID/*.batches
//!                                         DIR/runs/RUN.json
//! ```
//!
//! The manifest is the backup: a data file counts only while the manifest names it. Data files never change. [`copy()`]
//! writes new ones, syncs them, and then replaces the manifest atomically, so a crash leaves the old or the new backup.
//!
//! A [`Restore`] creates its topics with the config `ottla.unfinished.restore`, with which they serve no clients. Its
//! last step removes that config from all topics at once. Every earlier step can be repeated.
//!
//! | module | holds |
//! |---|---|
//! | `manifest/` | what a backup contains, and its form as JSON |
//! | `repository`, `names` | the files of a backup, wherever they are |
//! | `directory/`, `bucket/` | the two places for those files, each with its lock and its order of writes |
//! | `cut/` | the order of reads by which no group is ahead of its output, and no record ahead of its schema |
//! | `copy/` | one run of a backup: the state of the cluster, then the new records of each partition |
//! | `restore/` | the plan of a restore, and its steps |
//! | `lacks` | what a backup is known to lack |
//! | `completion` | the time of the last complete backup, which the cluster stores |
//! | `maintenance` | verifying a backup, and removing what the cluster no longer has |
//! | `cluster_reads` | the settings and quotas of a cluster, which both directions need |
//! | `transfers`, `progress` | several partitions at a time; how far a job has got |
//!
//! The crate prints nothing. Its futures need a tokio runtime, and read and write data files on blocking threads.

mod bucket;
mod cluster_reads;
mod completion;
mod copy;
pub mod cut;
mod directory;
mod error;
mod lacks;
mod maintenance;
mod manifest;
mod names;
mod part;
mod progress;
mod repository;
mod restore;
mod transfers;

pub use completion::last_complete_backup;
pub use copy::{CopiedTopic, CopyOptions, CopyReport, CopyWarning, copy};
pub use error::BackupError;
pub use lacks::Lack;
pub use maintenance::{PruneTarget, Pruning, Verification, verify};
pub use manifest::{
    ClusterState, CopyState, DataFile, EarlierRun, FailedTopic, GroupOffset, HeldOffsets, LastBatch, Manifest,
    MirrorCheckpoint, PartitionCopy, Quota, Setting, TopicCopy,
};
pub use part::Part;
pub use progress::Progress;
pub use repository::{is_in_bucket, read_manifest};
pub use restore::{
    ClusterItem, ItemAction, OtherRegistry, PlannedItem, PlannedTopic, Restore, RestoreOptions, RestorePlan,
    RestoreRisk, Rewind,
};
