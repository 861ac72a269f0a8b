//! Prepares the replication of partitions between brokers. The threads that copy partitions start when this node
//! follows the first one.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use config::Config;
use metrics::Metrics;
use net::outgoing::{Backoff, ClientSecurity, ConnectOptions, LinkOptions};
use replica_runtime::broker_connections::BrokerConnectOptions;
use replica_runtime::hosting::ReplicationContext;
use replica_runtime::log_dirs::Trash;
use replica_runtime::partition::IsrChangeQueue;
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::replica_fetcher::{FetcherContext, FollowerAppender, ReplicaFetchers};
use replica_runtime::replication_throttle::ReplicationThrottles;
use replica_runtime::view::View;

/// The longest time to open a connection to a leader. One that doesn't respond for longer is probably down.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after the first failed attempt to connect to a leader.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
/// The largest number of requests of one connection without a response. A follower sends one at a time.
const REQUESTS_MAX: usize = 8;
/// The largest number of requests without a response to one coordinator or leader of transactions.
const TRANSACTION_REQUESTS_MAX: usize = 1024;

/// Returns the route to other brokers for one `purpose`, which is in the client id of its connections. `protection` is
/// that of connections between brokers.
fn route(
    config: &Config,
    protection: &ClientSecurity,
    published: &Arc<ArcSwap<View>>,
    purpose: &str,
) -> BrokerConnectOptions {
    let link = link_options(config, protection.clone(), format!("ottla-{purpose}-{}", config.node_id));
    BrokerConnectOptions {
        published: Arc::clone(published),
        listener: config.cluster.listener_between_brokers.clone(),
        link: LinkOptions { requests_max: TRANSACTION_REQUESTS_MAX, ..link },
    }
}

/// Returns the settings of connections to other brokers.
fn link_options(config: &Config, protection: ClientSecurity, client_id: String) -> LinkOptions {
    let settings = &config.replication;
    let connect = ConnectOptions {
        client_id,
        software: "ottla",
        connect_timeout: settings.response_timeout.min(CONNECT_TIMEOUT),
        request_timeout: settings.response_timeout,
        // The first batch of a response may be larger than the limit, but not larger than the request that brought it.
        max_response_bytes: (settings.response_max_bytes as usize).saturating_add(config.max_request_bytes as usize),
        protection,
    };
    let backoff = Backoff { first: FIRST_PAUSE.min(settings.backoff), max: settings.backoff };
    LinkOptions { connect, greeting: None, backoff, requests_max: REQUESTS_MAX }
}

/// The routes from this node to other brokers.
pub struct BrokerRoutes {
    /// The route of its transaction coordinators.
    pub to_coordinators: BrokerConnectOptions,
    /// The route of its work for share groups.
    pub to_queues: BrokerConnectOptions,
    /// The route of its scrubber.
    pub to_replicas: BrokerConnectOptions,
    /// The route of its audit log.
    pub to_audit_topic: BrokerConnectOptions,
    /// The route for questions about the health of other brokers.
    pub to_brokers: BrokerConnectOptions,
}

/// Returns the parts of the node that replicate its partitions, and its routes to other brokers. `protection` is that
/// of connections between brokers.
pub fn replication_parts(
    (config, cluster): (&Config, record::Uuid),
    protection: &ClientSecurity,
    published: &Arc<ArcSwap<View>>,
    trash: &Trash,
    metrics: &Arc<Metrics>,
) -> (ReplicationContext, BrokerRoutes) {
    let (settings, throttles) = (config.replication.clone(), Arc::new(ReplicationThrottles::default()));
    let link = link_options(config, protection.clone(), format!("ottla-follower-{}", config.node_id));
    let context = FetcherContext {
        published: Arc::clone(published),
        listener: config.cluster.listener_between_brokers.clone(),
        link,
        appender: FollowerAppender {
            this: config.node_id,
            settings,
            trash: trash.clone(),
            throttles: Arc::clone(&throttles),
            metrics: Arc::clone(metrics),
        },
    };
    let parts = ReplicationContext {
        followers: ReplicaFetchers::new(context),
        alterations: IsrChangeQueue::default(),
        throttles,
        rates: config.replication.rates,
        scrubber: Arc::default(),
        remote_store: Arc::new(RemoteStore::new(config, cluster, metrics.clock.clone())),
    };
    let [to_coordinators, to_queues, to_replicas, to_audit_topic, to_brokers] =
        ["transactions", "queues", "scrubber", "audit", "watchdog"]
            .map(|purpose| route(config, protection, published, purpose));
    (parts, BrokerRoutes { to_coordinators, to_queues, to_replicas, to_audit_topic, to_brokers })
}
