//! [`TemporaryCluster`]: starts the nodes of a temporary cluster in this process, and stops them.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::task::Poll;
use std::time::Duration;

use broker::{ClusterError, LogLevels, LoggerLevel, RunningNode, StartError};
use client::{Admin, Client, ClientConfig, Partition, RequestError};
use commands::command_error::{CommandError, CommandFailureKind};
use rustix::process::Signal;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::data_dir::{TemporaryDir, remove_abandoned};
use super::plan::ClusterPlan;
use super::signals::EndingSignals;
use crate::server::node_console::{BoundConsole, ConsoleByDefault, RunningConsole};
use crate::server::node_errors;

/// The longest time for the start of the nodes, and for the creation of the topics and records of the seed file.
const START_MAX: Duration = Duration::from_secs(120);
/// The longest wait for the nodes to stop, after which their data is removed anyway.
const STOP_MAX: Duration = Duration::from_secs(10);
/// The pause between two requests to a node that doesn't know all nodes and topics yet.
const PAUSE: Duration = Duration::from_millis(5);
/// The logger whose level all others inherit.
const ROOT_LOGGER: &str = "root";

/// A cluster whose nodes run in this process. [`TemporaryCluster::stop`] removes its data.
pub struct TemporaryCluster {
    dir: TemporaryDir,
    log_levels: LogLevels,
    /// The console of the first node; `None` unless the user has asked for one.
    console: Option<RunningConsole>,
    nodes: Vec<RunningNode>,
    /// The results of the nodes that are starting, the one with the lowest id last.
    starting: Vec<oneshot::Receiver<Result<RunningNode, StartError>>>,
}

impl TemporaryCluster {
    /// Starts the cluster. When this returns, each node knows all nodes and topics, and the seed's records are stored.
    ///
    /// # Errors
    /// The start has failed, or a signal has ended it. Nothing of the cluster is left then.
    pub async fn start(plan: &ClusterPlan, signals: &mut EndingSignals) -> Result<TemporaryCluster, CommandError> {
        let parent = std::env::temp_dir();
        remove_abandoned(&parent);
        let dir = TemporaryDir::create(&parent).map_err(|error| {
            CommandError::failed(format!("cannot create a directory in {}: {error}", parent.display()))
                .with_hint(Some("the variable TMPDIR chooses another place"))
        })?;
        let mut cluster = TemporaryCluster {
            dir,
            log_levels: plan.options.log_levels.clone(),
            console: None,
            nodes: Vec::new(),
            starting: Vec::new(),
        };
        let too_slow = |_| Err(CommandError::failed(format!("the cluster is not ready after {START_MAX:?}")));
        let started = tokio::select! {
            biased;
            signal = signals.next() => Err(interrupted_by(signal)),
            started = timeout(START_MAX, cluster.make_ready(plan)) => started.unwrap_or_else(too_slow),
        };
        match started {
            Ok(()) => Ok(cluster),
            Err(error) => {
                // The reason for the failed start matters more, and the next cluster removes what is left.
                let _ = cluster.stop().await;
                Err(error)
            }
        }
    }

    async fn make_ready(&mut self, plan: &ClusterPlan) -> Result<(), CommandError> {
        self.start_nodes(plan, &[1]).await?;
        self.start_nodes(plan, &Vec::from_iter(2..=plan.nodes)).await?;
        let console = BoundConsole::open(&self.nodes[0], &plan.options, ConsoleByDefault::Never);
        self.console = console.and_then(BoundConsole::start);
        if plan.nodes == 1 && plan.seed.is_empty() {
            return Ok(());
        }
        let config =
            ClientConfig { client_id: "ottla-seed".to_owned(), retry_backoff: PAUSE, ..ClientConfig::default() };
        let client = Client::connect_with(&self.bootstrap(), config).await?;
        // A topic gets replicas only on the nodes that are in service at its creation.
        until_all_nodes_know(&client, &[]).await?;
        let topics = plan.seed.create_topics(&client.admin()).await?;
        until_all_nodes_know(&client, &topics).await?;
        plan.seed.produce(&client).await
    }

    /// Starts the nodes with these ids side by side. The nodes join the first node if it runs already.
    async fn start_nodes(&mut self, plan: &ClusterPlan, ids: &[usize]) -> Result<(), CommandError> {
        let first_node = self.nodes.first().map(address_of);
        host::Disk::real().create_dir_all(&self.dir.of_node(0).with_file_name(super::plan::TIER))?;
        for &id in ids.iter().rev() {
            let options = plan.node_options(id, &self.dir.of_node(id), first_node);
            self.starting.push(on_thread(move || broker::start(&options)));
        }
        while !self.starting.is_empty() {
            self.finish_next_start().await?;
        }
        Ok(())
    }

