//! The state of the background work on a partition's log: that of the log cleaner and of the scrubber.

mod cleaner_state;
mod copy_source;
mod erasure;
mod log_access;
mod salvage_order;

use std::sync::Arc;

use metrics::page_cache::PageCacheBytesGauge;
use record::sync::Mutex;

use crate::wake_signal::WakeSignal;
use cleaner_state::CleanerState;
pub use erasure::ErasureState;
pub(crate) use salvage_order::SalvageJob;
pub use salvage_order::{SalvageOrder, SalvageOutcome};

/// The state of the background work on a partition's log.
pub struct Maintenance {
    cleaner: CleanerState,
    /// An operator's order, until the scrubber takes it.
    salvage: Mutex<Option<Box<SalvageJob>>>,
    scrubber: Arc<WakeSignal>,
    cached_bytes: PageCacheBytesGauge,
}

impl Maintenance {
    /// Creates the state of a partition that wakes the scrubber by the signal `scrubber`.
    pub fn new(scrubber: Arc<WakeSignal>) -> Maintenance {
        Maintenance {
            cleaner: CleanerState::default(),
            salvage: Mutex::new(None),
            scrubber,
            cached_bytes: PageCacheBytesGauge::default(),
        }
    }

    pub fn wake_scrubber(&self) {
        self.scrubber.wake();
    }
}
