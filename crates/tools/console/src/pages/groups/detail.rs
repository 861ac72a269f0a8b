//! The parts that the page of a group and the page of a queue share.

use std::cmp::Reverse;
use std::time::Duration;

use admin::dead_letters::queue_of_progress;
use client::{Survey, SurveyedGroup};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::advice::{self, GroupFacts, GroupFinding};
use super::events::{self, GroupEventView};
use super::lag::{self, GroupPartitionLag, GroupTopicLag};
use super::members::{self, GroupMemberView};
use super::summary::{self, GroupSummary};
use super::{next_records, problems};
use crate::links;
use crate::ui::{self, Page, Paging, Tone};
use crate::web::{Call, PART_DEADLINE, Param, ParamKind, Part, Problem, Url, within};

/// The parameter that names the group of a page.
pub const ID: Param = Param::new("id", "Group", ParamKind::Fixed, "The id of the group.").required();
const TOPIC: Param = Param::new("topic", "Topic", ParamKind::Text, "The only topic whose partitions are listed.");
/// The parameters of the page of a group or a queue.
pub const PARAMS: &[Param] = &[ID, TOPIC, ui::PAGE, ui::LIMIT];

/// A group with its members, its lag and its history.
#[derive(Serialize, JsonSchema)]
pub struct GroupDetail {
    /// The type, the state and the whole lag of the group.
    #[serde(flatten)]
    pub summary: GroupSummary,
    /// The largest lag in time that is known of a partition.
    lag_ms: Option<i64>,
    /// The name of the assignor; empty while none is chosen.
    assignor: String,
    /// The problems of the group, each with advice.
    pub findings: Vec<GroupFinding>,
    /// The members of the group.
    members: Part<Vec<GroupMemberView>>,
    /// The lag in each topic, the largest first.
    topic_lags: Vec<GroupTopicLag>,
    /// The lag in the partitions on this page, the largest first.
    partitions: Vec<GroupPartitionLag>,
    /// The place of the page among the partitions.
    paging: Paging,
    /// The events since the coordinator has started, the newest first.
    events: Part<Vec<GroupEventView>>,
    /// The leaders that did not answer.
    gaps: Vec<Problem>,
}

impl GroupDetail {
    /// Completes `group`, which `survey` has found.
    pub async fn load(call: &Call, mut survey: Survey, group: &mut SurveyedGroup) -> Result<GroupDetail, Problem> {
        let summary = GroupSummary::of_all(&mut survey, std::slice::from_mut(group)).await.remove(0);
        let (admin, progress) = (call.admin(), group.partitions.as_deref().unwrap_or_default());
        let (events, standstills) =
            tokio::join!(events::load(call, &summary.id), within(PART_DEADLINE, admin.standstills(&summary.id)));
        // The place of the chart says why a coordinator has no history.
        let standstills = standstills.unwrap_or_default();
        let (now_ms, events) = (call.now().0, Part::from(events));
        let described = group.description.as_ref().ok().map(|group| group.description());
        let mut partitions =
            lag::by_partition(progress, described.map_or(&[], |group| group.members.as_slice()), &standstills);
        let is_listed = |topic: &str| call.text(&TOPIC).is_none_or(|only| only == topic);
        let is_standing = |one: &GroupPartitionLag| {
            summary.is_stalled() || one.committed_offset.is_none() || one.standstill >= advice::STANDING_AFTER
        };
        lag::add_next_records(&mut survey, &mut partitions, progress, is_standing, |one| is_listed(&one.topic), now_ms)
            .await;
        let (topic_lags, lag_ms) = (lag::by_topic(&partitions), lag::oldest_ms(&partitions));
        let members = Part::from(group.description.as_ref().map(members::of));
        let mut findings = advice::findings(&GroupFacts {
            summary: &summary,
            members: members.known().map_or(&[], Vec::as_slice),
            topics: &topic_lags,
            partitions: &partitions,
            events: events.known().map_or(&[], Vec::as_slice),
            now_ms,
        });
        if call.is_page() {
            let records = findings.iter_mut().flat_map(|finding| &mut finding.records);
            // The records keep their links if their contents take too long.
            let _ = tokio::time::timeout(PART_DEADLINE, next_records::add_contents(call, records)).await;
        }
        partitions.retain(|one| is_listed(&one.topic));
        partitions.sort_by_key(|one| Reverse(one.lag_records.unwrap_or(i64::MAX)));
        let (partitions, paging) = ui::paged(call, partitions)?;
        let assignor = described.map(|group| group.assignor.clone()).unwrap_or_default();
        let gaps = problems::of_gaps(survey.into_gaps());
        Ok(GroupDetail { summary, lag_ms, assignor, findings, members, topic_lags, partitions, paging, events, gaps })
    }

