//! StageReplicas (key 20014), version 0: carries out one step of an undelete or a fork on the replicas of this broker
//! (ADR 27). Only Ottla has this API.

mod transaction_results;

use std::sync::Arc;
use std::time::Duration;

use api::call::{Call, HandlerResult};
use api::node::Node;
use metadata::topic_copy::{CopyEnd, CutTransaction, LogCut, SourceLog, StagedLog};
use net::Outbox;
use record::{LeaderEpoch, Offset, PartitionIndex, ProducerId, Timestamp, TopicId};
use replica_runtime::topic_copies::TopicCopies;
use replica_runtime::view::View;
use tokio::time::{Instant, sleep};
use wire::messages::stage_replicas::{
    END_TRANSACTIONS, FIND_RESULTS, INSPECT, INSPECT_BELOW, PartitionCut, ReplicaStepResult, SEAL, STAGE,
    StageReplicasRequest, StageReplicasResponse, TransactionAtCut, UNSTAGE,
};
use wire::{Array, ErrorCode, KafkaError};

pub use transaction_results::TransactionQuery;

/// The largest number of partitions in one request.
pub const PARTITIONS_MAX: usize = 256;

/// The longest time for which a step waits until this broker's metadata has the creation or the deletion of the source.
const METADATA_WAIT: Duration = Duration::from_secs(2);
/// The time between two checks of the metadata during [`METADATA_WAIT`].
const METADATA_POLL: Duration = Duration::from_millis(10);

/// The topics of one undelete or fork.
#[derive(Debug, Clone, Copy)]
pub struct CopyIds {
    /// The id of the topic that is copied.
    pub source: TopicId,
    /// `true` if the source is a deleted topic.
    pub is_undelete: bool,
    /// The id of the new topic.
    pub target: TopicId,
}

/// One step of a copy on the replicas of one broker.
#[derive(Debug, Clone)]
pub enum ReplicaStep {
    /// Rolls the logs of the source.
    Seal,
    /// Describes the logs of these partitions, up to a time or to their ends.
    Inspect(Vec<PartitionIndex>, Option<Timestamp>),
    /// Describes the logs of these partitions, each below an offset.
    InspectBelow(Vec<(PartitionIndex, Offset)>),
    /// Prepares the logs of these partitions for the new topic, with markers that have this timestamp.
    Stage(Vec<(PartitionIndex, LogCut)>, Timestamp),
    /// Removes the prepared logs.
    Unstage,
    /// Returns what these partitions of `__transaction_state` know of transactions in the logs of the deleted source.
    FindResults(Vec<PartitionIndex>, TransactionQuery),
}

/// The results of a step, in the order of its partitions.
#[derive(Debug, Default)]
pub struct ReplicaStepResults {
    /// The epoch of the broker's registration.
    pub broker_epoch: i64,
    /// The results of [`ReplicaStep::Inspect`].
    pub inspected: Vec<Result<SourceLog, KafkaError>>,
    /// The results of [`ReplicaStep::Stage`].
    pub staged: Vec<Result<StagedLog, KafkaError>>,
    /// The results of [`ReplicaStep::FindResults`].
    pub transactions: Vec<Result<Vec<CutTransaction>, KafkaError>>,
}

/// Responds when the step is done. Staged logs are durable before the response.
pub fn handle(call: &Call<'_>, request: StageReplicasRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let ids = CopyIds { source: request.source_id, is_undelete: request.is_undelete, target: request.target_id };
    let (step, responder, node) = (ReplicaStep::of(&request), call.responder(), Arc::clone(call.node));
    HandlerResult::later(async move {
        let results = match step {
            Some(step) => run(node, ids, step).await,
            None => Err(ErrorCode::INVALID_REQUEST),
        };
        move |outbox: &mut Outbox| match &results {
            Ok(results) => responder.respond(outbox, &results.response()),
            Err(error_code) => {
                responder.respond(outbox, &StageReplicasResponse { error_code: *error_code, ..Default::default() });
            }
        }
    })
}

/// Carries out a step on the replicas of this broker.
///
/// # Errors
/// UNKNOWN_TOPIC_ID if this broker doesn't know the source, and BROKER_NOT_AVAILABLE if it is stopping.
pub async fn run(node: Arc<Node>, ids: CopyIds, step: ReplicaStep) -> Result<ReplicaStepResults, ErrorCode> {
    let deadline = Instant::now() + METADATA_WAIT;
    // A broker that has not seen the deletion yet would describe the log only up to its last stable offset.
    while !matches!(step, ReplicaStep::Unstage) && !knows_source(&node.view(), ids) {
        if Instant::now() >= deadline {
            return Err(ErrorCode::UNKNOWN_TOPIC_ID);
        }
        sleep(METADATA_POLL).await;
    }
    if let ReplicaStep::FindResults(shards, query) = &step {
        let transactions = query.run(&node, ids.source, shards).await;
        return Ok(ReplicaStepResults { transactions, ..Default::default() });
    }
    let pool = node.pools.topic_copies.clone();
    pool.run(move || run_blocking(&node, ids, step)).await.map_err(|_| ErrorCode::BROKER_NOT_AVAILABLE)
}

