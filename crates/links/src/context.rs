//! [`Context`]: what all tasks on the thread `links` share.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

use api::node::Node;
use client::{Client, ClientConfig};
use coordinator_runtime::group_lag::FirstRecordFinder;
use metadata::Image;
use metadata::records::LinkRecord;
use record::Uuid;
use replica_runtime::broker_connections::BrokerConnections;
use replica_runtime::view::View;
use tokio::sync::watch;

use crate::error::LinkError;
use crate::progress::AllProgress;

/// A function that returns an unconnected client for a profile, by its directory and name. It blocks, and its errors
/// have no secrets.
pub type ReadProfile = fn(&Path, &str, ClientConfig) -> Result<Client, Box<dyn Error>>;

/// The node, and the parts that the links add to it.
pub struct Context {
    pub node: Arc<Node>,
    /// A receiver that changes with each view of the cluster.
    pub images: watch::Receiver<Arc<Image>>,
    pub read_profile: ReadProfile,
    pub progress: Arc<AllProgress>,
    /// The connections for requests that other brokers answer at once.
    pub for_status: BrokerConnections,
    /// The connections for requests that wait for disks and replicas.
    pub for_work: BrokerConnections,
    pub finder: FirstRecordFinder,
}

impl Context {
    /// Returns the latest view of the cluster.
    pub fn view(&self) -> Arc<View> {
        self.node.partitions.published.load_full()
    }

    /// Returns the latest cluster metadata.
    pub fn image(&self) -> Arc<Image> {
        Arc::clone(self.node.view().image())
    }

    /// Returns the latest record of a link.
    pub fn link(&self, id: Uuid) -> Result<Arc<LinkRecord>, LinkError> {
        self.image().links().by_id(id).cloned().ok_or_else(LinkError::no_link)
    }

    /// Waits until the view of the cluster meets `condition`.
    pub async fn until(&self, condition: impl Fn(&View) -> bool) {
        let mut images = self.images.clone();
        while !condition(&self.view()) {
            if images.changed().await.is_err() {
                // The node is stopping, and drops this task.
                std::future::pending::<()>().await;
            }
        }
    }
}

/// Runs `work` on a thread that may wait for a disk.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, LinkError> {
    tokio::task::spawn_blocking(work).await.map_err(LinkError::new)
}
