use super::cell::number;
use super::recorder::Recorder;
use super::results::{Outcome, Results, Server};
use super::{chart, page};
use crate::report::rounds::Rounds;

fn measured(figure: &str, values: &[f64], overload: Option<&str>) -> Outcome {
    let figures = [(figure.to_owned(), values.to_vec())].into();
    Outcome::Measured(Rounds { figures, overload: overload.map(str::to_owned) })
}

/// Returns results with a figure, an overload and a failure. All other cases are missing.
fn troubled() -> Results {
    let mut results = Results::default();
    results.warnings.push("A noisy run.".to_owned());
    results.insert("everyday", Server::Floor, measured("CPU us", &[52.0, 48.0], None));
    results.insert("everyday", Server::Ottla, measured("CPU us", &[90.0, 55.0, 60.0], None));
    results.insert("everyday", Server::Kafka, measured("CPU us", &[420.0], Some("all cores were busy")));
    results.insert("tls", Server::Ottla, measured("read", &[0.5], None));
    results.insert("tls", Server::Kafka, Outcome::Failed("offset 7 is missing ".repeat(9)));
    results
}

#[test]
fn the_page_shows_spreads_overloads_failures_and_missing_cases() {
    let page = page::markdown(&troubled());
    for line in [
        "> **A noisy run.**",
        "| CPU per record in all nodes, us | 50.0 (48.0 to 52.0) | 60.0 (55.0 to 90.0) | **overloaded** at 420 (420 to \
         420) | 1.20 | 7.00, overloaded |",
        "- In the case `everyday`, Kafka was overloaded: all cores were busy.",
        "| reading: CPU s per GB | not measured | 0.500 (0.500 to 0.500) | **failed** | - | - |",
    ] {
        assert!(page.lines().any(|found| found == line), "{line} is missing in\n{page}");
    }
    assert!(page.contains("Kafka failed: offset 7 is missing"));
    assert!(page.lines().all(|line| line.starts_with('|') || line.chars().count() <= 120));
}

#[test]
fn the_chart_shows_warnings_overloads_and_failures() {
    let chart = chart::svg(&troubled());
    for text in [">A noisy run.<", ">60.0<", ">420, overloaded<", ">failed<", ">not measured<"] {
        assert!(chart.contains(text), "{text} is missing in\n{chart}");
    }
}

#[test]
fn results_survive_their_json() {
    assert_eq!(Results::from_json(&troubled().to_json()).unwrap(), troubled());
    assert!(Results::from_json(r#"{"name": "speed", "rows": []}"#).is_err());
}

#[test]
fn a_server_that_fails_in_a_late_round_has_no_figures() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut recorder = Recorder::new(Results::default(), &[], file.path());
    let measure = |server, round| match (server, round) {
        (Server::Kafka, 2) => panic!("closed in round {round}"),
        (Server::Floor, 2) => Ok(vec![("read", 0.0)]),
        _ => Ok(vec![("read", round as f64 + 1.0)]),
    };
    recorder.in_turns("tls", &Server::ALL, 2, measure).unwrap();
    let saved = super::read(file.path()).unwrap();
    assert_eq!(saved.outcome("tls", Server::Ottla), Some(&measured("read", &[2.0, 3.0], None)));
    assert_eq!(saved.outcome("tls", Server::Kafka), Some(&Outcome::Failed("closed in round 2".to_owned())));
    assert!(matches!(saved.outcome("tls", Server::Floor), Some(Outcome::Failed(_))));
}

#[test]
fn figures_have_three_significant_digits() {
    let texts = [0.0079, 0.123_4, 0.999_9, 12.34, 99.99, 999.9, 12_045.6].map(number);
    assert_eq!(texts, ["0.00790", "0.123", "1.00", "12.3", "100", "1,000", "12,046"]);
}

#[test]
fn the_published_page_and_chart_are_those_of_the_published_results() {
    let results = Results::from_json(include_str!("../../../../docs/performance.json")).unwrap();
    let (page, chart) = (page::markdown(&results), chart::svg(&results));
    let advice = "run `ottla-bench headline --from docs/performance.json`";
    assert!(page == include_str!("../../../../docs/performance.md"), "{advice}");
    assert!(chart == include_str!("../../../../docs/performance.svg"), "{advice}");
    assert!(!page.contains('{'), "a text names a fact that the run lacks");
}
