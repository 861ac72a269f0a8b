//! Gives the transactions that are open in the logs of a deleted topic the results that their producers were told.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::node::Node;
use coordinator_runtime::transactions::TRANSACTIONS_TOPIC;
use metadata::topic_copy::{ChosenCut, CutTransaction};
use record::{BrokerId, PartitionIndex, ProducerId};
use tokio::time::{Instant, sleep};
use wire::{ErrorCode, KafkaError};

use super::replicas::ReplicaBrokers;
use crate::topics::stage_replicas::{PARTITIONS_MAX, ReplicaStep, TransactionQuery};

/// The longest wait for coordinators that are loading or have no leader.
const COORDINATOR_WAIT: Duration = Duration::from_secs(10);
/// The pause between two rounds of questions during [`COORDINATOR_WAIT`].
const PAUSE: Duration = Duration::from_millis(100);

/// Sets the result of each transaction in `cuts`. One that no coordinator knows stays aborted. Unless `validate_only`
/// is set, the coordinators abort the transactions that are undecided, so that their producers can't commit.
///
/// # Errors
/// COORDINATOR_NOT_AVAILABLE if a coordinator that may know a result doesn't tell.
pub async fn settle(
    node: &Node,
    brokers: &ReplicaBrokers,
    cuts: &mut [ChosenCut],
    validate_only: bool,
) -> Result<(), KafkaError> {
    let all = cuts.iter().flat_map(|chosen| &chosen.cut.transactions);
    let mut unknown: BTreeMap<_, _> = all.map(|one| (producer_of(one), *one)).collect();
    let (mut committed, deadline) = (BTreeSet::new(), Instant::now() + COORDINATOR_WAIT);
    while !unknown.is_empty() {
        let query = TransactionQuery { open: unknown.values().copied().collect(), aborts_undecided: !validate_only };
        let (known, failure) = ask_coordinators(node, brokers, &query).await;
        committed.extend(known.iter().filter(|one| one.is_committed).map(producer_of));
        known.iter().for_each(|one| _ = unknown.remove(&producer_of(one)));
        let Some(failure) = failure.filter(|_| !unknown.is_empty()) else { break };
        if Instant::now() >= deadline {
            let text = format!(
                "the topic has unfinished transactions, and a transaction coordinator doesn't report whether they were \
                 committed ({failure}); try again when all partitions of {TRANSACTIONS_TOPIC} are available"
            );
            return Err(KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, text));
        }
        sleep(PAUSE).await;
    }
    for transaction in cuts.iter_mut().flat_map(|chosen| &mut chosen.cut.transactions) {
        transaction.is_committed |= committed.contains(&producer_of(transaction));
    }
    Ok(())
}

fn producer_of(transaction: &CutTransaction) -> (ProducerId, i16) {
    (transaction.producer_id, transaction.producer_epoch)
}

/// Asks all coordinators, because a producer id doesn't tell which one has it. Returns the transactions that they know,
/// and one of the reasons why some have not answered.
async fn ask_coordinators(
    node: &Node,
    brokers: &ReplicaBrokers,
    query: &TransactionQuery,
) -> (Vec<CutTransaction>, Option<KafkaError>) {
    let (mut known, mut failure) = (Vec::new(), None);
    for (leader, shards) in shards_by_leader(node) {
        let Some(leader) = leader else {
            failure = Some(ErrorCode::LEADER_NOT_AVAILABLE.into());
            continue;
        };
        for shards in shards.chunks(PARTITIONS_MAX) {
            let results = match brokers.run_one(leader, ReplicaStep::FindResults(shards.to_vec(), query.clone())).await
            {
                Ok(results) => results.transactions,
                Err(error) => vec![Err(error)],
            };
            for result in results {
                match result {
                    Ok(transactions) => known.extend(transactions),
                    Err(error) => failure = Some(error),
                }
            }
        }
    }
    (known, failure)
}

fn shards_by_leader(node: &Node) -> BTreeMap<Option<BrokerId>, Vec<PartitionIndex>> {
    let (view, mut shards) = (node.view(), BTreeMap::<_, Vec<_>>::new());
    for (index, partition) in view.image().topic(TRANSACTIONS_TOPIC).into_iter().flat_map(|topic| topic.partitions()) {
        shards.entry(partition.leader).or_default().push(index);
    }
    shards
}
