//! Decides which brokers step aside because their disks stall.
//!
//! A broker reports its own state to all voters, so that a new active controller knows it at once. It steps aside only
//! if most others do clearly better: where all disks are slow, another leader would be no faster.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::Image;
use record::BrokerId;

/// The time for which a report holds. A broker repeats it several times meanwhile.
const HOLDS_FOR: Duration = Duration::from_secs(3);

/// The state of a disk that doesn't work as it should. The numbers are those of the request ReportStall.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StallLevel {
    /// Writes have waited for a second or more lately.
    Slow = 1,
    /// A write has waited for some seconds, or writes wait for a large part of the time.
    Stalling = 2,
    /// No write has ended for a long time.
    Hung = 3,
}

/// A broker's report on its worst disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StallReport {
    /// The id of the broker.
    pub broker: BrokerId,
    /// The state of the disk.
    pub level: StallLevel,
    /// `true` if the broker may still acknowledge records without its followers, so that nobody may replace it.
    pub has_lease: bool,
}

/// The brokers that have reported a stall lately.
#[derive(Debug, Default)]
pub(crate) struct StalledBrokers(BTreeMap<BrokerId, Stalled>);

#[derive(Debug, Clone, Copy)]
struct Stalled {
    report: StallReport,
    at: Duration,
    steps_aside: bool,
}

impl StallLevel {
    /// Returns the level with the number `code`; `None` for an unknown number.
    pub fn from_code(code: i8) -> Option<StallLevel> {
        [StallLevel::Slow, StallLevel::Stalling, StallLevel::Hung].into_iter().find(|level| *level as i8 == code)
    }
}

impl StalledBrokers {
    /// Takes a report that has arrived at the time `now`.
    pub(crate) fn reported(&mut self, report: StallReport, image: &Image, now: Duration) {
        if image.broker(report.broker).is_some() {
            // Once aside it stays so, or its leaderships would swing with the disks of the others.
            let stands_out = self.steps_aside(report.broker) || !self.are_many_alike(report, image);
            let steps_aside = report.level >= StallLevel::Stalling && stands_out;
            self.0.insert(report.broker, Stalled { report, at: now, steps_aside });
        }
    }

    /// Returns whether several brokers are almost as bad as that of `report`, and over a third of those in service.
    fn are_many_alike(&self, report: StallReport, image: &Image) -> bool {
        let serving = || image.brokers().filter(|broker| !broker.fenced);
        let is_alike = |id| self.0.get(&id).is_some_and(|other| other.report.level as i8 + 1 >= report.level as i8);
        let alike = serving().filter(|broker| broker.id == report.broker || is_alike(broker.id)).count();
        alike > 1 && 3 * alike > serving().count()
    }

    /// Forgets the reports that their brokers have not repeated.
    pub(crate) fn expire(&mut self, now: Duration) {
        self.0.retain(|_, stalled| now < stalled.at + HOLDS_FOR);
    }

    /// Returns whether a disk of `broker` is slow or worse.
    pub(crate) fn has_reported(&self, broker: BrokerId) -> bool {
        self.0.contains_key(&broker)
    }

    /// Returns whether `broker` gets no lease, so that others can take over from it.
    pub(crate) fn steps_aside(&self, broker: BrokerId) -> bool {
        self.0.get(&broker).is_some_and(|stalled| stalled.steps_aside)
    }

    /// Returns the brokers that step aside and have given up their leases, in the order of their ids.
    pub(crate) fn replaceable(&self) -> Vec<BrokerId> {
        self.0.iter().filter(|(_, one)| one.steps_aside && !one.report.has_lease).map(|(id, _)| *id).collect()
    }
}

#[cfg(test)]
mod tests {
    use metadata::LogEnd;
    use metadata::records::RegisterBrokerRecord;
    use record::Uuid;

    use super::StallLevel::{Hung, Slow, Stalling};
    use super::*;

    fn three_brokers() -> Image {
        let broker = |id| RegisterBrokerRecord { broker_id: BrokerId(id), fenced: false, ..Default::default() }.into();
        Image::restore(Uuid::ZERO, LogEnd::START, &[1, 2, 3].map(broker)).unwrap()
    }

    #[test]
    fn a_broker_steps_aside_only_if_most_others_do_clearly_better() {
        let image = three_brokers();
        for (reports, expected) in [
            (&[(1, Slow)][..], &[][..]),
            (&[(1, Stalling)], &[1]),
            (&[(2, Slow), (1, Stalling)], &[]),
            (&[(2, Slow), (1, Hung)], &[1]),
            (&[(2, Slow), (1, Stalling), (2, Stalling), (1, Hung)], &[]),
            (&[(1, Stalling), (2, Stalling), (1, Stalling)], &[1]),
            (&[(1, Stalling), (1, Slow)], &[]),
        ] {
            let mut stalled = StalledBrokers::default();
            for &(id, level) in reports {
                stalled.reported(StallReport { broker: BrokerId(id), level, has_lease: false }, &image, Duration::ZERO);
            }
            assert_eq!(stalled.replaceable().iter().map(|id| id.0).collect::<Vec<_>>(), expected, "{reports:?}");
            stalled.expire(HOLDS_FOR);
            assert_eq!(stalled.replaceable(), []);
        }
    }

    #[test]
    fn nobody_takes_over_from_a_broker_with_a_lease() {
        let (mut stalled, broker) = (StalledBrokers::default(), BrokerId(1));
        let report = StallReport { broker, level: Hung, has_lease: true };
        stalled.reported(report, &three_brokers(), Duration::ZERO);
        assert!(stalled.steps_aside(broker) && stalled.replaceable().is_empty());
    }
}
