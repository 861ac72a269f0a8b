//! Takes operations on share partitions to their coordinators, in order for each share partition.
//!
//! A coordinator on this node is called on the caller's thread. All other calls wait in a queue for each share
//! partition, from which a task makes one attempt at a time. Writes that have gathered meanwhile leave as one.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share_state::{
    SharePartitionKey, StateOperation, StateOutcome, StateSummary, StateUpdate, StoredState,
};
use parking_lot::{Mutex, MutexGuard};
use record::{BrokerId, LeaderEpoch, Offset};
use replica_runtime::internal_topics::SHARE_STATE_TOPIC;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};
use wire::{ErrorCode, KafkaError};

use super::coordinators::{ShareCoordinators, StateResult, UncommittedResult};
use super::remote::RemoteCoordinators;
use crate::background::Background;

/// The time after which a call is not tried again. It is longer than the election of a new coordinator after a crash,
/// and shorter than the 30 seconds for which clients wait.
const RETRY_MAX: Duration = Duration::from_secs(20);
/// The pause after the first failed attempt, which doubles after each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(250);
/// The time that an attempt may take beside the wait for the commit.
const ATTEMPT_MARGIN: Duration = Duration::from_secs(2);

/// The way to the coordinator of any share partition. A clone is another handle to the same client.
///
/// Each method begins its call at once, and returns a future of the committed result, which any thread may await. A
/// coordinator that is loading, has moved or doesn't respond is tried again for 20 seconds. After an error a change may
/// be stored or not.
#[derive(Clone)]
pub struct ShareStateClient(Arc<Router>);

struct Router {
    local: Arc<ShareCoordinators>,
    remote: Arc<RemoteCoordinators>,
    broker: BrokerId,
    background: Arc<Background>,
    /// The calls that have no result yet, oldest first. Each entry has a task, which removes it when it is empty.
    queues: Mutex<HashMap<SharePartitionKey, VecDeque<QueuedCall>>>,
}

struct QueuedCall {
    operation: StateOperation,
    deadline: Instant,
    /// `true` if the call was appended on this node and not committed, so that later calls may have overtaken it.
    is_repeated: bool,
    result: oneshot::Sender<StateResult>,
}

/// A call that has begun.
#[expect(clippy::large_enum_variant, reason = "a box would cost an allocation for each local write")]
enum BegunCall {
    /// A shard of this node has carried out the call. The rest is there only if its commit is outstanding.
    Local(UncommittedResult, Option<(ShareStateClient, SharePartitionKey, StateOperation, Instant)>),
    Queued(oneshot::Receiver<StateResult>),
}

impl ShareStateClient {
    pub(super) fn new(local: Arc<ShareCoordinators>, broker: BrokerId, background: Arc<Background>) -> Self {
        let remote = Arc::new(RemoteCoordinators::new(&background));
        ShareStateClient(Arc::new(Router { local, remote, broker, background, queues: Mutex::default() }))
    }

    /// Replaces the state of a share partition by an empty one. Without `start`, its leader chooses the start offset.
    pub fn initialize(
        &self,
        key: &SharePartitionKey,
        state_epoch: i32,
        start: Option<Offset>,
    ) -> impl Future<Output = Result<(), KafkaError>> + Send + use<> {
        self.begin(key, StateOperation::Initialize { state_epoch, start, seen: None }).done()
    }

    /// Returns the state of a share partition, and fences the leaders before `leader_epoch`. Fails with INVALID_REQUEST
    /// if the state was not initialized.
    pub fn read(
        &self,
        key: &SharePartitionKey,
        leader_epoch: LeaderEpoch,
    ) -> impl Future<Output = Result<StoredState, KafkaError>> + Send + use<> {
        let call = self.begin(key, StateOperation::Read(leader_epoch));
        async move {
            let StateOutcome::State(state) = call.result().await? else { unreachable!("a read returns a state") };
            Ok(state)
        }
    }

    /// Changes the state of a share partition.
    pub fn write(
        &self,
        key: &SharePartitionKey,
        update: StateUpdate,
    ) -> impl Future<Output = Result<(), KafkaError>> + Send + use<> {
        self.begin(key, StateOperation::Write(update)).done()
    }

