//! Tests of `ottla consume --queue`, and of `ottla group` with share groups. No signal and no closed pipe loses a
//! record.

use std::io::Read;
use std::process::{Child, Command, Stdio};

use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, PATIENCE, exits_in_time, lines_of, pid_of, unique};
use kafka_protocol::messages::UpdateFeaturesRequest;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use rustix::process::{Signal, kill_process};
use serde_json::{Value, json};

use super::groups::{failed, lines, output};
use super::ottla;

/// A topic with one partition, and a share group that begins at its first record.
struct Queue {
    broker: Broker,
    topic: String,
    group: String,
}

/// A process that is killed if the test fails.
pub struct Running(pub Child);

impl Running {
    pub fn signal(&self, signal: Signal) {
        kill_process(pid_of(&self.0), signal).unwrap();
    }

    pub fn exit_code(&mut self) -> Option<i32> {
        assert!(exits_in_time(&self.0), "the process did not exit");
        self.0.wait().unwrap().code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Queue {
    /// Creates a queue with a record for each line of `input`, which may have a key before a `:`.
    fn with(input: &str) -> Queue {
        let broker = Broker::start_with(&["--set", "group.share.min.record.lock.duration.ms=1000"]);
        let queue = Queue { broker, topic: unique("jobs"), group: unique("workers") };
        output(&queue.broker, &["topic", "create", &queue.topic, "--partitions", "1"]);
        let keys: &[&str] = if input.contains(':') { &["-K"] } else { &[] };
        output_of(ottla(&queue.broker, &["produce", &queue.topic]).args(keys), input.as_bytes());
        queue.set("share.auto.offset.reset=earliest");
        queue
    }

    fn set(&self, config: &str) {
        output(&self.broker, &["config", "alter", "--group", &self.group, "--set", config]);
    }

    fn consume(&self, args: &[&str]) -> Command {
        let mut command = ottla(&self.broker, &["consume", &self.topic, "--queue", &self.group]);
        command.args(args);
        command
    }

    fn printed(&self, args: &[&str]) -> String {
        String::from_utf8(output_of(&mut self.consume(args), b"")).unwrap()
    }

    fn start(&self, args: &[&str]) -> Running {
        Running(self.consume(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    }

    /// Takes all records, and returns their values with their delivery counts, sorted.
    fn rest(&self) -> Vec<String> {
        let records = super::json_lines(self.printed(&["--json"]).as_bytes());
        let shown = |record: &Value| format!("{} {}", record["value"].as_str().unwrap(), record["delivery_count"]);
        let mut rest: Vec<String> = records.iter().map(shown).collect();
        rest.sort();
        rest
    }
}

#[test]
fn printed_records_are_accepted_released_or_rejected_and_no_others_are_touched() {
    let queue = Queue::with("a\nb\nc\nd\ne\n");
    assert_eq!(queue.printed(&["--max", "2"]), "a\nb\n");
    assert_eq!(queue.printed(&["--max", "1", "--ack", "reject"]), "c\n");
    assert_eq!(queue.printed(&["--ack", "release"]), "d\ne\n", "each is printed once");
    assert_eq!(queue.rest(), ["d 2", "e 2"]);
    assert_eq!(queue.printed(&[]), "");
}

#[test]
fn the_exit_status_of_a_command_is_the_acknowledgement() {
    let queue = Queue::with("k0:0\nk1:65\nk2:7\n");
    queue.set("share.delivery.count.limit=2");
    let script =
        r#"s=$(cat); echo "$s $OTTLA_RECORD_KEY $OTTLA_RECORD_OFFSET $OTTLA_RECORD_DELIVERY_COUNT"; exit "$s""#;
    let ended = run(&mut queue.consume(&["--exec", script]), b"");
    let (stdout, stderr) = (String::from_utf8(ended.stdout).unwrap(), String::from_utf8(ended.stderr).unwrap());
    assert_eq!((ended.status.code(), &*stdout), (Some(0), "0 k0 0 1\n65 k1 1 1\n7 k2 2 1\n7 k2 2 2\n"), "{stderr}");
    assert!(stderr.contains("rejected offset 1") && stderr.contains("released offset 2"), "{stderr}");
    assert_eq!(stderr.matches("gave up offset 2").count(), 1, "{stderr}");
}

#[test]
fn a_command_that_cannot_run_uses_up_no_record() {
    let queue = Queue::with("a\nb\n");
    for (script, code) in [("", 2), ("if then", 2), ("./no-such-program", 1)] {
        assert_eq!(run(&mut queue.consume(&["--exec", script]), b"").status.code(), Some(code), "{script}");
    }
    assert_eq!(queue.rest(), ["a 2", "b 1"]);
}

#[test]
fn failures_in_a_row_pause_a_worker_and_cost_no_job() {
    let queue = Queue::with("a\nb\nc\nd\ne\n");
    // The second pause is longer than a lock.
    queue.set("share.record.lock.duration.ms=1900");
    let database = tempfile::tempdir().unwrap();
    let up = database.path().join("up");
    let script = format!(r#"[ -e {} ] && echo "$(cat)$OTTLA_RECORD_DELIVERY_COUNT""#, up.display());
    let mut worker = queue.start(&["--exec", &script]);
    let stdout = lines_of(worker.0.stdout.take().unwrap());
    let stderr = lines_of(worker.0.stderr.take().unwrap());
    let warnings = || std::iter::from_fn(|| stderr.recv_timeout(PATIENCE).ok());
    assert!(warnings().any(|line| line.contains("pausing for 2 s")), "the worker does not pause");
    std::fs::write(up, "").unwrap();
    assert_eq!(worker.exit_code(), Some(0));
    assert_eq!(Vec::from_iter(stdout), ["b2", "a3", "c1", "d1", "e1"]);
    assert_eq!(warnings().find(|line| line.contains("may be delivered again")), None, "a lock has expired");
}

#[test]
fn a_pausing_worker_holds_one_job_and_ends_at_a_signal() {
    let queue = Queue::with("a\nb\nc\n");
    queue.set("share.delivery.count.limit=10");
    // A job in its seventh delivery gets the longest pause at once.
    for _ in 0..6 {
        assert_eq!(queue.printed(&["--max", "1", "--ack", "release"]), "a\n");
    }
    let mut worker = queue.start(&["--follow", "--exec", "exit 1"]);
    let stderr = lines_of(worker.0.stderr.take().unwrap());
    let mut warnings = std::iter::from_fn(|| stderr.recv_timeout(PATIENCE).ok());
    assert!(warnings.any(|line| line.contains("pausing for 60 s")), "the worker does not pause");
    assert_eq!(queue.printed(&["--max", "2"]), "b\nc\n");
    let signalled = std::time::Instant::now();
    worker.signal(Signal::TERM);
    assert_eq!(worker.exit_code(), Some(0));
    assert!(signalled.elapsed().as_secs() < 30, "the worker has finished its pause");
    assert_eq!(queue.rest(), ["a 8"]);
}

#[test]
fn jobs_that_fail_among_healthy_ones_reach_their_limit_without_a_pause() {
    let queue = Queue::with(&("good\ngood\nbad\n".repeat(4) + &"good\n".repeat(8)));
    let ended = run(&mut queue.consume(&["--exec", r#"job=$(cat); echo "$job"; [ "$job" = good ]"#]), b"");
    let (stdout, stderr) = (String::from_utf8(ended.stdout).unwrap(), String::from_utf8(ended.stderr).unwrap());
    assert!(ended.status.success() && !stderr.contains("pausing"), "{stderr}");
    assert_eq!(["good", "bad"].map(|job| stdout.matches(job).count()), [16, 4 * 5]);
    assert_eq!(stderr.matches("gave up").count(), 4, "{stderr}");
    assert!(stdout.starts_with("good\ngood\nbad\ngood\nbad\n"), "a healthy job comes before each retry: {stdout}");
}

#[test]
fn a_command_outlasts_its_lock_and_the_first_signal_but_not_the_second() {
    let queue = Queue::with("a\nb\nc\n");
    queue.set("share.record.lock.duration.ms=3000");
    for (signals, code) in [(1, 0), (2, 143)] {
        // Time itself is tested: the first command takes longer than a lock.
        let script = if signals == 1 { "echo started; sleep 4" } else { "echo started; sleep 100" };
        let mut worker = queue.start(&["--follow", "--exec", script]);
        let (stdout, stderr) = (lines_of(worker.0.stdout.take().unwrap()), lines_of(worker.0.stderr.take().unwrap()));
        assert_eq!(stdout.recv_timeout(PATIENCE).unwrap(), "started");
        worker.signal(Signal::TERM);
        assert!(stderr.recv_timeout(PATIENCE).unwrap().contains("a second signal"));
        if signals == 2 {
            worker.signal(Signal::TERM);
        }
        assert_eq!(worker.exit_code(), Some(code));
        let end = Err(std::sync::mpsc::RecvTimeoutError::Disconnected);
        assert_eq!(stdout.recv_timeout(PATIENCE), end, "no process of the command is left");
    }
    assert_eq!(queue.rest(), ["b 2", "c 1"]);
}

#[test]
fn records_that_stay_in_a_pipe_are_not_accepted() {
    let queue = Queue::with("a\nb\nc\nd\n");
    for (expected, is_closed) in [(b"a\nb", true), (b"b\nc", false)] {
        let mut worker = queue.start(&["--follow"]);
        let (mut pipe, mut read) = (worker.0.stdout.take().unwrap(), [0; 3]);
        pipe.read_exact(&mut read).unwrap();
        assert_eq!(&read, expected);
        if is_closed {
            drop(pipe)
        } else {
            worker.signal(Signal::INT)
        }
        assert_eq!(worker.exit_code(), Some(0));
    }
    assert_eq!(queue.rest(), ["c 3", "d 3"]);
}

#[test]
fn share_groups_are_listed_described_reset_and_deleted() {
    let queue = Queue::with("a\nb\nc\n");
    let Queue { broker, topic, group } = &queue;
    let reset = ["group", "reset", group, "--all-topics", "--to-offset", "1", "--execute"];
    let mut worker = queue.start(&["--follow"]);
    let printed = lines_of(worker.0.stdout.take().unwrap());
    assert_eq!([(); 3].map(|()| printed.recv_timeout(PATIENCE).unwrap()), ["a", "b", "c"]);
    let described = lines(broker, &["group", "describe", group]).remove(0);
    assert_eq!(described["type"], "share");
    assert_eq!(described["members"][0]["assigned"], json!([{"topic": topic, "partition": 0}]));
    assert!(output(broker, &["group", "describe", group]).contains(&format!("{topic}:0")));
    assert!(output(broker, &["group", "list", "--type", "share"]).contains(group));
    for refused in [&reset[..], &["group", "delete", group], &[&reset[..], &["--type", "consumer"]].concat()] {
        assert_eq!(failed(broker, refused).0, Some(1), "{refused:?}");
    }
    worker.signal(Signal::INT);
    assert_eq!(worker.exit_code(), Some(0));
    let lag = || lines(broker, &["group", "lag"]).into_iter().find(|line| line["group"] == **group).unwrap();
    assert_eq!(lag()["lag"], 0);
    output(broker, &reset);
    assert_eq!((&lag()["committed"], &lag()["lag"]), (&1.into(), &2.into()));
    assert!(output(broker, &["group", "lag", group]).contains("share group, 2 behind"));
    assert_eq!(queue.rest(), ["b 1", "c 1"]);
    if broker.is_ours() {
        assert!(output(broker, &["group", "explain", group]).contains("joined"));
    }
    assert_eq!(failed(broker, &["group", "delete", group, "missing"]).0, Some(4));
    output(broker, &["group", "delete", group]);
    assert_eq!(failed(broker, &["group", "describe", group]).0, Some(4));
}

#[test]
fn surprises_at_the_start_are_explained() {
    let Queue { broker, topic, .. } = &Queue::with("a\n");
    let [late, early, readers] = ["it's late", "early", "readers"].map(unique);
    let (code, stderr) = failed(broker, &["consume", topic, "--queue", &late]);
    assert!(code == Some(0) && stderr.contains(r"ottla group reset 'it'\''s late"), "{stderr}");
    assert_eq!(failed(broker, &["consume", topic, "--queue", &late]), (Some(0), String::new()));
    let other = unique("other");
    output(broker, &["topic", "create", &other, "--partitions", "1"]);
    output_of(&mut ottla(broker, &["produce", &other]), b"b\n");
    let (_, stderr) = failed(broker, &["consume", &other, "--queue", &late]);
    assert!(stderr.contains(&format!("begins at the end of `{other}`")), "{stderr}");
    for protocol in ["classic", "consumer"] {
        let (code, stderr) = failed(broker, &["consume", topic, "--group", &late, "--protocol", protocol]);
        assert!(code == Some(1) && stderr.contains("is a share group"), "{stderr}");
    }
    output(broker, &["group", "reset", &early, "--type", "share", "--topic", topic, "--to-earliest", "--execute"]);
    assert_eq!(output(broker, &["consume", topic, "--queue", &early]), "a\n");
    let reset = ["group", "reset", &readers, "--topic", topic, "--to-earliest", "--execute"];
    assert_eq!([(); 2].map(|()| output(broker, &reset).contains("created consumer group")), [true, false]);
    let (code, stderr) = failed(broker, &["consume", topic, "--queue", &readers]);
    assert!(code == Some(1) && stderr.contains("is a classic group"), "{stderr}");
    assert_eq!(failed(broker, &["consume", "no-such-topic", "--queue", &late]).0, Some(4));
}

#[test]
fn a_worker_warns_of_a_topic_that_takes_no_dead_letters() {
    let broker = Broker::own(&[]);
    output(&broker, &["topic", "create", "jobs"]);
    output(&broker, &["topic", "create", "dlq.plain"]);
    output(&broker, &["topic", "create", "dlq.fit", "--config", "errors.deadletterqueue.group.enable=true"]);
    let rows = [("dlq.none", "does not exist"), ("dlq.a b", "invalid name"), ("dlq.plain", "lacks"), ("dlq.fit", "")];
    for (topic, fault) in rows {
        let config = format!("errors.deadletterqueue.topic.name={topic}");
        output(&broker, &["config", "alter", "--group", "workers", "--set", &config]);
        let (code, stderr) = failed(&broker, &["consume", "jobs", "--queue", "workers"]);
        assert!(code == Some(0) && stderr.contains(fault) && stderr.is_empty() == fault.is_empty(), "{stderr}");
    }
}

#[test]
fn a_cluster_without_share_groups_names_the_command_that_switches_them_on() {
    let broker = Broker::own(&[]);
    output(&broker, &["topic", "create", "jobs"]);
    let off = FeatureUpdateKey::default().with_feature("share.version".into()).with_upgrade_type(2);
    let updated = Connection::open(&broker).call(1, &UpdateFeaturesRequest::default().with_feature_updates(vec![off]));
    assert_eq!(updated.error_code, 0);
    let consume = ["consume", "jobs", "--queue", "workers"];
    for args in [&consume[..], &["group", "reset", "workers", "--type", "share", "--topic", "jobs", "--to-latest"]] {
        let (code, stderr) = failed(&broker, args);
        assert!(
            code == Some(1) && stderr.contains("`ottla cluster features raise share.version=1`"),
            "{args:?}: {stderr}"
        );
    }
    assert_eq!(failed(&broker, &["group", "describe", "workers"]).0, Some(4));
    output(&broker, &["cluster", "features", "raise", "share.version=1"]);
    output(&broker, &consume);
}
