//! Follows the metadata log of controllers on other nodes, on a node that has no controller itself. The controllers may
//! be those of Apache Kafka.
//!
//! ```text
//! controllers --Fetch, FetchSnapshot--> Observer --image--> thread `hosting`
//! ```
//!
//! The first image decides whether the node can serve in the cluster. Only then its broker registers: the controllers
//! refuse a broker that lacks features, without naming all of them.

use std::sync::Arc;
use std::time::Duration;

use config::AuthorizerMode;
use host::Clock;
use metadata::{Image, LogEnd};
use net::outgoing::{Address, CallError, Connection, ResponseFrame};
use observer::{
    FatalFetchError, MetadataFetchResult, MetadataFetchTarget, MetadataImageUpdate, NextMetadataFetch, Observer,
    ObserverFetchResponse, ReportedActiveController, SnapshotChunkResponse,
};
use record::{BrokerId, LeaderEpoch, Offset, Uuid};
use replica_runtime::internal_topics::METADATA_TOPIC_ID;
use tokio::sync::watch;
use tokio::time::sleep;
use wire::messages::api_versions::ApiVersion;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, ReplicaState, SnapshotId};
use wire::messages::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse, request};
use wire::{Array, ErrorCode};

use super::broker_lifecycle::task_dependencies::BrokerLifecycleContext;
use super::{ActiveController, Peers};
use crate::control::{MetadataApplierInbox, QuorumState};
use crate::membership::fatal_error::ClusterError;

/// The longest time that the controller waits for new records, in milliseconds, as in Apache Kafka.
const MAX_WAIT_MS: i32 = 500;
/// The largest number of bytes of one response, as in Apache Kafka.
const BYTES_MAX: i32 = 1 << 20;
/// The time without an active controller after which the operator is warned.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// The fetcher of the metadata log, on a node without a controller.
pub struct MetadataFetcher {
    /// The state machine that finds the active controller and turns its responses into images.
    pub observer: Observer,
    /// The id of the directory that would hold the node's metadata. Controllers show it to operators.
    pub directory: Uuid,
    /// The setting that says whether this node enforces the ACLs of the cluster.
    pub authorization: AuthorizerMode,
    /// The inbox of the thread that puts new metadata in force.
    pub hosting: MetadataApplierInbox,
    /// The state of the quorum for request handlers, which the fetcher replaces.
    pub state: watch::Sender<Arc<QuorumState>>,
}

impl Peers {
    /// Follows the metadata log until the node stops. Registers the broker of `lifecycle` once the node knows its
    /// cluster. The thread `peers` must run.
    pub fn follow(&self, follower: MetadataFetcher, lifecycle: BrokerLifecycleContext) {
        let (clock, peers) = (lifecycle.clock.clone(), self.clone());
        let silence = ControllerOutageTimer { since: clock.monotonic(), reason: String::new(), is_reported: false };
        let task =
            MetadataFetcherTask { peers: peers.clone(), follower, clock, unregistered: Some(lifecycle), silence };
        self.runtime().spawn(async move { peers.report(task.run().await) });
    }

    /// Waits until this node can't serve in its cluster any longer, and returns the reason. The node must then stop.
    /// `images` are the cluster metadata, which may get ACLs that a node with this `authorization` would ignore.
    pub async fn cluster_error(
        &self,
        authorization: &AuthorizerMode,
        mut images: watch::Receiver<Arc<Image>>,
    ) -> ClusterError {
        let mut reported = self.0.cluster_error.subscribe();
        let reported = async {
            let error = reported.wait_for(Option::is_some).await.expect("the sender lives as long as this handle");
            error.clone().expect("the wait ended with an error")
        };
        let ignored = async {
            loop {
                if let Some(error) = ClusterError::of_acls(&images.borrow_and_update(), authorization) {
                    return error;
                }
                if images.changed().await.is_err() {
                    std::future::pending::<()>().await;
                }
            }
        };
        tokio::select! {
            error = reported => error,
            error = ignored => error,
        }
    }

