//! Keeps this node's broker registered with the active controller, which may be this node's own.

use std::sync::Arc;
use std::time::Duration;

use controller::{Heartbeat, HeartbeatReply};
use metadata::decide::{BrokerEpoch, RegisterBroker, ReportLogDirs};
use metadata::{MetadataOp, Reply};
use net::outgoing::Connection;
use observer::{BrokerLifecycleAction, BrokerLifecycleResponse, BrokerLifecycleStateMachine, Registration};
use record::Offset;
use replica_runtime::leadership_lease::QUICK_LEASE;
use tokio::time::{Instant, sleep, timeout_at};
use wire::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use wire::messages::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse};

use super::registration_fields::{features, listeners};
use super::task_dependencies::{BrokerLifecycleContext, LifecycleEnd};
use crate::peers::{Peers, clock_comparison};

/// The longest time until the broker notices that a log directory has failed.
const DIRS_CHECK: Duration = Duration::from_millis(500);
/// The longest time between two heartbeats to a controller that suspects silent nodes.
const QUICK_INTERVAL: Duration = Duration::from_millis(500);

struct HeartbeatResult {
    answer: BrokerLifecycleResponse,
    /// `true` if the broker is in service, and its metadata show all leaderships that it has lost.
    renews_lease: bool,
    /// The end of the controller's metadata, or -1 if it tells none; `None` if the heartbeat has failed.
    metadata_end: Option<Offset>,
    /// The connection over which the answer came; `None` if the controller is that of this node.
    connection: Option<Arc<Connection>>,
}

/// Registers the broker, then sends heartbeats until the node may stop, or until the controllers don't accept the
/// broker.
pub async fn keep_alive(peers: &Peers, mut lifecycle: BrokerLifecycleContext) -> LifecycleEnd {
    let (id, incarnation) = (lifecycle.registration.id, lifecycle.registration.incarnation);
    let (previous_epoch, now) = (lifecycle.registration.previous_epoch, lifecycle.clock.monotonic());
    let mut manager = BrokerLifecycleStateMachine::new(id, incarnation, previous_epoch, lifecycle.timing, now);
    let mut stopping = peers.0.stopping.subscribe();
    let (mut active, mut connection) = (peers.0.active.subscribe(), None);
    // The endless lease of a single node ends here: from now on only heartbeats give one.
    peers.0.lease.end();
    peers.0.freshness.confirm(Duration::ZERO, now);
    // The time of the oldest heartbeat whose end of the metadata this node has not applied yet, and that end.
    let mut awaited: Option<(Duration, Offset)> = None;
    // Newer metadata are worth a heartbeat at once if the latest one gave no lease for lack of them.
    let mut is_behind = false;
    let mut in_sync = 0;
    loop {
        let applied = report_image(&mut manager, &mut lifecycle, &mut in_sync);
        if let Some((sent_at, _)) = awaited.take_if(|(_, end)| applied >= *end) {
            peers.0.freshness.confirm(sent_at, lifecycle.clock.monotonic());
        }
        report_dirs(&mut manager, &mut lifecycle);
        peers.set_session_end(manager.fenced_from());
        let now = lifecycle.clock.monotonic();
        if *stopping.borrow_and_update() {
            manager.stop(now);
        }
        let answer = match manager.next(now) {
            BrokerLifecycleAction::Register(attempt) => register(peers, &lifecycle.registration, attempt).await,
            BrokerLifecycleAction::Heartbeat(heartbeat) => {
                // Before the heartbeat, so that a change of the controller during it still ends the lease.
                active.mark_unchanged();
                let beat = beat(peers, &lifecycle, heartbeat).await;
                renew_lease(peers, &lifecycle, &mut manager, beat.renews_lease.then_some(now));
                awaited = awaited.or(beat.metadata_end.map(|end| (now, end)));
                is_behind = !beat.renews_lease
                    && matches!(beat.answer, BrokerLifecycleResponse::Heartbeat { is_fenced: false, .. });
                connection = beat.connection;
                beat.answer
            }
            BrokerLifecycleAction::End(end) => return end,
            BrokerLifecycleAction::Wait(until) => {
                let needs_lease = tokio::select! {
                    () = sleep(until.saturating_sub(now).min(DIRS_CHECK)) => false,
                    _ = lifecycle.images.changed() => is_behind,
                    Ok(()) = lifecycle.logs_open.changed() => false,
                    Ok(()) = stopping.changed() => false,
                    Ok(()) = active.changed() => true,
                    () = peers.0.freshness.wanted() => {
                        manager.hurry(now);
                        false
                    }
                    () = closed(connection.as_deref()) => true,
                };
                // A controller that sees its own connection closed may replace this broker at once.
                if needs_lease {
                    connection = None;
                    peers.0.lease.end();
                    manager.hurry(lifecycle.clock.monotonic());
                }
                continue;
            }
        };
        manager.received(answer, lifecycle.clock.monotonic());
    }
}

