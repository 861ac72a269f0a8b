//! The groups that don't move on although records wait, for the pages that lead to them.

use std::cmp::Reverse;
use std::time::Duration;

use admin::dead_letters::queue_of_progress;
use client::{BrokerId, Offset, StandingGroup};
use futures_util::future::join_all;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::advice::STUCK_AFTER;
use super::lag::{EXAMINED_PARTITIONS_MAX, has_record};
use super::summary;
use crate::links;
use crate::ui::{self, Tone};
use crate::web::{Call, PART_DEADLINE, within};

/// The largest number of groups that a page names.
const NAMED_MAX: usize = 5;

/// The groups with a committed offset that has not moved for 90 s although records follow it, the latest first. Those
/// of nodes that don't answer are missing, and all with Apache Kafka.
#[derive(Default, Serialize, JsonSchema)]
#[serde(transparent)]
pub struct StandingGroups(Vec<StandingGroupView>);

/// A group that doesn't move on.
#[derive(Serialize, JsonSchema)]
struct StandingGroupView {
    /// The id of the group.
    id: String,
    /// The time for which its coordinator has seen that.
    standing_ms: u64,
}

impl StandingGroups {
    /// Asks the `coordinators`, and checks that records follow the offsets, and not only transaction markers.
    pub async fn load(call: &Call, coordinators: impl IntoIterator<Item = BrokerId>) -> StandingGroups {
        let admin = call.admin();
        let asked =
            coordinators.into_iter().map(|node| within(PART_DEADLINE, admin.standing_groups(node, STUCK_AFTER)));
        let mut groups: Vec<StandingGroup> = join_all(asked).await.into_iter().flatten().flatten().collect();
        groups.retain(|one| queue_of_progress(&one.group).is_none());
        groups.sort_by_key(|one| Reverse(one.lag));
        let unread = |StandingGroup { standstill, lag, .. }: &StandingGroup| {
            (standstill.partition.clone(), standstill.offset..Offset(standstill.offset.0.saturating_add(*lag)))
        };
        let ranges = Vec::from_iter(groups.iter().map(unread));
        let contents = call.client().survey(PART_DEADLINE).examine(&ranges, EXAMINED_PARTITIONS_MAX, 0).await;
        let standing = groups.into_iter().zip(contents).filter(|(_, content)| has_record(content));
        let mut standing = Vec::from_iter(standing.map(|(one, _)| StandingGroupView {
            id: one.group,
            standing_ms: one.standstill.duration.as_millis() as u64,
        }));
        standing.sort_by(|a, b| (a.standing_ms, &a.id).cmp(&(b.standing_ms, &b.id)));
        StandingGroups(standing)
    }

    /// Returns whether `group` is among the groups.
    pub fn has(&self, group: &str) -> bool {
        self.0.iter().any(|one| one.id == group)
    }

    /// Names the first groups with links to their pages; shows nothing without any.
    pub fn show(&self) -> Html {
        let names = html! {
            @for (index, one) in self.0.iter().take(NAMED_MAX).enumerate() {
                @if index > 0 { ", " }
                (ui::link(&one.id, links::group(&one.id)))
                " for " (ui::duration(Duration::from_millis(one.standing_ms)))
            }
            (summary::more(self.0.len(), NAMED_MAX))
        };
        let message = html! { "Records wait for groups that don't move on: " (names) "." };
        let advice = ui::text("The page of a group shows the records at which it stands.");
        html! { @if !self.0.is_empty() { (ui::callout(Tone::Warning, message, Some(advice))) } }
    }
}
