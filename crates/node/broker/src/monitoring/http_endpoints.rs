//! Serves the HTTP endpoints for operators: `/metrics`, `/health` and `/ready`. They respond before the logs are
//! recovered, and until the logs are closed.

use std::io;
use std::net::ToSocketAddrs as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use api::clients::activity::registry::ConnectionRegistry;
use api::links::LinkService;
use api::node::SchemaRegistry;
use arc_swap::ArcSwap;
use config::{AuthorizerMode, Config};
use controller_runtime::control::MetadataControlHandle;
use controller_runtime::peers::Peers;
use coordinator_runtime::group_lag::{LagMeter, LagReport};
use coordinator_runtime::groups::GroupCoordinators;
use coordinator_runtime::transactions::TransactionCoordinators;
use metrics::Metrics;
use metrics::prometheus_text::CounterSums;
use net::http::{Handler, HttpResponse};
use net::{EventLoopObserver, LoopObservers};
use record::BrokerId;
use replica_runtime::log_dirs::LogDirs;
use replica_runtime::partition::Partition;
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::View;
use security::authentication::SaslListener;
use security::encryption::EncryptedListener;
use share_runtime::Queues;

use super::metrics_page::{self, MetricsScrapeSources};
use super::queue_metrics::QueueFigures;

/// The time within which each event loop must answer a health check. After it the loop counts as stuck.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The content type of Prometheus' text format.
const METRICS_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The parts of a node on which the HTTP endpoints report. Some of them are missing while the node starts.
pub struct MonitoredNode {
    pub metrics: Arc<Metrics>,
    /// The paths of the log directories (`log.dirs`), whose disk space has metrics.
    pub data_dirs: Vec<PathBuf>,
    /// The number of partitions on the node up to which each partition has metrics of its own. With more partitions,
    /// only topics have metrics.
    pub partitions_max: usize,
    /// The log directories of the node, once they are open.
    pub dirs: OnceLock<Arc<LogDirs>>,
    /// The parts of the node that exist only once it serves clients.
    pub serving: OnceLock<MonitoredServices>,
    /// `true` once the node has begun to stop.
    pub stopping: AtomicBool,
    /// `true` once `/ready` has found the replicas of this process in sync.
    pub has_caught_up: AtomicBool,
}

/// The parts of a node that exist only once it serves clients, for the HTTP endpoints.
pub struct MonitoredServices {
    /// The id of this node.
    pub broker: BrokerId,
    /// The latest view of the cluster: the topics and their open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The connections to the other nodes, which tell whether the controllers accept this node's heartbeats.
    pub peers: Peers,
    /// The handle of the node's controller, whose balancer has metrics.
    pub control: Option<MetadataControlHandle>,
    /// The statistics of the event loops, which serve the connections.
    pub loops: LoopObservers,
    /// The group coordinators, whose groups `/metrics` counts.
    pub coordinators: Option<Arc<GroupCoordinators>>,
    /// The source of the lag of the groups that this node coordinates.
    pub lag: Option<LagMeter>,
    /// The transaction coordinators, whose transactions `/metrics` counts.
    pub transactions: Option<Arc<TransactionCoordinators>>,
    /// The connections, whose traffic `/metrics` sums for each user.
    pub connections: Option<Arc<ConnectionRegistry>>,
    /// The share partitions, whose records `/metrics` counts.
    pub queues: Option<Queues>,
    /// The schema registry, whose subjects `/metrics` counts.
    pub registry: Option<Arc<dyn SchemaRegistry>>,
    pub remote_store: Option<Arc<RemoteStore>>,
    /// The links to other clusters.
    pub links: Option<Arc<dyn LinkService>>,
    /// The encrypted listeners, whose certificates have metrics.
    pub encrypted: Vec<Arc<EncryptedListener>>,
    /// The listeners with SASL, whose logins are counted.
    pub logins: Vec<Arc<SaslListener>>,
    /// The result of [`sums_for_names`]. Until the node serves clients, its metrics have no topics or groups.
    pub sums: Option<Arc<CounterSums>>,
}

/// Returns the sums that the metrics have in place of the series of topics and groups; `None` if they may name these.
/// The port of the metrics has no login, so it must not tell what the listeners tell only some clients. `encrypted` has
/// the encryption of each listener.
pub fn sums_for_names(config: &Config, encrypted: &[Option<Arc<EncryptedListener>>]) -> Option<Arc<CounterSums>> {
    let is_restricted = config.listeners.iter().any(|listener| listener.has_sasl)
        || encrypted.iter().flatten().any(|listener| listener.needs_client_certificate)
        || matches!(config.authorization, AuthorizerMode::On(_));
    (is_restricted && !config.metrics_show_names).then(Arc::default)
}