    /// Waits for a starting node. Safe to cancel: the node then still counts as starting.
    async fn finish_next_start(&mut self) -> Result<(), CommandError> {
        let Some(starting) = self.starting.last_mut() else { return Ok(()) };
        let started = starting.await;
        self.starting.pop();
        let started = started.map_err(|_| CommandError::failed("the start of a node has panicked"))?;
        self.nodes.push(started.map_err(node_errors::of_start)?);
        Ok(())
    }

    /// Returns the addresses of all nodes in the order of their ids, separated by commas.
    pub fn bootstrap(&self) -> String {
        self.nodes.iter().map(|node| address_of(node).to_string()).collect::<Vec<_>>().join(",")
    }

    /// Returns the directory that has the data of all nodes.
    pub fn data_dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the address at which the first node serves metrics; `None` without `--metrics`.
    pub fn metrics_address(&self) -> Option<SocketAddr> {
        self.nodes.first()?.metrics_address()
    }

    /// Returns the address of the console for a browser; `None` without `--console`.
    pub fn console_url(&self) -> Option<&str> {
        self.console.as_ref().map(|console| console.url.as_str())
    }

    /// Waits until a node can't serve in the cluster any longer, and returns the reason.
    pub async fn error(&self) -> ClusterError {
        let mut errors: Vec<_> = self.nodes.iter().map(|node| Box::pin(node.cluster_error())).collect();
        std::future::poll_fn(|context| {
            errors.iter_mut().map(|error| error.as_mut().poll(context)).find(Poll::is_ready).unwrap_or(Poll::Pending)
        })
        .await
    }

    /// Stops all nodes and removes their data.
    pub async fn stop(mut self) -> Result<(), CommandError> {
        self.console = None;
        // Each node would warn that the others are gone. A user who has asked for more than warnings still gets all.
        if self.log_levels.all().contains(&(ROOT_LOGGER, LoggerLevel::Warn)) {
            let _ = self.log_levels.change([(ROOT_LOGGER, Some(LoggerLevel::Error))]);
        }
        // A node that runs would create files again while they are removed.
        let stopped = async {
            while !self.starting.is_empty() {
                let _ = self.finish_next_start().await;
            }
            for stopping in self.nodes.drain(..).map(|node| on_thread(|| node.shutdown())).collect::<Vec<_>>() {
                let _ = stopping.await;
            }
        };
        if timeout(STOP_MAX, stopped).await.is_err() {
            tracing::error!("the nodes have not stopped within {STOP_MAX:?}");
            // Dropping a node could wait for its threads.
            std::mem::forget(self.nodes);
        }
        let path = self.dir.path().display().to_string();
        self.dir.remove().map_err(|error| CommandError::failed(format!("cannot remove {path}: {error}")))
    }
}

/// Runs `work` on a new thread. Unlike the blocking threads of the runtime, the thread doesn't delay the exit.
fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> oneshot::Receiver<T> {
    let (sender, result) = oneshot::channel();
    std::thread::spawn(move || drop(sender.send(work())));
    result
}

/// Returns the address at which clients on this machine reach `node`.
fn address_of(node: &RunningNode) -> SocketAddr {
    let mut address = node.addresses()[0];
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() });
    }
    address
}

/// Waits until each node of the client's bootstrap list knows all of these nodes, and the leaders of `topics`.
async fn until_all_nodes_know(client: &Client, topics: &[&str]) -> Result<(), RequestError> {
    for address in client.bootstrap() {
        let node = client.admin().at(address);
        while !knows(&node, client.bootstrap().len(), topics).await? {
            sleep(PAUSE).await;
        }
    }
    Ok(())
}

async fn knows(node: &Admin, node_count: usize, topics: &[&str]) -> Result<bool, RequestError> {
    let has_leader = |partition: &Partition| partition.replicas.contains(&partition.leader);
    let mut described = node.describe_topics(topics).await?.into_iter();
    let knows_topics = described.all(|(_, topic)| topic.is_ok_and(|topic| topic.partitions.iter().all(has_leader)));
    Ok(knows_topics && node.describe_cluster().await?.brokers.len() == node_count)
}

fn interrupted_by(signal: Signal) -> CommandError {
    let kind = if signal == Signal::INT { CommandFailureKind::Interrupted } else { CommandFailureKind::Terminated };
    CommandError::of(kind, "the cluster was not ready yet")
}
