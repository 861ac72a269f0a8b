//! Finds the cluster of a starting node: it bootstraps one, joins one, or continues in the one that its data directory
//! belongs to. If that cluster has continued without the node, it joins again ([`rejoin`](super::rejoin)).
//!
//! [`find`] repeats the decision of [`bootstrap_decision`](crate::start::bootstrap_decision) until the node has a
//! cluster. Meanwhile it answers other nodes ([`pre_join_service`](super::pre_join_service)). [`open_quorum`] then
//! makes the result durable, before anything depends on it.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use api::node::random_id;
use config::{Config, SeedAddress};
use controller_runtime::membership::advertised_addresses::{OwnAddresses, endpoints_for_nodes, voter_endpoints};
use controller_runtime::membership::stale_node_marker_file;
use host::{Clock, Disk, Rng};
use metadata::VoterEndpoint;
use net::outgoing::{Address, ClientSecurity};
use quorum::{OpenError, Quorum, Roster};
use record::{BrokerId, Uuid};
use security::authentication::{Authentication, AuthenticationSources, InterNodeCredentials};
use security::encryption::{DIR, Encryption, ListenerConfigs, ListenerTlsSources, ServeCertificateOptions};
use tokio::time::sleep;

use super::peer_requests::JoinResult;
use super::pre_join_service::{AwaitingClusterServer, AwaitingClusterService};
use super::pre_join_signer::PreJoinSigner;
use super::rejoin::{MEMBER_TIMEOUT, ReturningNode};
use super::seed_node_credentials::protection_to_named;
use super::seed_nodes::{
    ClusterJoinRefusals, SeedQueryContext, TIMEOUT, address, ask_all, check_releases, follow, join,
};
use crate::start::bootstrap_decision::{
    BootstrapFacts, BootstrapStep, IdentityConflictError, SeedNode, SeedNodeState, StoredClusterMembership, decide,
};
use crate::start::directories::DataDirectories;
use crate::start::error::StartError;
use crate::start::{kafka_data_dir_takeover, meta_properties};

/// The first pause before a node without a cluster asks again. Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The longest pause before a node without a cluster asks again.
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// The place of a starting node in its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterPlacement {
    pub node: BrokerId,
    /// The id of the node's cluster; `None` if the node bootstraps one, or continues in one that it bootstrapped and
    /// didn't finish.
    pub cluster: Option<Uuid>,
    /// The id that the directory for the metadata gets, if it is new. The cluster expects it after a JoinCluster
    /// request.
    pub directory: Uuid,
    /// The addresses at which the node finds the controllers, if its data doesn't tell it.
    pub controllers: Vec<Address>,
    /// `true` if the settings name another node than this one.
    pub names_others: bool,
    /// The number of other nodes that wait for this one to bootstrap the cluster.
    pub waiting_nodes: usize,
    /// `true` if the node fetches the controllers' decisions and takes no part in them: they are those of Apache Kafka,
    /// or may have no access to this node's listeners.
    pub only_follows: bool,
    /// `true` if the node continues the metadata of Apache Kafka's controllers, which have stopped.
    pub continues_kafka: bool,
}

/// The parts of a starting node with which it looks for its cluster.
pub struct ClusterDiscoveryContext<'a> {
    /// The disk with the data directories.
    pub disk: &'a Disk,
    /// The settings of the node.
    pub config: &'a Config,
    /// The addresses on which the node listens, in the order of `config.listeners`.
    pub addresses: &'a [SocketAddr],
    /// Handles to the listening sockets, in the same order. The node answers others there while it waits.
    pub listeners: Vec<net::Listener>,
    /// The file with the certificate authority that signed the certificates of the named nodes (`--ca`); `None` without
    /// the option.
    pub authority: Option<&'a Path>,
    /// The certificate of the encrypted listeners, if options of `ottla serve` name one.
    pub serve: Option<&'a ServeCertificateOptions>,
    /// `true` if the node continues the metadata of Apache Kafka's controllers.
    pub continues_kafka: bool,
    /// The login of this node at others, if options of `ottla serve` name one.
    pub login: Option<&'a InterNodeCredentials>,
}

impl ClusterPlacement {
    fn first_node(config: &Config, starting: &BootstrapFacts) -> ClusterPlacement {
        let node = starting.own_id().unwrap_or(config.node_id);
        let (directory, names_others) = (starting.directory, starting.names_others());
        ClusterPlacement {
            node,
            cluster: None,
            directory,
            controllers: Vec::new(),
            names_others,
            waiting_nodes: starting.waiting_nodes(),
            only_follows: false,
            continues_kafka: false,
        }
    }

