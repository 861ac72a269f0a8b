//! Holds a client's request against the [rules for topics](crate::topic_rules).
//!
//! The request is decided once on trial, and its records are applied to a copy of the image. So a rule sees each topic
//! as it would be, with all defaults, and no decision has to know of rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::alter_configs::ConfigAlterationResult;
use super::topics::create_partitions::PartitionCreationResult;
use super::topics::create_topics::TopicCreationResult;
use super::topics::reassignment::ReassignmentOutcome;
use super::{MetadataOp, Reply};
use crate::topic_rules::{PREFIX, TopicFacts, TopicRule};
use crate::{ConfigResource, Image, Partition, Record, Refusal, Topic};

/// The client whose request must keep the rules.
#[derive(Debug)]
pub struct Requester {
    /// The name of the user, without `User:`.
    pub user: String,
    /// The values of all configs for a topic without its own.
    pub topic_defaults: BTreeMap<String, String>,
    /// Returns whether a topic is one of the cluster's own, for which no rule holds.
    pub is_exempt: fn(&str) -> bool,
}

/// The parts that the rules have taken out of a request, as a reply with their refusals.
#[derive(Default)]
pub struct RuleRefusals {
    refused: Option<Reply>,
    /// The positions in the request of refused resources with configs, in ascending order.
    positions: Vec<usize>,
}

/// Returns whether `image` has any rule.
pub fn has_topic_rules(image: &Image) -> bool {
    image.default_broker_configs().below(PREFIX).next().is_some()
}

/// Takes those topics out of `intent` that would break a rule which they don't break now. `records_of` returns all
/// records that an intent would cause.
///
/// # Errors
/// The whole request is refused.
pub fn enforce_rules(
    image: &Image,
    intent: &mut MetadataOp,
    requester: &Requester,
    records_of: impl Fn(&MetadataOp) -> Result<Vec<Record>, Refusal>,
) -> Result<RuleRefusals, Refusal> {
    let mut trial = intent.clone();
    match &mut trial {
        MetadataOp::CreateTopics(creation) => creation.validate_only = false,
        MetadataOp::CreatePartitions(creation) => creation.validate_only = false,
        MetadataOp::AlterConfigs(alteration) => alteration.validate_only = false,
        _ => {}
    }
    let mut after = image.clone();
    for record in records_of(&trial)? {
        after.apply(&record).expect("the record was decided from this image");
    }
    let changed = after.topics().changed_since(image.topics());
    let changed: Vec<_> = changed.into_iter().filter(|topic| !(requester.is_exempt)(&topic.name)).collect();
    // Without reading the rules, so that nothing keeps an operator from removing one.
    if changed.is_empty() {
        return Ok(RuleRefusals::default());
    }
    let rules =
        TopicRule::all(&image.default_broker_configs().iter().map(|(key, value)| (&**key, &**value)).collect())?;
    let refusal = |topic: &Arc<Topic>| {
        let (now, next) = (image.topic(&topic.name).map(|now| requester.facts(now)), requester.facts(topic));
        let holds_now =
            |rule: &&TopicRule| now.as_ref().is_none_or(|now| rule.violation(&requester.user, now).is_none());
        let broken: Vec<_> =
            rules.iter().filter(holds_now).filter_map(|rule| rule.violation(&requester.user, &next)).collect();
        (!broken.is_empty()).then(|| (next.name, Refusal::PolicyViolation(broken.join("; "))))
    };
    take_out(intent, &changed.into_iter().filter_map(refusal).collect())
}

impl Requester {
    fn facts(&self, topic: &Topic) -> TopicFacts {
        let mut configs = self.topic_defaults.clone();
        configs.extend(topic.configs.iter().map(|(key, value)| (key.to_string(), value.to_string())));
        let staying = |(_, partition): (_, &Partition)| partition.replicas.len() - partition.removing_replicas().len();
        let replication_factor = topic.partitions().map(staying).min().unwrap_or(0);
        TopicFacts { name: topic.name.to_string(), partitions: topic.partitions.len(), replication_factor, configs }
    }
}

fn take_out(intent: &mut MetadataOp, refusals: &BTreeMap<String, Refusal>) -> Result<RuleRefusals, Refusal> {
    let (is_refused, mut positions) = (|name: &str| refusals.contains_key(name), Vec::new());
    let refusal = |name: &str| refusals[name].clone();
    let refused = match intent {
        MetadataOp::CreateTopics(creation) => {
            let taken = creation.topics.extract_if(.., |topic| is_refused(&topic.name));
            let taken = taken.map(|topic| TopicCreationResult { result: Err(refusal(&topic.name)), name: topic.name });
            Reply::CreateTopics(taken.collect())
        }
        MetadataOp::CreatePartitions(creation) => {
            let taken = creation.topics.extract_if(.., |topic| is_refused(&topic.name));
            let taken =
                taken.map(|topic| PartitionCreationResult { result: Err(refusal(&topic.name)), name: topic.name });
            Reply::CreatePartitions(taken.collect())
        }
        MetadataOp::ReassignReplicas(moves) => {
            let taken = moves.partitions.extract_if(.., |one| is_refused(&one.topic));
            let outcome = |topic: Arc<str>, index| ReassignmentOutcome { result: Err(refusal(&topic)), topic, index };
            Reply::ReassignReplicas(taken.map(|one| outcome(one.topic, one.index)).collect())
        }
        MetadataOp::AlterConfigs(alteration) => {
            let mut taken = Vec::new();
            for (position, wanted) in std::mem::take(&mut alteration.resources).into_iter().enumerate() {
                match &wanted.resource {
                    ConfigResource::Topic(name) if is_refused(name) => {
                        taken.push(ConfigAlterationResult { result: Err(refusal(name)), resource: wanted.resource });
                        positions.push(position);
                    }
                    _ => alteration.resources.push(wanted),
                }
            }
            Reply::AlterConfigs(taken)
        }
        _ => return refusals.values().next().map_or_else(|| Ok(RuleRefusals::default()), |first| Err(first.clone())),
    };
    Ok(RuleRefusals { refused: Some(refused), positions })
}

impl RuleRefusals {
    /// Adds the refusals to the `reply` to the rest of the request.
    pub fn add_to(self, reply: &mut Reply) {
        match (reply, self.refused) {
            (Reply::CreateTopics(all), Some(Reply::CreateTopics(refused))) => all.extend(refused),
            (Reply::CreatePartitions(all), Some(Reply::CreatePartitions(refused))) => all.extend(refused),
            (Reply::ReassignReplicas(all), Some(Reply::ReassignReplicas(refused))) => all.extend(refused),
            (Reply::AlterConfigs(all), Some(Reply::AlterConfigs(refused))) => {
                self.positions.into_iter().zip(refused).for_each(|(position, one)| all.insert(position, one));
            }
            (_, refused) => assert!(refused.is_none(), "the reply matches the request"),
        }
    }
}
