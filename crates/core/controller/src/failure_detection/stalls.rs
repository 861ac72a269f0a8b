//! Decides which brokers step aside because their disks stall.
//!
//! A broker reports its own state to all voters, so that a new active controller knows it at once. It steps aside only
//! if most others do clearly better: where all disks are slow, another leader would be no faster.

use std::collections::BTreeMap;

use metadata::Image;
use record::BrokerId;

/// The number of the controller's ticks for which a report holds: 3 s. A broker repeats it several times meanwhile.
/// Ticks are counted, because newer reports wait unread while the controller is stalled itself.
const HOLDS_FOR: u32 = 30;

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
    pub broker: BrokerId,
    /// The state of the disk.
    pub level: StallLevel,
    /// `true` if the broker may still acknowledge records without its followers, so that nobody may replace it.
    pub has_lease: bool,
}

/// The brokers that have reported a stall lately.
#[derive(Debug, Default)]
pub(crate) struct StalledBrokers {
    reports: BTreeMap<BrokerId, Stalled>,
    /// The controller's own node, and the number of ticks for which it is not compared with the others.
    unjudged: Option<(BrokerId, u32)>,
}

#[derive(Debug, Clone, Copy)]
struct Stalled {
    report: StallReport,
    /// The number of ticks since the report has arrived.
    age: u32,
    is_denied_lease: bool,
}

impl StallLevel {
    /// Returns the level with the number `code`; `None` for an unknown number.
    pub fn from_code(code: i8) -> Option<StallLevel> {
        [StallLevel::Slow, StallLevel::Stalling, StallLevel::Hung].into_iter().find(|level| *level as i8 == code)
    }
}

impl StalledBrokers {
    /// Takes a report.
    pub(crate) fn reported(&mut self, report: StallReport, image: &Image) {
        if image.broker(report.broker).is_some() {
            // Once aside it stays so, or its leaderships would swing with the disks of the others.
            let stands_out = self.is_denied_lease(report.broker) || !self.are_many_as_slow(report, image);
            let is_judged = self.unjudged.is_none_or(|(own, _)| own != report.broker);
            let is_denied_lease = report.level >= StallLevel::Stalling && stands_out && is_judged;
            self.reports.insert(report.broker, Stalled { report, age: 0, is_denied_lease });
        }
    }

    /// Returns whether many brokers are almost as bad as that of `report`.
    fn are_many_as_slow(&self, report: StallReport, image: &Image) -> bool {
        let is_alike =
            |id| self.reports.get(&id).is_some_and(|other| other.report.level as i8 + 1 >= report.level as i8);
        are_many(image, |id| id == report.broker || is_alike(id))
    }

    /// Takes a tick, and forgets the reports that their brokers have not repeated.
    pub(crate) fn tick(&mut self) {
        self.reports.values_mut().for_each(|stalled| stalled.age += 1);
        self.reports.retain(|_, stalled| stalled.age < HOLDS_FOR);
        self.unjudged = self.unjudged.and_then(|(own, ticks)| Some((own, ticks.checked_sub(1)?)));
    }

    /// Notes that the controller of the node `own` has no contact with the quorum. It may then miss the reports of the
    /// others too, and must not take its own node for the only slow one before they can have arrived.
    pub(crate) fn lost_contact(&mut self, own: BrokerId) {
        self.unjudged = Some((own, HOLDS_FOR));
        self.reports.entry(own).and_modify(|stalled| stalled.is_denied_lease = false);
    }

    /// Returns whether a disk of `broker` is slow or worse.
    pub(crate) fn has_reported(&self, broker: BrokerId) -> bool {
        self.reports.contains_key(&broker)
    }

    /// Returns whether `broker` gets no lease, so that others can take over from it.
    pub(crate) fn is_denied_lease(&self, broker: BrokerId) -> bool {
        self.reports.get(&broker).is_some_and(|stalled| stalled.is_denied_lease)
    }

    /// Returns the brokers that step aside and have given up their leases, in the order of their ids.
    pub(crate) fn replaceable(&self) -> Vec<BrokerId> {
        self.reports.iter().filter(|(_, one)| one.is_denied_lease && !one.report.has_lease).map(|(id, _)| *id).collect()
    }
}

/// Returns whether several brokers in service are affected, and more than a third of them.
pub(super) fn are_many(image: &Image, is_affected: impl Fn(BrokerId) -> bool) -> bool {
    let serving = || image.brokers().filter(|broker| !broker.fenced);
    let affected = serving().filter(|broker| is_affected(broker.id)).count();
    affected > 1 && 3 * affected > serving().count()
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
                stalled.reported(StallReport { broker: BrokerId(id), level, has_lease: false }, &image);
            }
            assert_eq!(stalled.replaceable().iter().map(|id| id.0).collect::<Vec<_>>(), expected, "{reports:?}");
            (0..HOLDS_FOR).for_each(|_| stalled.tick());
            assert_eq!(stalled.replaceable(), []);
        }
    }

    #[test]
    fn a_controller_that_was_deaf_waits_for_the_others_before_it_judges_its_node() {
        let report = |id| StallReport { broker: BrokerId(id), level: Hung, has_lease: false };
        for (reporting, expected) in [(&[1, 2][..], &[][..]), (&[1], &[BrokerId(1)])] {
            let (mut stalled, image) = (StalledBrokers::default(), three_brokers());
            stalled.reported(report(1), &image);
            stalled.lost_contact(BrokerId(1));
            for _ in 0..=HOLDS_FOR {
                assert_eq!(stalled.replaceable(), []);
                stalled.tick();
                reporting.iter().for_each(|id| stalled.reported(report(*id), &image));
            }
            assert_eq!(stalled.replaceable(), expected);
        }
    }

    #[test]
    fn nobody_takes_over_from_a_broker_with_a_lease() {
        let (mut stalled, broker) = (StalledBrokers::default(), BrokerId(1));
        let report = StallReport { broker, level: Hung, has_lease: true };
        stalled.reported(report, &three_brokers());
        assert!(stalled.is_denied_lease(broker) && stalled.replaceable().is_empty());
    }
}
