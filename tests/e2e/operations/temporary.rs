//! Tests that `ottla serve --temporary` and `ottla run` give tests a seeded cluster, and leave neither files nor
//! processes.

mod chaos;
mod faults;
mod production;
mod recipes;
mod teams;

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use harness::tools::{output_of, require, run};
use harness::{Broker, PATIENCE, exits_in_time, lines_of, ottla_binary, pid_of};
use rustix::process::{Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

use crate::cli::json_lines;

const SEED: &str = r#"{"topic": "orders", "partitions": 3, "configs": {"retention.bytes": 123456}}
{"topic": "orders", "partition": 2, "key": "a", "value": {"total": 1.50}, "timestamp": 1000}
{"topic": "notes", "value": "first"}"#;

/// A working directory with the file `seed.json`, and with an empty directory for temporary data.
struct Workplace(TempDir);

impl Workplace {
    fn with_seed(seed: &str) -> Workplace {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("tmp")).unwrap();
        fs::write(dir.path().join("seed.json"), seed).unwrap();
        Workplace(dir)
    }

    /// Lets `command` run here, and find the binary under test as `ottla`.
    fn prepare<'c>(&self, command: &'c mut Command) -> &'c mut Command {
        let bin = self.0.path().join("bin");
        if fs::create_dir(&bin).is_ok() {
            std::os::unix::fs::symlink(ottla_binary(), bin.join("ottla")).unwrap();
        }
        command.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()));
        command.env("TMPDIR", self.0.path().join("tmp")).current_dir(self.0.path())
    }

    fn ottla(&self, words: &str) -> Command {
        let mut command = Command::new(ottla_binary());
        self.prepare(&mut command).args(words.split(' '));
        command
    }

    /// Runs `script` below `ottla run OPTIONS`, and returns its output. Each of its commands must succeed.
    fn script(&self, options: &str, script: &str) -> String {
        let ended = run(self.ottla(&format!("run {options} -- bash -euo pipefail -c")).arg(script), b"");
        let [out, said] = [ended.stdout, ended.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert!(ended.status.success(), "run {options}: {}\n{out}\n{said}", ended.status);
        assert_eq!(self.clusters(), 0);
        out
    }

    /// Returns the number of directories of temporary clusters.
    fn clusters(&self) -> usize {
        let names = fs::read_dir(self.0.path().join("tmp")).unwrap().map(|entry| entry.unwrap().file_name());
        names.filter(|name| name.to_string_lossy().starts_with("ottla-")).count()
    }
}

/// A process with pipes for all three streams, and the first line of its output. It is killed if the test fails.
struct Started(Child, String);

impl Started {
    fn new(command: &mut Command) -> Started {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut started = Started(child, String::new());
        started.1 = lines_of(started.0.stdout.take().unwrap()).recv_timeout(PATIENCE).unwrap();
        started
    }

