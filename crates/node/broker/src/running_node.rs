//! Represents a running node for the program that started it, which can read its addresses and stop it.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api::node::Node;
use config::ConsoleAddress;
use controller_runtime::control::ControllerThread;
use controller_runtime::events::EventFilesThread;
use controller_runtime::membership::advertised_addresses::{endpoints, listener_between_brokers};
use controller_runtime::membership::fatal_error::ClusterError;
use coordinator_runtime::background::BackgroundThread;
use coordinator_runtime::groups::GroupCoordinatorThreads;
use coordinator_runtime::share_state::ShareCoordinatorThread;
use coordinator_runtime::transactions::TransactionCoordinatorThreads;
use host::{DirLock, Pool, absolute};
use metadata::Image;
use net::http::HttpServer;
use net::outgoing::{Address, ClientSecurity, Tls};
use security::authentication::{InterNodeCredentials, JwksThread, login_to};
use security::encryption::{CertificateRenewalThread, EncryptedListener};
use security::listeners::insecure::{self, ListenerSecurityLevel};
use tokio::sync::watch;

use crate::console::{ConsolePeers, ConsolePlan, ConsoleSettingsError, ConsoleUsers, NodeConsole};
use crate::monitoring::MonitoredNode;
use crate::threads::audit::AuditThreads;
use crate::threads::hosting::LogHostingThread;
use crate::threads::log_maintenance::LogMaintenanceThreads;
use crate::threads::watchdog::WatchdogThread;

/// The threads of the coordinators.
pub struct CoordinatorThreads {
    pub(crate) groups: GroupCoordinatorThreads,
    pub(crate) transactions: TransactionCoordinatorThreads,
    pub(crate) share_state: ShareCoordinatorThread,
    /// The thread that works for share groups.
    pub(crate) background: BackgroundThread,
    /// The thread that loads the shards of all coordinators.
    pub(crate) loads: Arc<Pool>,
}

/// A running node that serves clients until [`RunningNode::shutdown`].
pub struct RunningNode {
    pub(crate) server: net::Server,
    pub(crate) tasks: LogMaintenanceThreads,
    pub(crate) node: Arc<Node>,
    pub(crate) controller: Option<ControllerThread>,
    pub(crate) hosting: LogHostingThread,
    pub(crate) coordinators: CoordinatorThreads,
    pub(crate) addresses: Vec<SocketAddr>,
    /// The encryption of each listener, in the order of `addresses`; `None` for an unencrypted one.
    pub(crate) protected: Vec<Option<Arc<EncryptedListener>>>,
    pub(crate) renewal: Option<CertificateRenewalThread>,
    pub(crate) jwks: Option<JwksThread>,
    pub(crate) audit: AuditThreads,
    pub(crate) events: EventFilesThread,
    pub(crate) watchdog: WatchdogThread,
    /// The newest cluster metadata.
    pub(crate) images: watch::Receiver<Arc<Image>>,
    pub(crate) data_dirs: Vec<PathBuf>,
    pub(crate) durability: String,
    pub(crate) observed: Arc<MonitoredNode>,
    pub(crate) endpoint: Option<HttpServer>,
    pub(crate) _locks: Vec<DirLock>,
}

impl RunningNode {
    /// Returns the log line with which the node reports that it is ready: version, addresses, data directories, and
    /// what an acknowledgement guarantees. If a listener is encrypted or demands a login, each address is followed by
    /// its protection in brackets. The end says that no listener has any, or that every user may do everything.
    /// Programs parse the line, so only its end may grow.
    pub fn ready_line(&self) -> String {
        let logins = &self.node.security.authentication.listeners;
        let is_any_protected = self.protected.iter().any(Option::is_some) || logins.iter().any(Option::is_some);
        let address = |(at, address): (usize, &SocketAddr)| {
            let encryption = self.protected[at].as_ref().map_or("unencrypted".to_owned(), ToString::to_string);
            match &logins[at] {
                Some(login) => format!("{address} ({encryption}, login by {})", login.names().join(" or ")),
                None if is_any_protected => format!("{address} ({encryption})"),
                None => address.to_string(),
            }
        };
        let addresses: Vec<_> = self.addresses.iter().enumerate().map(address).collect();
        // Absolute paths, because somebody who reads the log later doesn't know the working directory.
        let data_dirs: Vec<_> = self.data_dirs.iter().map(|dir| absolute(dir)).collect();
        let guards = ListenerSecurityLevel::all(&self.node.config, &self.addresses, &self.protected);
        let access = match insecure::unlimited_users(&guards, &self.node.config.authorization) {
            _ if !is_any_protected => ", access: no encryption, no login",
            Some(_) => ", access: every user may do everything",
            None => "",
        };
        format!(
            "ottla {} ready on {}, data in {}, durability: {}{access}",
            env!("CARGO_PKG_VERSION"),
            addresses.join(", "),
            data_dirs.join(","),
            self.durability,
        )
    }

    /// Returns the addresses on which the node accepts clients, in the order of the config `listeners`.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Returns the address at which the node serves metrics and health checks over HTTP; `None` when the operator set
    /// none.
    pub fn metrics_address(&self) -> Option<SocketAddr> {
        self.endpoint.as_ref().map(HttpServer::local_addr)
    }

