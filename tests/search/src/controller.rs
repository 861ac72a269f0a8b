//! The cluster metadata, and the requests with which the controller changes them.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use controller_runtime::peers::replica_reports::isr_changes::outcome_of_result;
use metadata::decide::{
    AlterPartitions, CreateTopics, ElectLeaders, ElectionType, FenceBroker, NewTopic, ProposedIsrChange,
    ReassignReplicas, Reassignment, RecoverPartitions, RegisterBroker, ReplaceSuspectedBrokers, ReplicaAssignment,
    ReplicaLog, TopicDefaults, TopicReplicationDefaults, UnfenceBroker,
};
use metadata::features::{BOOTSTRAP_FEATURES, LATEST_LEVEL, OTTLA_FEATURE, bootstrap_records};
use metadata::records::FeatureRange;
use metadata::{Broker, Endpoint, Image, LogEnd, MetadataOp, Partition, Reply, SecurityProtocol};
use record::{BrokerId, Offset, PartitionIndex, Uuid};
use replica::{IsrAlteration, IsrAlterationOutcome};

use crate::interned::{Interned, Interner};
use crate::log::Log;
use crate::memo::Memo;

/// The brokers, each of which has a replica. The first one is the preferred leader.
pub(crate) const BROKERS: [BrokerId; 3] = [BrokerId(0), BrokerId(1), BrokerId(2)];
/// The topic's `min.insync.replicas`.
pub(crate) const MIN_ISR: u32 = 2;

const CLUSTER: Uuid = Uuid([1; 16]);
const TOPIC: Uuid = Uuid([7; 16]);
const INDEX: PartitionIndex = PartitionIndex(0);
const DEFAULTS: TopicReplicationDefaults =
    TopicReplicationDefaults { node: BrokerId::NONE, unclean_leader_election: false, min_insync_replicas: MIN_ISR };

/// The cluster metadata. Their end offset rises only with a registration, whose broker epoch it is. So two histories
/// with the same result lead to the same state.
#[derive(Debug)]
pub(crate) struct Metadata {
    pub(crate) image: Image,
    // Copies of the parts of the image that each state is asked for.
    partition: Partition,
    brokers: [Arc<Broker>; BROKERS.len()],
}

/// A cause for the controller to decide.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Request {
    /// The session of a broker has expired.
    Fence(BrokerId),
    /// A fenced broker has opened its log, and sends a heartbeat.
    Unfence(BrokerId),
    /// A broker has missed heartbeats, but its session has not expired.
    Suspect(BrokerId),
    ElectPreferredLeader,
    /// An operator makes a replica in sync the preferred leader, and elects it. The ISR stays as it is.
    MoveLeader(BrokerId),
    /// The process with the number `process` has started on a broker, after a power failure or for the first time.
    Register {
        broker: BrokerId,
        process: u8,
    },
    /// The replicas of a partition without a leader have described their logs.
    CompareLogs(Vec<DescribedLog>),
    ChangeIsr {
        request: IsrRequest,
        /// `true` if the controller suspects all followers that would join, and so refuses them.
        suspects_followers: bool,
    },
}

/// The AlterPartition request of a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct IsrRequest {
    pub(crate) broker: BrokerId,
    pub(crate) broker_epoch: i64,
    pub(crate) alteration: IsrAlteration,
}

/// The log of a replica that has applied the newest leader epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct DescribedLog {
    pub(crate) broker: BrokerId,
    pub(crate) log: Log,
    pub(crate) high_watermark: Offset,
    pub(crate) is_intact: bool,
}

/// The result of a [`Request`].
#[derive(Clone)]
pub(crate) struct Decision {
    pub(crate) metadata: Interned<Metadata>,
    /// The response to [`Request::ChangeIsr`].
    pub(crate) outcome: Option<IsrAlterationOutcome>,
}

/// The controller. Equal requests on equal metadata have equal results, so it decides on each pair only once.
#[derive(Default)]
pub(crate) struct Controller {
    versions: Interner<Metadata>,
    decisions: Memo<(Interned<Metadata>, Request), Decision>,
}

