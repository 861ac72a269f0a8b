//! Tests that `ottla group redrive` sends each dead letter back once, with the content of its job.

use std::process::Stdio;

use harness::Broker;
use harness::connection::Connection;
use harness::tools::output_of;
use serde_json::{Value, json};
use testkit::wait_until;

use super::groups::{failed, lines, output};
use super::ottla;

const EXECUTE: &[&str] = &["group", "redrive", "workers", "--execute"];

/// The queue `workers` on the two partitions of `jobs`, with its letters in `dlq.jobs`.
struct Queue(Broker);

impl Queue {
    fn new(options: &[&str]) -> Queue {
        let queue = Queue(Broker::own(options));
        queue.run("topic create jobs --partitions 2");
        queue.run("topic create dlq.jobs --partitions 1 --config errors.deadletterqueue.group.enable=true");
        queue.run("config alter --group workers --set errors.deadletterqueue.topic.name=dlq.jobs");
        queue.run("config alter --group workers --set share.auto.offset.reset=earliest");
        queue
    }

    fn run(&self, command: &str) -> String {
        output(&self.0, &command.split(' ').collect::<Vec<_>>())
    }

    fn write(&self, topic: &str, records: &[Value]) {
        let mut produce = ottla(&self.0, &["produce", topic, "--input", "json", "--keep-partitions"]);
        output_of(&mut produce, json!(records).to_string().as_bytes());
    }

    fn redrive(&self) -> Value {
        lines(&self.0, EXECUTE)[0]["sent"].take()
    }

    /// Rejects all waiting jobs. Returns their partitions and contents, without the header that names a letter.
    fn reject_all(&self) -> Vec<String> {
        let end = || Connection::open(&self.0).latest_offset("dlq.jobs", 0).unwrap();
        let before = end();
        let jobs = lines(&self.0, &["consume", "jobs", "--queue", "workers", "--ack", "reject"]);
        wait_until("the letters are written", || end() == before + jobs.len() as i64);
        let content = |mut job: Value| {
            job["headers"].as_array_mut().unwrap().retain(|header| header["key"] != "__dlq.errors.ottla.letter");
            (job["offset"], job["timestamp"]) = (Value::Null, Value::Null);
            job.to_string()
        };
        sorted(jobs.into_iter().map(content))
    }
}

fn sorted(texts: impl IntoIterator<Item = impl Into<String>>) -> Vec<String> {
    let mut texts: Vec<String> = texts.into_iter().map(Into::into).collect();
    texts.sort();
    texts
}

/// Returns a letter as a broker writes it.
fn letter(group: &str, topic: &str, index: usize, value: Option<&str>) -> Value {
    let headers = json!({
        "__dlq.errors.group": group,
        "__dlq.errors.topic": topic,
        "__dlq.errors.partition": (index % 2).to_string(),
        "__dlq.errors.offset": index.to_string(),
    });
    json!({"partition": 0, "value": value, "headers": headers})
}

#[test]
fn jobs_come_back_unchanged_at_each_incident() {
    let queue = Queue::new(&[]);
    let headers = json!([{"key": "a", "value": "1"}, {"key": "a", "value": null}, {"key": "b", "value_hex": "ff"}]);
    let jobs = [
        json!({"partition": 1, "key_hex": "00ff", "value_hex": "0a0d0aff00", "headers": headers}),
        json!({"partition": 0, "value": "two\nlines"}),
        json!({"partition": 0, "value": ""}),
        json!({"partition": 1, "key": "tombstone", "value": null}),
    ];
    queue.write("jobs", &jobs);
    let first = queue.reject_all();
    for change in [
        "config alter --group workers --set errors.deadletterqueue.copy.record.enable=true",
        "topic alter dlq.jobs --set cleanup.policy=compact",
        "config alter --group workers --set errors.deadletterqueue.copy.record.enable=false",
        "topic alter dlq.jobs --set cleanup.policy=delete",
    ] {
        assert!(queue.run("group redrive workers").starts_with("would send 4 letters"));
        assert_eq!([queue.redrive(), queue.redrive()], [4, 0]);
        queue.run(change);
        assert_eq!(queue.reject_all(), first, "before `{change}`");
    }
}

#[test]
fn a_killed_redrive_continues_without_doubles() {
    for (isolation, option) in [("read_uncommitted", " --read-uncommitted"), ("read_committed", "")] {
        let queue = Queue::new(&[]);
        queue.run(&format!("config alter --group workers --set share.isolation.level={isolation}"));
        let values = sorted((0..3_500).map(|index| index.to_string()));
        let letters = values.iter().enumerate().map(|(index, value)| letter("workers", "jobs", index, Some(value)));
        queue.write("dlq.jobs", &letters.collect::<Vec<_>>());
        let mut connection = Connection::open(&queue.0);
        let start = || ottla(&queue.0, EXECUTE).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let mut killed = start();
        wait_until("a job is back", || connection.latest_offset("jobs", 0) != Ok(0));
        killed.kill().unwrap();
        // Of two at once, one may be fenced.
        for mut process in [killed, start(), start()] {
            process.wait().unwrap();
        }
        queue.redrive();
        assert!(sorted(queue.run(&format!("consume jobs{option}")).lines()) == values, "{isolation}");
    }
}

