//! DescribeCluster: returns the id and the nodes of the cluster (KIP-700).
//!
//! Changes by version:
//! - 1: returns either brokers or controllers (KIP-919).
//! - 2: can return fenced brokers too (KIP-1073).

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for the id and the nodes of the cluster.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 60, versions = 0..=2, flexible = 0..)]
pub struct DescribeClusterRequest {
    /// `true` if the response shall list the operations that the client may do with the cluster.
    pub include_cluster_authorized_operations: bool,
    /// The nodes to return: 1 for brokers, 2 for controllers.
    #[kafka(versions = 1.., default = 1)]
    pub endpoint_type: i8,
    /// `true` if the response shall contain fenced brokers too.
    #[kafka(versions = 2..)]
    pub include_fenced_brokers: bool,
    /// `true` if the response shall contain the extensions of Ottla, such as [`DescribeClusterResponse::status`].
    #[kafka(tag = 20000)]
    pub include_status: bool,
    /// `true` if the status may lack what takes a look at each replica, such as damage and open transactions.
    #[kafka(tag = 20001)]
    pub is_brief: bool,
}

/// The id and the nodes of the cluster.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 60, versions = 0..=2, flexible = 0..)]
pub struct DescribeClusterResponse<'a> {
    /// The time for which the broker delays the client because of an exceeded quota, in milliseconds; 0 without a
    /// delay.
    pub throttle_time_ms: i32,
    /// The reason why no nodes are returned; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The returned nodes: 1 for brokers, 2 for controllers.
    #[kafka(versions = 1.., default = 1)]
    pub endpoint_type: i8,
    pub cluster_id: &'a str,
    /// The node id of the controller; -1 if there is none.
    #[kafka(default = -1)]
    pub controller_id: i32,
    /// The nodes of the cluster, which are brokers or controllers.
    pub brokers: Array<'a, DescribeClusterBroker<'a>>,
    /// The operations that the client may do with the cluster, one bit for each `AclOperation`; `i32::MIN` if not
    /// requested.
    #[kafka(default = i32::MIN)]
    pub cluster_authorized_operations: i32,
    /// The status of the responding node, an extension of Ottla. A client that may not describe the cluster gets only
    /// `is_metadata_rolled_back`.
    #[kafka(tag = 20000)]
    pub status: NodeStatus<'a>,
    /// The highest key of Ottla's own APIs that the node has, which ApiVersions does not list; 0 if the node doesn't
    /// tell it. The field is an extension of Ottla, and needs no permission.
    #[kafka(tag = 20001)]
    pub last_own_api_key: i16,
}

/// A broker or controller of the cluster, with its address.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeClusterBroker<'a> {
    /// The id of the broker or controller.
    pub broker_id: i32,
    /// The host name or IP address under which clients reach the node.
    pub host: &'a str,
    /// The TCP port on which the node accepts connections.
    pub port: i32,
    /// The rack of the node; null if it has none.
    pub rack: Option<&'a str>,
    /// `true` if the broker is fenced, which means registered but not in service.
    #[kafka(versions = 2..)]
    pub is_fenced: bool,
}

