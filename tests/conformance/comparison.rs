//! Compares the responses of Kafka and Ottla to equal requests, and collects the differences that `differences.txt`
//! does not list.

use std::fmt::Write as _;

use crate::differences::{ListedDifference, listed};

/// The result of comparing Kafka and Ottla: the numbers of compared responses and of differences, and the differences
/// that `differences.txt` does not list.
pub struct Comparison {
    area: &'static str,
    cases: usize,
    differing: usize,
    listed: Vec<ListedDifference>,
    complaints: Vec<String>,
    prints: bool,
    filter: Option<String>,
}

impl Comparison {
    /// Creates an empty result for one part of the comparison, `requests` or `tools`. The names of all its cases begin
    /// with the word `area`.
    pub fn new(area: &'static str) -> Comparison {
        let filter = std::env::var("OTTLA_CASES").ok();
        Comparison {
            area,
            cases: 0,
            differing: 0,
            listed: listed(area),
            complaints: Vec::new(),
            prints: std::env::var_os("OTTLA_LIST_DIFFERENCES").is_some(),
            filter,
        }
    }

    /// Returns whether the test compares the responses to the request with the name `case`: the variable `OTTLA_CASES`
    /// must be part of the name or be missing.
    pub fn wants(&self, case: &str) -> bool {
        self.filter.as_ref().is_none_or(|filter| case.contains(filter))
    }

    /// Returns whether the test sends the list of requests whose names begin with `start`. It skips the list if the
    /// variable `OTTLA_CASES` contains a colon and names another one.
    pub fn wants_list(&self, start: &str) -> bool {
        let others = |filter: &String| filter.contains(':') && !filter.starts_with(start);
        !self.filter.as_ref().is_some_and(others)
    }

    /// Compares the responses of Kafka and Ottla to the request with the name `case`. A difference makes the test fail
    /// at the end, unless `differences.txt` lists it.
    pub fn judge(&mut self, case: &str, kafka: &str, ottla: &str) {
        self.cases += 1;
        if kafka == ottla {
            return;
        }
        self.differing += 1;
        let difference = format!("{case}\n{}", diff(kafka, ottla));
        if self.prints {
            eprintln!("{difference}");
        }
        // `count` calls `covers` for every entry, because each entry remembers that it was needed.
        let covered = self.listed.iter().filter(|listed| listed.covers(case)).count() > 0;
        if !covered {
            self.complaints.push(difference);
        }
    }

    /// Prints the numbers of compared responses and of differences. Fails if a difference isn't listed in
    /// `differences.txt`, or if a listed difference no longer exists.
    pub fn finish(self) {
        eprintln!(
            "{}: {} compared, {} differ, {} of them not listed",
            self.area,
            self.cases,
            self.differing,
            self.complaints.len()
        );
        assert!(
            self.complaints.is_empty(),
            "differences that are not listed (K: Kafka, O: Ottla):\n{}",
            self.complaints.join("\n")
        );
        let stale: Vec<_> = self.listed.iter().filter_map(ListedDifference::stale).collect();
        assert!(self.filter.is_some() || stale.is_empty(), "{}", stale.join("\n"));
    }
}

/// Returns the lines in which two responses differ, marked by broker, with the last equal line before them.
fn diff(kafka: &str, ottla: &str) -> String {
    let (kafka, ottla): (Vec<_>, Vec<_>) = (kafka.lines().collect(), ottla.lines().collect());
    let mut text = String::new();
    let (mut k, mut o) = (0, 0);
    while k < kafka.len() || o < ottla.len() {
        if k < kafka.len() && o < ottla.len() && kafka[k] == ottla[o] {
            (k, o) = (k + 1, o + 1);
            continue;
        }
        let (next_k, next_o) = resync(&kafka[k..], &ottla[o..]);
        if k > 0 {
            let _ = writeln!(text, "    = {}", kafka[k - 1]);
        }
        let lines =
            |letter, lines: &[&str]| lines.iter().map(|line| format!("    {letter} {line}\n")).collect::<String>();
        text += &lines('K', &kafka[k..k + next_k]);
        text += &lines('O', &ottla[o..o + next_o]);
        (k, o) = (k + next_k, o + next_o);
    }
    text
}

/// Returns the numbers of lines to skip in Kafka's and in Ottla's text, so that both continue with an equal line.
/// Without such a line these are the lengths of the texts.
fn resync(kafka: &[&str], ottla: &[&str]) -> (usize, usize) {
    let (kafka_len, ottla_len) = (kafka.len(), ottla.len());
    for total in 1..kafka_len + ottla_len {
        for (skip, line) in kafka.iter().enumerate().take(total + 1).skip(total.saturating_sub(ottla_len)) {
            if ottla.get(total - skip) == Some(line) {
                return (skip, total - skip);
            }
        }
    }
    (kafka_len, ottla_len)
}
