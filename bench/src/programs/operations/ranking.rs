//! The table of all operations, with the worst ratio first.

use super::meter::Size;
use crate::results::table::{Table, with_conditions};
use crate::results::{OTTLA, Results, number};

/// The figures of one operation.
struct Row<'r> {
    name: &'r str,
    /// The CPU times at the usual size and at ten times that, and the duration at the latter, in milliseconds.
    times: [f64; 3],
    /// The growth of the CPU time, divided by that of the work.
    growth: f64,
    /// The rival, and the ratio of the CPU time to the rival's at the larger size.
    rival: Option<(&'r str, f64)>,
}

impl<'r> Row<'r> {
    /// Returns `None` unless the operation was measured at both sizes.
    fn of(results: &'r Results, name: &'r str) -> Option<Row<'r>> {
        let median = |subject, size: Size, what, unit| {
            let key = format!("{} {unit}", size.figure(what));
            Some(results.outcome(name, subject)?.figures()?.spread(key.trim_end())?.median)
        };
        let (usual, large) = (median(OTTLA, Size::Usual, "CPU", "ms")?, median(OTTLA, Size::TenTimes, "CPU", "ms")?);
        let mut rivals = results.subjects().into_iter().filter(|subject| *subject != OTTLA);
        Some(Row {
            name,
            times: [usual, large, median(OTTLA, Size::TenTimes, "time", "ms")?],
            growth: large / usual / median(OTTLA, Size::TenTimes, "work", "")?,
            rival: rivals.find_map(|rival| Some((rival, large / median(rival, Size::TenTimes, "CPU", "ms")?))),
        })
    }

    fn worst_ratio(&self) -> f64 {
        self.rival.map_or(self.growth, |(_, ratio)| ratio.max(self.growth))
    }
}

fn rows(results: &Results) -> Vec<Row<'_>> {
    let mut names: Vec<&str> = results.rows().into_iter().map(|(name, _)| name).collect();
    names.sort_unstable();
    names.dedup();
    let mut rows: Vec<Row<'_>> = names.into_iter().filter_map(|name| Row::of(results, name)).collect();
    rows.sort_by(|one, other| other.worst_ratio().total_cmp(&one.worst_ratio()));
    rows
}

/// Returns the conditions of the run and its table.
pub fn report(results: &Results) -> String {
    let columns = ["CPU ms", "x10: CPU ms", "x10: ms", "growth beyond the work", "x10: CPU time beside"];
    let mut table = Table::new("operation", columns.map(str::to_owned));
    for Row { name, times, growth, rival } in rows(results) {
        let rival = rival.map(|(rival, ratio)| format!("{} of {rival}", number(ratio))).unwrap_or_default();
        table.row(name, times.into_iter().chain([growth]).map(number).chain([rival]));
    }
    with_conditions(results, &table)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::{Figures, Outcome};

    #[test]
    fn the_worst_ratio_comes_first_whether_of_growth_or_to_a_rival() {
        let mut results = Results::default();
        for (name, subject, usual, large, work) in [
            ("linear", OTTLA, 10.0, 100.0, 10.0),
            ("dear", OTTLA, 10.0, 10.0, 1.0),
            ("dear", "cp", 2.0, 2.0, 1.0),
            ("square", OTTLA, 1.0, 100.0, 10.0),
        ] {
            let figures =
                [("CPU x1", "ms", usual), ("CPU x10", "ms", large), ("time x10", "ms", large), ("work x10", "", work)];
            results.insert(name, subject, Outcome::Measured(Figures::of(figures)));
        }
        let ranked: Vec<_> = rows(&results).iter().map(|row| (row.name, row.worst_ratio())).collect();
        assert_eq!(ranked, [("square", 10.0), ("dear", 5.0), ("linear", 1.0)]);
    }
}
