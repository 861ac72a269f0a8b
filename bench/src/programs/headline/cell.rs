//! One figure of one server, as the tables and the chart show it.

use super::contents::{BEYOND_LINGER, HIGHEST_RATE};
use super::curve::Curve;
use super::results::{Outcome, Results, Server};
use crate::load::rate_step::step::LINGER_MS;
use crate::report::rounds::Spread;

/// One figure of one server.
#[derive(Clone, Copy)]
pub enum Cell {
    /// The figure of a server that kept up with the load.
    Measured(Spread),
    /// The highest rate of a curve whose limit was not the server.
    AtLeast(f64),
    /// The figure, if any, of a server that did not keep up. It compares with no other.
    Overloaded(Option<Spread>),
    /// The case failed.
    Failed,
    /// The case did not run.
    Missing,
}

impl Cell {
    /// Looks up `figure` of `case` on `server`.
    pub fn of(results: &Results, case: &str, figure: &str, server: Server) -> Cell {
        match results.outcome(case, server) {
            None => Cell::Missing,
            Some(Outcome::Failed(_)) => Cell::Failed,
            Some(Outcome::Measured(rounds)) if rounds.overload.is_some() => Cell::Overloaded(rounds.spread(figure)),
            Some(Outcome::Measured(rounds)) => match figure {
                HIGHEST_RATE => Curve::of(results, case, server).as_ref().map_or(Cell::Missing, highest_rate),
                BEYOND_LINGER => rounds.spread("p99 ms").map_or(Cell::Missing, beyond_linger),
                _ => rounds.spread(figure).map_or(Cell::Missing, Cell::Measured),
            },
        }
    }

    /// Returns the values of the figure, if it has any.
    pub fn spread(self) -> Option<Spread> {
        if let Cell::Measured(spread) = self { Some(spread) } else { None }
    }

    /// Returns the median, or the reason why there is none.
    pub fn text(self) -> String {
        match self {
            Cell::Measured(spread) => number(spread.median),
            Cell::AtLeast(rate) => format!("at least {}", number(rate)),
            Cell::Overloaded(_) => "overloaded".to_owned(),
            Cell::Failed => "failed".to_owned(),
            Cell::Missing => "not measured".to_owned(),
        }
    }
}

fn highest_rate(curve: &Curve) -> Cell {
    match curve.highest().map(|point| point.per_second) {
        None => Cell::Overloaded(None),
        Some(rate) if curve.limit().is_none() || curve.is_limited_by_clients() => Cell::AtLeast(rate),
        Some(rate) => Cell::Measured(Spread { least: rate, median: rate, most: rate }),
    }
}

fn beyond_linger(ms: Spread) -> Cell {
    let [least, median, most] = [ms.least, ms.median, ms.most].map(|ms| (ms - LINGER_MS as f64).max(0.0));
    Cell::Measured(Spread { least, median, most })
}

/// Returns a figure with three significant digits, or with all digits before the point and commas between thousands.
pub fn number(value: f64) -> String {
    if value >= 999.5 {
        let whole = value.round() as u64;
        let thousands = whole / 1000;
        let front = if thousands >= 1000 { number(thousands as f64) } else { thousands.to_string() };
        return format!("{front},{:03}", whole % 1000);
    }
    let decimals = [99.95, 9.995, 0.9995, 0.099_95, 0.009_995].iter().filter(|&&bound| value < bound).count();
    format!("{value:.decimals$}")
}
