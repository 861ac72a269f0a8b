//! Runs the requests of handlers to the store on its own threads, so that a store that hangs blocks no other work.

use std::sync::Arc;
use std::time::Duration;

use api::node::Node;
use record::{PartitionIndex, Timestamp, Uuid};
use replica_runtime::remote_store::RemoteStore;
use tier::{ObjectStore, PartitionObjects, Place, TierError};
use tier_runtime::branches::NewBranch;
use wire::{ErrorCode, KafkaError};

/// The beginning of the messages of all errors that come from the store.
const OF_STORE: &str = "tiered storage: ";
/// The number of calls of one request that wait for a thread at a time.
const CALLS_AT_A_TIME: usize = 64;
/// The longest time for the calls of one step.
const TIME_MAX: Duration = Duration::from_secs(4 * 60);
/// The longest wait for the broker's claim, which takes up to 10 s after a restart.
const CLAIM_WITHIN: Duration = Duration::from_secs(20);
const CLAIM_POLL: Duration = Duration::from_millis(50);

/// Calls `work` for each of `items`, and returns the results in their order.
pub async fn for_each<I: Send + 'static, T: Send + 'static>(
    node: &Node,
    items: impl IntoIterator<Item = I>,
    work: impl Fn(&dyn ObjectStore, I) -> Result<T, TierError> + Send + Sync + 'static,
) -> Result<Vec<T>, KafkaError> {
    let (store, work, mut items) = (&node.partitions.remote_store, Arc::new(work), items.into_iter().peekable());
    store.problem().map_or(Ok(()), |problem| Err(failure(problem)))?;
    let begin = |item| {
        let (own, work) = (Arc::clone(store), Arc::clone(&work));
        store.requests.run(move || work(own.objects()?, item))
    };
    let all = async {
        let mut results = Vec::new();
        while items.peek().is_some() && results.iter().all(Result::is_ok) {
            for call in items.by_ref().take(CALLS_AT_A_TIME).map(begin).collect::<Vec<_>>() {
                results.push(call.await.unwrap_or_else(|error| Err(error.into())));
            }
        }
        results.into_iter().collect::<Result<_, _>>().map_err(|error| failure(error.to_string()))
    };
    tokio::time::timeout(TIME_MAX, all).await.unwrap_or_else(|_| Err(failure("the store is too slow".to_owned())))
}

/// Waits until this broker may write to the store. The hold of a copied cluster would stop the original's deletions.
async fn await_claim(store: &RemoteStore) -> Result<(), KafkaError> {
    let deadline = store.clock.monotonic() + CLAIM_WITHIN;
    while store.clock.monotonic() < deadline {
        let claim = store.claim();
        match store.problem().or(claim.problem()) {
            Some(problem) => return Err(failure(problem)),
            // Brokers make no claims before their cluster has a tiered topic.
            None if claim.allows_changes() || !store.is_in_use() => return Ok(()),
            None => tokio::time::sleep(CLAIM_POLL).await,
        }
    }
    Err(failure("this broker still checks whether another process with its id uses the store; try again".to_owned()))
}

fn failure(cause: String) -> KafkaError {
    KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, format!("{OF_STORE}{cause}"))
}

/// The remote logs of one fork or attach.
#[derive(Clone, Copy)]
pub struct Branches {
    pub source_cluster: Uuid,
    pub source: Uuid,
    pub target: Uuid,
}

impl Branches {
    /// Calls `work` for each partition with its one of `items`.
    pub async fn for_each<I: Send + 'static, T: Send + 'static>(
        self,
        node: &Node,
        items: impl IntoIterator<Item = I>,
        work: impl Fn(&NewBranch<'_>, I) -> Result<T, TierError> + Send + Sync + 'static,
    ) -> Result<Vec<T>, KafkaError> {
        await_claim(&node.partitions.remote_store).await?;
        let (cluster, rng, now) = (node.cluster.id, node.rng.clone(), Timestamp(node.clock.stamp_ms()));
        for_each(node, (0..).map(PartitionIndex).zip(items), move |store, (index, item)| {
            let objects = PartitionObjects { store, place: Place { cluster, log: self.target, index } };
            let source = Place { cluster: self.source_cluster, log: self.source, index };
            work(&NewBranch { objects, source, now, rng: &rng }, item)
        })
        .await
    }

    /// Removes what was written for the `partitions` of a topic that is refused. `ottla tier list` shows what stays.
    pub async fn abandon(self, node: &Node, partitions: usize) {
        let _ = self.for_each(node, 0..partitions, |branch, _| branch.abandon()).await;
    }
}

/// Returns whether a topic may exist although its creation has failed with `error`.
pub fn may_be_committed(error: &KafkaError) -> bool {
    !matches!(
        error.code,
        ErrorCode::TOPIC_ALREADY_EXISTS
            | ErrorCode::INVALID_CONFIG
            | ErrorCode::INVALID_REPLICATION_FACTOR
            | ErrorCode::INVALID_TOPIC_EXCEPTION
            | ErrorCode::REPLICA_NOT_AVAILABLE
    ) && !error.message.as_deref().is_some_and(|text| text.starts_with(OF_STORE))
}