    /// Returns the APIs of the active controller; empty if that is this node, or isn't known yet.
    pub fn controllers_apis(&self) -> watch::Ref<'_, Vec<ApiVersion>> {
        self.0.controllers_apis.borrow()
    }

    /// Stores the first reason why this node can't serve in its cluster any longer.
    pub fn report(&self, error: ClusterError) {
        self.0.cluster_error.send_if_modified(|known| {
            let is_first = known.is_none();
            known.get_or_insert(error);
            is_first
        });
    }
}

struct MetadataFetcherTask {
    peers: Peers,
    follower: MetadataFetcher,
    clock: Clock,
    /// The lifecycle of the broker; `None` once the node knows that it can serve in the cluster.
    unregistered: Option<BrokerLifecycleContext>,
    silence: ControllerOutageTimer,
}

/// The time without an active controller.
struct ControllerOutageTimer {
    /// The time at which the active controller responded last.
    since: Duration,
    /// The result of the latest attempt to reach the active controller.
    reason: String,
    /// `true` after the operator was warned.
    is_reported: bool,
}

impl MetadataFetcherTask {
    /// Follows the log. Returns only when the node can't continue.
    async fn run(mut self) -> ClusterError {
        let mut connection = None;
        loop {
            let position = self.follower.observer.next_request();
            sleep(position.not_before.saturating_sub(self.clock.monotonic())).await;
            let answer = self.ask(connection.take(), &position).await;
            let result = match &answer {
                Ok((_, response)) => self.receive(&position, response),
                Err(error) => {
                    self.silence.reason = error.to_string();
                    self.follower.observer.receive(&MetadataFetchResult::Nothing, self.clock.monotonic())
                }
            };
            // After a failure the next request gets a new connection.
            connection = answer.ok().map(|(connection, _)| connection);
            let checked = match result {
                Ok(progress) => self.carry_out(progress, connection.as_ref()),
                Err(fatal) => Err(fatal.into()),
            };
            if let Err(error) = checked {
                return error;
            }
        }
    }

    /// Sends the observer's request, over `open` if that connection leads to the right controller.
    async fn ask(
        &self,
        open: Option<Connection>,
        position: &NextMetadataFetch,
    ) -> Result<(Connection, ResponseFrame), CallError> {
        let address = address(&position.controller);
        let connection = match open.filter(|open| open.is_open() && *open.address() == address) {
            Some(open) => open,
            None => Connection::open(&address, &self.peers.0.connect).await?,
        };
        let cluster = self.peers.0.cluster.to_string();
        let response = match position.wanted {
            MetadataFetchTarget::Log { end, high_watermark } => {
                connection.call(&self.fetch(&cluster, position.leader_epoch, end, high_watermark)).await
            }
            MetadataFetchTarget::Snapshot { id, position: from } => {
                connection.call(&self.fetch_snapshot(&cluster, position.leader_epoch, id, from)).await
            }
        };
        response.map(|response| (connection, response))
    }

