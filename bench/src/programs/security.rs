//! The program `security`: measures what logins, ACLs and quotas cost a broker.

mod acls;
mod failed_login_timing;
mod figure;
mod logins;
mod throttled_clients;

use std::path::PathBuf;

use anyhow::Result;
use serde_json::{Value, json};

use crate::report::{Report, ReportOutputs, rounded};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;
use figure::Figure;

const COLUMNS: &[&str] = &["case", "server", "unit", "median", "lowest", "highest", "of kafka", "runs"];

/// The settings of all measured brokers: a listener with SCRAM, and rules that decide only about topics that have some.
const SETTINGS: [&str; 6] = [
    // The delay would hide how long the broker needs to refuse a client.
    "connection.failed.authentication.delay.ms=0",
    "sasl.enabled.mechanisms=SCRAM-SHA-512",
    "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
    "log.segment.delete.delay.ms=0",
];

/// The options of the program `security`.
pub struct Options {
    /// The number of times that each case runs on each server. With more than two, the first one only warms the servers
    /// up.
    pub rounds: usize,
    /// The directory of an unpacked Apache Kafka, which is started and measured too; `None` to measure only Ottla.
    pub kafka: Option<PathBuf>,
}

/// The figures of all runs of one case on one server.
struct Line {
    case: &'static str,
    unit: &'static str,
    server: String,
    figures: Vec<f64>,
}

/// Measures all servers in turn, and returns the table of the CPU times.
pub fn run(setup: &Setup, options: &Options, outputs: &ReportOutputs) -> Result<Report> {
    let mut brokers = vec![Broker::start_beside(setup, None, "SASL_PLAINTEXT", &SETTINGS)?];
    if let Some(dist) = &options.kafka {
        brokers.push(Broker::start_beside(setup, Some(dist), "SASL_PLAINTEXT", &SETTINGS)?);
    }
    let mut lines = Vec::new();
    for round in 0..options.rounds {
        for broker in &brokers {
            let server = MeasuredServer::of(broker)?;
            let mut figures = logins::measure(&server, broker.second_listener()?)?;
            figures.extend(failed_login_timing::measure(broker.second_listener()?)?);
            figures.extend(acls::measure(&server)?);
            figures.extend(throttled_clients::measure(&server)?);
            figures.into_iter().for_each(|figure| add(&mut lines, &server, figure));
        }
        eprintln!("round {}/{}", round + 1, options.rounds);
        outputs.keep(&report(&lines, options.rounds))?;
    }
    Ok(report(&lines, options.rounds))
}

fn add(lines: &mut Vec<Line>, server: &MeasuredServer, (case, unit, figure): Figure) {
    match lines.iter_mut().find(|line| line.case == case && line.server == server.name) {
        Some(line) => line.figures.push(figure),
        None => lines.push(Line { case, unit, server: server.name.clone(), figures: vec![figure] }),
    }
}

fn report(lines: &[Line], rounds: usize) -> Report {
    let mut report = Report::new("security", COLUMNS).plotted(&["case", "unit"], "server", "median");
    let counted = |line: &Line| {
        let mut figures = line.figures[usize::from(rounds > 2 && line.figures.len() > 1)..].to_vec();
        figures.sort_by(f64::total_cmp);
        figures
    };
    let median = |line: &Line| counted(line)[counted(line).len() / 2];
    for line in lines {
        let is_kafkas = |other: &&Line| other.case == line.case && other.server == "kafka" && line.server != "kafka";
        let of_kafka = lines.iter().find(is_kafkas).map_or(Value::Null, |kafka| rounded(median(line) / median(kafka)));
        report.add(vec![
            json!(line.case),
            json!(line.server),
            json!(line.unit),
            rounded(median(line)),
            rounded(counted(line)[0]),
            rounded(counted(line)[counted(line).len() - 1]),
            of_kafka,
            json!(line.figures.len()),
        ]);
    }
    report
}
