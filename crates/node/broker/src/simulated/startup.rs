//! The start of a simulated node: its settings, its data directory and its controller are opened as `start.rs` opens
//! them.

use std::net::SocketAddr;
use std::time::Duration;

use api::node::random_id;
use config::{Config, SeedAddress, StartupConfigSources};
use controller::Controller;
use controller_runtime::membership::advertised_addresses::endpoints_for_nodes;
use controller_runtime::membership::join_decision::{Address, ClusterJoinError, JoiningNode, PROTOCOL_VERSIONS};
use controller_runtime::membership::joining_node_ids::UnregisteredJoinedNodes;
use handlers::quorum::voter_changes;
use host::{Clock, Disk, Rng};
use metadata::decide::RegisterBroker;
use metadata::{Image, Voter, VoterEndpoint};
use observer::BrokerLifecycleTimeouts;
use quorum::{QuorumStatus, Roster};
use record::{BrokerId, Uuid};

use super::rejoin::{RejoinOutcome, SimulatedRosterContext, peers_to_query};
use crate::start::bootstrap_decision::{
    self, BootstrapFacts, BootstrapStep, SeedNode, SeedNodeState, StoredClusterMembership,
};
use crate::start::directories::DataDirectories;
use crate::start::discovery::cluster_search::ClusterPlacement;
use crate::start::error::StartError;
use crate::start::metadata_source::{self, MetadataSource};
use crate::start::{meta_properties, registration, threads};

/// A node that has its settings and its data directory, and looks for its cluster.
pub struct SimulatedStartingNode {
    disk: Disk,
    rng: Rng,
    config: Config,
    directories: DataDirectories,
    address: SocketAddr,
    starting: BootstrapFacts,
    origin: SimulatedRosterContext,
    /// The members of the quorum that the node has stored; `None` if it has none.
    roster: Option<Roster>,
    /// The ports of the cluster if an earlier process has found the node outdated.
    outdated_marker_ports: Option<Vec<u16>>,
    /// The `directory.id` in the data directory; `None` if the directory is empty.
    stored_id: Option<Uuid>,
    /// `true` if the node has bootstrapped a cluster, but was interrupted before it marked its directory.
    has_bootstrapped: bool,
}

/// The parts of a node that has its place in a cluster.
pub struct SimulatedStartedNode {
    /// The controller, which takes part in the quorum.
    pub controller: Controller,
    pub registration: RegisterBroker,
    /// The times of the broker's heartbeats.
    pub timing: BrokerLifecycleTimeouts,
    /// The facts with which the node introduces itself to others.
    pub origin: SimulatedRosterContext,
}

/// The request of a node to join a cluster.
#[derive(Clone, Debug)]
pub struct ClusterJoinRequest {
    cluster: Uuid,
    id: Option<BrokerId>,
    directories: Vec<Uuid>,
    endpoint: VoterEndpoint,
}

/// The nodes that an active controller has taken into the cluster.
#[derive(Default)]
pub struct AdmittedNodes(UnregisteredJoinedNodes);

impl SimulatedStartingNode {
    /// Reads the settings and takes the data directory of a node that listens at `address`.
    ///
    /// # Errors
    /// The settings are invalid, or the directory can't be used.
    pub fn new(
        disk: Disk,
        sources: &StartupConfigSources,
        address: SocketAddr,
        rng: Rng,
    ) -> Result<SimulatedStartingNode, StartError> {
        let config = Config::load(sources)?.config;
        let directories = DataDirectories::take(&disk, &config, false)?;
        let dir = &config.metadata_dir;
        let (stored, stored_id) = (meta_properties::membership(&disk, dir)?, meta_properties::stored_id(&disk, dir)?);
        let has_begun = meta_properties::has_begun(&disk, dir)?;
        let named = |node: &SeedAddress| SeedNode {
            address: node.address.to_string(),
            id: node.id,
            state: match node.address.to_string() == address.to_string() {
                true => SeedNodeState::Itself,
                false => SeedNodeState::Unreachable("not asked yet".to_owned()),
            },
        };
        let starting = BootstrapFacts {
            stored,
            data_dir: dir.display().to_string(),
            node_id: config.cluster.node_id,
            directory: meta_properties::unused_id(&disk, dir)?.unwrap_or_else(|| random_id(&rng)),
            roles: config.cluster.roles,
            named: config.cluster.named.iter().map(named).collect(),
        };
        let has_bootstrapped = stored.is_none() && has_begun;
        let others = config.cluster.named.iter().map(|node| node.address.port).filter(|port| *port != address.port());
        let directory = stored_id.unwrap_or(starting.directory);
        let origin =
            SimulatedRosterContext { disk: disk.clone(), dir: dir.clone(), directory, named: others.collect() };
        let endpoints = vec![own_endpoint(&config, address)];
        let roster =
            stored_id.and_then(|id| Roster::stored(&disk, &dir.join(meta_properties::METADATA), endpoints, id));
        let outdated_marker_ports = roster.as_ref().and_then(|own| origin.outdated_marker_ports(own).ok()?);
        Ok(SimulatedStartingNode {
            disk,
            rng,
            config,
            directories,
            address,
            starting,
            origin,
            roster,
            outdated_marker_ports,
            stored_id,
            has_bootstrapped,
        })
    }

    /// Returns the id of the cluster that the data directory belongs to; `None` if the directory is empty.
    pub fn cluster(&self) -> Option<Uuid> {
        self.starting.stored.map(|stored| stored.cluster)
    }

    /// Returns whether the node waits only a moment for answers, because it decides nothing without other voters
    /// anyway.
    pub fn uses_short_timeout(&self) -> bool {
        let is_ordinary =
            |own: &Roster| !own.votes_alone() && own.former_self().is_none() && self.outdated_marker_ports.is_none();
        self.roster.as_ref().is_some_and(is_ordinary)
    }

