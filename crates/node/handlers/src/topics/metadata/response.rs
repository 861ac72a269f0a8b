//! Builds the response to a Metadata request from one view of the cluster.

use access::{Operation, Resource};
use api::call::{Call, EncodedResponse, Responder};
use api::listener_view::ListenerClusterView;
use api::node::Node;
use net::Outbox;
use record::{BrokerId, PartitionIndex, Uuid};
use replica_runtime::internal_topics::is_internal;
use replica_runtime::view::View;
use security::authorization::ClientAuthorization;
use wire::messages::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use wire::{Array, ErrorCode, KafkaError};

/// A topic that a Metadata request names, by its name or its id.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum RequestedTopic {
    Name(String),
    Id(Uuid),
}

/// A topic that could not be created for a Metadata request, with the error for the client.
pub struct AutoTopicCreationFailure {
    /// The name of the topic that could not be created.
    pub name: String,
    /// The reason why the topic could not be created, as an error for the client.
    pub error: KafkaError,
}

/// The parts of a Metadata request that its response depends on. They are copies, because the request is gone when
/// missing topics have been created.
pub struct MetadataQuery {
    responder: Responder,
    /// The index of the listener at which the request arrived. The response contains the addresses of that listener.
    listener: usize,
    /// The topics that the client requests; `None` for all topics.
    topics: Option<Vec<RequestedTopic>>,
    authorization: ClientAuthorization,
    /// `true` if the response says what the client may do with the cluster.
    has_cluster_operations: bool,
    /// `true` if the response says what the client may do with each topic.
    has_topic_operations: bool,
}

/// The response to a Metadata request.
pub struct MetadataAnswer {
    response: EncodedResponse,
    /// The name of the first topic with an error.
    failed_topic: Option<String>,
}

impl MetadataQuery {
    /// Copies the parts of a Metadata request that its response needs. `topics` are the requested ones; `None` for all.
    pub fn new(call: &Call<'_>, request: &MetadataRequest<'_>, topics: Option<Vec<RequestedTopic>>) -> MetadataQuery {
        MetadataQuery {
            responder: call.responder(),
            listener: call.connection.listener,
            topics,
            authorization: call.authorization(),
            has_cluster_operations: request.include_cluster_authorized_operations,
            has_topic_operations: request.include_topic_authorized_operations,
        }
    }

    /// Returns the topic names in the request; none when it has ids or requests all topics.
    pub fn topic_names(&self) -> impl Iterator<Item = &String> {
        self.topics.iter().flatten().filter_map(|topic| match topic {
            RequestedTopic::Name(name) => Some(name),
            RequestedTopic::Id(_) => None,
        })
    }

    /// Splits the names of `missing` topics into those that the client may create, and failures for the others. Names
    /// that the client may not describe are in neither, because the response doesn't tell that the topics are missing.
    pub fn creatable(&self, mut missing: Vec<String>) -> (Vec<String>, Vec<AutoTopicCreationFailure>) {
        missing.retain(|name| self.authorization.may(Operation::Describe, Resource::topic(name)));
        if self.authorization.may(Operation::Create, Resource::CLUSTER) {
            return (missing, Vec::new());
        }
        let (mut creatable, mut refused) = (Vec::new(), Vec::new());
        for name in missing {
            match self.authorization.check(Operation::Create, Resource::topic(&name)) {
                Ok(()) => creatable.push(name),
                Err(error) => refused.push(AutoTopicCreationFailure { name, error: error.into() }),
            }
        }
        (creatable, refused)
    }

    /// Responds with the brokers and the requested topics in `view`. `failures` are the topics that could not be
    /// created.
    pub fn respond(&self, node: &Node, view: &View, failures: &[AutoTopicCreationFailure], outbox: &mut Outbox) {
        self.send(self.answer(node, view, failures), outbox);
    }

    /// Returns whether the client requests all topics.
    pub fn is_for_all_topics(&self) -> bool {
        self.topics.is_none()
    }

    /// Writes a response to the outbox.
    pub fn send(&self, answer: MetadataAnswer, outbox: &mut Outbox) {
        self.responder.send(&answer.response, outbox);
        // A client that may not describe its topic gets no further than this request.
        if let Some(topic) = answer.failed_topic.filter(|_| outbox.notes().errors().is_some()) {
            outbox.notes().explain_error(&topic, None);
        }
    }

    /// Builds the response for [`MetadataQuery::send`].
    pub fn answer(&self, node: &Node, view: &View, failures: &[AutoTopicCreationFailure]) -> MetadataAnswer {
        let cluster = ListenerClusterView::new(view, node, self.listener);
        let cluster_id = view.image().cluster_id().to_string();
        let mut topics = self.topics(cluster, failures);
        // Such a node gets no new metadata, so it can't tell that a topic is missing.
        if node.cluster.stalled_disks.is_hung(node.config.node_id, node.clock.monotonic()) {
            let missing = topics.iter_mut().filter(|topic| topic.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            missing.for_each(|topic| topic.error_code = ErrorCode::LEADER_NOT_AVAILABLE);
        }
        let response = MetadataResponse {
            brokers: brokers(cluster),
            cluster_id: Some(&cluster_id),
            controller_id: cluster.controller().0,
            topics: topics.into(),
            cluster_authorized_operations: self.authorization.operations_on_cluster(self.has_cluster_operations),
            ..Default::default()
        };
        let has_error = |topic: &MetadataResponseTopic<'_>| {
            !topic.error_code.is_none() || topic.partitions.iter().any(|partition| !partition.error_code.is_none())
        };
        let failed_topic = response.topics.iter().find(has_error).map(|topic| topic.name.unwrap_or_default().into());
        MetadataAnswer { response: self.responder.encode(&response), failed_topic }
    }

