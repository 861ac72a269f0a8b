//! Starts the thread `peers`, with the tasks that run on it.

use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use net::outgoing::{Backoff, ConnectOptions, LinkOptions, Links, NodeGreeting};
use record::BrokerId;
use tokio::runtime::Builder;
use tokio::sync::{oneshot, watch};
use wire::messages::api_versions::ApiVersion;

use super::broker_lifecycle::heartbeats::keep_alive;
use super::broker_lifecycle::task_dependencies::{BrokerLifecycleContext, LifecycleEnd};
use super::broker_lifecycle::voter_address_update;
use super::liveness_probes::probe_nodes;
use super::raft_transport::{RaftSenderContext, RaftTransport};
use super::replica_reports::stuck_followers;
use super::{ActiveController, PeerRuntime, Peers, PeersThread};
use crate::control::QuorumState;
use crate::membership::peer_addresses::addresses;

/// The largest number of requests to one node that have no response yet.
const REQUESTS_MAX: usize = 1024;

/// The longest pause between two attempts to connect to a member of the quorum. With its jitter it ends before the
/// leader's next heartbeat, which follows after 200 ms and causes the attempt. A member that has lost its disk
/// [holds its first writes](crate::membership::first_write_hold) only for two such calls.
const MEMBER_RETRY_PAUSE_MAX: Duration = Duration::from_millis(150);

impl Peers {
    /// Starts the thread `peers`, unless it runs already. A single node calls this when another one joins.
    ///
    /// # Errors
    /// The operating system refuses the thread.
    pub fn start(&self) -> io::Result<()> {
        // Held to the end: several threads may call this, and `set_lifecycle` must not fall between the steps.
        let mut thread = self.0.thread.lock();
        if self.0.running.get().is_some() {
            return Ok(());
        }
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (stop, stopped) = oneshot::channel();
        let spawned = thread::Builder::new().name("peers".to_owned()).spawn(move || {
            let _ = runtime.block_on(stopped);
        })?;
        *thread = Some(PeersThread { stop, thread: spawned });
        let options = self.link_options();
        let to_active = LinkOptions { greeting: self.greeting_of_active(), ..options.clone() };
        let patient = LinkOptions {
            connect: ConnectOptions { request_timeout: self.0.client_timeout, ..options.connect.clone() },
            ..options.clone()
        };
        let to_members = LinkOptions { backoff: Backoff { max: MEMBER_RETRY_PAUSE_MAX, ..options.backoff }, ..options };
        let (control, listener) = (Arc::clone(&self.0.control), Arc::clone(&self.0.listener));
        let sender = RaftSenderContext { cluster: self.0.cluster, control, listener };
        let running = PeerRuntime {
            controllers: Links::new(handle.clone(), to_active.clone()),
            heartbeats: Links::new(handle.clone(), to_active),
            forwarding: Links::new(handle.clone(), patient),
            transport: RaftTransport::new(sender, handle.clone(), to_members),
            runtime: handle.clone(),
        };
        // Before the tasks below, which expect it.
        let _ = self.0.running.set(running);
        self.greet_voters();
        self.begin_probes();
        handle.spawn(self.clone().watch_quorum());
        if let Some(own) = self.0.own.get() {
            handle.spawn(voter_address_update::announce(self.clone(), own.clone()));
        }
        if let Some(roster_exchange) = self.roster_exchange() {
            handle.spawn(Arc::clone(roster_exchange).keep_calling(self.0.connect.clone()));
        }
        if let Some(controller) = self.0.controller.get() {
            handle.spawn(self.clone().register_controller(controller.clone()));
        }
        if let Some(lifecycle) = self.0.lifecycle.lock().take() {
            self.keep_registered(lifecycle);
        }
        Ok(())
    }