    fn member(
        membership: StoredClusterMembership,
        controllers: Vec<Address>,
        starting: &BootstrapFacts,
    ) -> ClusterPlacement {
        let StoredClusterMembership { cluster, node } = membership;
        let (directory, names_others) = (starting.directory, starting.names_others());
        ClusterPlacement {
            node,
            cluster: Some(cluster),
            directory,
            controllers,
            names_others,
            waiting_nodes: 0,
            only_follows: false,
            continues_kafka: false,
        }
    }
}

/// Returns the cluster of the starting node. Waits until there is one; a log line says for whom.
pub fn find(search: ClusterDiscoveryContext<'_>) -> Result<ClusterPlacement, StartError> {
    let config = search.config;
    let stored = meta_properties::membership(search.disk, &config.metadata_dir)?;
    let has_begun = meta_properties::has_begun(search.disk, &config.metadata_dir)?;
    let stored_id = meta_properties::stored_id(search.disk, &config.metadata_dir)?;
    let own = OwnAddresses::of(config.listeners.iter().chain(&config.cluster.controller_listeners));
    let starting = BootstrapFacts {
        stored,
        data_dir: config.metadata_dir.display().to_string(),
        node_id: config.cluster.node_id,
        directory: meta_properties::unused_id(search.disk, &config.metadata_dir)?
            .unwrap_or_else(|| random_id(&Rng::os())),
        roles: config.cluster.roles,
        named: named_nodes(config, &own),
    };
    let first_node = ClusterPlacement::first_node(config, &starting);
    let only_follows = meta_properties::only_follows(search.disk, &config.metadata_dir)?;
    let continues_kafka = search.continues_kafka;
    if stored.is_none() && has_begun {
        // The node bootstrapped a cluster, but was interrupted before it marked its directories.
        return Ok(first_node);
    }
    if stored.is_some() && !only_follows {
        config.check_member()?;
    }
    let roster = stored_id.filter(|_| !only_follows && !continues_kafka).and_then(|id| stored_roster(&search, id));
    let knows_others = roster.as_ref().is_some_and(|roster| knows_others(&search, roster));
    // A single node has nobody to ask, and starts without the network.
    if !knows_others && starting.named.iter().all(|named| named.state == SeedNodeState::Itself) {
        return Ok(match decide(&starting)? {
            BootstrapStep::Continue(_) if only_follows => {
                return Err(IdentityConflictError::NoController { dir: starting.data_dir }.into());
            }
            BootstrapStep::Continue(membership) => {
                ClusterPlacement { continues_kafka, ..ClusterPlacement::member(membership, Vec::new(), &starting) }
            }
            _ => config.check_bootstrap().map(|()| first_node)?,
        });
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(StartError::Threads)?;
    // The certificates are needed now: to connect to other nodes, and to answer them.
    let encryption = Encryption::open(&ListenerTlsSources {
        disk: search.disk,
        config,
        serve: search.serve,
        stored: &ListenerConfigs::default(),
        addresses: search.addresses,
        now_ms: Clock::real().now_ms(),
        login: search.login,
    })?;
    let protection = match protection_to_named(config, search.authority, &encryption, search.login) {
        // Settings that name no other node need not fit any. The node then learns about its members once it runs.
        Err(_) if !starting.names_others() => ClientSecurity::default(),
        protection => protection?,
    };
    let seed_query = SeedQueryContext { config, own: Arc::new(own), protection, directory: stored_id };
    let found = match stored {
        Some(_) => {
            let member = runtime.block_on(check_member(&seed_query, starting, &search, (only_follows, roster)));
            member.map(|member| ClusterPlacement { only_follows, continues_kafka, ..member })
        }
        None => runtime.block_on(wait_for_cluster(&seed_query, starting, search, &encryption)),
    };
    // Doesn't wait for DNS servers that don't answer.
    runtime.shutdown_background();
    found
}

/// Returns the nodes that the settings name, before any of them was asked.
fn named_nodes(config: &Config, own: &OwnAddresses) -> Vec<SeedNode> {
    let has_own_id = |node: &SeedAddress| node.id.is_some() && node.id == config.cluster.node_id;
    let named = |node: &SeedAddress| SeedNode {
        address: node.address.to_string(),
        id: node.id,
        state: match has_own_id(node) || own.has(&node.address) {
            true => SeedNodeState::Itself,
            false => SeedNodeState::Unreachable("not asked yet".to_owned()),
        },
    };
    config.cluster.named.iter().map(named).collect()
}

/// Returns the members of the quorum that the node has stored in its directory with the id `directory`; `None` if it
/// has none.
fn stored_roster(search: &ClusterDiscoveryContext<'_>, directory: Uuid) -> Option<Roster> {
    let endpoints = voter_endpoints(&endpoints_for_nodes(search.config, search.addresses));
    let dir = search.config.metadata_dir.join(meta_properties::METADATA);
    let stored = Roster::stored(search.disk, &dir, endpoints, directory)?;
    Some(Roster { is_restored: search.config.reports_rollback, ..stored })
}

/// Returns whether the files of the node name other nodes of its cluster.
fn knows_others(search: &ClusterDiscoveryContext<'_>, roster: &Roster) -> bool {
    let marker = stale_node_marker_file::path(&search.config.metadata_dir);
    roster.members().any(|member| member.node != roster.own.node) || search.disk.exists(&marker).unwrap_or(true)
}

/// Checks whether the named nodes belong to the cluster of this one, and whether they and this one would decide apart.
/// The node starts without those that don't answer. With `only_follows`, it leaves the decisions to them. `roster` has
/// the members that it has stored.
async fn check_member(
    seed_query: &SeedQueryContext<'_>,
    mut starting: BootstrapFacts,
    search: &ClusterDiscoveryContext<'_>,
    (only_follows, roster): (bool, Option<Roster>),
) -> Result<ClusterPlacement, StartError> {
    let controllers = seed_query.config.cluster.named.iter().map(|node| address(&node.address)).collect();
    ask_all(seed_query, &mut starting, if search.continues_kafka { TIMEOUT } else { MEMBER_TIMEOUT }).await;
    if !only_follows {
        starting.check_controller_kinds(search.continues_kafka)?;
    }
    roster.iter().for_each(|roster| ignore_lost_members(&mut starting, roster));
    let BootstrapStep::Continue(membership) = decide(&starting)? else { unreachable!("the directory has a cluster") };
    if let Some(silent) = starting.silent() {
        tracing::warn!(
            "{silent} did not say to which cluster it belongs, so this node continues in the cluster {}, which its data has",
            membership.cluster
        );
    }
    let member = ClusterPlacement::member(membership, controllers, &starting);
    let Some(own) = &roster else {
        return check_releases(seed_query, &starting, membership.cluster).await.map(|()| member);
    };
    let endpoints = &endpoints_for_nodes(search.config, search.addresses);
    starting.node_id = Some(membership.node);
    let is_new =
        ReturningNode { seed_query, disk: search.disk, membership, own, endpoints }.find_place(&starting).await?;
    // A new member knows no other one yet, and must let them in.
    Ok(ClusterPlacement { names_others: member.names_others || is_new, ..member })
}

/// Treats named nodes of another cluster as absent if they have the address of a member in `roster`. Such a member has
/// lost its disk and bootstrapped a cluster, which must not keep the others from starting.
fn ignore_lost_members(starting: &mut BootstrapFacts, roster: &Roster) {
    let endpoints = roster.members().flat_map(|member| &member.endpoints);
    let listed: Vec<String> = endpoints
        .map(|endpoint| Address { host: endpoint.host.to_string(), port: endpoint.port }.to_string())
        .collect();
    let own = starting.stored.map(|stored| stored.cluster);
    for named in starting.named.iter_mut().filter(|named| listed.contains(&named.address)) {
        if matches!(named.state, SeedNodeState::Member { cluster, .. } if Some(cluster) != own) {
            tracing::warn!(
                address = named.address,
                "a node of another cluster has the address of a member of this one"
            );
            named.state = SeedNodeState::Unreachable("it belongs to another cluster".to_owned());
        }
    }
}

/// Asks the named nodes until this one may bootstrap a cluster or has joined one.
async fn wait_for_cluster(
    seed_query: &SeedQueryContext<'_>,
    mut starting: BootstrapFacts,
    search: ClusterDiscoveryContext<'_>,
    encryption: &Encryption,
) -> Result<ClusterPlacement, StartError> {
    let (config, clock) = (seed_query.config, Clock::real());
    let (endpoints, fetches_metadata) = (endpoints_for_nodes(config, search.addresses), config.fetches_metadata()?);
    let logins = Authentication::open(&AuthenticationSources {
        disk: search.disk,
        config,
        login: search.login,
        rng: &Rng::os(),
        image: Arc::default(),
    })?;
    let signer = PreJoinSigner { disk: search.disk.clone(), dir: config.log_dirs[0].join(DIR) };
    let waiting =
        Arc::new(AwaitingClusterService::new(starting.own_id(), starting.directory, logins, signer, clock.clone()));
    let tls = encryption.listeners.iter().map(|listener| listener.as_ref().map(|listener| Arc::clone(&listener.tls)));
    let listeners = search.listeners.into_iter().zip(tls).map(|(listener, tls)| net::Listener { tls, ..listener });
    let mut interim_server = AwaitingClusterServer::new(Arc::clone(&waiting), listeners.collect());
    let (mut pause, mut last_reason, mut refusals) = (FIRST_PAUSE, String::new(), ClusterJoinRefusals::default());
    loop {
        interim_server.resume().map_err(StartError::Threads)?;
        ask_all(seed_query, &mut starting, TIMEOUT).await;
        let reason = match decide(&starting)? {
            BootstrapStep::Found => {
                // Nodes that still ask must hear this, or they could agree on a second bootstrapping node.
                waiting.expect_first_node(Some(starting.directory));
                return Ok(ClusterPlacement::first_node(config, &starting));
            }
            BootstrapStep::Join { cluster, through } => {
                check_releases(seed_query, &starting, cluster).await?;
                // The cluster connects as soon as it has taken this node, and must reach the member.
                interim_server.pause();
                let named = config.cluster.named.iter().filter(|node| through.contains(&node.address.to_string()));
                let through: Vec<Address> = named.map(|node| address(&node.address)).collect();
                let only_follows = fetches_metadata || starting.finds_kafka();
                let answer = match only_follows {
                    true => follow(seed_query, &starting, (cluster, &through)),
                    false => join(seed_query, &starting, &endpoints, (cluster, &through)).await,
                };
                match answer {
                    JoinResult::Taken { membership, controllers } => {
                        let member = ClusterPlacement::member(membership, controllers, &starting);
                        return Ok(ClusterPlacement { only_follows, ..member });
                    }
                    JoinResult::Refused { reason, is_retriable } => {
                        refusals.handle_refusal(config, reason, is_retriable)?
                    }
                    JoinResult::Nothing(reason) => format!("waiting for the cluster: {reason}"),
                }
            }
            BootstrapStep::Wait { reason, first_node } => {
                waiting.expect_first_node(first_node);
                reason
            }
            BootstrapStep::Continue(_) => unreachable!("the directory is empty"),
        };
        // The first round doesn't warn: nodes that start together often miss each other once.
        if reason != last_reason && pause > FIRST_PAUSE {
            tracing::warn!("{reason}");
            last_reason = reason;
        }
        sleep(pause).await;
        pause = (pause * 2).min(LONGEST_PAUSE);
    }
}

/// Opens this node's copy of the metadata quorum, and marks the data directories as those of the node. Returns the id
/// of the cluster, too.
///
/// A new member stores its cluster and its id first. If it crashes then, its next start continues with them.
pub fn open_quorum(
    (disk, config, rng): (&Disk, &Config, &Rng),
    placement: &ClusterPlacement,
    directories: &mut DataDirectories,
    endpoints: Vec<VoterEndpoint>,
) -> Result<(Quorum, Uuid), StartError> {
    let mut options = quorum::QuorumOptions::new(placement.node, endpoints);
    options.compact_after_bytes = config.cluster.checkpoint_after_bytes;
    options.named_voters = config.cluster.named.iter().filter_map(|node| node.id).collect();
    if options.named_voters.len() > quorum::VOTERS_MAX {
        tracing::warn!(
            "controller.quorum.voters names more than {0} nodes: only {0} of them get votes",
            quorum::VOTERS_MAX
        );
    }
    if placement.continues_kafka {
        kafka_data_dir_takeover::continue_quorum(disk, config, &options)?;
    }
    if placement.cluster.is_some() {
        options.start = quorum::QuorumBootstrapMode::Join;
    }
    // The directory gets the first id, a new cluster the second one.
    let mut ids = Some(placement.directory);
    let new_id = || ids.take().unwrap_or_else(|| random_id(rng));
    match placement.cluster {
        Some(cluster) if !meta_properties::has_begun(disk, &config.metadata_dir)? => {
            // Before `meta.properties`: after a crash, that file alone would look like the directory of a Kafka broker.
            meta_properties::begin(disk, &config.metadata_dir)?;
            directories.identify(disk, (placement.node, cluster), placement.directory, rng)?;
            Ok((open_files(disk, config, &options, new_id)?, cluster))
        }
        stored => {
            // The first node gets the cluster id from its quorum, so here the directories are marked second.
            let quorum = open_files(disk, config, &options, new_id)?;
            // A member that has no metadata from the leader yet doesn't know the id.
            let known = Some(quorum.image().cluster_id()).filter(|id| *id != Uuid::ZERO);
            let cluster = known.or(stored).unwrap_or_default();
            directories.identify(disk, (placement.node, cluster), quorum.member().directory, rng)?;
            Ok((quorum, cluster))
        }
    }
}

/// Opens the files of the quorum. If they belong to another node than `meta.properties` says, the error names
/// `meta.properties`.
fn open_files(
    disk: &Disk,
    config: &Config,
    options: &quorum::QuorumOptions,
    new_id: impl FnMut() -> Uuid,
) -> Result<Quorum, StartError> {
    let opened = Quorum::open(&disk.private(), &config.metadata_dir.join(meta_properties::METADATA), options, new_id);
    if let Err(OpenError::WrongNode { found, .. }) = &opened {
        meta_properties::expect_node(disk, &config.metadata_dir, *found)?;
    }
    Ok(opened?)
}