fn knows_source(view: &View, ids: CopyIds) -> bool {
    match ids.is_undelete {
        true => view.image().deleted_topics().by_id(ids.source).is_some(),
        false => view.image().topic_by_id(ids.source).is_some(),
    }
}

fn run_blocking(node: &Node, ids: CopyIds, step: ReplicaStep) -> ReplicaStepResults {
    let view = node.partitions.published.load_full();
    let copies = TopicCopies::new(Arc::clone(&node.partitions.log_dirs), node.clock.clone());
    let broker_epoch = view.image().broker(node.config.node_id).map_or(-1, |broker| broker.epoch);
    let mut results = ReplicaStepResults { broker_epoch, ..Default::default() };
    match step {
        ReplicaStep::Seal => copies.seal(&view, ids.source),
        ReplicaStep::Inspect(indexes, until) => {
            let end = until.map_or(CopyEnd::All, CopyEnd::Time);
            results.inspected = indexes.iter().map(|index| copies.inspect(&view, ids.source, *index, end)).collect();
        }
        ReplicaStep::InspectBelow(ends) => {
            for (index, end) in ends {
                results.inspected.push(copies.inspect(&view, ids.source, index, CopyEnd::Offset(end)));
            }
        }
        ReplicaStep::Stage(cuts, time) => results.staged = copies.stage(&view, ids.source, ids.target, &cuts, time),
        ReplicaStep::Unstage => copies.unstage(ids.target),
        ReplicaStep::FindResults(..) => unreachable!("the step needs no disk"),
    }
    results
}

impl ReplicaStep {
    /// Returns the step of a request; `None` if the request is invalid.
    fn of(request: &StageReplicasRequest<'_>) -> Option<ReplicaStep> {
        let (partitions, time) = (request.partitions.iter(), Timestamp(request.timestamp));
        let index = |partition: &PartitionCut<'_>| PartitionIndex(partition.partition_index);
        Some(match request.step {
            _ if request.partitions.len() > PARTITIONS_MAX => return None,
            SEAL => ReplicaStep::Seal,
            INSPECT => ReplicaStep::Inspect(partitions.map(|one| index(&one)).collect(), (time.0 >= 0).then_some(time)),
            INSPECT_BELOW => {
                ReplicaStep::InspectBelow(partitions.map(|cut| (index(&cut), Offset(cut.end_offset))).collect())
            }
            STAGE => ReplicaStep::Stage(partitions.map(|one| (index(&one), cut_from_wire(&one))).collect(), time),
            UNSTAGE => ReplicaStep::Unstage,
            FIND_RESULTS | END_TRANSACTIONS => {
                let open = cut_from_wire(&request.partitions.iter().next()?).transactions;
                let query = TransactionQuery { open, aborts_undecided: request.step == END_TRANSACTIONS };
                ReplicaStep::FindResults(partitions.map(|one| index(&one)).collect(), query)
            }
            _ => return None,
        })
    }

    /// Returns the request that has another broker carry out the step.
    pub fn request(&self, ids: CopyIds) -> StageReplicasRequest<'static> {
        let only_index = |index: &PartitionIndex| PartitionCut { partition_index: index.0, ..Default::default() };
        let (step, time, partitions) = match self {
            ReplicaStep::Seal => (SEAL, None, Array::EMPTY),
            ReplicaStep::Inspect(indexes, until) => (INSPECT, *until, indexes.iter().map(only_index).collect()),
            ReplicaStep::InspectBelow(ends) => {
                let cuts = ends.iter().map(|(index, end)| PartitionCut { end_offset: end.0, ..only_index(index) });
                (INSPECT_BELOW, None, cuts.collect())
            }
            ReplicaStep::Stage(cuts, time) => {
                (STAGE, Some(*time), cuts.iter().map(|(index, cut)| cut_to_wire(*index, cut)).collect())
            }
            ReplicaStep::Unstage => (UNSTAGE, None, Array::EMPTY),
            ReplicaStep::FindResults(shards, TransactionQuery { open, aborts_undecided }) => {
                let mut partitions: Vec<_> = shards.iter().map(only_index).collect();
                if let Some(first) = partitions.first_mut() {
                    first.transactions = open.iter().map(transaction_to_wire).collect();
                }
                (if *aborts_undecided { END_TRANSACTIONS } else { FIND_RESULTS }, None, partitions.into())
            }
        };
        StageReplicasRequest {
            step,
            source_id: ids.source,
            is_undelete: ids.is_undelete,
            target_id: ids.target,
            timestamp: time.map_or(-1, |time| time.0),
            partitions,
        }
    }
}

