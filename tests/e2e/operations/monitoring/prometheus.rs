//! A real Prometheus that scrapes the nodes of a test and evaluates packaged rules.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::Mutex;

use harness::tools::require;
use harness::{repository_path, unused_address};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::operations::http::exchange;

/// The length of all ranges in the queries of a test. It covers several scrapes.
pub const RANGE: &str = "5s";
/// The time between two scrapes, which is also their timeout. A node waits for a second if the coordinator of one of
/// its share partitions is down.
const SCRAPE_INTERVAL: &str = "1500ms";

/// A running Prometheus. Dropping the value kills it.
pub struct Prometheus {
    process: Child,
    address: String,
    home: TempDir,
    /// The names of the alerts that a fault has fired.
    fired: Mutex<BTreeSet<String>>,
}

/// Returns the command for `prometheus` or `promtool`. Ends the test as not run if the program is missing.
pub fn program(name: &str) -> Command {
    let installed = || repository().join("target/foreign/prometheus/usr/bin");
    let path = std::env::var_os("OTTLA_PROMETHEUS").map_or_else(installed, PathBuf::from).join(name);
    require(&path, &["--version"]);
    Command::new(path)
}

/// Returns the path of a file in `packaging/monitoring`.
pub fn packaged(name: &str) -> PathBuf {
    repository().join("packaging/monitoring").join(name)
}

fn repository() -> PathBuf {
    repository_path("")
}

impl Prometheus {
    /// Starts a Prometheus with the alert rules that scrapes the addresses of each job. It takes five seconds or more
    /// to begin.
    pub fn start(jobs: &[(&str, Vec<String>)]) -> Prometheus {
        Prometheus::start_with("alerts.yml", jobs)
    }

    /// Starts a Prometheus like [`Prometheus::start`], with the rules of the packaged `file` instead.
    pub fn start_with(file: &str, jobs: &[(&str, Vec<String>)]) -> Prometheus {
        let (home, address) = (tempfile::tempdir().unwrap(), unused_address());
        let rules = fs::read_to_string(packaged(file)).unwrap();
        fs::write(home.path().join(file), rules.lines().map(shortened).collect::<String>()).unwrap();
        let job =
            |(name, targets): &(&str, Vec<String>)| json!({"job_name": name, "static_configs": [{"targets": targets}]});
        let config = json!({
            "global": {"scrape_interval": SCRAPE_INTERVAL, "evaluation_interval": "250ms"},
            "rule_files": [file],
            "scrape_configs": jobs.iter().map(job).collect::<Vec<_>>(),
        });
        fs::write(home.path().join("prometheus.yml"), config.to_string()).unwrap();
        let process = program("prometheus")
            .current_dir(home.path())
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address", &address])
            .stderr(File::create(home.path().join("stderr")).unwrap())
            .spawn()
            .unwrap();
        Prometheus { process, address, home, fired: Mutex::default() }
    }

    /// Waits until Prometheus has scraped `targets` nodes twice, so that it has evaluated the rules for all of them.
    pub fn await_targets(&self, targets: usize) {
        let is_ready = || TcpStream::connect(&self.address).is_ok() && self.get("/-/ready").0 == 200;
        testkit::wait_until("Prometheus is ready", is_ready);
        testkit::wait_until("all nodes are scraped", || self.query("sum_over_time(up[1m]) > 1").len() == targets);
    }

    /// Returns the series that `expression` has now, each with its labels as `metric` and its `value`.
    pub fn query(&self, expression: &str) -> Vec<Value> {
        let encoded: String = expression.bytes().map(|byte| format!("%{byte:02X}")).collect();
        self.data(&format!("/api/v1/query?query={encoded}"))["result"].as_array().unwrap().clone()
    }

    /// Checks that `alerts` are silent for the nodes of `job`, and that all fire after `fault`. Returns its result.
    #[track_caller]
    pub fn assert_fired_by<T>(&self, job: &str, alerts: &[&str], fault: impl FnOnce() -> T) -> T {
        self.assert_fired_at(("job", job), alerts, fault)
    }

    /// Checks that no alert with a name in `alerts` and with `label` fires, and that each fires after `fault`. Returns
    /// the result of `fault`.
    #[track_caller]
    pub fn assert_fired_at<T>(&self, label: (&str, &str), alerts: &[&str], fault: impl FnOnce() -> T) -> T {
        for alert in alerts {
            assert_eventually!(self.firing(label, alert).is_none(), "{alert} fires without a fault");
        }
        let result = fault();
        for alert in alerts {
            let annotations = testkit::wait_for(&format!("{alert} fires"), || self.firing(label, alert));
            for text in ["summary", "description"].map(|name| annotations[name].as_str().unwrap_or_default()) {
                // Prometheus writes the errors of templates into the text. A missing label leaves a gap.
                let is_whole = !text.is_empty() && !["<", "  ", " ."].iter().any(|sign| text.contains(sign));
                assert!(is_whole, "{alert}: {annotations}");
            }
            self.fired.lock().unwrap().insert((*alert).to_owned());
        }
        result
    }

    /// Returns the names of the alerts that no call of [`Prometheus::assert_fired_by`] has covered.
    pub fn alerts_without_fault(&self) -> Vec<String> {
        let rules = self.data("/api/v1/rules");
        let rules = rules["groups"].as_array().unwrap().iter().flat_map(|group| group["rules"].as_array().unwrap());
        let names = rules.map(|rule| rule["name"].as_str().unwrap().to_owned());
        names.filter(|name| !self.fired.lock().unwrap().contains(name)).collect()
    }

    /// Returns the annotations of an alert if it fires with `value` in its `label`.
    pub fn firing(&self, (label, value): (&str, &str), name: &str) -> Option<Value> {
        let is_it = |alert: &&Value| {
            alert["state"] == "firing" && alert["labels"]["alertname"] == name && alert["labels"][label] == value
        };
        self.data("/api/v1/alerts")["alerts"].as_array().unwrap().iter().find(is_it).map(|it| it["annotations"].clone())
    }

    fn data(&self, path: &str) -> Value {
        let (status, body) = self.get(path);
        assert_eq!(status, 200, "{body}");
        serde_json::from_str::<Value>(&body).unwrap()["data"].take()
    }

    /// Sends a request in HTTP 1.0, whose response has no chunks and ends with the connection.
    fn get(&self, path: &str) -> (u16, String) {
        let (status, _, body) = exchange(&self.address, format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes());
        (status, body)
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        if std::thread::panicking() {
            let log = fs::read_to_string(self.home.path().join("stderr")).unwrap_or_default();
            eprintln!("--- stderr of Prometheus:\n{log}---");
        }
    }
}

/// Returns a line of the rules with a `for` of zero or a short range, and drops the `interval` of a group. The
/// thresholds stay as they are.
fn shortened(line: &str) -> String {
    if line.trim_start().starts_with("interval: ") {
        return String::new();
    }
    if let Some((indent, _)) = line.split_once("for: ").filter(|(indent, _)| indent.trim().is_empty()) {
        return format!("{indent}for: 0s\n");
    }
    let shortened_range =
        |part: &str| part.split_once(']').map_or(part.to_owned(), |(_, rest)| format!("{RANGE}]{rest}"));
    line.split('[').map(shortened_range).collect::<Vec<_>>().join("[") + "\n"
}
