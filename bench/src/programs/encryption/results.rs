//! Collects all runs, and compares encrypted with unencrypted connections, and Ottla with the floor and Kafka.

use serde_json::{Value, json};

use super::load::Transfer;
use crate::load::cpu_meter::RunResult;
use crate::load::workload::Unit;
use crate::report::{Report, rounded};

const COLUMNS: &[&str] =
    &["case", "server", "connection", "unit", "median", "best", "per second", "of floor", "of kafka", "runs"];

/// The work that a server does in one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Case {
    /// Records are written, in batches of 100 KiB.
    Produce,
    /// The records are read again, from the page cache.
    Consume,
    /// Clients connect, send one request and leave.
    Connect,
}

/// The figures of all runs by case, server and kind of connection, with those of the cipher alone.
pub struct Results {
    lines: Vec<Line>,
    /// The CPU time of the cipher alone in each round, in seconds per 10^9 bytes.
    cipher: Vec<f64>,
    /// The number of runs at the beginning of each line that only warm the server up.
    warm_up: usize,
}

/// All runs of one case on one server over one kind of connection.
struct Line {
    case: Case,
    server: String,
    is_encrypted: bool,
    runs: Vec<RunResult>,
}

impl Case {
    fn name(self) -> &'static str {
        match self {
            Case::Produce => "produce",
            Case::Consume => "consume",
            Case::Connect => "connect",
        }
    }

    fn unit(self) -> &'static str {
        if self == Case::Connect { "CPU us each" } else { "CPU s/GB" }
    }

    fn cost(self, run: &RunResult) -> f64 {
        match self {
            Case::Produce | Case::Consume => run.cost(Unit::PerGigabyte),
            Case::Connect => run.cost(Unit::PerMillion),
        }
    }

    /// Returns the speed of a run in MB or connections per second.
    fn speed(self, run: &RunResult) -> f64 {
        let work = if self == Case::Connect { run.records as f64 } else { run.bytes as f64 / 1e6 };
        work / run.wall.as_secs_f64()
    }
}

impl Results {
    /// Creates the results of a program with `rounds` rounds. With more than two, the first one does not count.
    pub fn new(rounds: usize) -> Results {
        Results { lines: Vec::new(), cipher: Vec::new(), warm_up: usize::from(rounds > 2) }
    }

    /// Adds the CPU time of the cipher alone, in seconds per 10^9 bytes.
    pub fn cipher(&mut self, seconds_per_gigabyte: f64) {
        self.cipher.push(seconds_per_gigabyte);
    }

    /// Adds the runs of a producer and a consumer on `server`.
    pub fn add_transfer(&mut self, server: &str, is_encrypted: bool, transfer: Transfer) {
        self.add(Case::Produce, server, is_encrypted, transfer.produce);
        self.add(Case::Consume, server, is_encrypted, transfer.consume);
    }

    /// Adds a run of `case` on `server`, over an unencrypted or encrypted connection.
    pub fn add(&mut self, case: Case, server: &str, is_encrypted: bool, run: RunResult) {
        let is_it = |line: &&mut Line| line.case == case && line.server == server && line.is_encrypted == is_encrypted;
        match self.lines.iter_mut().find(is_it) {
            Some(line) => line.runs.push(run),
            None => self.lines.push(Line { case, server: server.to_owned(), is_encrypted, runs: vec![run] }),
        }
    }

    /// Returns the table: the median and the least cost of each line, and the ratios of the medians.
    pub fn report(&self) -> Report {
        let mut report = Report::new("encrypted", COLUMNS).plotted(&["case", "unit"], "server", "median");
        let cipher = median(self.cipher.clone());
        report.add(vec![
            json!("cipher alone"),
            Value::Null,
            Value::Null,
            json!("CPU s/GB"),
            rounded(cipher),
            rounded(self.cipher.iter().copied().fold(f64::MAX, f64::min)),
            rounded(1e3 / cipher),
            Value::Null,
            Value::Null,
            json!(self.cipher.len()),
        ]);
        let mut lines: Vec<&Line> = self.lines.iter().collect();
        lines.sort_by_key(|line| (line.case as usize, line.is_encrypted));
        for line in lines {
            let costs = self.costs(line);
            let cost = median(costs.clone());
            let ratio = |other: Option<f64>| other.map_or(Value::Null, |other| rounded(cost / other));
            let floor = self.cost_of(line.case, "floor", line.is_encrypted).filter(|_| line.server != "floor");
            let kafka = self.cost_of(line.case, "kafka", line.is_encrypted).filter(|_| line.server != "kafka");
            report.add(vec![
                json!(line.case.name()),
                json!(line.server),
                json!(if line.is_encrypted { "TLS" } else { "plain" }),
                json!(line.case.unit()),
                rounded(cost),
                rounded(costs.iter().copied().fold(f64::MAX, f64::min)),
                rounded(median(self.counted(line).iter().map(|run| line.case.speed(run)).collect())),
                ratio(floor),
                ratio(kafka),
                json!(line.runs.len()),
            ]);
        }
        report
    }

    fn cost_of(&self, case: Case, server: &str, is_encrypted: bool) -> Option<f64> {
        let is_it = |line: &&Line| line.case == case && line.server == server && line.is_encrypted == is_encrypted;
        self.lines.iter().find(is_it).map(|line| median(self.costs(line)))
    }

    fn costs(&self, line: &Line) -> Vec<f64> {
        self.counted(line).iter().map(|run| line.case.cost(run)).collect()
    }

    /// Returns the runs of a line without those that only warmed the server up, if there are others.
    fn counted<'l>(&self, line: &'l Line) -> &'l [RunResult] {
        &line.runs[self.warm_up.min(line.runs.len() - 1)..]
    }
}

fn median(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() / 2).copied().unwrap_or(f64::NAN)
}
