//! Passes an operator's order for a salvage to the scrubber, and its outcome back.

use std::ops::Range;

use record::Offset;
use storage::{SalvagePlan, TransactionResults};
use tokio::sync::oneshot;

use crate::partition::Partition;

/// An order to salvage a replica, or to tell what that would change.
#[derive(Clone, Debug, Default)]
pub struct SalvageOrder {
    /// The offsets that the operator agrees to lose; `None` if nothing may be given up.
    pub accepted: Option<Vec<Range<Offset>>>,
    /// The results for transactions where nothing shows one.
    pub chosen: TransactionResults,
}

/// The state of a replica after a [`SalvageOrder`]. Each text is a reason for the operator.
#[derive(Debug)]
pub enum SalvageOutcome {
    /// The replica knows of no damage, perhaps because it has just been patched.
    Intact,
    /// The replica has no result yet, so the order must be repeated.
    Busy(String),
    /// The replica copies an intact one, now or when it is its turn.
    Copying(String),
    /// The replica can't be salvaged as things are.
    Refused(String),
    /// The plan has been carried out if the order has accepted its losses.
    Salvaged(SalvagePlan),
}

/// An order that waits for the scrubber.
pub(crate) struct SalvageJob {
    pub(crate) order: SalvageOrder,
    pub(crate) outcome: oneshot::Sender<SalvageOutcome>,
}

impl Partition {
    /// Passes `order` to the scrubber, and returns its outcome. It replaces an order that the scrubber has not taken.
    pub fn order_salvage(&self, order: SalvageOrder) -> impl Future<Output = SalvageOutcome> + use<> {
        let (outcome, received) = oneshot::channel();
        // The scrubber may be busy with other logs for long, and most replicas of a topic have no damage.
        if self.reader.damaged_segments() == 0 && !self.awaits_check() {
            let _ = outcome.send(SalvageOutcome::Intact);
        } else {
            *self.maintenance.salvage.lock() = Some(Box::new(SalvageJob { order, outcome }));
            self.maintenance.wake_scrubber();
        }
        async {
            received.await.unwrap_or_else(|_| SalvageOutcome::Busy("the replica has got another order".to_owned()))
        }
    }

    /// Returns the order that waits for the scrubber, unless nobody waits for its outcome any more.
    pub(crate) fn take_salvage(&self) -> Option<Box<SalvageJob>> {
        self.maintenance.salvage.lock().take().filter(|job| !job.outcome.is_closed())
    }
}