    /// Removes the state of a share partition, if it has one.
    pub fn delete(&self, key: &SharePartitionKey) -> impl Future<Output = Result<(), KafkaError>> + Send + use<> {
        self.begin(key, StateOperation::Delete { seen: None }).done()
    }

    /// Returns the state of a share partition without its ranges.
    pub fn summary(
        &self,
        key: &SharePartitionKey,
    ) -> impl Future<Output = Result<StateSummary, KafkaError>> + Send + use<> {
        let call = self.begin(key, StateOperation::Summary);
        async move {
            let StateOutcome::Summary { summary, .. } = call.result().await? else {
                unreachable!("it asked for a summary")
            };
            Ok(summary)
        }
    }

    fn begin(&self, key: &SharePartitionKey, operation: StateOperation) -> BegunCall {
        let deadline = || Instant::now() + RETRY_MAX;
        let has_earlier_calls = self.0.queues().contains_key(key);
        if !has_earlier_calls {
            let ran = self.0.local.run(key, &operation);
            if !self.0.is_retriable(key, &ran.value) {
                let repetition = ran.commit.is_some().then(|| (self.clone(), key.clone(), operation, deadline()));
                return BegunCall::Local(ran, repetition);
            }
        }
        BegunCall::Queued(self.enqueue(key, operation, deadline(), false))
    }

    fn enqueue(
        &self,
        key: &SharePartitionKey,
        operation: StateOperation,
        deadline: Instant,
        is_repeated: bool,
    ) -> oneshot::Receiver<StateResult> {
        let (result, receiver) = oneshot::channel();
        let call = QueuedCall { operation, deadline, is_repeated, result };
        match self.0.queues().entry(key.clone()) {
            Entry::Occupied(queue) => {
                queue.into_mut().push_back(call);
                return receiver;
            }
            Entry::Vacant(place) => place.insert(VecDeque::from([call])),
        };
        self.0.background.runtime().spawn(Arc::clone(&self.0).work_off(key.clone()));
        receiver
    }
}

impl BegunCall {
    async fn result(self) -> StateResult {
        let queued = match self {
            BegunCall::Local(ran, None) => return ran.value,
            BegunCall::Local(ran, Some((client, key, operation, deadline))) => match ran.committed().await {
                Ok(result) => return result,
                Err(_) => client.enqueue(&key, operation, deadline, true),
            },
            BegunCall::Queued(queued) => queued,
        };
        queued.await.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE.into()))
    }

    async fn done(self) -> Result<(), KafkaError> {
        self.result().await.map(|_| ())
    }
}

impl Router {
    /// Carries out the queued calls of a share partition until there are none.
    async fn work_off(self: Arc<Self>, key: SharePartitionKey) {
        let attempt_max = self.local.shards.context().commit_timeout + ATTEMPT_MARGIN;
        let mut pause = FIRST_PAUSE;
        while let Some((operation, count, is_repeated)) = self.next_operation(&key) {
            let attempt = timeout(attempt_max, self.attempt(&key, operation, is_repeated)).await;
            let result = attempt.unwrap_or_else(|_| Err(unavailable("The share coordinator did not respond in time.")));
            if self.is_retriable(&key, &result) {
                let now = Instant::now();
                self.finish(&key, &result, |_, call| call.deadline <= now);
                sleep(pause).await;
                pause = PAUSE_MAX.min(pause * 2);
            } else {
                self.finish(&key, &result, |position, _| position < count);
                pause = FIRST_PAUSE;
            }
        }
    }

    /// Returns the operation for the oldest calls of a share partition, their number, and whether one is repeated.
    /// Without calls, removes the queue and returns `None`.
    fn next_operation(&self, key: &SharePartitionKey) -> Option<(StateOperation, usize, bool)> {
        let mut queues = self.queues();
        let queue = queues.get(key)?;
        let Some((operation, count)) = StateOperation::combine(queue.iter().map(|call| &call.operation)) else {
            queues.remove(key);
            return None;
        };
        Some((operation, count, queue.iter().take(count).any(|call| call.is_repeated)))
    }

