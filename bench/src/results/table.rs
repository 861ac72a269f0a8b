//! Tables in Markdown, for the terminal and for docs/reference/performance.md.

use super::cell::Cell;
use super::run::{OTTLA, Results};

/// Rows of equal length, of which the first is the header.
pub struct Table(Vec<Vec<String>>);

impl Table {
    pub fn new(corner: &str, columns: impl IntoIterator<Item = String>) -> Table {
        let mut table = Table(Vec::new());
        table.row(corner, columns);
        table
    }

    pub fn row(&mut self, label: &str, cells: impl IntoIterator<Item = String>) {
        self.0.push([label.to_owned()].into_iter().chain(cells).collect());
    }

    /// Returns the table without padding, so that a changed figure changes one line of a page.
    pub fn compact(&self) -> String {
        self.padded(|_| 0)
    }

    fn aligned(&self) -> String {
        self.padded(|column| self.0.iter().map(|row| row[column].len()).max().unwrap_or(0))
    }

    fn padded(&self, width: impl Fn(usize) -> usize) -> String {
        let widths: Vec<usize> = (0..self.0[0].len()).map(width).collect();
        let line =
            |row: &Vec<String>| row.iter().zip(&widths).map(|(cell, width)| format!("| {cell:width$} ")).collect();
        let mut lines: Vec<String> = self.0.iter().map(line).collect();
        lines.insert(1, widths.iter().map(|&width| format!("|{}", "-".repeat(width.max(1) + 2))).collect());
        lines.join("|\n") + "|"
    }
}

/// Returns the conditions of a run, and a table with a row for each figure and a column for each subject.
pub fn report(results: &Results) -> String {
    let subjects = results.subjects();
    let ratio_name = |base: &str| format!("{OTTLA} / {base}");
    // A program that pairs its rounds records the ratio itself, as a subject.
    let needs_ratio = |base: &&str| !base.starts_with(OTTLA) && !subjects.contains(&ratio_name(base).as_str());
    let bases: Vec<&str> = subjects.iter().copied().filter(needs_ratio).filter(|_| subjects.contains(&OTTLA)).collect();
    let columns = ["figure", "rounds"].iter().chain(&subjects).map(|&column| column.to_owned());
    let mut table = Table::new("case", columns.chain(bases.iter().copied().map(ratio_name)));
    for (case, key) in results.rows() {
        let cell = |subject: &str| Cell::of(results, case, &key, subject);
        let rounds = |subject: &&str| Some(results.outcome(case, subject)?.figures()?.rounds(&key).len());
        let mut cells = vec![key.clone(), subjects.iter().filter_map(rounds).max().unwrap_or(0).to_string()];
        cells.extend(subjects.iter().map(|subject| cell(subject).markdown()));
        cells.extend(bases.iter().map(|base| cell(OTTLA).ratio(cell(base))));
        table.row(case, cells);
    }
    with_conditions(results, &table)
}

/// Returns `table` between the conditions of its run and the notes on its failures.
pub fn with_conditions(results: &Results, table: &Table) -> String {
    let mut blocks = vec![results.fill("Commit {commit} on {cpu}, {memory}, {system}; {other load}; {date}")];
    blocks.extend(results.warnings.iter().cloned());
    blocks.push(table.aligned());
    blocks.extend(results.entries.iter().filter_map(|entry| entry.outcome.note(&entry.case, &entry.subject)));
    blocks.join("\n\n")
}
