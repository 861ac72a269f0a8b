//! The rows of the table with the costs of groups.

use serde_json::{Value, json};

use crate::report::Report;

/// Adds a row with the rounded `figure` to the report.
pub fn row(report: &mut Report, target: &str, what: &str, count: usize, figure: f64, unit: &str) {
    let rounded: Value = json!((figure * 100.0).round() / 100.0);
    report.row(vec![json!(target), json!(what), json!(count), rounded, json!(unit)]);
}
