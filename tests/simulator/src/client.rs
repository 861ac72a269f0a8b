//! The client: it asks for changes of the cluster, writes and reads records, and remembers every answer.

pub(crate) mod transactional_producers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{PartitionKey, frames};
use controller::{ControllerResponse, Request as ControllerRequest, RequestError};
use host::Rng;
use metadata::decide::{
    AllocateProducerIds, CreateTopics, DeleteTopics, NewTopic, TopicDefaults, TopicSelector, UnregisterBroker,
};
use metadata::{Image, MetadataOp, Refusal, Reply};
use record::{BrokerId, Offset, ProducerId, Uuid};

use crate::client::transactional_producers::{TransactionRequest, TransactionalProducers, keyed_record};
use crate::invariants::committed_records::CommittedRecords;
use crate::invariants::violation::Violation;
use crate::network::packet::{MachineId, NewRecord, Packet, RecordContent, Request, Response};
use crate::node::preformed_cluster::CONTROLLERS;
use crate::topic_settings::{DURABLE, is_compacted, topic_configs};

/// The number of topics to which the client writes all the time.
const BUSY_TOPICS: usize = 3;
/// The largest number of topics in a cluster that an operator looks after.
const TOPICS_MAX: usize = 6;
/// The beginning of the names of topics whose records are acknowledged before they are on disk.
const CACHED: char = 'c';

/// The time for which a consumer waits for records.
const FETCH_WAIT: Duration = Duration::from_millis(500);

/// The client with its ledger.
#[derive(Debug, Default)]
pub(crate) struct Client {
    request_ids: u64,
    /// The controller to which the next request goes.
    target: MachineId,
    /// The requests without a response. A lost one may have taken effect.
    open: BTreeMap<u64, PendingRequest>,
    topics: BTreeMap<String, TopicStatus>,
    /// The first ids of the blocks of producer ids that were answered.
    blocks: BTreeSet<i64>,
    /// The confirmed records without a key: their partitions, offsets and values.
    records: Vec<(PartitionKey, Offset, u64)>,
    pub(crate) transactions: TransactionalProducers,
    /// The response to the latest request of a script, until the script takes it.
    pub(crate) scripted_response: Option<Response>,
    /// The number of changes that controllers have confirmed.
    pub(crate) confirmed: u64,
    /// The number of records that brokers have confirmed.
    pub(crate) written: usize,
}

#[derive(Clone, Debug)]
enum PendingRequest {
    Create(String),
    Delete(String),
    ProducerIds,
    Unregister,
    Write(NewRecord),
    Read(PartitionKey),
    /// A record of this transactional producer, or a request of its coordinator.
    Transaction(ProducerId),
    Scripted,
}

/// The answers that the client got about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TopicStatus {
    /// The creation was requested, but not confirmed.
    Unknown,
    Created(Uuid),
    /// The deletion was requested, so that the topic may exist or not.
    MaybeDeleted,
    Deleted,
}

impl Client {
    /// Returns the next request and its receiver; `None` if there is nothing sensible to ask for. With `makes_mistakes`
    /// the client also removes running brokers from the cluster.
    pub(crate) fn ask(&mut self, rng: &Rng, image: &Image, makes_mistakes: bool) -> Option<(MachineId, Packet)> {
        let (pending, request) = match rng.below(100) {
            0..25 => self.create(rng, &[1, 2, 3, 3]),
            25..35 => self.delete(rng)?,
            35..50 => allocate(rng, image)?,
            50..54 if makes_mistakes => unregister(image)?,
            _ => return None,
        };
        if !CONTROLLERS.contains(&self.target) {
            self.target = 1;
        }
        Some((self.target, self.send(pending, Request::Controller(ControllerRequest::Change(request)))))
    }

    /// Returns the next request for a cluster that an operator looks after. Its topics stay few, and survive the loss
    /// of a disk.
    pub(crate) fn ask_modestly(&mut self, rng: &Rng, image: &Image) -> Option<Packet> {
        let (pending, request) = match rng.below(100) {
            0..8 if image.topics().len() < TOPICS_MAX => self.create(rng, &[2, 3, 3]),
            8..11 => self.delete(rng)?,
            11..25 => allocate(rng, image)?,
            _ => return None,
        };
        Some(self.send(pending, Request::Controller(ControllerRequest::Change(request))))
    }