impl Metadata {
    fn new(image: Image) -> Metadata {
        let topic = image.topic_by_id(TOPIC).expect("the topic is never deleted");
        Metadata {
            partition: topic.partition(INDEX).expect("the topic has a partition").clone(),
            brokers: BROKERS.map(|id| image.broker(id).expect("no broker is removed").clone()),
            image,
        }
    }

    pub(crate) fn partition(&self) -> &Partition {
        &self.partition
    }

    pub(crate) fn broker(&self, id: BrokerId) -> &Broker {
        &self.brokers[id.0 as usize]
    }

    /// Returns whether `process` is the latest process that has registered on the broker `id`.
    pub(crate) fn has_registered(&self, id: BrokerId, process: u8) -> bool {
        self.broker(id).incarnation == incarnation(id, process)
    }
}

impl Hash for Metadata {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // The text has all fields, also those that the metadata get later.
        format!("{:?} {:?}", self.partition, self.brokers).hash(state);
    }
}

impl Controller {
    /// Returns the metadata of a new cluster, in which all brokers serve and all replicas are in sync.
    pub(crate) fn bootstrap(&self) -> Interned<Metadata> {
        let features = bootstrap_records(BOOTSTRAP_FEATURES);
        let mut image = Image::restore(CLUSTER, LogEnd::START, &features).expect("a new cluster has these features");
        for broker in BROKERS {
            image = commit(&image, &registration(&image, broker, 0)).0;
            let epoch = image.broker(broker).expect("the broker has registered").epoch;
            image = commit(&image, &MetadataOp::UnfenceBroker(UnfenceBroker { id: broker, epoch })).0;
        }
        self.versions.intern(Metadata::new(commit(&image, &topic_creation()).0))
    }

    pub(crate) fn decide(&self, metadata: &Interned<Metadata>, request: Request) -> Decision {
        let key = (metadata.clone(), request);
        self.decisions.get_or_compute(key, |(metadata, request)| self.decide_anew(metadata, request))
    }

    fn decide_anew(&self, metadata: &Metadata, request: &Request) -> Decision {
        let before = match request {
            Request::MoveLeader(id) => &commit(&metadata.image, &move_to_front(*id)).0,
            _ => &metadata.image,
        };
        let (image, reply) = commit(before, &operation(metadata, request));
        let outcome = match (request, reply) {
            (Request::ChangeIsr { request, .. }, Some(Reply::AlterPartitions(mut results))) => {
                Some(outcome_of_result(results.remove(0), &request.alteration))
            }
            // The controller has refused the whole request, which the leader then repeats.
            (Request::ChangeIsr { .. }, _) => Some(IsrAlterationOutcome::Retry),
            _ => None,
        };

        Decision { metadata: self.versions.intern(Metadata::new(image)), outcome }
    }
}

/// Returns `image` after the controller's decision on `operation`, with the reply unless it is a refusal.
fn commit(image: &Image, operation: &MetadataOp) -> (Image, Option<Reply>) {
    let mut next = image.clone();
    let Ok(decision) = metadata::decide(image, &DEFAULTS, operation) else { return (next, None) };
    for record in &decision.records {
        next.apply(record).expect("the records were decided from this image");
    }

    if matches!(operation, MetadataOp::RegisterBroker(_)) {
        next = next.at(LogEnd { offset: image.end().offset + 1, ..image.end() });
    }
    (next, Some(decision.reply))
}

