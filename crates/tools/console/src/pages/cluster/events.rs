//! The page of events: what has happened in the cluster, when, and why.

use std::time::Duration;

use admin::events::{self, EventRow};
use client::EventFilter;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::tabs::tabs;
use crate::route::View;
use crate::ui::{self, Column, LIMIT, PAGE, Page, Paging, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, within};

const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Text, "Only events of this topic.");
const SINCE: Param =
    Param::new("since", "Since", ParamKind::Text, "The earliest time, or a time before now, such as 1h.").taking_time();
const UNTIL: Param =
    Param::new("until", "Until", ParamKind::Text, "The latest time, or a time before now.").taking_time();
/// The largest number of events on all pages.
const EVENTS_MAX: usize = 5_000;
/// The time for which the response of one node is awaited.
const NODE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for all requests of the page.
const DEADLINE: Duration = Duration::from_secs(10);

/// The latest events of all nodes.
#[derive(Serialize, JsonSchema)]
pub struct EventsView {
    /// The events on this page of the list, the latest first.
    events: Vec<EventRow>,
    /// The place of this page in the list.
    paging: Paging,
    /// The nodes whose events are unknown.
    unknown_nodes: Vec<UnknownEventsNode>,
    /// A sentence for each reason why earlier events are missing.
    notes: Vec<String>,
}

/// A node whose events are unknown.
#[derive(Serialize, JsonSchema)]
struct UnknownEventsNode {
    /// The id of the node.
    node: i32,
    /// The reason why the node has not told its events.
    problem: Problem,
}

impl View for EventsView {
    const PATH: &'static str = "/events";
    const SUMMARY: &'static str = "What has happened in the cluster, with the causes.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[TOPIC, SINCE, UNTIL, PAGE, LIMIT];

    async fn load(call: &Call) -> Result<EventsView, Problem> {
        let moment = |param: &Param| {
            let parsed = call.text(param).map(admin::datetime::parse_time);
            parsed.transpose().map_err(|error| Problem::invalid(param, error.to_string()))
        };
        let topic = call.text(&TOPIC).map(str::to_owned);
        let filter = EventFilter { since: moment(&SINCE)?, until: moment(&UNTIL)?, topic, limit: EVENTS_MAX };
        let mut all = within(DEADLINE, call.admin().describe_events(&filter, NODE_TIMEOUT)).await?;
        let unknown = all.unknown.iter().map(|(node, error)| UnknownEventsNode { node: node.0, problem: error.into() });
        let mut notes: Vec<_> = all.kept_since.iter().map(|(node, time)| events::kept_since(*node, *time)).collect();
        notes.extend(all.has_more.then(|| "it has only the latest events up to the time in Until".to_owned()));
        let unknown_nodes = unknown.collect();
        all.events.reverse();
        let (events, paging) = ui::paged(call, all.events)?;
        Ok(EventsView { events: events.into_iter().map(EventRow::of).collect(), paging, unknown_nodes, notes })
    }

    fn page(&self, call: &Call) -> Page {
        let columns = [Column::text("Time"), Column::text("Event"), Column::text("Cause"), Column::number("Node")];
        let body = html! {
            (ui::filters(call, &[TOPIC, SINCE, UNTIL], "Filter"))
            @for UnknownEventsNode { node, problem } in &self.unknown_nodes {
                @let message = html! { "The events of node " (node) " are unknown. " (ui::text(&problem.message)) };
                (ui::callout(Tone::Unknown, message, None))
            }
            @if self.events.is_empty() {
                (ui::empty("No known event matches", html! {
                    p { "Changes of topics, leaders, configs, nodes and disks appear here, if you may describe them." }
                }))
            } @else {
                (ui::table("Events", &columns, self.events.iter().map(cells).collect()))
                (ui::pager(call, &self.paging))
            }
            @for note in &self.notes { (ui::note(html! { "The list is incomplete: " (note) "." })) }
        };
        let with =
            |command: Command, param: &Param| command.option_some(&format!("--{}", param.name), call.text(param));
        let command = [&TOPIC, &SINCE, &UNTIL].into_iter().fold(call.command(&["events"]), with);
        let page = Page::new("Cluster", body).tabs(tabs("Events")).command(command);
        page.subtitle(html! { "What has happened, and why" }).refreshing(Duration::from_secs(10))
    }
}

fn cells(event: &EventRow) -> Vec<Html> {
    let cause = html! {
        (ui::text(&event.cause))
        @if let Some(user) = &event.user { (ui::note(html! { "by " (ui::name(user)) })) }
    };
    vec![ui::time(event.time_ms), ui::text(&event.text), cause, html! { (event.node) }]
}