    /// Keeps the broker registered until its lifecycle ends. The thread `peers` must run.
    pub(super) fn keep_registered(&self, lifecycle: BrokerLifecycleContext) {
        let peers = self.clone();
        self.runtime().spawn(self.clone().report_directories(lifecycle.replicas.clone(), lifecycle.images.clone()));
        self.runtime().spawn(self.clone().report_sizes(lifecycle.replicas.clone(), lifecycle.images.clone()));
        self.runtime().spawn(self.clone().keep_in_sync(lifecycle.led.clone(), lifecycle.images.clone()));
        if lifecycle.led.drops_stuck_followers {
            self.runtime().spawn(stuck_followers::watch(lifecycle.led.clone()));
        }
        let published = Arc::clone(&lifecycle.replicas.published);
        let (incarnation, doubts) = (lifecycle.registration.incarnation, lifecycle.doubts.clone());
        self.runtime().spawn(self.clone().report_logs(incarnation, published, doubts, lifecycle.images.clone()));
        self.runtime().spawn(async move {
            let end = keep_alive(&peers, lifecycle).await;
            if let LifecycleEnd::Refused(refusal) = end {
                tracing::error!(%refusal, "the cluster no longer takes this broker; correct this and restart it");
            }
            peers.0.end.send_replace(Some(end));
        });
    }

    /// Begins to probe other nodes, if the thread `peers` runs and this node's controller does.
    pub(super) fn begin_probes(&self) {
        if let (Some(running), Some(control)) = (self.0.running.get(), self.0.control.get()) {
            let (control, connect, listener) = (control.clone(), self.0.connect.clone(), Arc::clone(&self.0.listener));
            running.runtime.spawn(async move { probe_nodes(control, connect, &listener).await });
        }
    }

    fn greet_voters(&self) {
        let quorum = self.0.quorum.borrow().clone();
        let voters = quorum.status.voters.iter().map(|voter| &voter.member);
        self.running().transport.greet(voters.filter(|voter| voter.node != self.0.node));
    }

    /// Takes note that the member `node` of the quorum has just connected. It may wait for the leader.
    pub fn greeted_by(&self, node: BrokerId) {
        if let Some(running) = self.0.running.get() {
            running.transport.retry(node);
            self.control().greeted();
        }
    }

    /// Takes over each change of the quorum's leader, as long as this node is a member of the quorum.
    async fn watch_quorum(self) {
        let mut quorum = self.0.quorum.clone();
        loop {
            let state = Arc::clone(&quorum.borrow_and_update());
            if state.is_active {
                // This node decides itself now.
                self.note_controllers_apis(&[]);
            }
            if !state.status.voters.is_empty() {
                let active = state.status.leader.and_then(|leader| endpoints_of(&state, leader, &self.0.listener));
                self.set_active(active);
            }
            if quorum.changed().await.is_err() {
                return;
            }
        }
    }

    fn link_options(&self) -> LinkOptions {
        LinkOptions {
            connect: self.0.connect.clone(),
            greeting: self.greeting(),
            backoff: Backoff { first: self.0.retry_backoff, max: Duration::from_secs(1) },
            requests_max: REQUESTS_MAX,
        }
    }

    /// Returns the first exchange on a connection to a controller, which refuses nodes of other clusters. `None` if the
    /// controllers are those of Apache Kafka, which don't know the request.
    fn greeting(&self) -> Option<NodeGreeting> {
        let roster_exchange = Arc::clone(self.roster_exchange()?);
        Some(Arc::new(move |connection, expected| {
            let roster_exchange = Arc::clone(&roster_exchange);
            Box::pin(async move { roster_exchange.greet(&connection, expected).await })
        }))
    }

    /// Returns the greeting for the active controller. It also notes the versions of the controller's APIs: during an
    /// upgrade they may be older than this node's, and clients must use only versions that both have.
    fn greeting_of_active(&self) -> Option<NodeGreeting> {
        let (greet, apis) = (self.greeting()?, self.0.controllers_apis.clone());
        Some(Arc::new(move |connection, node| {
            let (greeted, apis) = (greet(Arc::clone(&connection), node), apis.clone());
            Box::pin(async move {
                greeted.await?;
                note_apis(&apis, connection.versions());
                Ok(())
            })
        }))
    }

