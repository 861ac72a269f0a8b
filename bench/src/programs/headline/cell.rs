//! One figure of one server, as the tables and the chart show it.

use super::results::{Outcome, Results, Server};
use crate::report::rounds::Spread;

/// One figure of one server.
#[derive(Clone, Copy)]
pub enum Cell {
    /// The figure of a server that kept up with the load.
    Measured(Spread),
    /// The figure of a server that did not keep up.
    Overloaded(Spread),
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
            Some(Outcome::Measured(rounds)) => {
                let kind = if rounds.overload.is_some() { Cell::Overloaded } else { Cell::Measured };
                rounds.spread(figure).map_or(Cell::Missing, kind)
            }
        }
    }

    /// Returns the values of the figure, if it has any.
    pub fn spread(self) -> Option<Spread> {
        match self {
            Cell::Measured(spread) | Cell::Overloaded(spread) => Some(spread),
            Cell::Failed | Cell::Missing => None,
        }
    }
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
