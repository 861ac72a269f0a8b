//! Tests that a request of each kind costs the broker no more instructions than a limit. Callgrind counts them, and
//! other load on the machine hardly changes the result.
//!
//! One process serves a few requests of every kind. Then, for each kind, another process serves more requests of it,
//! and the difference is their cost. System calls are not counted here but in the other tests of this folder.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Signal, kill_process};

use crate::batch::{self, Identity, Record};
use crate::calls::{FETCH, fetch_request};
use crate::harness::{PATIENCE, exits_in_time, lines_of, ottla_binary, pid_of, require_optimized_binary};
use crate::raw::Connection;
use crate::tools::require;

/// A kind of request, and the maximum number of user-mode instructions that the broker may need for one. The limits are
/// a quarter above the numbers of a release build, because compilers and processors differ.
struct RequestBudget {
    name: &'static str,
    most: u64,
    send: fn(&mut Connection),
}

const KINDS: [RequestBudget; 4] = [
    RequestBudget { name: "produce one record", most: 14_400, send: |to| produce(to, 1) },
    RequestBudget { name: "produce a thousand records", most: 93_500, send: |to| produce(to, 1000) },
    RequestBudget { name: "fetch one batch", most: 20_800, send: |to| fetch(to, 0, 1) },
    RequestBudget { name: "fetch from 100 idle partitions", most: 80_000, send: fetch_idle },
];
const TOPIC: &str = "counted";
const IDLE_TOPIC: &str = "idle";
const IDLE_PARTITIONS: i32 = 100;
/// The number of requests of each kind that every run of the broker serves before the counted ones, so that one-time
/// costs are the same in all runs.
const WARM_UP: usize = 30;
/// The number of requests of one kind whose instructions are counted. It is large, so that the work of timers hardly
/// counts.
const COUNTED: usize = 500;

#[test(needs_tools, needs_optimized)]
fn requests_stay_within_their_instruction_limits() {
    require_optimized_binary();
    if !cfg!(target_arch = "x86_64") {
        testkit::cannot_run("the limits are for x86-64");
    }
    require("valgrind", &["--version"]);
    let base = instructions(None);
    let mut above = Vec::new();
    for kind in &KINDS {
        let each = instructions(Some(kind)).saturating_sub(base) / COUNTED as u64;
        eprintln!("{}: {each} instructions, limit {}", kind.name, kind.most);
        if each > kind.most {
            above.push(format!("{}: {each} instructions, expected at most {}", kind.name, kind.most));
        }
    }
    assert!(above.is_empty(), "{}", above.join("\n"));
}

/// A broker that runs under valgrind, which counts its instructions. The process is killed when the value is dropped.
struct CountedBroker(Child);

impl Drop for CountedBroker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the number of instructions that a broker executes from its start to its end, while it serves the warm-up
/// and, if there is a `kind`, [`COUNTED`] more requests of that kind. The difference of two such numbers is the cost of
/// the requests.
fn instructions(kind: Option<&RequestBudget>) -> u64 {
    let home = tempfile::tempdir().unwrap();
    let (counts, output) = (home.path().join("counts"), home.path().join("stderr"));
    let child = Command::new("valgrind")
        .args(["--tool=callgrind", &format!("--callgrind-out-file={}", counts.display()), ottla_binary(), "serve"])
        // Valgrind makes the first appends so slow that their connection would move to another thread.
        .args(["--set", "ottla.slow.disk.ms=3600000"])
        .args(["--set", "num.network.threads=1", "--listen", "127.0.0.1:0", "--data"])
        .arg(home.path().join("data"))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(std::fs::File::create(&output).unwrap())
        .spawn()
        .unwrap();
    let mut broker = CountedBroker(child);
    let ready =
        lines_of(broker.0.stdout.take().unwrap()).recv_timeout(PATIENCE).expect("the broker must print its ready line");
    let (_, address) = ready.split_once("ready on ").expect("the ready line must have an address");
    let mut connection = Connection::to(address.split(',').next().unwrap_or_default());
    connection.create_topic(TOPIC, 1);
    connection.create_topic(IDLE_TOPIC, IDLE_PARTITIONS);
    for kind in &KINDS {
        (0..WARM_UP).for_each(|_| (kind.send)(&mut connection));
    }
    if let Some(kind) = kind {
        (0..COUNTED).for_each(|_| (kind.send)(&mut connection));
    }
    drop(connection);
    kill_process(pid_of(&broker.0), Signal::INT).unwrap();
    assert!(exits_in_time(&broker.0), "the broker did not exit");
    broker.0.wait().unwrap();
    total(&counts).unwrap_or_else(|| panic!("callgrind wrote no count:\n{}", std::fs::read_to_string(&output).unwrap()))
}

/// Returns the total number of instructions from callgrind's file, where it is in the line `summary: N` or `totals: N`.
fn total(counts: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(counts).ok()?;
    let lines = text.lines().filter_map(|line| line.strip_prefix("totals: ").or(line.strip_prefix("summary: ")));
    lines.filter_map(|count| count.trim().parse().ok()).max()
}

fn produce(to: &mut Connection, records: usize) {
    let batch = batch::encode(Identity::NONE, &vec![Record::of(vec![b'x'; 100]); records]);
    to.produce(TOPIC, 0, batch).unwrap();
}

fn fetch(to: &mut Connection, offset: i64, max_bytes: i32) {
    assert!(!to.fetch(TOPIC, 0, offset, max_bytes).records.is_empty());
}

/// Fetches from all partitions of a topic without records, as a client does that opens no fetch session.
fn fetch_idle(to: &mut Connection) {
    let mut request = fetch_request(IDLE_TOPIC, 0, 0, 1 << 20);
    let first = request.topics[0].partitions[0].clone();
    request.topics[0].partitions = (0..IDLE_PARTITIONS).map(|index| first.clone().with_partition(index)).collect();
    let partitions = to.call(FETCH, &request).responses.remove(0).partitions;
    assert_eq!(partitions.iter().filter(|partition| partition.error_code == 0).count(), IDLE_PARTITIONS as usize);
}
