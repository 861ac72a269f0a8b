//! The kinds of changes that need an explicit consent, and the configs that belong to them.

use crate::config_values::{are_equal, whole_number};

/// A kind of change that can lose or reorder records, or that its author can't undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Risk {
    Deletion,
    ShorterRetention,
    CleanupPolicy,
    MorePartitions,
    WeakerDurability,
    Lockout,
    Prune,
}

impl Risk {
    pub const ALL: [Risk; 7] = [
        Risk::Deletion,
        Risk::ShorterRetention,
        Risk::CleanupPolicy,
        Risk::MorePartitions,
        Risk::WeakerDurability,
        Risk::Lockout,
        Risk::Prune,
    ];

    /// Returns the word for `--allow`.
    pub fn name(self) -> &'static str {
        match self {
            Risk::Deletion => "deletion",
            Risk::ShorterRetention => "shorter-retention",
            Risk::CleanupPolicy => "cleanup-policy",
            Risk::MorePartitions => "more-partitions",
            Risk::WeakerDurability => "weaker-durability",
            Risk::Lockout => "lockout",
            Risk::Prune => "prune",
        }
    }

    pub fn consequence(self) -> &'static str {
        match self {
            Risk::Deletion => "topics with their records, users or ACLs are deleted",
            Risk::ShorterRetention => "records may be deleted earlier than before",
            Risk::CleanupPolicy => "another cleanup.policy may delete records that are kept now",
            Risk::MorePartitions => "new records of a key may go to another partition, and overtake older ones",
            Risk::WeakerDurability => "a failure may lose acknowledged records that would survive it now",
            Risk::Lockout => "you or the nodes may lose access to the cluster",
            Risk::Prune => "ACLs, quotas, configs or rules that the files own but don't list are removed",
        }
    }

    /// Returns the risk if the group config `key` changes. `None` is no value.
    pub(crate) fn of_group_config(key: &str, before: Option<&str>, after: Option<&str>) -> Option<Risk> {
        // Without a dead-letter topic, a queue drops the records at which its workers fail.
        let is_removed = before.is_some_and(|name| !name.is_empty()) && after.is_none_or(str::is_empty);
        (key == admin::dead_letters::TOPIC_KEY && is_removed).then_some(Risk::WeakerDurability)
    }

    /// Returns the risk if the effective value of the topic config `key` changes. `None` is an unknown value, which
    /// counts as the worst one.
    pub(crate) fn of_config(key: &str, before: Option<&str>, after: Option<&str>) -> Option<Risk> {
        if before.zip(after).is_some_and(|(before, after)| are_equal(key, before, after)) {
            return None;
        }
        let limit = |value: Option<&str>| whole_number(value?).map(|limit| if limit < 0 { i64::MAX } else { limit });
        let may_be_less = |one, other| limit(one).unwrap_or(0) < limit(other).unwrap_or(i64::MAX);
        let may_become = |value| after.is_none_or(|after| are_equal(key, after, value));
        // A limit counts even while `cleanup.policy` switches it off: the policy may change later, or with the limit.
        let (risk, applies) = match key {
            "cleanup.policy" => (Risk::CleanupPolicy, true),
            "retention.ms"
            | "retention.bytes"
            | "delete.retention.ms"
            | "file.delete.delay.ms"
            | "min.compaction.lag.ms"
            | "max.compaction.lag.ms" => (Risk::ShorterRetention, may_be_less(after, before)),
            // Records with old timestamps of their producers then expire at once.
            "message.timestamp.type" => (Risk::ShorterRetention, may_become("CreateTime")),
            // The cluster then deletes the records in tiered storage (KIP-950).
            "remote.storage.enable" => (Risk::ShorterRetention, may_become("false")),
            "unclean.leader.election.enable" => (Risk::WeakerDurability, may_become("true")),
            "min.insync.replicas" => (Risk::WeakerDurability, may_be_less(after, before)),
            "flush.messages" | "flush.ms" => (Risk::WeakerDurability, may_be_less(before, after)),
            _ => return None,
        };
        applies.then_some(risk)
    }
}
