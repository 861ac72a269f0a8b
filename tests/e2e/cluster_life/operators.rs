//! The operators of topics, groups and backups. They work beside each other and during faults, so a command may fail.
//! One that exits 0 must have done what it says.

use std::collections::BTreeSet;
use std::ops::Range;
use std::thread::Scope;
use std::time::Duration;

use client::{
    Acknowledgement, Client, ConsumerRecord, GroupProtocol, PartitionIndex, ProducerConfig, ProducerRecord, ShareConfig,
};
use testkit::Random;

use super::backups::back_up_and_restore;
use super::clients::{POLL, member};
use super::life::{Life, bootstrap, connect};
use super::links::link_and_fail_over;
use super::model::{eventually, has_orders, none, number, read, text};
use crate::client_library::block_on;

/// The topics that an operator deletes by mistake, and undeletes.
pub const UNDELETED: [&str; 2] = ["jobs", "credits"];

/// The number of partitions to which a topic grows.
const PARTITIONS_MAX: usize = 8;
/// The number of records in a topic that an operator creates.
const RECORDS: u64 = 10;

/// Creates the topics and the queue of the applications.
pub fn set_up(life: &Life) {
    for line in [
        "topic create orders -p 3 -c segment.ms=5000",
        "topic create invoices -p 2",
        "topic create jobs -p 2 -c segment.ms=5000",
        "topic create dlq.jobs -c errors.deadletterqueue.group.enable=true",
        "topic create table -p 2 -c cleanup.policy=compact -c segment.ms=2000 -c delete.retention.ms=5000",
        "topic create typed",
        "topic create debits",
        "topic create credits",
        "topic create dlq.purged -c errors.deadletterqueue.group.enable=true",
        "config alter --group workers --set share.auto.offset.reset=earliest --set share.record.lock.duration.ms=15000 \
         --set errors.deadletterqueue.topic.name=dlq.jobs --set errors.deadletterqueue.copy.record.enable=true",
    ] {
        life.ottla(line).unwrap();
    }
}

/// Starts three operators, who work until the life is quiet.
pub fn start<'s>(scope: &'s Scope<'s, '_>, life: &'s Life, random: &mut Random) {
    start_one(scope, life, random, 4, async move |client, random, round| match random.below(11) {
        0 => begin_queue(life, client, round).await,
        1 => reset_group(life, client, round).await,
        2 => fork(life, client, round).await,
        3 => grow_queue(life, client, round).await,
        4 => purge_queue(life, client, round).await,
        5 => endanger_schemas(life),
        6 => send_letter_back(life, client, round).await,
        7 => apply_queue(life, client, round).await,
        8 => obey_rule(life, round),
        9 => validate(life, client, round).await,
        _ => grow(life, client, ["orders", "jobs"][random.below(2) as usize]).await,
    });
    start_one(scope, life, random, 20, async move |_, random, _| delete_and_undelete(life, random));
    start_one(scope, life, random, 15, async move |_, random, _| link_and_fail_over(life, random).await);
    let backup = tempfile::tempdir().unwrap();
    start_one(scope, life, random, 25, async move |_, random, _| {
        back_up_and_restore(life, backup.path(), random).await
    });
}

/// Starts an operator who does `work` again and again, with pauses of up to `pause_max` seconds.
fn start_one<'s>(
    scope: &'s Scope<'s, '_>,
    life: &'s Life,
    random: &mut Random,
    pause_max: u64,
    work: impl AsyncFn(&Client, &mut Random, u64) + Send + 's,
) {
    let mut random = Random::new(random.below(u64::MAX));
    scope.spawn(move || {
        for round in 0.. {
            let pause = Duration::from_millis(random.below(pause_max * 1000));
            if testkit::poll(pause, || life.is_quiet().then_some(())).is_some() {
                return;
            }
            block_on(async { work(&connect(&bootstrap()).await, &mut random, round).await });
        }
    });
}

/// Creates a topic and writes to it at once. Returns its name; `None` if that has failed.
async fn filled_topic(life: &Life, client: &Client, round: u64) -> Option<String> {
    let topic = format!("new-{round}");
    life.ottla(&format!("topic create {topic}")).ok()?;
    write(life, client, (&topic, 0), 0..RECORDS).await.then_some(topic)
}

