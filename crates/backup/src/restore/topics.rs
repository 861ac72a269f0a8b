//! Plans the topics of a restore: which copies, under which names, and with which replicas and configs.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use client::{Admin, ConfigResource, NewTopic, Topic, UNFINISHED_RESTORE};
use record::{PartitionIndex, Timestamp, TopicId};

use super::options::RestoreOptions;
use crate::error::BackupError;
use crate::manifest::{CopyState, GroupOffset, Manifest, TopicCopy, has_policy};
use crate::part::Part;

/// A topic that a restore creates or continues.
#[derive(Debug)]
pub struct PlannedTopic {
    /// The copy in the backup, with only those files and offsets that are restored.
    pub copy: TopicCopy,
    /// The topic in the cluster.
    pub target: NewTopic,
    /// The id of the topic if an earlier attempt has created it.
    pub unfinished: Option<TopicId>,
    /// The size in bytes of the data files whose records are all older than the topic's `retention.ms`.
    pub expiring_bytes: u64,
}

/// Returns the copies that `options` choose, each reduced to what is restored, and the labels of the deleted topics
/// that a restore of everything leaves out.
pub fn select(manifest: &Manifest, options: &RestoreOptions) -> Result<(Vec<TopicCopy>, Vec<String>), BackupError> {
    let in_state = |state| manifest.topics.iter().filter(move |copy| copy.state == state);
    let (mut copies, mut deleted) = (Vec::new(), Vec::new());
    if options.has(Part::Topics) && options.topics.is_empty() {
        copies.extend(in_state(CopyState::Current));
        deleted.extend(in_state(CopyState::Deleted).map(TopicCopy::label));
    } else if options.has(Part::Topics) {
        for label in &options.topics {
            copies.push(manifest.find(label).ok_or_else(|| BackupError::NotInBackup(label.clone()))?);
        }
    }
    let mut names = HashSet::new();
    if let Some(name) = copies.iter().map(|copy| target_name(copy, options)).find(|name| !names.insert(*name)) {
        return Err(BackupError::SameTarget(name.to_owned()));
    }
    Ok((copies.into_iter().map(|copy| reduced(copy, options)).collect(), deleted))
}

fn target_name<'n>(copy: &'n TopicCopy, options: &'n RestoreOptions) -> &'n str {
    options.new_name.as_deref().unwrap_or(&copy.name)
}

fn reduced(copy: &TopicCopy, options: &RestoreOptions) -> TopicCopy {
    let mut copy = copy.clone();
    for partition in &mut copy.partitions {
        let oldest = partition.files.first().filter(|_| options.with_expired);
        partition.start = oldest.map_or(partition.start, |file| file.start.min(partition.start));
        partition.files = partition.files_from(partition.start).to_vec();
    }
    copy.offsets.retain(|_| options.has(Part::Offsets));
    for of_group in &mut copy.offsets {
        // A group that reads uncommitted records may be beyond the copy, and would be reset by its own rule.
        of_group.offset = of_group.offset.min(copy.partitions[of_group.partition.0 as usize].end);
    }
    copy.offsets.extend(missing_share_offsets(&copy));
    copy
}

/// Returns the start of the log for each partition in which a share group of the topic has no start offset, such as one
/// that was added while no worker ran. With `share.auto.offset.reset=latest` the group would skip the restored records.
fn missing_share_offsets(copy: &TopicCopy) -> Vec<GroupOffset> {
    let of_share_groups = copy.offsets.iter().filter(|offset| offset.is_share);
    let stored: HashSet<_> = of_share_groups.map(|offset| (&offset.group, offset.partition)).collect();
    let mut missing = Vec::new();
    for group in stored.iter().map(|(group, _)| *group).collect::<BTreeSet<_>>() {
        let partitions = (0..).map(PartitionIndex).zip(&copy.partitions);
        for (partition, log) in partitions.filter(|(partition, _)| !stored.contains(&(group, *partition))) {
            let (group, offset, metadata) = (group.clone(), log.start, String::new());
            missing.push(GroupOffset { group, is_share: true, partition, offset, metadata });
        }
    }
    missing
}

/// Returns the plans for `copies`, and the names of the topics that are left out because they exist.
pub async fn plan(
    admin: &Admin,
    copies: &[TopicCopy],
    options: &RestoreOptions,
    now: Timestamp,
) -> Result<(Vec<PlannedTopic>, Vec<String>), BackupError> {
    let brokers = i16::try_from(admin.describe_cluster().await?.brokers.len()).unwrap_or(i16::MAX);
    let present: HashMap<String, Topic> =
        admin.list_topics().await?.into_iter().map(|topic| (topic.name.clone(), topic)).collect();
    let (mut planned, mut existing) = (Vec::new(), Vec::new());
    for copy in copies {
        let mut target = new_topic(copy, options, brokers);
        let unfinished = present.get(&target.name);
        let mut configs = match unfinished {
            Some(topic) => present_configs(admin, topic).await?,
            None => admin.validate_topic(&target).await?,
        };
        if let Some(topic) = unfinished {
            let is_same = configs.get(UNFINISHED_RESTORE) == Some(&restore_id(copy, options));
            if !is_same || topic.partitions.len() != copy.partitions.len() {
                existing.push(target.name);
                continue;
            }
            target.replication_factor = topic.partitions.first().and_then(|one| one.replicas.len().try_into().ok());
        }
        keep_defaults(&mut target, copy, &configs, options);
        configs.extend(target.configs.iter().cloned());
        let (unfinished, expiring_bytes) = (unfinished.map(|topic| topic.id), expiring_bytes(copy, &configs, now));
        planned.push(PlannedTopic { copy: copy.clone(), target, unfinished, expiring_bytes });
    }
    if existing.is_empty() || options.skip_existing {
        Ok((planned, existing))
    } else {
        Err(BackupError::TopicsExist(existing))
    }
}

