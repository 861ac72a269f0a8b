//! Keeps whether this node leads a partition, and in which leader epoch. Event loops read it without a lock.

use std::sync::atomic::Ordering;

use record::LeaderEpoch;
use record::sync::AtomicU64;
use replica::Leadership;

/// One unbroken time in which this node leads a partition, or doesn't, also across several leader epochs. While a
/// tenure lasts, no other leader changes the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeadershipTenure(u32);

/// A leadership that one thread changes while others read it. The high half is the leader epoch. The low half is the
/// number of the tenure, which is odd while this node leads.
pub struct SharedLeadership(AtomicU64);

impl Default for SharedLeadership {
    fn default() -> SharedLeadership {
        SharedLeadership(AtomicU64::new(packed(Leadership::UNKNOWN.epoch, LeadershipTenure(0))))
    }
}

impl SharedLeadership {
    /// Returns the present leadership of the partition.
    pub fn load(&self) -> Leadership {
        let packed = self.0.load(Ordering::Acquire);
        Leadership { epoch: LeaderEpoch((packed >> 32) as i32), is_here: packed & 1 == 1 }
    }

    /// Returns the present tenure, which identifies the time since this node began or ceased to lead the partition.
    pub fn tenure(&self) -> LeadershipTenure {
        LeadershipTenure(self.0.load(Ordering::Acquire) as u32)
    }

    /// Returns whether this node has led the partition since it opened the log.
    pub fn has_led(&self) -> bool {
        self.tenure() != LeadershipTenure(0)
    }

    /// Replaces the leadership of the partition. Calls must not overlap.
    ///
    /// Each election raises the leader epoch by one. So if the epoch rises by more, another broker may have led in
    /// between.
    pub fn store(&self, next: Leadership) {
        let (before, LeadershipTenure(tenure)) = (self.load(), self.tenure());
        let changes = match (before.is_here, next.is_here) {
            // Two steps begin a new tenure and keep the number odd.
            (true, true) if next.epoch.0 > before.epoch.0.saturating_add(1) => 2,
            (was_here, is_here) => u32::from(was_here != is_here),
        };
        // One word for both, so that no reader sees the epoch of one leadership with the role of another.
        self.0.store(packed(next.epoch, LeadershipTenure(tenure.wrapping_add(changes))), Ordering::Release);
    }
}

fn packed(epoch: LeaderEpoch, tenure: LeadershipTenure) -> u64 {
    u64::from(epoch.0 as u32) << 32 | u64::from(tenure.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leadership(epoch: i32, is_here: bool) -> Leadership {
        Leadership { epoch: LeaderEpoch(epoch), is_here }
    }

    #[test]
    fn every_leadership_survives_its_packing() {
        let shared = SharedLeadership::default();
        assert_eq!(shared.load(), Leadership::UNKNOWN);
        for epoch in [-1, 0, 1, 77, i32::MIN, i32::MAX] {
            for is_here in [false, true] {
                shared.store(leadership(epoch, is_here));
                assert_eq!(shared.load(), leadership(epoch, is_here));
            }
        }
    }

    #[test]
    fn a_tenure_lasts_until_the_node_stops_leading() {
        let shared = SharedLeadership::default();
        let tenure = |epoch, is_here| {
            shared.store(leadership(epoch, is_here));
            shared.tenure()
        };
        let first = tenure(1, true);
        assert_eq!(tenure(2, true), first, "a new epoch of the same leader");
        let third = tenure(4, true);
        assert_ne!(third, first, "another broker may have led in epoch 3");
        assert_ne!(tenure(5, false), third);
        assert_ne!(tenure(6, true), third);
    }
}