    fn exit_code_after(&mut self, signal: Signal) -> Option<i32> {
        kill_process(pid_of(&self.0), signal).unwrap();
        assert!(exits_in_time(&self.0), "the process did not exit");
        self.0.wait().unwrap().code()
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn is_running(pid: &str) -> bool {
    fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|status| !status.contains(") Z "))
}

#[test]
fn a_temporary_cluster_is_seeded_when_it_is_ready_and_gone_after_a_signal() {
    let place = Workplace::with_seed(SEED);
    let mut serve = place.ottla("serve --temporary --nodes 3 --seed seed.json --set num.partitions=2");
    let mut cluster = Started::new(serve.env("OTTLA_PROFILE", "missing"));
    let ready: Value = serde_json::from_str(&cluster.1).unwrap();
    assert!(Path::new(ready["data"].as_str().unwrap()).is_dir() && ready["pid"] == cluster.0.id(), "{ready}");
    let addresses: Vec<&str> = ready["bootstrap"].as_str().unwrap().split(',').collect();
    let ottla = |words: &str| json_lines(&output_of(place.ottla(words).args(["--json", "-b", addresses[2]]), b""));

    let records = ottla("consume orders --group readers");
    let record = ["partition", "key", "value", "timestamp"].map(|field| records[0][field].to_string());
    assert_eq!(record, ["2", r#""a""#, r#""{\"total\":1.50}""#, "1000"]);
    for (topic, count) in [("orders", 3), ("notes", 2)] {
        let partitions = ottla(&format!("topic describe {topic}"))[0]["partitions"].as_array().unwrap().clone();
        assert_eq!((partitions.len(), partitions[0]["replicas"].as_array().unwrap().len()), (count, 3), "{topic}");
    }
    let value =
        |words, key: &str| ottla(words).into_iter().find(|config| config["key"] == key).unwrap()["value"].take();
    assert_eq!(value("config describe --broker 3 --all", "group.initial.rebalance.delay.ms"), "0");
    assert_eq!(value("config describe --topic orders --all", "retention.bytes"), "123456");
    assert_eq!(value("config describe --topic orders --all", "retention.ms"), "-1");
    assert_eq!((cluster.exit_code_after(Signal::TERM), place.clusters()), (Some(0), 0));
}

#[test]
fn the_next_cluster_removes_what_a_killed_one_has_left() {
    let place = Workplace::with_seed("");
    let [mut running, mut killed] = [(); 2].map(|()| Started::new(&mut place.ottla("serve --temporary")));
    assert_eq!((killed.exit_code_after(Signal::KILL), place.clusters()), (None, 2));
    let printed = output_of(&mut place.ottla("serve --temporary --stop-with-stdin"), b"");
    assert_eq!((json_lines(&printed).len(), place.clusters()), (1, 1));
    assert!(Path::new(json_lines(running.1.as_bytes())[0]["data"].as_str().unwrap()).is_dir());
    assert_eq!((running.exit_code_after(Signal::QUIT), place.clusters()), (Some(0), 0));
}

#[test]
fn a_file_that_no_node_has_written_outlives_the_cluster() {
    let place = Workplace::with_seed(SEED);
    let mut cluster = Started::new(&mut place.ottla("serve --temporary --seed seed.json"));
    let data = Path::new(json_lines(cluster.1.as_bytes())[0]["data"].as_str().unwrap()).join("nodes/1");
    fs::write(data.join("orders-2/notes.tmp"), "mine").unwrap();
    assert_eq!(cluster.exit_code_after(Signal::TERM), Some(0));
    let names = |dir: &Path| fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name()).collect::<Vec<_>>();
    assert_eq!([names(&data), names(&data.join("orders-2"))], [["orders-2"], ["notes.tmp"]]);
}

#[test]
fn a_start_that_is_refused_or_fails_leaves_nothing() {
    let place = Workplace::with_seed("{\"topic\":\"a\"}\n{\"topic\":\"not/a/name\"}");
    let occupant = Broker::own(&[]);
    let cases = [
        ("serve --temporary --stop-with-stdin --data kept", 2, "--data"),
        ("serve --temporary --stop-with-stdin --set log.dirs=kept", 2, "log.dirs"),
        ("serve --nodes 3 --listen 0", 2, "need --temporary"),
        ("run --set metadata.log.dir=kept -- touch kept", 2, "metadata.log.dir"),
        ("run --seed seed.json -- touch kept", 1, "seed.json, line 2: "),
        (&format!("run --listen {} -- touch kept", occupant.bootstrap()), 1, "cannot listen"),
        ("run -- ./missing", 127, "cannot run ./missing"),
    ];
    for (words, code, reason) in cases {
        let ended = run(&mut place.ottla(words), b"");
        let said = String::from_utf8(ended.stderr).unwrap();
        assert!(ended.status.code() == Some(code) && said.contains(reason), "{words}: {said}");
        assert!(ended.stdout.is_empty() && place.clusters() == 0 && !place.0.path().join("kept").exists(), "{words}");
    }
}

#[test]
fn run_gives_the_command_its_streams_and_ends_what_it_leaves() {
    let place = Workplace::with_seed(SEED);
    let script = r#"ottla produce notes && ottla consume notes -b "$BROKERS" || exit
        setsid sh -c 'trap "" TERM; sleep 600 & echo $$ $! > fifo; wait' &
        cat fifo > pids; exit 7"#;
    let mut command = place.ottla("run --seed seed.json --variable BROKERS -- sh -c");
    let ended = run(command.arg(format!("mkfifo fifo; {script}")).env("OTTLA_PROFILE", "missing"), b"second\n");
    assert_eq!((ended.status.code(), &ended.stdout[..]), (Some(7), &b"first\nsecond\n"[..]), "{ended:?}");
    let pids = fs::read_to_string(place.0.path().join("pids")).unwrap();
    assert_eq!(pids.split_whitespace().map(is_running).collect::<Vec<_>>(), [false, false]);
    assert_eq!(place.clusters(), 0);
}

#[test(needs_tools)]
fn run_ends_what_the_command_leaves_although_a_listing_of_processes_fails() {
    require("strace", &["-V"]);
    let place = Workplace::with_seed("");
    let mut command = Command::new("strace");
    command.args(["-o", "trace", "-P", "/proc", "-e", "inject=getdents64:error=ENOMEM:when=1", ottla_binary()]);
    command.args(["run", "--", "sh", "-c", "sleep 600 > /dev/null 2>&1 & echo $!"]);
    let pid = String::from_utf8(output_of(place.prepare(&mut command), b"")).unwrap();
    assert!(fs::read_to_string(place.0.path().join("trace")).unwrap().contains("INJECTED"));
    assert!(!is_running(pid.trim()));
}

#[test]
fn run_passes_signals_on_while_the_cluster_still_serves() {
    let place = Workplace::with_seed("");
    let start = |script: &str| Started::new(place.ottla("run -- sh -c").arg(script));
    let mut cleaning = start("trap 'ottla topic list >&2 && exit 9' TERM; echo; sleep 600 & wait");
    assert_eq!(cleaning.exit_code_after(Signal::TERM), Some(9));
    assert_eq!((start("echo; exec sleep 600").exit_code_after(Signal::USR1), place.clusters()), (Some(138), 0));
    let mut killed = start("echo $$; exec sleep 600");
    killed.exit_code_after(Signal::KILL);
    testkit::wait_until("the command has ended", || !is_running(&killed.1));
}