    fn fetch<'c>(
        &self,
        cluster: &'c str,
        leader_epoch: LeaderEpoch,
        end: LogEnd,
        high_watermark: Offset,
    ) -> FetchRequest<'c> {
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: leader_epoch.0,
            fetch_offset: end.offset.0,
            last_fetched_epoch: end.epoch.0,
            log_start_offset: -1,
            partition_max_bytes: BYTES_MAX,
            replica_directory_id: self.follower.directory,
            high_watermark: high_watermark.0,
            is_doubted: false,
        };
        let topic =
            FetchTopic { topic_id: METADATA_TOPIC_ID, partitions: Array::Vec(vec![partition]), ..Default::default() };
        FetchRequest {
            cluster_id: Some(cluster),
            replica_state: ReplicaState { replica_id: self.peers.0.node.0, replica_epoch: -1 },
            max_wait_ms: MAX_WAIT_MS,
            max_bytes: BYTES_MAX,
            topics: Array::Vec(vec![topic]),
            ..Default::default()
        }
    }

    fn fetch_snapshot<'c>(
        &self,
        cluster: &'c str,
        leader_epoch: LeaderEpoch,
        id: LogEnd,
        from: u64,
    ) -> FetchSnapshotRequest<'c> {
        let partition = request::PartitionSnapshot {
            partition: 0,
            current_leader_epoch: leader_epoch.0,
            snapshot_id: SnapshotId { end_offset: id.offset.0, epoch: id.epoch.0 },
            position: i64::try_from(from).unwrap_or(i64::MAX),
            replica_directory_id: self.follower.directory,
        };
        let topic = request::TopicSnapshot { name: "__cluster_metadata", partitions: Array::Vec(vec![partition]) };
        FetchSnapshotRequest {
            cluster_id: Some(cluster),
            replica_id: self.peers.0.node.0,
            max_bytes: BYTES_MAX,
            topics: Array::Vec(vec![topic]),
        }
    }

    fn receive(
        &mut self,
        position: &NextMetadataFetch,
        response: &ResponseFrame,
    ) -> Result<MetadataImageUpdate, FatalFetchError> {
        let now = self.clock.monotonic();
        let observer = &mut self.follower.observer;
        let unreadable = match position.wanted {
            MetadataFetchTarget::Log { .. } => match response.read::<FetchResponse<'_>>() {
                Ok(response) => return observer.receive(&MetadataFetchResult::Fetch(fetched(&response)), now),
                Err(error) => error,
            },
            MetadataFetchTarget::Snapshot { .. } => match response.read::<FetchSnapshotResponse<'_>>() {
                Ok(response) => return observer.receive(&MetadataFetchResult::Snapshot(downloaded(&response)), now),
                Err(error) => error,
            },
        };
        self.silence.reason = unreadable.to_string();
        observer.receive(&MetadataFetchResult::Nothing, now)
    }

    /// Carries out the effects of a response that came over `connection`. Fails if the node can't serve in the cluster.
    fn carry_out(
        &mut self,
        progress: MetadataImageUpdate,
        connection: Option<&Connection>,
    ) -> Result<(), ClusterError> {
        if let Some(setback) = &progress.setback {
            tracing::debug!(%setback, "asking again for the metadata log");
            if connection.is_some() {
                self.silence.reason = setback.to_string();
            }
        }
        self.note_active(connection)?;
        let Some(image) = progress.image else { return Ok(()) };
        if let Some(lifecycle) = self.unregistered.take() {
            self.begin_lifecycle(&image, lifecycle)?;
        }
        self.publish_state(&image);
        self.follower.hosting.add(|orders| {
            orders.image = Some(image);
            // Added up, because the thread `hosting` may skip images but must learn of each deletion.
            orders.removed_topics.extend(progress.removed_topics);
        });
        Ok(())
    }

    /// Registers the broker, unless it would ignore ACLs or the controllers would refuse it.
    fn begin_lifecycle(&self, image: &Image, lifecycle: BrokerLifecycleContext) -> Result<(), ClusterError> {
        let controller = self.follower.observer.next_request().controller;
        if let Some(error) = ClusterError::of_acls(image, &self.follower.authorization) {
            return Err(error);
        }
        if let Some(error) = ClusterError::of_features(image, &lifecycle.registration.features, &controller) {
            return Err(error);
        }
        self.peers.keep_registered(lifecycle);
        Ok(())
    }

    /// Takes over the active controller, if one responded over `connection`. Otherwise warns the operator after some
    /// time. A node that starts gives up if its settings limit the time for its registration.
    fn note_active(&mut self, connection: Option<&Connection>) -> Result<(), ClusterError> {
        let active = self.follower.observer.controller();
        let active = active.map(|(node, controller)| ActiveController { node, addresses: vec![address(controller)] });
        let (now, silence) = (self.clock.monotonic(), &mut self.silence);
        if active.is_some() {
            if std::mem::take(&mut silence.is_reported) {
                tracing::info!("an active controller responds again");
            }
            silence.since = now;
            self.peers.heard_from_active(now);
            self.peers.note_controllers_apis(connection.map_or(&[][..], Connection::versions));
        } else if now >= silence.since + SILENCE_MAX && !std::mem::replace(&mut silence.is_reported, true) {
            tracing::warn!(reason = silence.reason, "no active controller responds; the node keeps trying");
        }
        if *self.peers.0.active.borrow() != active {
            self.peers.set_active(active);
        }
        match self.unregistered.as_ref().filter(|lifecycle| !lifecycle.timing.awaits_controller) {
            Some(lifecycle) if now >= silence.since + lifecycle.timing.registration_timeout => {
                Err(ClusterError::NoController(silence.reason.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Gives request handlers the state of the quorum, as far as this node knows it.
    fn publish_state(&self, image: &Image) {
        let observer = &self.follower.observer;
        let status = quorum::QuorumStatus {
            leader: observer.controller().map(|(node, _)| node),
            epoch: observer.next_request().leader_epoch,
            high_watermark: image.end().offset,
            ..quorum::QuorumStatus::default()
        };
        self.follower.state.send_replace(Arc::new(QuorumState { status, is_active: false, log_end: image.end() }));
    }
}

fn address(controller: &observer::ControllerAddress) -> Address {
    Address { host: controller.host.to_string(), port: controller.port }
}

fn fetched<'r>(response: &FetchResponse<'r>) -> ObserverFetchResponse<'r> {
    let partition = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    let lacks_partition = partition.is_none();
    let partition = partition.unwrap_or_default();
    let error_code = match response.error_code {
        ErrorCode::NONE if lacks_partition => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::NONE => partition.error_code,
        error => error,
    };
    let leader = &partition.current_leader;
    let endpoint = response.node_endpoints.iter().find(|endpoint| endpoint.node_id == leader.leader_id);
    let address = endpoint.and_then(|endpoint| {
        Some(observer::ControllerAddress { host: endpoint.host.into(), port: u16::try_from(endpoint.port).ok()? })
    });
    ObserverFetchResponse {
        error_code: error_code.0,
        leader: ReportedActiveController {
            id: BrokerId(leader.leader_id),
            epoch: LeaderEpoch(leader.leader_epoch),
            address,
        },
        high_watermark: Offset(partition.high_watermark),
        diverging_epoch: end(partition.diverging_epoch.end_offset, partition.diverging_epoch.epoch),
        snapshot_id: end(partition.snapshot_id.end_offset, partition.snapshot_id.epoch),
        records: partition.records.and_then(|records| records.bytes()).unwrap_or_default(),
    }
}

fn downloaded<'r>(response: &FetchSnapshotResponse<'r>) -> SnapshotChunkResponse<'r> {
    let partition = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next()).unwrap_or_default();
    let error_code = if response.error_code.is_none() { partition.error_code } else { response.error_code };
    let leader = &partition.current_leader;
    let endpoint = response.node_endpoints.iter().find(|endpoint| endpoint.node_id == leader.leader_id);
    let address =
        endpoint.map(|endpoint| observer::ControllerAddress { host: endpoint.host.into(), port: endpoint.port });
    SnapshotChunkResponse {
        error_code: error_code.0,
        leader: ReportedActiveController {
            id: BrokerId(leader.leader_id),
            epoch: LeaderEpoch(leader.leader_epoch),
            address,
        },
        id: LogEnd {
            offset: Offset(partition.snapshot_id.end_offset),
            epoch: LeaderEpoch(partition.snapshot_id.epoch),
        },
        size: u64::try_from(partition.size).unwrap_or(0),
        position: u64::try_from(partition.position).unwrap_or(0),
        bytes: partition.unaligned_records.bytes().unwrap_or_default(),
    }
}

/// Returns the end of a log from a response, in which the offset -1 stands for none.
fn end(offset: i64, epoch: i32) -> Option<LogEnd> {
    (offset >= 0).then_some(LogEnd { offset: Offset(offset), epoch: LeaderEpoch(epoch) })
}
