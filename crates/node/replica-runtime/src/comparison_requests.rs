//! Counts the requests of a follower for comparisons with its leader.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::SeqCst;

use record::LeaderEpoch;

/// The numbers of a partition's latest request, and of the latest one that the scrubber has fulfilled.
#[derive(Default)]
pub struct ComparisonRequests {
    latest: AtomicU32,
    fulfilled: AtomicU32,
}

/// One request for a comparison. Each event after which the replicas may differ makes a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ComparisonRequest {
    /// The epoch of the leader with which the follower must be compared.
    pub epoch: LeaderEpoch,
    number: u32,
}

impl ComparisonRequests {
    /// Makes a request. The caller holds the lock of the log, so that the comparison sees its change.
    pub fn add(&self) {
        self.latest.fetch_add(1, SeqCst);
    }

    /// Returns the latest request of a follower in `epoch`.
    pub fn latest(&self, epoch: LeaderEpoch) -> ComparisonRequest {
        ComparisonRequest { epoch, number: self.latest.load(SeqCst) }
    }

    /// Notes that the replicas were found equal after `request`.
    pub fn fulfill(&self, request: ComparisonRequest) {
        self.fulfilled.store(request.number, SeqCst);
    }

    /// Returns whether the latest request is still to be fulfilled.
    pub fn is_pending(&self) -> bool {
        self.fulfilled.load(SeqCst) != self.latest.load(SeqCst)
    }
}
