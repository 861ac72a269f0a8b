//! Serves the requests that have to wait: for a thread, for the log, or for another node.

use std::sync::Arc;
use std::time::Duration;

use api::node::Node;
use api::topic_creation::try_internal_topic;
use registry::Response;
use tokio::time::timeout;
use wire::{ErrorCode, KafkaError};

use crate::errors::{not_leader, stopping, store_failure, unavailable};
use crate::leader::{Leader, Stored};
use crate::other_registry::{self, OtherWriter};
use crate::replay::ReplayedLog;
use crate::reserved_ids;
use crate::tenures::Tenures;
use crate::verdict::{ClientRequest, Verdict};

/// The longest wait for the active controller.
const CONTROLLER_WAIT_MAX: Duration = Duration::from_secs(10);

/// A request on its way through the registry of a node.
pub struct SlowRequest {
    /// The node that serves the request.
    pub node: Arc<Node>,
    /// The state and the threads of the node's registry.
    pub tenures: Arc<Tenures>,
    /// The request, with the permissions of its client.
    pub client: Arc<ClientRequest>,
    /// `true` if the request has a body, whose schema may take long to check.
    pub has_body: bool,
}

impl SlowRequest {
    /// Returns the registry's response.
    ///
    /// # Errors
    /// This node can't serve the request now. The error code says whether a requested change may still take effect.
    pub async fn serve(&self) -> Result<Response, KafkaError> {
        let leader = self.tenures.leader(&self.node)?;
        if let Some(reason) = self.deleted_because(leader.as_ref()).await? {
            let client = Arc::clone(&self.client);
            let verdict = self.on_empty_state(move || client.decide_without_schemas(&reason)).await?;
            return self.conclude(leader.as_deref(), verdict).await;
        }
        let other_writer = if self.client.shows_mode() { other_registry::find(&self.node).await } else { None };
        let verdict = self.decide(leader.as_ref(), other_writer.map(|other| other.reason)).await?;
        if verdict.records.is_empty() {
            return self.conclude(leader.as_deref(), verdict).await;
        }
        // Only now, so that refusals and registrations of known schemas don't depend on the group's coordinator.
        match (other_registry::find(&self.node).await, leader) {
            (Some(OtherWriter { reason, is_transient: true }), _) => Err(unavailable(reason)),
            (Some(OtherWriter { reason, .. }), leader) => {
                let refusal = self.decide(leader.as_ref(), Some(reason)).await?;
                self.conclude(leader.as_deref(), refusal).await
            }
            (None, Some(leader)) => self.store(&leader, verdict).await,
            (None, None) => self.store_in_new_topic().await,
        }
    }

    /// Decides by the state of `leader`, or by an empty state if the topic doesn't exist.
    async fn decide(&self, leader: Option<&Arc<Leader>>, other_writer: Option<String>) -> Result<Verdict, KafkaError> {
        if let Some(leader) = leader {
            return leader.decide(&self.client, other_writer).await;
        }
        let client = Arc::clone(&self.client);
        self.on_empty_state(move || client.decide(&ReplayedLog::default(), other_writer.as_deref())).await
    }

    /// Runs a decision by an empty state, which needs a thread only for the schema in the request.
    async fn on_empty_state(&self, decide: impl FnOnce() -> Verdict + Send + 'static) -> Result<Verdict, KafkaError> {
        if self.has_body {
            self.tenures.threads.started()?.checks.run(decide).await.map_err(|_| stopping())
        } else {
            Ok(decide())
        }
    }

