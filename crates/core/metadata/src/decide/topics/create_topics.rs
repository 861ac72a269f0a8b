//! Decides on CreateTopics. Each topic is checked separately, in Kafka's order: name, existence, configs, replicas.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use config_types::dynamic::ConfigRefusal;
use record::topic_name::collision_form;
use record::{BrokerId, PartitionIndex, TopicId, Uuid};
use wire::messages::commit_link::MIRROR;

use super::replica_placement;
use super::replica_placement::{NewPartitionAssignment, ReplicaPlacer, bad_assignment};
use crate::decide::decision::ControllerDecision;
use crate::decide::{ottla_configs, tiering};
use crate::records::{ConfigRecord, ConfigResource, TopicRecord};
use crate::topic_growth::{self, Growth, SAFE_REPLICAS};
use crate::{Image, Record, Refusal, check_topic_name, mirror_rules, rollback};

/// The maximum number of partitions that one request may create, which limits the size of its batch in the metadata
/// log.
pub const MAX_PARTITIONS_PER_BATCH: usize = 10_000;

/// Kafka's name for the metadata log. No topic may have this name, although the log is not a topic here.
const METADATA_TOPIC: &str = "__cluster_metadata";

/// A request to create topics.
#[derive(Debug, Clone)]
pub struct CreateTopics {
    pub topics: Vec<NewTopic>,
    /// If set, the controller only validates the request and changes nothing.
    pub validate_only: bool,
    /// The brokers that are silent or stalled, and get replicas last. The controller fills this in.
    pub unfit: Vec<BrokerId>,
    /// The numbers of partitions and replicas for topics whose request gives none.
    pub defaults: TopicDefaults,
    /// The function that checks the configs of a new topic.
    pub check_configs: ConfigCheck,
}

/// The numbers of partitions and replicas that topics get by default: `num.partitions` and
/// `default.replication.factor`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicDefaults {
    /// The number of partitions of topics whose request has -1.
    pub num_partitions: i32,
    /// The number of replicas of topics whose request has -1.
    pub replication_factor: i16,
    /// `true` if nobody has chosen `replication_factor`, so that these topics grow to three replicas as brokers join.
    pub grows: bool,
}

/// A function that checks the configs of a new topic, with their values by key. Returns the reason if they are invalid.
pub type ConfigCheck = fn(&BTreeMap<&str, &str>) -> Result<(), ConfigRefusal>;

/// A topic to create, with its partitions, replicas and configs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewTopic {
    pub name: String,
    /// The id that the topic gets, a random one that no topic has ever had. It also determines the broker at which the
    /// placement of replicas begins.
    pub id: TopicId,
    /// The number of partitions; -1 for the broker's default, or if `assignments` is set.
    pub num_partitions: i32,
    /// The number of replicas of each partition; -1 for the broker's default, or if `assignments` is set.
    pub replication_factor: i16,
    /// The brokers that get the replicas of each partition; empty if the controller chooses them.
    pub assignments: Vec<ReplicaAssignment>,
    /// The topic's own configs as keys and values. A value of `None` is refused.
    pub configs: Vec<(String, Option<String>)>,
}

/// The brokers that get the replicas of one new partition, as the client chose them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaAssignment {
    /// The number of the partition in its topic, from 0.
    pub index: PartitionIndex,
    /// The ids of the brokers that get a replica, the preferred leader first.
    pub replicas: Vec<BrokerId>,
}

/// The result of creating one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicCreationResult {
    /// The name of the topic, as in the request.
    pub name: String,
    /// The created topic, or the reason why the topic was not created.
    pub result: Result<CreatedTopic, Refusal>,
}

/// A topic that was created, or that would be created if the request did more than validate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreatedTopic {
    /// The id of the topic. It is also set if the request was only validated.
    pub id: TopicId,
    /// The number of partitions that the topic has.
    pub num_partitions: i32,
    /// The number of replicas that the first partition of the topic has.
    pub replication_factor: i16,
    /// The configs that were set for the topic, by key.
    pub configs: BTreeMap<String, String>,
}

pub(crate) fn decide(
    image: &Image,
    intent: &CreateTopics,
) -> Result<ControllerDecision<Vec<TopicCreationResult>>, Refusal> {
    check_total(intent)?;
    let mut request = TopicCreator::new(image, intent);
    let mut reply = Vec::new();
    for topic in &intent.topics {
        if let Some(result) = request.create(topic) {
            reply.push(TopicCreationResult { name: topic.name.clone(), result });
        }
    }
    let records = if intent.validate_only { Vec::new() } else { request.records };
    Ok(ControllerDecision { records, reply })
}

