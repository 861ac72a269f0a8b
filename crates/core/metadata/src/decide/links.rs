//! Decides on CommitLink: changes a link together with its mirrors and its ACLs (ADR 45).
//!
//! A change names the epoch on which it is based. So a broker with old metadata, such as a former coordinator of the
//! link, changes nothing.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use config_types::dynamic::ConfigRules;
use record::Uuid;
use wire::messages::commit_link::{
    ENDING, LinkChange, LinkChangeOutcome, MIRROR, MirrorChange, MirrorConfig, TopicNote,
};

use super::alter_configs::set_valid;
use super::decision::ControllerDecision;
use super::security::linked_acls::WantedAcls;
use super::topics::create_partitions::{self, PartitionCountIncrease};
use super::topics::create_topics::{self, ConfigCheck, CreateTopics, MAX_PARTITIONS_PER_BATCH};
use super::topics::replica_placement::ReplicaPlacer;
use crate::mirror_rules::follows_source;
use crate::records::{ConfigRecord, HighestSchemaIdRecord, LinkRecord, RemoveLinkRecord};
use crate::{ConfigResource, Image, Record, Refusal, Topic};

/// A change of one link.
#[derive(Debug, Clone)]
pub struct CommitLink {
    pub change: LinkChange,
    /// The topics of the new mirrors in `change`.
    pub creation: CreateTopics,
    /// The rules for the configs of groups in `change`.
    pub rules: Arc<dyn ConfigRules>,
}

pub(super) fn decide(image: &Image, intent: &CommitLink) -> Result<ControllerDecision<LinkChangeOutcome>, Refusal> {
    let (change, link) = (&intent.change, &intent.change.link);
    let stored = image.links().named(&link.name).map(Arc::as_ref);
    check(image, stored, change)?;
    let mut decision = ControllerDecision { records: Vec::new(), reply: LinkChangeOutcome::default() };
    if change.deletes {
        decision.records.push(RemoveLinkRecord { id: link.id }.into());
        decision.reply.epoch = link.epoch + 1;
        return Ok(decision);
    }
    create_mirrors(image, intent, &mut decision)?;
    let mut placer = ReplicaPlacer::new(image);
    for wanted in change.mirrors.iter().filter(|wanted| !wanted.is_new) {
        match change_mirror(image, wanted, &mut placer, intent.creation.check_configs) {
            Ok(records) => decision.records.extend(records),
            Err(refusal) => decision.reply.refused.push(note(&wanted.mirror.name, &refusal)),
        }
    }
    let records = &mut decision.records;
    if stored.is_some_and(|stored| mark(stored) != mark(link)) {
        records.extend(image.links().mirrors_of(link.id).map(|mirror| config(&mirror.name, MIRROR, mark(link))));
    }
    let mut next = link.clone();
    if let Some(acls) = &change.acls {
        let wanted = WantedAcls::of(image, link.id, acls)?;
        records.extend(wanted.changes(image));
        next.narrowed_acls = wanted.narrowed();
    }
    // A time-out beyond this cluster's bounds must not cost a queue its dead-letter topic.
    for wanted in &change.group_configs {
        let configs = wanted.configs.iter().map(|one| (&*one.name, &*one.value)).collect();
        records.extend(set_valid(image, &intent.rules, ConfigResource::Group(Arc::clone(&wanted.group)), configs));
    }
    if change.skipped_schema_ids > 0 {
        let schema_id = image.highest_schema_id().saturating_add(change.skipped_schema_ids);
        records.push(HighestSchemaIdRecord { schema_id }.into());
    }
    decision.reply.epoch = link.epoch;
    if !records.is_empty() || stored != Some(&next) {
        decision.reply.epoch += 1;
        records.insert(0, LinkRecord { epoch: decision.reply.epoch, ..next }.into());
    }
    // Without a new epoch, so that frequent checkpoints outrun no broker and no operator.
    records.extend(change.checkpoint_ends.iter().filter(|of| of.link_id == link.id).cloned().map(Record::from));
    Ok(decision)
}

