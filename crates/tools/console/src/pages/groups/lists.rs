//! The lists of groups and of queues, which answer who is behind.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use client::{BrokerId, GroupScope};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::problems;
use super::standing::StandingGroups;
use super::summary::{self, GroupSummary};
use crate::route::View;
use crate::ui::{self, Column, Order, Page, Paging, Section, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Problem};

const REFRESH: Duration = Duration::from_secs(15);

const SEARCH: Param = Param::new("search", "Search", ParamKind::Text, "A part of the id, or of the name of a topic.")
    .example("Id or topic");
const TYPES: &[(&str, &str)] = &[
    ("classic", "Classic"),
    ("consumer", "Consumer"),
    ("streams", "Streams"),
    ("share", "Share (queues)"),
    ("other", "Connect and others"),
];
const TYPE: Param = Param::new(
    "type",
    "Type",
    ParamKind::Choice(TYPES),
    "The type of the groups; `other` for members that are no consumers.",
);
const STATES: &[(&str, &str)] = &[
    ("stable", "Stable"),
    ("rebalancing", "Rebalancing"),
    ("empty", "Empty"),
    ("stalled", "Empty and behind"),
    ("not-ready", "Not ready"),
];
const STATE: Param = Param::new(
    "state",
    "State",
    ParamKind::Choice(STATES),
    "The state of the groups; `stalled` for lag without members.",
);
const ORDERS: &[(&str, &str)] = &[("lag", "Largest lag"), ("id", "Id"), ("members", "Most members")];
const SORT: Param =
    Param::new("sort", "Order", ParamKind::Choice(ORDERS), "The order of the whole list.").default("lag");

/// The groups of all types.
#[derive(Serialize, JsonSchema)]
pub struct GroupList {
    /// The groups on this page.
    groups: Vec<GroupSummary>,
    #[serde(flatten)]
    frame: GroupListFrame,
}

/// The share groups.
#[derive(Serialize, JsonSchema)]
pub struct QueueList {
    /// The queues on this page.
    queues: Vec<GroupSummary>,
    #[serde(flatten)]
    frame: GroupListFrame,
}

/// The facts about a whole list of groups.
#[derive(Serialize, JsonSchema)]
struct GroupListFrame {
    /// The place of the page among the groups that match the filters.
    paging: Paging,
    /// The sums over all groups, whether they match the filters or not.
    totals: GroupTotals,
    /// The groups that don't move on although records wait, whether they match the filters or not.
    standing: StandingGroups,
    /// The nodes that did not answer. Their groups are missing, or the lag in their partitions is unknown.
    gaps: Vec<Problem>,
}

/// The sums over a list of groups.
#[derive(Serialize, JsonSchema)]
struct GroupTotals {
    /// The number of groups.
    groups: usize,
    /// The number of groups with lag.
    behind: usize,
    /// The number of groups with lag and without members.
    stalled: usize,
    /// The lag of all groups together; null if a part of it is unknown.
    lag_records: Option<i64>,
    /// The part of the lag that is known.
    known_lag_records: i64,
    #[serde(skip)]
    is_lag_upper_bound: bool,
}

impl View for GroupList {
    const PATH: &'static str = "/groups";
    const SUMMARY: &'static str = "The groups of all types with their lag, the largest first.";
    const SECTION: Section = Section::Groups;
    const PARAMS: &'static [Param] = &[SEARCH, TYPE, STATE, SORT, ui::PAGE, ui::LIMIT];

    async fn load(call: &Call) -> Result<GroupList, Problem> {
        let (groups, frame) = load(call, GroupScope::All, call.text(&TYPE)).await?;
        Ok(GroupList { groups, frame })
    }

    fn page(&self, call: &Call) -> Page {
        let GroupList { groups, frame } = self;
        let begin = html! {
            p { "A group appears when a consumer joins it or commits an offset. This command starts one:" }
            (ui::command(&call.command(&["consume"]).arg("TOPIC").option("--group", "readers")))
        };
        let body = html! {
            (summary::gaps(&frame.gaps))
            @if frame.totals.groups > 0 {
                (frame.standing.show())
                (frame.totals.stats(["Groups", "Behind", "Behind without members", "Lag"]))
                (ui::filters(call, &[SEARCH, TYPE, STATE], "Filter"))
                (table(call, groups, &frame.standing, false))
                (ui::pager(call, &frame.paging))
            } @else if frame.gaps.is_empty() {
                (ui::empty(if call.user().is_some() { "No groups that you may see" } else { "No groups" }, begin))
            }
        };
        Page::new("Groups", body).command(call.command(&["group", "lag"])).refreshing(REFRESH)
    }
}

impl View for QueueList {
    const PATH: &'static str = "/queues";
    const SUMMARY: &'static str = "The share groups with their unfinished records, the most first.";
    const SECTION: Section = Section::Queues;
    const PARAMS: &'static [Param] = &[SEARCH, STATE, SORT, ui::PAGE, ui::LIMIT];

    async fn load(call: &Call) -> Result<QueueList, Problem> {
        let (queues, frame) = load(call, GroupScope::Share, None).await?;
        Ok(QueueList { queues, frame })
    }

