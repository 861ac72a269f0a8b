//! Writes the results of a run as the Markdown of docs/performance.md.

use super::cell::{Cell, number};
use super::contents::{INTRODUCTION, MACHINE, METHOD, Row, SECTIONS, Section};
use super::results::{Outcome, Results, Server};

const COLUMNS_MAX: usize = 120;

/// Returns the whole page.
pub fn markdown(results: &Results) -> String {
    let mut blocks = vec![
        "# Performance".to_owned(),
        "<!-- `ottla-bench headline` writes this page. Its texts are in bench/src/programs/headline/contents.rs. -->"
            .to_owned(),
    ];
    blocks.extend(results.warnings.iter().map(|warning| wrapped("> ", "> ", &format!("**{warning}**"))));
    blocks.push("![The main figures of the tables below, as bars](performance.svg)".to_owned());
    blocks.extend(paragraphs(results, INTRODUCTION));
    for section in SECTIONS {
        blocks.push(format!("## {}", section.title));
        blocks.extend(paragraphs(results, section.text));
        blocks.push(table(results, section));
        blocks.extend(troubles(results, section));
    }
    let facts =
        MACHINE.iter().filter_map(|(label, fact)| Some(format!("\n| {label} | {} |", results.facts.get(*fact)?)));
    let method: Vec<String> = METHOD.iter().map(|item| wrapped("- ", "  ", &results.fill(item))).collect();
    blocks.extend([
        "## Machine".to_owned(),
        format!("| | |\n|---|---|{}", facts.collect::<String>()),
        "## Method".to_owned(),
        results.fill("    {command}"),
        "[performance.json](performance.json) has every round, and [bench/README.md](../bench/README.md#headline) the \
         options."
            .to_owned(),
        method.join("\n"),
    ]);
    blocks.join("\n\n") + "\n"
}

/// Returns the tables of the sections that have results, for a trial of single cases.
pub fn tables(results: &Results) -> String {
    let has_run = |row: &Row| Server::ALL.iter().any(|&server| results.outcome(row.case, server).is_some());
    let sections = SECTIONS.iter().filter(|section| section.rows.iter().any(has_run));
    let blocks = sections.flat_map(|section| {
        [format!("## {}", section.title), table(results, section)].into_iter().chain(troubles(results, section))
    });
    results.warnings.iter().cloned().chain(blocks).collect::<Vec<_>>().join("\n\n")
}

fn paragraphs(results: &Results, texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| wrapped("", "", &results.fill(text))).collect()
}

fn table(results: &Results, section: &Section) -> String {
    let line = |[label, floor, ottla, kafka, of_floor, of_ottla]: [&str; 6]| match section.has_floor {
        true => format!("| {label} | {floor} | {ottla} | {kafka} | {of_floor} | {of_ottla} |"),
        false => format!("| {label} | {ottla} | {kafka} | {of_ottla} |"),
    };
    let mut lines = vec![
        line(["", "floor", "Ottla", "Kafka", "Ottla / floor", "Kafka / Ottla"]),
        line(["---"; 6]).replace(' ', ""),
    ];
    for row in section.rows {
        let [floor, ottla, kafka] = Server::ALL.map(|server| Cell::of(results, row.case, row.figure, server));
        lines.push(line([
            row.label,
            &text(floor),
            &text(ottla),
            &text(kafka),
            &ratio(ottla, floor),
            &ratio(kafka, ottla),
        ]));
    }
    lines.join("\n")
}

fn text(cell: Cell) -> String {
    match cell {
        Cell::Measured(spread) => {
            format!("{} ({} to {})", number(spread.median), number(spread.least), number(spread.most))
        }
        Cell::Overloaded(spread) => format!("**overloaded** at {}", text(Cell::Measured(spread))),
        Cell::Failed => "**failed**".to_owned(),
        Cell::Missing => "not measured".to_owned(),
    }
}

fn ratio(cell: Cell, base: Cell) -> String {
    let Some((above, below)) = cell.spread().zip(base.spread()) else { return "-".to_owned() };
    let ratio = number(above.median / below.median);
    if matches!((cell, base), (Cell::Measured(_), Cell::Measured(_))) { ratio } else { format!("{ratio}, overloaded") }
}

/// Returns a list with the reason for each failure and overload in a section; `None` if it has none.
fn troubles(results: &Results, section: &Section) -> Option<String> {
    let mut cases: Vec<&str> = section.rows.iter().map(|row| row.case).collect();
    cases.dedup();
    let trouble = |case: &str, server: Server| {
        let (what, reason) = match results.outcome(case, server)? {
            Outcome::Failed(reason) => ("failed", reason),
            Outcome::Measured(rounds) => ("was overloaded", rounds.overload.as_ref()?),
        };
        Some(wrapped("- ", "  ", &format!("In the case `{case}`, {} {what}: {reason}.", server.name())))
    };
    let items: Vec<String> =
        cases.iter().flat_map(|case| Server::ALL.map(|server| trouble(case, server))).flatten().collect();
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
