//! Notes when a follower must be compared with its leader at the offsets of unclean repairs (ADR 47).

use record::GivenUpAnnouncement;
use storage::Log;

use crate::comparison_requests::ComparisonRequest;
use crate::partition::Partition;
use crate::partition::leadership::Leadership;

impl Partition {
    /// Requests a comparison if the locked `log` of this follower may have an unclean repair.
    pub(in crate::partition) fn compare_if_repaired(&self, log: &mut Log) {
        if !log.listed_repairs().is_ok_and(|repairs| repairs.is_empty()) {
            self.request_comparison();
        }
    }

    /// Requests a comparison. The caller holds the lock of the log.
    pub(super) fn request_comparison(&self) {
        self.comparisons.add();
        self.scrubber.wake();
    }

    /// Returns whether this follower may differ from its leader. A replica that is being added is compared afterwards,
    /// because the move could remove its leader while a disowned segment waits for its repair.
    pub fn awaits_comparison(&self) -> bool {
        self.comparisons.is_pending() && !self.is_led_here() && !self.is_being_added()
    }

    /// Returns the latest request with the repairs to compare; `None` if the log can't be read. Blocks.
    pub fn requested_comparison(&self) -> Option<(ComparisonRequest, Vec<GivenUpAnnouncement>)> {
        self.log.with(|log| self.latest_request().zip(log.listed_repairs().ok())).ok()?
    }

    /// Notes that the replicas were found equal after `request`.
    pub fn note_compared(&self, request: ComparisonRequest) {
        self.comparisons.fulfill(request);
    }

    /// Returns the result of `disown`, or `false` if a later request has replaced this one. Blocks.
    pub fn disown_for(&self, request: ComparisonRequest, disown: impl FnOnce(&mut Log) -> bool) -> bool {
        self.log.with(|log| self.latest_request() == Some(request) && disown(log)).unwrap_or(false)
    }

    fn latest_request(&self) -> Option<ComparisonRequest> {
        let Leadership { epoch, is_here } = self.leadership.load();
        (!is_here && !self.is_being_added()).then(|| self.comparisons.latest(epoch))
    }
}
