//! A strict parser for the text format in which the broker returns its metrics to Prometheus. It was written from the
//! specification of the format.

use std::collections::{BTreeMap, BTreeSet};

/// A line of the metrics' text with one value: the name of the metric, its labels in order, and the value.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    pub name: String,
    pub labels: Vec<(String, String)>,
    pub value: f64,
}

/// The metrics that the broker returned to one HTTP request.
#[derive(Debug, Default)]
pub struct Exposition {
    /// The type (such as `counter`) and the help text of each metric, by name.
    pub metrics: BTreeMap<String, (String, String)>,
    pub samples: Vec<Sample>,
}

impl Exposition {
    /// Parses metrics in the text format of Prometheus. Panics at the first line that breaks a rule of the format.
    pub fn parse(text: &str) -> Exposition {
        assert!(text.ends_with('\n'), "the last line must end with a line feed");
        let (mut read, mut current, mut help) = (Exposition::default(), String::new(), None);
        for line in text.lines() {
            if let Some(rest) = line.strip_prefix("# HELP ") {
                let (name, words) = rest.split_once(' ').expect(line);
                assert!(help.replace((name.to_owned(), words.to_owned())).is_none(), "{line}");
            } else if let Some(rest) = line.strip_prefix("# TYPE ") {
                let (name, kind) = rest.split_once(' ').expect(line);
                let (of, words) = help.take().expect("HELP must come before TYPE");
                assert!(of == name && ["counter", "gauge", "histogram"].contains(&kind), "{line}");
                let before = read.metrics.insert(name.to_owned(), (kind.to_owned(), words));
                assert!(before.is_none(), "{name} must have a single group of lines");
                current = name.to_owned();
            } else {
                let sample = sample(line);
                let kind = &read.metrics.get(&current).expect(line).0;
                let suffix = sample
                    .name
                    .strip_prefix(&current)
                    .unwrap_or_else(|| panic!("expected a sample of {current}, got {line}"));
                assert!(suffix.is_empty() != (kind == "histogram"), "{line}");
                assert!(["", "_bucket", "_sum", "_count"].contains(&suffix), "{line}");
                read.samples.push(sample);
            }
        }
        read.check();
        read
    }

    fn check(&self) {
        let mut seen = BTreeSet::new();
        for sample in &self.samples {
            assert!(seen.insert(format!("{}{:?}", sample.name, sample.labels)), "a sample is there twice: {sample:?}");
        }
        for (name, (kind, _)) in &self.metrics {
            assert_eq!(
                name.ends_with("_total"),
                kind == "counter",
                "only counters end with _total, but {name} is a {kind}"
            );
            if kind == "histogram" {
                self.check_histogram(name);
            }
        }
    }

    /// Asserts that the buckets of the histogram `name` ascend, and that the last one equals the count.
    fn check_histogram(&self, name: &str) {
        let mut series: BTreeMap<String, Vec<(f64, f64)>> = BTreeMap::new();
        for bucket in self.samples.iter().filter(|sample| sample.name == format!("{name}_bucket")) {
            let (others, le): (Vec<_>, Vec<_>) = bucket.labels.iter().partition(|(label, _)| label != "le");
            let le = if le[0].1 == "+Inf" { f64::INFINITY } else { le[0].1.parse().unwrap() };
            series.entry(format!("{others:?}")).or_default().push((le, bucket.value));
        }
        for (labels, buckets) in series {
            assert!(buckets.is_sorted_by(|a, b| a.0 < b.0 && a.1 <= b.1), "{name} {labels}: {buckets:?}");
            let count = self.samples.iter().find(|sample| {
                sample.name == format!("{name}_count")
                    && format!("{:?}", sample.labels.iter().collect::<Vec<_>>()) == labels
            });
            let last = buckets.last().unwrap();
            assert_eq!((last.0, Some(last.1)), (f64::INFINITY, count.map(|count| count.value)), "{name} {labels}");
        }
    }

    /// Returns the value of the metric with this name and at least these labels, or `None` if there is none. Panics if
    /// several samples match.
    pub fn value(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let has = |sample: &&Sample| {
            sample.name == name
                && labels.iter().all(|(label, value)| sample.labels.iter().any(|(l, v)| l == label && v == value))
        };
        let found: Vec<&Sample> = self.samples.iter().filter(has).collect();
        assert!(found.len() <= 1, "expected at most one sample of {name} {labels:?}, got {found:?}");
        found.first().map(|sample| sample.value)
    }

    /// Returns the sum of the metric `name` over all its labels.
    pub fn sum(&self, name: &str) -> f64 {
        self.samples.iter().filter(|sample| sample.name == name).map(|sample| sample.value).sum()
    }
}

fn sample(line: &str) -> Sample {
    let name_len = line.find(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':').expect(line);
    let (name, mut rest) = line.split_at(name_len);
    assert!(name.starts_with(|c: char| c.is_ascii_alphabetic()), "{line}");
    let mut labels = Vec::new();
    if let Some(mut inner) = rest.strip_prefix('{') {
        loop {
            let (label, after) = inner.split_once("=\"").expect(line);
            assert!(label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_') && !label.is_empty(), "{line}");
            let (value, after) = quoted(after, line);
            labels.push((label.to_owned(), value));
            match after.split_at(1) {
                (",", more) => inner = more,
                ("}", more) => break rest = more,
                _ => panic!("{line}"),
            }
        }
    }
    let value = rest.strip_prefix(' ').expect(line).parse().expect(line);
    Sample { name: name.to_owned(), labels, value }
}

/// Parses the value of a label in `text`, up to its closing quote. Returns the value and the text after the quote.
/// `line` is the whole line for the error message.
fn quoted<'l>(text: &'l str, line: &str) -> (String, &'l str) {
    let mut value = String::new();
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return (value, &text[at + 1..]),
            '\\' => value.push(match chars.next().expect(line).1 {
                'n' => '\n',
                c @ ('\\' | '"') => c,
                _ => panic!("{line}"),
            }),
            c => value.push(c),
        }
    }
    panic!("a label's value has no closing quote: {line}");
}
