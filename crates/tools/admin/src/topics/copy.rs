//! Forks and undeletes topics, and finds what a user should know before.

use client::{Admin, CallError, CopiedTopic, DeletedTopic, ErrorCode, Refusal, RequestError, TopicCopy};

use super::configs::TopicConfigs;
use super::fork_end::ForkEnd;
use crate::formatting::{plural, size};

/// The topic from which an undelete or a fork takes its records.
pub enum CopySource {
    /// A deleted topic that the cluster keeps.
    Deleted(DeletedTopic),
    /// A topic that exists.
    Existing {
        name: String,
        /// The end of the copy; `None` for all records.
        end: Option<ForkEnd>,
    },
}

impl CopySource {
    /// Returns the advice for a copy that the ACLs deny.
    pub fn required_permissions(&self) -> &'static str {
        match self {
            CopySource::Deleted(_) => {
                "the user needs Read and Delete on the deleted topic's name, and Create on the new name; Delete and \
                 Create on the cluster count too"
            }
            CopySource::Existing { .. } => {
                "the user needs Read on the source, and Create on the new name or on the cluster"
            }
        }
    }

    /// Returns the name that the source has, or had before its deletion.
    pub fn name(&self) -> &str {
        match self {
            CopySource::Deleted(deleted) => &deleted.name,
            CopySource::Existing { name, .. } => name,
        }
    }

    /// Undeletes or forks the source as `copy`, or with [`TopicCopy::dry_run`] only returns what would be created.
    pub async fn copy(&self, admin: &Admin, copy: &TopicCopy) -> Result<CopiedTopic, RequestError> {
        match self {
            CopySource::Deleted(deleted) => admin.undelete_topic(deleted, copy).await,
            CopySource::Existing { name, end: Some(ForkEnd { offsets: Some(ends), .. }) } => {
                admin.fork_topic_at(name, ends, copy).await
            }
            CopySource::Existing { name, end } => admin.fork_topic(name, end.as_ref().map(|end| end.until), copy).await,
        }
    }

    /// Returns the end of a fork at a time; `None` if the copy has all records.
    pub fn end(&self) -> Option<&ForkEnd> {
        match self {
            CopySource::Deleted(_) => None,
            CopySource::Existing { end, .. } => end.as_ref(),
        }
    }

    /// Returns a warning if the source is known to be compacted, and the copy ends at an earlier time.
    pub async fn compaction_warning(&self, admin: &Admin) -> Option<String> {
        let CopySource::Existing { name, end: Some(_) } = self else { return None };
        // A fork needs no permission to read the configs.
        let (_, configs) = admin.describe_topic_configs(&[name.as_str()]).await.ok()?.pop()?;
        let warning = "is compacted: the copy lacks the values that compaction has removed since that time";
        TopicConfigs(&configs.ok()?).is_compacted().then(|| format!("`{name}` {warning}"))
    }

    /// Returns the sentence that reports the copy `name`, or what it would be after a dry run.
    pub fn report(&self, name: &str, copied: &CopiedTopic) -> String {
        let verb = match (self, copied.id) {
            (CopySource::Deleted(_), Some(_)) => "undeleted",
            (CopySource::Deleted(_), None) => "would undelete",
            (CopySource::Existing { .. }, Some(_)) => "forked",
            (CopySource::Existing { .. }, None) => "would fork",
        };
        let source = self.name();
        let renamed = if source == name { String::new() } else { format!(" as `{name}`") };
        let aborted = self.aborted_transactions(copied).map(|aborted| format!("; {aborted}")).unwrap_or_default();
        format!("{verb} topic `{source}`{renamed} with {}{aborted}", contents(copied))
    }

    /// Returns the clause that reports the transactions which `copied` aborts; `None` if it aborts none.
    pub fn aborted_transactions(&self, copied: &CopiedTopic) -> Option<String> {
        let count = copied.partitions.iter().filter(|partition| partition.aborted_transactions > 0).count();
        // A node that doesn't keep the state of queues doesn't keep the outcomes of transactions either.
        let is_unknown = matches!(self, CopySource::Deleted(_)) && !copied.restores_share_groups;
        let doubt = if is_unknown { ", although their producers may have committed them" } else { "" };
        let partitions = plural(count as u64, "partition");
        (count > 0).then(|| format!("unfinished transactions are aborted in {partitions}{doubt}"))
    }
}

