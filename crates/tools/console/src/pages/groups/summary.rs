//! A group in one line: its type, its state, its topics and its lag.

use admin::dead_letters::queue_of_progress;
use client::{Survey, SurveyedGroup};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::unfinished;
use crate::links;
use crate::ui::{self, Tone};
use crate::web::{Problem, Url};

/// The number of topics that a cell of a table names.
pub const TOPICS_SHOWN: usize = 3;

/// The type, the state and the lag of a group.
#[derive(Serialize, JsonSchema)]
pub struct GroupSummary {
    /// The id of the group.
    pub id: String,
    /// Kafka's name for the type of the group: `classic`, `consumer`, `share` or `streams`.
    #[serde(rename = "type")]
    pub group_type: String,
    /// The protocol of the members, such as `consumer` or `connect`; empty if the group has only offsets.
    pub protocol: String,
    /// The state as Kafka names it, such as `Stable` or `Empty`.
    pub state: String,
    /// The id of the node that coordinates the group.
    pub coordinator: i32,
    /// The number of members; null if it is unknown.
    pub member_count: Option<usize>,
    /// The topics in which the group has an offset or an assignment.
    pub topics: Vec<String>,
    /// The offsets that the group has still to read; for a queue, the records that wait or are with a worker. Null if
    /// the number is unknown in a partition, or if the group has no topics.
    pub lag_records: Option<i64>,
    /// The lag in the partitions in which it is known.
    pub known_lag_records: i64,
    /// True if the records of a queue were not counted, so that its lag may include transaction markers and gaps.
    pub is_lag_upper_bound: bool,
    /// True for a group in which Ottla stores the progress of redrives. It reads nothing, and has no lag.
    pub internal: bool,
    /// The reason why the offsets of the group are unknown, if they are.
    pub problem: Option<Problem>,
}

impl GroupSummary {
    /// Sums up `groups`, which `survey` has found. Corrects the lag of queues and of Ottla's own groups.
    pub async fn of_all(survey: &mut Survey, groups: &mut [SurveyedGroup]) -> Vec<GroupSummary> {
        let own = groups.iter_mut().filter(|group| queue_of_progress(&group.listing.group_id).is_some());
        own.flat_map(|group| group.partitions.iter_mut().flatten()).for_each(|progress| progress.lag = Some(0));
        let are_bounds = unfinished::count(survey, groups).await;
        groups.iter().zip(are_bounds).map(|(group, is_bound)| GroupSummary::of(group, is_bound)).collect()
    }

    fn of(group: &SurveyedGroup, is_lag_upper_bound: bool) -> GroupSummary {
        let partitions = group.partitions.as_deref().unwrap_or_default();
        let topics = partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic);
        GroupSummary {
            id: group.listing.group_id.clone(),
            group_type: group.listing.group_type.clone(),
            protocol: group.listing.protocol_type.clone(),
            state: group.listing.state.clone(),
            coordinator: group.coordinator.0,
            member_count: group.member_count(),
            topics: topics.map(|of_topic| of_topic[0].partition.topic.clone()).collect(),
            // Brokers leave out the topics that the user may not describe, so no topics doesn't mean no lag.
            lag_records: group.lag().filter(|_| !partitions.is_empty()),
            known_lag_records: group.known_lag(),
            is_lag_upper_bound,
            internal: queue_of_progress(&group.listing.group_id).is_some(),
            problem: group.partitions.as_ref().err().map(Problem::from),
        }
    }

    /// Returns whether the group is a share group.
    pub fn is_queue(&self) -> bool {
        self.group_type == "share"
    }

    /// Returns whether the members are no consumers, as those of Kafka Connect.
    pub fn has_other_protocol(&self) -> bool {
        !matches!(self.protocol.as_str(), "consumer" | "share" | "streams" | "")
    }

    /// Returns the word for the group's type, which is the protocol if the members are no consumers.
    pub fn kind(&self) -> &str {
        match self.has_other_protocol() {
            _ if self.internal => "internal",
            true => &self.protocol,
            false => &self.group_type,
        }
    }

    /// Returns whether records wait while the group has no members.
    pub fn is_stalled(&self) -> bool {
        self.known_lag_records > 0 && self.member_count == Some(0)
    }

    /// Returns whether the group may have more lag than is known.
    pub fn has_unknown_lag(&self) -> bool {
        self.problem.is_some() || (self.lag_records.is_none() && !self.topics.is_empty())
    }

    /// Returns the address of the group's page.
    pub fn url(&self) -> Url {
        page_of(&self.id, self.is_queue())
    }

    /// Shows the state of the group.
    pub fn state_badge(&self) -> Html {
        let tone = match self.state.as_str() {
            "Stable" => Tone::Good,
            "NotReady" => Tone::Bad,
            "Empty" if !self.is_stalled() => Tone::Neutral,
            "Dead" | "" => Tone::Neutral,
            _ => Tone::Warning,
        };
        ui::badge(tone, &self.state)
    }

    /// Shows the number of members.
    pub fn members_cell(&self) -> Html {
        self.member_count.map_or_else(ui::unknown, |count| ui::count(count as u64))
    }

    /// Shows the first topics as links.
    pub fn topics_cell(&self) -> Html {
        html! {
            @for (index, topic) in self.topics.iter().take(TOPICS_SHOWN).enumerate() {
                @if index > 0 { ", " }
                (ui::link(topic, links::topic(topic)))
            }
            @if self.topics.is_empty() { (ui::dash()) }
            (more(self.topics.len(), TOPICS_SHOWN))
        }
    }

    /// Shows the lag in records.
    pub fn lag_cell(&self) -> Html {
        match self.lag_records {
            None if !self.has_unknown_lag() => ui::dash(),
            _ if self.internal => ui::dash(),
            lag => self.figure(lag, self.known_lag_records),
        }
    }

    /// Shows a part of the group's lag like [`lag_figure`], or as an upper bound if it is one.
    pub fn figure(&self, lag: Option<i64>, known: i64) -> Html {
        lag_figure(lag, known, self.is_lag_upper_bound)
    }
}

/// Returns the address of the page of a group or a queue.
pub fn page_of(id: &str, is_queue: bool) -> Url {
    if is_queue { links::queue(id) } else { links::group(id) }
}

/// Shows a lag, or its `known` part if the whole is unknown.
pub fn lag_figure(lag: Option<i64>, known: i64, is_upper_bound: bool) -> Html {
    match lag {
        Some(lag @ 1..) if is_upper_bound => html! { "≤ " (ui::count(lag)) },
        Some(lag) => ui::count(lag),
        None if known > 0 && !is_upper_bound => html! { "≥ " (ui::count(known)) },
        None => ui::unknown(),
    }
}

/// Says how many of `total` items don't fit if `shown` do; nothing if all fit.
pub fn more(total: usize, shown: usize) -> Html {
    html! { @if total > shown { span.muted { " and " (ui::count((total - shown) as u64)) " more" } } }
}

/// Says that a table has only the first `shown` of `total` rows; nothing if it has all.
pub fn cut_off(total: usize, shown: usize) -> Html {
    let note = html! { "The first " (ui::count(shown as u64)) " of " (ui::count(total as u64)) ". The JSON has all." };
    html! { @if total > shown { (ui::note(note)) } }
}

/// Shows the nodes that did not answer.
pub fn gaps(gaps: &[Problem]) -> Html {
    html! {
        @for gap in gaps { (ui::callout(Tone::Unknown, ui::text(&gap.message), gap.advice.as_deref().map(ui::prose))) }
    }
}
