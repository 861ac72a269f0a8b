//! Combines the series of all topics and groups, for a text without their names.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;
use std::sync::Arc;

use parking_lot::Mutex;

/// The sums of counters at the last scrape, by series.
///
/// A plain sum falls when a topic is deleted or a partition moves away. Prometheus would take that for a restart, and
/// count all that is left as new traffic.
#[derive(Debug, Default)]
pub struct CounterSums(Mutex<HashMap<String, CounterSum>>);

#[derive(Debug, Default)]
struct CounterSum {
    last: f64,
    /// The total by which the plain sum has fallen.
    fallen: f64,
}

impl CounterSums {
    /// Stores the plain sum of `series`, and returns a value that never falls.
    fn rising(&self, series: &str, sum: f64) -> f64 {
        let mut all = self.0.lock();
        let known = all.entry(series.to_owned()).or_default();
        known.fallen += (known.last - sum).max(0.0);
        known.last = sum;
        sum + known.fallen
    }
}

/// The way in which the values of several series become one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Combination {
    Sum,
    /// The sum of counters, which never falls.
    RisingSum,
    /// The largest value, for ages.
    Largest,
}

/// The combined series of one metric, which are not written yet.
#[derive(Debug)]
pub(super) struct Sums {
    pub combination: Combination,
    /// The values, by the name of the metric with the remaining labels.
    values: BTreeMap<String, f64>,
    counters: Arc<CounterSums>,
}

impl Sums {
    pub fn new(counters: Arc<CounterSums>) -> Sums {
        Sums { combination: Combination::Sum, values: BTreeMap::new(), counters }
    }

    pub fn add(&mut self, series: String, value: f64) {
        let combine = |known: &mut f64| match self.combination {
            Combination::Sum | Combination::RisingSum => *known += value,
            Combination::Largest => *known = known.max(value),
        };
        self.values.entry(series).and_modify(combine).or_insert(value);
    }

    /// Moves the combined series to `out`.
    pub fn write(&mut self, out: &mut String) {
        for (series, mut value) in std::mem::take(&mut self.values) {
            if self.combination == Combination::RisingSum {
                value = self.counters.rising(&series, value);
            }
            let _ = writeln!(out, "{series} {value}");
        }
    }
}