fn check(image: &Image, stored: Option<&LinkRecord>, change: &LinkChange) -> Result<(), Refusal> {
    let link = &change.link;
    let is_new = || link.epoch == 0 && image.links().by_id(link.id).is_none();
    if !stored.map_or_else(is_new, |stored| (stored.id, stored.epoch) == (link.id, link.epoch)) {
        return Err(Refusal::InvalidUpdateVersion("the link has changed meanwhile".into()));
    }
    if let Some(node) = image.kafka_node().filter(|_| stored.is_none()) {
        return Err(Refusal::UnsupportedVersion(format!("node {node} runs Apache Kafka, which has no links")));
    }
    let mut ids = HashSet::new();
    let is_valid = |MirrorChange { mirror, is_new, .. }: &MirrorChange| {
        let is_free = mirror.topic_id != Uuid::ZERO && image.topic_by_id(mirror.topic_id).is_none();
        ids.insert(mirror.topic_id) && mirror.link_id == link.id && (!is_new || is_free && link.state.is_mirroring())
    };
    // Producers may have written to the topics, so the source's records no longer fit.
    let goes_back = stored.is_some_and(|stored| stored.state.has_ended() && !link.state.has_ended());
    if goes_back || crate::check_topic_name(&link.name).is_err() || !change.mirrors.iter().all(is_valid) {
        return Err(Refusal::InvalidRequest("the change doesn't fit the link".into()));
    }
    if change.deletes && image.links().mirrors_of(link.id).any(|one| image.links().filling(one.topic_id).is_some()) {
        let text = "it still has mirrors: promote it or fail over, or pause it and delete the mirrors";
        return Err(Refusal::PolicyViolation(text.into()));
    }
    Ok(())
}

/// Returns the value of the config [`MIRROR`] for the topics of `link`.
fn mark(link: &LinkRecord) -> Option<Arc<str>> {
    let suffix = if link.state.is_ending() { ENDING } else { "" };
    (!link.state.has_ended()).then(|| format!("{}{suffix}", link.name).into())
}

fn config(topic: &Arc<str>, key: &str, value: Option<Arc<str>>) -> Record {
    ConfigRecord::new(&ConfigResource::Topic(Arc::clone(topic)), key, value).into()
}

fn note(topic: &str, refusal: &Refusal) -> TopicNote {
    let mut text = refusal.to_string();
    text.truncate(text.floor_char_boundary(wire::MESSAGE_BYTES_MAX));
    TopicNote { topic: topic.into(), text: text.into() }
}

fn create_mirrors(
    image: &Image,
    intent: &CommitLink,
    decision: &mut ControllerDecision<LinkChangeOutcome>,
) -> Result<(), Refusal> {
    let created = create_topics::decide(image, &intent.creation)?;
    let wanted: HashMap<_, _> = intent.change.mirrors.iter().map(|one| (one.mirror.topic_id, &one.mirror)).collect();
    decision.records.extend(created.records);
    for topic in created.reply {
        match topic.result.map(|created| wanted[&created.id]) {
            // In the batch that creates the topic, so that no producer gets in first.
            Ok(mirror) => {
                decision
                    .records
                    .extend([config(&mirror.name, MIRROR, mark(&intent.change.link)), mirror.clone().into()]);
            }
            Err(refusal) => decision.reply.refused.push(note(&topic.name, &refusal)),
        }
    }
    Ok(())
}

fn change_mirror(
    image: &Image,
    MirrorChange { mirror, configs, .. }: &MirrorChange,
    placer: &mut ReplicaPlacer<'_>,
    check_configs: ConfigCheck,
) -> Result<Vec<Record>, Refusal> {
    let stored = image.links().mirror(mirror.topic_id);
    let stored = stored.filter(|stored| (stored.link_id, &stored.name) == (mirror.link_id, &mirror.name));
    // The deletion of a topic doesn't raise the epoch of its link.
    let Some((stored, topic)) = stored.zip(image.topic_by_id(mirror.topic_id)) else { return Ok(Vec::new()) };
    let mut records = Vec::new();
    match mirror.begins.len().checked_sub(topic.partitions.len()) {
        Some(0) => {}
        Some(1..=MAX_PARTITIONS_PER_BATCH) => {
            let (name, count) = (mirror.name.to_string(), mirror.begins.len() as i32);
            records =
                create_partitions::enlarge(image, placer, &PartitionCountIncrease { name, count, assignments: None })?;
        }
        _ => return Err(Refusal::InvalidPartitions("the mirror can't get this number of partitions".into())),
    }
    if let Some(configs) = configs {
        records.extend(replace_configs(topic, configs, check_configs)?);
    }
    records.extend((**stored != *mirror).then(|| mirror.clone().into()));
    Ok(records)
}

fn replace_configs(topic: &Topic, of_source: &[MirrorConfig], check: ConfigCheck) -> Result<Vec<Record>, Refusal> {
    let present = || topic.configs.iter().map(|(key, value)| (&**key, &**value));
    let followed = of_source.iter().map(|one| (&*one.name, &*one.value)).filter(|(key, _)| follows_source(key));
    let next: BTreeMap<&str, &str> = present().filter(|(key, _)| !follows_source(key)).chain(followed).collect();
    check(&next)?;
    let removed = present().filter(|(key, _)| !next.contains_key(key)).map(|(key, _)| config(&topic.name, key, None));
    let changed = next.iter().filter(|(key, value)| topic.configs.value(key) != Some(**value));
    Ok(changed.map(|(key, value)| config(&topic.name, key, Some((*value).into()))).chain(removed).collect())
}
