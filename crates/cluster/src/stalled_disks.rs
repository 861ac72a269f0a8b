//! The disks that brokers have lately reported as stalled. A broker with such a disk may not answer, so the nodes with
//! a controller tell operators in its place.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use controller::StallLevel;
use record::BrokerId;

/// The time for which a report holds. A broker repeats it several times meanwhile.
const HOLDS_FOR: Duration = Duration::from_secs(2);

/// The worst disk of a broker.
#[derive(Clone, Debug)]
pub struct StalledDisk {
    /// The id of the broker.
    pub broker: BrokerId,
    /// The path of a directory on the disk.
    pub path: String,
    /// The state of the disk.
    pub level: StallLevel,
}

/// The latest report of each broker, with its time on the monotonic clock.
#[derive(Default)]
pub struct StalledDisks(Mutex<BTreeMap<BrokerId, (StalledDisk, Duration)>>);

impl StalledDisks {
    /// Takes a report that has arrived at the time `now`.
    pub fn note(&self, disk: StalledDisk, now: Duration) {
        let mut reports = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reports.retain(|_, (_, at)| now < *at + HOLDS_FOR);
        reports.insert(disk.broker, (disk, now));
    }

    /// Returns the disks whose reports hold at the time `now`.
    pub fn at(&self, now: Duration) -> Vec<StalledDisk> {
        let reports = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        reports.values().filter(|(_, at)| now < *at + HOLDS_FOR).map(|(disk, _)| disk.clone()).collect()
    }
}
