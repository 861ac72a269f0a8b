//! [`FaultInjector`]: the proxies of one cluster, and its faults.

use std::net::SocketAddr;
use std::sync::Arc;

use client::{BrokerId, Client};
use net::relay::RelayListener;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::error::FaultError;
use crate::fault::{Fault, Operation};
use crate::ledger::{FaultList, FaultReport, Ledger, Origin};
use crate::operations::{NodeOrder, Operator};
use crate::proxy;

/// A node as its proxy knows it.
pub struct ProxiedNode {
    /// The listener of the proxy, whose address the node advertises.
    pub proxy: RelayListener,
    /// The address of the node's listener for clients.
    pub address: SocketAddr,
}

/// The proxies of a cluster, and its faults.
pub struct FaultInjector {
    pub(crate) ledger: Mutex<Ledger>,
    pub(crate) operator: Operator,
    /// The tasks of the connections to each node, in the order of the nodes.
    connections: Vec<Mutex<JoinSet<()>>>,
}

impl FaultInjector {
    /// Starts the proxies of `nodes`, whose ids begin at 1, as tasks of the present runtime. `client` has the addresses
    /// at which the nodes reach each other, in the same order. The owner of the nodes must carry out the `orders`.
    pub fn start(nodes: Vec<ProxiedNode>, client: &Client, orders: mpsc::Sender<NodeOrder>) -> Arc<FaultInjector> {
        let injector = Arc::new(FaultInjector {
            ledger: Mutex::default(),
            operator: Operator::new(client.admin(), client.bootstrap().to_vec(), orders),
            connections: nodes.iter().map(|_| Mutex::default()).collect(),
        });
        for (index, node) in nodes.into_iter().enumerate() {
            tokio::spawn(Arc::clone(&injector).listen(index, node));
        }
        injector
    }

    /// Listens for the clients of a node while it runs. Some clients try another node only if a connection is refused.
    async fn listen(self: Arc<Self>, index: usize, ProxiedNode { mut proxy, address }: ProxiedNode) {
        let (node, public) = (BrokerId(index as i32 + 1), proxy.address);
        loop {
            tokio::select! {
                () = self.accept(index, proxy, address) => {}
                () = self.operator.until_absent(node, true) => {}
            }
            self.operator.until_absent(node, false).await;
            proxy = match RelayListener::bind(public) {
                Ok(proxy) => proxy,
                Err(error) => return tracing::error!("node {node} takes no clients: {error}"),
            };
        }
    }

    async fn accept(self: &Arc<Self>, index: usize, proxy: RelayListener, node: SocketAddr) {
        loop {
            let (client, injector) = (proxy.accept().await, Arc::clone(self));
            let mut connections = self.connections[index].lock();
            while connections.try_join_next().is_some() {}
            connections.spawn(async move {
                if let Err(error) = proxy::relay(client, node, &injector.ledger, &injector.operator).await {
                    tracing::debug!(%error, "a connection through the proxy has failed");
                }
            });
        }
    }

    /// Returns whether any client has sent a request to the cluster.
    pub fn has_had_client(&self) -> bool {
        self.ledger.lock().has_seen_request()
    }

    pub(crate) fn node_count(&self) -> usize {
        self.connections.len()
    }

    /// Makes `fault` happen, or lets it wait for requests.
    pub(crate) async fn inject(&self, mut fault: Fault, origin: Origin) -> Result<FaultReport, FaultError> {
        match &mut fault {
            Fault::OnRequests(_) => {}
            Fault::Now(Operation::CutConnections(None)) => {
                self.connections.iter().for_each(|all| all.lock().abort_all())
            }
            Fault::Now(Operation::CutConnections(Some(node))) => {
                self.connections[self.operator.index_of(*node)?].lock().abort_all();
            }
            Fault::Now(Operation::StopNode(node)) => self.operator.stop_node(*node).await?,
            Fault::Now(Operation::StartNode(node)) => self.operator.start_node(Some(*node)).await?,
            Fault::Now(Operation::MoveLeader(partition, to)) => {
                *to = Some(self.operator.move_leader(partition, *to).await?);
            }
            Fault::Now(Operation::Rebalance(group)) => self.operator.rebalance(group).await?,
        }
        Ok(self.ledger.lock().add(fault, origin))
    }

    /// Starts the node that a test has stopped, forgets the faults of tests, and returns the last reports.
    pub(crate) async fn clear(&self) -> Result<FaultList, FaultError> {
        if self.ledger.lock().has_stop_of_test() {
            self.operator.start_node(None).await?;
        }
        Ok(self.ledger.lock().clear())
    }
}
