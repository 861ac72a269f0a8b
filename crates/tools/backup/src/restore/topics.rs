//! Plans the topics of a restore in a cluster: which are created or continued, and with which replicas and configs.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::{Admin, ConfigResource, CutCounts, HAS_OFFSETS, NewTopic, Topic, UNFINISHED_RESTORE};
use record::{PartitionIndex, Timestamp, TopicId};

use super::options::RestoreOptions;
use super::risks::{self, RestoreRisk};
use super::selection::ChosenCopy;
use super::transactions::OpenTransactions;
use crate::error::BackupError;
use crate::lacks::Lack;
use crate::manifest::{GROWN_REPLICAS, TopicCopy};
use crate::repository::Repository;

/// A topic that a restore creates or continues.
#[derive(Debug)]
pub struct PlannedTopic {
    /// The copy in the backup, with only those files and offsets that are restored.
    pub copy: TopicCopy,
    /// The topic in the cluster.
    pub target: NewTopic,
    /// The first value of the topic's config `ottla.unfinished.restore`, by which a later attempt knows the topic.
    pub restore_id: String,
    /// The number of replicas with which the topic begins.
    pub replicas: i16,
    /// `true` if the topic keeps fewer than three replicas, although the copied one may have been growing.
    pub may_lack_growth: bool,
    /// The id of the topic if an earlier attempt has created it.
    pub unfinished: Option<TopicId>,
    /// The number of records that are restored, and of the expired ones in the same files.
    pub records: u64,
    /// The size in bytes of the batches with these records.
    pub bytes: u64,
    /// The records in which the ends differ from the time of the restore; `None` if no record is later than it.
    pub cut_counts: Option<CutCounts>,
    /// The time from which the copy may have records that the cluster has erased since.
    pub copied_since: Timestamp,
    /// The groups that get no offsets, because the topic gets another name.
    pub groups_left_alone: BTreeSet<String>,
    /// The things that the copy lacks.
    pub lacks: Vec<Lack>,
    /// The ways in which the restored topic may differ from what the operator expects.
    pub risks: Vec<RestoreRisk>,
    /// `true` if the topic has the schemas, and gets a last record by which the registry skips ids.
    pub skips_schema_ids: bool,
    /// The transactions whose batches are left out of each partition.
    pub(super) open: HashMap<PartitionIndex, OpenTransactions>,
}

/// Returns the plans for `chosen` in a cluster with the topics `present`, and the names of the topics that are left
/// out because they exist.
pub async fn plan(
    admin: &Admin,
    repository: &Repository,
    chosen: Vec<ChosenCopy>,
    present: &HashMap<String, Topic>,
    options: &RestoreOptions,
    now: Timestamp,
) -> Result<(Vec<PlannedTopic>, Vec<String>), BackupError> {
    let brokers = i16::try_from(admin.describe_cluster().await?.brokers.len()).unwrap_or(i16::MAX);
    let (mut planned, mut existing) = (Vec::new(), Vec::new());
    for chosen in chosen {
        let mut target = new_topic(&chosen, options, brokers);
        let may_lack_growth = may_lack_growth(&chosen, options, brokers);
        let ChosenCopy { copy, cut_off, mut risks, .. } = chosen;
        let unfinished = present.get(&target.name);
        let mut replicas = target.replication_factor.expect("a planned topic begins with a number of replicas");
        // Before the validation, because the cluster's rules for topics may refuse the copy's number of replicas.
        if unfinished.is_none()
            && options.replication_factor.is_none()
            && let Some(default) = default_in_place_of_copied(admin, &target, &copy).await?
        {
            target.replication_factor = None;
            replicas = default;
        }
        let mut configs = match unfinished {
            Some(topic) => present_configs(admin, topic).await?,
            None => admin.validate_topic(&target).await?,
        };
        if let Some(topic) = unfinished {
            match configs.get(UNFINISHED_RESTORE).map(|value| value.trim_end_matches(HAS_OFFSETS)) {
                Some(id) if id == chosen.restore_id && topic.partitions.len() == copy.partitions.len() => {}
                // Left out, the topic would continue refusing its clients.
                Some(_) => return Err(BackupError::OtherRestore(target.name)),
                None => {
                    existing.push(target.name);
                    continue;
                }
            }
            target.replication_factor = topic.partitions.first().and_then(|one| one.replicas.len().try_into().ok());
            replicas = target.replication_factor.unwrap_or(1);
        }
        keep_defaults(&mut target, &copy, &configs, options);
        configs.extend(target.configs.iter().cloned());
        risks.extend(risks::of_configs(&copy, &configs, now, |index, file| repository.headers(copy.id, index, file)));
        planned.push(PlannedTopic {
            records: copy.records().saturating_sub(cut_off.records),
            bytes: copy.files().map(|(_, file)| file.record_bytes()).sum::<u64>().saturating_sub(cut_off.bytes),
            copy,
            target,
            restore_id: chosen.restore_id,
            replicas,
            may_lack_growth,
            unfinished: unfinished.map(|topic| topic.id),
            cut_counts: cut_off.counts,
            copied_since: chosen.copied_since,
            groups_left_alone: chosen.groups_left_alone,
            lacks: chosen.lacks,
            risks,
            skips_schema_ids: chosen.skips_schema_ids,
            open: chosen.open,
        });
    }
    if existing.is_empty() || options.skip_existing {
        Ok((planned, existing))
    } else {
        Err(BackupError::TopicsExist(existing))
    }
}

