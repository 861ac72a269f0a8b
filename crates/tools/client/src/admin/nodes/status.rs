//! The cluster as a single node knows it, with the status of that node. No other node is needed for the response.

use std::time::Duration;

use record::BrokerId;
use wire::messages::describe_cluster::{self, DescribeClusterRequest, DescribeClusterResponse};

use super::losses::RecordLoss;
use super::registration::{RegisteredBroker, registered};
use super::strays::StrayLog;
use crate::{Address, Admin, CallError, Refusal, RequestError};

/// The cluster as one node knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeDescription {
    /// The id of the node's cluster.
    pub cluster_id: String,
    /// The brokers of the cluster, sorted by id.
    pub brokers: Vec<RegisteredBroker>,
    /// The status of the node. Only Ottla's nodes tell it, and only to clients that may describe the cluster.
    pub status: Option<NodeStatus>,
}

/// The status of a node, as the node itself knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeStatus {
    /// The id of the node.
    pub node: BrokerId,
    /// `true` until the node has opened its logs. Its other responses wait for that, and it knows no brokers yet.
    pub is_starting: bool,
    /// The node with the active controller; `None` unless the responding node is in contact with one.
    pub active_controller: Option<BrokerId>,
    /// The time since the node was in contact with an active controller, or since its start if it never was.
    pub metadata_age: Duration,
    /// The offset up to which the node has applied the metadata log; `None` if it doesn't tell.
    pub metadata_offset: Option<i64>,
    /// The voters of the metadata quorum, each with the address at which other nodes reach it. Empty if the
    /// controllers are those of Apache Kafka.
    pub voters: Vec<(BrokerId, Address)>,
    /// The voters that don't answer the active controller; empty unless the responding node has that controller.
    pub silent_voters: Vec<BrokerId>,
    /// The brokers that get no new partitions.
    pub cordoned: Vec<BrokerId>,
    /// The fenced brokers whose nodes have started again as controllers alone.
    pub former_brokers: Vec<BrokerId>,
    /// The number of replicas on the node whose logs could not be opened.
    pub offline_replicas: usize,
    /// The settings of the node's start that are not in force; empty if the client may not describe configs.
    pub overridden: Vec<OverriddenSetting>,
    /// `true` if the replicas that a reassignment adds don't count for `min.insync.replicas`, so that partitions take
    /// records meanwhile. They do count in a cluster with nodes of Apache Kafka.
    pub exempts_adding_replicas: bool,
    /// The milliseconds by which the node's clock has jumped ahead, or back if negative; 0 if the node trusts it.
    pub clock_jump_ms: i64,
    /// The milliseconds by which the node's clock is ahead of the majority's, or behind if negative; 0 if they agree.
    pub clock_ahead_ms: i64,
    /// The losses of records on the node that nobody has dealt with.
    pub losses: Vec<RecordLoss>,
    /// The latest epoch of the metadata quorum that the node knows.
    pub quorum_epoch: i32,
    /// The paths of the log directories in which an operation has waited for the disk for 5 s, and still waits.
    pub hung_log_dirs: Vec<String>,
    /// The settings of listeners that a new node would refuse; empty if the client may not describe configs.
    pub listener_mistakes: Vec<String>,
    /// The number of topics in the cluster, including those that the client may not describe.
    pub topic_count: usize,
    /// The disks on which writes have waited lately. A node with a controller also knows those of other brokers.
    pub stalled_disks: Vec<StalledDisk>,
    /// The number of logs on the node for which the cluster metadata has no replica.
    pub stray_logs: usize,
    /// `true` if the cluster metadata has lost changes, and no operator has accepted that yet.
    pub is_metadata_rolled_back: bool,
    /// The brokers in service that this client can't see, because they lack a listener with the name of its own.
    pub unlisted_brokers: Vec<BrokerId>,
    /// The nodes that are only controllers and have no vote, each with the address at which other nodes reach it.
    pub observing_controllers: Vec<(BrokerId, Address)>,
    /// The observing controllers that don't answer the active one; empty unless the responding node has that one.
    pub silent_observers: Vec<BrokerId>,
    /// The number of times since the start that a replica has moved records to quarantine, which its leader lacks.
    pub quarantines: u64,
    /// The logs that `stray_logs` counts, and the strays of deleted topics.
    pub strays: Vec<StrayLog>,
    /// The paths of the log directories that take no writes since an I/O error.
    pub failed_log_dirs: Vec<String>,
    /// The topics with an open transaction in a partition that the node leads, if the client may read them.
    pub topics_in_transactions: Vec<String>,
    /// `true` if transactions are also open in topics that the client may not read.
    pub has_hidden_transactions: bool,
    /// The number of partitions where producers wait because the leader denies the check for hanging transactions.
    pub denied_transaction_checks: usize,
    /// The faults of tiered storage on the node, each as a sentence.
    pub tiering_problems: Vec<String>,
    /// The number of segments on the node that are known to be damaged.
    pub damaged_segments: usize,
    /// The number of logs that wait for a check, after a sign of damage.
    pub unchecked_logs: usize,
    /// The queues without a dead-letter topic whose jobs have run out of deliveries on the node lately.
    pub dropped_jobs: Vec<DroppedJobs>,
}

