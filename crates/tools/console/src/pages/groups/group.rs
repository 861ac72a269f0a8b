//! The page of a group, which answers how far it is behind, and why.

use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::advice;
use super::detail::{self, GroupDetail, ID};
use super::members::{self, GroupSubtopology};
use crate::links;
use crate::route::View;
use crate::ui::{self, Page, Section, Series, Tone, Unit};
use crate::web::{Call, PART_DEADLINE, Param, Part, Problem, within};

/// The shortest time that the chart covers. A young group would hardly show in a whole hour.
const CHART_MS_MIN: i64 = 120_000;

/// A group of any type.
#[derive(Serialize, JsonSchema)]
pub struct GroupView {
    #[serde(flatten)]
    detail: GroupDetail,
    /// The lag in the last hour, the oldest value first. Queues have none.
    lag_history: Part<Vec<GroupLagPoint>>,
    /// The topology of a streams group; empty for other groups.
    subtopologies: Vec<GroupSubtopology>,
}

/// The lag of a group at one time.
#[derive(Serialize, JsonSchema)]
struct GroupLagPoint {
    /// The time of the measurement.
    time_ms: i64,
    /// The lag in all topics together; null if it was unknown.
    lag_records: Option<i64>,
}

impl View for GroupView {
    const PATH: &'static str = "/group";
    const SUMMARY: &'static str = "A group with its members, its lag in records and in time, and its rebalances.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = detail::PARAMS;

    async fn load(call: &Call) -> Result<GroupView, Problem> {
        let (id, admin, mut survey) = (call.required(&ID), call.admin(), call.client().survey(PART_DEADLINE));
        let mut group = survey.group(id).await?;
        let (detail, history) =
            tokio::join!(GroupDetail::load(call, survey, &mut group), within(PART_DEADLINE, admin.lag_history(id)));
        let mut detail = detail?;
        let history = history.map(|points| points.into_iter().map(|(time, lag)| (time.0, lag)).collect::<Vec<_>>());
        // A partition that stands still explains a growing lag.
        if let Ok(history) = &history
            && detail.findings.iter().all(|finding| finding.kind != advice::STUCK)
        {
            detail.findings.extend(advice::growing(history, &detail.summary, call.now().0));
        }
        let point = |(time_ms, lag_records)| GroupLagPoint { time_ms, lag_records };
        let lag_history = Part::from(history).map(|points| points.into_iter().map(point).collect());
        let subtopologies = group.description.as_ref().map(members::topology).unwrap_or_default();
        Ok(GroupView { detail, lag_history, subtopologies })
    }

    fn page(&self, call: &Call) -> Page {
        let group = &self.detail.summary;
        let own = html! {
            @if group.is_queue() {
                @let link = ui::link("Show its settings and dead letters", links::queue(&group.id));
                (ui::callout(Tone::Neutral, "This share group is a queue.", Some(link)))
            } @else if !group.topics.is_empty() && !group.internal {
                (ui::part(&self.lag_history, |points| chart(points, call.now().0)))
            }
            @if !self.subtopologies.is_empty() { (ui::card("Topology", members::topology_table(&self.subtopologies))) }
        };
        self.detail.page(call, own)
    }
}

fn chart(points: &[GroupLagPoint], now_ms: i64) -> Html {
    let start_ms = points.first().map_or(now_ms, |point| point.time_ms).min(now_ms - CHART_MS_MIN);
    let points = points.iter().map(|point| (point.time_ms, point.lag_records.map(|lag| lag as f64))).collect();
    ui::chart("Lag", Unit::Count, start_ms..now_ms, &[Series { label: "Records", points }])
}
