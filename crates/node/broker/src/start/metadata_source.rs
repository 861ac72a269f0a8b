//! Opens the source of the cluster metadata on a starting node: its own controller, or the controllers of other nodes.

use std::net::SocketAddr;
use std::sync::Arc;

use config::Config;
use controller::{Controller, CurrentTime, PartitionMaintenanceOptions};
use controller_runtime::default_replication_factor;
use controller_runtime::membership::advertised_addresses::{endpoints_for_nodes, voter_endpoints};
use controller_runtime::membership::fatal_error::ClusterError;
use host::{Clock, Disk, Rng};
use metadata::decide::TopicReplicationDefaults;
use metadata::{Endpoint, Image, Voter};
use observer::{ControllerAddress, Observer};
use record::Uuid;
use replica_runtime::internal_topics::InternalTopic;

use super::directories::DataDirectories;
use super::discovery::cluster_search::{ClusterPlacement, open_quorum};
use super::error::StartError;
use super::meta_properties;

/// The source of the cluster metadata on this node.
pub enum MetadataSource {
    /// The controller of this node, which takes part in the quorum.
    Controller {
        /// The controller, which decides and commits.
        controller: Box<Controller>,
        /// The part of this node in the quorum.
        own: Voter,
        /// The listeners of the controller, which it tells all other nodes.
        endpoints: Vec<Endpoint>,
    },
    /// The metadata log of controllers on other nodes.
    Elsewhere(Box<Observer>),
}

impl MetadataSource {
    /// Returns the cluster metadata that this node has stored; empty ones if it stores none.
    pub fn image(&self) -> Arc<Image> {
        match self {
            MetadataSource::Controller { controller, .. } => controller.quorum().image(),
            MetadataSource::Elsewhere(_) => Arc::default(),
        }
    }
}

/// The place of a node in its cluster, stored in its data directories.
pub struct JoinedCluster {
    pub cluster: Uuid,
    /// The id of the directory in which this node has its metadata.
    pub directory: Uuid,
    pub source: MetadataSource,
}

/// Opens the source of the cluster metadata, and marks the data directories as those of the node.
pub fn open(
    (disk, config, rng, clock): (&Disk, &Config, &Rng, &Clock),
    placement: &ClusterPlacement,
    directories: &mut DataDirectories,
    addresses: &[SocketAddr],
) -> Result<JoinedCluster, StartError> {
    if let Some(cluster) = placement.cluster.filter(|_| placement.only_follows) {
        // Before `meta.properties`: after a crash, that file alone would look like the directory of a Kafka broker.
        meta_properties::begin_to_follow(disk, &config.metadata_dir)?;
        directories.identify(disk, (placement.node, cluster), placement.directory, rng)?;
        let controllers = placement.controllers.iter();
        let controllers = controllers
            .map(|controller| ControllerAddress { host: controller.host.as_str().into(), port: controller.port });
        let source = MetadataSource::Elsewhere(Box::new(Observer::new(cluster, controllers.collect())));
        return Ok(JoinedCluster { cluster, directory: directories.metadata_id(), source });
    }
    let (disk, endpoints) = (&disk.watched(), endpoints_for_nodes(config, addresses));
    let (quorum, cluster) = open_quorum((disk, config, rng), placement, directories, voter_endpoints(&endpoints))?;
    let options = controller_options(config);
    let (own, now) = (quorum.member(), CurrentTime { monotonic: clock.monotonic(), unix_ms: clock.now_ms() });
    let directory = own.directory;
    let controller =
        Controller::open(&disk.private(), &config.metadata_dir, quorum, config.broker_id(), &options, now)?;
    // Before any request is served: a node that ignored the stored ACLs would let everybody in.
    if let Some(error) = ClusterError::of_acls(&controller.quorum().image(), &config.authorization) {
        return Err(StartError::Cluster(error));
    }
    Ok(JoinedCluster {
        cluster,
        directory,
        source: MetadataSource::Controller { controller: Box::new(controller), own, endpoints },
    })
}

fn controller_options(config: &Config) -> controller::ControllerSettings {
    let (topics, replication) = (&config.topic_defaults, &config.replication);
    let raised = |topic: InternalTopic<'_>| (topic.name.into(), usize::try_from(topic.replication_factor).unwrap_or(0));
    let balancer_configs =
        config.originals.iter().filter(|(key, _)| key.starts_with(metadata::balance::settings::MODE));
    controller::ControllerSettings {
        session_timeout: config.cluster.times.session_timeout,
        replicas: TopicReplicationDefaults {
            node: config.node_id,
            unclean_leader_election: topics.unclean_leader_election,
            min_insync_replicas: topics.min_insync_replicas,
        },
        upkeep: PartitionMaintenanceOptions {
            balance_interval: replication.balances_leaders.then_some(replication.balance_interval),
            returns_leaders: replication.balances_leaders && replication.returns_leaders,
            suspects_silent: config.cluster.times.suspects_silent,
            raised: InternalTopic::all(config).into_iter().map(raised).collect(),
            chooses_min_in_sync: default_replication_factor::chooses_min_in_sync(config, &Image::default()),
            balancer_configs: balancer_configs.map(|(key, value)| (key.clone(), value.clone())).collect(),
        },
    }
}
