//! WriteTxnMarkers (key 27), versions 1-2: writes the ends of transactions to partitions. Coordinators on other brokers
//! send it, and tools that abort a hanging transaction. v2 the version of the transaction (KIP-1228).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use coordinator_runtime::transactions::{WrittenTxnMarker, mark};
use net::Outbox;
use record::{
    LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult,
};
use security::authorization::ClientAuthorization;
use storage::TransactionEnd;
use wire::ErrorCode;
use wire::messages::write_txn_markers::{
    SeenLogEnd, WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

/// The client ids of coordinators begin or end with these texts: those of Ottla, and those of Apache Kafka in a mixed
/// cluster.
const COORDINATORS: (&str, &str) = ("ottla-transactions-", "-txn-marker-sender");

/// The results by producer id, topic and partition.
type MarkerErrorCodes = BTreeMap<i64, BTreeMap<Arc<str>, BTreeMap<i32, ErrorCode>>>;

/// Writes the markers, and responds when they are safe. The sender needs CLUSTER_ACTION or ALTER on the cluster.
pub fn handle(call: &Call<'_>, request: WriteTxnMarkersRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let now = Timestamp(call.node.clock.stamp_ms());
    let responder = call.responder();
    let authorization = call.authorization();
    // `may` first, so that a broker, which needs only CLUSTER_ACTION, causes no denial in the logs.
    let checked = match authorization.may(Operation::Alter, Resource::CLUSTER) {
        true => Ok(()),
        false => authorization.check(Operation::ClusterAction, Resource::CLUSTER),
    };
    if !is_from_coordinator(call, &authorization) {
        note_topics(&authorization, &request);
    }
    // All markers are written before the first wait, so that their partitions replicate at the same time.
    let mut written = Vec::new();
    for marker in &request.markers {
        let end = end_of(&marker);
        for topic in &marker.topics {
            let name: Arc<str> = topic.name.into();
            let mut seen_ends = topic.seen_ends.iter();
            for index in topic.partition_indexes.iter() {
                let seen = seen_ends.next();
                let marked = checked.and_then(|()| write(call, (&name, PartitionIndex(index)), end, seen, now));
                written.push((marker.producer_id, Arc::clone(&name), index, marked));
            }
        }
    }
    let mut results: MarkerErrorCodes =
        request.markers.iter().map(|marker| (marker.producer_id, BTreeMap::new())).collect();
    HandlerResult::later(async move {
        for (producer, topic, index, marked) in written {
            let committed = match marked {
                // The coordinator never sends an acknowledged marker again, so it must survive a change of leader.
                Ok(marked) => marked.committed().await,
                Err(code) => Err(code),
            };
            let of_topic = results.entry(producer).or_default().entry(topic).or_default();
            of_topic.insert(index, committed.err().unwrap_or(ErrorCode::NONE));
        }
        move |outbox: &mut Outbox| {
            let markers = results.iter().map(|(producer_id, topics)| WritableTxnMarkerResult {
                producer_id: *producer_id,
                topics: topics.iter().map(|(name, partitions)| topic_result(name, partitions)).collect(),
            });
            responder.respond(outbox, &WriteTxnMarkersResponse { markers: markers.collect() });
        }
    })
}

/// Writes the marker `end` to one partition, unless its log has moved on from what the coordinator has `seen`.
fn write(
    call: &Call<'_>,
    (topic, index): (&str, PartitionIndex),
    mut end: TransactionEnd,
    seen: Option<SeenLogEnd>,
    now: Timestamp,
) -> Result<WrittenTxnMarker, ErrorCode> {
    if let Some(SeenLogEnd { topic_id, leader_epoch, end_offset }) = seen {
        // A topic that was created again has the same epochs and offsets once more.
        if call.view.image().topic(topic).is_some_and(|topic| topic.id != topic_id) {
            return Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        }
        end.seen_end =
            Some(storage::SeenLogEnd { leader_epoch: LeaderEpoch(leader_epoch), offset: Offset(end_offset) });
    }
    mark(&call.node.coordinators.groups, call.view, (topic, index), &end, now)
}

/// Returns whether a coordinator has sent the request. Its client id counts only if the sender may be a node, because
/// an administrator could choose the same one to stay out of the audit log.
fn is_from_coordinator(call: &Call<'_>, authorization: &ClientAuthorization) -> bool {
    (call.client_id.starts_with(COORDINATORS.0) || call.client_id.ends_with(COORDINATORS.1))
        && authorization.may(Operation::ClusterAction, Resource::CLUSTER)
        && !call.connection.is_other_user(call.node)
}

/// Writes to the audit log in which topics an administrator ends transactions. A hanging one can't be ended otherwise
/// (KIP-664).
fn note_topics(authorization: &ClientAuthorization, request: &WriteTxnMarkersRequest<'_>) {
    if authorization.may(Operation::Alter, Resource::CLUSTER) {
        let topics: BTreeSet<&str> = request.markers.iter().flat_map(|marker| marker.topics).map(|t| t.name).collect();
        for topic in topics {
            let _ = authorization.check_topic_or_cluster(Operation::Alter, topic);
        }
    }
}

fn end_of(marker: &WritableTxnMarker<'_>) -> TransactionEnd {
    let result = if marker.transaction_result { TransactionResult::Commit } else { TransactionResult::Abort };
    TransactionEnd {
        producer_id: ProducerId(marker.producer_id),
        producer_epoch: ProducerEpoch(marker.producer_epoch),
        marker: TransactionMarker { result, coordinator_epoch: marker.coordinator_epoch },
        has_own_epoch: marker.transaction_version >= 2,
        base_timestamp: Timestamp(marker.base_timestamp),
        seen_end: None,
    }
}

fn topic_result<'r>(name: &'r str, partitions: &BTreeMap<i32, ErrorCode>) -> WritableTxnMarkerTopicResult<'r> {
    let partitions = partitions.iter().map(|(partition_index, error_code)| WritableTxnMarkerPartitionResult {
        partition_index: *partition_index,
        error_code: *error_code,
    });
    WritableTxnMarkerTopicResult { name, partitions: partitions.collect() }
}
