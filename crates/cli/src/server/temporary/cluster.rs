//! [`TemporaryCluster`]: starts the nodes of a temporary cluster in this process, and stops them.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use broker::{ClusterError, InterNodeCredentials, LogLevels, LoggerLevel};
use client::{Admin, Client, ClientConfig, Partition, Password, RequestError};
use commands::command_error::{CommandError, CommandFailureKind};
use faults::{FaultError, FaultInjector, FaultRoute, NodeChange, NodeOrder, ProxiedNode};
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::data_dir::{TemporaryDir, remove_abandoned};
use super::node::{TemporaryNode, on_this_machine};
use super::plan::ClusterPlan;
use super::proxied_ports::ProxiedPorts;
use super::signals::EndingSignals;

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
    /// The nodes in the order of their ids, which begin at 1.
    nodes: Vec<TemporaryNode>,
    /// The addresses for clients, separated by commas.
    bootstrap: String,
    /// The ports of the nodes; none without `--faults`.
    ports: Vec<ProxiedPorts>,
    faults: Option<Faults>,
    /// The login of the super user; `None` without `--login`.
    admin: Option<InterNodeCredentials>,
    /// The login of `--client-user`.
    client_user: Option<InterNodeCredentials>,
}

/// The parts of a cluster with `--faults`.
struct Faults {
    injector: Arc<FaultInjector>,
    route: FaultRoute,
    orders: mpsc::Receiver<NodeOrder>,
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
            nodes: Vec::new(),
            bootstrap: String::new(),
            ports: Vec::new(),
            faults: None,
            admin: plan.options.login.clone(),
            client_user: None,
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
        host::Disk::real().create_dir_all(&self.dir.of_node(0).with_file_name(super::plan::TIER))?;
        let mut proxies = self.start_nodes(plan, 1).await?;
        proxies.extend(self.start_nodes(plan, plan.nodes).await?);
        self.nodes[0].open_console();
        self.bootstrap = joined(self.nodes.iter().filter_map(TemporaryNode::address));
        let config =
            ClientConfig { client_id: "ottla-temporary".to_owned(), retry_backoff: PAUSE, ..ClientConfig::default() };
        let client = Client::unconnected(&self.bootstrap, config, plan.login(), None).map_err(CommandError::failed)?;
        if plan.has_faults {
            self.bootstrap = joined(proxies.iter().map(|node| on_this_machine(node.proxy.address)));
            let (sender, orders) = mpsc::channel(1);
            let injector = FaultInjector::start(proxies, &client, sender);
            self.faults = Some(Faults { route: FaultRoute::start(Arc::clone(&injector))?, injector, orders });
        }
        if plan.nodes > 1 {
            // A topic gets replicas only on the nodes that are in service at its creation.
            until_all_nodes_know(&client, &[]).await?;
        }
        let passwords = plan.files.apply_to(&client).await?;
        self.client_user = plan.client_user.as_deref().map(|user| login_of(user, &passwords)).transpose()?;
        if !plan.seed.is_empty() {
            until_all_nodes_know(&client, &plan.seed.create_topics(&client.admin()).await?).await?;
            plan.seed.produce(&client).await?;
        }
        Ok(())
    }

    /// Starts the nodes up to the id `last` side by side, and returns their proxies. They join the first node if that
    /// runs already.
    async fn start_nodes(&mut self, plan: &ClusterPlan, last: usize) -> Result<Vec<ProxiedNode>, CommandError> {
        let (first_node, mut proxies) = (self.nodes.first().and_then(TemporaryNode::address), Vec::new());
        for id in self.nodes.len() + 1..=last {
            let mut options = plan.node_options(id, &self.dir.of_node(id), first_node);
            if plan.has_faults {
                let (ports, proxy) = ProxiedPorts::open(&mut options)?;
                self.ports.push(ports);
                proxies.push(proxy);
            }
            self.nodes.push(TemporaryNode::start(options));
        }
        for node in &mut self.nodes {
            node.settle().await?;
        }
        Ok(proxies)
    }

    /// Returns the addresses of all nodes for clients in the order of their ids, separated by commas.
    pub fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// Returns the login that the tests get; `None` without `--login`.
    pub fn client_login(&self) -> Option<&InterNodeCredentials> {
        self.client_user.as_ref().or(self.admin.as_ref())
    }

    /// Returns all that a test needs to know of the cluster.
    pub fn description(&self) -> Value {
        json!({
            "admin_password": self.admin.as_ref().map(|login| login.password.reveal()),
            "admin_user": self.admin.as_ref().map(|login| &login.user),
            "bootstrap": self.bootstrap,
            "console": self.console_url(),
            "data": host::absolute(self.dir.path()),
            "faults": self.faults_url(),
            "metrics": self.metrics_address().map(|address| address.to_string()),
            "password": self.client_login().map(|login| login.password.reveal()),
            "pid": std::process::id(),
            "schema_registry": self.console_url(),
            "user": self.client_login().map(|login| &login.user),
        })
    }

    /// Returns the address at which the first node serves metrics; `None` without `--metrics`.
    fn metrics_address(&self) -> Option<SocketAddr> {
        self.nodes.first()?.running()?.metrics_address()
    }

    /// Returns the address of the console for a browser; `None` without `--console`.
    pub fn console_url(&self) -> Option<&str> {
        self.nodes.first()?.console_url()
    }

    /// Returns the URL at which tests ask for faults; `None` without `--faults`.
    pub fn faults_url(&self) -> Option<String> {
        self.faults.as_ref().map(|faults| faults.route.url())
    }

    /// Returns what makes the faults; `None` without `--faults`.
    pub fn injector(&self) -> Option<Arc<FaultInjector>> {
        self.faults.as_ref().map(|faults| Arc::clone(&faults.injector))
    }

    /// Stops and starts nodes as faults demand, until a node can't serve in the cluster any longer. Returns the reason.
    pub async fn serve(&mut self) -> ClusterError {
        loop {
            let order = async { self.faults.as_mut()?.orders.recv().await };
            let NodeOrder { node: id, change, done } = tokio::select! {
                Some(order) = order => order,
                error = first_error(&self.nodes) => return error,
            };
            let node = &mut self.nodes[id.0 as usize - 1];
            match change {
                NodeChange::Stop => node.begin_stop(),
                NodeChange::Start => node.begin_start(),
            }
            let outcome = node.settle().await.map_err(|error| FaultError::Impossible(error.to_string()));
            if id.0 == 1 {
                node.open_console();
            }
            let _ = done.send(outcome);
        }
    }

    /// Stops all nodes and removes their data.
    pub async fn stop(mut self) -> Result<(), CommandError> {
        self.faults = None;
        // Each node would warn that the others are gone. A user who has asked for more than warnings still gets all.
        if self.log_levels.all().contains(&(ROOT_LOGGER, LoggerLevel::Warn)) {
            let _ = self.log_levels.change([(ROOT_LOGGER, Some(LoggerLevel::Error))]);
        }
        // A node that runs would create files again while they are removed. One that starts needs the others.
        let stopped = async {
            for node in &mut self.nodes {
                let _ = node.settle().await;
            }
            self.nodes.iter_mut().for_each(TemporaryNode::begin_stop);
            for node in &mut self.nodes {
                let _ = node.settle().await;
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

fn login_of(user: &str, passwords: &HashMap<String, Password>) -> Result<InterNodeCredentials, CommandError> {
    let Some(password) = passwords.get(user) else {
        return Err(CommandError::usage(format!("--client-user: no file of --apply has the user `{user}`")));
    };
    Ok(InterNodeCredentials { user: user.to_owned(), password: password.clone() })
}

async fn first_error(nodes: &[TemporaryNode]) -> ClusterError {
    let mut errors: Vec<_> = nodes.iter().map(|node| Box::pin(node.error())).collect();
    std::future::poll_fn(|context| {
        errors.iter_mut().map(|error| error.as_mut().poll(context)).find(Poll::is_ready).unwrap_or(Poll::Pending)
    })
    .await
}

fn joined(addresses: impl Iterator<Item = SocketAddr>) -> String {
    addresses.map(|address| address.to_string()).collect::<Vec<_>>().join(",")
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