/// Passes the newest metadata of this node to `manager`, and returns their end. `in_sync` is the number of replicas in
/// sync in the whole cluster at the last call.
fn report_image(
    manager: &mut BrokerLifecycleStateMachine,
    lifecycle: &mut BrokerLifecycleContext,
    in_sync: &mut usize,
) -> Offset {
    let image = Arc::clone(&lifecycle.images.borrow_and_update());
    manager.applied(&image);
    // After a crash, the controller must know that this broker may have committed records with fewer replicas.
    let in_sync_now = image.topics().partition_counts().replicas_in_sync;
    if in_sync_now < std::mem::replace(in_sync, in_sync_now) {
        manager.hurry(lifecycle.clock.monotonic());
    }
    image.end().offset
}

/// Renews the lease by a heartbeat that was `sent_at` this time, or ends it for `None`. Sets the interval to match.
fn renew_lease(
    peers: &Peers,
    lifecycle: &BrokerLifecycleContext,
    manager: &mut BrokerLifecycleStateMachine,
    sent_at: Option<Duration>,
) {
    let (interval, lease) = interval_and_lease(peers, lifecycle);
    manager.set_heartbeat_interval(interval);
    match sent_at {
        // The controller counts from the arrival of the request, so the lease ends first.
        Some(sent_at) => peers.0.lease.renew(sent_at + lease),
        None => peers.0.lease.end(),
    }
}

/// Passes the state of the log directories to `manager`.
fn report_dirs(manager: &mut BrokerLifecycleStateMachine, lifecycle: &mut BrokerLifecycleContext) {
    let dirs = &lifecycle.replicas.dirs;
    if *lifecycle.logs_open.borrow_and_update() {
        manager.logs_opened();
        manager.directories_cordoned(dirs.cordoned_ids());
    }
    dirs.failed_ids().into_iter().for_each(|id| manager.directory_failed(id));
}

/// Waits until `connection` has ended; for ever without one.
async fn closed(connection: Option<&Connection>) {
    match connection {
        Some(connection) => connection.closed().await,
        None => std::future::pending().await,
    }
}

/// Returns the time between two heartbeats to the active controller, and the duration of the lease that each one gives.
fn interval_and_lease(peers: &Peers, lifecycle: &BrokerLifecycleContext) -> (Duration, Duration) {
    let active = peers.0.active.borrow().as_ref().map(|active| active.node);
    let is_quick = active.is_some_and(|node| lifecycle.images.borrow().is_ottla(node));
    match peers.0.suspects_silent && is_quick {
        true => (lifecycle.timing.heartbeat_interval.min(QUICK_INTERVAL), QUICK_LEASE),
        false => (lifecycle.timing.heartbeat_interval, lifecycle.timing.session_timeout),
    }
}

async fn register(peers: &Peers, registration: &RegisterBroker, attempt: Registration) -> BrokerLifecycleResponse {
    let registration = RegisterBroker {
        incarnation: attempt.incarnation,
        previous_epoch: attempt.previous_epoch,
        ..registration.clone()
    };
    if peers.0.quorum.borrow().is_active {
        // The lock on the data directories proves that the previous process is gone.
        let registration = RegisterBroker { previous_is_gone: true, ..registration };
        return match peers.control().ask(MetadataOp::RegisterBroker(registration)).await {
            Ok(Reply::RegisterBroker(BrokerEpoch(epoch))) => {
                BrokerLifecycleResponse::Registration { error_code: 0, epoch }
            }
            Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
            Err(error) => BrokerLifecycleResponse::Registration { error_code: error.code().0, epoch: -1 },
        };
    }
    let cluster = registration.cluster_id.to_string();
    let applied = registration.applied.as_ref().map(|position| position.to_string()).unwrap_or_default();
    let request = BrokerRegistrationRequest {
        broker_id: registration.id.0,
        cluster_id: &cluster,
        incarnation_id: registration.incarnation,
        listeners: listeners(&registration.endpoints),
        features: features(&registration.features),
        rack: registration.rack.as_deref(),
        is_migrating_zk_broker: false,
        log_dirs: registration.log_dirs.iter().copied().collect(),
        previous_broker_epoch: registration.previous_epoch,
        continued_broker_epoch: registration.continued_epoch,
        applied_metadata: &applied,
    };
    let response = peers.call_active_unless_late(&request, deadline(peers)).await;
    let Some(response) = response else { return BrokerLifecycleResponse::Nothing };
    match response.read::<BrokerRegistrationResponse>() {
        Ok(response) => {
            BrokerLifecycleResponse::Registration { error_code: response.error_code.0, epoch: response.broker_epoch }
        }
        Err(_) => BrokerLifecycleResponse::Nothing,
    }
}

