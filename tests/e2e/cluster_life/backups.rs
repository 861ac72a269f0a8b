//! The backups of a cluster's life, and their restores into a second cluster.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};

use client::{Client, Offset, PartitionIndex, TopicPartition, UNFINISHED_RESTORE};
use harness::connection::Connection;
use harness::{Broker, PATIENCE, ottla_binary};
use testkit::Random;

use super::clients::POLL;
use super::life::{Life, connect, ottla_at};
use super::model::{self, eventually, has_orders, has_schemas, none, number, numbers, read, text};

/// Adds a run to the backup in `dir`, and restores it into a new cluster, which must have a consistent cut.
pub async fn back_up_and_restore(life: &Life, dir: &Path, random: &mut Random) {
    let acknowledged = life.model().orders.clone();
    if life.ottla(&format!("backup {}", dir.display())).is_err() {
        return;
    }
    let second = Broker::own(&["--set", "offsets.topic.num.partitions=1"]);
    let (client, line) = (connect(second.bootstrap()).await, format!("restore {}", dir.display()));
    let mut early_offset = None;
    if random.below(2) == 0 {
        // A restore that has got further may be complete, and would be refused the second time.
        if !interrupt_restore(&second, &line) {
            return;
        }
        let checked = ottla_at(second.bootstrap(), "cluster --check");
        life.expect("`cluster --check` fails during a restore", checked.map_or(Ok(()), |_| Err("it passes".into())));
        early_offset = tokio::time::timeout(POLL * 3, offset_of_readers(&client)).await.ok();
    }
    let restored = ottla_at(second.bootstrap(), &line);
    life.expect("a backup can be restored", restored.clone().map(drop));
    if restored.is_err() {
        return;
    }
    life.expect("a restored backup is a consistent cut", check_cut(life, &client, &acknowledged).await);
    if let (Some(Ok(early)), Ok(late)) = (early_offset, offset_of_readers(&client).await) {
        let is_same = (early == late).then_some(()).ok_or(format!("it got {early:?} instead of {late:?}"));
        life.expect("a consumer that starts during a restore gets the restored offset", is_same);
    }
}

/// Runs the restore `line` until it has created `orders`, and kills it. Returns whether that topic refuses clients.
fn interrupt_restore(cluster: &Broker, line: &str) -> bool {
    let mut command = Command::new(ottla_binary());
    command.args(line.split(' ')).args(["--bootstrap", cluster.bootstrap()]);
    let mut restore = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let mut connection = Connection::open(cluster);
    testkit::poll(PATIENCE, || connection.topics().iter().any(|topic| topic == "orders").then_some(()));
    restore.kill().and_then(|()| restore.wait()).unwrap();
    // The controller decides on this after the last request of the restore.
    connection.create_topic("after-the-kill", 1);
    ottla_at(cluster.bootstrap(), "config describe --topic orders").is_ok_and(|said| said.contains(UNFINISHED_RESTORE))
}

async fn offset_of_readers(client: &Client) -> Result<Option<Offset>, String> {
    let first = [TopicPartition { topic: "orders".into(), partition: PartitionIndex(0) }];
    let offsets = client.admin().group_offsets("readers", Some(&first)).await.map_err(text)?;
    offsets.into_iter().next().map(|(_, committed)| committed.map(|at| at.offset).map_err(text)).transpose()
}

async fn check_cut(life: &Life, client: &Client, acknowledged: &BTreeMap<u64, model::Place>) -> Result<(), String> {
    check_orders(client, acknowledged).await?;
    let (used, mut schemas) = (numbers(&read(client, "typed").await?), life.model().schemas.clone());
    schemas.retain(|id, _| used.contains(id));
    has_schemas(client, &schemas).await
}

/// Checks that a copy of the cluster has the `acknowledged` orders, and the invoice of each order that its group skips.
pub async fn check_orders(client: &Client, acknowledged: &BTreeMap<u64, model::Place>) -> Result<(), String> {
    let (orders, invoices) = (read(client, "orders").await?, numbers(&read(client, "invoices").await?));
    has_orders(&orders, acknowledged)?;
    let offsets = eventually(async || client.admin().group_offsets("copiers", None).await.map_err(text)).await?;
    let offsets: BTreeMap<_, _> = offsets.into_iter().map(|(of, at)| (of.partition, at.unwrap().offset)).collect();
    let copied = orders.iter().filter(|order| offsets.get(&order.partition).is_some_and(|next| order.offset < *next));
    none("skipped without an invoice", copied.map(number).filter(|order| !invoices.contains(order)))
}
