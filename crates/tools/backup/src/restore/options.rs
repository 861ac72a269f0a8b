//! The choices for a restore.

use client::CutChoice;
use record::Timestamp;

use crate::part::Part;

/// The choices for a restore. The default restores everything that the cluster had at the latest run.
#[derive(Clone, Debug, Default)]
pub struct RestoreOptions {
    /// The copies to restore, as `NAME` or `NAME@RUN`; all current copies if empty. With names, the restore leaves out
    /// the settings, quotas, users and ACLs.
    pub topics: Vec<String>,
    /// The name of the restored topic if there is only one; `None` for its old name.
    pub new_name: Option<String>,
    /// `true` to give groups their offsets in a topic that gets a new name. They would otherwise lag on it for good.
    pub with_offsets: bool,
    /// The parts to leave out.
    pub without: Vec<Part>,
    /// The replication factor; `None` for the factor of the copied topic, limited to the number of brokers. A topic
    /// that was still growing then gets the cluster's default.
    pub replication_factor: Option<i16>,
    /// The configs that all restored topics get in place of their own; `None` for the default of the cluster.
    pub configs: Vec<(String, Option<String>)>,
    /// `true` to restore also the records below the log start offset that the backup still has.
    pub with_expired: bool,
    /// The time up to which records are restored, with the offsets, configs and ACLs of the last run before it.
    pub until: Option<Timestamp>,
    /// The end of partitions whose timestamps are out of order at `until`. Without a choice the plan has the early
    /// ends, and [`PlannedTopic::cut_counts`](super::PlannedTopic::cut_counts) says whether they need one.
    pub cut: Option<CutChoice>,
    /// `true` to give groups the offsets that were read last, even if the backup may lack what the groups wrote.
    pub latest_offsets: bool,
    /// `true` to leave out topics that exist, instead of refusing the restore.
    pub skip_existing: bool,
    /// `true` to replace settings, quotas and credentials that the cluster has with other values.
    pub overwrite: bool,
}

impl RestoreOptions {
    pub(crate) fn has(&self, part: Part) -> bool {
        !self.without.contains(&part) && (self.topics.is_empty() || matches!(part, Part::Topics | Part::Offsets))
    }
}
