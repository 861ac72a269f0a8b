//! The running moves of replicas, whichever tool has begun them.

use admin::cluster::move_progress::{CopyProgressByReplica, copies};
use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::count;
use client::{BrokerId, Reassignment, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::survey;
use crate::links;
use crate::ui::{self, Column, Tone};
use crate::web::{PART_DEADLINE, Problem, within};

/// The largest number of moves that a page lists.
pub const LISTED_MAX: usize = 100;

/// The partitions whose replicas are moving to other brokers.
#[derive(Serialize, JsonSchema)]
pub struct RunningMoves {
    /// The number of moving partitions.
    total: u64,
    /// The first 100 of the moving partitions.
    partitions: Vec<RunningMove>,
}

/// The move of one partition's replicas.
#[derive(Serialize, JsonSchema)]
struct RunningMove {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The nodes that lose their replica at the end of the move.
    from: Vec<i32>,
    /// The nodes that get a replica.
    to: Vec<i32>,
    /// The bytes that the new replicas have; null if a broker doesn't tell its size.
    copied_bytes: Option<u64>,
    /// The bytes that the new replicas will have; null if a broker doesn't tell its size.
    total_bytes: Option<u64>,
}

impl RunningMoves {
    /// Asks the controller for the moves, and the running brokers for the sizes of their replicas.
    pub async fn load(status: &ClusterStatus) -> Result<RunningMoves, Problem> {
        survey::check_controller(status)?;
        let mut moving = within(PART_DEADLINE, status.admin.list_reassignments()).await?;
        let total = moving.len() as u64;
        moving.sort_unstable_by(|a, b| a.partition.cmp(&b.partition));
        moving.truncate(LISTED_MAX);
        let partitions: Vec<TopicPartition> = moving.iter().map(|one| one.partition.clone()).collect();
        let mut brokers = survey::brokers(status);
        brokers.retain(|id| survey::is_serving(status, *id) && moving.iter().any(|one| one.replicas.contains(id)));
        let replicas = status.admin.describe_replicas_within(&brokers, Some(&partitions), PART_DEADLINE).await;
        let mut progress = copies(&moving, &replicas);
        progress.retain(|replica, _| replicas.contains_key(replica));
        let with_size = |one: &Reassignment| {
            let mut sources = one.replicas.iter().filter(|id| !one.adding.contains(id));
            let has_size = sources.any(|id| replicas.contains_key(&(one.partition.clone(), *id)));
            RunningMove::of(one, has_size.then_some(&progress))
        };
        Ok(RunningMoves { total, partitions: moving.iter().map(with_size).collect() })
    }

    /// Shows the moves in a table.
    pub fn show(&self) -> Html {
        if self.total == 0 {
            return html! { p.muted { "No replica is moving." } };
        }
        let [partition, from, to, copied] = ["Partition", "From", "To", "Copied"].map(Column::text);
        let rows = self.partitions.iter().map(RunningMove::row).collect();
        html! {
            (ui::table("Moves", &[partition, from, to, copied, Column::number("Size")], rows))
            (more(self.total, self.partitions.len()))
        }
    }
}

impl RunningMove {
    fn of(moving: &Reassignment, progress: Option<&CopyProgressByReplica>) -> RunningMove {
        let of_new = |id: &BrokerId| progress?.get(&(moving.partition.clone(), *id));
        RunningMove {
            topic: moving.partition.topic.clone(),
            partition: moving.partition.partition.0,
            from: survey::numbers(&moving.removing),
            to: survey::numbers(&moving.adding),
            copied_bytes: moving.adding.iter().map(|id| of_new(id).map(|copy| copy.done)).sum(),
            total_bytes: moving.adding.iter().map(|id| of_new(id).map(|copy| copy.all)).sum(),
        }
    }

    fn row(&self) -> Vec<Html> {
        let meter = |(copied, total): (u64, u64)| ui::meter(copied as f64 / total as f64, Tone::Neutral);
        vec![
            partition_link(&self.topic, self.partition),
            ui::nodes(&self.from),
            ui::nodes(&self.to),
            self.copied_bytes.zip(self.total_bytes).map_or_else(ui::unknown, meter),
            self.total_bytes.map_or_else(ui::unknown, ui::size),
        ]
    }
}

/// Returns a link to the partitions of `topic`, with the name of one partition as its label.
pub fn partition_link(topic: &str, partition: i32) -> Html {
    ui::link(&format!("{topic}-{partition}"), links::topic_partitions(topic))
}

/// Says that a table has only `listed` of `total` moves. Shows nothing if it has all.
pub fn more(total: u64, listed: usize) -> Html {
    html! { @if total > listed as u64 { (ui::note(format!("The first {listed} of {} moves.", count(total)))) } }
}
