//! The connections for requests to other brokers: to transaction coordinators, to leaders of partitions, and to
//! replicas that repair a log.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use metadata::SecurityProtocol;
use net::outgoing::{Address, LinkOptions, Links, ResponseFrame};
use record::{BrokerId, ProducerId};
use security::security_protocol::protocol_of;
use tokio::runtime::Handle;
use tokio::time::timeout;
use wire::{Message, Request};

use crate::view::View;

/// The settings of connections from this node to other brokers, and the source of their addresses.
#[derive(Clone)]
pub struct BrokerConnectOptions {
    /// The latest view of the cluster, with the addresses of the brokers.
    pub published: Arc<ArcSwap<View>>,
    /// The name of the listener at which brokers connect to each other.
    pub listener: String,
    /// The settings of the connections.
    pub link: LinkOptions,
}

/// The connections to other brokers. They open with the first request.
pub struct BrokerConnections {
    links: Links,
    published: Arc<ArcSwap<View>>,
    listener: String,
    protocol: SecurityProtocol,
    request_timeout: Duration,
}

impl BrokerConnections {
    /// Creates the connections, which run on `runtime`. None is open yet.
    pub fn new(runtime: &Handle, route: BrokerConnectOptions) -> BrokerConnections {
        let BrokerConnectOptions { published, listener, link } = route;
        let (protocol, request_timeout) = (protocol_of(&link.connect), link.connect.request_timeout);
        BrokerConnections { links: Links::new(runtime.clone(), link), published, listener, protocol, request_timeout }
    }

    /// Sends a request to a broker. Returns `None` if there is no response in time.
    pub async fn call<'q, Q: Request + Message<'q>>(&self, broker: BrokerId, request: &Q) -> Option<ResponseFrame> {
        let link = match self.links.get(broker.0) {
            Ok(link) => link,
            Err(_) => {
                self.meet_brokers();
                self.links.get(broker.0).ok()?
            }
        };
        // Set for each request, because a broker may have registered again with another address.
        link.set_addresses(self.addresses(&self.published.load(), broker));
        timeout(self.request_timeout, link.call(request)).await.ok()?.ok()
    }

    /// Prepares connections to all brokers of the cluster. Those to brokers that have left it end.
    fn meet_brokers(&self) {
        let view = self.published.load();
        let brokers = view.image().brokers().map(|broker| (broker.id.0, self.addresses(&view, broker.id)));
        self.links.replace_nodes(brokers);
    }

    fn addresses(&self, view: &View, broker: BrokerId) -> Vec<Address> {
        let found = view.image().broker(broker);
        let endpoint = found.and_then(|broker| broker.endpoint_for_brokers(&self.listener, self.protocol));
        endpoint.map(|endpoint| Address { host: endpoint.host.to_string(), port: endpoint.port }).into_iter().collect()
    }
}

/// The largest number of connections in [`PerProducerConnections`] to one broker.
const CONNECTIONS_PER_BROKER: usize = 4;

/// Several connections to each other broker, among which producers are divided. A request waits for the replicas of a
/// partition, and delays only those behind it on its connection. The requests for one producer stay in order.
pub struct PerProducerConnections([BrokerConnections; CONNECTIONS_PER_BROKER]);

impl PerProducerConnections {
    /// Creates the connections, which run on `runtime`. None is open yet.
    pub fn new(runtime: &Handle, route: &BrokerConnectOptions) -> PerProducerConnections {
        PerProducerConnections(std::array::from_fn(|_| BrokerConnections::new(runtime, route.clone())))
    }

    /// Returns the connections for the requests that concern a producer.
    pub fn of(&self, producer: ProducerId) -> &BrokerConnections {
        &self.0[producer.0.rem_euclid(CONNECTIONS_PER_BROKER as i64) as usize]
    }
}