/// Refuses a request that would create more than `MAX_PARTITIONS_PER_BATCH` partitions in all, before any record is
/// created.
fn check_total(intent: &CreateTopics) -> Result<(), Refusal> {
    let total: usize = intent.topics.iter().map(|topic| wanted_partitions(topic, &intent.defaults)).sum();
    if total <= MAX_PARTITIONS_PER_BATCH {
        return Ok(());
    }
    Err(Refusal::PolicyViolation("Excessively large number of partitions per request.".into()))
}

fn wanted_partitions(topic: &NewTopic, defaults: &TopicDefaults) -> usize {
    let count = if topic.num_partitions == -1 { defaults.num_partitions } else { topic.num_partitions };
    if topic.assignments.is_empty() { usize::try_from(count).unwrap_or(0) } else { topic.assignments.len() }
}

/// The state of a CreateTopics request while its topics are created one after the other.
struct TopicCreator<'a> {
    image: &'a Image,
    intent: &'a CreateTopics,
    /// The number of times that each topic name occurs in the request; 0 after its result was returned.
    occurrences: HashMap<&'a str, usize>,
    /// The names of the topics that the request has created so far, by their [`collision_form`].
    created: HashMap<String, String>,
    placement: ReplicaPlacer<'a>,
    records: Vec<Record>,
}

impl<'a> TopicCreator<'a> {
    fn new(image: &'a Image, intent: &'a CreateTopics) -> TopicCreator<'a> {
        let mut occurrences = HashMap::new();
        for topic in &intent.topics {
            *occurrences.entry(topic.name.as_str()).or_insert(0) += 1;
        }
        TopicCreator {
            image,
            intent,
            occurrences,
            created: HashMap::new(),
            placement: ReplicaPlacer::new(image).avoiding(&intent.unfit),
            records: Vec::new(),
        }
    }

    /// Returns the result of creating a topic, which is an error if its name occurs several times in the request.
    /// Returns `None` if the name already has a result.
    fn create(&mut self, topic: &'a NewTopic) -> Option<Result<CreatedTopic, Refusal>> {
        let occurrences = self.occurrences.get_mut(topic.name.as_str()).expect("all names were counted");
        match std::mem::replace(occurrences, 0) {
            0 => None,
            1 => Some(self.create_one(topic)),
            _ => Some(Err(Refusal::InvalidRequest("Duplicate topic name.".into()))),
        }
    }

    fn create_one(&mut self, topic: &NewTopic) -> Result<CreatedTopic, Refusal> {
        check_name(self.image, &topic.name)?;
        if let Some(other) = self.created.get(&*collision_form(&topic.name)) {
            return Err(collision(&topic.name, other));
        }
        rollback::check_creation(self.image)?;
        check_configs(topic, self.intent.check_configs)?;
        let own = configs(topic);
        own.iter()
            .try_for_each(|(key, value)| ottla_configs::check_support(self.image, key, value.unwrap_or_default()))?;
        let remote_log = tiering::of_new_topic(self.image, (topic.id, &topic.name), |key| *own.get(key)?)?;
        let partitions = self.partitions(topic)?;
        let created = CreatedTopic {
            id: topic.id,
            num_partitions: partitions.len() as i32,
            replication_factor: partitions[0].replicas.len() as i16,
            configs: own_configs(topic),
        };
        self.created.insert(collision_form(&topic.name).into_owned(), topic.name.clone());
        self.record(topic, partitions);
        self.records.extend(remote_log);
        let is_unchosen = self.intent.defaults.grows && topic.replication_factor == -1 && topic.assignments.is_empty();
        if is_unchosen && (created.replication_factor as usize) < SAFE_REPLICAS {
            self.records.extend(topic_growth::mark(self.image, topic.id, Some(Growth::Automatic)));
        }
        Ok(created)
    }

    fn partitions(&mut self, topic: &NewTopic) -> Result<Vec<NewPartitionAssignment>, Refusal> {
        let assignments = if topic.assignments.is_empty() {
            self.placed(topic)?
        } else {
            check_counts_open(topic)?;
            self.assigned_by_hand(&topic.assignments)?
        };
        let assigned = assignments.into_iter().enumerate();
        assigned.map(|(index, replicas)| replica_placement::with_isr(self.image, index, replicas)).collect()
    }

    fn placed(&mut self, topic: &NewTopic) -> Result<Vec<Vec<BrokerId>>, Refusal> {
        let defaults = &self.intent.defaults;
        let factor = match topic.replication_factor {
            -1 => defaults.replication_factor,
            factor => factor,
        };
        let partitions = match topic.num_partitions {
            -1 => defaults.num_partitions,
            partitions => partitions,
        };
        const FACTOR: &str = "Replication factor must be larger than 0, or -1 to use the default value.";
        const COUNT: &str = "Number of partitions was set to an invalid non-positive value.";
        let factor = positive(i64::from(factor)).ok_or_else(|| Refusal::InvalidReplicationFactor(FACTOR.into()))?;
        let partitions = positive(i64::from(partitions)).ok_or_else(|| Refusal::InvalidPartitions(COUNT.into()))?;
        self.placement.place(0..partitions, factor, topic.id).map_err(|reason| {
            let text = format!("Unable to replicate the partition {factor} time(s): {reason}");
            Refusal::InvalidReplicationFactor(text)
        })
    }

    fn assigned_by_hand(&self, assignments: &[ReplicaAssignment]) -> Result<Vec<Vec<BrokerId>>, Refusal> {
        let mut sorted: Vec<_> = assignments.iter().collect();
        // A client may list the partitions in any order, but their records must follow each other from 0.
        sorted.sort_by_key(|assignment| assignment.index);
        for (expected, assignment) in (0..).zip(&sorted) {
            check_index(expected, assignment.index)?;
            replica_placement::check_replicas(self.image, &assignment.replicas, Some(sorted[0].replicas.len()))?;
        }
        Ok(sorted.into_iter().map(|assignment| assignment.replicas.clone()).collect())
    }

    fn record(&mut self, topic: &NewTopic, partitions: Vec<NewPartitionAssignment>) {
        assert!(
            topic.id != Uuid::ZERO && self.image.topic_by_id(topic.id).is_none(),
            "a new topic needs an id of its own"
        );
        let name: Arc<str> = topic.name.as_str().into();
        // The topic comes first: its configs and partitions can't be applied without it.
        self.records.push(TopicRecord { name: Arc::clone(&name), topic_id: topic.id }.into());
        let resource = ConfigResource::Topic(name);
        let configs = configs(topic).into_iter();
        self.records.extend(configs.map(|(key, value)| ConfigRecord::new(&resource, key, value.map(Arc::from)).into()));
        let partitions = (0..).map(PartitionIndex).zip(partitions);
        self.records.extend(partitions.map(|(index, assigned)| assigned.record(topic.id, index)));
    }
}