    fn send(&mut self, pending: PendingRequest, request: Request) -> Packet {
        self.request_ids += 1;
        self.open.insert(self.request_ids, pending);
        Packet::Request(self.request_ids, request)
    }

    fn create(&mut self, rng: &Rng, factors: &[i16]) -> (PendingRequest, MetadataOp) {
        let replication_factor = factors[rng.below(factors.len() as u64) as usize];
        // A single replica needs its disk.
        let is_durable = replication_factor == 1 || rng.below(2) == 0;
        let name = format!("{}{}", if is_durable { DURABLE } else { CACHED }, self.request_ids);
        self.topics.insert(name.clone(), TopicStatus::Unknown);
        let intent = creation(rng, &name, 1 + rng.below(3) as i32, replication_factor);
        (PendingRequest::Create(name), MetadataOp::CreateTopics(intent))
    }

    fn delete(&mut self, rng: &Rng) -> Option<(PendingRequest, MetadataOp)> {
        let (name, _) = any(rng, self.topics.iter().filter(|(_, status)| matches!(status, TopicStatus::Created(_))))?;
        let name = name.clone();
        self.topics.insert(name.clone(), TopicStatus::MaybeDeleted);
        let selector = TopicSelector { name: Some(name.clone()), id: Uuid::ZERO };
        Some((
            PendingRequest::Delete(name),
            MetadataOp::DeleteTopics(DeleteTopics { topics: vec![selector], keep: None }),
        ))
    }

    /// Returns a few records for busy partitions with one leader, and that leader; `None` if a partition has none.
    pub(crate) fn write(&mut self, rng: &Rng, image: &Image) -> Option<(MachineId, Packet)> {
        let keys: Vec<PartitionKey> = (0..=rng.below(3)).filter_map(|_| busy_partition(rng, image)).collect();
        let leader = leader_of(image, *keys.first()?)?;
        let record = |partition| NewRecord {
            partition,
            content: RecordContent::Plain(rng.next_u64()),
            waits_for_all: rng.below(4) > 0,
        };
        let records = keys.into_iter().filter(|key| leader_of(image, *key) == Some(leader)).map(record).collect();
        Some((leader, self.produce(records)))
    }

    /// Returns the requests for `records`, which arrive together.
    pub(crate) fn produce(&mut self, records: Vec<NewRecord>) -> Packet {
        let first = self.request_ids + 1;
        self.open.extend((first..).zip(records.iter().copied().map(PendingRequest::Write)));
        self.request_ids += records.len() as u64;
        Packet::Request(first, Request::Produce(records))
    }

    /// Returns a fetch at or near the end of a busy partition, and its receiver; `None` if the partition has no leader.
    pub(crate) fn read(
        &mut self,
        rng: &Rng,
        image: &Image,
        committed: &CommittedRecords,
    ) -> Option<(MachineId, Packet)> {
        let key = busy_partition(rng, image)?;
        let offset = Offset((committed.end(&key).0 - rng.below(2) as i64).max(0));
        let fetch = Request::Consume(frames::consumer_fetch(key, offset, FETCH_WAIT));
        Some((leader_of(image, key)?, self.send(PendingRequest::Read(key), fetch)))
    }

    /// Returns a record or a marker for a compacted topic, and its receiver; `None` if the partition has no leader.
    pub(crate) fn write_keyed(&mut self, rng: &Rng, image: &Arc<Image>, now: Duration) -> Option<(MachineId, Packet)> {
        if rng.below(3) > 0
            && let Some((producer, request)) = self.transactions.next(image, now, self.request_ids + 1)
        {
            let (leader, request) = match request {
                TransactionRequest::Produce(record) => {
                    (leader_of(image, record.partition)?, Request::Produce(vec![record]))
                }
                TransactionRequest::Marker(leader, frame) => (address_of(image, leader)?, Request::Marker(frame)),
            };
            return Some((leader, self.send(PendingRequest::Transaction(producer), request)));
        }

        let topic = any(rng, image.topics().iter().filter(|topic| is_compacted(&topic.name)))?;
        let key = (topic.id, topic.partitions().next()?.0);
        self.transactions.start(rng, key, now);
        self.write_to(image, key, keyed_record(rng, None))
    }

