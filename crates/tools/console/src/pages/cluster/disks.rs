//! The disks of the brokers, with their free space.

use admin::cluster::disks::finding;
use admin::cluster::overview::ClusterOverview;
use client::{BrokerId, LogDirSpace};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::{health, nodes, survey};
use crate::ui::{self, Column, Tone};
use crate::web::{Part, Problem};

/// The disks of one broker.
#[derive(Serialize, JsonSchema)]
pub struct BrokerDisks {
    /// The id of the broker.
    node: i32,
    /// The working log directories. One that has failed is missing.
    log_dirs: Part<Vec<BrokerLogDir>>,
}

/// A log directory, and the filesystem that holds it.
#[derive(Serialize, JsonSchema)]
struct BrokerLogDir {
    /// The path on the broker.
    path: String,
    /// The size of the filesystem; 0 if it reports none.
    total_bytes: u64,
    /// The free space of the filesystem.
    free_bytes: u64,
    /// True if the directory gets no new partitions.
    is_cordoned: bool,
    /// The verdict: `bad` for a full disk, `warning` for a nearly full one, and otherwise `neutral`.
    tone: Tone,
}

impl BrokerDisks {
    /// Returns the disks of the broker `id`, as far as `overview` has them.
    pub fn of(id: BrokerId, overview: &ClusterOverview) -> BrokerDisks {
        let answer = overview.disks.iter().find(|disks| disks.node == id).and_then(|disks| disks.dirs.as_ref());
        let log_dirs: Result<Vec<BrokerLogDir>, Problem> = match answer {
            Some(Ok(dirs)) => Ok(dirs.iter().map(|dir| BrokerLogDir::of(id, dir)).collect()),
            Some(Err(error)) => Err(error.into()),
            None => Err(survey::absent(id)),
        };
        BrokerDisks { node: id.0, log_dirs: log_dirs.into() }
    }

    fn rows(&self) -> Vec<Vec<Html>> {
        let without = |reason: &str| {
            let reason = html! { span.muted { (ui::text(reason)) } };
            vec![vec![nodes::link(self.node), reason, ui::unknown(), ui::unknown(), ui::unknown()]]
        };
        match &self.log_dirs {
            Part::Known(dirs) if dirs.is_empty() => without("The node reports no working log directory."),
            Part::Known(dirs) => dirs.iter().map(|dir| dir.row(self.node)).collect(),
            Part::Unknown { unknown } => without(&unknown.message),
        }
    }
}

impl BrokerLogDir {
    fn of(node: BrokerId, dir: &LogDirSpace) -> BrokerLogDir {
        BrokerLogDir {
            path: dir.path.clone(),
            total_bytes: dir.total_bytes,
            free_bytes: dir.usable_bytes,
            is_cordoned: dir.is_cordoned,
            tone: finding(node, dir).map_or(Tone::Neutral, |finding| health::tone_of(&finding)),
        }
    }

    fn row(&self, node: i32) -> Vec<Html> {
        vec![
            nodes::link(node),
            html! { (ui::name(&self.path)) @if self.is_cordoned { " " (ui::badge(Tone::Warning, "Cordoned")) } },
            ui::meter(1.0 - self.free_bytes as f64 / self.total_bytes as f64, self.tone),
            ui::size(self.free_bytes),
            ui::size(self.total_bytes),
        ]
    }
}

/// Shows the log directories of `brokers` in a table.
pub fn table(brokers: &[BrokerDisks]) -> Html {
    let [node, dir, used] = ["Node", "Log directory", "Used"].map(Column::text);
    let columns = [node, dir, used, Column::number("Free"), Column::number("Size")];
    ui::table("Disks", &columns, brokers.iter().flat_map(BrokerDisks::rows).collect())
}
