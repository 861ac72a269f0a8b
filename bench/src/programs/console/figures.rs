//! The table of the program `console`, with one row for each figure.

use serde_json::json;

use crate::report::rounds::Rounds;
use crate::report::{Report, rounded};

/// Returns the table without rows.
pub fn report() -> Report {
    Report::new("console", &["case", "figure", "median", "least", "most"]).plotted(&["figure"], "case", "median")
}

/// Adds a row for each figure in `rounds`.
pub fn add(report: &mut Report, case: &str, rounds: &Rounds) {
    for (figure, spread) in rounds.figures.keys().filter_map(|figure| Some((figure, rounds.spread(figure)?))) {
        report.row(vec![
            json!(case),
            json!(figure),
            rounded(spread.median),
            rounded(spread.least),
            rounded(spread.most),
        ]);
    }
}