/// The status of a node, as the node itself knows it.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct NodeStatus<'a> {
    /// The id of the node; -1 if the response has no status, as those of other brokers.
    #[kafka(default = -1)]
    pub node_id: i32,
    /// `true` until the node has opened its logs. Its other responses wait for that, and it knows no brokers yet.
    pub is_starting: bool,
    /// The node id of the active controller; -1 unless the node is in contact with one.
    #[kafka(default = -1)]
    pub active_controller_id: i32,
    /// The time since the node was in contact with an active controller, or since its start, in milliseconds.
    pub metadata_age_ms: i64,
    /// The voters of the metadata quorum; empty if the controllers are those of Apache Kafka.
    pub voters: Array<'a, StatusVoter<'a>>,
    /// The ids of the brokers that get no new partitions.
    pub cordoned_brokers: Array<'a, i32>,
    /// The ids of the fenced brokers whose nodes have started again as controllers alone.
    pub former_brokers: Array<'a, i32>,
    /// The number of replicas on the node whose logs could not be opened.
    pub offline_replicas: i32,
    /// The settings of the node's start that are not in force; empty if the client may not describe configs.
    pub overridden_settings: Array<'a, OverriddenSetting<'a>>,
    /// `true` if no leader counts the replicas that a reassignment adds for `min.insync.replicas`.
    pub exempts_adding_replicas: bool,
    /// The milliseconds by which the clock has jumped ahead, or back if negative; 0 if the node accepts its clock.
    #[kafka(tag = 0)]
    pub clock_jump_ms: i64,
    /// The milliseconds by which the clock is ahead of the majority's, or behind if negative; 0 if they agree.
    #[kafka(tag = 1)]
    pub clock_ahead_ms: i64,
    /// The losses of records that nobody has dealt with.
    #[kafka(tag = 2)]
    pub losses: Array<'a, StatusLoss<'a>>,
    /// The latest epoch of the metadata quorum that the node knows.
    #[kafka(tag = 3)]
    pub quorum_epoch: i32,
    /// The paths of the log directories in which an operation has waited for the disk for seconds, and still waits.
    #[kafka(tag = 4)]
    pub hung_log_dirs: Array<'a, &'a str>,
    /// The settings of listeners that a new node would refuse; empty if the client may not describe configs.
    #[kafka(tag = 5)]
    pub listener_mistakes: Array<'a, &'a str>,
    /// The number of topics in the cluster, including those that the client may not describe.
    #[kafka(tag = 6)]
    pub topic_count: i32,
    /// The disks of this node and of other brokers on which writes have waited lately.
    #[kafka(tag = 7)]
    pub stalled_disks: Array<'a, StatusStall<'a>>,
    /// The number of logs on the node for which the cluster metadata has no replica.
    #[kafka(tag = 8)]
    pub stray_logs: i32,
    /// The ids of the brokers in service that have no listener with the name of the one that got the request.
    #[kafka(tag = 9)]
    pub unlisted_brokers: Array<'a, i32>,
    /// The members of the metadata quorum that are only controllers and have no vote.
    #[kafka(tag = 10)]
    pub observing_controllers: Array<'a, StatusVoter<'a>>,
    /// The number of times since the start that a replica has moved records to quarantine, which its leader lacks.
    #[kafka(tag = 11)]
    pub quarantines: i64,
    /// `true` if the cluster metadata has lost changes, and no operator has accepted that yet.
    #[kafka(tag = 12)]
    pub is_metadata_rolled_back: bool,
    /// The logs that `stray_logs` counts, and the strays of deleted topics.
    #[kafka(tag = 13)]
    pub strays: Array<'a, StatusStray<'a>>,
    /// The paths of the log directories that take no writes since an I/O error.
    #[kafka(tag = 14)]
    pub failed_log_dirs: Array<'a, &'a str>,
    /// The topics with an open transaction in a partition that the node leads, if the client may read them.
    #[kafka(tag = 15)]
    pub topics_in_transactions: Array<'a, &'a str>,
    /// `true` if transactions are also open in topics that the client may not read.
    #[kafka(tag = 16)]
    pub has_hidden_transactions: bool,
    /// The number of partitions where producers wait because the leader denies the check for hanging transactions.
    #[kafka(tag = 17)]
    pub denied_transaction_checks: i32,
    /// The faults of tiered storage on this node, each as a sentence.
    #[kafka(tag = 18)]
    pub tiering_problems: Array<'a, &'a str>,
    /// The number of segments on this node that are known to be damaged.
    #[kafka(tag = 19)]
    pub damaged_segments: i32,
    /// The number of logs that wait for a check, after a sign of damage.
    #[kafka(tag = 20)]
    pub unchecked_logs: i32,
    /// The offset up to which the node has applied the metadata log; 0 if it doesn't tell.
    #[kafka(tag = 21)]
    pub metadata_offset: i64,
    /// The queues without a dead-letter topic whose jobs have run out of deliveries lately.
    #[kafka(tag = 22)]
    pub dropped_jobs: Array<'a, StatusDrops<'a>>,
}

/// The jobs that one queue has dropped.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StatusDrops<'a> {
    /// The id of the share group; null if the client may not describe it.
    pub queue: Option<&'a str>,
    /// The number of jobs.
    pub count: i64,
}

/// A log that the node keeps and doesn't serve.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StatusStray<'a> {
    /// The name of the topic, which may be cut from [`CUT_NAME_LEN`] on.
    pub topic: &'a str,
    /// The topic id in the files of the log.
    pub topic_id: Uuid,
    pub partition_index: i32,
    /// The latest leader epoch in the log; -1 without one.
    pub leader_epoch: i32,
    /// The size of the log's files.
    pub size_bytes: i64,
    /// `true` if the node knows that the topic was deleted.
    pub is_deleted: bool,
}

/// The length from which on a node may know only the beginning of the name of a stray's topic.
pub const CUT_NAME_LEN: usize = 200;

/// The worst disk of a broker.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StatusStall<'a> {
    pub broker_id: i32,
    /// The path of a directory on the disk.
    pub path: &'a str,
    /// The state of the disk: 1 if it is slow, 2 if it stalls, and 3 if it hangs.
    pub level: i8,
}

/// Records that a partition has lost.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StatusLoss<'a> {
    pub topic: &'a str,
    pub partition_index: i32,
    /// The way in which the records were lost, such as [`TRUNCATED`].
    pub kind: i8,
    /// The offset after the lost records, as far as it is known; before them for [`ROLLED_BACK`].
    pub end_offset: i64,
    /// The path of the node's note about the loss; empty for [`MISSING`], and for a loss that a group has shown.
    pub note_path: &'a str,
}

/// The kind of a loss in which the leader lacks records, which the node has in quarantine.
pub const TRUNCATED: i8 = 0;
/// The kind of a loss in which the log of an only replica is missing, and its partition waits.
pub const MISSING: i8 = 1;
/// The kind of a loss in which the log of an only replica was missing, and its partition has continued.
pub const REPLACED: i8 = 2;
/// The kind of a loss in which the log of an only replica was missing, and an operator has let its partition continue.
pub const ACCEPTED: i8 = 3;
/// The kind of a loss in which a log was put back to an older state, or has lost its end.
pub const ROLLED_BACK: i8 = 4;

/// A voter of the metadata quorum, or a controller that could become one.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StatusVoter<'a> {
    pub node_id: i32,
    /// The host name or IP address under which other nodes reach the voter.
    pub host: &'a str,
    /// The TCP port on which the voter accepts other nodes.
    pub port: u16,
    /// `true` if the responding node has the active controller, and the voter doesn't answer it.
    pub is_silent: bool,
}

/// A setting of a node's start for which the cluster has stored another value.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct OverriddenSetting<'a> {
    /// The key, as the operator wrote it.
    pub key: &'a str,
    /// The value that the node was started with.
    pub value: &'a str,
    /// The stored config that applies instead, as `KEY=VALUE`.
    pub in_force: &'a str,
    /// The command that puts `value` in force.
    pub command: &'a str,
}
