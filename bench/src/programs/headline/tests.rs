use super::curve::{Curve, Ladder};
use super::runner::{Overload, Runner};
use super::server::Server;
use super::{chart, page};
use crate::load::rate_step::step::Point;
use crate::results::{Figures, Outcome, Recorder, Results, json};

fn measured(figure: &str, values: &[f64], overload: Option<&str>) -> Outcome {
    let mut figures = Figures::default();
    values.iter().for_each(|&value| figures.add(figure, "", value));
    figures.overload = overload.map(str::to_owned);
    Outcome::Measured(figures)
}

/// Returns results with a figure, an overload and a failure. All other cases are missing.
fn troubled() -> Results {
    let mut results = Results::default();
    results.warnings.push("A noisy run.".to_owned());
    results.insert("everyday", Server::Floor.name(), measured("CPU us", &[52.0, 48.0], None));
    results.insert("everyday", Server::Ottla.name(), measured("CPU us", &[90.0, 55.0, 60.0], None));
    results.insert("everyday", Server::Kafka.name(), measured("CPU us", &[420.0], Some("all cores were busy")));
    results.insert("tls", Server::Ottla.name(), measured("read", &[0.5], None));
    results.insert("tls", Server::Kafka.name(), Outcome::Failed("offset 7 is missing ".repeat(9)));
    results.insert("keyed", Server::Kafka.name(), Outcome::Failed("no disk".to_owned()));
    results
}

/// Returns the curve of a server that takes 0.9 cores and carries `capacity` records a second. Its second step stalls.
fn curve(capacity: u64, client_cores: f64) -> Curve {
    let mut count = 0;
    let step = |rate| {
        count += 1;
        let ms = if rate > capacity || count == 2 { 300.0 } else { 8.0 };
        Ok(Point { per_second: rate as f64, p50_ms: ms / 2.0, p99_ms: ms, server_cores: 0.9, client_cores })
    };
    Curve::climb(Ladder { first: 1_000, doublings: 8, bisections: 2 }, step).unwrap()
}

#[test]
fn a_curve_outlasts_a_disturbed_step_and_narrows_down_the_limit() {
    let rates: Vec<u64> = curve(6_000, 0.5).0.iter().map(|point| point.per_second as u64).collect();
    assert_eq!(rates, [1_000, 2_000, 2_000, 4_000, 8_000, 8_000, 5_700, 6_800, 6_800]);
}

#[test]
fn stalls_end_a_curve_only_at_two_rates_in_a_row() {
    let step = |rate| {
        let p99_ms = if [1_000, 4_000, 8_000].contains(&rate) { 90.0 } else { 8.0 };
        Ok(Point { per_second: rate as f64, p50_ms: 4.0, p99_ms, server_cores: 0.5, client_cores: 0.5 })
    };
    let curve = Curve::climb(Ladder { first: 1_000, doublings: 8, bisections: 0 }, step).unwrap();
    assert_eq!([curve.highest(), curve.limit()].map(|point| point.unwrap().per_second), [2_000.0, 4_000.0]);
}

#[test]
fn a_rate_that_the_clients_limit_is_a_lower_bound_and_the_base_of_no_ratio() {
    for (ottla, kafka, cells) in [
        (curve(8_000, 0.5), curve(4_000, 0.5), "| 8,000 | 4,000 | 2.00 |"),
        (curve(8_000, 1.1), curve(4_000, 0.5), "| at least 8,000 | 4,000 | at least 2.00 |"),
        (curve(8_000, 1.1), curve(4_000, 1.1), "| at least 8,000 | at least 4,000 | - |"),
        (curve(u64::MAX, 0.5), curve(0, 0.5), "| at least 256,000 | **overloaded** | - |"),
    ] {
        let mut results = Results::default();
        results.facts.insert("build".to_owned(), "release".to_owned());
        results.insert("rate-java", Server::Ottla.name(), Outcome::Measured(ottla.to_figures()));
        results.insert("rate-java", Server::Kafka.name(), Outcome::Measured(kafka.to_figures()));
        let tables = page::tables(&results);
        assert!(tables.contains(cells) && tables.contains("| Ottla (release) | Kafka | Ottla / Kafka |"), "{tables}");
    }
}

#[test]
fn the_page_shows_spreads_overloads_failures_and_missing_cases() {
    let page = page::markdown(&troubled());
    for line in [
        "> **A noisy run.**",
        "| CPU per record in all nodes, us | 50.0 (48.0 to 52.0) | 60.0 (55.0 to 90.0) | **overloaded** at 420 | \
         1.20 | - |",
        "- In the case `everyday`, Kafka was overloaded: all cores were busy.",
        "| reading: CPU s per GB | 0.500 | **failed** | - |",
    ] {
        assert!(page.lines().any(|found| found == line), "{line} is missing in\n{page}");
    }
    assert!(page.contains("Kafka failed: offset 7 is missing"));
    assert!(page.lines().all(|line| line.starts_with('|') || line.chars().count() <= 120));
}

#[test]
fn the_chart_shows_warnings_overloads_and_failures() {
    let chart = chart::svg(&troubled());
    for text in [">A noisy run.<", ">60.0<", ">overloaded<", ">failed<", ">not measured<"] {
        assert!(chart.contains(text), "{text} is missing in\n{chart}");
    }
}

#[test]
fn a_server_that_fails_in_a_late_round_has_no_figures() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut recorder = Recorder::new(Some(file.path().to_owned()), None);
    let mut runner = Runner { recorder: &mut recorder, only: &[] };
    let measure = |server, round| match (server, round) {
        (Server::Kafka, 2) => panic!("closed in round {round}"),
        (Server::SecondBuild, 1) => anyhow::bail!(Overload("behind".to_owned())),
        (Server::Floor, 2) => Ok(Figures::of([("read", "", 0.0)])),
        _ => Ok(Figures::of([("read", "", round as f64 + 1.0)])),
    };
    runner.in_turns("start", &Server::ALL, 2, measure).unwrap();
    let saved = json::decode(&std::fs::read_to_string(file.path()).unwrap()).unwrap();
    assert_eq!(saved.outcome("start", Server::Ottla.name()), Some(&measured("read", &[2.0, 3.0], None)));
    assert_eq!(saved.outcome("start", Server::Kafka.name()), Some(&Outcome::Failed("closed in round 2".to_owned())));
    assert_eq!(saved.failures(), 2, "an overload is no failure");
    assert!(matches!(saved.outcome("start", Server::Floor.name()), Some(Outcome::Failed(_))));
}

#[test]
fn the_published_page_and_chart_are_those_of_the_published_results() {
    let results = json::decode(include_str!("../../../../docs/reference/performance.json")).unwrap();
    let (page, chart) = (page::markdown(&results), chart::svg(&results));
    let advice = "run `ottla-bench headline --from docs/reference/performance.json`";
    assert!(page == include_str!("../../../../docs/reference/performance.md"), "{advice}");
    assert!(chart == include_str!("../../../../docs/reference/performance.svg"), "{advice}");
    assert!(!page.contains('{'), "a text names a fact that the run lacks");
}