    /// Returns the reason to assume that the schemas are in a kept or a stray log, while no topic has any.
    async fn deleted_because(&self, leader: Option<&Arc<Leader>>) -> Result<Option<String>, KafkaError> {
        let name = &self.node.config.registry.topic;
        let is_stray = self.node.view().has_stray(name);
        let is_rolled_back = self.node.view().is_rolled_back();
        if !is_stray && !is_rolled_back && !self.node.is_kept_registry_topic(name) {
            return Ok(None);
        }
        let mut first_step = String::new();
        if let Some(leader) = leader {
            leader.catch_up().await?;
            if leader.figures().is_some_and(|figures| figures.versions > 0) {
                return Ok(None);
            }
            first_step = "delete the new, empty topic of that name and ".to_owned();
        }
        if is_stray {
            let node = self.node.config.node_id;
            return Ok(Some(format!(
                "the cluster's metadata has lost the topic `{name}`, whose log node {node} keeps; `ottla topic adopt \
                 {name}` brings it back"
            )));
        }
        if is_rolled_back {
            return Ok(Some(format!(
                "the cluster's metadata has lost changes, and maybe the topic `{name}`; `ottla cluster` shows what to do"
            )));
        }
        Ok(Some(format!(
            "the topic `{name}` with its schemas was deleted; {first_step}get it back with `ottla topic undelete \
             {name}`; if the brokers no longer have its log, restore a backup, or begin without schemas after `ottla \
             topic discard {name} --lose-schemas`"
        )))
    }

    async fn store(&self, leader: &Arc<Leader>, verdict: Verdict) -> Result<Response, KafkaError> {
        match leader.store(&self.client, verdict, async |id| reserved_ids::reserve(&self.node, id).await).await? {
            Stored::Final(response) => Ok(response),
            Stored::Nothing(verdict) => self.conclude(Some(leader), verdict).await,
        }
    }

    async fn store_in_new_topic(&self) -> Result<Response, KafkaError> {
        match self.ask_controller(false).await? {
            Some(refusal) if refusal.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                let name = &self.node.config.registry.topic;
                return Ok(store_failure(&format!("The topic `{name}` can't be created: {refusal}")));
            }
            _ => {}
        }
        let leader = self.tenures.leader(&self.node)?.ok_or_else(not_leader)?;
        // Again, because the topic may have records by now.
        let verdict = leader.decide(&self.client, None).await?;
        if verdict.records.is_empty() {
            self.conclude(Some(&leader), verdict).await
        } else {
            self.store(&leader, verdict).await
        }
    }

    /// Returns the response of a `verdict` that changes nothing, if this node can vouch for it.
    async fn conclude(&self, leader: Option<&Leader>, verdict: Verdict) -> Result<Response, KafkaError> {
        match leader {
            Some(leader) => confirm_state(&self.node, leader, &verdict)?,
            // Another broker may have created the topic, and registered a schema, before this node hears of it.
            None if verdict.denies_existence && self.node.view().image().brokers().nth(1).is_some() => {
                let refusal = self.ask_controller(true).await?;
                if refusal.is_some_and(|refusal| refusal.code == ErrorCode::TOPIC_ALREADY_EXISTS) {
                    return Err(not_leader());
                }
            }
            None => {}
        }
        self.client.report_demands(&verdict);
        Ok(verdict.response)
    }

    /// Has the active controller create the topic, or with `validate_only` check whether it could. Returns its refusal.
    async fn ask_controller(&self, validate_only: bool) -> Result<Option<KafkaError>, KafkaError> {
        let name = &self.node.config.registry.topic;
        let asked = timeout(CONTROLLER_WAIT_MAX, try_internal_topic(&self.node, name, validate_only)).await;
        match asked.unwrap_or_else(|_| Some(ErrorCode::REQUEST_TIMED_OUT.into())) {
            Some(error) if error.code.is_retriable() => {
                Err(unavailable(format!("no controller has decided on the topic `{name}`: {error}")))
            }
            refusal => Ok(refusal),
        }
    }
}

/// Checks, after the decision, that the state of `leader` was good enough for `verdict`.
///
/// # Errors
/// The tenure has ended, or another broker may have taken over and registered what the verdict doesn't find.
pub fn confirm_state(node: &Node, leader: &Leader, verdict: &Verdict) -> Result<(), KafkaError> {
    if !leader.is_current() {
        return Err(not_leader());
    }
    let may_have_successor =
        || leader.partition().in_sync_count().is_some() && !node.cluster.peers.lease().is_held(&node.clock);
    match verdict.denies_existence && may_have_successor() {
        true => Err(unavailable("the broker has lost contact with the controllers, and may lack the latest schemas")),
        false => Ok(()),
    }
}
