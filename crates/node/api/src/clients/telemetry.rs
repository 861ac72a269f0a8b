//! Handles the metrics that clients push to the broker (KIP-714). Checks that the clients follow their subscriptions,
//! counts the bytes, and discards the metrics.

mod subscription;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use metadata::ConfigsByResourceName;
use parking_lot::Mutex;
use record::Uuid;
use wire::ErrorCode;

pub use subscription::{Client, ClientMetricsSubscription};
use subscription::{ClientMetricsSubscriptions, PUSH_INTERVAL};

/// The most bytes of metrics that a client may push at once: Apache Kafka's default of `telemetry.max.bytes`.
pub const MAX_BYTES: usize = 1 << 20;
/// The codecs with which clients may compress the metrics that they push, in order of preference: zstd, lz4, gzip,
/// snappy.
pub const COMPRESSION_TYPES: [i8; 4] = [4, 3, 1, 2];
/// The number of clients that push metrics whose state the broker keeps. For another client, it removes the state of
/// those that have been inactive for longest.
const INSTANCES_MAX: usize = 16_384;
/// The number of inactive clients whose state is removed at a time, so that the search for them is rare.
const REMOVED_AT_ONCE: usize = INSTANCES_MAX / 8;

/// The state of all clients that have requested a metrics subscription or pushed metrics (KIP-714).
#[derive(Default)]
pub struct ClientTelemetryRegistry {
    instances: Mutex<HashMap<Uuid, ClientMetricsInstance>>,
    subscriptions: ArcSwap<ClientMetricsSubscriptions>,
    pushed_bytes: AtomicU64,
}

/// The fields of a PushTelemetry request, with which a client pushes its metrics, without the metrics themselves.
#[derive(Debug, Clone, Copy)]
pub struct PushTelemetryFields {
    /// The id of the metrics subscription that the client follows.
    pub subscription_id: i32,
    /// `true` when the client is terminating and pushes its metrics for the last time.
    pub terminating: bool,
    /// The codec that compressed the metrics, as Apache Kafka's number; 0 for none.
    pub compression_type: i8,
    /// The length of the pushed metrics, in bytes.
    pub len: usize,
}

/// The state of one client that pushes metrics. Times are those of the monotonic clock.
struct ClientMetricsInstance {
    /// The time of the client's latest accepted request for its metrics subscription; `None` before the first one.
    subscribed: Option<Duration>,
    /// The time of the client's latest push of metrics that did not come too early; `None` before the first one.
    pushed: Option<Duration>,
    /// `true` after a push with an error that makes the client request its metrics subscription again at once.
    may_subscribe_early: bool,
    /// `true` after the last push of a terminating client. Further pushes are refused.
    terminating: bool,
}

impl ClientTelemetryRegistry {
    /// Returns the metrics subscriptions that operators have stored in `configs`. Compiles their patterns only after a
    /// change.
    pub fn subscriptions(&self, configs: &Arc<ConfigsByResourceName>) -> Arc<ClientMetricsSubscriptions> {
        let known = self.subscriptions.load_full();
        if known.are_from(configs) {
            return known;
        }
        let new = Arc::new(ClientMetricsSubscriptions::new(configs));
        // No lock: if a thread stores older subscriptions here, the next call notices it and compiles them again.
        self.subscriptions.store(Arc::clone(&new));
        new
    }

    /// Records that a client requests its metrics subscription at `now`, a time of the monotonic clock.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED if the client's latest request or push is less than a push interval ago.
    pub fn subscribe(
        &self,
        client: Uuid,
        subscription: &ClientMetricsSubscription,
        now: Duration,
    ) -> Result<(), ErrorCode> {
        self.with_instance(client, now, |instance| {
            let last = instance.subscribed.max(instance.pushed);
            if is_early(last, subscription, now) && !instance.may_subscribe_early {
                return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
            }
            instance.subscribed = Some(now);
            instance.may_subscribe_early = false;
            Ok(())
        })
    }