/// Returns the number of partitions and the size of a copy, such as `3 partitions (1.5 MiB)`.
pub fn contents(copied: &CopiedTopic) -> String {
    let bytes = copied.partitions.iter().map(|partition| partition.bytes).sum();
    let has_no_local = bytes == 0 && copied.partitions.iter().any(|one| one.earliest < one.latest);
    let sizes = match copied.partitions.iter().map(|partition| partition.remote_bytes).sum() {
        0 if has_no_local => "nothing on the disks".to_owned(),
        0 => size(bytes),
        remote => format!("{} on the disks, {} in the store", size(bytes), size(remote)),
    };
    format!("{} ({})", plural(copied.partitions.len() as u64, "partition"), sizes)
}

/// Returns a warning if retention would remove all records of some partitions of a copy.
pub fn retention_warning(preview: &CopiedTopic) -> Option<String> {
    let expiring = preview.partitions.iter().filter(|partition| partition.is_past_retention).count();
    let all = plural(preview.partitions.len() as u64, "partition");
    (expiring > 0).then(|| {
        format!("retention will empty {expiring} of {all} at once, because all records are older than retention.ms")
    })
}

/// Returns a warning if the copy `name` would be an unfinished restore.
pub fn restore_warning(name: &str, preview: &CopiedTopic) -> Option<String> {
    let advice = "it serves no clients until `ottla restore` has finished it";
    preview.is_being_restored.then(|| format!("`{name}` will be an unfinished restore from a backup; {advice}"))
}

/// Returns a warning if partitions of the copy `name` have fewer replicas than they had before their deletion.
pub fn replicas_warning(name: &str, copied: &CopiedTopic) -> Option<String> {
    let short: Vec<_> = copied.partitions.iter().filter(|partition| partition.missing_replicas > 0).collect();
    let fewest = short.iter().min_by_key(|partition| partition.replicas.len())?;
    let before = fewest.replicas.len() as u64 + u64::from(fewest.missing_replicas);
    Some(format!(
        "`{name}` comes back with fewer replicas in {} ({} instead of {before}), because nodes have left the cluster \
         and no other running node can take their place; add a node, and run `ottla topic replicas {before} {name}`",
        plural(short.len() as u64, "partition"),
        fewest.replicas.len(),
    ))
}

/// Returns a warning if the undeleted topic `name` lacks the progress of its queues; `None` if it has that progress, or
/// if the cluster has never had a share group.
pub async fn share_group_warning(admin: &Admin, name: &str, preview: &CopiedTopic) -> Option<String> {
    if preview.restores_share_groups {
        return None;
    }
    // Listing the groups would wait for brokers that hang.
    let is_missing = |refusal: &Refusal| refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let described = admin.describe_topics(&["__share_group_state"]).await.unwrap_or_default();
    let has_none = described.iter().any(|(_, topic)| topic.as_ref().is_err_and(is_missing));
    (!has_none).then(|| {
        format!(
            "share groups may start over in `{name}`, because a node ran an earlier release at the deletion; they \
             then skip the records that were waiting or get finished ones again, unless `ottla group reset` chooses \
             the place before the workers start"
        )
    })
}

/// Returns whether a request was sent and got no response, so that the copy may have been created.
pub fn is_unanswered(error: &RequestError) -> bool {
    matches!(error, RequestError::Call(CallError::Closed { .. } | CallError::TimedOut { .. }))
}