impl MonitoredServices {
    /// Returns whether the controllers have fenced this broker, so that it leads no partitions.
    fn is_fenced(&self, now: Duration) -> bool {
        self.peers.has_lost_session(now)
            || self.published.load().image().broker(self.broker).is_some_and(|broker| broker.fenced)
    }

    /// Returns a message for each common event loop that one connection has blocked for longer than [`TIMEOUT`]. It
    /// sends no ping, so that a scrape doesn't wait.
    fn blocked_loops(&self) -> impl Iterator<Item = String> {
        let times = self.loops.common().iter().map(|observer| observer.stats().blocked_for());
        times.enumerate().filter(|(_, time)| *time >= TIMEOUT).map(|(index, time)| {
            format!("event loop {index} has been blocked for {} s: look for a disk that hangs", time.as_secs())
        })
    }

    /// Returns the number of this broker's replicas that are out of sync, and can catch up by copying their leaders.
    fn replicas_behind(&self) -> usize {
        let view = self.published.load();
        let is_behind = |replica: &&Arc<Partition>| {
            let known = view.image().topic_by_id(replica.topic_id()).and_then(|topic| topic.partition(replica.index()));
            let lags = known.is_some_and(|known| known.leader.is_some() && !known.isr.contains(&self.broker));
            lags && !replica.is_being_added() && !replica.dir().is_full() && !replica.dir().failed()
        };
        view.topics().flat_map(|topic| topic.open_partitions()).filter(is_behind).count()
    }

    /// Returns whether all replicas of this broker are offline while clients can go to other brokers. The only broker
    /// stays ready, because operators need it to delete the topics.
    fn has_only_offline_replicas(&self) -> bool {
        let view = self.published.load();
        view.image().brokers().nth(1).is_some()
            && view.topics().all(|topic| topic.open_partitions().next().is_none())
            && view.offline_replicas() > 0
    }
}

/// Returns the HTTP handler for `/metrics`, `/health` and `/ready`.
pub fn handler(node: Arc<MonitoredNode>) -> Handler {
    Arc::new(move |path| {
        let node = Arc::clone(&node);
        Box::pin(async move {
            match path.as_str() {
                "/metrics" => HttpResponse {
                    status: 200,
                    content_type: METRICS_TYPE,
                    body: node.metrics_text().await.into_bytes(),
                },
                "/health" => node.health().await,
                "/ready" => status([node.not_ready(), Vec::from_iter(node.catching_up())].concat(), "ready"),
                _ => HttpResponse::text(404, "there are /metrics, /health and /ready\n"),
            }
        })
    })
}

/// Returns an HTTP response: status 200 with the text `good` if there are no problems, otherwise status 503 with one
/// problem on each line.
fn status(problems: Vec<String>, good: &str) -> HttpResponse {
    match problems.is_empty() {
        true => HttpResponse::text(200, format!("{good}\n")),
        false => HttpResponse::text(503, problems.join("\n") + "\n"),
    }
}

impl MonitoredNode {
    /// Stores the parts that exist once the node serves clients. From then on the node counts as ready.
    pub fn serve(&self, serving: MonitoredServices) {
        if self.serving.set(serving).is_err() {
            unreachable!("a node starts once");
        }
    }

    async fn metrics_text(&self) -> String {
        let serving = self.serving.get();
        let (queues, lag) = tokio::join!(self.queue_figures(), self.group_lag());
        let view = serving.map_or_else(Arc::default, |serving| serving.published.load_full());
        let no_loops = LoopObservers::default();
        let sources = MetricsScrapeSources {
            is_ready: self.not_ready().is_empty(),
            data_dirs: &self.data_dirs,
            dirs: self.dirs.get().map_or(&[], |dirs| dirs.all()),
            loops: serving.map_or(&no_loops, |serving| &serving.loops),
            coordinators: serving.and_then(|serving| serving.coordinators.as_deref()),
            transactions: serving.and_then(|serving| serving.transactions.as_deref()),
            users: serving.and_then(|serving| Some(serving.connections.as_ref()?.user_totals())).unwrap_or_default(),
            lag: &lag,
            queues: &queues,
            registry: serving.and_then(|serving| serving.registry.as_ref()?.figures()),
            remote_store: serving.and_then(|serving| serving.remote_store.as_deref()),
            links: serving.and_then(|serving| Some(serving.links.as_ref()?.figures())).unwrap_or_default(),
            encrypted: serving.map_or(&[], |serving| &serving.encrypted),
            logins: serving.map_or(&[], |serving| &serving.logins),
            quorum: serving.map(|serving| serving.peers.quorum_health(self.metrics.clock.monotonic())),
            balancer: serving.and_then(|serving| serving.control.as_ref()?.balancer()),
            view: &view,
            partitions_max: self.partitions_max,
            sums: serving.and_then(|serving| serving.sums.clone()),
        };
        metrics_page::text(&self.metrics, &sources)
    }

