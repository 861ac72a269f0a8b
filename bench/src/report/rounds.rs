//! The figures of one case on one server, with a value for each round.

use std::collections::BTreeMap;

/// The figures of one case on one server. Rounds that only warmed the server up are left out.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rounds {
    /// The values of each round, by the name of the figure.
    pub figures: BTreeMap<String, Vec<f64>>,
    /// The evidence that the server did not keep up with the load; `None` if it did.
    pub overload: Option<String>,
}

/// The median and the extremes of a figure's values.
#[derive(Clone, Copy)]
pub struct Spread {
    /// The lowest value.
    pub least: f64,
    /// The middle value, or the mean of the two in the middle.
    pub median: f64,
    /// The highest value.
    pub most: f64,
}

impl Rounds {
    /// Adds the value that `figure` had in one round.
    pub fn add(&mut self, figure: &str, value: f64) {
        self.figures.entry(figure.to_owned()).or_default().push(value);
    }

    /// Returns the median and the extremes of `figure`; `None` if it has no values.
    pub fn spread(&self, figure: &str) -> Option<Spread> {
        let mut values = self.figures.get(figure)?.clone();
        values.sort_by(f64::total_cmp);
        let (least, most) = (*values.first()?, *values.last()?);
        Some(Spread { least, median: values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]), most })
    }
}
