//! Holds the parts of a node that its request handlers share.

use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use arc_swap::Guard;
use config::dynamic::DynamicConfigValidator;
use config::{Config, TopicConfig, effective_settings, topic};
use controller_runtime::Cluster;
use coordinator_runtime::Coordinators;
use host::{Clock, Rng};
use metadata::decide::{CreateTopics, NewTopic, TopicDefaults};
use metadata::records::KeptTopicRecord;
use metadata::{Configs, Image};
use metrics::Metrics;
use record::{Offset, Uuid};
use replica_runtime::Partitions;
use replica_runtime::partition::Partition;
use replica_runtime::view::View;
use security::NodeSecurityState;
use security::authorization::ClientAuthorization;
use share_runtime::Queues;
use wire::KafkaError;
use wire::messages::schema_registry::SchemaRegistryRequest;

use crate::clients::Clients;
use crate::links::LinkService;
use crate::log_levels::LogLevels;
use crate::thread_pools::ThreadPools;

/// The parts of a node that its request handlers share.
pub struct Node {
    /// The settings as read at the start. Changes at run time are in the cluster metadata.
    pub config: Config,
    /// The clock for all times in requests, responses and logs.
    pub clock: Clock,
    /// The source of random numbers, for ids.
    pub rng: Rng,
    /// The threads for work that must not block an event loop.
    pub pools: ThreadPools,
    /// The hosted partitions, their log directories and their replication.
    pub partitions: Partitions,
    /// The coordinators of groups and transactions.
    pub coordinators: Coordinators,
    /// The share partitions that this node leads, and the share sessions of their members.
    pub queues: Queues,
    /// The schema registry, which has schemas only while this node leads its topic.
    pub registry: Arc<dyn SchemaRegistry>,
    /// The links to other clusters, from the moment at which the node is in service.
    pub links: OnceLock<Arc<dyn LinkService>>,
    /// The controller, the quorum and the other nodes.
    pub cluster: Cluster,
    /// The logins, certificates, audit log and quotas.
    pub security: NodeSecurityState,
    /// The telemetry of clients, and limits on their connections and batches.
    pub clients: Clients,
    /// The counters for Prometheus.
    pub metrics: Arc<Metrics>,
    /// The levels of the loggers, which clients can change at run time.
    pub log_levels: LogLevels,
}

impl Node {
    /// Returns whether another node may have taken over `partition` unnoticed: this one has no lease, and the followers
    /// have not confirmed it.
    pub fn may_have_successor(&self, partition: &Arc<Partition>) -> bool {
        self.cluster.peers.lease().lacking_at(&self.clock).is_some_and(|now| !partition.is_confirmed_leader(now))
    }

    /// Returns the latest view of the cluster: the metadata and the open partitions.
    pub fn view(&self) -> Guard<Arc<View>> {
        self.partitions.published.load()
    }

    /// Returns a request to the controller to create topics, with the broker's default numbers of partitions and
    /// replicas. The caller adds the topics. With `validate_only`, the controller only checks the request.
    pub fn topic_creation(&self, validate_only: bool) -> CreateTopics {
        let defaults = TopicDefaults {
            num_partitions: self.config.num_partitions,
            replication_factor: self.config.default_replication_factor,
            grows: false,
        };
        CreateTopics { topics: Vec::new(), validate_only, unfit: Vec::new(), defaults, check_configs: topic::check }
    }

    /// Returns the settings that this node applies to topics without own values, by the cluster metadata `image`.
    pub fn topic_defaults(&self, image: &Image) -> TopicConfig {
        self.with_own_configs(changed_by(&self.config.topic_defaults, image.default_broker_configs()), image)
    }

    /// Returns the topic defaults of the cluster, changed by the configs that `image` has for this node alone.
    fn with_own_configs(&self, of_cluster: TopicConfig, image: &Image) -> TopicConfig {
        image.broker_configs(self.config.node_id).map(|own| changed_by(&of_cluster, own)).unwrap_or(of_cluster)
    }

