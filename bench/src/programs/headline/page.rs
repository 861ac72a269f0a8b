//! Writes the results of a run as the Markdown of docs/reference/performance.md.

use std::collections::BTreeSet;

use super::cell;
use super::contents::{CURVES, CurveCase, HIGHEST_RATE, INTRODUCTION, MACHINE, METHOD, SECTIONS, STEPS, Section};
use super::curve::{BUSY_CORES, Curve};
use super::server::Server;
use crate::results::table::Table;
use crate::results::{Results, number};

const COLUMNS_MAX: usize = 120;

/// Returns the whole page.
pub fn markdown(results: &Results) -> String {
    let mut blocks = vec![
        "# Performance".to_owned(),
        "<!-- `ottla-bench headline` writes this page. Its texts are in bench/src/programs/headline/contents.rs. -->"
            .to_owned(),
    ];
    blocks.extend(results.warnings.iter().map(|warning| wrapped("> ", "> ", &format!("**{warning}**"))));
    blocks.push("![The main figures as bars, and latency against rate as curves](performance.svg)".to_owned());
    blocks.extend(paragraphs(results, INTRODUCTION));
    for section in SECTIONS {
        blocks.push(format!("## {}", section.title));
        blocks.extend(paragraphs(results, section.text));
        blocks.push(table(results, section));
        blocks.extend(notes(results, section));
    }
    blocks.push("## Steps of the curves".to_owned());
    blocks.extend(paragraphs(results, STEPS));
    blocks.extend(CURVES.iter().filter_map(|case| steps(results, case)));
    let facts =
        MACHINE.iter().filter_map(|(label, fact)| Some(format!("\n| {label} | {} |", results.facts.get(*fact)?)));
    let method: Vec<String> = METHOD.iter().map(|item| wrapped("- ", "  ", &results.fill(item))).collect();
    blocks.extend([
        "## Machine".to_owned(),
        format!("| | |\n|---|---|{}", facts.collect::<String>()),
        "## Method".to_owned(),
        results.fill("    {command}"),
        "[performance.json](performance.json) has every round, and `bench/README.md` the options.".to_owned(),
        method.join("\n"),
    ]);
    blocks.join("\n\n") + "\n"
}

/// Returns the tables of the sections that have results, for a trial of single cases.
pub fn tables(results: &Results) -> String {
    let sections = SECTIONS.iter().filter(|section| !Server::measured_in(results, &section.cases()).is_empty());
    let blocks = sections.flat_map(|section| {
        [format!("## {}", section.title), table(results, section)].into_iter().chain(notes(results, section))
    });
    results
        .warnings
        .iter()
        .cloned()
        .chain(blocks)
        .chain(CURVES.iter().filter_map(|case| steps(results, case)))
        .collect::<Vec<_>>()
        .join("\n\n")
}

fn paragraphs(results: &Results, texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| wrapped("", "", &results.fill(text))).collect()
}

fn table(results: &Results, section: &Section) -> String {
    let mut servers = Server::measured_in(results, &section.cases());
    let mut pairs = vec![(Server::Ottla, Server::Floor), (Server::Kafka, Server::Ottla)];
    if section.rows.iter().any(|row| row.figure == HIGHEST_RATE) {
        // The rates of the floor only double, so its highest one compares with no other.
        servers.retain(|&server| server != Server::Floor);
        pairs = vec![(Server::Ottla, Server::Kafka)];
    }
    pairs.retain(|(above, below)| servers.contains(above) && servers.contains(below));
    let ratios = pairs.iter().map(|(above, below)| format!("{} / {}", above.name(), below.name()));
    let mut table = Table::new("", servers.iter().map(|&server| server.label(results)).chain(ratios));
    for row in section.rows.iter().filter(|row| !Server::measured_in(results, &[row.case]).is_empty()) {
        let cell = |server| cell::of(results, row.case, row.figure, server);
        let ratios = pairs.iter().map(|&(above, below)| cell(above).ratio(cell(below)));
        table.row(row.label, servers.iter().map(|&server| cell(server).markdown()).chain(ratios));
    }
    table.compact()
}

/// Returns the table with the p99 of every step of one kind of clients; `None` if they have no curve.
fn steps(results: &Results, case: &CurveCase) -> Option<String> {
    let labelled = |server: Server| Some((server.label(results), Curve::of(results, case.name, server)?));
    let (labels, curves): (Vec<String>, Vec<Curve>) = Server::ALL.into_iter().filter_map(labelled).unzip();
    let mut table = Table::new(&format!("{}: records a second", case.title), labels);
    let rates: BTreeSet<u64> = curves.iter().flat_map(|curve| &curve.0).map(|point| point.per_second as u64).collect();
    for rate in rates {
        let tries = |curve: &Curve| {
            let points = curve.0.iter().filter(|point| point.per_second as u64 == rate);
            points.map(|point| number(point.p99_ms)).collect::<Vec<_>>().join("; ")
        };
        table.row(&number(rate as f64), curves.iter().map(tries));
    }
    let limit = |curve: &Curve| {
        let Some(point) = curve.limit() else { return "not reached".to_owned() };
        let side = if curve.is_limited_by_clients() {
            "clients"
        } else if point.server_cores > BUSY_CORES {
            "server"
        } else {
            "unclear"
        };
        format!("**{side}** ({:.2}, {:.2})", point.server_cores, point.client_cores)
    };
    table.row("the limit (cores of the server, of the clients)", curves.iter().map(limit));
    (!curves.is_empty()).then(|| table.compact())
}

/// Returns a list with the reason for each failure and overload in a section; `None` if it has none.
fn notes(results: &Results, section: &Section) -> Option<String> {
    let cases = section.cases();
    let note = |case: &str, server: Server| {
        Some(wrapped("- ", "  ", &results.outcome(case, server.name())?.note(case, &server.label(results))?))
    };
    let items: Vec<String> =
        cases.iter().flat_map(|case| Server::ALL.map(|server| note(case, server))).flatten().collect();
    (!items.is_empty()).then(|| items.join("\n"))
}

/// Breaks `text` into lines, of which the first begins with `first` and the others with `others`.
fn wrapped(first: &str, others: &str, text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= COLUMNS_MAX => {
                *line += &format!(" {word}")
            }
            Some(_) => lines.push(format!("{others}{word}")),
            None => lines.push(format!("{first}{word}")),
        }
    }
    lines.join("\n")
}