    async fn queue_figures(&self) -> QueueFigures {
        match self.serving.get().and_then(|serving| serving.queues.as_ref()) {
            Some(queues) => QueueFigures::of(queues).await,
            None => QueueFigures::default(),
        }
    }

    async fn group_lag(&self) -> Arc<LagReport> {
        // A fenced broker may not know yet that others coordinate its groups. Sums over nodes would count them twice.
        let serving = self.serving.get().filter(|serving| !serving.is_fenced(self.metrics.clock.monotonic()));
        match serving.and_then(|serving| serving.lag.as_ref()) {
            Some(meter) => meter.measure().await,
            None => Arc::default(),
        }
    }

    /// Responds to `/health`: reports what only a restart ends, such as event loops that are stuck.
    async fn health(&self) -> HttpResponse {
        let Some(serving) = self.serving.get().filter(|_| !self.is_stopping()) else {
            return HttpResponse::text(200, "starting or stopping\n");
        };
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        // Side loops are there to wait for slow disks, which a restart would not make faster.
        let pings: Vec<_> = serving.loops.common().iter().map(EventLoopObserver::ping).collect();
        let mut problems = self.ended_threads();
        if self.dirs.get().is_some_and(|dirs| dirs.have_all_failed()) {
            problems.push("all log directories have failed after I/O errors: restart the broker".to_owned());
        }
        for (index, ping) in pings.into_iter().enumerate() {
            match tokio::time::timeout_at(deadline, ping).await {
                Ok(true) => {}
                Ok(false) => problems.push(format!("event loop {index} has ended: restart the broker")),
                Err(_) => problems
                    .push(format!("event loop {index} is stuck: it did not answer within {} s", TIMEOUT.as_secs())),
            }
        }
        status(if self.is_stopping() { Vec::new() } else { problems }, "healthy")
    }

    /// Returns a message for each important thread that has ended although the node is not stopping.
    fn ended_threads(&self) -> Vec<String> {
        let threads = [
            (&self.metrics.control_ended, "the thread that changes topics and configs has ended: restart the broker"),
            (
                &self.metrics.tasks_ended,
                "a thread that applies retention and writes checkpoints has ended: restart the broker",
            ),
            (&self.metrics.cleaner_ended, "a thread that compacts logs has ended: restart the broker"),
            (
                &self.metrics.scrubber_ended,
                "the thread that checks old segments for damage has ended: restart the broker",
            ),
            (
                &self.metrics.coordinators_ended,
                "the thread that runs the timers of consumer groups has ended: restart the broker",
            ),
            (
                &self.metrics.replica_fetchers_ended,
                "a task that copies partitions from another broker has ended: restart the broker",
            ),
        ];
        let ended = threads.into_iter().filter(|(ended, _)| ended.load(Ordering::Relaxed) && !self.is_stopping());
        ended.map(|(_, text)| text.to_owned()).collect()
    }

    /// Returns the reasons why a load balancer should send no clients to the node. A full disk is no such reason:
    /// consumers can still read, and operators delete records to free space. The metric `ottla_log_dir_full` reports
    /// it.
    fn not_ready(&self) -> Vec<String> {
        let mut reasons = self.ended_threads();
        if self.is_stopping() {
            reasons.push("stopping".to_owned());
        } else if self.serving.get().is_some_and(|serving| serving.is_fenced(self.metrics.clock.monotonic())) {
            reasons.push("fenced: the active controller gets no heartbeats of this node".to_owned());
        } else if self.serving.get().is_none() {
            let recovery = self.metrics.recovery();
            let (open, all) = (recovery.logs_done, recovery.logs);
            let waiting = if open == all { "; waiting for the cluster or a disk, see the broker's log" } else { "" };
            reasons.push(format!("starting: {open} of {all} logs are open{waiting}"));
        }
        reasons.extend(self.serving.get().into_iter().flat_map(MonitoredServices::blocked_loops));
        let hung = self.dirs.get().map(|dirs| dirs.hung_paths()).unwrap_or_default();
        reasons.extend(hung.into_iter().map(|path| format!("the disk with {path} hangs")));
        let now = self.metrics.clock.monotonic();
        reasons.extend(self.serving.get().and_then(|serving| serving.peers.foreign_calls().advice(now)));
        if self.serving.get().is_some_and(MonitoredServices::has_only_offline_replicas) {
            reasons.push("all replicas of this node are offline: see the broker's log for the reason".to_owned());
        }
        if self.dirs.get().is_some_and(|dirs| dirs.have_failed()) {
            reasons.push(
                "a log directory failed and takes no more records: see the broker's log for the error, then \
                restart the broker"
                    .to_owned(),
            );
        }
        if self.metrics.metadata_failed.load(Ordering::Relaxed) {
            reasons.push(
                "the metadata log failed, so topics cannot be changed: see the broker's log for the error, \
                then restart the broker"
                    .to_owned(),
            );
        }
        reasons
    }

