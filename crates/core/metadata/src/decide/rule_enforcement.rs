//! Holds a client's request against the [rules for topics](crate::topic_rules).
//!
//! The request is decided on trial, and its records are applied to a copy of the image. So a rule sees each topic
//! as it would be, with all defaults, and no decision has to know of rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use record::BrokerId;

use super::alter_configs::ConfigAlterationResult;
use super::topics::create_partitions::PartitionCreationResult;
use super::topics::create_topics::TopicCreationResult;
use super::topics::reassignment::ReassignmentOutcome;
use super::{MetadataOp, Reply};
use crate::records::KeptTopicRecord;
use crate::topic_rules::{PREFIX, TopicFacts, TopicRule};
use crate::{ConfigResource, Image, Partition, Record, Refusal, Topic};

/// The number of times that parts are taken out of one request. After that, all of it is refused.
const TRIALS_MAX: usize = 3;

/// The client whose request must keep the rules.
#[derive(Debug)]
pub struct Requester {
    /// The name of the user, without `User:`.
    pub user: String,
    /// The values of all configs for a topic without its own.
    pub topic_defaults: BTreeMap<String, String>,
    /// Returns whether a topic is one of the cluster's own, for which no rule holds.
    pub is_exempt: fn(&str) -> bool,
    /// The topic of the schema registry, for which no rule holds either.
    pub registry_topic: String,
}

/// The parts that the rules have taken out of a request, in each trial.
pub struct RuleRefusals(Vec<TakenParts>);

/// The parts that one trial has taken out.
struct TakenParts {
    /// A reply with their refusals.
    refused: Reply,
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
    let mut taken = Vec::new();
    // Without a refused topic, another one may succeed that has failed beside it, as for a name that collides.
    loop {
        let violations = new_violations(image, &records_of(&carried_out(intent))?, requester)?;
        match violations.values().next() {
            None => return Ok(RuleRefusals(taken)),
            Some(first) if taken.len() == TRIALS_MAX => return Err(first.clone()),
            Some(first) => taken.push(take_out(intent, &violations).ok_or_else(|| first.clone())?),
        }
    }
}

/// Returns `intent` without the wish to only validate it.
fn carried_out(intent: &MetadataOp) -> MetadataOp {
    let mut trial = intent.clone();
    match &mut trial {
        MetadataOp::CreateTopics(creation) => creation.validate_only = false,
        MetadataOp::CreatePartitions(creation) => creation.validate_only = false,
        MetadataOp::AlterConfigs(alteration) => alteration.validate_only = false,
        _ => {}
    }
    trial
}

/// Returns the refusal for each topic that `records` would make break another rule.
fn new_violations(
    image: &Image,
    records: &[Record],
    requester: &Requester,
) -> Result<BTreeMap<String, Refusal>, Refusal> {
    let mut after = image.clone();
    for record in records {
        after.apply(record).expect("the record was decided from this image");
    }
    let is_judged = |name: &str| !(requester.is_exempt)(name) && name != requester.registry_topic;
    let changed = after.topics().changed_since(image.topics());
    let changed: Vec<_> = changed.into_iter().filter(|topic| is_judged(&topic.name)).collect();
    // Without reading the rules, so that nothing keeps an operator from removing one.
    if changed.is_empty() {
        return Ok(BTreeMap::new());
    }
    let rules =
        TopicRule::all(&image.default_broker_configs().iter().map(|(key, value)| (&**key, &**value)).collect())?;
    let refusal = |topic: &Arc<Topic>| {
        let (before, next) =
            (requester.states_before(image, topic), requester.facts(topic, Partition::removing_replicas));
        let held = |rule: &&TopicRule| before.iter().all(|state| rule.violation(&requester.user, state).is_none());
        let broken: Vec<_> =
            rules.iter().filter(held).filter_map(|rule| rule.violation(&requester.user, &next)).collect();
        (!broken.is_empty()).then(|| (next.name, Refusal::PolicyViolation(broken.join("; "))))
    };
    Ok(changed.into_iter().filter_map(refusal).collect())
}

impl Requester {
    /// Returns `topic` without the replicas that are `left_out` of each partition.
    fn facts(&self, topic: &Topic, left_out: fn(&Partition) -> &[BrokerId]) -> TopicFacts {
        let replicas = topic.partitions().map(|(_, partition)| partition.replicas.len() - left_out(partition).len());
        self.facts_of(&topic.name, replicas.collect(), topic.configs.iter().map(|(key, value)| (&**key, &**value)))
    }

    fn facts_of<'c>(
        &self,
        name: &str,
        replicas: Vec<usize>,
        own: impl Iterator<Item = (&'c str, &'c str)>,
    ) -> TopicFacts {
        let mut configs = self.topic_defaults.clone();
        configs.extend(own.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let (partitions, replication_factor) = (replicas.len(), replicas.into_iter().min().unwrap_or(0));
        TopicFacts { name: name.to_owned(), partitions, replication_factor, configs }
    }

    /// Returns the states to which `topic` may return whatever the rules say: those before and after its running
    /// reassignments, or that at its deletion. A new topic has none.
    fn states_before(&self, image: &Image, topic: &Topic) -> Vec<TopicFacts> {
        if let Some(now) = image.topic(&topic.name) {
            return vec![self.facts(now, Partition::adding_replicas), self.facts(now, Partition::removing_replicas)];
        }
        let undeleted = topic.origin.iter().filter(|origin| origin.is_undelete);
        let at_deletion = |kept: &Arc<KeptTopicRecord>| {
            // The partitions and replicas are no choice of the request.
            let replicas = topic.partitions().map(|(_, partition)| partition.replicas.len()).collect();
            self.facts_of(&kept.name, replicas, kept.configs.iter().map(|config| (&*config.name, &*config.value)))
        };
        undeleted.filter_map(|origin| image.kept_topic(origin.source_id)).map(at_deletion).collect()
    }
}

/// Takes the topics with `refusals` out of `intent`; `None` if it has no parts.
fn take_out(intent: &mut MetadataOp, refusals: &BTreeMap<String, Refusal>) -> Option<TakenParts> {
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
        _ => return None,
    };
    Some(TakenParts { refused, positions })
}

impl RuleRefusals {
    /// Adds the refusals to the `reply` to the rest of the request.
    pub fn add_to(self, reply: &mut Reply) {
        for TakenParts { refused, positions } in self.0.into_iter().rev() {
            match (&mut *reply, refused) {
                (Reply::CreateTopics(all), Reply::CreateTopics(refused)) => all.extend(refused),
                (Reply::CreatePartitions(all), Reply::CreatePartitions(refused)) => all.extend(refused),
                (Reply::ReassignReplicas(all), Reply::ReassignReplicas(refused)) => all.extend(refused),
                (Reply::AlterConfigs(all), Reply::AlterConfigs(refused)) => {
                    positions.into_iter().zip(refused).for_each(|(position, one)| all.insert(position, one));
                }
                _ => unreachable!("the reply matches the request"),
            }
        }
    }
}
