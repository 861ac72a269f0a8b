//! Has the brokers with replicas of a topic describe and stage their logs for a copy, all brokers at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

use api::node::Node;
use metadata::decide::StagedPartition;
use metadata::topic_copy::{ChosenCut, CopySource, SourcePartition, StagedLog};
use record::{BrokerId, PartitionIndex, Timestamp};
use replica_runtime::broker_connections::BrokerConnections;
use tokio::task::JoinSet;
use wire::messages::stage_replicas::StageReplicasResponse;
use wire::{ErrorCode, KafkaError};

use super::fork_end::ForkEnd;
use crate::topics::stage_replicas::{self, CopyIds, PARTITIONS_MAX, ReplicaStep, ReplicaStepResults};

/// The total size of logs at which a request to stage logs takes no further partition. Each log may have a segment to
/// copy, and the response must come within the time-out.
const STAGED_BYTES_PER_REQUEST: u64 = 1 << 30;

/// The largest number of incomplete partitions whose reasons an error message gives.
const EXPLAINED_MAX: usize = 3;

/// The brokers that take part in one undelete or fork. Clones share their connections.
#[derive(Clone)]
pub struct ReplicaBrokers {
    node: Arc<Node>,
    connections: Arc<BrokerConnections>,
    ids: CopyIds,
}

/// The results of one step for one partition, from all brokers that were asked.
struct PartitionAnswers<T> {
    given: Vec<(BrokerId, T)>,
    failures: Vec<(BrokerId, KafkaError)>,
    /// The brokers among `failures` that have not carried out the step, for example because they are down.
    silent: Vec<BrokerId>,
}

impl ReplicaBrokers {
    /// Prepares the calls of one copy. A connection is opened for its first request.
    pub fn new(node: &Arc<Node>, ids: CopyIds) -> ReplicaBrokers {
        let connections = Arc::new(node.coordinators.background.new_connections());
        ReplicaBrokers { node: Arc::clone(node), connections, ids }
    }

    /// Has all brokers with a replica of `source` carry out a step without partitions, and ignores their failures.
    pub async fn broadcast_step(&self, source: &CopySource, step: &ReplicaStep) {
        let brokers: BTreeSet<BrokerId> = source.partitions.iter().flat_map(|one| &one.replicas).copied().collect();
        self.run(brokers.into_iter().map(|broker| (broker, vec![step.clone()])).collect()).await;
    }

    /// Returns the cut of each partition, at `end`.
    ///
    /// # Errors
    /// REPLICA_NOT_AVAILABLE, with the partitions that are incomplete.
    pub async fn inspect(&self, source: &CopySource, end: &ForkEnd) -> Result<Vec<ChosenCut>, KafkaError> {
        let asked = by_broker(source, |partition| &partition.asked);
        let steps =
            |indexes: &[PartitionIndex]| indexes.chunks(PARTITIONS_MAX).map(|some| end.inspection(some)).collect();
        let results = self.run(asked.iter().map(|(broker, indexes)| (*broker, steps(indexes))).collect()).await;
        let answers = by_partition(source, &asked, results, |results| results.inspected);
        all_complete(source.partitions.iter().zip(answers).map(|(partition, answers)| {
            partition.choose_cut(&answers.given, &answers.silent).map_err(|reason| answers.explain(&reason.to_string()))
        }))
    }

    /// Has all replicas stage their logs. Returns the partitions of the new topic.
    ///
    /// # Errors
    /// REPLICA_NOT_AVAILABLE, with the partitions that no replica in sync has staged completely.
    pub async fn stage(&self, source: &CopySource, cuts: &[ChosenCut]) -> Result<Vec<StagedPartition>, KafkaError> {
        let asked = by_broker(source, |partition| &partition.replicas);
        let time = Timestamp(self.node.clock.now_ms());
        let steps = asked.iter().map(|(broker, indexes)| (*broker, stage_steps(indexes, cuts, time)));
        let answers = by_partition(source, &asked, self.run(steps.collect()).await, |results| {
            results.staged.into_iter().map(|staged| Ok((staged?, results.broker_epoch))).collect()
        });
        all_complete(source.partitions.iter().zip(cuts).zip(answers).map(|((partition, chosen), answers)| {
            let complete = answers.given.iter().filter(|(_, (staged, _))| *staged == StagedLog::Complete);
            let in_sync = complete.filter(|(broker, _)| partition.in_sync.contains(broker));
            let holders: Vec<_> = in_sync.map(|(broker, (_, epoch))| (*broker, *epoch)).collect();
            if holders.is_empty() {
                return Err(answers.explain("no replica in sync could link all its records"));
            }
            Ok(StagedPartition { cut: chosen.cut.clone(), replicas: partition.replicas.clone(), holders })
        }))
    }

    /// Has each broker carry out its steps in order. The results of a broker end with its first failure.
    async fn run(&self, steps: BTreeMap<BrokerId, Vec<ReplicaStep>>) -> Vec<BrokerResults> {
        let mut tasks = JoinSet::new();
        for (broker, steps) in steps {
            let this = self.clone();
            tasks.spawn_local(async move {
                let mut results = BrokerResults { broker, done: Vec::new(), failure: None };
                for step in steps {
                    match this.run_one(broker, step).await {
                        Ok(done) => results.done.push(done),
                        Err(failure) => return BrokerResults { failure: Some(failure), ..results },
                    }
                }
                results
            });
        }
        let mut results = tasks.join_all().await;
        results.sort_by_key(|results| results.broker);
        results
    }

