//! The contract between a node and the crate `links`, which is a client of other clusters and so lies above the node.

use std::pin::Pin;
use std::sync::Arc;

use wire::KafkaError;
use wire::messages::alter_link::LinkAlteration;
use wire::messages::commit_link::LinkRecord;
use wire::messages::describe_links::{LinkReport, LinkStatus, MirrorPartition};
use wire::messages::sync_link::{LinkPart, LinkWork};

/// The future result of work on the thread `links`. The work continues if the future is dropped.
pub type LinkReply<T> = Pin<Box<dyn Future<Output = Result<T, KafkaError>>>>;

/// The part of a node that runs the links to other clusters.
pub trait LinkService: Send + Sync {
    /// Changes a link for the principal `user`, whose permission the caller has checked.
    fn alter(&self, request: LinkAlteration, user: String) -> LinkReply<()>;

    /// Collects the state of `links` from all brokers.
    fn describe(&self, links: Vec<Arc<LinkRecord>>) -> LinkReply<Vec<LinkStatus>>;

    /// Serves the request of another broker.
    fn sync(&self, request: LinkWork) -> LinkReply<LinkPart>;

    /// Returns this broker's figures for each link.
    fn figures(&self) -> Vec<LinkFigures>;

    /// Waits for the appends that have begun, and ends the threads. Later work fails.
    fn stop(&self);
}

/// The state of a link as far as one broker knows it.
pub struct LinkFigures {
    pub link: Arc<LinkRecord>,
    /// The partitions of mirrors that the broker leads.
    pub partitions: Vec<MirrorPartition>,
    /// The report of the link's coordinator; `None` on other brokers.
    pub report: Option<LinkReport>,
    /// The bytes of batches that this process has fetched from the source.
    pub fetched_bytes: u64,
}