impl ReplicaStepResults {
    /// Returns the results in another broker's response to `step`.
    pub fn of(step: &ReplicaStep, response: &StageReplicasResponse<'_>) -> ReplicaStepResults {
        let checked = response.partitions.iter().map(|result| match result.error_code {
            ErrorCode::NONE => Ok(result),
            code => Err(KafkaError { code, message: result.error_message.map(|text| text.to_owned().into()) }),
        });
        let staged =
            |one: ReplicaStepResult<'_>| if one.is_complete { StagedLog::Complete } else { StagedLog::Partial };
        let mut results = ReplicaStepResults { broker_epoch: response.broker_epoch, ..Default::default() };
        match step {
            ReplicaStep::Inspect(..) | ReplicaStep::InspectBelow(_) => {
                results.inspected = checked.map(|one| Ok(log_from_wire(&one?))).collect();
            }
            ReplicaStep::Stage(..) => results.staged = checked.map(|one| one.map(staged)).collect(),
            ReplicaStep::FindResults(..) => {
                results.transactions = checked.map(|one| Ok(log_from_wire(&one?).transactions)).collect();
            }
            ReplicaStep::Seal | ReplicaStep::Unstage => {}
        }
        results
    }

    fn response(&self) -> StageReplicasResponse<'_> {
        let staged = |log: &StagedLog| ReplicaStepResult {
            is_complete: *log == StagedLog::Complete,
            error_message: None,
            ..Default::default()
        };
        let inspected = self.inspected.iter().map(|result| result.as_ref().map_or_else(failure, log_to_wire));
        let staged = self.staged.iter().map(|result| result.as_ref().map_or_else(failure, staged));
        let known = |known: &Vec<CutTransaction>| ReplicaStepResult {
            transactions: known.iter().map(transaction_to_wire).collect(),
            error_message: None,
            ..Default::default()
        };
        let transactions = self.transactions.iter().map(|result| result.as_ref().map_or_else(failure, known));
        let partitions = inspected.chain(staged).chain(transactions).collect();
        StageReplicasResponse { broker_epoch: self.broker_epoch, partitions, ..Default::default() }
    }
}

fn failure(error: &KafkaError) -> ReplicaStepResult<'_> {
    ReplicaStepResult { error_code: error.code, error_message: error.message.as_deref(), ..Default::default() }
}

fn log_to_wire<'a>(log: &SourceLog) -> ReplicaStepResult<'a> {
    ReplicaStepResult {
        error_code: ErrorCode::NONE,
        error_message: None,
        is_complete: false,
        log_start_offset: log.start.0,
        remote_offsets: log.remote_offsets,
        end_offset: log.end.0,
        last_epoch: log.last_epoch.0,
        high_watermark: log.high_watermark.0,
        bytes: i64::try_from(log.bytes).unwrap_or(i64::MAX),
        newest_timestamp: log.newest.0,
        transactions: log.transactions.iter().map(transaction_to_wire).collect(),
    }
}

fn log_from_wire(result: &ReplicaStepResult<'_>) -> SourceLog {
    SourceLog {
        start: Offset(result.log_start_offset),
        remote_offsets: result.remote_offsets.clamp(0, result.log_start_offset.max(0)),
        end: Offset(result.end_offset),
        last_epoch: LeaderEpoch(result.last_epoch),
        high_watermark: Offset(result.high_watermark),
        bytes: u64::try_from(result.bytes).unwrap_or(0),
        newest: Timestamp(result.newest_timestamp),
        transactions: result.transactions.iter().map(transaction_from_wire).collect(),
    }
}

/// Returns the cut of partition `index` as requests contain it.
pub fn cut_to_wire(index: PartitionIndex, cut: &LogCut) -> PartitionCut<'static> {
    PartitionCut {
        partition_index: index.0,
        start_offset: cut.start.0,
        end_offset: cut.end.0,
        last_epoch: cut.last_epoch.0,
        marker_epoch: cut.marker_epoch.0,
        transactions: cut.transactions.iter().map(transaction_to_wire).collect(),
    }
}

/// Returns the cut that a request contains.
pub fn cut_from_wire(cut: &PartitionCut<'_>) -> LogCut {
    LogCut {
        start: Offset(cut.start_offset),
        end: Offset(cut.end_offset),
        last_epoch: LeaderEpoch(cut.last_epoch),
        marker_epoch: LeaderEpoch(cut.marker_epoch),
        transactions: cut.transactions.iter().map(transaction_from_wire).collect(),
    }
}

fn transaction_to_wire(transaction: &CutTransaction) -> TransactionAtCut {
    let CutTransaction { producer_id, producer_epoch, is_committed } = *transaction;
    TransactionAtCut { producer_id: producer_id.0, producer_epoch, is_committed }
}

fn transaction_from_wire(transaction: TransactionAtCut) -> CutTransaction {
    let TransactionAtCut { producer_id, producer_epoch, is_committed } = transaction;
    CutTransaction { producer_id: ProducerId(producer_id), producer_epoch, is_committed }
}