/// The refusal aborts a transaction with jobs, which only a queue with `read_uncommitted` gets.
#[test]
fn a_refused_job_does_not_multiply_the_others() {
    for (isolation, option) in [("read_uncommitted", " --read-uncommitted"), ("read_committed", "")] {
        let queue = Queue::new(&[]);
        queue.run(&format!("config alter --group workers --set share.isolation.level={isolation}"));
        queue.run("topic alter jobs --set max.message.bytes=1000");
        let large: String = (0..2_000).map(|number| format!("{number} ")).collect();
        let values = ["a", "b", "c", &large, "d", "e"].into_iter().enumerate();
        let letters = values.map(|(index, value)| letter("workers", "jobs", index, Some(value)));
        queue.write("dlq.jobs", &letters.collect::<Vec<_>>());
        for _ in 0..2 {
            let (code, said) = failed(&queue.0, EXECUTE);
            assert!(code == Some(1) && said.contains("letter 0:3 was not stored"), "{said}");
        }
        queue.run("group redrive workers --execute --skip 0:3");
        assert_eq!(queue.redrive(), 0);
        assert_eq!(sorted(queue.run(&format!("consume jobs{option}")).lines()), ["a", "b", "c", "d", "e"]);
    }
}

#[test]
fn letters_without_a_job_are_reported_and_those_of_other_queues_stay() {
    let queue = Queue::new(&[]);
    let job = |value: &str| json!({"partition": 0, "value": value});
    queue.write("jobs", &["purged", "done", "kept"].map(job));
    queue.run("topic delete-records jobs --partition 0 --before 1");
    let mut letters = [0, 2, 50].map(|index| letter("workers", "jobs", index, None)).to_vec();
    letters.extend([letter("workers", "gone", 0, Some("x")), letter("other", "jobs", 0, Some("y")), job("no letter")]);
    queue.write("dlq.jobs", &letters);
    let (code, said) = failed(&queue.0, EXECUTE);
    assert_eq!(code, Some(1));
    assert!(["0:0 has no copy", "0:2 has no copy", "0:3 is from"].iter().all(|part| said.contains(part)), "{said}");
    assert_eq!(queue.run("consume jobs"), "done\nkept\nkept\n");
    queue.run("group redrive other --from-topic dlq.jobs --execute");
    assert_eq!(queue.run("consume jobs"), "done\nkept\nkept\ny\n");
    assert!(!queue.run("topic list").contains("gone"));
}

#[test(long)]
fn the_progress_outlasts_the_offsets_of_other_groups() {
    let queue =
        Queue::new(&["--set", "offsets.retention.minutes=1", "--set", "offsets.retention.check.interval.ms=200"]);
    queue.write("dlq.jobs", &[letter("workers", "jobs", 0, Some("job"))]);
    assert_eq!(queue.redrive(), 1);
    queue.run("group reset expiring --topic jobs --to-earliest --execute");
    testkit::pass_time(std::time::Duration::from_secs(60), "the shortest retention of offsets");
    wait_until("ordinary offsets have expired", || !queue.run("group list").contains("expiring"));
    assert_eq!(queue.redrive(), 0);
}

#[test]
fn a_name_that_can_never_get_letters_has_a_warning_at_once() {
    let queue = Queue::new(&[]);
    queue.run("topic create jobs-dlq --config errors.deadletterqueue.group.enable=true");
    let name = |name: &str| {
        let setting = format!("errors.deadletterqueue.topic.name={name}");
        failed(&queue.0, &["config", "alter", "--group", "workers", "--set", &setting]).1
    };
    assert_eq!([name("dlq.jobs"), name("")], ["", ""]);
    assert!(name("dlq.missing").contains("does not exist"));
    assert!(name("jobs-dlq").contains("must begin with `dlq.`"));
    assert!(failed(&queue.0, &["consume", "jobs", "--queue", "workers"]).1.contains("must begin with `dlq.`"));
    queue.run("config alter --broker-defaults --set errors.deadletterqueue.topic.name.prefix=jobs-");
    assert_eq!(name("jobs-dlq"), "");
}

#[test]
fn letters_wait_for_the_undelete_of_their_topic() {
    let queue = Queue::new(&[]);
    queue.write("dlq.jobs", &[letter("workers", "jobs", 0, Some("job"))]);
    queue.run("topic delete jobs");
    let (code, said) = failed(&queue.0, EXECUTE);
    assert!(code == Some(1) && said.contains("the deleted topic `jobs`"), "{said}");
    queue.run("topic undelete jobs");
    assert_eq!(queue.redrive(), 1);
}