async fn beat(peers: &Peers, lifecycle: &BrokerLifecycleContext, heartbeat: observer::Heartbeat) -> HeartbeatResult {
    let epoch = heartbeat.epoch;
    let is_active = peers.0.quorum.borrow().is_active;
    let (response, connection) = match is_active {
        true => (Some(send_local_heartbeat(peers, lifecycle, heartbeat).await), None),
        false => send_remote_heartbeat(peers, lifecycle, heartbeat).await.unzip(),
    };
    let Some(response) = response else {
        let answer = BrokerLifecycleResponse::Nothing;
        return HeartbeatResult { answer, renews_lease: false, metadata_end: None, connection };
    };
    let BrokerHeartbeatResponse { error_code, is_caught_up, is_fenced, should_shut_down, .. } = response;
    let metadata_end = error_code.is_none().then_some(Offset(response.metadata_end_offset));
    let answer = BrokerLifecycleResponse::Heartbeat { epoch, error_code: error_code.0, is_fenced, should_shut_down };
    HeartbeatResult {
        answer,
        renews_lease: error_code.is_none() && is_caught_up && !is_fenced,
        metadata_end,
        connection,
    }
}

/// Sends a heartbeat to the controller of this node.
async fn send_local_heartbeat(
    peers: &Peers,
    lifecycle: &BrokerLifecycleContext,
    heartbeat: observer::Heartbeat,
) -> BrokerHeartbeatResponse {
    let BrokerLifecycleContext { registration, clock, images, .. } = lifecycle;
    let report = ReportLogDirs {
        broker: registration.id,
        broker_epoch: heartbeat.epoch,
        offline: heartbeat.offline_log_dirs,
        cordoned: heartbeat.cordoned_log_dirs,
    };
    // A refusal is that of the heartbeat, too.
    let _ = peers.control().ask(MetadataOp::ReportLogDirs(report)).await;
    let heartbeat = Heartbeat {
        broker: registration.id,
        epoch: heartbeat.epoch,
        applied: heartbeat.metadata_offset,
        wants_fence: heartbeat.want_fence,
        wants_shut_down: heartbeat.want_shut_down,
    };
    match peers.control().heartbeat(heartbeat).await {
        Ok(HeartbeatReply { is_caught_up, is_fenced, should_shut_down }) => {
            let image = Arc::clone(&images.borrow());
            peers.compare_clocks(registration.id, clock.accepted_ms(), clock, &image);
            let metadata_end_offset = peers.0.quorum.borrow().status.high_watermark.0;
            BrokerHeartbeatResponse {
                is_caught_up,
                is_fenced,
                should_shut_down,
                metadata_end_offset,
                ..Default::default()
            }
        }
        Err(error) => BrokerHeartbeatResponse { error_code: error.code(), ..Default::default() },
    }
}

/// Sends a heartbeat to the active controller on another node. Returns `None` without a readable response.
async fn send_remote_heartbeat(
    peers: &Peers,
    lifecycle: &BrokerLifecycleContext,
    heartbeat: observer::Heartbeat,
) -> Option<(BrokerHeartbeatResponse, Arc<Connection>)> {
    let BrokerLifecycleContext { registration, clock, .. } = lifecycle;
    let request = BrokerHeartbeatRequest {
        broker_id: registration.id.0,
        broker_epoch: heartbeat.epoch,
        current_metadata_offset: heartbeat.metadata_offset.0,
        want_fence: heartbeat.want_fence,
        want_shut_down: heartbeat.want_shut_down,
        offline_log_dirs: heartbeat.offline_log_dirs.into_iter().collect(),
        cordoned_log_dirs: heartbeat.cordoned_log_dirs.map(|dirs| dirs.into_iter().collect()),
        clock_ms: clock.accepted_ms(),
    };
    let deadline = deadline(peers);
    let connection = peers.heartbeat_connection(deadline).await?;
    let response = timeout_at(deadline, connection.call(&request)).await.ok()?.ok()?;
    let response: BrokerHeartbeatResponse = response.read().ok()?;
    // A response that has waited while this process was frozen tells an old time.
    if response.error_code.is_none() && Instant::now() <= deadline {
        clock_comparison::compare(clock, [response.majority_clock_ms, response.later_clock_ms]);
    }
    Some((response, connection))
}

fn deadline(peers: &Peers) -> Instant {
    Instant::now() + peers.0.connect.request_timeout
}
