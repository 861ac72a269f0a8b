//! [`Source`]: the client for the cluster that a link copies.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use client::{Client, ClientConfig, Refusal, Topic};
use metadata::records::{LinkRecord, MirrorRecord};
use tokio::time::Instant;

use crate::context::{Context, blocking};
use crate::error::LinkError;

/// The shortest time between two reads of a profile.
const REREAD_AFTER: Duration = Duration::from_secs(2);
/// The time for which a request is retried. A partition without a leader delays the others by as much.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The source of one link.
pub struct Source {
    pub cx: Rc<Context>,
    /// The link at the start of its tasks, which start again when its settings or its state change.
    pub link: Arc<LinkRecord>,
    client: RefCell<Option<(Client, Instant)>>,
}

/// The topics that the source has described, by name.
#[derive(Default)]
pub struct SourceTopics(HashMap<String, Result<Topic, Refusal>>);

impl Source {
    /// Returns the source of `link`, without a connection.
    pub fn new(cx: &Rc<Context>, link: Arc<LinkRecord>) -> Source {
        Source { cx: Rc::clone(cx), link, client: RefCell::default() }
    }

    /// Returns a client that has just reached the link's source, and no other cluster.
    pub async fn client(&self) -> Result<Client, LinkError> {
        let (client, cluster) = self.any_cluster().await.inspect_err(|_| self.reread_profile())?;
        if *cluster == *self.link.source_cluster {
            return Ok(client);
        }
        self.reread_profile();
        let (profile, expected) = (&self.link.settings.profile, &self.link.source_cluster);
        Err(LinkError::new(format!(
            "the profile `{profile}` leads to another cluster: {cluster} instead of {expected}"
        )))
    }

    /// Returns a client for the link's profile, and the id of the cluster that it has reached.
    pub async fn any_cluster(&self) -> Result<(Client, String), LinkError> {
        let known = self.client.borrow().clone();
        let client = match known {
            Some((client, _)) => client,
            None => {
                let read = self.read_profile().await?;
                self.client.borrow_mut().get_or_insert((read, Instant::now())).0.clone()
            }
        };
        let cluster = client.admin().describe_cluster().await?;
        // A broker with ZooKeeper responds before it has any metadata, as if all topics were deleted.
        if cluster.brokers.is_empty() {
            return Err(LinkError::at_source("the broker is starting"));
        }
        Ok((client, cluster.id))
    }

    /// Has the next request read the profile again, which may have a new address, password or certificate.
    pub fn reread_profile(&self) {
        self.client.borrow_mut().take_if(|(_, read_at)| read_at.elapsed() >= REREAD_AFTER);
    }

    async fn read_profile(&self) -> Result<Client, LinkError> {
        let (node, read, name) =
            (self.cx.node.config.node_id, self.cx.read_profile, Arc::clone(&self.link.settings.profile));
        let unset = || LinkError::new(format!("node {node} has no profiles: its ottla.link.profiles.dir is empty"));
        let dir = self.cx.node.config.link_profiles_dir.clone().ok_or_else(unset)?;
        let client_id = format!("ottla-link-{}", self.link.name);
        let config = ClientConfig { client_id, request_timeout: REQUEST_TIMEOUT, ..ClientConfig::default() };
        blocking(move || read(&dir, &name, config).map_err(|error| LinkError::new(format!("on node {node}: {error}"))))
            .await?
    }
}

impl SourceTopics {
    /// Describes the topics with these `names`, which may repeat.
    pub async fn read(client: &Client, mut names: Vec<&str>) -> Result<SourceTopics, LinkError> {
        names.sort_unstable();
        names.dedup();
        if names.is_empty() {
            return Ok(SourceTopics::default());
        }
        Ok(SourceTopics(client.admin().describe_topics(&names).await?.into_iter().collect()))
    }

    /// Returns the source's response for a topic.
    pub fn named(&self, name: &str) -> Option<&Result<Topic, Refusal>> {
        self.0.get(name)
    }

    /// Returns the topic that `mirror` copies.
    pub fn of(&self, mirror: &MirrorRecord) -> Result<&Topic, LinkError> {
        match self.named(&mirror.name) {
            Some(Ok(topic)) if topic.id == mirror.source_id => Ok(topic),
            Some(Err(refusal)) => Err(refusal.clone().into()),
            _ => Err(LinkError::at_source(format_args!("the topic `{}` is gone", mirror.name))),
        }
    }
}