    /// Returns whether `name` is the topic of the schema registry, and a deleted topic of that name can be undeleted.
    /// A new topic would lack the schemas of the deleted one.
    pub fn is_kept_registry_topic(&self, name: &str) -> bool {
        let registry = &self.config.registry;
        let is_it = |kept: &Arc<KeptTopicRecord>| *kept.name == *name && !kept.is_expired(self.clock.expiry_ms());
        registry.is_enabled && registry.topic == name && self.view().image().deleted_topics().iter().any(is_it)
    }

    /// Returns the rules for configs that are set at run time.
    pub fn config_rules(&self) -> Arc<DynamicConfigValidator> {
        let (bounds, log_dirs) = (config::GroupBounds::new(&self.config), self.config.log_dirs.clone());
        let (view, defaults_at_start) = (self.view(), self.config.topic_defaults.clone());
        let defaults_of_cluster = changed_by(&defaults_at_start, view.image().default_broker_configs());
        let topic_defaults = self.with_own_configs(defaults_of_cluster.clone(), view.image());
        Arc::new(DynamicConfigValidator { bounds, log_dirs, topic_defaults, defaults_at_start, defaults_of_cluster })
    }

    /// Returns a topic to be created, with this name, a new id, and defaults for everything else.
    pub fn new_topic(&self, name: &str) -> NewTopic {
        NewTopic {
            name: name.to_owned(),
            id: random_id(&self.rng),
            num_partitions: -1,
            replication_factor: -1,
            assignments: Vec::new(),
            configs: Vec::new(),
        }
    }
}

/// Returns the topic `defaults`, changed by stored broker `configs`.
fn changed_by(defaults: &TopicConfig, configs: &Configs) -> TopicConfig {
    effective_settings::topic_defaults(defaults, configs.iter().map(|(key, value)| (&**key, &**value)))
}

/// The schema registry of a node. Crate `registry-runtime` implements the trait, so that this crate doesn't depend on
/// the libraries for schemas.
pub trait SchemaRegistry: Send + Sync {
    /// Serves one request of a client with this `authorization`. The caller is an event loop of `node`, and also polls
    /// the future of a result that follows later.
    fn serve(
        self: Arc<Self>,
        node: &Arc<Node>,
        request: &SchemaRegistryRequest<'_>,
        authorization: ClientAuthorization,
    ) -> RegistryReply;

    /// Stores the highest schema id that this node knows of in the cluster metadata, if that is possible now.
    fn reserve_known_ids<'r>(&'r self, node: &'r Node) -> Pin<Box<dyn Future<Output = ()> + Send + 'r>>;

    /// Returns the high watermark of the registry's topic; `None` unless this node leads it.
    fn committed_end(&self) -> Option<Offset>;

    /// Returns the figures for the metrics; `None` unless this node leads the registry's topic and has read it.
    fn figures(&self) -> Option<RegistryFigures>;

    /// Waits for the work that has begun, and ends the threads of the registry. Later work fails.
    fn stop(&self);
}

/// The HTTP status and the body of the registry's response, or the reason why this node has none.
pub type RegistryResult = Result<(u16, Vec<u8>), KafkaError>;

/// The result of a request to the schema registry, which may have to be waited for.
pub enum RegistryReply {
    /// The result of a request that needed no other thread.
    Now(RegistryResult),
    /// The future result of any other request.
    Later(Pin<Box<dyn Future<Output = RegistryResult>>>),
}

/// The size and the health of the schema registry.
#[derive(Clone, Copy, Debug, Default)]
pub struct RegistryFigures {
    /// The number of subjects.
    pub subjects: usize,
    /// The number of versions of all subjects.
    pub versions: usize,
    /// `true` if the registry's topic has damage or a record that the registry can't read.
    pub is_incomplete: bool,
}

/// Returns a random id (RFC 9562, version 4) whose text doesn't begin with a dash. Apache Kafka avoids such ids too,
/// because command line tools take them for options.
pub fn random_id(rng: &Rng) -> Uuid {
    loop {
        let mut bytes = [0; 16];
        rng.fill(&mut bytes);
        // RFC 9562 fixes these bits: version 4, then the variant.
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let id = Uuid(bytes);
        if !id.to_string().starts_with('-') {
            return id;
        }
    }
}