/// Returns whether the topic for `chosen` gets the copy's few replicas for good, although nobody may have chosen them.
fn may_lack_growth(chosen: &ChosenCopy, options: &RestoreOptions, brokers: i16) -> bool {
    let copy = &chosen.copy;
    // The topic of the schemas grows like the other internal topics, and so does a topic for which brokers are lacking.
    let grows_anyway = chosen.has_schemas || brokers < copy.replication_factor;
    let is_unknown = copy.is_growing.is_none() && options.replication_factor.is_none();
    is_unknown && !grows_anyway && copy.replication_factor < GROWN_REPLICAS
}

/// Returns the cluster's default number of replicas if `target` shall get it, and so grow as brokers join. That is the
/// case if nobody has chosen the number in `target`: the copied topic was still growing, or brokers are lacking.
async fn default_in_place_of_copied(
    admin: &Admin,
    target: &NewTopic,
    copy: &TopicCopy,
) -> Result<Option<i16>, BackupError> {
    let Some(planned) = target.replication_factor else { return Ok(None) };
    let is_growing = copy.is_growing == Some(true);
    let is_capped = planned < copy.replication_factor;
    if !is_growing && !is_capped {
        return Ok(None);
    }

    // A default that an operator has set must not cost the topic replicas.
    let default = default_replicas(admin, target).await?;
    Ok(default.filter(|default| *default == planned || (is_growing && *default > planned)))
}

/// Returns the number of replicas that the cluster would choose for `topic`; `None` if its default doesn't fit.
async fn default_replicas(admin: &Admin, topic: &NewTopic) -> Result<Option<i16>, BackupError> {
    let mut outcomes = admin.validate_topics(&[NewTopic { replication_factor: None, ..topic.clone() }]).await?;
    Ok(outcomes.pop().and_then(|(_, created)| created.ok()?.replication_factor?.try_into().ok()))
}

async fn present_configs(admin: &Admin, topic: &Topic) -> Result<BTreeMap<String, String>, BackupError> {
    let configs = admin.describe_configs(&ConfigResource::Topic(topic.name.clone())).await?;
    Ok(configs.into_iter().filter_map(|config| Some((config.key, config.value?))).collect())
}

fn new_topic(chosen: &ChosenCopy, options: &RestoreOptions, brokers: i16) -> NewTopic {
    let copy = &chosen.copy;
    let mut configs = copy.configs.clone();
    // The backup command of 0.16.0 stores the mark of a mirror like any other config.
    configs.remove(client::links::MIRROR);
    // The options are meant for the topics of applications. Without compaction, retention would delete schemas.
    for (key, value) in options.configs.iter().filter(|(key, _)| !chosen.has_schemas || key != "cleanup.policy") {
        configs.remove(key);
        configs.extend(value.clone().map(|value| (key.clone(), value)));
    }
    configs.insert(UNFINISHED_RESTORE.to_owned(), chosen.restore_id.clone());
    NewTopic {
        name: chosen.name.clone(),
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