    /// Returns the page of the group. The cards `own` stand before the members, and for a queue after the partitions.
    pub fn page(&self, call: &Call, own: Html) -> Page {
        let group = &self.summary;
        let (parent, list, members) = match group.is_queue() {
            true => ("Queues", links::queues(), "Workers"),
            false => ("Groups", links::groups(), "Members"),
        };
        let [lag_label, time_label] = lag::lag_labels(group);
        let body = html! {
            (summary::gaps(&self.gaps))
            (summary::gaps(group.problem.as_slice()))
            (self.purpose())
            (advice::show(&group.id, &self.findings))
            (ui::stats(vec![
                (lag_label, group.lag_cell()),
                (time_label, lag::age(self.lag_ms)),
                (members, group.members_cell()),
                ("Topics", ui::count(group.topics.len() as u64)),
            ]))
            @if !self.topic_lags.is_empty() {
                (ui::card("Topics", lag::topic_table(call, group, &self.topic_lags, TOPIC.name)))
            }
            @if !group.is_queue() { (own) }
            (ui::card(members, ui::part(&self.members, |members| self.members_card(members))))
            @if !self.topic_lags.is_empty() { (self.partitions_card(call)) }
            @if group.is_queue() { (own) }
            (ui::card("Rebalances and other events", ui::part(&self.events, |events| events::table(events))))
        };
        let command = call.command(&["group", if group.has_other_protocol() { "describe" } else { "lag" }]);
        let page = Page::new(&group.id, body).parent(parent, list).subtitle(self.subtitle());
        let page = page.actions(self.buttons()).command(command.arg(&group.id));
        match &self.events {
            // Apache Kafka logs an error for each request for the events.
            Part::Unknown { unknown } if unknown.status == 501 => page,
            _ => page.refreshing(Duration::from_secs(10)),
        }
    }

    fn subtitle(&self) -> Html {
        let group = &self.summary;
        html! {
            (group.state_badge()) " " (ui::name(group.kind())) " group"
            @if !self.assignor.is_empty() { " · assignor " (ui::name(&self.assignor)) }
            " · coordinated by " (ui::link(&format!("node {}", group.coordinator), links::node(group.coordinator)))
        }
    }

    /// Explains a group that is Ottla's own.
    fn purpose(&self) -> Html {
        let Some(queue) = queue_of_progress(&self.summary.id) else { return Html::default() };
        let queue = ui::link(queue, links::queue(queue));
        let message =
            html! { "This is Ottla's own group. It stores which dead letters of " (queue) " were sent back." };
        let advice =
            ui::text("It needs no members. Without its offsets, the next redrive would run finished jobs again.");
        ui::callout(Tone::Neutral, message, Some(advice))
    }

    fn buttons(&self) -> Html {
        let action = |name: &str| Url::action(name).with("group", &self.summary.id);
        html! {
            @if !self.summary.internal {
                @if !self.summary.has_other_protocol() { (ui::button("Reset offsets", action("reset-offsets"))) }
                (ui::danger_button("Delete group", action("delete-group")))
            }
        }
    }

    fn members_card(&self, members: &[GroupMemberView]) -> Html {
        match members.is_empty() {
            true => ui::note("Nobody is in the group now."),
            false => members::table(&self.summary, members),
        }
    }

    fn partitions_card(&self, call: &Call) -> Html {
        let all = call.url().without(TOPIC.name).without(ui::PAGE.name);
        let buttons = html! { @if call.text(&TOPIC).is_some() { (ui::button("Show all topics", all)) } };
        let body = html! { (lag::partition_table(&self.summary, &self.partitions)) (ui::pager(call, &self.paging)) };
        ui::card_with("Partitions", buttons, body)
    }
}