/// Checks that a new topic in the cluster `image` may have this name.
pub(super) fn check_name(image: &Image, name: &str) -> Result<(), Refusal> {
    if name == METADATA_TOPIC {
        return Err(Refusal::InvalidRequest(format!("Creation of internal topic {METADATA_TOPIC} is prohibited.")));
    }
    check_topic_name(name).map_err(|e| Refusal::InvalidTopic(e.kafka_message(name)))?;
    if image.topic(name).is_some() {
        return Err(Refusal::TopicAlreadyExists(name.to_owned()));
    }
    image.topics().colliding_with(name).map_or(Ok(()), |other| Err(collision(name, &other.name)))
}

/// Returns the refusal of a name whose metrics would be those of the topic `other`.
fn collision(name: &str, other: &str) -> Refusal {
    Refusal::InvalidTopic(format!("Topic '{name}' collides with existing topic: {other}"))
}

fn positive(count: i64) -> Option<usize> {
    usize::try_from(count).ok().filter(|count| *count > 0)
}

/// Returns the configs of a new topic by key. The last of several values for a key counts.
fn configs(topic: &NewTopic) -> BTreeMap<&str, Option<&str>> {
    topic.configs.iter().map(|(key, value)| (key.as_str(), value.as_deref())).collect()
}

/// Returns the configs of a new topic by key, without those that have no value.
fn own_configs(topic: &NewTopic) -> BTreeMap<String, String> {
    let configs = configs(topic).into_iter();
    configs.filter_map(|(key, value)| Some((key.to_owned(), value?.to_owned()))).collect()
}

fn check_configs(topic: &NewTopic, check: ConfigCheck) -> Result<(), Refusal> {
    let value = |(key, value): (_, Option<_>)| match value {
        _ if key == MIRROR => Err(mirror_rules::reserved_mark()),
        Some(value) => Ok((key, value)),
        None => Err(Refusal::InvalidConfig(format!("Null value not supported for topic configs: {key}"))),
    };
    let configs = configs(topic).into_iter().map(value).collect::<Result<_, _>>()?;
    Ok(check(&configs)?)
}

fn check_counts_open(topic: &NewTopic) -> Result<(), Refusal> {
    let given = match (topic.replication_factor, topic.num_partitions) {
        (-1, -1) => return Ok(()),
        (-1, _) => "numPartitions",
        _ => "replication factor",
    };
    Err(Refusal::InvalidRequest(format!("A manual partition assignment was specified, but {given} was not set to -1.")))
}

fn check_index(expected: i32, index: PartitionIndex) -> Result<(), Refusal> {
    match index.0.cmp(&expected) {
        std::cmp::Ordering::Equal => Ok(()),
        std::cmp::Ordering::Less if index.0 >= 0 => {
            Err(bad_assignment(format!("Found multiple manual partition assignments for partition {index}")))
        }
        _ => Err(bad_assignment("partitions should be a consecutive 0-based integer sequence".into())),
    }
}

#[cfg(test)]
mod tests;