    /// Returns the request to write a record to a partition, and its receiver; `None` if the partition has no leader.
    pub(crate) fn write_to(
        &mut self,
        image: &Image,
        key: PartitionKey,
        content: RecordContent,
    ) -> Option<(MachineId, Packet)> {
        let record = NewRecord { partition: key, content, waits_for_all: true };
        Some((leader_of(image, key)?, self.produce(vec![record])))
    }

    /// Returns the packet for the `request` of a script, whose response goes to `scripted_response`.
    pub(crate) fn scripted_request(&mut self, request: Request) -> Packet {
        self.send(PendingRequest::Scripted, request)
    }

    /// Takes the response to a request.
    pub(crate) fn receive(
        &mut self,
        id: u64,
        response: Response,
        committed: &CommittedRecords,
        (rng, now): (&Rng, Duration),
    ) -> Result<(), Violation> {
        // The operator's requests and abandoned writes have no entry.
        let Some(pending) = self.open.remove(&id) else { return Ok(()) };
        match (pending, &response) {
            (PendingRequest::Write(record), Response::Produce(Some(offset))) => {
                self.written += 1;
                if let (RecordContent::Plain(value), true) = (record.content, record.waits_for_all) {
                    committed.check_acknowledged(&record.partition, *offset)?;
                    self.records.push((record.partition, *offset, value));
                }
            }
            (PendingRequest::Transaction(producer), _) => {
                self.transactions.receive((producer, id), &response, committed, (rng, now))?;
            }
            (PendingRequest::Scripted, _) => self.scripted_response = Some(response),
            (PendingRequest::Read(key), Response::Consume(batches)) => committed.check_fetched(&key, batches)?,
            (_, Response::Controller(Err(RequestError::NotController))) => self.target = self.target % 3 + 1,
            (pending, Response::Controller(Ok(ControllerResponse::Change(reply)))) => self.confirm(&pending, reply)?,
            _ => {}
        }
        Ok(())
    }