    /// Returns what the node's console needs; `None` if the node has no console. `login` is the node's own, from the
    /// command line. The console must end before [`RunningNode::shutdown`].
    ///
    /// # Errors
    /// A certificate that was set at run time has left the console's listener without a login.
    pub fn console(&self, login: Option<&InterNodeCredentials>) -> Result<Option<NodeConsole>, ConsoleSettingsError> {
        let config = &self.node.config;
        let levels = ListenerSecurityLevel::all(config, &self.addresses, &self.protected);
        let needs_certificate = |at: usize| self.protected[at].as_ref().is_some_and(|tls| tls.needs_client_certificate);
        let Some(plan) = ConsolePlan::of(config, &|at| (levels[at], needs_certificate(at)))? else { return Ok(None) };
        let endpoints = endpoints(&config.listeners, &self.addresses);
        let advertised = |at: usize| Address { host: endpoints[at].host.to_string(), port: endpoints[at].port };
        let certificates = |at: usize| self.protected[at].as_ref().map(|listener| Arc::clone(&listener.tls));
        let between_brokers = listener_between_brokers(config);
        let (listener, tls) = (&config.listeners[between_brokers], certificates(between_brokers).map(Tls::of_listener));
        // Only a single node starts without a login of its own, and it connects to nobody.
        let protection = login_to(config, &listener.name, listener.has_sasl, login, tls.clone())
            .unwrap_or(ClientSecurity { tls, sasl: None });
        let users = ConsoleUsers {
            node: Arc::clone(&self.node),
            local: self.server.local_connections(),
            listener: plan.listener,
            needs_login: plan.needs_login,
            certificates: certificates(plan.listener),
            between_brokers,
            own_address: advertised(between_brokers),
            protection,
            are_nodes_anonymous: !levels[between_brokers].knows_users,
        };
        let (bootstrap, mut host_names) = (advertised(plan.listener), config.console.host_names.clone());
        if insecure::is_on_network(plan.address) {
            host_names.push(bootstrap.host.to_ascii_lowercase());
        }
        if let ConsoleAddress::At(named) = &config.console.address {
            host_names.push(named.bind_host().to_ascii_lowercase());
        }
        let peers = ConsolePeers::new(&self.node);
        let (settings, certificates) = (config.console.clone(), certificates(plan.listener));
        Ok(Some(NodeConsole { plan, users, peers, settings, host_names, bootstrap, certificates }))
    }

    /// Returns the first log directory, which has the files of a private certificate authority.
    pub fn first_data_dir(&self) -> &Path {
        &self.data_dirs[0]
    }

    /// Waits until the node can't serve in its cluster any longer, and returns the reason. The caller must then stop
    /// the node.
    pub async fn cluster_error(&self) -> ClusterError {
        self.node.cluster.peers.cluster_error(&self.node.config.authorization, self.images.clone()).await
    }

    /// Stops the node cleanly: reads no more requests, sends the responses under way, then closes the logs and records
    /// the clean shutdown.
    pub fn shutdown(self) {
        // First, so that health checks turn clients away while the node still serves.
        self.observed.stopping.store(true, Ordering::Relaxed);
        // Other nodes take over what this one leads while it still serves.
        let cluster = &self.node.config.cluster;
        self.node.cluster.peers.leave(cluster.has_controlled_shutdown && cluster.roles.broker);
        self.watchdog.stop();
        self.node.links.get().inspect(|links| links.stop());
        // Early, so that requests that wait for their group get a response before their connections close.
        self.coordinators.groups.stop();
        self.coordinators.transactions.stop();
        self.server.shutdown();
        // After the server, so that the last acknowledgements are stored.
        self.node.queues.stop();
        self.node.registry.stop();
        self.coordinators.background.stop();
        self.coordinators.share_state.stop();
        // This waits for the thread. It ends soon, because all loads are cancelled by now.
        drop(self.coordinators.loads);
        self.renewal.into_iter().for_each(CertificateRenewalThread::stop);
        self.jwks.into_iter().for_each(JwksThread::stop);
        // After the server, so that the last requests have their lines, and before the logs close: one may be its
        // topic.
        self.audit.stop();
        // These three write to logs, which must not change once they are closed.
        self.node.partitions.replica_fetchers.stop();
        self.tasks.stop();
        self.node.cluster.log_dir_moves.stop();
        // Work that requests have begun ends before the logs are closed. It also owns the node, which must be dropped
        // by this thread.
        self.node.pools.blocking_work.stop();
        self.node.pools.disk_lookups.stop();
        self.node.pools.listings.stop();
        self.node.cluster.peers.stop();
        // Before the thread `hosting`, through which the controller's last images and answers go.
        self.controller.into_iter().for_each(ControllerThread::stop);
        // Before the mark of a clean shutdown, after which no file changes.
        self.events.stop();
        self.hosting.stop();
        // Last, so that health checks report a stopping node until the end.
        drop(self.endpoint);
    }
}

#[cfg(test)]
mod tests;
