//! Changes the cluster metadata, and opens, closes and deletes the logs of this node to match it.
//!
//! Two threads do that, and [`MetadataControlHandle`] sends them orders. The thread `controller` decides and commits
//! ([`ControllerDriver`]). The thread `hosting` puts each new state of the metadata in force on this node, and an
//! answer waits for that. So a client that gets the reply to a CreateTopics request can use the topic at once.

mod controller_inbox;
mod controller_thread;
mod error;
mod hosting_inbox;
mod quorum_watch;
mod reply;
mod requester;
mod seen_offset;

use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{self, SyncSender, TrySendError};
use std::time::Duration;

use controller::{
    BalancerCommand, BalancerStatus, BalancerSummary, ControllerResponse, Heartbeat, HeartbeatReply, ProbeResult,
    ProbeTarget, Request, SizeReport, StallReport,
};
use host::Disk;
use metadata::decide::{
    AlterConfigs, CreatePartitions, CreateTopics, DeleteTopics, ElectLeaders, Requester, UpdateFeatures,
};
use metadata::{Image, MetadataOp, Reply};
use record::BrokerId;
use replica_runtime::hosting::FinishedFutureLog;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;
use wire::ErrorCode;

use controller_inbox::ControllerCommand;
pub use controller_inbox::RaftDeliveryReport;
pub use controller_thread::{ControllerDriver, ControllerThread, QuorumState};
pub use error::ControllerCommandError;
pub use hosting_inbox::{MetadataApplierInbox, MetadataApplierOrders, MetadataApplierReceiver};
pub use quorum_watch::QuorumWatch;
use reply::ControllerReply;
pub use requester::{on_behalf_of, present_user};
pub use seen_offset::{is_late, unless_late};

/// The time-out of a client's request that has none of its own: the default of `request.timeout.ms`.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// The shortest time-out of a client's request. Some clients send 0 or a few seconds, and Apache Kafka lets a change
/// that it has begun take longer.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);

/// The part of a time-out that is left for the response, so that the client gets it before it gives up.
const RESPONSE_TIME: Duration = Duration::from_secs(1);

/// The longest time for which the answer to a node waits until its metadata are in force here. Leaders on other nodes
/// need their answers to continue without a follower.
const HOLD_FOR_NODES: Duration = Duration::from_secs(4);

/// A handle that sends orders to the threads which change the cluster metadata and host its partitions. A clone sends
/// to the same threads.
#[derive(Clone)]
pub struct MetadataControlHandle {
    /// The queue of this node's controller; `None` if the node has none.
    to_controller: Option<SyncSender<ControllerCommand>>,
    /// The places for requests of clients among the orders. The other places are kept for nodes.
    client_places: Arc<Semaphore>,
    probe_targets: watch::Receiver<Vec<ProbeTarget>>,
    balancer: watch::Receiver<Option<BalancerSummary>>,
    hosting: MetadataApplierInbox,
    /// The disk with the controller's files.
    disk: Disk,
    /// The time within which a client's request gets an answer.
    timeout: Duration,
    /// The client whose changes must keep the rules for topics; `None` for the node, and without rules.
    requester: Option<Arc<Requester>>,
}

impl MetadataControlHandle {
    /// Creates the handle of a node without a controller. Changes of the cluster metadata fail with
    /// [`ControllerCommandError::NotController`], as on a node whose controller isn't the active one.
    pub fn without_controller(hosting: MetadataApplierInbox) -> MetadataControlHandle {
        let (client_places, (_, probe_targets)) = (Arc::new(Semaphore::new(1)), watch::channel(Vec::new()));
        let (_, balancer) = watch::channel(None);
        let (to_controller, timeout) = (None, DEFAULT_TIMEOUT);
        MetadataControlHandle {
            to_controller,
            client_places,
            probe_targets,
            balancer,
            hosting,
            disk: Disk::real(),
            timeout,
            requester: None,
        }
    }

    /// Returns a handle for a client's request with the time-out `timeout_ms`.
    pub fn within(&self, timeout_ms: i32) -> MetadataControlHandle {
        let timeout = Duration::from_millis(timeout_ms.try_into().unwrap_or(0)).max(TIMEOUT_MIN);
        MetadataControlHandle { timeout, ..self.clone() }
    }

    /// Returns this handle for changes by `requester`, which must keep the rules for topics.
    pub fn ruled(self, requester: Option<Arc<Requester>>) -> MetadataControlHandle {
        MetadataControlHandle { requester, ..self }
    }

    /// Returns the time by which a call of this node's controller to its disk is [overdue](Disk::present_wait).
    pub fn present_wait(&self) -> Duration {
        self.disk.present_wait()
    }

    /// Returns the newest metadata that this node knows to be committed. They may not be in force on it yet.
    pub fn newest_image(&self) -> Option<Arc<Image>> {
        self.hosting.newest_image()
    }