    /// Returns the ports of the nodes that the settings and the files of this node name.
    pub fn peers_to_query(&self) -> Vec<u16> {
        let stored = self.roster.iter().flat_map(|own| self.peers_in_roster(own));
        self.origin.named.iter().chain(self.outdated_marker_ports.iter().flatten()).copied().chain(stored).collect()
    }

    /// Returns the ports of the nodes that this one has to ask, by the roster `known`.
    pub fn peers_in_roster(&self, known: &Roster) -> Vec<u16> {
        self.roster.as_ref().map(|own| peers_to_query(own, known)).unwrap_or_default()
    }

    /// Stores the answer of the node with this port, if the settings name it.
    pub fn note(&mut self, port: u16, state: SeedNodeState) {
        if let Some(at) = self.config.cluster.named.iter().position(|node| node.address.port == port) {
            self.starting.named[at].state = state;
        }
    }

    /// Returns the place of a node with a cluster, which has got these rosters from others and has asked for the time
    /// `waited`.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn find_place(&mut self, answers: &[(u16, Roster)], waited: Duration) -> std::io::Result<RejoinOutcome> {
        let Some(own) = &self.roster else { return Ok(RejoinOutcome::Same) };
        self.starting.node_id = Some(own.own.node);
        let place = self.origin.find_place(own, answers, waited)?;
        self.outdated_marker_ports = self.origin.outdated_marker_ports(own)?;
        Ok(place)
    }

    /// Returns the next step of the node.
    ///
    /// # Errors
    /// The settings contradict the data directory or the named nodes.
    pub fn decide(&self) -> Result<BootstrapStep, StartError> {
        if self.has_bootstrapped { Ok(BootstrapStep::Found) } else { Ok(bootstrap_decision::decide(&self.starting)?) }
    }

    /// Returns the answer of this node to others that ask for its state. `first_node` is the directory of the node that
    /// it expects to bootstrap the cluster.
    pub fn state(&self, first_node: Option<Uuid>) -> SeedNodeState {
        SeedNodeState::Empty { id: self.starting.own_id(), directory: self.starting.directory, first_node }
    }

    /// Returns the request with which this node joins `cluster`.
    pub fn join_request(&self, cluster: Uuid) -> ClusterJoinRequest {
        ClusterJoinRequest {
            cluster,
            id: self.starting.own_id(),
            directories: std::iter::once(self.starting.directory).chain(self.stored_id).collect(),
            endpoint: own_endpoint(&self.config, self.address),
        }
    }

    /// Takes note that the cluster has taken this node as a new member. Sets the metadata aside that the node has.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn taken(&self) -> std::io::Result<()> {
        self.roster.as_ref().map_or(Ok(()), |own| self.origin.reset_for_rejoin(own, self.starting.directory))
    }

    /// Opens the cluster metadata as the member `membership`, or as the first node of a new cluster without one.
    ///
    /// # Errors
    /// The disk has failed, or the data belong to another node.
    pub fn open(
        mut self,
        membership: Option<StoredClusterMembership>,
        clock: &Clock,
    ) -> Result<SimulatedStartedNode, StartError> {
        let own_id = membership.map(|member| member.node).or(self.starting.own_id());
        let placement = ClusterPlacement {
            node: own_id.unwrap_or(self.config.node_id),
            cluster: membership.map(|member| member.cluster),
            directory: self.starting.directory,
            controllers: Vec::new(),
            names_others: self.starting.names_others(),
            waiting_nodes: 0,
            only_follows: false,
            continues_kafka: false,
        };
        self.config.node_id = placement.node;
        let (config, addresses) = (&self.config, [self.address]);
        let joined = metadata_source::open(
            (&self.disk, config, &self.rng, clock),
            &placement,
            &mut self.directories,
            &addresses,
        )?;
        let MetadataSource::Controller { controller, .. } = joined.source else {
            unreachable!("only nodes under Apache Kafka's controllers have none of their own")
        };
        let registration = registration(config, &addresses, joined.cluster, self.directories.log_dir_ids(), &self.rng);
        let origin = SimulatedRosterContext { directory: self.directories.metadata_id(), ..self.origin };
        Ok(SimulatedStartedNode { controller: *controller, registration, timing: threads::timing(config), origin })
    }
}

fn own_endpoint(config: &Config, address: SocketAddr) -> VoterEndpoint {
    let own = endpoints_for_nodes(config, &[address]).remove(0);
    VoterEndpoint { listener: own.listener, host: own.host, port: own.port }
}

impl AdmittedNodes {
    /// Decides whether the cluster takes a node. Returns the member that the quorum must add.
    ///
    /// # Errors
    /// The reason why the cluster doesn't take the node.
    pub fn admit(
        &self,
        request: &ClusterJoinRequest,
        (image, quorum): (&Image, &QuorumStatus),
        now: Duration,
    ) -> Result<Voter, ClusterJoinError> {
        let joining = JoiningNode {
            cluster: Some(request.cluster),
            id: request.id,
            directories: &request.directories,
            address: Address { host: &request.endpoint.host, port: request.endpoint.port },
            is_on_this_machine: false,
            has_tls: false,
            members_use_tls: false,
            demands_login: false,
            members_log_in: false,
            protocol_version: *PROTOCOL_VERSIONS.end(),
            software_version: env!("CARGO_PKG_VERSION"),
        };
        let node = self.0.admit(&joining, image, quorum, now)?;
        let endpoints = vec![request.endpoint.clone()];
        Ok(Voter { node, directory: request.directories[0], endpoints, kraft_versions: voter_changes::MAY_VOTE })
    }
}
