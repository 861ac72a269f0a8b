//! Gathers the calls for the share coordinators on other brokers into requests.
//!
//! A broker handles the requests of a connection one after the other, and each waits for a commit. So there are several
//! connections to each broker, with one request at a time. Calls that find all of them busy leave together.

use std::collections::{HashMap, VecDeque};
use std::mem::discriminant;
use std::sync::Arc;

use coordinator::share_state::{SharePartitionKey, StateOperation};
use parking_lot::Mutex;
use record::BrokerId;
use replica_runtime::broker_connections::BrokerConnections;
use tokio::sync::oneshot;
use wire::{ErrorCode, KafkaError};

use super::coordinators::StateResult;
use super::messages;
use crate::background::Background;

/// The largest number of connections to one broker. A further one opens only while the others are busy.
const CONNECTIONS_MAX: usize = 8;
/// The largest number of share partitions in one request.
const CALLS_PER_REQUEST_MAX: usize = 500;

/// The share coordinators on other brokers, of Ottla or of Apache Kafka.
pub(super) struct RemoteCoordinators {
    connections: [BrokerConnections; CONNECTIONS_MAX],
    brokers: Mutex<HashMap<BrokerId, BrokerCalls>>,
}

#[derive(Default)]
struct BrokerCalls {
    waiting: VecDeque<RemoteCall>,
    /// `true` for each connection on which a task sends the waiting calls.
    is_busy: [bool; CONNECTIONS_MAX],
}

struct RemoteCall {
    key: SharePartitionKey,
    operation: StateOperation,
    result: oneshot::Sender<StateResult>,
}

impl RemoteCoordinators {
    /// Creates the connections, of which none is open yet.
    pub fn new(background: &Background) -> RemoteCoordinators {
        RemoteCoordinators {
            connections: std::array::from_fn(|_| background.new_connections()),
            brokers: Mutex::default(),
        }
    }

    /// Sends an operation to a broker, once. Must run on the thread `queues`, and one at a time for a share partition.
    /// A call that is dropped before its request leaves is not sent.
    pub async fn call(
        self: &Arc<Self>,
        broker: BrokerId,
        key: SharePartitionKey,
        operation: StateOperation,
    ) -> StateResult {
        let (result, receiver) = oneshot::channel();
        if let Some(connection) = self.add(broker, RemoteCall { key, operation, result }) {
            tokio::spawn(Arc::clone(self).send_waiting(broker, connection));
        }
        receiver.await.unwrap_or_else(|_| {
            let message = format!("The share coordinator on broker {broker} did not respond.");
            Err(KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, message))
        })
    }

    /// Adds a call to those that wait. Returns a connection that was free and is busy now, if there is one.
    fn add(&self, broker: BrokerId, call: RemoteCall) -> Option<usize> {
        let mut brokers = self.brokers.lock();
        let calls = brokers.entry(broker).or_default();
        calls.waiting.push_back(call);
        let free = calls.is_busy.iter().position(|is_busy| !is_busy)?;
        calls.is_busy[free] = true;
        Some(free)
    }

    async fn send_waiting(self: Arc<Self>, broker: BrokerId, connection: usize) {
        while let Some(calls) = self.take_request(broker, connection) {
            let operations: Vec<_> = calls.iter().map(|call| (&call.key, &call.operation)).collect();
            let mut results = messages::exchange(&self.connections[connection], broker, &operations).await;
            for call in calls {
                // A call without a result is dropped, which tells its caller so.
                if let Some(result) = results.remove(&(call.key.topic, call.key.partition)) {
                    let _ = call.result.send(result);
                }
            }
        }
    }

    /// Removes and returns the calls of the next request: the oldest one, and others of its group and its API. Without
    /// calls, frees the connection and returns `None`.
    fn take_request(&self, broker: BrokerId, connection: usize) -> Option<Vec<RemoteCall>> {
        let mut brokers = self.brokers.lock();
        let calls = brokers.get_mut(&broker)?;
        let mut taken: Vec<RemoteCall> = Vec::new();
        for call in std::mem::take(&mut calls.waiting).into_iter().filter(|call| !call.result.is_closed()) {
            let fits = |first: &RemoteCall| {
                first.key.group == call.key.group && discriminant(&first.operation) == discriminant(&call.operation)
            };
            match taken.len() < CALLS_PER_REQUEST_MAX && taken.first().is_none_or(fits) {
                true => taken.push(call),
                false => calls.waiting.push_back(call),
            }
        }
        calls.is_busy[connection] = !taken.is_empty();
        // A request names each topic once.
        taken.sort_unstable_by_key(|call| call.key.topic);
        (!taken.is_empty()).then_some(taken)
    }
}