    /// Gives `result` to the oldest calls of a share partition, as long as `is_finished` with their position says so.
    fn finish(&self, key: &SharePartitionKey, result: &StateResult, is_finished: impl Fn(usize, &QueuedCall) -> bool) {
        let mut queues = self.queues();
        let Some(queue) = queues.get_mut(key) else { return };
        let count = queue.iter().enumerate().take_while(|(position, call)| is_finished(*position, call)).count();
        let finished: Vec<QueuedCall> = queue.drain(..count).collect();
        // Waking an event loop takes a system call, for which no caller should wait.
        drop(queues);
        for call in finished {
            // Fails if nobody waits for the result any more.
            let _ = call.result.send(result.clone());
        }
    }

    async fn attempt(&self, key: &SharePartitionKey, mut operation: StateOperation, is_repeated: bool) -> StateResult {
        // Apache Kafka stores any start offset, also one below that of a write which has overtaken this one.
        if is_repeated
            && let StateOperation::Write(update) = &mut operation
            && let StateOutcome::Summary { summary: stored, .. } = self.send(key, StateOperation::Summary).await?
            && stored.start > update.start
        {
            (update.start, update.delivery_complete_count) = (stored.start, stored.delivery_complete_count);
        }
        self.send(key, operation).await
    }

    /// Sends an operation to the present coordinator of a share partition.
    async fn send(&self, key: &SharePartitionKey, operation: StateOperation) -> StateResult {
        if self.local.partition_of(key).is_none() {
            let created = self.background.create_topic(SHARE_STATE_TOPIC, Vec::new()).await;
            created.map_err(|error| unavailable(format!("{SHARE_STATE_TOPIC} cannot be created: {error}")))?;
        }
        match self.coordinator_of(key) {
            Some(broker) if broker == self.broker => self.local.run(key, &operation).committed().await?,
            Some(broker) => self.send_remote(broker, key, operation).await,
            None => Err(unavailable("The share coordinator has no leader.")),
        }
    }

    /// Sends an operation to another broker. One that replaces the state first asks where the coordinator's log ends,
    /// so that the coordinator can refuse a late copy of it (ADR 57).
    async fn send_remote(
        &self,
        broker: BrokerId,
        key: &SharePartitionKey,
        mut operation: StateOperation,
    ) -> StateResult {
        let is_deletion = matches!(operation, StateOperation::Delete { .. });
        if let StateOperation::Initialize { seen, .. } | StateOperation::Delete { seen } = &mut operation {
            match self.remote.call(broker, key.clone(), StateOperation::Summary).await {
                Ok(StateOutcome::Summary { log_end, .. }) => *seen = log_end,
                Ok(other) => unreachable!("it asked for a summary, and got {other:?}"),
                // A topic that is gone has no summary, and never gets a new state.
                Err(error) if is_deletion && !self.is_retriable(key, &Err(error.clone())) => {}
                Err(error) => return Err(error),
            }
        }
        self.remote.call(broker, key.clone(), operation).await
    }

    fn coordinator_of(&self, key: &SharePartitionKey) -> Option<BrokerId> {
        let index = self.local.partition_of(key)?;
        self.local.shards.context().published.load().image().topic(SHARE_STATE_TOPIC)?.partition(index)?.leader
    }

    fn is_retriable(&self, key: &SharePartitionKey, result: &StateResult) -> bool {
        match result.as_ref().map_err(|error| error.code) {
            Err(
                ErrorCode::NOT_COORDINATOR
                | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
                | ErrorCode::COORDINATOR_NOT_AVAILABLE,
            ) => true,
            // The coordinator may learn of a new partition later than this node.
            Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                let view = self.local.shards.context().published.load();
                view.image().topic_by_id(key.topic).is_some_and(|topic| topic.partition(key.partition).is_some())
            }
            _ => false,
        }
    }

    fn queues(&self) -> MutexGuard<'_, HashMap<SharePartitionKey, VecDeque<QueuedCall>>> {
        // A panic under this lock leaves the queues in order.
        self.queues.lock()
    }
}

fn unavailable(message: impl Into<std::borrow::Cow<'static, str>>) -> KafkaError {
    KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, message)
}
