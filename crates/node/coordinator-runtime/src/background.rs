//! The thread `queues`, which runs the work for share groups that outlives a request: timers, retries, and requests to
//! other brokers. It also compares committed offsets with their logs.

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use replica_runtime::broker_connections::{BrokerConnectOptions, BrokerConnections};
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Mutex, mpsc, oneshot};
use wire::{ErrorCode, KafkaError};

/// The largest number of topics that wait for their creation. Further callers wait for room.
const WANTED_TOPICS_MAX: usize = 64;

/// The handle to the thread `queues`, whose tasks must not block.
/// A stopping node drops these tasks before closing its logs.
pub struct Background {
    runtime: Handle,
    route: BrokerConnectOptions,
    connections: BrokerConnections,
    wanted_topics: (mpsc::Sender<WantedTopic>, Mutex<mpsc::Receiver<WantedTopic>>),
}

/// A topic that a task needs and that doesn't exist.
pub struct WantedTopic {
    pub name: String,
    /// The configs of the topic. An internal topic gets its usual ones instead.
    pub configs: Vec<(String, Option<String>)>,
    /// The channel for the result of the creation.
    pub done: oneshot::Sender<Result<(), KafkaError>>,
}

impl Background {
    /// Returns the runtime of the thread, which has timers.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Returns connections to other brokers, for requests that are answered at once.
    pub fn connections(&self) -> &BrokerConnections {
        &self.connections
    }

    /// Creates further connections to other brokers, for requests that would delay those behind them.
    pub fn new_connections(&self) -> BrokerConnections {
        BrokerConnections::new(&self.runtime, self.route.clone())
    }

    /// Has the active controller create a topic, unless it exists. The view of this node may get it a moment later.
    ///
    /// # Errors
    /// The controller has refused the topic or didn't respond, or the node is stopping.
    pub async fn create_topic(&self, name: &str, configs: Vec<(String, Option<String>)>) -> Result<(), KafkaError> {
        let (done, result) = oneshot::channel();
        // A failure drops `done`.
        let _ = self.wanted_topics.0.send(WantedTopic { name: name.to_owned(), configs, done }).await;
        result.await.unwrap_or(Err(ErrorCode::BROKER_NOT_AVAILABLE.into()))
    }

    /// Waits for the next call of [`Background::create_topic`]. The caller creates the topic, because this crate can't
    /// reach the controller.
    pub async fn next_wanted_topic(&self) -> WantedTopic {
        self.wanted_topics.1.lock().await.recv().await.expect("the sender lives as long as this borrow")
    }
}

/// The running thread `queues`, as a handle to stop it.
pub struct BackgroundThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl BackgroundThread {
    /// Starts the thread, which has no tasks yet. `route` leads to other brokers.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(route: BrokerConnectOptions) -> io::Result<(Arc<Background>, BackgroundThread)> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (wanted, receiver) = mpsc::channel(WANTED_TOPICS_MAX);
        let background = Background {
            runtime: runtime.handle().clone(),
            connections: BrokerConnections::new(runtime.handle(), route.clone()),
            route,
            wanted_topics: (wanted, Mutex::new(receiver)),
        };
        let (stop, stopped) = oneshot::channel();
        let thread = thread::Builder::new().name("queues".to_owned()).spawn(move || {
            let _ = runtime.block_on(stopped);
        })?;
        Ok((Arc::new(background), BackgroundThread { stop, thread }))
    }

    /// Drops all tasks and ends the thread.
    pub fn stop(self) {
        let _ = self.stop.send(());
        if self.thread.join().is_err() {
            tracing::error!("the thread that works for share groups panicked");
        }
    }
}