    /// Checks a push of metrics that arrives at `now`, a time of the monotonic clock.
    ///
    /// # Errors
    /// Those of Apache Kafka, in its order: INVALID_REQUEST after the last push of a terminating client,
    /// THROTTLING_QUOTA_EXCEEDED before the end of the push interval, UNKNOWN_SUBSCRIPTION_ID,
    /// UNSUPPORTED_COMPRESSION_TYPE, TELEMETRY_TOO_LARGE.
    pub fn push(
        &self,
        client: Uuid,
        push: PushTelemetryFields,
        subscription: &ClientMetricsSubscription,
        now: Duration,
    ) -> Result<(), ErrorCode> {
        self.with_instance(client, now, |instance| {
            let checked = instance.check_push(client, push, subscription, now);
            let outdated = [ErrorCode::UNKNOWN_SUBSCRIPTION_ID, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE];
            instance.may_subscribe_early = checked.is_err_and(|code| outdated.contains(&code));
            checked?;
            instance.terminating = push.terminating;
            Ok(())
        })?;
        let before = self.pushed_bytes.fetch_add(push.len as u64, Ordering::Relaxed);
        tracing::debug!(%client, bytes = push.len, before, "discarded the metrics that a client pushed");
        Ok(())
    }

    fn with_instance<T>(&self, client: Uuid, now: Duration, work: impl FnOnce(&mut ClientMetricsInstance) -> T) -> T {
        let mut instances = self.instances.lock();
        // Clients can make up any number of ids, so the map needs a limit.
        if instances.len() >= INSTANCES_MAX && !instances.contains_key(&client) {
            remove_inactive(&mut instances, now);
        }
        let new =
            || ClientMetricsInstance { subscribed: None, pushed: None, may_subscribe_early: false, terminating: false };
        work(instances.entry(client).or_insert_with(new))
    }
}

/// Removes the state of clients that push metrics if they have been inactive for three default push intervals. If there
/// are still too many, removes the [`REMOVED_AT_ONCE`] that have been inactive for longest.
fn remove_inactive(instances: &mut HashMap<Uuid, ClientMetricsInstance>, now: Duration) {
    let last = |instance: &ClientMetricsInstance| instance.subscribed.max(instance.pushed).unwrap_or_default();
    instances.retain(|_, instance| now.saturating_sub(last(instance)) < 3 * PUSH_INTERVAL);
    if instances.len() >= INSTANCES_MAX {
        let mut by_time: Vec<(Duration, Uuid)> =
            instances.iter().map(|(client, instance)| (last(instance), *client)).collect();
        let (oldest, ..) = by_time.select_nth_unstable(REMOVED_AT_ONCE);
        for (_, client) in oldest {
            instances.remove(client);
        }
    }
}

fn is_early(last: Option<Duration>, subscription: &ClientMetricsSubscription, now: Duration) -> bool {
    last.is_some_and(|last| now.saturating_sub(last) < subscription.push_interval)
}

impl ClientMetricsInstance {
    fn check_push(
        &mut self,
        client: Uuid,
        push: PushTelemetryFields,
        subscription: &ClientMetricsSubscription,
        now: Duration,
    ) -> Result<(), ErrorCode> {
        if self.terminating {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        // The client chooses the time of its first push, so that not all clients push together.
        let is_first = self.subscribed > self.pushed;
        let early = !is_first && is_early(self.pushed, subscription, now);
        // A client that terminates may push once before its interval is over (KIP-714).
        if early && !push.terminating {
            return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        }
        if !early {
            self.pushed = Some(now);
        }
        if push.subscription_id != subscription.id(client) {
            return Err(ErrorCode::UNKNOWN_SUBSCRIPTION_ID);
        }
        if push.compression_type != 0 && !COMPRESSION_TYPES.contains(&push.compression_type) {
            return Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
        }
        if push.len > MAX_BYTES { Err(ErrorCode::TELEMETRY_TOO_LARGE) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests;
