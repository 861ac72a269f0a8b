//! The last hour of one node or of all, from the rings that the nodes keep.

mod points;

use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::duration;
use client::{BrokerId, NodeHistory};
use futures_util::future::join_all;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::survey;
use crate::ui::{self, Series, Unit};
use crate::web::{PART_DEADLINE, Problem, within};
pub use points::HistoryPoint;

/// The shortest time that a chart covers, in milliseconds. A new cluster would hardly show in a whole hour.
const RANGE_MS_MIN: i64 = 120_000;

/// The last hour, added up over nodes. A node's figures begin at its start.
#[derive(Serialize, JsonSchema)]
pub struct LastHour {
    /// The distance between two points.
    step_ms: i64,
    /// The points, the oldest first.
    points: Vec<HistoryPoint>,
    /// The nodes that have not told their figures, and are missing in all points.
    unknown_nodes: Vec<HistoryAbsence>,
}

/// A node whose figures are unknown.
#[derive(Serialize, JsonSchema)]
struct HistoryAbsence {
    /// The id of the node.
    node: i32,
    /// The reason why the figures are unknown.
    unknown: Problem,
}

/// The name of a line in a chart, and the function that returns its value at a point.
type Line = (&'static str, fn(&HistoryPoint) -> Option<f64>);

const CHARTS: [(&str, Unit, &[Line]); 5] = [
    (
        "Throughput",
        Unit::BytesPerSecond,
        &[("In", |point| point.bytes_in_per_second), ("Out", |point| point.bytes_out_per_second)],
    ),
    ("Records", Unit::PerSecond, &[("In", |point| point.records_in_per_second)]),
    (
        "Produce latency",
        Unit::Milliseconds,
        &[("Median", |point| point.produce_p50_ms), ("99th percentile", |point| point.produce_p99_ms)],
    ),
    ("Consumer lag", Unit::Count, &[("Records", |point| point.lag.map(|lag| lag as f64))]),
    (
        "Offset commit latency",
        Unit::Milliseconds,
        &[("Median", |point| point.commit_p50_ms), ("99th percentile", |point| point.commit_p99_ms)],
    ),
];

impl LastHour {
    /// Asks `brokers` at the same time. Fails if none of them tells its figures.
    pub async fn load(status: &ClusterStatus, brokers: &[BrokerId]) -> Result<LastHour, Problem> {
        survey::check_right(status)?;
        let ask = async |id: BrokerId| -> Result<NodeHistory, Problem> {
            survey::check_serving(status, id)?;
            within(PART_DEADLINE, status.admin.describe_history(id, &[])).await
        };
        let answers = join_all(brokers.iter().map(|id| ask(*id))).await;
        let (mut histories, mut unknown_nodes) = (Vec::new(), Vec::new());
        for (id, answer) in brokers.iter().zip(answers) {
            let absence = |unknown| unknown_nodes.push(HistoryAbsence { node: id.0, unknown });
            histories.push((id.0, answer.map_err(absence).ok()));
        }
        let Some(step) = histories.iter().find_map(|(_, history)| Some(history.as_ref()?.step)) else {
            return Err(match unknown_nodes.pop() {
                Some(absence) if absence.unknown.status != 501 => absence.unknown,
                Some(_) if brokers.len() == 1 => Problem::only_ottla(&format!("the last hour of node {}", brokers[0])),
                Some(_) => Problem::only_ottla("its last hour"),
                None => Problem::new(503, "No broker is in service."),
            });
        };
        let step_ms = step.as_millis().clamp(1_000, 3_600_000) as i64;
        Ok(LastHour { step_ms, points: points::add_up(&histories, step_ms), unknown_nodes })
    }

    /// Returns the newest point; `None` in the first seconds of the nodes.
    pub fn latest(&self) -> Option<&HistoryPoint> {
        self.points.last()
    }

    /// Shows throughput, latency of produce and lag, and says what the sums lack.
    pub fn show(&self, now_ms: i64) -> Html {
        self.show_charts(now_ms, CHARTS.len() - 1)
    }

    /// Shows the charts of [`LastHour::show`], and the latency of offset commits.
    pub fn show_all(&self, now_ms: i64) -> Html {
        self.show_charts(now_ms, CHARTS.len())
    }

    fn show_charts(&self, now_ms: i64, count: usize) -> Html {
        let end_ms = self.latest().map_or(now_ms, |point| point.time_ms);
        let start_ms = self.points.first().map_or(end_ms, |point| point.time_ms).min(end_ms - RANGE_MS_MIN);
        let series = |&(label, value): &Line| Series {
            label,
            points: self.points.iter().map(|point| (point.time_ms, value(point))).collect(),
        };
        let charts = html! {
            @for (title, unit, lines) in &CHARTS[..count] {
                (ui::chart(title, *unit, start_ms..end_ms, &lines.iter().map(series).collect::<Vec<_>>()))
            }
        };
        let gaps = self.gaps().join(" ");
        html! { (ui::columns(charts)) @if !gaps.is_empty() { (ui::note(ui::text(&gaps))) } }
    }

    /// Returns a sentence for each node that is missing from sums, and for lag that is incomplete.
    fn gaps(&self) -> Vec<String> {
        let time = |points: usize| duration(std::time::Duration::from_millis(points as u64 * self.step_ms as u64));
        let of_unknown = |HistoryAbsence { node, unknown }: &HistoryAbsence| match unknown.status {
            501 => format!("The sums lack node {node}, which runs Apache Kafka."),
            503 | 504 => format!("The sums lack node {node}, which is out of service or doesn't answer."),
            _ => format!("The sums lack node {node}. {}", unknown.message),
        };
        let mut sentences: Vec<String> = self.unknown_nodes.iter().map(of_unknown).collect();
        let sums = || self.points.iter().filter(|point| point.bytes_in_per_second.is_some());
        let mut missing: Vec<i32> = sums().flat_map(|point| point.missing_nodes.iter().copied()).collect();
        missing.retain(|id| self.unknown_nodes.iter().all(|absence| absence.node != *id));
        missing.sort_unstable();
        sentences.extend(missing.chunk_by(|one, next| one == next).map(|same| {
            format!("The sums lack node {} for {}: it has no figures from that time.", same[0], time(same.len()))
        }));
        let partial = sums().filter(|point| point.is_lag_partial).count();
        sentences.extend((partial > 0).then(|| format!("The lag of some groups was unknown for {}.", time(partial))));
        sentences
    }
}