fn operation(metadata: &Metadata, request: &Request) -> MetadataOp {
    match request {
        Request::Fence(id) => MetadataOp::FenceBroker(FenceBroker { id: *id, epoch: metadata.broker(*id).epoch }),
        Request::Unfence(id) => MetadataOp::UnfenceBroker(UnfenceBroker { id: *id, epoch: metadata.broker(*id).epoch }),
        Request::Suspect(id) => MetadataOp::ReplaceSuspectedBrokers(suspicion(vec![*id])),
        Request::ElectPreferredLeader | Request::MoveLeader(_) => MetadataOp::ElectLeaders(ElectLeaders {
            election_type: ElectionType::Preferred,
            partitions: None,
            logs: Default::default(),
        }),
        Request::Register { broker, process } => registration(&metadata.image, *broker, *process),
        Request::CompareLogs(described) => {
            let logs = described.iter().map(|described| replica_log(metadata, described)).collect();
            let recovery = RecoverPartitions { logs: [((TOPIC, INDEX), logs)].into(), ..Default::default() };
            MetadataOp::RecoverPartitions(recovery)
        }
        Request::ChangeIsr { request, suspects_followers } => {
            let IsrAlteration { leader_epoch, partition_epoch, isr } = request.alteration.clone();
            let change = ProposedIsrChange {
                topic_id: TOPIC,
                index: INDEX,
                leader_epoch,
                partition_epoch,
                isr,
                leader_recovery_state: 0,
            };
            let mut request = AlterPartitions {
                broker: request.broker,
                broker_epoch: request.broker_epoch,
                partitions: vec![change],
            };
            if *suspects_followers {
                request.bar(&metadata.image, &DEFAULTS, &suspicion(BROKERS.into()));
            }
            MetadataOp::AlterPartitions(request)
        }
    }
}

/// Returns the reassignment that makes `broker` the first replica.
fn move_to_front(broker: BrokerId) -> MetadataOp {
    let mut replicas = BROKERS.to_vec();
    replicas.sort_by_key(|id| *id != broker);
    let partitions = vec![Reassignment { topic: "t".into(), index: INDEX, replicas: Some(replicas) }];
    MetadataOp::ReassignReplicas(ReassignReplicas { partitions, may_change_factor: false, chooses_factor: false })
}

fn suspicion(suspects: Vec<BrokerId>) -> ReplaceSuspectedBrokers {
    ReplaceSuspectedBrokers { suspects, stalled: Vec::new() }
}

fn replica_log(metadata: &Metadata, described: &DescribedLog) -> ReplicaLog {
    ReplicaLog {
        broker: described.broker,
        broker_epoch: metadata.broker(described.broker).epoch,
        leader_epoch: metadata.partition().leader_epoch,
        start: Offset(0),
        end: described.log.end(),
        high_watermark: described.high_watermark,
        epochs: described.log.epoch_starts(),
        is_intact: described.is_intact,
        is_damaged: false,
    }
}

fn incarnation(broker: BrokerId, process: u8) -> Uuid {
    let mut id = [process; 16];
    id[..4].copy_from_slice(&broker.0.to_be_bytes());
    Uuid(id)
}

fn registration(image: &Image, broker: BrokerId, process: u8) -> MetadataOp {
    let own_features = [("eligible.leader.replicas.version", 1), (OTTLA_FEATURE, LATEST_LEVEL)];
    let features = BOOTSTRAP_FEATURES.iter().chain(&own_features).map(|(name, level)| FeatureRange {
        name: (*name).into(),
        min_supported_version: 0,
        max_supported_version: *level,
    });
    let endpoint = Endpoint {
        listener: "PLAINTEXT".into(),
        host: "node".into(),
        port: 9092,
        security_protocol: SecurityProtocol::Plaintext,
    };

    MetadataOp::RegisterBroker(RegisterBroker {
        id: broker,
        cluster_id: CLUSTER,
        incarnation: incarnation(broker, process),
        endpoints: vec![endpoint],
        features: features.collect(),
        log_dirs: vec![incarnation(broker, u8::MAX)],
        // No process shuts down gracefully, but each one finds the log directory of the one before.
        previous_epoch: -1,
        continued_epoch: image.broker(broker).map_or(-1, |known| known.epoch),
        applied: None,
        rollback_noticed_ms: None,
        rack: None,
        previous_is_gone: true,
        is_other_controller: false,
    })
}

fn topic_creation() -> MetadataOp {
    let topic = NewTopic {
        name: "t".to_owned(),
        id: TOPIC,
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![ReplicaAssignment { index: INDEX, replicas: BROKERS.into() }],
        configs: Vec::new(),
    };
    MetadataOp::CreateTopics(CreateTopics {
        topics: vec![topic],
        validate_only: false,
        unfit: Vec::new(),
        defaults: TopicDefaults { num_partitions: 1, replication_factor: 3, grows: false },
        check_configs: |_| Ok(()),
    })
}