/// Writes `numbers` to a partition whose creation was confirmed. Returns `false` if that has failed.
async fn write(life: &Life, client: &Client, (topic, partition): (&str, i32), numbers: Range<u64>) -> bool {
    let producer = client.producer(ProducerConfig::default());
    let written = async {
        for value in numbers.map(|number| number.to_string()) {
            let record = ProducerRecord::to(topic).partition(PartitionIndex(partition)).value(value.as_bytes());
            producer.send(record).await?.await?;
        }
        Ok::<(), client::SendError>(())
    };
    let written = written.await.map_err(text);
    life.expect("a created partition takes records", written.clone());
    written.is_ok()
}

/// Starts the first worker of the queue on `topic`, which must get the jobs below `count`.
async fn work_off(client: &Client, topic: &str, count: u64) -> Result<(), String> {
    let (mut worker, mut got) = (client.share_consumer(ShareConfig::new(topic)), BTreeSet::new());
    worker.subscribe(&[topic]);
    let has_all = eventually(async || {
        for job in worker.poll(POLL).await.map_err(text)? {
            got.insert(number(&job.record));
            worker.acknowledge(&job, Acknowledgement::Accept);
        }
        none("missing", (0..count).filter(|job| !got.contains(job)))
    });
    has_all.await
}

/// Lets a new queue begin at the first record. A worker that starts right after the change must get all jobs.
async fn begin_queue(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    if life.ottla(&format!("config alter --group {topic} --set share.auto.offset.reset=earliest")).is_ok() {
        life.expect(format!("the queue {topic} obeys a confirmed setting"), work_off(client, &topic, RECORDS).await);
    }
    remove(life, &topic);
}

/// Creates a queue from a file. Further runs finish what a failed one has left, and none shortens a retention unasked.
async fn apply_queue(life: &Life, client: &Client, round: u64) {
    let (topic, file) = (format!("applied-{round}"), tempfile::NamedTempFile::new().unwrap());
    let apply = |text: &str| {
        std::fs::write(file.path(), text).unwrap();
        life.ottla(&format!("apply {} --yes", file.path().display()))
    };
    let shortened = apply("topics: [{name: orders, configs: {retention.ms: 10000}}]");
    life.expect("no file loses records without an explicit word", shortened.map_or(Ok(()), Err));
    let group = format!("groups: [{{name: {topic}, configs: {{share.auto.offset.reset: earliest}}}}]");
    life.insist("a file is applied", || apply(&format!("topics: [{{name: {topic}}}]\n{group}")).map(drop));
    if write(life, client, (&topic, 0), 0..RECORDS).await {
        life.expect(format!("the queue {topic} obeys its file"), work_off(client, &topic, RECORDS).await);
    }
    remove(life, &topic);
}

/// Creates a queue ahead of its workers, and adds a partition. The first worker must get the jobs of both.
async fn grow_queue(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    if life.ottla(&format!("group reset {topic} --type share --topic {topic} --to-earliest --execute")).is_ok()
        && life.ottla(&format!("topic alter {topic} -p 2")).is_ok()
        && write(life, client, (&topic, 1), RECORDS..2 * RECORDS).await
    {
        life.expect(format!("the queue {topic} reads an added partition"), work_off(client, &topic, 2 * RECORDS).await);
    }
    remove(life, &topic);
}