    fn confirm(&mut self, pending: &PendingRequest, reply: &Reply) -> Result<(), Violation> {
        self.confirmed += 1;
        match (pending, reply) {
            (PendingRequest::Create(name), Reply::CreateTopics(results)) => match &results[0].result {
                Ok(created) => drop(self.topics.insert(name.clone(), TopicStatus::Created(created.id))),
                Err(Refusal::TopicAlreadyExists(_)) => {
                    return Err(Violation(format!("the topic {name} was created twice for one request")));
                }
                // No broker could take the partitions.
                Err(_) => drop(self.topics.remove(name)),
            },
            (PendingRequest::Delete(name), Reply::DeleteTopics(results)) => match &results[0].result {
                Ok(_) => drop(self.topics.insert(name.clone(), TopicStatus::Deleted)),
                Err(refusal) => {
                    return Err(Violation(format!("the topic {name} was lost before its deletion: {refusal}")));
                }
            },
            (PendingRequest::ProducerIds, Reply::AllocateProducerIds(block)) if !self.blocks.insert(block.first.0) => {
                return Err(Violation(format!("the producer ids from {} on were given away twice", block.first)));
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks that the final metadata agree with all answers.
    pub(crate) fn check_topics(&self, image: &Image) -> Result<(), Violation> {
        for (name, status) in &self.topics {
            let found = image.topic(name).map(|topic| topic.id);
            match status {
                TopicStatus::Created(id) if found != Some(*id) => {
                    return Err(Violation(format!("the topic {name} was confirmed, but is lost")));
                }
                TopicStatus::Deleted if found.is_some() => {
                    return Err(Violation(format!("the deletion of the topic {name} was confirmed, but is lost")));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the confirmed records without a key whose topics still exist: their partitions, offsets and values.
    pub(crate) fn records<'c>(
        &'c self,
        image: &'c Arc<Image>,
    ) -> impl Iterator<Item = (PartitionKey, Offset, u64)> + 'c {
        self.records.iter().copied().filter(|(key, ..)| image.topic_by_id(key.0).is_some())
    }

    /// Forgets the confirmed records of a partition that was given up.
    pub(crate) fn forget_records(&mut self, partition: PartitionKey) {
        self.records.retain(|(key, ..)| *key != partition);
    }

    /// Stops waiting for the responses to the records written so far.
    pub(crate) fn abandon_writes(&mut self) {
        self.open.retain(|_, pending| !matches!(pending, PendingRequest::Write(_)));
    }

    /// Forgets all answers of controllers, because one continues alone and may lack decisions.
    pub(crate) fn forget_decisions(&mut self) {
        self.open.retain(|_, pending| matches!(pending, PendingRequest::Write(_) | PendingRequest::Transaction(_)));
        self.topics.clear();
        self.blocks.clear();
    }
}

/// Returns the request to create a topic. The name decides the configs.
pub(crate) fn creation(rng: &Rng, name: &str, num_partitions: i32, replication_factor: i16) -> CreateTopics {
    let mut id = [0; 16];
    rng.fill(&mut id);
    let topic = NewTopic {
        name: name.to_owned(),
        id: Uuid(id),
        num_partitions,
        replication_factor,
        assignments: Vec::new(),
        configs: topic_configs(name),
    };
    let defaults = TopicDefaults { num_partitions: 1, replication_factor: 1, grows: false };
    CreateTopics { topics: vec![topic], validate_only: false, unfit: Vec::new(), defaults, check_configs: |_| Ok(()) }
}

/// Returns a partition of one of the topics to which the client writes records without keys all the time.
fn busy_partition(rng: &Rng, image: &Image) -> Option<PartitionKey> {
    let plain = image.topics().iter().filter(|topic| !is_compacted(&topic.name));
    let (_, topic) = any(rng, plain.enumerate().filter(|(at, topic)| *at < BUSY_TOPICS || topic.name.contains('.')))?;
    Some((topic.id, any(rng, topic.partitions())?.0))
}

/// Returns the address of a partition's leader.
fn leader_of(image: &Image, key: PartitionKey) -> Option<MachineId> {
    address_of(image, image.topic_by_id(key.0)?.partition(key.1)?.leader?)
}

fn address_of(image: &Image, broker: BrokerId) -> Option<MachineId> {
    Some(MachineId::from(image.broker(broker)?.endpoints[0].port))
}

/// Requests a block of producer ids for a broker.
fn allocate(rng: &Rng, image: &Image) -> Option<(PendingRequest, MetadataOp)> {
    let broker = any(rng, image.brokers())?;
    let intent = AllocateProducerIds::new(broker.id, broker.epoch);
    Some((PendingRequest::ProducerIds, MetadataOp::AllocateProducerIds(intent)))
}

/// Removes a running broker without partitions from the cluster, as an operator may do by mistake.
fn unregister(image: &Image) -> Option<(PendingRequest, MetadataOp)> {
    let has_partitions = |id| {
        let mut partitions = image.topics().iter().flat_map(|topic| topic.partitions());
        partitions.any(|(_, partition)| partition.replicas.contains(&id))
    };
    let broker = image.brokers().find(|broker| !broker.fenced && !has_partitions(broker.id))?;
    Some((PendingRequest::Unregister, MetadataOp::UnregisterBroker(UnregisterBroker { id: broker.id })))
}

/// Returns one of `items`, or `None` if there are none.
pub(crate) fn any<T>(rng: &Rng, items: impl Iterator<Item = T>) -> Option<T> {
    let mut items: Vec<T> = items.collect();
    if items.is_empty() { None } else { Some(items.swap_remove(rng.below(items.len() as u64) as usize)) }
}
