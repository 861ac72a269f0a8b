//! Decodes one Produce request and checks its batches: the first step of Produce.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource, ResourceType};
use controller_runtime::peers::is_client_id;
use record::{Attributes, Compression, PartitionIndex, ProduceRules, Timestamp};
use replica_runtime::internal_topics::is_internal;
use replica_runtime::view::{HostedTopic, View};
use security::authorization::ClientAuthorization;
use security::quotas::ClientQuotaAllowances;
use smallvec::SmallVec;
use wire::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use wire::{DecodeError, ErrorCode, KafkaError, Reader, RequestHeader, Text};

use super::append::BulkAppends;
use super::batch_error::BatchError;
use super::batch_position::BatchPosition;
use super::pending_verifications::TransactionalProducer;
use super::requests::{PendingProducePartition, PendingProduceTopic, ProduceCall, ProduceRequests, ProducedBatchState};
use super::required_acks::RequiredAcks;
use super::schema_checks::SchemaCheck;
use super::transactional;
use crate::call::Responder;
use crate::clients::activity::tracker::{ConnectionTracker, WrittenBatches};
use crate::clients::deferred_batches::BatchOrder;
use crate::node::Node;

/// The first version of Produce that names topics by id.
const TOPIC_IDS_FROM: i16 = 13;

/// The facts about a turn and its connection on which the checks of produced batches depend.
pub struct ProduceValidationContext<'t> {
    /// The state that all handlers share.
    pub node: &'t Node,
    /// The cluster metadata and the open partitions when the requests were read from the connection.
    pub view: &'t View,
    /// The index of the connection's listener. A response may contain addresses of that listener.
    pub listener: usize,
    /// The time at which the turn began, in milliseconds since 1970.
    pub now: Timestamp,
    /// `true` when the client's software is known to write the correct largest timestamp to the header of each batch,
    /// so that the broker need not read the records to find it.
    pub has_valid_headers: bool,
    /// The authorization of the client that has sent the request.
    pub authorization: ClientAuthorization,
    /// The limits of the client; `None` without limits.
    pub limits: Option<Arc<ClientQuotaAllowances>>,
    /// The counters of the connection's traffic.
    pub tracker: &'t ConnectionTracker,
}

/// Decodes a Produce request, adds it to `requests`, and adds its valid batches to `appends`. The added request has the
/// reason for each batch that was refused.
pub fn request<'f>(
    context: &ProduceValidationContext<'_>,
    header: &RequestHeader<'f>,
    body: Reader<'f>,
    requests: &mut ProduceRequests<'f>,
    appends: &mut BulkAppends<'f>,
) -> Result<(), DecodeError> {
    let version = header.api_version;
    let request: ProduceRequest<'f> = wire::decode_request(body, version)?;
    let transaction = transactional::check(&request, &context.authorization);
    let fields = ProduceRequestFields::new(&request, version, RequiredAcks::of(request.acks, context.node));
    // Each part is filled in its final place, because these values are too large to be moved cheaply.
    let call = requests.push_mut(ProduceCall {
        responder: Responder::new(header).limited(context.limits.clone()),
        listener: context.listener,
        acks: request.acks,
        required_acks: fields.required_acks,
        timeout: fields.required_acks.timeout(Duration::from_millis(request.timeout_ms.try_into().unwrap_or(0))),
        topics: SmallVec::with_capacity(request.topic_data.len()),
    });
    for data in request.topic_data.iter() {
        let topic = transaction.clone().and_then(|()| find_topic(context, &data, header));
        let topic = topic.and_then(|topic| check_acks(request.acks).map(|()| topic));
        let topic = topic.and_then(|topic| check_writable(topic, header.client_id, &context.authorization));
        let partitions = SmallVec::with_capacity(data.partition_data.len());
        let pending = PendingProduceTopic { name: Cow::Borrowed(data.name), id: data.topic_id, partitions };
        let (pending, mut written) = (call.topics.push_mut(pending), WrittenBatches::default());
        for data in data.partition_data.iter() {
            let gathered = gather(context, &fields, &topic, &data, appends, &mut written);
            let batch = gathered.map_or_else(ProducedBatchState::refused, ProducedBatchState::Checked);
            pending.partitions.push(PendingProducePartition { index: data.index, batch });
        }
        // Before the append, because the client may be gone when the response is due.
        if let (Ok(topic), 1..) = (&topic, written.bytes) {
            context.tracker.wrote(&topic.name, written);
        }
    }
    Ok(())
}

