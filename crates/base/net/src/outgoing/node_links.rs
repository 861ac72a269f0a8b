//! [`Links`]: the links to all other nodes of a cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::runtime::Handle;

use super::address::Address;
use super::error::{CallError, ConnectError, LinkError};
use super::node_link::{Link, LinkOptions, LinkState};

/// The links to all other nodes of a cluster, by node id. Brokers respond in the order of the requests, so requests
/// that may wait long, such as fetches, need `Links` of their own.
pub struct Links {
    runtime: Handle,
    options: LinkOptions,
    links: Mutex<BTreeMap<i32, Arc<Link>>>,
}

impl Links {
    /// Creates links without any node. All their work runs on `runtime`; requests may come from other threads.
    pub fn new(runtime: Handle, options: LinkOptions) -> Links {
        Links { runtime, options, links: Mutex::default() }
    }

    /// Replaces the nodes and their addresses by those of newer metadata. Links to nodes that remain continue; those to
    /// other nodes end, and their requests fail.
    pub fn replace_nodes(&self, nodes: impl IntoIterator<Item = (i32, Vec<Address>)>) {
        let mut links = self.links.lock();
        let mut before = std::mem::take(&mut *links);
        for (node, addresses) in nodes {
            let link = match before.remove(&node) {
                Some(link) => {
                    link.set_addresses(addresses);
                    link
                }
                None => Arc::new(Link::new(&self.runtime, Some(node), addresses, self.options.clone())),
            };
            links.insert(node, link);
        }
        // Closed explicitly, because requests may still hold these links.
        before.values().for_each(|link| link.close());
    }

    /// Returns the link to a node.
    ///
    /// # Errors
    /// The cluster has no node with this id.
    pub fn get(&self, node: i32) -> Result<Arc<Link>, LinkError> {
        let unknown = || LinkError::Call(CallError::Connect(ConnectError::UnknownBroker { id: node }));
        self.links.lock().get(&node).cloned().ok_or_else(unknown)
    }

    /// Returns the state of the link to each node, in the order of their ids.
    pub fn states(&self) -> Vec<(i32, LinkState)> {
        self.links.lock().iter().map(|(&node, link)| (node, link.state())).collect()
    }
}
