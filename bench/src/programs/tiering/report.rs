//! The figures of one case, with their goals.

use anyhow::{Context as _, Result};

use crate::results::{Figures, Recorder};

/// The subject of the measured figures. The goals are further subjects, so that they appear in the same rows.
pub const MEASURED: &str = "measured";

/// The figures of one case, and the bounds for some of them.
#[derive(Default)]
pub struct Report {
    pub figures: Figures,
    lower_bounds: Figures,
    upper_bounds: Figures,
}

impl Report {
    /// Adds one round of a figure that should reach `goal`.
    pub fn at_least(&mut self, goal: f64, name: &str, unit: &str, value: f64) {
        self.figures.add(name, unit, value);
        self.lower_bounds.add(name, unit, goal);
    }

    /// Adds one round of a figure that should not exceed `goal`.
    pub fn at_most(&mut self, goal: f64, name: &str, unit: &str, value: f64) {
        self.figures.add(name, unit, value);
        self.upper_bounds.add(name, unit, goal);
    }

    /// Returns the ratio of the medians of the figures with these keys.
    pub fn ratio(&self, key: &str, base_key: &str) -> Result<f64> {
        let spread = |key| self.figures.spread(key).with_context(|| format!("`{key}` was not measured"));
        Ok(spread(key)?.median / spread(base_key)?.median)
    }

    pub fn record(self, case: &str, recorder: &mut Recorder) -> Result<()> {
        for (subject, bounds) in [("goal: at least", self.lower_bounds), ("goal: at most", self.upper_bounds)] {
            let mut goals = Figures::default();
            bounds.iter().for_each(|bound| goals.add(&bound.name, &bound.unit, bound.rounds[0]));
            if goals != Figures::default() {
                recorder.record(case, subject, goals)?;
            }
        }
        recorder.record(case, MEASURED, self.figures)
    }
}
