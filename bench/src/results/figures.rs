//! The figures of one case on one subject.

/// One measured quantity.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// Empty where the unit says it all, as with `records/s`.
    pub name: String,
    /// Empty for counts and ratios.
    pub unit: String,
    /// One value for each round, without those of the warm-up.
    pub rounds: Vec<f64>,
}

impl Figure {
    /// Returns the name and the unit, such as `p99 ms`, which identify the figure within its case.
    pub fn key(&self) -> String {
        format!("{} {}", self.name, self.unit).trim().to_owned()
    }
}

/// The figures of one case on one subject, in the order of their first rounds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Figures {
    list: Vec<Figure>,
    /// The evidence that the subject did not keep up with the load; `None` if it did.
    pub overload: Option<String>,
}

/// The median and the extremes of a figure's rounds.
#[derive(Clone, Copy)]
pub struct Spread {
    pub min: f64,
    pub median: f64,
    pub max: f64,
}

impl Figures {
    /// Returns one round of each figure, from its name, its unit and its value.
    pub fn of<const N: usize>(round: [(&str, &str, f64); N]) -> Figures {
        let mut figures = Figures::default();
        round.into_iter().for_each(|(name, unit, value)| figures.add(name, unit, value));
        figures
    }

    /// Returns the percentiles and the maximum of `times_ns` in ms, without those for which there are too few times.
    pub fn percentiles(name: &str, mut times_ns: Vec<u64>) -> Figures {
        times_ns.sort_unstable();
        let mut figures = Figures::default();
        for (label, share) in [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)] {
            if let Some(ns) = percentile(&times_ns, share) {
                figures.add(format!("{name} {label}"), "ms", ns as f64 / 1e6);
            }
        }
        figures
    }

    /// Adds one round of a figure.
    pub fn add(&mut self, name: impl Into<String>, unit: &str, value: f64) {
        let name = name.into();
        match self.list.iter_mut().find(|figure| figure.name == name && figure.unit == unit) {
            Some(figure) => figure.rounds.push(value),
            None => self.list.push(Figure { name, unit: unit.to_owned(), rounds: vec![value] }),
        }
    }

    /// Adds all rounds of `later`.
    pub fn merge(&mut self, later: Figures) {
        for figure in later.list {
            figure.rounds.iter().for_each(|&value| self.add(&figure.name, &figure.unit, value));
        }
        self.overload = self.overload.take().or(later.overload);
    }

    /// Combines each round with the same round of `base`. Unlike a ratio of medians, the result doesn't suffer from a
    /// drift of the machine's speed.
    pub fn paired_with(&self, base: &Figures, combine: impl Fn(f64, f64) -> f64) -> Figures {
        let mut paired = Figures::default();
        for figure in &self.list {
            for (&value, &base) in figure.rounds.iter().zip(base.rounds(&figure.key())) {
                paired.add(&figure.name, &figure.unit, combine(value, base));
            }
        }
        paired
    }

    pub fn iter(&self) -> impl Iterator<Item = &Figure> {
        self.list.iter()
    }

    /// Returns the values of the figure with this [key](Figure::key); none if it was not measured.
    pub fn rounds(&self, key: &str) -> &[f64] {
        self.iter().find(|figure| figure.key() == key).map_or(&[], |figure| &figure.rounds)
    }

    /// Returns the ratio of the medians of the figures with these keys.
    pub fn ratio(&self, key: &str, base_key: &str) -> anyhow::Result<f64> {
        let spread = |key| self.spread(key).ok_or_else(|| anyhow::anyhow!("`{key}` was not measured"));
        Ok(spread(key)?.median / spread(base_key)?.median)
    }

    /// Returns `None` if the figure was not measured.
    pub fn spread(&self, key: &str) -> Option<Spread> {
        let mut values = self.rounds(key).to_vec();
        values.sort_by(f64::total_cmp);
        let (min, max) = (*values.first()?, *values.last()?);
        Some(Spread { min, median: values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]), max })
    }
}

/// Returns the value that the part `share` of `sorted` does not exceed: 0.99 stands for 99 %, and 1 for all. Returns
/// `None` if there are too few values for this share.
pub fn percentile(sorted: &[u64], share: f64) -> Option<u64> {
    let count = sorted.len() as f64;
    match share {
        1.0 => sorted.last().copied(),
        _ if count * (1.0 - share) < 0.999 => None,
        _ => sorted.get((count * share) as usize).copied(),
    }
}
