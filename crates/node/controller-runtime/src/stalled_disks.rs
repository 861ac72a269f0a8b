//! The disks that brokers have lately reported as stalled. A broker with such a disk may not answer, so the nodes with
//! a controller tell operators in its place.

use std::collections::BTreeMap;
use std::time::Duration;

use controller::StallLevel;
use parking_lot::Mutex;
use record::BrokerId;

/// The time for which a report holds. A broker repeats it several times meanwhile.
const HOLDS_FOR: Duration = Duration::from_secs(2);

/// The worst disk of a broker.
#[derive(Clone, Debug)]
pub struct StalledDisk {
    pub broker: BrokerId,
    /// The path of a directory on the disk.
    pub path: String,
    /// The state of the disk.
    pub level: StallLevel,
}

/// The latest report of each broker, with its time on the monotonic clock.
#[derive(Default)]
pub struct StalledDisks {
    disks: Mutex<BTreeMap<BrokerId, (StalledDisk, Duration)>>,
    /// The time of the latest report that another node has no file descriptor left.
    shortage: Mutex<Option<Duration>>,
}

impl StalledDisks {
    /// Takes a report that has arrived at the time `now`.
    pub fn note(&self, disk: StalledDisk, now: Duration) {
        let mut reports = self.disks.lock();
        reports.retain(|_, (_, at)| now < *at + HOLDS_FOR);
        reports.insert(disk.broker, (disk, now));
    }

    /// Takes the report, at the time `now`, that another node has no file descriptor left.
    pub fn note_shortage(&self, now: Duration) {
        *self.shortage.lock() = Some(now);
    }

    /// Returns whether another node has no file descriptor left at the time `now`.
    pub fn has_shortage(&self, now: Duration) -> bool {
        self.shortage.lock().is_some_and(|at| now < at + HOLDS_FOR)
    }

    /// Returns whether `broker` has a disk that hangs at the time `now`.
    pub fn is_hung(&self, broker: BrokerId, now: Duration) -> bool {
        self.at(now).iter().any(|disk| disk.broker == broker && disk.level == StallLevel::Hung)
    }

    /// Returns the disks whose reports hold at the time `now`.
    pub fn at(&self, now: Duration) -> Vec<StalledDisk> {
        let reports = self.disks.lock();
        reports.values().filter(|(_, at)| now < *at + HOLDS_FOR).map(|(disk, _)| disk.clone()).collect()
    }
}