    fn topics<'v>(
        &'v self,
        cluster: ListenerClusterView<'v>,
        failures: &'v [AutoTopicCreationFailure],
    ) -> Vec<MetadataResponseTopic<'v>> {
        match &self.topics {
            None => {
                let topics = cluster.view().image().topics().iter();
                let known =
                    topics.filter(|topic| self.authorization.may(Operation::Describe, Resource::topic(&topic.name)));
                known.map(|topic| self.existing_topic(cluster, topic)).collect()
            }
            Some(topics) => topics.iter().map(|topic| self.requested_topic(cluster, topic, failures)).collect(),
        }
    }

    /// Describes a topic that the request names. A client without permission to describe it doesn't learn from the
    /// error that it exists.
    fn requested_topic<'v>(
        &'v self,
        cluster: ListenerClusterView<'v>,
        requested: &'v RequestedTopic,
        failures: &[AutoTopicCreationFailure],
    ) -> MetadataResponseTopic<'v> {
        let image = cluster.view().image();
        let check = |name| self.authorization.check(Operation::Describe, Resource::topic(name));
        match requested {
            RequestedTopic::Name(name) => match (check(name), image.topic(name)) {
                (Err(error), _) => failed_topic(Some(name), Uuid::ZERO, error),
                (Ok(()), Some(topic)) => self.existing_topic(cluster, topic),
                (Ok(()), None) => MetadataResponseTopic {
                    topic_authorized_operations: self.topic_operations(name),
                    ..failed_topic(Some(name), Uuid::ZERO, missing_name_error(name, failures))
                },
            },
            RequestedTopic::Id(id) => match image.topic_by_id(*id).map(|topic| (check(&topic.name), topic)) {
                None => failed_topic(None, *id, ErrorCode::UNKNOWN_TOPIC_ID),
                Some((Err(error), _)) => failed_topic(None, *id, error),
                Some((Ok(()), topic)) => self.existing_topic(cluster, topic),
            },
        }
    }

    fn topic_operations(&self, name: &str) -> i32 {
        self.authorization.operations(self.has_topic_operations, Resource::topic(name))
    }

    fn existing_topic<'v>(
        &self,
        cluster: ListenerClusterView<'v>,
        topic: &'v metadata::Topic,
    ) -> MetadataResponseTopic<'v> {
        let hosted = cluster.view().topic_by_id(topic.id);
        let partitions = topic.partitions().map(|(index, partition)| {
            let leader = cluster.leader(hosted, index, partition);
            let offline = cluster.offline_replicas(hosted, index, partition);
            describe(index, partition, leader.map_err(|error| self.leader_error(error)), offline)
        });
        MetadataResponseTopic {
            name: Some(&topic.name),
            topic_id: topic.id,
            is_internal: is_internal(&topic.name),
            partitions: partitions.collect(),
            topic_authorized_operations: self.topic_operations(&topic.name),
            ..Default::default()
        }
    }

    /// Returns the error code for a partition without a leader that the client can reach. As in Apache Kafka, versions
    /// before 6 don't know LISTENER_NOT_FOUND.
    fn leader_error(&self, error: ErrorCode) -> ErrorCode {
        if self.responder.version() < 6 { ErrorCode::LEADER_NOT_AVAILABLE } else { error }
    }
}

/// Returns the brokers that are in service, or all if none is, as after a power failure. librdkafka forgets each broker
/// that a response lacks, and without any it may never connect again.
fn brokers(cluster: ListenerClusterView<'_>) -> Array<'_, MetadataResponseBroker<'_>> {
    let are_all_fenced = cluster.brokers().all(|(broker, _)| broker.fenced);
    let listed = cluster.brokers().filter(|(broker, _)| !broker.fenced || are_all_fenced);
    let brokers = listed.map(|(broker, endpoint)| MetadataResponseBroker {
        node_id: broker.id.0,
        host: &endpoint.host,
        port: i32::from(endpoint.port),
        rack: broker.rack.as_deref(),
    });
    brokers.collect()
}

fn missing_name_error(name: &str, failures: &[AutoTopicCreationFailure]) -> ErrorCode {
    if metadata::check_topic_name(name).is_err() {
        return ErrorCode::INVALID_TOPIC_EXCEPTION;
    }
    let failure = failures.iter().find(|failure| failure.name == name);
    failure.map_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, |failure| failure.error.code)
}

fn failed_topic(name: Option<&str>, topic_id: Uuid, error_code: ErrorCode) -> MetadataResponseTopic<'_> {
    MetadataResponseTopic { error_code, name, topic_id, ..Default::default() }
}

/// Describes a partition for a Metadata response: with its leader, or the reason why clients cannot reach one.
fn describe(
    index: PartitionIndex,
    partition: &metadata::Partition,
    leader: Result<BrokerId, ErrorCode>,
    offline_replicas: Array<'static, i32>,
) -> MetadataResponsePartition<'static> {
    MetadataResponsePartition {
        error_code: leader.err().unwrap_or(ErrorCode::NONE),
        partition_index: index.0,
        leader_id: leader.unwrap_or(BrokerId::NONE).0,
        leader_epoch: partition.leader_epoch.0,
        replica_nodes: partition.replicas.iter().map(|id| id.0).collect(),
        isr_nodes: partition.isr.iter().map(|id| id.0).collect(),
        offline_replicas,
    }
}
