//! Faults at random, within what a healthy Kafka cluster may do while it elects leaders and restarts nodes.
//!
//! A seed decides the faults, their order and the pauses between them. The pauses grow, so that a short test meets many
//! faults, and a client that backs off for seconds after each still gets its work done.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::{BrokerId, TopicPartition};
use host::Rng;
use tokio::time::sleep;
use wire::{ApiKey, ErrorCode};

use crate::error::FaultError;
use crate::fault::{Effect, Fault, Operation, RequestFault, Selector};
use crate::injector::FaultInjector;
use crate::ledger::Origin;
use crate::operations::NODES_FOR_FAILOVER;

/// The growth of the longest pause from one draw to the next, in milliseconds.
const PAUSE_STEP_MS: u64 = 100;
/// The longest pause between two draws, in milliseconds.
const PAUSE_MS_MAX: u64 = 2000;
/// The longest time for which a node stays stopped, in milliseconds.
const DOWNTIME_MS_MAX: u64 = 1000;
/// The delay of a late response, far below the timeouts of clients.
const LATE: Effect = Effect::Delay(Duration::from_millis(300));

/// The faults that requests meet. Lookups of offsets meet none: tests make their assertions with them, by calls that
/// many clients don't retry.
///
/// A real cause that fails a batch also fails those under way behind it. If they reached the node, they would overtake
/// a producer's first batch, or make librdkafka take a new epoch, in which its retries are no duplicates any more.
const ON_REQUESTS: [(ApiKey, Effect); 21] = [
    (ApiKey::PRODUCE, Effect::RefuseAndClose(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
    (ApiKey::PRODUCE, Effect::RefuseAndClose(ErrorCode::KAFKA_STORAGE_ERROR)),
    (ApiKey::PRODUCE, Effect::LoseResponse),
    (ApiKey::PRODUCE, LATE),
    (ApiKey::FETCH, Effect::Refuse(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
    (ApiKey::FETCH, Effect::LoseResponse),
    (ApiKey::FETCH, LATE),
    (ApiKey::FIND_COORDINATOR, Effect::Refuse(ErrorCode::COORDINATOR_NOT_AVAILABLE)),
    (ApiKey::JOIN_GROUP, Effect::Refuse(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)),
    (ApiKey::HEARTBEAT, Effect::Refuse(ErrorCode::NOT_COORDINATOR)),
    (ApiKey::CONSUMER_GROUP_HEARTBEAT, Effect::Refuse(ErrorCode::NOT_COORDINATOR)),
    (ApiKey::OFFSET_COMMIT, Effect::ExpireMember),
    (ApiKey::OFFSET_COMMIT, Effect::Refuse(ErrorCode::NOT_COORDINATOR)),
    (ApiKey::OFFSET_COMMIT, Effect::LoseResponse),
    (ApiKey::SHARE_ACKNOWLEDGE, Effect::LoseResponse),
    (ApiKey::INIT_PRODUCER_ID, Effect::Refuse(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)),
    (ApiKey::ADD_PARTITIONS_TO_TXN, Effect::Refuse(ErrorCode::CONCURRENT_TRANSACTIONS)),
    (ApiKey::TXN_OFFSET_COMMIT, Effect::ExpireMember),
    (ApiKey::TXN_OFFSET_COMMIT, Effect::Refuse(ErrorCode::NOT_COORDINATOR)),
    (ApiKey::END_TXN, Effect::Refuse(ErrorCode::NOT_COORDINATOR)),
    (ApiKey::END_TXN, Effect::LoseResponse),
];

/// The state of the chaos in one cluster.
struct Chaos {
    injector: Arc<FaultInjector>,
    rng: Rng,
    /// The id of the last fault for each of [`ON_REQUESTS`]; 0 for none.
    last_ids: [u64; ON_REQUESTS.len()],
}

/// Lets the first faults wait for requests, and returns the future that makes all further ones. `witness` learns of
/// each fault that happens.
pub fn chaos(
    injector: Arc<FaultInjector>,
    seed: u64,
    witness: impl Fn(&str) + Send + 'static,
) -> impl Future<Output = Infallible> {
    injector.ledger.lock().set_witness(Box::new(witness));
    let mut chaos = Chaos { injector, rng: Rng::seeded(seed), last_ids: [0; _] };
    for index in 0..ON_REQUESTS.len() {
        if chaos.rng.below(2) == 0 {
            chaos.await_request(index);
        }
    }
    async move {
        let mut pause_ms_max = 0;
        loop {
            pause_ms_max = PAUSE_MS_MAX.min(pause_ms_max + PAUSE_STEP_MS);
            sleep(Duration::from_millis(chaos.rng.below(pause_ms_max))).await;
            if let Err(error) = chaos.make_next_fault().await {
                tracing::debug!(%error, "chaos has left out a fault");
            }
        }
    }
}

impl Chaos {
    async fn make_next_fault(&mut self) -> Result<(), FaultError> {
        // The same draws for each kind, so that the state of the cluster doesn't change the later faults.
        let (kind, choice) = (self.rng.below(ON_REQUESTS.len() as u64 + 4) as usize, self.rng.next_u64());
        match kind.checked_sub(ON_REQUESTS.len()) {
            None => self.await_request(kind),
            Some(0) => self.make(Operation::CutConnections(Some(self.node(choice)))).await?,
            Some(1) => self.restart_node(choice).await?,
            Some(_) => self.move_leader(choice).await?,
        }
        Ok(())
    }

    /// Lets the fault `index` of [`ON_REQUESTS`] wait, unless it does already.
    fn await_request(&mut self, index: usize) {
        let ((api, effect), mut ledger) = (ON_REQUESTS[index], self.injector.ledger.lock());
        if !ledger.is_waiting(self.last_ids[index]) {
            let selector = Selector { api: Some(api), ..Selector::default() };
            let fault = Fault::OnRequests(RequestFault { selector, effect, count: 1 });
            self.last_ids[index] = ledger.add(fault, Origin::Chaos).id;
        }
    }

    async fn restart_node(&self, choice: u64) -> Result<(), FaultError> {
        if self.injector.node_count() >= NODES_FOR_FAILOVER {
            // The first node has the only console and schema registry.
            let node = self.node(1 + choice % (self.injector.node_count() as u64 - 1));
            self.make(Operation::StopNode(node)).await?;
            sleep(Duration::from_millis((choice >> 32) % DOWNTIME_MS_MAX)).await;
            self.make(Operation::StartNode(node)).await?;
        }
        Ok(())
    }

    /// Moves the leader of any partition. With one of an internal topic, the coordinator of groups or transactions
    /// moves.
    async fn move_leader(&self, choice: u64) -> Result<(), FaultError> {
        let mut partitions = Vec::new();
        for topic in self.injector.operator.admin().list_topics().await? {
            let movable = topic.partitions.iter().filter(|partition| partition.isr.len() > 1);
            partitions.extend(movable.map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index }));
        }
        partitions.sort();
        let Some(index) = (choice as usize).checked_rem(partitions.len()) else { return Ok(()) };
        self.make(Operation::MoveLeader(partitions.swap_remove(index), None)).await
    }

    async fn make(&self, operation: Operation) -> Result<(), FaultError> {
        self.injector.inject(Fault::Now(operation), Origin::Chaos).await.map(drop)
    }

    fn node(&self, choice: u64) -> BrokerId {
        BrokerId((choice % self.injector.node_count() as u64) as i32 + 1)
    }
}
