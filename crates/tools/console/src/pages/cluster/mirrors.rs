//! The page of links: the topics that this cluster copies from others, their lag, and what is wrong.

use std::time::Duration;

use admin::links::summary::{LinkSummary, MirrorSummary};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::tabs::tabs;
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, Page, Section, Tone};
use crate::web::{Call, Param, Problem, within};

const DEADLINE: Duration = Duration::from_secs(10);
/// The largest number of mirrors that the page shows for one link.
const ROWS_MAX: usize = 200;

/// The links to other clusters.
#[derive(Serialize, JsonSchema)]
pub struct LinksView {
    /// The links, sorted by name.
    links: Vec<LinkSummary>,
}

impl View for LinksView {
    const PATH: &'static str = "/links";
    const SUMMARY: &'static str = "The links to other clusters, with the lag of their mirrors.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[];

    async fn load(call: &Call) -> Result<LinksView, Problem> {
        call.check_sees_cluster()?;
        let links = within(DEADLINE, call.admin().describe_links(None)).await?;
        Ok(LinksView { links: links.iter().map(LinkSummary::of).collect() })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            @for link in &self.links { (ui::card(&format!("Link {}", link.link), card(link))) }
            @if self.links.is_empty() {
                (ui::empty("This cluster has no links", html! {
                    p { "A link copies topics of another cluster at the same offsets, to migrate or to fail over." }
                    (ui::command(&call.command(&["link", "create", "--help"])))
                }))
            }
        };
        let page = Page::new("Cluster", body).tabs(tabs("Links")).command(call.command(&["link", "list"]));
        page.subtitle(html! { "Topics that are copied from other clusters" }).refreshing(Duration::from_secs(5))
    }
}

fn card(link: &LinkSummary) -> Html {
    let tone = if link.problems.is_empty() { Tone::Good } else { Tone::Warning };
    let [lag, behind] = lag_cells(["running", "paused"].contains(&link.state), link.lag_records, link.lag_ms);
    let checkpoint = link.checkpoint_age_ms.map_or_else(|| html! { "none" }, time_span);
    let columns = [
        Column::text("Topic"),
        Column::text("State"),
        Column::number("Partitions"),
        Column::number("Lag"),
        Column::number("Behind"),
    ];
    let mut mirrors: Vec<&MirrorSummary> = link.mirrors.iter().collect();
    if mirrors.len() > ROWS_MAX {
        mirrors.sort_by_key(|one| (one.stopped.is_none(), one.lag_records.map(std::cmp::Reverse)));
    }
    let facts = vec![
        ("State", ui::badge(tone, link.state)),
        ("Source", html! { (ui::name(&link.source)) ", cluster " (ui::name(&link.source_cluster)) }),
        ("Topics", ui::code(&link.topics.join(" "))),
        ("Lag in records", lag),
        ("Behind", behind),
        ("Age of the checkpoint", checkpoint),
    ];
    html! {
        @for problem in &link.problems {
            (ui::callout(Tone::Warning, ui::prose(&problem.text), Some(ui::prose(&problem.remedy))))
        }
        (ui::facts(facts))
        (ui::table(&format!("Mirrors of {}", link.link), &columns, mirrors.iter().copied().take(ROWS_MAX).map(cells).collect()))
        @if mirrors.len() > ROWS_MAX {
            (ui::note(html! { "These are the " (ROWS_MAX) " of " (mirrors.len()) " mirrors that are furthest behind." }))
        }
        @for note in &link.notes { (ui::note(ui::prose(note))) }
    }
}

fn cells(mirror: &MirrorSummary) -> Vec<Html> {
    let tone = match mirror.state {
        "copying" | "writable" => Tone::Good,
        "unknown" => Tone::Unknown,
        _ => Tone::Warning,
    };
    let state = html! {
        (ui::badge(tone, mirror.state))
        @if let Some(reason) = &mirror.reason { (ui::note(ui::text(reason))) }
    };
    let [lag, behind] = lag_cells(mirror.ends.is_empty(), mirror.lag_records, mirror.lag_ms);
    vec![ui::link(&mirror.topic, links::topic(&mirror.topic)), state, ui::count(mirror.partitions as u64), lag, behind]
}

fn lag_cells(is_mirroring: bool, records: Option<u64>, ms: Option<u64>) -> [Html; 2] {
    let absent = if is_mirroring { ui::unknown } else { ui::dash };
    [records.map(ui::count), ms.map(time_span)].map(|cell| cell.unwrap_or_else(absent))
}

fn time_span(ms: u64) -> Html {
    ui::duration(Duration::from_secs(ms.div_ceil(1000)))
}