    /// Returns the reason why a rolling restart must not stop the next node yet. A node that falls behind later stays
    /// ready, because its clients have no better one.
    fn catching_up(&self) -> Option<String> {
        let serving = self.serving.get().filter(|_| !self.has_caught_up.load(Ordering::Relaxed))?;
        let behind = serving.replicas_behind();
        self.has_caught_up.fetch_or(behind == 0, Ordering::Relaxed);
        (behind > 0).then(|| format!("catching up: {behind} of this node's replicas are not in sync yet"))
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }
}

/// Requests `path` from the HTTP endpoint of a running node at `address` (`HOST:PORT`). Returns the status and the text
/// of the response. Blocks for a few seconds at most.
///
/// # Errors
/// The address cannot be resolved, or no server responds there.
pub fn ask(address: &str, path: &str) -> io::Result<(u16, String)> {
    let mut last = io::Error::from(io::ErrorKind::AddrNotAvailable);
    for address in address.to_socket_addrs()? {
        match net::http::get(address, path, TIMEOUT + Duration::from_secs(1)) {
            Ok(answer) => return Ok(answer),
            Err(error) => last = error,
        }
    }
    Err(last)
}

#[cfg(test)]
mod tests {
    use host::Clock;
    use net::outgoing::ClientSecurity;
    use record::Uuid;
    use tokio::sync::watch;

    use super::*;
    use controller_runtime::peers::PeerConnectOptions;
    use metrics::ThreadExitFlagGuard;

    fn observed() -> MonitoredNode {
        MonitoredNode {
            metrics: Metrics::new(Clock::real()),
            data_dirs: Vec::new(),
            partitions_max: 0,
            dirs: OnceLock::new(),
            serving: OnceLock::new(),
            stopping: AtomicBool::new(false),
            has_caught_up: AtomicBool::new(false),
        }
    }

    fn serving() -> MonitoredNode {
        let node = observed();
        let (published, loops, encrypted, logins) = (Arc::default(), LoopObservers::default(), Vec::new(), Vec::new());
        let (_state, quorum) = watch::channel(Arc::default());
        let connecting = PeerConnectOptions { protection: ClientSecurity::default(), listener: String::new() };
        let peers = Peers::new(BrokerId(1), Uuid::ZERO, connecting, &config::ClusterConfig::default().times, quorum);
        node.serve(MonitoredServices {
            broker: BrokerId(1),
            published,
            peers,
            loops,
            control: None,
            coordinators: None,
            lag: None,
            transactions: None,
            connections: None,
            queues: None,
            registry: None,
            remote_store: None,
            links: None,
            encrypted,
            logins,
            sums: None,
        });
        node
    }

    #[test]
    fn a_node_whose_thread_panicked_is_neither_ready_nor_healthy() {
        let flags: [fn(&Metrics) -> &AtomicBool; 6] = [
            |m| &m.control_ended,
            |m| &m.tasks_ended,
            |m| &m.cleaner_ended,
            |m| &m.scrubber_ended,
            |m| &m.coordinators_ended,
            |m| &m.replica_fetchers_ended,
        ];
        for flag in flags {
            let node = serving();
            let guard = ThreadExitFlagGuard { metrics: Arc::clone(&node.metrics), flag };
            assert_eq!(node.not_ready(), Vec::<String>::new());
            let panicked = std::thread::spawn(move || {
                let _guard = guard;
                panic!("a thread that ends early");
            });
            assert!(panicked.join().is_err());
            assert_eq!(node.not_ready().len(), 1);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
            assert_eq!(runtime.block_on(node.health()).status, 503);
            node.stopping.store(true, Ordering::Relaxed);
            assert_eq!(node.not_ready(), ["stopping"], "a stop ends the threads too");
        }
    }
}
