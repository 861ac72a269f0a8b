//! Lets the node that has bootstrapped a cluster count the nodes that have waited with it. Until they are in service,
//! it is not ready and creates no topic, which would get too few replicas.

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use record::BrokerId;
use tokio::sync::watch;
use tokio::time::timeout;

/// The time after which a node that hasn't joined counts as failed. Clients wait 30 s for a new topic by default.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The number of other nodes that are about to join the new cluster; 0 on all other nodes, and once they have joined.
#[derive(Debug, Default)]
pub struct FirstNodes(watch::Sender<usize>);

impl FirstNodes {
    /// Sets the number of other nodes that have waited for this one to bootstrap the cluster.
    pub fn expect(&self, count: usize) {
        self.0.send_replace(count);
    }

    /// Returns whether this node still waits for others to join.
    pub fn are_awaited(&self) -> bool {
        *self.0.borrow() > 0
    }

    /// Waits until [`FirstNodes::watch`] has ended. Returns at once if no node is expected.
    pub async fn joined(&self) {
        let _ = self.0.subscribe().wait_for(|count| *count == 0).await;
    }

    /// Waits until the expected nodes are in service beside the node `own`, but at most for [`TIMEOUT`]. `images`
    /// receives the cluster metadata that the node has applied.
    pub async fn watch(&self, own: BrokerId, mut images: watch::Receiver<Arc<Image>>) {
        let expected = *self.0.borrow();
        if timeout(TIMEOUT, images.wait_for(|image| others_in_service(image, own) >= expected)).await.is_err() {
            tracing::warn!(
                "only {} of the {expected} nodes that have waited for this cluster have joined it: see the logs of the \
                 others. The cluster begins without them",
                others_in_service(&images.borrow(), own)
            );
        }
        self.0.send_replace(0);
    }
}

fn others_in_service(image: &Image, own: BrokerId) -> usize {
    let brokers = image.brokers().filter(|broker| !broker.fenced).map(|broker| broker.id);
    let controllers = image.controllers().map(|node| node.controller_id).filter(|id| image.is_only_controller(*id));
    brokers.chain(controllers).filter(|id| *id != own).count()
}
