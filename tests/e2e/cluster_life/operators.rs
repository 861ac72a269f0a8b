//! The operators of topics, groups and backups. They work beside each other and during faults, so a command may fail.
//! One that exits 0 must have done what it says.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::thread::Scope;
use std::time::Duration;

use client::{Acknowledgement, Client, GroupProtocol, ProducerConfig, ProducerRecord, ShareConfig};

use super::clients::{POLL, member};
use super::life::{Life, bootstrap, connect, ottla_at};
use super::model::{self, eventually, has_orders, has_schemas, none, number, numbers, read, text};
use crate::client_library::block_on;
use crate::harness::Broker;
use crate::random::Random;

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
        "config alter --group workers --set share.auto.offset.reset=earliest --set share.record.lock.duration.ms=15000 \
         --set errors.deadletterqueue.topic.name=dlq.jobs --set errors.deadletterqueue.copy.record.enable=true",
    ] {
        life.ottla(line).unwrap();
    }
}

/// Starts three operators, who work until the life is quiet.
pub fn start<'s>(scope: &'s Scope<'s, '_>, life: &'s Life, random: &mut Random) {
    start_one(scope, life, random, 4, async move |client, random, round| match random.below(4) {
        0 => begin_queue(life, client, round).await,
        1 => reset_group(life, client, round).await,
        2 => fork(life, client, round).await,
        _ => grow(life, client, ["orders", "jobs"][random.below(2) as usize]).await,
    });
    start_one(scope, life, random, 20, async move |_, random, _| delete_and_undelete(life, random));
    let backup = tempfile::tempdir().unwrap();
    start_one(scope, life, random, 25, async move |_, _, _| back_up_and_restore(life, backup.path()).await);
}

/// Starts an operator who does `work` again and again, with pauses of up to `pause_max` seconds.
fn start_one<'s>(
    scope: &'s Scope<'s, '_>,
    life: &'s Life,
    random: &mut Random,
    pause_max: u64,
    work: impl AsyncFn(&Client, &mut Random, u64) + Send + 's,
) {
    let mut random = Random(random.below(u64::MAX));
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
    let (topic, producer) = (format!("new-{round}"), client.producer(ProducerConfig::default()));
    life.ottla(&format!("topic create {topic}")).ok()?;
    let written = async {
        for number in 0..RECORDS {
            producer.send(ProducerRecord::to(&topic).value(number.to_string().as_bytes())).await?.await?;
        }
        Ok::<(), client::SendError>(())
    };
    let written = written.await.map_err(text);
    life.expect("a created topic takes records", written.clone());
    written.ok().map(|()| topic)
}

/// Lets a new queue begin at the first record. A worker that starts right after the change must get all jobs.
async fn begin_queue(life: &Life, client: &Client, round: u64) {
    let Some(topic) = filled_topic(life, client, round).await else { return };
    if life.ottla(&format!("config alter --group {topic} --set share.auto.offset.reset=earliest")).is_ok() {
        let (mut worker, mut got) = (client.share_consumer(ShareConfig::new(&topic)), BTreeSet::new());
        worker.subscribe(&[&topic]);
        let has_all = eventually(async || {
            for job in worker.poll(POLL).await.map_err(text)? {
                got.insert(number(&job.record));
                worker.acknowledge(&job, Acknowledgement::Accept);
            }
            none("missing", (0..RECORDS).filter(|job| !got.contains(job)))
        });
        life.expect(format!("the queue {topic} obeys a confirmed setting"), has_all.await);
    }
    remove(life, &topic);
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

/// Deletes a topic that nobody needs any more. One that stays after a failure harms nothing.
fn remove(life: &Life, topic: &str) {
    let _ = life.ottla(&format!("topic delete --now {topic}"));
}

/// Deletes `jobs` under its producer and its worker, and brings it back. The model checks the jobs.
fn delete_and_undelete(life: &Life, random: &mut Random) {
    // A deletion without an answer may happen at any later time, so the operator repeats it until it has happened.
    life.insist("a topic can be deleted", || match life.ottla("topic delete jobs") {
        Err(error) if !error.contains("UNKNOWN_TOPIC_OR_PARTITION") => Err(error),
        _ => Ok(()),
    });
    testkit::pass_time(Duration::from_millis(random.below(3_000)), "the time until somebody notices");
    let mut may_be_back = false;
    life.insist("a deleted topic can be undeleted", || match life.ottla("topic undelete jobs") {
        Err(error) if !(std::mem::replace(&mut may_be_back, true) && exists(life, "jobs")) => Err(error),
        _ => Ok(()),
    });
}

fn exists(life: &Life, topic: &str) -> bool {
    life.ottla("topic list --deleted --json").is_ok_and(|kept| !kept.contains(&format!("\"{topic}\"")))
        && life.ottla(&format!("topic describe {topic}")).is_ok()
}

/// Adds a run to the backup in `dir`, and restores it into a new cluster, which must have a consistent cut.
async fn back_up_and_restore(life: &Life, dir: &Path) {
    let (acknowledged, dir) = (life.model().orders.clone(), dir.display());
    if life.ottla(&format!("backup {dir}")).is_err() {
        return;
    }
    let second = Broker::own(&["--set", "offsets.topic.num.partitions=1"]);
    let restored = ottla_at(second.bootstrap(), &format!("restore {dir}"));
    life.expect("a backup can be restored", restored.clone().map(drop));
    if restored.is_ok() {
        let client = connect(second.bootstrap()).await;
        life.expect("a restored backup is a consistent cut", check_cut(life, &client, &acknowledged).await);
    }
}

async fn check_cut(life: &Life, client: &Client, acknowledged: &BTreeMap<u64, model::Place>) -> Result<(), String> {
    let (orders, invoices) = (read(client, "orders").await?, numbers(&read(client, "invoices").await?));
    has_orders(&orders, acknowledged)?;
    let offsets = eventually(async || client.admin().group_offsets("copiers", None).await.map_err(text)).await?;
    let offsets: BTreeMap<_, _> = offsets.into_iter().map(|(of, at)| (of.partition, at.unwrap().offset)).collect();
    let copied = orders.iter().filter(|order| offsets.get(&order.partition).is_some_and(|next| order.offset < *next));
    none("skipped without an invoice", copied.map(number).filter(|order| !invoices.contains(order)))?;
    let (used, mut schemas) = (numbers(&read(client, "typed").await?), life.model().schemas.clone());
    schemas.retain(|id, _| used.contains(id));
    has_schemas(client, &schemas).await
}