async fn present_configs(admin: &Admin, topic: &Topic) -> Result<BTreeMap<String, String>, BackupError> {
    let configs = admin.describe_configs(&ConfigResource::Topic(topic.name.clone())).await?;
    Ok(configs.into_iter().filter_map(|config| Some((config.key, config.value?))).collect())
}

/// Returns the value of the config that marks an unfinished topic. Two restores with the same value append the same
/// batches at the same offsets, so the later restore can continue the earlier one.
fn restore_id(copy: &TopicCopy, options: &RestoreOptions) -> String {
    format!("{}@{}{}", copy.id, copy.first_run, if options.with_expired { "+expired" } else { "" })
}

fn new_topic(copy: &TopicCopy, options: &RestoreOptions, brokers: i16) -> NewTopic {
    let mut configs = copy.configs.clone();
    for (key, value) in &options.configs {
        configs.remove(key);
        configs.extend(value.clone().map(|value| (key.clone(), value)));
    }
    configs.insert(UNFINISHED_RESTORE.to_owned(), restore_id(copy, options));
    NewTopic {
        name: target_name(copy, options).to_owned(),
        partitions: Some(i32::try_from(copy.partitions.len()).unwrap_or(i32::MAX)),
        replication_factor: options.replication_factor.or(Some(copy.replication_factor.min(brokers))),
        configs: configs.into_iter().collect(),
    }
}

/// Sets the copied cluster's defaults as configs of `target` where they differ from `configs`, the values that `target`
/// would get. Otherwise the defaults of this cluster could delete records that the copied cluster kept.
fn keep_defaults(
    target: &mut NewTopic,
    copy: &TopicCopy,
    configs: &BTreeMap<String, String>,
    options: &RestoreOptions,
) {
    let is_chosen = |key: &String| options.configs.iter().any(|(chosen, _)| chosen == key);
    let differing = copy.defaults.iter().filter(|(key, value)| configs.get(*key) != Some(*value) && !is_chosen(key));
    target.configs.extend(differing.map(|(key, value)| (key.clone(), value.clone())));
}

/// Returns the size of the files that `retention.ms` in `configs` lets expire at `now`. Only the start of a log
/// expires.
fn expiring_bytes(copy: &TopicCopy, configs: &BTreeMap<String, String>, now: Timestamp) -> u64 {
    let retention_ms = configs.get("retention.ms").and_then(|value| value.trim().parse::<i64>().ok());
    let deletes = has_policy(configs.get("cleanup.policy").map(String::as_str), "delete");
    let Some(retention_ms) = retention_ms.filter(|retention_ms| deletes && *retention_ms >= 0) else { return 0 };
    let expired = 0..now.0.saturating_sub(retention_ms);
    let of_partitions = copy.partitions.iter().map(|partition| partition.files.iter());
    let files = of_partitions.flat_map(|files| files.take_while(|file| expired.contains(&file.max_timestamp.0)));
    files.map(|file| u64::from(file.bytes)).sum()
}

#[cfg(test)]
mod tests {
    use record::{Offset, PartitionIndex};

    use super::*;
    use crate::manifest::tests::{batches_at, manifest_with};
    use crate::manifest::{DataFile, GroupOffset};

    /// Returns a manifest whose topic has a file at each of the offsets 1, 5 and 9, and begins at offset 5.
    fn manifest() -> Manifest {
        let files = [1, 5, 9].map(|offset| DataFile::describe(1, &batches_at(&[offset])).unwrap());
        let mut manifest = manifest_with(1, files.to_vec());
        manifest.topics[0].partitions[0].start = Offset(5);
        manifest
    }

    #[test]
    fn expired_records_return_only_on_request_and_no_group_is_beyond_the_end() {
        let mut manifest = manifest();
        let (group, metadata, partition) = ("readers".to_owned(), String::new(), PartitionIndex(0));
        manifest.topics[0].offsets.push(GroupOffset {
            group,
            is_share: false,
            partition,
            offset: Offset(99),
            metadata,
        });
        for (with_expired, start, files) in [(false, 5, 2), (true, 1, 3)] {
            let (copies, _) = select(&manifest, &RestoreOptions { with_expired, ..RestoreOptions::default() }).unwrap();
            let partition = &copies[0].partitions[0];
            assert_eq!((partition.start, partition.files.len()), (Offset(start), files));
            assert_eq!(copies[0].offsets[0].offset, Offset(10));
        }
    }

    #[test]
    fn retention_is_judged_by_the_configs_of_the_new_topic() {
        let copy = manifest().topics.remove(0);
        let file_bytes = copy.bytes() / 3;
        for (policy, retention_ms, files) in
            [("delete", "10000", 2), ("compact,delete", "1", 3), ("delete", "-1", 0), ("compact", "1", 0)]
        {
            let configs = [("cleanup.policy", policy), ("retention.ms", retention_ms)];
            let configs = configs.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
            assert_eq!(
                expiring_bytes(&copy, &configs, Timestamp(16_000)),
                files * file_bytes,
                "{policy} {retention_ms}"
            );
        }
    }
}