    /// Returns whether this node has a controller, active or not.
    pub fn has_controller(&self) -> bool {
        self.to_controller.is_some()
    }

    /// Creates the topics in `wanted`. Returns one result for each topic.
    pub async fn create_topics(
        &self,
        wanted: CreateTopics,
    ) -> Result<Vec<metadata::decide::TopicCreationResult>, ControllerCommandError> {
        match self.ask(MetadataOp::CreateTopics(wanted)).await? {
            Reply::CreateTopics(results) => Ok(results),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Adds partitions to the topics in `wanted`. Returns one result for each topic.
    pub async fn create_partitions(
        &self,
        wanted: CreatePartitions,
    ) -> Result<Vec<metadata::decide::PartitionCreationResult>, ControllerCommandError> {
        match self.ask(MetadataOp::CreatePartitions(wanted)).await? {
            Reply::CreatePartitions(results) => Ok(results),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Deletes `topics`. Returns one result for each topic.
    pub async fn delete_topics(
        &self,
        topics: DeleteTopics,
    ) -> Result<Vec<metadata::decide::TopicDeletionResult>, ControllerCommandError> {
        match self.ask(MetadataOp::DeleteTopics(topics)).await? {
            Reply::DeleteTopics(results) => Ok(results),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Changes the configs of the resources in `wanted`: topics, brokers, groups and others. Returns one result for
    /// each resource.
    pub async fn alter_configs(
        &self,
        wanted: AlterConfigs,
    ) -> Result<Vec<metadata::decide::ConfigAlterationResult>, ControllerCommandError> {
        match self.ask(MetadataOp::AlterConfigs(wanted)).await? {
            Reply::AlterConfigs(results) => Ok(results),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Elects leaders for the partitions in `wanted`. Returns one result for each partition.
    pub async fn elect_leaders(
        &self,
        wanted: ElectLeaders,
    ) -> Result<Vec<metadata::decide::ElectionOutcome>, ControllerCommandError> {
        match self.ask(MetadataOp::ElectLeaders(wanted)).await? {
            Reply::ElectLeaders(results) => Ok(results),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Changes the levels of cluster features (KIP-584): all that the request names, or none after an error.
    pub async fn update_features(&self, wanted: UpdateFeatures) -> Result<(), ControllerCommandError> {
        match self.ask(MetadataOp::UpdateFeatures(wanted)).await? {
            Reply::UpdateFeatures => Ok(()),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Carries out the heartbeat of a broker, and returns the state that the broker has now.
    pub async fn heartbeat(&self, heartbeat: Heartbeat) -> Result<HeartbeatReply, ControllerCommandError> {
        let request = Request::Heartbeat(heartbeat);
        match self.send(|answered| ControllerCommand::request(request, answered)).await? {
            ControllerResponse::Heartbeat(reply) => Ok(reply),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Changes the members of the quorum, and waits until the change is committed.
    pub async fn change_members(&self, change: quorum::MembershipChange) -> Result<(), ControllerCommandError> {
        let request = Request::Members(change);
        match self.send(|answered| ControllerCommand::request(request, answered)).await? {
            ControllerResponse::Members => Ok(()),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Returns the state and the numbers of the balancer; `None` unless this node has the active controller.
    pub fn balancer(&self) -> Option<BalancerSummary> {
        *self.balancer.borrow()
    }

    /// Carries out the command of an operator to the balancer, and returns the state of the balancer after it.
    pub async fn command_balancer(&self, command: BalancerCommand) -> Result<BalancerStatus, ControllerCommandError> {
        let request = Request::Balancer(command);
        match self.send(|answered| ControllerCommand::request(request, answered)).await? {
            ControllerResponse::Balancer(status) => Ok(*status),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Passes the sizes of a broker's logs and disks to the balancer.
    pub async fn report_sizes(&self, report: SizeReport) -> Result<(), ControllerCommandError> {
        let request = Request::Sizes(report);
        self.send(|answered| ControllerCommand::request(request, answered)).await.map(drop)
    }

    /// Passes a message from the controller of another node to this node's controller. Drops the message if too many
    /// orders wait: the sender repeats what is still needed.
    pub fn receive(&self, message: quorum::RaftMessage) {
        self.tell(ControllerCommand::Received(Box::new(message)));
    }

    /// Returns the nodes that this node's controller wants probed.
    pub fn probe_targets(&self) -> watch::Receiver<Vec<ProbeTarget>> {
        self.probe_targets.clone()
    }

    /// Passes the result of a probe of `node` to this node's controller.
    pub fn probed(&self, node: BrokerId, probe: ProbeResult) {
        self.tell(ControllerCommand::Probed(node, probe));
    }

    /// Passes a broker's report of a stalled disk to this node's controller.
    pub fn stalled(&self, report: StallReport) {
        self.tell(ControllerCommand::Stalled(report));
    }

    /// Has this node's controller tell the others that it leads them, if it does, because one of them has just started.
    pub fn greeted(&self) {
        self.tell(ControllerCommand::Greeted);
    }

    /// Passes what another node knows of the quorum's members to this node's controller.
    pub fn meet(&self, roster: quorum::Roster) {
        self.tell(ControllerCommand::Met(Box::new(roster)));
    }

    /// Has this node's controller hand its leadership of the quorum to another node. Does not wait for the result.
    pub fn resign(&self) {
        self.tell(ControllerCommand::Resign);
    }

    /// Reports to this node's controller that a message to the controller of another node was not delivered, or that
    /// one with a snapshot was.
    pub fn report(&self, report: RaftDeliveryReport) {
        self.tell(ControllerCommand::Delivery(report));
    }

    /// Allocates a block of ids for idempotent producers to this node, and returns the block.
    pub async fn allocate_producer_ids(&self) -> Result<Range<i64>, ErrorCode> {
        let allocated = self.send(|answered| ControllerCommand::AllocateProducerIds { answered }).await;
        match allocated.map_err(|error| error.code())? {
            ControllerResponse::Change(Reply::AllocateProducerIds(block)) => {
                Ok(block.first.0..block.first.0 + i64::from(block.len))
            }
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Requests that the thread `hosting` tries again to open the partitions that are offline. Does not wait for the
    /// result.
    pub fn open_offline(&self) {
        self.hosting.add(|orders| orders.opens_offline = true);
    }

    /// Replaces the log of a partition by its copy in another log directory, and waits until that is done. When the
    /// node stops meanwhile, the copy stays on disk, and the next start removes it.
    pub(crate) fn replace_log(&self, finished: FinishedFutureLog) {
        let (done, is_done) = mpsc::sync_channel(1);
        self.hosting.add(|orders| orders.copies.push((Box::new(finished), done)));
        // Fails when the thread has ended.
        let _ = is_done.recv();
    }

    /// Has this node's controller carry out a change of the cluster metadata, and returns the reply.
    pub async fn ask(&self, intent: MetadataOp) -> Result<Reply, ControllerCommandError> {
        let request = match self.requester.clone() {
            Some(requester) => Request::RuledChange(intent, requester),
            None => Request::Change(intent),
        };
        match self.send(|answered| ControllerCommand::request(request, answered)).await? {
            ControllerResponse::Change(reply) => Ok(reply),
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Sends an order that has no answer. Drops the order if too many others wait.
    fn tell(&self, order: ControllerCommand) {
        if let Some(to_controller) = &self.to_controller {
            let _ = to_controller.try_send(order);
        }
    }

    async fn send(
        &self,
        order: impl FnOnce(ControllerReply) -> ControllerCommand,
    ) -> Result<ControllerResponse, ControllerCommandError> {
        let to_controller = self.to_controller.as_ref().ok_or(ControllerCommandError::NotController)?;
        let (answered, answer) = reply::channel();
        let order = order(answered);
        let is_of_client = matches!(&order, ControllerCommand::Request { request, .. } if request.is_of_client());
        let has_timeout = is_of_client || matches!(order, ControllerCommand::AllocateProducerIds { .. });
        // Held until the answer comes, so that clients can't crowd out heartbeats and messages of the quorum.
        let _place = is_of_client
            .then(|| self.client_places.try_acquire())
            .transpose()
            .map_err(|_| ControllerCommandError::Busy)?;
        // An event loop calls this, and must not block on a full queue.
        to_controller.try_send(order).map_err(|error| match error {
            TrySendError::Full(_) => ControllerCommandError::Busy,
            TrySendError::Disconnected(_) => ControllerCommandError::Stopping,
        })?;
        let answer = answer.held_for(self.hold(is_of_client));
        let answer = if has_timeout {
            timeout(self.timeout - RESPONSE_TIME, answer).await.unwrap_or(Err(ControllerCommandError::TimedOut))
        } else {
            answer.await
        };
        seen_offset::note_answer(&answer);
        answer
    }

    /// Returns the longest time for which an answer waits until its metadata are in force here.
    ///
    /// A node whose disk hangs, or that has no file descriptors, puts none in force. A client then gets what was
    /// decided all the same, as from Apache Kafka: it would repeat its request, and be told that its topic exists
    /// already.
    fn hold(&self, is_of_client: bool) -> Duration {
        let longest = match is_of_client {
            // The controller is about to resign, and other nodes then give up their requests to it.
            true if host::lacks_descriptors() => Duration::ZERO,
            true => self.timeout / 2,
            false => HOLD_FOR_NODES,
        };
        // So that the waits of requests behind each other don't add up.
        longest.saturating_sub(self.hosting.present_wait())
    }
}