/// The jobs that one queue has dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DroppedJobs {
    /// The id of the share group; `None` if the client may not describe it.
    pub queue: Option<String>,
    /// The number of jobs.
    pub count: u64,
}

impl DroppedJobs {
    fn from_wire(drops: describe_cluster::StatusDrops<'_>) -> DroppedJobs {
        DroppedJobs { queue: drops.queue.map(str::to_owned), count: u64::try_from(drops.count).unwrap_or(0) }
    }
}

/// The worst disk of a broker whose writes have waited lately.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct StalledDisk {
    /// The id of the broker.
    pub node: BrokerId,
    /// The path of a directory on the disk.
    pub path: String,
    /// `true` if the waits have been too short for the broker to step aside.
    pub is_only_slow: bool,
}

/// A setting of a node's start for which the cluster has stored another value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OverriddenSetting {
    /// The key, as the operator wrote it.
    pub key: String,
    /// The value that the node was started with.
    pub value: String,
    /// The stored config that applies instead, as `KEY=VALUE`.
    pub in_force: String,
    /// The command of `ottla` that puts `value` in force.
    pub command: String,
}

impl Admin {
    /// Returns a client that sends to the broker at `address` all requests that any broker could take.
    pub fn at(&self, address: &Address) -> Admin {
        Admin::new(self.client.pinned(address))
    }

    /// Returns the cluster as one node knows it. [`Admin::at`] chooses the node.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn describe_node(&self) -> Result<NodeDescription, RequestError> {
        self.describe_node_with(false).await
    }

    /// Returns the same as [`Admin::describe_node`], at a cost that doesn't grow with the partitions. The status may
    /// lack offline replicas, damaged segments, unchecked logs, open transactions and faults of tiered storage.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn describe_node_briefly(&self) -> Result<NodeDescription, RequestError> {
        self.describe_node_with(true).await
    }

    async fn describe_node_with(&self, is_brief: bool) -> Result<NodeDescription, RequestError> {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            include_status: true,
            is_brief,
            ..Default::default()
        };
        let frame = match self.client.call_any(&request).await {
            Ok(frame) => frame,
            Err(error @ (CallError::Connect(_) | CallError::TimedOut { .. })) => return Err(error.into()),
            // Brokers older than KIP-1073 lack the request, or its field for fenced brokers.
            Err(_) => return self.describe_older_node().await,
        };
        let response = frame.read::<DescribeClusterResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the cluster".to_owned())?;
        let status = (response.status.node_id >= 0).then(|| NodeStatus::from_wire(&response.status));
        Ok(NodeDescription { cluster_id: response.cluster_id.to_owned(), brokers: registered(&response), status })
    }

    /// Returns whether the cluster's metadata has lost changes that no operator has accepted.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn is_metadata_rolled_back(&self) -> Result<bool, RequestError> {
        self.status_part(|status| status.is_metadata_rolled_back).await
    }

    /// Returns the losses of records on the node. Without Describe on the cluster, a client gets those in the topics
    /// that it may read.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn record_losses(&self) -> Result<Vec<RecordLoss>, RequestError> {
        self.status_part(|status| status.losses.iter().map(RecordLoss::from_wire).collect()).await
    }

    async fn status_part<T: Default>(
        &self,
        read: fn(&describe_cluster::NodeStatus<'_>) -> T,
    ) -> Result<T, RequestError> {
        let request = DescribeClusterRequest { include_status: true, is_brief: true, ..Default::default() };
        let frame = match self.client.call_any(&request).await {
            // The broker isn't Ottla.
            Err(CallError::Unsupported { .. }) => return Ok(T::default()),
            frame => frame?,
        };
        let response = frame.read::<DescribeClusterResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the cluster".to_owned())?;
        Ok(read(&response.status))
    }

    async fn describe_older_node(&self) -> Result<NodeDescription, RequestError> {
        let mut cluster = self.describe_cluster().await?;
        cluster.brokers.sort_unstable_by_key(|broker| broker.id);
        let brokers = cluster.brokers.into_iter().map(|broker| RegisteredBroker { broker, is_fenced: false });
        Ok(NodeDescription { cluster_id: cluster.id, brokers: brokers.collect(), status: None })
    }
}