    fn page(&self, call: &Call) -> Page {
        let QueueList { queues, frame } = self;
        let begin = html! {
            p {
                "A share group makes a queue of a topic: each record goes to one worker, and comes again if the work "
                "fails. This command starts a worker:"
            }
            (ui::command(&call.command(&["consume"]).arg("TOPIC").option("--queue", "workers").flag("--follow", true)))
        };
        let body = html! {
            (summary::gaps(&frame.gaps))
            @if frame.totals.groups > 0 {
                (frame.totals.stats(["Queues", "With work", "With work and no workers", "Unfinished records"]))
                (ui::filters(call, &[SEARCH, STATE], "Filter"))
                (table(call, queues, &frame.standing, true))
                (ui::pager(call, &frame.paging))
            } @else if frame.gaps.is_empty() {
                (ui::empty(if call.user().is_some() { "No queues that you may see" } else { "No queues" }, begin))
            }
        };
        Page::new("Queues", body)
            .command(call.command(&["group", "list"]).option("--type", "share"))
            .refreshing(REFRESH)
    }
}

/// Returns the page of the groups in `scope` that match the filters. `wanted_type` is a value of [`TYPE`].
async fn load(
    call: &Call,
    scope: GroupScope<'_>,
    wanted_type: Option<&str>,
) -> Result<(Vec<GroupSummary>, GroupListFrame), Problem> {
    let mut survey = call.client().survey(PART_DEADLINE);
    let mut surveyed = survey.groups(scope).await?;
    let behind = surveyed.iter().filter(|group| !group.is_share_group() && group.known_lag() > 0);
    let coordinators: BTreeSet<BrokerId> = behind.map(|group| group.coordinator).collect();
    let (mut groups, standing) =
        tokio::join!(GroupSummary::of_all(&mut survey, &mut surveyed), StandingGroups::load(call, coordinators));
    let gaps = problems::of_gaps(survey.into_gaps());
    let totals = GroupTotals::of(&groups, gaps.is_empty());
    if let Some(search) = call.text(&SEARCH).map(|search| search.trim().to_lowercase()) {
        let has_it = |name: &String| name.to_lowercase().contains(&search);
        groups.retain(|group| has_it(&group.id) || group.topics.iter().any(has_it));
    }
    groups.retain(|group| has_type(group, wanted_type) && is_in_state(group, call.text(&STATE)));
    // The groups come sorted by id, which a stable sort keeps among equals.
    match call.required(&SORT) {
        "lag" => groups.sort_by_key(|group| Reverse((group.known_lag_records, group.has_unknown_lag()))),
        "members" => groups.sort_by_key(|group| Reverse(group.member_count)),
        _ => {}
    }
    let (groups, paging) = ui::paged(call, groups)?;
    Ok((groups, GroupListFrame { paging, totals, standing, gaps }))
}

fn has_type(group: &GroupSummary, wanted: Option<&str>) -> bool {
    wanted.is_none_or(|wanted| wanted == if group.has_other_protocol() { "other" } else { group.group_type.as_str() })
}

fn is_in_state(group: &GroupSummary, wanted: Option<&str>) -> bool {
    match wanted {
        None => true,
        Some("stalled") => group.is_stalled(),
        Some("not-ready") => group.state == "NotReady",
        Some("rebalancing") => {
            matches!(group.state.as_str(), "PreparingRebalance" | "CompletingRebalance" | "Assigning" | "Reconciling")
        }
        Some(state) => group.state.eq_ignore_ascii_case(state),
    }
}

impl GroupTotals {
    fn of(groups: &[GroupSummary], is_complete: bool) -> GroupTotals {
        let known_lag_records = groups.iter().map(|group| group.known_lag_records).fold(0, i64::saturating_add);
        GroupTotals {
            groups: groups.len(),
            behind: groups.iter().filter(|group| group.known_lag_records > 0).count(),
            stalled: groups.iter().filter(|group| group.is_stalled()).count(),
            lag_records: (is_complete && !groups.iter().any(GroupSummary::has_unknown_lag))
                .then_some(known_lag_records),
            known_lag_records,
            is_lag_upper_bound: groups.iter().any(|group| group.is_lag_upper_bound),
        }
    }

    fn stats(&self, [groups, behind, stalled, lag]: [&str; 4]) -> Html {
        ui::stats(vec![
            (groups, ui::count(self.groups as u64)),
            (behind, ui::count(self.behind as u64)),
            (stalled, ui::count(self.stalled as u64)),
            (lag, summary::lag_figure(self.lag_records, self.known_lag_records, self.is_lag_upper_bound)),
        ])
    }
}

fn table(call: &Call, groups: &[GroupSummary], standing: &StandingGroups, are_queues: bool) -> Html {
    let sortable = |column: Column, key: &str, order: Order| {
        let url = call.url().without(ui::PAGE.name).with(SORT.name, key);
        column.sorted_by(url, (call.required(&SORT) == key).then_some(order))
    };
    let [id, members, lag] = if are_queues { ["Queue", "Workers", "Unfinished"] } else { ["Group", "Members", "Lag"] };
    let mut columns = vec![
        sortable(Column::text(id), "id", Order::Ascending),
        sortable(Column::number(lag), "lag", Order::Descending),
        sortable(Column::number(members), "members", Order::Descending),
        Column::text("State"),
        Column::text("Topics"),
    ];
    columns.extend((!are_queues).then(|| Column::text("Type")));
    let row = |group: &GroupSummary| {
        let link = html! {
            (ui::link(&group.id, group.url()))
            @if standing.has(&group.id) { " " (ui::badge(Tone::Warning, "Stands still")) }
            @if group.internal { " " (ui::badge(Tone::Neutral, "Internal")) }
        };
        let mut cells = vec![link, group.lag_cell(), group.members_cell(), group.state_badge(), group.topics_cell()];
        cells.extend((!are_queues).then(|| ui::name(group.kind())));
        cells
    };
    ui::table(if are_queues { "Queues" } else { "Groups" }, &columns, groups.iter().map(row).collect())
}
