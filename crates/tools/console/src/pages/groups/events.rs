//! The recent events of a group, such as rebalances with their causes.

use client::{CallError, GroupHappening, RequestError};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::ui::{self, Column};
use crate::web::{Call, PART_DEADLINE, Problem, within};

/// The number of events that a page shows without a click.
const EVENTS_SHOWN: usize = 10;

/// An event in the history of a group.
#[derive(Serialize, JsonSchema)]
pub struct GroupEventView {
    /// The time of the event.
    pub time_ms: i64,
    /// A sentence about the event and its cause.
    pub text: String,
    /// True if a rebalance began with the event.
    pub is_rebalance: bool,
}

impl GroupEventView {
    /// Returns the event with the coordinator's sentence `text`.
    pub fn new(time_ms: i64, text: String) -> GroupEventView {
        // ExplainGroup has only sentences. These two stand for the classic protocol and for all newer ones.
        let is_rebalance = text.starts_with("A rebalance began") || text.starts_with("The group epoch is");
        GroupEventView { time_ms, text, is_rebalance }
    }
}

/// Returns the events that the coordinator remembers of a group, the newest first.
pub async fn load(call: &Call, group: &str) -> Result<Vec<GroupEventView>, Problem> {
    let explained = async {
        call.admin().explain_group(group).await.map_err(|error| match error {
            // Kafka closes the connection on a request that it doesn't know.
            RequestError::Call(CallError::Closed { .. }) => Problem::only_ottla("the history of a group"),
            error => Problem::from(error),
        })
    };
    let happenings: Vec<GroupHappening> = within(PART_DEADLINE, explained).await?;
    Ok(happenings.into_iter().rev().map(|one| GroupEventView::new(one.timestamp.0, one.text)).collect())
}

/// Shows the newest events, and the older ones after a click.
pub fn table(events: &[GroupEventView]) -> Html {
    if events.is_empty() {
        return ui::note("Nothing has happened in the group since its coordinator has started.");
    }
    let row = |event: &GroupEventView| {
        let text = ui::text(&event.text);
        vec![ui::time(event.time_ms), html! { @if event.is_rebalance { strong { (text) } } @else { (text) } }]
    };
    let columns = ["Time", "Event"].map(Column::text);
    let (newest, older) = events.split_at(events.len().min(EVENTS_SHOWN));
    html! {
        (ui::table("Newest events", &columns, newest.iter().map(row).collect()))
        @if !older.is_empty() {
            details #older-events {
                summary { "Older events" }
                (ui::table("Older events", &columns, older.iter().map(row).collect()))
            }
        }
    }
}