impl NodeStatus {
    fn from_wire(status: &describe_cluster::NodeStatus<'_>) -> NodeStatus {
        let voter = |voter: describe_cluster::StatusVoter<'_>| {
            (BrokerId(voter.node_id), Address { host: voter.host.to_owned(), port: voter.port })
        };
        let setting = |setting: describe_cluster::OverriddenSetting<'_>| OverriddenSetting {
            key: setting.key.to_owned(),
            value: setting.value.to_owned(),
            in_force: setting.in_force.to_owned(),
            command: setting.command.to_owned(),
        };
        let silent = |voter: describe_cluster::StatusVoter<'_>| voter.is_silent.then_some(BrokerId(voter.node_id));
        let stalled = |stall: describe_cluster::StatusStall<'_>| StalledDisk {
            node: BrokerId(stall.broker_id),
            path: stall.path.to_owned(),
            is_only_slow: stall.level <= 1,
        };
        NodeStatus {
            node: BrokerId(status.node_id),
            is_starting: status.is_starting,
            active_controller: (status.active_controller_id >= 0).then_some(BrokerId(status.active_controller_id)),
            metadata_age: Duration::from_millis(u64::try_from(status.metadata_age_ms).unwrap_or(0)),
            metadata_offset: Some(status.metadata_offset).filter(|offset| *offset > 0),
            voters: status.voters.iter().map(voter).collect(),
            silent_voters: status.voters.iter().filter_map(silent).collect(),
            observing_controllers: status.observing_controllers.iter().map(voter).collect(),
            silent_observers: status.observing_controllers.iter().filter_map(silent).collect(),
            cordoned: status.cordoned_brokers.iter().map(BrokerId).collect(),
            unlisted_brokers: status.unlisted_brokers.iter().map(BrokerId).collect(),
            former_brokers: status.former_brokers.iter().map(BrokerId).collect(),
            offline_replicas: usize::try_from(status.offline_replicas).unwrap_or(0),
            overridden: status.overridden_settings.iter().map(setting).collect(),
            exempts_adding_replicas: status.exempts_adding_replicas,
            clock_jump_ms: status.clock_jump_ms,
            clock_ahead_ms: status.clock_ahead_ms,
            losses: status.losses.iter().map(RecordLoss::from_wire).collect(),
            quorum_epoch: status.quorum_epoch,
            hung_log_dirs: status.hung_log_dirs.iter().map(str::to_owned).collect(),
            listener_mistakes: status.listener_mistakes.iter().map(str::to_owned).collect(),
            is_metadata_rolled_back: status.is_metadata_rolled_back,
            stray_logs: usize::try_from(status.stray_logs).unwrap_or(0),
            quarantines: u64::try_from(status.quarantines).unwrap_or(0),
            topic_count: usize::try_from(status.topic_count).unwrap_or(0),
            stalled_disks: status.stalled_disks.iter().map(stalled).collect(),
            strays: status.strays.iter().map(StrayLog::from_wire).collect(),
            failed_log_dirs: status.failed_log_dirs.iter().map(str::to_owned).collect(),
            topics_in_transactions: status.topics_in_transactions.iter().map(str::to_owned).collect(),
            has_hidden_transactions: status.has_hidden_transactions,
            tiering_problems: status.tiering_problems.iter().map(str::to_owned).collect(),
            dropped_jobs: status.dropped_jobs.iter().map(DroppedJobs::from_wire).collect(),
            unchecked_logs: usize::try_from(status.unchecked_logs).unwrap_or(0),
            damaged_segments: usize::try_from(status.damaged_segments).unwrap_or(0),
            denied_transaction_checks: usize::try_from(status.denied_transaction_checks).unwrap_or(0),
        }
    }
}
