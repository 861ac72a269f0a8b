//! The program `queue`: measures a share group (KIP-932) whose workers accept every record of one partition. One server
//! runs after the other, because an idle JVM would disturb the latencies.

mod cases;
mod workers;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};

use crate::report::rounds::{Rounds, Spread};
use crate::report::{Report, ReportOutputs, rounded};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;
use cases::{Backlog, CPU, CPU_AT_RATE, Lengths, P50, P99, RATE};

const COLUMNS: &[&str] = &["figure", "case", "ottla", "ottla's rounds", "kafka", "kafka's rounds", "ratio", "goal"];
/// The figures in the order of the table, each with the highest ratio to Kafka's figure that meets the goal.
const FIGURES: [(&str, Option<f64>); 5] =
    [(RATE, None), (CPU, Some(0.25)), (P99, Some(1.0 / 3.0)), (P50, None), (CPU_AT_RATE, None)];
/// The setting with which each new member gets its partitions at once, so that rounds follow each other quickly.
const ASSIGN_AT_ONCE: &str = "group.share.assignment.interval.ms=0";

/// The options of the program `queue`.
#[derive(clap::Args)]
pub struct Options {
    /// The numbers of workers, which all share one partition.
    #[arg(long, value_delimiter = ',', default_value = "1,10,100")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=200))]
    workers: Vec<u16>,
    /// The number of records in a batch of the backlog, and in a fetch.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=1000))]
    batch: u16,
    /// The number of measured rounds of each case.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..))]
    rounds: u64,
    /// The directory of an unpacked Apache Kafka, which is measured afterwards.
    #[arg(long, value_name = "DIST")]
    with_kafka: Option<PathBuf>,
    /// The time in seconds for which Kafka gets the load before the first round, so that its JVM compiles the code.
    #[arg(long, default_value_t = 40)]
    kafka_warm_up: u64,
    /// Runs one short round with small backlogs and without a warm-up, to see that everything works.
    #[arg(long)]
    quick: bool,
}

/// Measures Ottla and, if the options name it, Apache Kafka, and returns the table.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    let start = || Broker::start(setup, &["--set", ASSIGN_AT_ONCE]);
    let ottla = measure(&start()?, options, Duration::from_secs(1))?;
    let warm_up = Duration::from_secs(options.kafka_warm_up);
    let kafka = match &options.with_kafka {
        Some(dist) => measure(&Broker::kafka(setup, dist, &[ASSIGN_AT_ONCE])?, options, warm_up)?,
        None => vec![Rounds::default(); options.workers.len()],
    };
    let mut report = Report::new("queue", COLUMNS).in_markdown();
    for (figure, goal) in FIGURES {
        // Beside a cold JVM, any goal would be met.
        let goal = goal.filter(|_| !options.quick);
        for ((workers, ottla), kafka) in options.workers.iter().zip(&ottla).zip(&kafka) {
            let case = format!("{workers} worker{}", if *workers == 1 { "" } else { "s" });
            report.add(row(figure, &case, [ottla.spread(figure), kafka.spread(figure)], goal));
        }
    }
    outputs.keep(&report)?;
    for records in if options.quick { [100_000, 1_000_000] } else { [10_000_000, 100_000_000] } {
        let peak_bytes = cases::peak_bytes(&MeasuredServer::of(&start()?)?, records)?;
        let case = format!("backlog of {} million", records as f64 / 1e6);
        let mut cells = vec![json!("peak memory, MB"), json!(case), rounded(peak_bytes as f64 / 1e6)];
        cells.resize(COLUMNS.len(), Value::Null);
        report.add(cells);
    }
    Ok(report)
}

/// Runs all cases on one broker, first for `warm_up` without counting them. Returns the figures for each number of
/// workers.
fn measure(broker: &Broker, options: &Options, warm_up: Duration) -> Result<Vec<Rounds>> {
    let server = MeasuredServer::of(broker)?;
    let (lengths, rounds, warm_up) =
        if options.quick { (Lengths::QUICK, 1, Duration::ZERO) } else { (Lengths::FULL, options.rounds, warm_up) };
    let mut backlog = Backlog::write(&server, lengths, options.batch)?;
    let warm_at = Instant::now() + warm_up;
    for workers in options.workers.iter().cycle().take_while(|_| Instant::now() < warm_at) {
        eprintln!("{} warms up with {workers} workers", server.name);
        backlog.round(*workers, &mut Rounds::default())?;
    }
    let mut all = vec![Rounds::default(); options.workers.len()];
    for round in 1..=rounds {
        for (workers, figures) in options.workers.iter().zip(&mut all) {
            eprintln!("{}, round {round} with {workers} workers", server.name);
            backlog.round(*workers, figures)?;
        }
    }
    Ok(all)
}

/// Returns the row of one figure, from its values on Ottla and on Kafka.
fn row(figure: &str, case: &str, spreads: [Option<Spread>; 2], goal: Option<f64>) -> Vec<Value> {
    let mut cells = vec![json!(figure), json!(case)];
    for spread in spreads {
        cells.push(json!(spread.map(|spread| rounded(spread.median))));
        cells.push(json!(spread.map(|spread| format!("{} to {}", rounded(spread.least), rounded(spread.most)))));
    }
    let ratio = spreads[0].zip(spreads[1]).map(|(ottla, kafka)| ottla.median / kafka.median);
    let judged = |(ratio, goal): (f64, f64)| format!("{goal:.2}: {}", if ratio <= goal { "met" } else { "missed" });
    cells.extend([json!(ratio.map(rounded)), json!(ratio.zip(goal).map(judged))]);
    cells
}