    /// Replaces the versions of the active controller's APIs; none if this node decides itself.
    pub(super) fn note_controllers_apis(&self, versions: &[ApiVersion]) {
        note_apis(&self.0.controllers_apis, versions);
    }
}

fn note_apis(known: &watch::Sender<Vec<ApiVersion>>, versions: &[ApiVersion]) {
    known.send_if_modified(|known| {
        let is_new = *known != versions;
        if is_new {
            *known = versions.to_vec();
        }
        is_new
    });
}

/// Returns the addresses at which the voter `node` takes requests of other nodes; `None` if it is no voter.
fn endpoints_of(state: &QuorumState, node: BrokerId, listener: &str) -> Option<ActiveController> {
    let voter = state.status.voters.iter().find(|voter| voter.member.node == node)?;
    Some(ActiveController { node, addresses: addresses(&voter.member.endpoints, listener) })
}

#[cfg(test)]
mod tests {
    use arc_swap::ArcSwap;
    use config::ClusterConfig;
    use host::Clock;
    use metadata::decide::RegisterBroker;
    use net::outgoing::ClientSecurity;
    use observer::BrokerLifecycleTimeouts;
    use record::Uuid;
    use tokio::sync::watch;

    use super::*;
    use crate::peers::PeerConnectOptions;
    use crate::peers::replica_reports::alter_partition::IsrUpdateContext;
    use crate::peers::replica_reports::replica_dirs::ReplicaDirs;
    use replica_runtime::log_dirs::LogDirs;
    use replica_runtime::partition::IsrChangeQueue;
    use replica_runtime::view::View;

    fn registration() -> RegisterBroker {
        RegisterBroker {
            id: BrokerId(1),
            cluster_id: Uuid([1; 16]),
            incarnation: Uuid([2; 16]),
            endpoints: Vec::new(),
            features: Vec::new(),
            log_dirs: Vec::new(),
            previous_epoch: -1,
            rack: None,
            continued_epoch: -1,
            applied: None,
            rollback_noticed_ms: None,
            previous_is_gone: false,
            is_other_controller: false,
        }
    }

    /// The first message to another controller starts the thread, maybe before [`Peers::set_lifecycle`] is called. The
    /// thread must register the broker also then.
    #[test]
    fn a_broker_lives_also_if_the_thread_runs_before_it() {
        let (_state, quorum) = watch::channel(Arc::default());
        let (_images, images) = watch::channel(Arc::default());
        let (_logs_open, logs_open) = watch::channel(false);
        let (published, clock) = (Arc::new(ArcSwap::from_pointee(View::default())), Clock::real());
        let lifecycle = BrokerLifecycleContext {
            registration: registration(),
            timing: BrokerLifecycleTimeouts::default(),
            doubts: Default::default(),
            clock: clock.clone(),
            images,
            logs_open,
            replicas: ReplicaDirs { dirs: Arc::new(LogDirs::none()), published: Arc::clone(&published) },
            led: IsrUpdateContext {
                queue: IsrChangeQueue::default(),
                published,
                max_lag: Duration::from_secs(30),
                drops_stuck_followers: true,
                max_wait: Duration::ZERO,
                events: Default::default(),
                clock,
            },
        };
        let connecting = PeerConnectOptions { protection: ClientSecurity::default(), listener: "PLAINTEXT".to_owned() };
        let peers = Peers::new(BrokerId(1), Uuid([1; 16]), connecting, &ClusterConfig::default().times, quorum);
        peers.start().unwrap();
        peers.set_lifecycle(lifecycle);
        peers.leave(true);
        assert_eq!(*peers.0.end.borrow(), Some(LifecycleEnd::Stopped { is_permitted: false }));
        peers.stop();
    }
}
