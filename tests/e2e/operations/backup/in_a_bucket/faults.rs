//! Tests with lost, failed, hanging and late requests, and with runs that are killed or stalled.

use std::collections::HashSet;
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use harness::Broker;
use harness::connection::Connection;
use harness::http_proxy::{ProxiedRequest, response};

use super::super::{broker_with, fields, now_ms, values, write};
use super::place::Place;
use super::{assert_restores, source};

#[test(needs_tools)]
fn each_write_may_lose_its_response_and_arrive_again_much_later() {
    let (place, broker) = (Place::new(), source());
    let (seen, writes, reads) = (Mutex::new(HashSet::new()), Arc::new(Mutex::new(Vec::new())), AtomicUsize::new(0));
    let noted = Arc::clone(&writes);
    let lossy = place.through(move |request| {
        let mut whole = request.forward();
        if request.is("GET", "") {
            match reads.fetch_add(1, Ordering::Relaxed) % 5 {
                0 => whole = response(503, "<Error><Code>SlowDown</Code></Error>"),
                2 => whole.truncate(whole.len() - 9),
                _ => {}
            }
        } else if seen.lock().unwrap().insert((request.head.lines().next().unwrap().to_owned(), request.body.clone())) {
            noted.lock().unwrap().push(request);
            whole.clear();
        }
        whole
    });
    for run in 1..=3 {
        write(&broker, "orders", 0, &["more"]);
        assert_eq!(fields(&lossy.objects(&broker, "backup"), "summary", "run"), [run]);
    }
    assert_eq!((place.data_keys().len(), place.get(".lock")), (1, Vec::new()));
    writes.lock().unwrap().iter().rev().filter(|late| !late.is("", ".lock")).for_each(|late| drop(late.forward()));
    assert_restores(&place, &broker);
}

/// A command whose requests, except those for the lease, wait in a proxy.
struct StalledCommand {
    process: Child,
    resumed: Arc<OnceLock<()>>,
}

impl StalledCommand {
    /// Starts a command, and returns when its first request with `is_held` has arrived.
    fn start(
        place: &Place,
        broker: &Broker,
        words: &str,
        is_held: impl Fn(&ProxiedRequest) -> bool + Send + Sync + 'static,
    ) -> StalledCommand {
        let (reached, resumed) = (Arc::new(OnceLock::new()), Arc::new(OnceLock::new()));
        let (noted, awaited) = (Arc::clone(&reached), Arc::clone(&resumed));
        let stalling = place.through(move |request| {
            if !request.is("", ".lock") && (noted.get().is_some() || is_held(&request)) {
                noted.get_or_init(|| ());
                awaited.wait();
            }
            request.forward()
        });
        let process = stalling.against(broker, words).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut command = StalledCommand { process, resumed };
        if testkit::poll(testkit::PATIENCE, || reached.get()).is_none() {
            command.process.kill().unwrap();
            panic!("no request to hold: {:?}", std::io::read_to_string(command.process.stderr.take().unwrap()));
        }
        command
    }

    /// Lets the requests through, and checks that the command succeeds or reports the takeover.
    fn finish(mut self) {
        self.resumed.get_or_init(|| ());
        let error = std::io::read_to_string(self.process.stderr.take().unwrap()).unwrap();
        assert!(self.process.wait().unwrap().success() || error.contains("has taken over"), "{error}");
    }
}

impl Drop for StalledCommand {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The stalled run never renews its lease, and so never learns that the lease is lost. It resumes after the other run,
/// or just before the commit of that run.
#[test(needs_tools)]
fn a_run_that_stalls_at_any_step_and_loses_its_lease_damages_nothing() {
    let (place, broker) = (Place::new().with("OTTLA_S3_TIMEOUT_MS", "3600000"), source());
    let words = "backup --topic orders";
    place.objects(&broker, words);
    let (claim, commit) = (("PUT", "manifest", 0), ("PUT", "manifest", 1));
    let listings = [1, 2].map(|skipped| ("GET", "list-type", skipped));
    let steps =
        [claim, listings[0], ("PUT", ".batches", 0), ("PUT", "runs/", 0), commit, listings[1], ("DELETE", "", 0)];
    let stall_at = |(method, part, skipped): (&'static str, &'static str, usize)| {
        write(&broker, "orders", 0, &["more"]);
        let seen = AtomicUsize::new(0);
        StalledCommand::start(&place, &broker, words, move |request| {
            request.is(method, part) && seen.fetch_add(1, Ordering::Relaxed) == skipped
        })
    };
    for step in steps {
        for resumes_first in [true, false] {
            let stalled = stall_at(step);
            place.put(".lock", b"");
            let other = stall_at(commit);
            let order = if resumes_first { [stalled, other] } else { [other, stalled] };
            order.into_iter().for_each(StalledCommand::finish);
            assert_restores(&place, &broker);
        }
    }
    place.objects(&broker, words);
    assert_eq!(place.data_keys().len(), 1);
}

#[test(needs_tools)]
fn a_live_run_keeps_its_lease_and_a_killed_one_loses_it() {
    let (place, broker) = (Place::new().with("OTTLA_S3_TIMEOUT_MS", "15000"), source());
    place.objects(&broker, "backup");
    Connection::open(&broker).create_topic("young", 1);
    write(&broker, "young", 0, &["early"]);
    let until = now_ms();
    let running = StalledCommand::start(&place, &broker, "backup", |request| request.is("PUT", "runs/"));
    assert!(place.failure(&broker, "backup prune --execute").contains("another command is using"));
    assert_eq!(fields(&place.objects(&broker, "backup list"), "summary", "run"), [1]);
    drop(running);
    assert_eq!(fields(&place.objects(&broker, "backup"), "summary", "run"), [3]);
    assert_eq!(place.data_keys().len(), 2);
    // Run 3 is the next one after run 1, so its new topic may be older than the time.
    let target = broker_with(&[]);
    place.objects(&target, &format!("restore --until @{until}"));
    assert_eq!(values(&target, "young"), ["early"]);
}

#[test(needs_tools)]
fn a_failing_store_ends_a_command_and_is_not_taken_for_damage() {
    let (place, broker) = (Place::new(), source());
    place.objects(&broker, "backup");
    write(&broker, "orders", 0, &["second"]);
    let failing = |method: &'static str, part: &'static str, status| {
        place.through(move |request| if request.is(method, part) { response(status, "") } else { request.forward() })
    };
    let keys = place.keys();
    for part in [".batches", "runs/"] {
        assert!(failing("PUT", part, 507).failure(&broker, "backup").contains("the store is full"));
        assert_eq!(place.keys(), keys);
    }
    let error = failing("GET", ".batches", 403).failure(&broker, "backup verify");
    assert!(error.contains(".batches: a permission to read") && !error.contains("damaged"), "{error}");
    let silent = place.through(|_| OnceLock::<Vec<u8>>::new().wait().clone()).with("OTTLA_S3_TIMEOUT_MS", "1000");
    assert!(silent.failure(&broker, "backup").contains("did not respond within 1s"));
    place.objects(&broker, "backup");
    assert_restores(&failing("PUT", "", 507), &broker);
}
