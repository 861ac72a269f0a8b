//! The state that all actors of a cluster's life share.

use std::fmt::{Display, Write as _};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use client::{Client, ClientConfig};
use harness::tools::run;
use harness::{PATIENCE, ottla_binary};

use super::model::Model;
use super::site::{MACHINES, listener};

/// The number of events that are shown before a broken promise.
const EVENTS_SHOWN: usize = 15;
/// The longest time without a write beside one harmed node. The manual allows 10 s, and the client 5 s more for a
/// silent machine. The rest is for a busy test machine.
const OUTAGE_MAX: Duration = Duration::from_secs(30);

/// One run of the campaign.
pub struct Life {
    pub seed: u64,
    began: Instant,
    model: Mutex<Model>,
    events: Mutex<Vec<String>>,
    /// The broken promises, each with the report of its first breach.
    broken: Mutex<Vec<(String, String)>>,
    /// `true` once writers and operators are to stop.
    pub is_quiet: AtomicBool,
    /// `true` once the readers are to stop too.
    pub is_over: AtomicBool,
    /// The topics for which `ottla topic delete --now` has failed.
    pub failed_removals: Mutex<Vec<String>>,
}

impl Life {
    pub fn new(seed: u64) -> Life {
        let (model, events, broken, is_quiet, is_over, failed_removals) = Default::default();
        Life { seed, began: Instant::now(), model, events, broken, is_quiet, is_over, failed_removals }
    }

    pub fn model(&self) -> MutexGuard<'_, Model> {
        self.model.lock().unwrap()
    }

    pub fn is_quiet(&self) -> bool {
        self.is_quiet.load(Relaxed)
    }

    pub fn is_over(&self) -> bool {
        self.is_over.load(Relaxed)
    }

    /// Adds an event to the history.
    pub fn note(&self, event: impl Display) {
        let line = format!("{:7.1} s  {:.400}", self.began.elapsed().as_secs_f64(), event.to_string().trim_end());
        if harness::keeps() {
            eprintln!("{line}");
        }
        self.events.lock().unwrap().push(line);
    }

    /// Notes a broken promise if `checked` is an error. The run continues, so that it can find further ones.
    pub fn expect(&self, promise: impl Display, checked: Result<(), String>) {
        let Err(seen) = checked else { return };
        let (promise, mut broken) = (promise.to_string(), self.broken.lock().unwrap());
        // Repetitions would push the causes of other breaches out of their histories.
        if broken.iter().all(|(known, _)| *known != promise) {
            let report = format!("{}\nbroken: {promise}: {seen:.1500}", self.recent_events());
            self.note(format!("broken: {promise}: {seen}"));
            broken.push((promise, report));
        }
    }

    /// Fails the test if a promise was broken.
    pub fn conclude(&self) {
        let broken = self.broken.lock().unwrap();
        eprintln!("{} events in {:.0?}; {}", self.events.lock().unwrap().len(), self.began.elapsed(), self.model());
        let mut report = String::new();
        broken.iter().take(5).for_each(|(_, one)| writeln!(report, "{one}\n").unwrap());
        assert!(broken.is_empty(), "{} broken promises with OTTLA_SEED={}:\n{report}", broken.len(), self.seed);
    }

    /// Runs `ottla` against the cluster, and notes the command with its result. Returns stdout, or stderr as the error.
    pub fn ottla(&self, line: &str) -> Result<String, String> {
        self.ottla_with_warnings(line).map(|[stdout, _]| stdout)
    }

    /// Runs `ottla` like [`Life::ottla`], and returns stdout and stderr.
    pub fn ottla_with_warnings(&self, line: &str) -> Result<[String; 2], String> {
        let (began, result) = (self.began.elapsed().as_secs_f64(), both_outputs(&bootstrap(), line));
        self.note(format!("`{line}` from {began:.1} s: {}", result.as_ref().err().map_or("done", String::as_str)));
        result
    }

    /// Waits until a record of each partition of `orders` is acknowledged that was sent after this call.
    pub fn await_progress(&self, beside: impl Display) {
        let wanted = self.model().rounds + 2;
        let reached = testkit::poll(OUTAGE_MAX, || (self.model().rounds >= wanted).then_some(()));
        self.expect(
            format!("producers continue beside {beside}"),
            reached.ok_or(format!("no round in {OUTAGE_MAX:?}")),
        );
    }

    /// Repeats `attempt` until it succeeds, as an operator would. A promise is broken if that takes too long.
    pub fn insist(&self, promise: impl Display, attempt: impl FnMut() -> Result<(), String>) {
        self.expect(promise, testkit::poll_ok(PATIENCE, attempt));
    }

    fn recent_events(&self) -> String {
        let events = self.events.lock().unwrap();
        events[events.len().saturating_sub(EVENTS_SHOWN)..].join("\n")
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("the last events with OTTLA_SEED={}:\n{}", self.seed, self.recent_events());
        }
    }
}

/// Pauses an actor between two steps, while the tasks of its client continue.
pub async fn pace(pause: Duration) {
    tokio::task::spawn_blocking(move || testkit::pass_time(pause, "the pace of an actor")).await.unwrap();
}

/// Returns the addresses of all machines, with or without a node.
pub fn bootstrap() -> String {
    (1..=MACHINES as i32).map(listener).collect::<Vec<_>>().join(",")
}

/// Runs `ottla` with the words of `line`. Returns stdout, or stdout and stderr as the error.
pub fn ottla_at(bootstrap: &str, line: &str) -> Result<String, String> {
    both_outputs(bootstrap, line).map(|[stdout, _]| stdout)
}

fn both_outputs(bootstrap: &str, line: &str) -> Result<[String; 2], String> {
    let ended = run(Command::new(ottla_binary()).args(line.split(' ')).args(["--bootstrap", bootstrap]), b"");
    let [stdout, stderr] = [&ended.stdout, &ended.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    // The other codes are those of a wrong command line and of a panic.
    assert!(matches!(ended.status.code(), Some(0 | 1 | 3 | 4)), "`{line}` ended with {}: {stderr}", ended.status);
    if ended.status.success() { Ok([stdout, stderr]) } else { Err(stderr + &stdout) }
}

/// Returns a client with the time-outs that docs/reference/guarantees.md advises.
pub async fn connect(bootstrap: &str) -> Client {
    let config = ClientConfig {
        connect_timeout: Duration::from_secs(2),
        request_timeout: Duration::from_secs(5),
        metadata_max_age: Duration::from_secs(2),
        ..ClientConfig::default()
    };
    let began = Instant::now();
    loop {
        match Client::connect_with(bootstrap, config.clone()).await {
            Ok(client) => return client,
            Err(error) => assert!(began.elapsed() < PATIENCE, "no node takes a client: {error}"),
        }
        pace(config.retry_backoff_max).await;
    }
}