    /// Has one broker carry out one step.
    pub async fn run_one(&self, broker: BrokerId, step: ReplicaStep) -> Result<ReplicaStepResults, KafkaError> {
        if broker == self.node.config.node_id {
            return Ok(stage_replicas::run(Arc::clone(&self.node), self.ids, step).await?);
        }
        let is_fenced = self.node.view().image().broker(broker).is_none_or(|broker| broker.fenced);
        if is_fenced {
            return Err(KafkaError::new(ErrorCode::BROKER_NOT_AVAILABLE, "the broker is down"));
        }
        if self.node.cluster.stalled_disks.is_hung(broker, self.node.clock.monotonic()) {
            return Err(KafkaError::new(ErrorCode::BROKER_NOT_AVAILABLE, "a disk of the broker hangs"));
        }
        let frame = self.connections.call_unlisted(broker, &step.request(self.ids)).await;
        let response = frame.as_ref().and_then(|frame| frame.read::<StageReplicasResponse<'_>>().ok());
        match response.ok_or_else(no_response)? {
            response if response.error_code.is_none() => Ok(ReplicaStepResults::of(&step, &response)),
            response => Err(response.error_code.into()),
        }
    }
}

/// The results of the steps that one broker has carried out, and the reason why it has not carried out the others.
struct BrokerResults {
    broker: BrokerId,
    done: Vec<ReplicaStepResults>,
    failure: Option<KafkaError>,
}

fn no_response() -> KafkaError {
    KafkaError::new(ErrorCode::NETWORK_EXCEPTION, "the broker did not respond")
}

/// Groups the partitions of `source` by broker. `brokers` returns the brokers of one partition.
fn by_broker(
    source: &CopySource,
    brokers: fn(&SourcePartition) -> &Vec<BrokerId>,
) -> BTreeMap<BrokerId, Vec<PartitionIndex>> {
    let mut indexes: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, partition) in (0..).map(PartitionIndex).zip(&source.partitions) {
        brokers(partition).iter().for_each(|broker| indexes.entry(*broker).or_default().push(index));
    }
    indexes
}

fn stage_steps(indexes: &[PartitionIndex], cuts: &[ChosenCut], time: Timestamp) -> Vec<ReplicaStep> {
    let (mut steps, mut step, mut bytes) = (Vec::new(), Vec::new(), 0_u64);
    for (nth, index) in indexes.iter().enumerate() {
        let chosen = &cuts[index.0 as usize];
        step.push((*index, chosen.cut.clone()));
        bytes = bytes.saturating_add(chosen.log.bytes);
        if bytes >= STAGED_BYTES_PER_REQUEST || step.len() == PARTITIONS_MAX || nth + 1 == indexes.len() {
            steps.push(ReplicaStep::Stage(std::mem::take(&mut step), time));
            bytes = 0;
        }
    }
    steps
}

/// Groups the `results` of brokers by partition. `asked` has the partitions of each broker in the order of its results,
/// and `answers` extracts the results of one step.
fn by_partition<T>(
    source: &CopySource,
    asked: &BTreeMap<BrokerId, Vec<PartitionIndex>>,
    results: Vec<BrokerResults>,
    answers: fn(ReplicaStepResults) -> Vec<Result<T, KafkaError>>,
) -> Vec<PartitionAnswers<T>> {
    let none = |_| PartitionAnswers { given: Vec::new(), failures: Vec::new(), silent: Vec::new() };
    let mut partitions: Vec<_> = source.partitions.iter().map(none).collect();
    for BrokerResults { broker, done, failure } in results {
        let mut answers = done.into_iter().flat_map(answers);
        for index in &asked[&broker] {
            let partition = &mut partitions[index.0 as usize];
            match answers.next() {
                Some(Ok(answer)) => partition.given.push((broker, answer)),
                Some(Err(error)) => partition.failures.push((broker, error)),
                None => {
                    partition.failures.push((broker, failure.clone().unwrap_or_else(no_response)));
                    partition.silent.push(broker);
                }
            }
        }
    }
    partitions
}

/// The sentence that says why a partition can't be copied.
struct IncompleteReason(String);

impl<T> PartitionAnswers<T> {
    fn explain(&self, reason: &str) -> IncompleteReason {
        let mut text = reason.to_owned();
        for (broker, error) in &self.failures {
            let _ = write!(text, " (broker {broker}: {})", error.message.as_deref().unwrap_or(error.code.message()));
        }
        IncompleteReason(text)
    }
}

/// Returns the results of all partitions, or an error that names the incomplete ones.
fn all_complete<T>(results: impl Iterator<Item = Result<T, IncompleteReason>>) -> Result<Vec<T>, KafkaError> {
    let (mut complete, mut explained, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for (index, result) in results.enumerate() {
        match result {
            Ok(result) => complete.push(result),
            Err(IncompleteReason(reason)) if explained.len() < EXPLAINED_MAX => {
                explained.push(format!("partition {index} is incomplete: {reason}"));
            }
            Err(_) => others.push(index.to_string()),
        }
    }
    if !others.is_empty() {
        explained.push(format!("{} more are incomplete: {}", others.len(), others.join(", ")));
    }
    match explained.is_empty() {
        true => Ok(complete),
        false => Err(KafkaError::new(ErrorCode::REPLICA_NOT_AVAILABLE, explained.join("; "))),
    }
}
