//! Finds the time of the cluster's majority, by which each node checks its clock.
//!
//! Brokers tell their times in their heartbeats, and the active controller responds with the two middle times. Both
//! are the majority's time if there is a majority.

use std::collections::BTreeMap;
use std::time::Duration;

use host::{Clock, ClusterTime};
use metadata::Image;
use parking_lot::Mutex;
use record::BrokerId;
use wire::messages::broker_heartbeat::{NO_TIME, TIME_PENDING};

/// The time for which the report of a node counts.
const REPORT_LIFETIME: Duration = Duration::from_secs(60);

/// The latest times that nodes have told the controller of this node.
#[derive(Debug, Default)]
pub struct ClockReports(Mutex<BTreeMap<BrokerId, ClockReport>>);

#[derive(Clone, Copy, Debug)]
struct ClockReport {
    /// The time of the reporting node in milliseconds since the Unix epoch, or [`NO_TIME`].
    clock_ms: i64,
    /// The time of its arrival on the monotonic clock of this node.
    arrived: Duration,
}

impl ClockReports {
    /// Takes the time in a heartbeat of `broker`, and checks `clock`, that of the node `own`, against the majority.
    /// Returns the middle times as the response to the heartbeat has them.
    pub fn report(
        &self,
        (broker, clock_ms): (BrokerId, i64),
        (own, clock): (BrokerId, &Clock),
        image: &Image,
    ) -> [i64; 2] {
        let (own_ms, arrived) = (clock.accepted_ms(), clock.monotonic());
        let mut reports = self.0.lock();
        reports.retain(|_, report| arrived.saturating_sub(report.arrived) < REPORT_LIFETIME);
        reports.insert(broker, ClockReport { clock_ms, arrived });
        reports.insert(own, ClockReport { clock_ms: own_ms, arrived });
        // A node that has just started may not have the registration of the broker yet.
        let brokers: Vec<_> = image.brokers().map(|broker| (broker.id, broker.fenced)).collect();
        let times = image.broker(broker).map_or([TIME_PENDING; 2], |_| middle_times(&reports, &brokers, arrived));
        drop(reports);
        compare(clock, times);
        times
    }
}

/// Checks `clock` against the middle times in a response to a heartbeat.
pub fn compare(clock: &Clock, [earlier_ms, later_ms]: [i64; 2]) {
    match earlier_ms {
        TIME_PENDING => {}
        NO_TIME => clock.compare(None),
        _ => clock.compare(Some(ClusterTime { earlier_ms, later_ms: later_ms.max(earlier_ms) })),
    }
}

/// Returns the middle times of the nodes `now`. `brokers` are the registered ones, each with `true` if it is fenced.
fn middle_times(reports: &BTreeMap<BrokerId, ClockReport>, brokers: &[(BrokerId, bool)], now: Duration) -> [i64; 2] {
    let silent = || brokers.iter().filter(|(id, _)| !reports.contains_key(id));
    // The first reports to a new controller may be those of the wrong clocks.
    if silent().any(|(_, is_fenced)| !is_fenced) || silent().count() >= reports.len() {
        return [TIME_PENDING; 2];
    }
    let age_ms = |report: &ClockReport| now.saturating_sub(report.arrived).as_millis() as i64;
    let reported = reports.values().filter(|report| report.clock_ms > TIME_PENDING);
    let mut times: Vec<i64> = reported.map(|report| report.clock_ms.saturating_add(age_ms(report))).collect();
    times.sort_unstable();
    if times.len() < 2 { [NO_TIME; 2] } else { [times[(times.len() - 1) / 2], times[times.len() / 2]] }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the middle times of the brokers 0 and up. Each is `fenced`, `silent`, `old` (tells no time), or a time.
    fn of(nodes: &[&str]) -> [i64; 2] {
        let numbered = || (0..).map(BrokerId).zip(nodes.iter().copied());
        let report = |text: &str| ClockReport { clock_ms: text.parse().unwrap_or(NO_TIME), arrived: Duration::ZERO };
        let heard = numbered().filter(|(_, text)| !matches!(*text, "fenced" | "silent"));
        let brokers: Vec<_> = numbered().map(|(id, text)| (id, text == "fenced")).collect();
        middle_times(&heard.map(|(id, text)| (id, report(text))).collect(), &brokers, Duration::from_millis(5))
    }

    #[test]
    fn no_minority_decides_the_time() {
        for (nodes, expected) in [
            (&["100", "9000", "101"][..], [106; 2]),
            (&["100", "-9000", "101"], [105; 2]),
            (&["9000", "100"], [105, 9005]),
            (&["9000", "100", "fenced"], [105, 9005]),
            (&["9000", "100", "silent"], [TIME_PENDING; 2]),
            (&["9000", "fenced", "fenced"], [TIME_PENDING; 2]),
            (&["9000", "fenced"], [TIME_PENDING; 2]),
            (&["9000", "old", "old"], [NO_TIME; 2]),
            (&["9000"], [NO_TIME; 2]),
        ] {
            assert_eq!(of(nodes), expected, "{nodes:?}");
        }
    }
}
