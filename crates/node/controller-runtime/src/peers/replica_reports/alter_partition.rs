//! Requests changes of the ISRs of partitions that this node leads from the active controller (AlterPartition,
//! KIP-497).
//!
//! ```text
//! a follower has caught up    --IsrChangeQueue--> Partition::alteration --request--> active controller
//! a follower has fallen behind --look at all-----/         Partition::altered <--response--/
//! ```
//!
//! There is one request at a time. The changes that come up meanwhile go together in the next one.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use host::Clock;
use metadata::decide::MAX_PARTITIONS_PER_BATCH;
use metadata::{Image, MetadataOp, Reply};
use replica_runtime::partition::{IsrChangeQueue, Partition};
use replica_runtime::view::{View, ViewMark};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use wire::messages::alter_partition::AlterPartitionResponse;

use super::isr_changes::{self, IsrChange, IsrChangeResults};
use crate::events::EventJournal;
use crate::peers::Peers;

/// The shortest time between two checks of all partitions, and the time until a request is repeated.
const PAUSE: Duration = Duration::from_millis(200);

/// The partitions of this node, and the rule by which their followers are in sync.
#[derive(Clone)]
pub struct IsrUpdateContext {
    /// The partitions with followers that may join the ISR.
    pub queue: IsrChangeQueue<Partition>,
    /// The latest view of the cluster, with all open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The time after which a follower that hasn't caught up is no longer in sync (`replica.lag.time.max.ms`).
    pub max_lag: Duration,
    /// `true` if a follower that copies nothing at all leaves the ISRs before that time.
    pub drops_stuck_followers: bool,
    /// The longest time that a follower's fetch waits for records (`replica.fetch.wait.max.ms`).
    pub max_wait: Duration,
    /// The clock for these times.
    pub clock: Clock,
    /// The journal that gets the reasons why followers leave early.
    pub events: EventJournal,
}

impl Peers {
    /// Requests the changes of ISRs until the node stops. `images` has a new version after each change of the published
    /// view.
    pub(in crate::peers) async fn keep_in_sync(self, led: IsrUpdateContext, mut images: watch::Receiver<Arc<Image>>) {
        let (mut next_full_check, mut next_check, mut checked) = (Instant::now(), Instant::now(), ViewMark::default());
        loop {
            let partitions = tokio::select! {
                queued = led.queue.take() => queued,
                () = sleep_until(next_check) => {
                    if Instant::now() >= next_full_check {
                        // As in Kafka, a follower that has stopped leaves after at most 1.5 times the allowed lag.
                        (next_full_check, checked) = (Instant::now() + (led.max_lag / 2).max(PAUSE), ViewMark::default());
                    }
                    next_check = next_full_check;
                    let view = led.published.load();
                    led_partitions(&view, &std::mem::replace(&mut checked, view.mark()))
                }
                changed = images.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    // A broker may have become active, whose followers can join now.
                    next_check = next_check.min(Instant::now() + PAUSE);
                    continue;
                }
            };
            let image = Arc::clone(led.published.load().image());
            let now = led.clock.monotonic();
            let wanted = isr_changes::wanted(partitions, &image, led.max_lag, now);
            for batch in wanted.chunks(MAX_PARTITIONS_PER_BATCH) {
                let outcomes = self.request_alterations(batch, &image).await;
                if !isr_changes::settle(batch, outcomes, &led.queue) {
                    (next_check, checked) = (next_check.min(Instant::now() + PAUSE), ViewMark::default());
                }
            }
        }
    }

    /// Has the active controller change the ISRs. Returns the results by partition.
    async fn request_alterations(&self, wanted: &[IsrChange], image: &Image) -> IsrChangeResults {
        let broker = self.0.node;
        let Some(broker_epoch) = image.broker(broker).map(|broker| broker.epoch) else {
            return IsrChangeResults::new();
        };
        if self.0.quorum.borrow().is_active {
            let intent = MetadataOp::AlterPartitions(isr_changes::intent(wanted, broker, broker_epoch));
            return match self.control().ask(intent).await {
                Ok(Reply::AlterPartitions(results)) => isr_changes::outcomes_of_reply(results, wanted),
                _ => IsrChangeResults::new(),
            };
        }
        let request = isr_changes::request(wanted, broker, broker_epoch);
        let response = self.call_active(&request, Instant::now() + self.0.connect.request_timeout).await;
        let response = response.as_ref().and_then(|response| response.read::<AlterPartitionResponse<'_>>().ok());
        response.map_or_else(IsrChangeResults::new, |response| isr_changes::outcomes_of_response(&response, wanted))
    }
}

impl IsrUpdateContext {
    /// Returns the partitions that this node may lead, because it has their logs open.
    pub(super) fn all(&self) -> Vec<Arc<Partition>> {
        led_partitions(&self.published.load(), &ViewMark::default())
    }
}

/// Returns the partitions that this node leads among those of the topics that have changed `since`.
fn led_partitions(view: &View, since: &ViewMark) -> Vec<Arc<Partition>> {
    let open = view.topics_since(since).into_iter().flat_map(|topic| topic.open_partitions());
    open.filter(|partition| partition.is_led_here()).cloned().collect()
}