/// Deletes the records of a queue while a worker holds one. If its rejection is confirmed, there must be a letter.
async fn purge_queue(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    let settings = "--set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=dlq.purged";
    let is_rejected = async {
        life.ottla(&format!("config alter --group {topic} {settings}")).ok()?;
        let mut worker = client.share_consumer(ShareConfig::new(&topic));
        worker.subscribe(&[&topic]);
        let job =
            eventually(async || worker.poll(POLL).await.map_err(text)?.pop().ok_or("no job".into())).await.ok()?;
        life.ottla(&format!("topic delete-records {topic} -p 0 --before end")).ok()?;
        let is_held = worker.acknowledge(&job, Acknowledgement::Reject);
        Some(is_held && worker.commit().await.into_iter().any(|(_, result)| result.is_ok()))
    };
    if is_rejected.await == Some(true) {
        let has_letter = eventually(async || {
            let letters = read(client, "dlq.purged").await?;
            let mut headers = letters.iter().flat_map(|letter| &letter.headers);
            headers.any(|(_, value)| value.as_deref() == Some(topic.as_bytes())).then_some(()).ok_or("none".into())
        });
        life.expect(format!("a rejected job of the purged queue {topic} has a letter"), has_letter.await);
    }
    remove(life, &topic);
}

/// Sends one dead letter back, and then all. Its job must arrive once, wherever the first command has failed.
async fn send_letter_back(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    let settings = "--set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=dlq.purged";
    let letter = async {
        life.ottla(&format!("config alter --group {topic} {settings}")).ok()?;
        let mut worker = client.share_consumer(ShareConfig::new(&topic));
        worker.subscribe(&[&topic]);
        let job =
            eventually(async || worker.poll(POLL).await.map_err(text)?.pop().ok_or("no job".into())).await.ok()?;
        worker.acknowledge(&job, Acknowledgement::Reject);
        worker.commit().await.into_iter().find_map(|(_, result)| result.ok())?;
        let is_own = |letter: &ConsumerRecord| {
            letter.headers.iter().any(|(_, value)| value.as_deref() == Some(topic.as_bytes()))
        };
        eventually(async || read(client, "dlq.purged").await?.into_iter().find(is_own).ok_or("none".into())).await.ok()
    };
    if let Some(letter) = letter.await.map(|letter| format!("{}:{}", letter.partition, letter.offset)) {
        let _ = life.ottla(&format!("group redrive {topic} --only {letter} --execute"));
        life.insist("a redrive ends", || life.ottla(&format!("group redrive {topic} --execute")).map(drop));
        let search = format!("consume {topic} --filter headers['__dlq.errors.ottla.letter'].endsWith(':{letter}')");
        life.insist("the job of a letter arrives once", || match life.ottla(&search)?.lines().count() {
            1 => Ok(()),
            count => Err(format!("{count} times in {topic}")),
        });
    }
    remove(life, &topic);
}

/// Sets a rule, which no creation may break right after that.
fn obey_rule(life: &Life, round: u64) {
    let (topic, rule) = (format!("ruled-{round}"), "ottla.topic.rule.campaign");
    if life.ottla(&format!("config alter --broker-defaults --set {rule}=topic.name!='{topic}'")).is_ok() {
        life.expect(
            "no topic breaks a confirmed rule",
            life.ottla(&format!("topic create {topic}")).map_or(Ok(()), Err),
        );
    }
}