/// Checks the batch of one partition, and adds it to `appends` and to `written`.
fn gather<'f>(
    context: &ProduceValidationContext<'_>,
    fields: &ProduceRequestFields<'_>,
    topic: &Result<&HostedTopic, KafkaError>,
    data: &PartitionProduceData<'f>,
    appends: &mut BulkAppends<'f>,
    written: &mut WrittenBatches,
) -> Result<BatchPosition, BatchError> {
    let partition = topic.as_ref().map_err(KafkaError::clone)?.partition(PartitionIndex(data.index))?;
    // Before the append, so that NOT_ENOUGH_REPLICAS means that nothing was written.
    fields.required_acks.check(partition, context.view.image(), context.node)?;
    let records = data.records.as_ref().and_then(wire::Records::bytes).unwrap_or_default();
    let (rules, validation) = partition.rules_for_clients(context.now);
    let rules = ProduceRules { headers_are_valid: context.has_valid_headers, ..rules };
    let batch = record::validate(records, &rules)
        .map_err(|invalid| BatchError::invalid(&invalid, records, &rules, &mut appends.faults, partition))?;
    fields.check_attributes(batch.header().attributes)?;
    let header = *batch.header();
    written.records += u64::from(header.record_count.unsigned_abs());
    written.bytes += records.len() as u64;
    let topic = &topic.as_ref().map_err(KafkaError::clone)?.name;
    let add = |appends: &mut BulkAppends<'f>| {
        let position = appends.add(partition, batch, &rules)?;
        if let Some(validation) = validation {
            let order = BatchOrder::of(partition.topic_id(), partition.index(), &header);
            let check = SchemaCheck { topic: Arc::clone(topic), validation, order };
            if !check.passes_at_once(context.node, appends.schema_ids(position), !appends.schema_checks.is_empty()) {
                appends.schema_checks.push((position, check));
            }
        }
        Ok(position)
    };
    let Some(producer) = fields.transactional_producer(header.attributes) else { return add(appends) };
    let (id, epoch, first_sequence) = (header.producer_id, header.producer_epoch, producer.first_sequence(&header));
    // Before the coordinator is asked, so that the append notices a marker that arrives in between (KIP-890).
    let verification_guard = partition.begin_verification(id, epoch, first_sequence, context.now);
    let verification_guard = verification_guard.map_err(|error| BatchError::out_of_sequence(&error, partition))?;
    let position = add(appends)?;
    if let Some(verification_guard) = verification_guard {
        appends.verifications.add(producer, &header, (topic, partition), verification_guard, position);
    }
    Ok(position)
}

/// The fields of a Produce request on which the checks of its batches depend.
struct ProduceRequestFields<'r> {
    version: i16,
    required_acks: RequiredAcks,
    transactional_id: Option<&'r str>,
}

impl<'r> ProduceRequestFields<'r> {
    fn new(request: &ProduceRequest<'r>, version: i16, required_acks: RequiredAcks) -> ProduceRequestFields<'r> {
        ProduceRequestFields { version, required_acks, transactional_id: request.transactional_id }
    }

    fn check_attributes(&self, attributes: Attributes) -> Result<(), KafkaError> {
        // Without the id, neither the ACLs nor the coordinator could be asked about the transaction.
        if attributes.is_transactional() && self.transactional_id.is_none() {
            return Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED.into());
        }
        // As in Apache Kafka, zstd needs at least version 7 of Produce (KIP-110).
        if self.version < 7 && attributes.compression() == Ok(Compression::Zstd) {
            return Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE.into());
        }
        Ok(())
    }

    /// Returns the producer of a batch that belongs to a transaction; `None` for other batches.
    fn transactional_producer(&self, attributes: Attributes) -> Option<TransactionalProducer<'r>> {
        let transactional_id = self.transactional_id.filter(|_| attributes.is_transactional())?;
        Some(TransactionalProducer { transactional_id, version: self.version })
    }
}

