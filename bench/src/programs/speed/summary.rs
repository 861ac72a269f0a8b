//! Collects the runs of each workload on each server, and compares the servers in a table.

use serde_json::{Value, json};

use crate::load::cpu_meter::RunResult;
use crate::load::workload::Unit;
use crate::report::{Report, rounded};
use crate::servers::measured_server::MeasuredServer;

const COLUMNS: &[&str] = &[
    "case",
    "server",
    "unit",
    "best",
    "median",
    "of floor",
    "of others",
    "Mmsg/s",
    "MB/s",
    "p50 us",
    "p99 us",
    "p99.9 us",
    "RSS MB",
    "peak MB",
    "runs",
    "also",
];

/// The largest number of runs of a measurement on one server that all count. If there are more runs, the first one is
/// ignored as a warm-up.
const RUNS_WITH_WARM_UP: usize = 2;

/// The results of all runs of the program `speed`, by measurement (such as writing small records) and server. The
/// measurements keep the order in which they were first run.
#[derive(Default)]
pub struct Results {
    cases: Vec<Case>,
    /// The indexes in `cases` of the measurements that have runs which were not printed yet.
    unprinted: Vec<usize>,
}

struct Case {
    name: String,
    unit: Unit,
    /// The names of the measured servers, each with all runs of the measurement on that server.
    servers: Vec<(String, Vec<RunResult>)>,
}

/// One row of the table of results: all runs of one measurement on one server.
struct Line<'a> {
    case: &'a Case,
    server: &'a str,
    best: f64,
    median: f64,
    runs: &'a [RunResult],
}

impl Results {
    /// Adds a run of the measurement with the name `case` on `server`. `unit` is the unit of its result.
    pub fn add(&mut self, case: &str, unit: Unit, server: &MeasuredServer, run: RunResult) {
        let at = self.cases.iter().position(|known| known.name == case).unwrap_or_else(|| {
            self.cases.push(Case { name: case.to_owned(), unit, servers: Vec::new() });
            self.cases.len() - 1
        });
        if !self.unprinted.contains(&at) {
            self.unprinted.push(at);
        }
        let servers = &mut self.cases[at].servers;
        match servers.iter_mut().find(|(name, _)| *name == server.name) {
            Some((_, runs)) => runs.push(run),
            None => servers.push((server.name.clone(), vec![run])),
        }
    }

    /// Prints the newest results to stderr: a line for each measurement that has run since the last call, with the
    /// result on each server. `round` is the number of the round of runs, from 0, and `rounds` the number of all
    /// rounds.
    pub fn print_new(&mut self, round: usize, rounds: usize) {
        for at in self.unprinted.drain(..) {
            let case = &self.cases[at];
            let newest = |runs: &[RunResult]| runs.last().map_or(0.0, |run| run.cost(case.unit));
            let first = case.servers.first().map_or(0.0, |(_, runs)| newest(runs));
            let figures = case.servers.iter().enumerate().map(|(n, (server, runs))| {
                let figure = newest(runs);
                let times = if n == 0 { String::new() } else { format!(" ({:.2} x)", figure / first) };
                format!("{server} {}{times}", rounded(figure))
            });
            let figures = figures.collect::<Vec<_>>().join(", ");
            eprintln!("round {}/{rounds}  {:24} {:12} {figures}", round + 1, case.name, case.unit.name());
        }
    }

    fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        self.cases.iter().flat_map(|case| {
            case.servers.iter().map(move |(server, runs)| {
                // The first run warms the server up: a JVM compiles code that it runs often.
                let runs = if runs.len() > RUNS_WITH_WARM_UP { &runs[1..] } else { &runs[..] };
                let mut costs: Vec<f64> = runs.iter().map(|run| run.cost(case.unit)).collect();
                costs.sort_by(f64::total_cmp);
                Line { case, server, best: costs[0], median: costs[costs.len() / 2], runs }
            })
        })
    }

    /// Returns the table of results, with a row for each measurement and server. Its ratios compare the best runs,
    /// because other load on the machine can only increase the cost.
    pub fn report(&self) -> Report {
        let mut report = Report::new("speed", COLUMNS).plotted(&["case", "unit"], "server", "best");
        for line in self.lines() {
            let others: Vec<Line<'_>> = self.lines().filter(|other| other.case.name == line.case.name).collect();
            let floor =
                others.iter().find(|other| other.server == "floor").map(|floor| rounded(line.best / floor.best));
            let compared = others.iter().filter(|other| other.server != "floor" && other.server != line.server);
            let ratios: Vec<String> =
                compared.map(|other| format!("1/{:.1} {}", other.best / line.best, other.server)).collect();
            let of_others = if line.server == "ottla" { ratios.join(", ") } else { String::new() };
            report.add(line.cells(floor.unwrap_or(Value::Null), of_others));
        }
        report
    }
}

impl Line<'_> {
    fn cells(&self, of_floor: Value, of_others: String) -> Vec<Value> {
        let rate = |of: fn(&RunResult) -> u64| {
            let per_second = self.runs.iter().map(|run| of(run) as f64 / 1e6 / run.wall.as_secs_f64());
            per_second.filter(|rate| rate.is_finite() && *rate > 0.0).reduce(f64::max).map_or(Value::Null, rounded)
        };
        let percentile = |share: f64| {
            let mut of_runs: Vec<u64> = self.runs.iter().filter_map(|run| run.latency_ns(share)).collect();
            of_runs.sort_unstable();
            of_runs.get(of_runs.len() / 2).map_or(Value::Null, |&ns| rounded(ns as f64 / 1e3))
        };
        let max = |of: fn(&RunResult) -> u64| rounded(self.runs.iter().map(of).max().unwrap_or(0) as f64 / 1e6);
        let notes =
            self.runs.last().map(|run| run.notes.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
        vec![
            json!(self.case.name),
            json!(self.server),
            json!(self.case.unit.name()),
            rounded(self.best),
            rounded(self.median),
            of_floor,
            json!(of_others),
            rate(|run| run.records),
            rate(|run| run.bytes),
            percentile(0.5),
            percentile(0.99),
            percentile(0.999),
            max(|run| run.resident_bytes),
            max(|run| run.peak_bytes),
            json!(self.runs.len()),
            Value::Object(notes.into_iter().flatten().collect()),
        ]
    }
}