/// Produces to a topic with validation: a schema that was just registered is taken, and a plain record never.
async fn validate(life: &Life, client: &Client, round: u64) {
    let (topic, schema) = (format!("valid-{round}"), tempfile::NamedTempFile::with_suffix(".avsc").unwrap());
    std::fs::write(&schema, format!(r#"{{"type": "record", "name": "Round{round}", "fields": []}}"#)).unwrap();
    let created = life.ottla(&format!("topic create {topic} -c confluent.value.schema.validation=true"));
    let register = |_| life.ottla(&format!("schema register {topic}-value {} --json", schema.path().display()));
    if let Ok(registered) = created.and_then(register) {
        let id = serde_json::from_str::<serde_json::Value>(&registered).unwrap()["id"].as_u64().unwrap() as u32;
        let (producer, framed) = (client.producer(ProducerConfig::default()), [&[0][..], &id.to_be_bytes()].concat());
        let send = async |value| producer.send(ProducerRecord::to(&topic).value(value)).await?.await;
        life.expect(format!("{topic} takes a new schema"), send(&framed).await.map(drop).map_err(text));
        life.expect(
            format!("{topic} refuses a plain record"),
            send(b"plain").await.map_or(Ok(()), |_| Err("stored".into())),
        );
    }
    remove(life, &topic);
}

/// Gives the registry's topic the policy of the other topics by mistake, which must be refused whatever has failed.
fn endanger_schemas(life: &Life) {
    let changed = life.ottla("topic alter _schemas --set cleanup.policy=delete");
    life.expect("no command loses schemas without an explicit word", changed.map_or(Ok(()), Err));
}

/// Resets a group to the middle of a topic. A member that starts right after that must begin there.
async fn reset_group(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    if life.ottla(&format!("group reset {topic} --topic {topic} --to-offset 5 --execute")).is_ok() {
        let mut reader = client.group_consumer(member(&topic, GroupProtocol::Consumer));
        reader.subscribe(&[&topic]);
        let first =
            eventually(async || reader.poll(1, POLL).await.map_err(text)?.pop().ok_or("no record".into())).await;
        let begins =
            first.and_then(|first| none("first", Some(number(&first)).into_iter().filter(|first| *first != 5)));
        life.expect(format!("the group {topic} begins where it was reset to"), begins);
    }
    remove(life, &topic);
}

async fn fork(life: &Life, client: &Client, round: u64) {
    let (topic, acknowledged) = (format!("fork-{round}"), life.model().orders.clone());
    if life.ottla(&format!("topic fork orders {topic}")).is_ok() {
        let has_all = read(client, &topic).await.and_then(|records| has_orders(&records, &acknowledged));
        life.expect(format!("{topic} has the orders from before the command"), has_all);
    }
    remove(life, &topic);
}

async fn grow(life: &Life, client: &Client, topic: &str) {
    let count = async || {
        let described = client.admin().describe_topics(&[topic]).await.map_err(text)?.remove(0).1;
        Ok::<usize, String>(described.map_err(text)?.partitions.len())
    };
    let Some(wanted) = count().await.ok().map(|count| count + 1).filter(|wanted| *wanted <= PARTITIONS_MAX) else {
        return;
    };
    if life.ottla(&format!("topic alter {topic} -p {wanted}")).is_ok() {
        let has_grown = async || none("partitions", Some(count().await?).into_iter().filter(|count| *count < wanted));
        life.expect(format!("{topic} has grown to {wanted} partitions"), eventually(has_grown).await);
    }
}

/// Deletes a topic that nobody needs any more.
fn remove(life: &Life, topic: &str) {
    if life.ottla(&format!("topic delete --now {topic}")).is_err() {
        life.failed_removals.lock().unwrap().push(topic.to_owned());
    }
}

/// Repeats the removals that have failed. Their topics may be deleted, but still kept for an undelete.
pub fn finish_removals(life: &Life) {
    for topic in std::mem::take(&mut *life.failed_removals.lock().unwrap()) {
        life.insist("a removal can be repeated", || match life.ottla(&format!("topic delete --now {topic}")) {
            Err(error) if !error.contains("UNKNOWN_TOPIC_OR_PARTITION") => Err(error),
            _ => Ok(()),
        });
    }
}

/// Deletes a topic under its queue or its transactions, and brings it back. The model checks the records.
fn delete_and_undelete(life: &Life, random: &mut Random) {
    let topic = UNDELETED[random.below(2) as usize];
    // A deletion without an answer may happen at any later time, so the operator repeats it until it has happened.
    life.insist("a topic can be deleted", || match life.ottla(&format!("topic delete {topic}")) {
        Err(error) if !error.contains("UNKNOWN_TOPIC_OR_PARTITION") => Err(error),
        _ => Ok(()),
    });
    testkit::pass_time(Duration::from_millis(random.below(3_000)), "the time until somebody notices");
    let mut may_be_back = false;
    life.insist("a deleted topic can be undeleted", || match life.ottla(&format!("topic undelete {topic}")) {
        Err(error) if !(std::mem::replace(&mut may_be_back, true) && exists(life, topic)) => Err(error),
        _ => Ok(()),
    });
}

fn exists(life: &Life, topic: &str) -> bool {
    life.ottla("topic list --deleted --json").is_ok_and(|kept| !kept.contains(&format!("\"{topic}\"")))
        && life.ottla(&format!("topic describe {topic}")).is_ok()
}