fn check_acks(acks: i16) -> Result<(), KafkaError> {
    match acks {
        -1..=1 => Ok(()),
        _ => Err(ErrorCode::INVALID_REQUIRED_ACKS.into()),
    }
}

/// Returns the topic if the client may write to it: only clients with the id `__admin_client` may write to internal
/// topics, as in Apache Kafka. Everybody can choose that id, so the client must also be allowed to alter the cluster.
fn check_writable<'v>(
    topic: &'v HostedTopic,
    client_id: Option<Text<'_>>,
    authorization: &ClientAuthorization,
) -> Result<&'v HostedTopic, KafkaError> {
    let is_admin =
        || client_id == Some("__admin_client".into()) && authorization.may(Operation::Alter, Resource::CLUSTER);
    match is_internal(&topic.name) && !is_admin() {
        true => Err(KafkaError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, "clients cannot append to an internal topic")),
        false => Ok(topic),
    }
}

/// Returns the topic of which the client sends records. The client must be allowed to write to it.
fn find_topic<'v>(
    context: &ProduceValidationContext<'v>,
    data: &TopicProduceData<'_>,
    header: &RequestHeader<'_>,
) -> Result<&'v HostedTopic, KafkaError> {
    let ProduceValidationContext { view, authorization, .. } = context;
    if header.api_version >= TOPIC_IDS_FROM {
        // ACLs name topics, so an id has to be resolved first.
        let topic = view.topic_by_id(data.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        if view.authorizer().is_some() && !is_write_of_node(context, header, topic) {
            authorization.check(Operation::Write, Resource::topic(&topic.name))?;
        }
        return Ok(topic);
    }
    // Before the lookup, so that the error doesn't tell a denied client whether the topic exists.
    authorization.check(Operation::Write, Resource::topic(data.name))?;
    view.topic(data.name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into())
}

/// Returns whether another node writes dead letters or its audit log. It would need no permission if it led the
/// partition.
fn is_write_of_node(context: &ProduceValidationContext<'_>, header: &RequestHeader<'_>, topic: &HostedTopic) -> bool {
    let (config, image) = (&context.node.config, context.view.image());
    let takes_letters = || topic.open_partitions().any(|partition| partition.takes_dead_letters());
    header.client_id.and_then(Text::as_str).is_some_and(is_client_id)
        && config.listeners[context.listener].name == config.cluster.listener_between_brokers
        && image.brokers().nth(1).is_some()
        && (config.audit.topic.as_deref() == Some(&*topic.name) || takes_letters())
        // Without an ACL on the cluster, `allow.everyone.if.no.acl.found` gives ClusterAction to every client.
        && image.acls().of_resource(ResourceType::Cluster, None).next().is_some()
        && context.authorization.may(Operation::ClusterAction, Resource::CLUSTER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transactions_and_zstd_are_checked_against_the_request() {
        let refused = |attributes, version, transactional_id| {
            let fields = ProduceRequestFields { version, required_acks: RequiredAcks::InSync, transactional_id };
            fields.check_attributes(Attributes(attributes)).err().map(|error| error.code)
        };
        let code = |attributes, version| refused(attributes, version, None);
        assert_eq!(code(0x10, 9), Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED));
        assert_eq!((refused(0x10, 9, Some("t")), refused(0, 9, Some("t"))), (None, None));
        assert_eq!(code(4, 6), Some(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE));
        assert_eq!((code(4, 7), code(3, 3), code(0, 3)), (None, None, None));
    }
}
