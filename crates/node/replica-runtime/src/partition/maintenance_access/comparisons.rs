//! Notes when a follower must be compared with its leader at the offsets of unclean repairs (ADR 47).

use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::SeqCst;

use record::{GivenUpAnnouncement, LeaderEpoch};
use storage::Log;

use crate::partition::Partition;
use crate::partition::leadership::Leadership;
use crate::wake_signal::WakeSignal;

/// The numbers of a partition's latest request for a comparison, and of the latest one that the scrubber has fulfilled.
pub(in crate::partition) struct Comparisons {
    /// It changes only while the log is locked.
    requested: AtomicU32,
    fulfilled: AtomicU32,
    scrubber: Arc<WakeSignal>,
}

/// One request for a comparison. Each change of what the replicas may have makes a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ComparisonRequest {
    /// The epoch of the leader with which the follower must be compared.
    pub epoch: LeaderEpoch,
    number: u32,
}

impl Comparisons {
    pub(in crate::partition) fn new(scrubber: Arc<WakeSignal>) -> Comparisons {
        Comparisons { requested: AtomicU32::new(0), fulfilled: AtomicU32::new(0), scrubber }
    }
}

impl Partition {
    /// Requests a comparison if the locked `log` of this follower may have an unclean repair.
    pub(in crate::partition) fn compare_if_repaired(&self, log: &mut Log) {
        if !log.listed_repairs().is_ok_and(|repairs| repairs.is_empty()) {
            self.request_comparison();
        }
    }

    /// Requests a comparison. The caller holds the lock of the log.
    pub(super) fn request_comparison(&self) {
        self.comparisons.requested.fetch_add(1, SeqCst);
        self.comparisons.scrubber.wake();
    }

    /// Returns whether this follower may differ from its leader. A replica that is being added is compared afterwards,
    /// because the move could remove its leader while a disowned segment waits for its repair.
    pub fn awaits_comparison(&self) -> bool {
        self.comparisons.fulfilled.load(SeqCst) != self.comparisons.requested.load(SeqCst)
            && !self.is_led_here()
            && !self.is_being_added()
    }

    /// Returns the latest request with the repairs to compare; `None` if the log can't be read. Blocks.
    pub fn requested_comparison(&self) -> Option<(ComparisonRequest, Vec<GivenUpAnnouncement>)> {
        self.log.with(|log| self.latest_request().zip(log.listed_repairs().ok())).ok()?
    }

    /// Notes that the replicas were found equal after `request`.
    pub fn note_compared(&self, request: ComparisonRequest) {
        self.comparisons.fulfilled.store(request.number, SeqCst);
    }

    /// Returns the result of `disown`, or `false` if a later request has replaced this one. Blocks.
    pub fn disown_for(&self, request: ComparisonRequest, disown: impl FnOnce(&mut Log) -> bool) -> bool {
        self.log.with(|log| self.latest_request() == Some(request) && disown(log)).unwrap_or(false)
    }

    fn latest_request(&self) -> Option<ComparisonRequest> {
        let Leadership { epoch, is_here } = self.leadership.load();
        let number = self.comparisons.requested.load(SeqCst);
        (!is_here && !self.is_being_added()).then_some(ComparisonRequest { epoch, number })
    }
}
